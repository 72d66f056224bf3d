//! Finds the brokers of a host through `/proc`. Changes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use kraft_bridge_config::{Properties, View, log_dirs};
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_files::handle::open_handle;
use kraft_bridge_plan::RunningConfig;
use kraft_bridge_protocol::{NodeId, properties};
use kraft_bridge_raft::storage::meta_properties::MetaProperties;
use kraft_bridge_terminal::error_message;
use rustix::fs::{CWD, OFlags};
use serde::{Deserialize, Serialize};

use super::class_path::{ClassPath, expand, has_class};
use super::ledger::Ledger;
use super::model::{Account, Broker, Content, DROP_IN, KnownController, drop_in};
use super::process::{FILE_BYTES_MAX, Process, listening_ports, strings};
use super::{environment, systemctl};
use crate::kafka::classes::required_classes;
use crate::kafka::command_line::{is_main_class, parse};
use crate::kafka::references::{self, Files};
use crate::kafka::variables::option;
use crate::kafka::{Settings, encode};
use crate::task::jvm;
use crate::task::process::{read_regular, user_of};

/// Finds the brokers.
#[derive(Serialize, Deserialize)]
pub struct Survey;

/// Returns true if a name or an address belongs to the host.
#[derive(Serialize, Deserialize)]
pub struct Locate(pub String);

/// Returns the configuration of a stopped broker; `None` if a drop-in has replaced it.
#[derive(Serialize, Deserialize)]
pub struct ReadConfig(pub Box<Broker>);

/// A host.
#[derive(Default, Serialize, Deserialize)]
pub struct Surveyed {
    /// The brokers and the operator's own controllers that systemd runs, which can belong to several clusters.
    pub nodes: Vec<SurveyedNode>,
    /// The reason why each other Kafka process was skipped.
    pub skipped: Vec<String>,
    /// The controllers that migrations have installed.
    pub controllers: Vec<KnownController>,
    /// True if a ZooKeeper server runs.
    pub has_zookeeper: bool,
    /// The TCP ports in use.
    pub ports: BTreeSet<u16>,
}

/// A running node in a unit of the operator.
#[derive(Serialize, Deserialize)]
pub struct SurveyedNode {
    /// Its id.
    pub id: NodeId,
    /// False for a dedicated controller.
    pub is_broker: bool,
    /// The id of its cluster; `None` before Kafka 2.4.
    pub cluster_id: Option<String>,
    /// Its process, as it was before a migration that has begun.
    pub broker: Broker,
    /// Its configuration file, followed by the values of `--override`.
    pub config: Content,
    /// The files that its settings and options name, and its plugins.
    pub files: BTreeMap<PathBuf, Content>,
}

impl Survey {
    pub(super) fn run(self) -> anyhow::Result<Surveyed> {
        ensure!(
            Path::new("/run/systemd/system").is_dir(),
            "the host does not run systemd; use --broker-config and hooks instead (docs/guides/executors.md)"
        );
        ensure!(
            rustix::process::geteuid().is_root(),
            "the task does not run as root; set ansible_become to true"
        );
        let (processes, ledger) = (Process::list()?, Ledger::read()?);
        let held = ledger.holds().map(|path| {
            format!(
                "a migration has stopped a node; continue with its plan. If that is lost, plan with \
                 --broker-config, and delete {} when a command prints that node's start",
                path.display()
            )
        });
        let mut host = Surveyed {
            controllers: ledger.controllers(),
            skipped: held.collect(),
            has_zookeeper: processes.iter().any(Process::is_zookeeper),
            ports: listening_ports(),
            ..Surveyed::default()
        };
        let generated = Vec::from_iter(host.controllers.iter().map(|it| Some(&it.unit)));
        for process in processes
            .iter()
            .filter(|it| !generated.contains(&it.unit.as_ref()))
        {
            match process.survey(&processes, &ledger) {
                Ok(node) => host.nodes.extend(node),
                Err(error) => {
                    host.skipped
                        .push(format!("process {}: {}", process.pid, error_message(&error)))
                }
            }
        }
        Ok(host)
    }
}

