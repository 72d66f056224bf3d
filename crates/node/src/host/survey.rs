//! Finds the brokers of a host through `/proc`. Changes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_config::{Properties, View, log_dirs};
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_files::handle::open_handle;
use kraft_bridge_plan::RunningConfig;
use kraft_bridge_protocol::{NodeId, properties};
use kraft_bridge_raft::storage::meta_properties::MetaProperties;
use kraft_bridge_terminal::error_message;
use rustix::fs::{CWD, OFlags};
use serde::{Deserialize, Serialize};

use super::account::Account;
use super::class_path::{ClassPath, expand, has_class};
use super::ledger::Ledger;
use super::model::{Broker, Content, DROP_IN, KnownController, drop_in};
use super::old_release::OldRelease;
use super::process::{Process, listening_ports};
use super::{environment, systemctl};
use crate::kafka::classes::required_classes;
use crate::kafka::process::{KafkaProcess, with_overrides};
use crate::kafka::references::{self, FILE_BYTES_MAX, Files};
use crate::kafka::variables::option;
use crate::kafka::{Settings, encode};
use crate::task::jvm;
use crate::task::process::{read_kafka, read_regular, user_of};

const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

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
    /// The kernel's random id of this boot, which shows that two names lead to one host.
    pub boot_id: String,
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
    /// The id of its process.
    pub pid: u32,
    /// The TCP ports on which that process listens.
    pub ports: BTreeSet<u16>,
    /// True if a migration has recorded its unit on the host.
    pub is_recorded: bool,
    /// Its process, as it was before a migration that has begun.
    pub broker: Broker,
    /// Its configuration file, followed by the values of `--override`.
    pub config: Content,
    /// The files that its settings and options name, and its plugins.
    pub files: BTreeMap<PathBuf, Content>,
}