impl Locate {
    pub(super) fn run(self) -> anyhow::Result<bool> {
        Ok(View::LOCAL.route.is_local(&self.0))
    }
}

impl ReadConfig {
    pub(super) fn run(self) -> anyhow::Result<Option<Content>> {
        (!drop_in(&self.0.unit.name, DROP_IN).exists())
            .then(|| own_config(&self.0).map(Content))
            .transpose()
    }
}

impl Process {
    /// Reads the process; `None` if it is not Kafka.
    fn survey(&self, all: &[Process], ledger: &Ledger) -> anyhow::Result<Option<SurveyedNode>> {
        let Some((path, overrides)) = parse(&Vec::from_iter(self.arguments.iter().map(String::as_str)))
        else {
            return Ok(None);
        };
        let (path, config) = (
            self.link("cwd")?.join(path),
            with_overrides(self.read(path.as_ref())?, &overrides),
        );
        let (file, settings) = (Properties::decode(&path, &config)?, properties::decode(&config)?);
        let (unit, shown) = self.own_unit(all)?;
        let metadata = file.non_empty("metadata.log.dir").map(PathBuf::from);
        let mut identities = metadata
            .into_iter()
            .chain(log_dirs(&file)?)
            .flat_map(|it| self.read(&it.join("meta.properties")));
        let identity = identities
            .next()
            .map(|it| MetaProperties::decode(&it))
            .transpose()?;
        let configured = file.get("broker.id").and_then(|id| id.parse().ok());
        let id = identity
            .as_ref()
            .and_then(|it| it.node_id)
            .or(configured)
            .context("it has no broker id yet")?;
        let broker = match ledger.broker(unit) {
            Some(original) if RunningConfig::from_file(&file).uses_controllers() => {
                environment::updated(original, shown.variables())
            }
            _ if !self.is_java() => return Ok(None),
            _ => Broker {
                config: path,
                overrides,
                ..self.broker(unit, &shown, &settings)?
            },
        };
        Ok(Some(SurveyedNode {
            id,
            is_broker: file.non_empty("process.roles") != Some("controller"),
            cluster_id: identity.and_then(|it| it.cluster_id),
            files: self
                .files(&broker, &settings)
                .into_iter()
                .map(|(path, it)| (path, Content(it)))
                .collect(),
            broker,
            config: Content(config),
        }))
    }

    /// Returns the unit that runs only this broker. A process that was started by hand is in that of cron or sshd.
    fn own_unit(&self, all: &[Process]) -> anyhow::Result<(&str, systemctl::Properties)> {
        let fix = "give it a systemd service of its own, or use --broker-config and hooks";
        let unit = self
            .unit
            .as_ref()
            .with_context(|| format!("it is not part of a service; {fix}"))?;
        let shown = systemctl::Properties::of(unit)?;
        let names_kafka = [unit, shown.get("ExecStart")]
            .iter()
            .any(|it| it.to_lowercase().contains("kafka"));
        let [own_root, root] = [&format!("/proc/{}/root", self.pid), "/"]
            .map(|it| fs::metadata(it).map(|it| (it.dev(), it.ino())));
        ensure!(
            own_root? == root?,
            "it runs in a container; use --compose or --statefulset"
        );
        ensure!(
            (names_kafka || shown.get("MainPID") == self.pid.to_string())
                && shown.get("Transient") != "yes"
                && all.iter().filter(|other| other.unit == self.unit).count() == 1,
            "it is part of {unit}, which is temporary or also runs other programs; {fix}"
        );
        Ok((unit, shown))
    }

    fn broker(
        &self,
        unit: &str,
        shown: &systemctl::Properties,
        settings: &Settings,
    ) -> anyhow::Result<Broker> {
        let variables = systemctl::assignments(strings(self.pid, "environ")?);
        let mut options = Vec::from_iter(
            self.arguments[1..]
                .iter()
                .take_while(|it| !is_main_class(it))
                .cloned(),
        );
        let index = options
            .windows(2)
            .position(|it| it[0] == "-cp" || it[0] == "-classpath");
        let class_path = index.and_then(|index| options.drain(index..index + 2).next_back());
        let class_path = class_path
            .or(variables.get("CLASSPATH").cloned())
            .unwrap_or_default();
        let (directory, runtime) = (self.link("cwd")?, self.link("exe")?);
        let parts = user_of(self.pid)?
            .act()
            .map(|_user| ClassPath::read(&class_path, &directory))?;
        let mut classes = Vec::from_iter(required_classes(settings).into_iter().map(|(_, class, _)| class));
        let jaas = option(&options.join(" "), environment::JAAS)
            .and_then(|path| self.read(path.as_ref()).ok())
            .unwrap_or_default();
        classes.extend(
            String::from_utf8_lossy(&jaas)
                .split_whitespace()
                .filter(|it| it.contains('.'))
                .map(str::to_owned),
        );
        let is_named = |jar: &PathBuf| self.read(jar).is_ok_and(|content| has_class(&content, &classes));
        let (named, added_jars): (Vec<_>, _) = parts.added.into_iter().partition(is_named);
        let search_path = std::env::split_paths(variables.get("PATH").map_or("", String::as_str));
        let launcher = search_path
            .map(|it| directory.join(it).join(&self.arguments[0]))
            .find(|it| it.is_file());
        let broker = Broker {
            account: Account::of(&user_of(self.pid)?)?,
            version: parts.version,
            jar: parts.jar,
            directory,
            added_jars,
            options,
            plugins: [parts.external, named].concat(),
            class_path,
            variables,
            launcher: launcher.unwrap_or(runtime.clone()),
            runtime,
            start_script: parts.start_script,
            file_limit: jvm::read(self.pid)?.context("it has exited")?.file_limit,
            output: self
                .output()
                .filter(|_| !["file", "append", "truncate"].contains(&shown.get("StandardOutput"))),
            ..Broker::default()
        };
        Ok(Broker {
            unit: super::unit::describe(unit, shown, &broker, self.umask()),
            ..broker
        })
    }

    /// Reads the files that the broker names. A word that only looks like a path is skipped.
    fn files(&self, broker: &Broker, settings: &Settings) -> Files {
        let read = |paths: BTreeSet<PathBuf>| {
            Files::from_iter(
                paths
                    .into_iter()
                    .filter_map(|it| Some((it.clone(), self.read(&it).ok()?))),
            )
        };
        let mut paths = &references::stores(settings) | &references::paths(environment::inputs(broker));
        paths.extend(
            broker
                .plugins
                .iter()
                .flat_map(|entry| expand(entry))
                .chain(environment::jaas(broker)),
        );
        let mut files = read(paths);
        let resolved = references::resolve(settings, &broker.variables, &files);
        let jaas = environment::jaas(broker)
            .and_then(|path| Some(String::from_utf8_lossy(files.get(&path)?).into_owned()));
        files.extend(read(references::paths(resolved.values().chain(&jaas))));
        files
    }
}

/// Reads the file that a broker ran with before the migration, with its permissions and its overrides.
pub(super) fn own_config(broker: &Broker) -> anyhow::Result<Vec<u8>> {
    let _user = broker.account.require()?.act()?;
    let content =
        open_handle(CWD, &broker.config, OFlags::empty()).and_then(|it| read_regular(&it, FILE_BYTES_MAX));
    Ok(with_overrides(
        content.map_err(FileError::at(&broker.config, "read"))?,
        &broker.overrides,
    ))
}

fn with_overrides(mut config: Vec<u8>, overrides: &[(String, String)]) -> Vec<u8> {
    if !overrides.is_empty() {
        config.extend(
            format!(
                "\n\n# From --override.\n{}",
                encode(&overrides.iter().cloned().collect())
            )
            .bytes(),
        );
    }
    config
}