impl SurveyedNode {
    /// Returns its settings, with the values that its config providers supply. They are empty if its file is malformed.
    pub fn settings(&self) -> Settings {
        let settings = properties::decode(&self.config.0).unwrap_or_default();
        let stores = references::stores(&settings).into_iter();
        let files = stores.filter_map(|path| Some((path.clone(), self.files.get(&path)?.0.clone())));
        references::resolve(&settings, &self.broker.variables, &files.collect())
    }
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
        let processes = Process::list()?;
        let ledger = Ledger::read()?;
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
            boot_id: fs::read_to_string(BOOT_ID).map_err(FileError::at(BOOT_ID.as_ref(), "read"))?,
            has_zookeeper: processes.iter().any(Process::is_zookeeper),
            ports: listening_ports(),
            ..Surveyed::default()
        };
        let generated = Vec::from_iter(host.controllers.iter().map(|controller| Some(&controller.unit)));
        let candidates = processes
            .iter()
            .filter(|process| !generated.contains(&process.unit.as_ref()));
        for process in candidates {
            match process.survey(&processes, &ledger) {
                Ok(Some(node)) => host.nodes.push(node),
                Ok(None) => {}
                Err(error) => {
                    let reason = format!("process {}: {}", process.pid, error_message(&error));
                    host.skipped.push(reason);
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
        let broker = &self.0;
        if drop_in(&broker.unit.name, DROP_IN).exists() {
            return Ok(None);
        }
        let config = own_config(broker)?;
        Ok(Some(Content(config)))
    }
}

impl Process {
    /// Reads the process; `None` if it is not Kafka.
    fn survey(&self, all: &[Process], ledger: &Ledger) -> anyhow::Result<Option<SurveyedNode>> {
        let Some(process) = read_kafka(self.pid)? else {
            return Ok(None);
        };
        let directory = self.link("cwd")?;
        let path = directory.join(&process.config);
        let config = with_overrides(self.read(&process.config)?, &process.overrides);
        let settings = properties::decode(&config)?;
        let (unit, shown) = self.own_unit(all)?;
        let mut files = Files::new();
        self.copy(references::stores(&settings), &mut files)?;
        let resolved = references::resolve(&settings, &process.variables, &files);
        let file = Properties::decode(&path, encode(&resolved).as_bytes())?;
        let original = ledger.broker(unit);

        // Root's record of the unit also identifies a node that has not opened its directories yet.
        let identity = self.identity(&file, &directory, original.is_none())?;
        let configured = file.get("broker.id").and_then(|id| id.parse().ok());
        let id = identity.as_ref().and_then(|stored| stored.node_id).or(configured);
        let broker = match original {
            Some(original) if RunningConfig::from_file(&file).uses_controllers() => {
                environment::updated(original, shown.variables())
            }
            _ if !process.is_java() => return Ok(None),
            _ => {
                let mut broker = self.broker(process, unit, &shown, &settings)?;
                let earlier = original
                    .filter(|_| broker.unit.has_drop_in)
                    .and_then(|original| original.release.as_ref());
                if let Some((release, earlier)) = broker.release.as_mut().zip(earlier) {
                    release.follow(earlier);
                }
                broker
            }
        };
        let id = id.context("it has no broker id yet")?;
        // The operator now edits the copies, and may have deleted the old release.
        for (path, copy) in broker.release.iter().flat_map(|release| release.copies(id)) {
            files.extend(self.read(&copy).map(|content| (path.clone(), content)));
        }
        self.copy_inputs(&broker, &settings, &mut files)?;
        Ok(Some(SurveyedNode {
            id,
            is_broker: file.non_empty("process.roles") != Some("controller"),
            cluster_id: identity.and_then(|stored| stored.cluster_id),
            pid: self.pid,
            ports: self.ports()?,
            is_recorded: original.is_some(),
            files: files
                .into_iter()
                .map(|(path, content)| (path, Content(content)))
                .collect(),
            broker,
            config: Content(config),
        }))
    }

    /// Returns the identity in the process's log directories; `None` if they have none yet. Any user can start a
    /// process with a broker's arguments, so if it `needs_lock`, only the directories that it has locked count.
    fn identity(
        &self,
        file: &Properties,
        base: &Path,
        needs_lock: bool,
    ) -> anyhow::Result<Option<MetaProperties>> {
        let metadata = file.non_empty("metadata.log.dir").map(PathBuf::from);
        let paths = metadata.into_iter().chain(log_dirs(file)?);
        let configured = Vec::from_iter(paths.map(|path| base.join(path)));
        let mut directories = Vec::new();
        for directory in &configured {
            if !needs_lock || self.locks(directory)? {
                directories.push(directory);
            }
        }
        ensure!(
            !directories.is_empty(),
            "it has not locked its log directory {}; if it is a broker, wait until it has started",
            configured.iter().map(|path| path.display()).join(" or ")
        );
        for directory in directories {
            if let Ok(content) = self.read(&directory.join("meta.properties")) {
                return Ok(Some(MetaProperties::decode(&content)?));
            }
        }
        Ok(None)
    }

    /// Returns the unit that runs only this broker. A process that was started by hand is in that of cron or sshd.
    fn own_unit(&self, all: &[Process]) -> anyhow::Result<(&str, systemctl::Properties)> {
        let fix = "give it a systemd service of its own, or use --broker-config and hooks";
        ensure!(
            !self.is_in_session(),
            "it runs in a login session, so systemd cannot stop it. If a service starts it with `su`, pam_systemd has \
             moved it there: replace `su -l USER -c` with `runuser -u USER -- bash -lc`, which also reads the \
             user's profile, or `su USER -c` with `runuser -u USER -- sh -c`, and restart the service. Otherwise, {fix}"
        );
        let unit = self
            .unit
            .as_ref()
            .with_context(|| format!("it is not part of a service; {fix}"))?;
        let shown = systemctl::Properties::of(unit)?;
        let names_kafka = [unit, shown.get("ExecStart")]
            .iter()
            .any(|text| text.to_lowercase().contains("kafka"));
        let file_id = |path: &str| fs::metadata(path).map(|file| (file.dev(), file.ino()));
        let own_root = file_id(&format!("/proc/{}/root", self.pid));
        let root = file_id("/");
        ensure!(
            own_root? == root?,
            "it runs in a container; use --compose or --statefulset"
        );
        let is_main = shown.get("MainPID") == self.pid.to_string();
        let is_transient = shown.get("Transient") == "yes";
        let is_alone = all.iter().filter(|other| other.unit == self.unit).count() == 1;
        ensure!(
            (names_kafka || is_main) && !is_transient && is_alone,
            "it is part of {unit}, which is temporary or also runs other programs; {fix}"
        );
        Ok((unit, shown))
    }

    fn broker(
        &self,
        process: KafkaProcess,
        unit: &str,
        shown: &systemctl::Properties,
        settings: &Settings,
    ) -> anyhow::Result<Broker> {
        let KafkaProcess {
            program,
            options,
            class_path,
            config,
            overrides,
            variables,
        } = process;
        let options = options.unwrap_or_default();
        let user = user_of(self.pid)?;
        let directory = self.link("cwd")?;
        let runtime = self.link("exe")?;
        let parts = {
            // The process has chosen its class path, so root must not list directories on its behalf.
            let _as_kafka = user.act()?;
            ClassPath::read(&class_path, &directory)
        };
        let classes = self.named_classes(settings, &options);
        let is_named = |jar: &PathBuf| self.read(jar).is_ok_and(|content| has_class(&content, &classes));
        let (named, added_jars): (Vec<_>, _) = parts.added.into_iter().partition(is_named);
        let search_path = std::env::split_paths(variables.get("PATH").map_or("", String::as_str));
        let launcher = search_path
            .map(|entry| directory.join(entry).join(&program))
            .find(|path| path.is_file());
        let broker = Broker {
            account: Account::of(user.uid, user.gid)?,
            config: directory.join(config),
            overrides,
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
            file_limit: jvm::file_limit(self.pid)?,
            output: self
                .output()
                .filter(|_| !["file", "append", "truncate"].contains(&shown.get("StandardOutput"))),
            ..Broker::default()
        };
        Ok(Broker {
            unit: super::unit::describe(unit, shown, &broker, self.umask()),
            release: OldRelease::of(&broker),
            ..broker
        })
    }

    /// Returns the classes that the settings require, and the words of the JAAS and Log4j files that can be class names.
    fn named_classes(&self, settings: &Settings, options: &[String]) -> Vec<String> {
        let mut classes = Vec::from_iter(required_classes(settings).into_iter().map(|(_, class, _)| class));
        let jaas = option(&options.join(" "), environment::JAAS).map(PathBuf::from);
        for path in jaas.into_iter().chain(environment::log4j_file(options)) {
            let content = self.read(&path).unwrap_or_default();
            let text = String::from_utf8_lossy(&content);
            let words =
                text.split(|character: char| !character.is_alphanumeric() && !"._$".contains(character));
            classes.extend(words.filter(|word| word.contains('.')).map(str::to_owned));
        }
        classes
    }

    /// Adds the files that the broker's options and settings name, and its plugins.
    fn copy_inputs(&self, broker: &Broker, settings: &Settings, files: &mut Files) -> anyhow::Result<()> {
        let mut paths = references::paths(environment::inputs(broker));
        paths.extend(broker.plugins.iter().flat_map(|entry| expand(entry)));
        paths.extend(environment::jaas(broker));
        self.copy(paths, files)?;

        // Those files can name further ones, such as a keytab.
        let resolved = references::resolve(settings, &broker.variables, files);
        let jaas = environment::jaas(broker)
            .and_then(|path| Some(String::from_utf8_lossy(files.get(&path)?).into_owned()));
        let further = references::paths(resolved.values().chain(&jaas));
        self.copy(&further | &references::stores(&resolved), files)
    }

    /// Adds the contents of `paths` to `files`. A word that only looks like a path is skipped.
    fn copy(&self, paths: BTreeSet<PathBuf>, files: &mut Files) -> anyhow::Result<()> {
        for path in paths {
            if !files.contains_key(&path)
                && let Ok(content) = self.read(&path)
            {
                files.insert(path, content);
                references::require_bounded(files.values().map(Vec::len))?;
            }
        }
        Ok(())
    }
}

/// Reads the file that a broker ran with before the migration, with its permissions and its overrides.
pub(super) fn own_config(broker: &Broker) -> anyhow::Result<Vec<u8>> {
    let content = read_as_broker(broker, &broker.config)?;
    Ok(with_overrides(content, &broker.overrides))
}

/// Reads a regular file with the permissions of a broker's user.
pub(super) fn read_as_broker(broker: &Broker, path: &Path) -> anyhow::Result<Vec<u8>> {
    let user = broker.account.require()?;
    // Kafka's user may have replaced the file with a link to one that only root can read.
    let _as_kafka = user.act()?;
    let content = open_handle(CWD, path, OFlags::empty())
        .and_then(|handle| read_regular(&handle, FILE_BYTES_MAX))
        .map_err(FileError::at(path, "read"))?;
    Ok(content)
}
