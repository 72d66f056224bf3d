//! Checks that a node can start. Changes nothing, and the node may be running.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_files::atomic_file::parent;
use kraft_bridge_files::user::{User, nearest_existing};
use kraft_bridge_terminal::error_message;
use rustix::fs::{Access, AtFlags, CWD, StatVfsMountFlags, accessat, statvfs};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};

use super::install::has_bridge;
use super::ledger::{LEDGER, Ledger};
use super::model::{BRIDGE_HOME, Broker, DROP_IN, Definition, Role, Software, UNITS};
use super::process::listening_ports;
use super::render::HOLD_DROP_IN;
use super::service::Resolved;
use super::systemctl::Properties;
use super::{dependencies, environment, java, management, render};
use crate::kafka::apache_version;
use crate::kafka::variables::LOG_DIR;

/// The space that must remain for units, configuration files and logs.
const RESERVE_BYTES: u64 = 4 << 20;
/// The user that tries Java on a host where Kafka's does not exist yet.
const OVERFLOW_ID: u32 = 65534;

/// Checks the definitions of a host's nodes.
#[derive(Serialize, Deserialize)]
pub struct Check(pub Vec<Definition>);

/// The state of a host for one definition.
#[derive(Default, Serialize, Deserialize)]
pub struct Readiness {
    /// The reason why the node cannot be installed or started, with the fix.
    pub problem: Option<String>,
    /// True if its release or its program is not installed yet.
    pub lacks_software: bool,
    /// The user that the node runs as.
    pub user: String,
    /// True if that user does not exist yet.
    pub lacks_user: bool,
    /// The files and directories that its installation, stop and start write.
    pub paths: BTreeSet<PathBuf>,
    /// Its start command.
    pub command: String,
    /// The feature releases of Java before and after, if a broker does not keep its own.
    pub java_change: Option<(u32, u32)>,
    /// The new directory of its application logs, if they were in the old release.
    pub moved_logs: Option<PathBuf>,
    /// The paths that will still depend on the old release.
    pub in_old_release: BTreeSet<PathBuf>,
    /// The tools that seem to manage the host's configuration.
    pub managed_by: Vec<String>,
}

impl Check {
    pub(super) fn run(self) -> anyhow::Result<Vec<Readiness>> {
        let ledger = Ledger::read()?;
        let definitions: Vec<_> = self.0.into_iter().map(Definition::confirmed).try_collect()?;
        let missing = Vec::from_iter(definitions.iter().map(missing_software));
        // Nodes that run the same software share one installation.
        let installations = BTreeSet::from_iter(missing.iter().flatten().flatten());
        let total_bytes = installations.into_iter().map(|(_, bytes)| bytes).sum();

        let mut results = Vec::new();
        for (definition, missing) in definitions.iter().zip(missing) {
            let mut readiness = Readiness {
                user: definition.broker.account.user.clone(),
                ..Readiness::default()
            };
            if let Err(error) = readiness.check(definition, missing, total_bytes, &ledger) {
                readiness.problem = Some(error_message(&error));
            }
            results.push(readiness);
        }
        Ok(results)
    }
}

impl Readiness {
    /// Fills in the fields up to the first problem. `missing` is the result of [`missing_software`].
    fn check(
        &mut self,
        definition: &Definition,
        missing: anyhow::Result<Option<(PathBuf, u64)>>,
        total_bytes: u64,
        ledger: &Ledger,
    ) -> anyhow::Result<()> {
        if let Some((home, _)) = missing? {
            self.check_installation(&home, total_bytes)?;
        }
        self.check_start(definition, ledger)
    }

    /// Fails unless software can be installed in `home`. `bytes` is the size of all software that the host lacks.
    fn check_installation(&mut self, home: &Path, bytes: u64) -> anyhow::Result<()> {
        self.lacks_software = true;
        self.paths.insert(home.to_owned());
        let flags = statvfs(nearest_existing(home))?.f_flag;
        ensure!(
            !flags.contains(StatVfsMountFlags::NOEXEC),
            "/opt is mounted with noexec; mount it without"
        );
        require_space(home, bytes)
    }

    fn check_start(&mut self, definition: &Definition, ledger: &Ledger) -> anyhow::Result<()> {
        let resolved = Resolved::new(definition, ledger)?;
        let user = definition.broker.account.find()?;
        self.lacks_user = user.is_none();
        self.command = resolved.command.join(" ");
        if definition.controller().is_none() {
            let old = java::feature_release(&java::own(&definition.broker));
            self.java_change = old
                .zip(java::feature_release(&resolved.java))
                .filter(|(old, new)| old != new);
        }
        self.paths
            .extend(resolved.files.iter().map(|file| file.path.clone()));
        self.paths.extend(definition.copies());
        self.paths.extend(definition.directories());
        self.moved_logs = definition.moved_logs();
        self.paths.extend(self.moved_logs.clone());
        self.paths.insert(render::hold(&definition.unit).path);
        self.paths.insert(LEDGER.into());
        for path in &self.paths {
            require_space(path, 0)?;
        }
        ledger.require_unclaimed(definition, &resolved.files)?;
        // A migration that has written its files there must still be able to continue.
        if !definition.path(".properties").exists() {
            definition.require_lasting_config()?;
        }
        self.in_old_release = resolved.paths_in_old_release(definition)?;
        let shown = Properties::of(&definition.unit)?;
        let config = definition.controller().map_or(&definition.config.0[..], |_| &[]);
        self.managed_by = management::tools(&shown, config);
        match &definition.role {
            Role::Controller(_) => check_controller(definition, &resolved, &shown)?,
            Role::AdoptedController { .. } => check_kept_unit(&definition.unit, &shown)?,
            Role::Broker { adopted, .. } => {
                check_kept_unit(&definition.unit, &shown)?;
                require_independent(&definition.unit, &shown, adopted)?;
            }
        }
        let user = user.unwrap_or(User {
            uid: OVERFLOW_ID,
            gid: OVERFLOW_ID,
            groups: Vec::new(),
        });
        self.check_access(definition, &resolved, &user)?;
        self.paths
            .extend(resolved.marks.iter().map(|mark| mark.path.clone()));
        match definition.software {
            Software::Bridge(_) => Ok(()),
            _ => java::try_options(&resolved.java, &user, environment::options(&resolved.variables)),
        }
    }

    /// Fails unless the user reaches the program, the configuration, the agents and the JAAS file, and can write its logs.
    fn check_access(&self, definition: &Definition, resolved: &Resolved, user: &User) -> anyhow::Result<()> {
        let name = &definition.broker.account.user;
        let inputs = environment::options(&resolved.variables).filter_map(input_file);
        let program = Some(resolved.command[0].as_str()).filter(|_| !self.lacks_software);
        let files = inputs
            .chain(program)
            .map(|file| definition.directory().join(file))
            .filter(|path| !self.paths.contains(path));
        // Looking up `.` requires the permission to enter the directory.
        let config_directory = nearest_existing(parent(&definition.path(""))).join(".");

        // Root passes every permission check, so those below must have only the permissions of Kafka's user.
        let _as_kafka = user.act()?;
        for path in files.chain([config_directory]) {
            fs::metadata(&path).with_context(|| format!("user {name} cannot reach {}", path.display()))?;
        }
        // Java 17 exits if it cannot create its GC log, where Java 8 only warned.
        for path in log_paths(definition, resolved) {
            let is_new = |part: &Path| !part.exists() && self.paths.contains(part);
            let will_be_created = path.ancestors().any(is_new);
            if will_be_created {
                continue;
            }
            let access = accessat(CWD, nearest_existing(&path), Access::WRITE_OK, AtFlags::EACCESS);
            ensure!(
                access != Err(Errno::ACCESS),
                "user {name} cannot write {}; give it to that user",
                path.display()
            );
        }
        Ok(())
    }
}

/// Returns the agent's jar or the JAAS file that a JVM option names.
fn input_file(option: &str) -> Option<&str> {
    if let Some(agent) = option.strip_prefix("-javaagent:") {
        return agent.split('=').next();
    }
    let jaas = option.strip_prefix(environment::JAAS)?;
    Some(jaas.trim_start_matches('=').trim_start_matches("file:"))
}

/// Returns the directory of a node's application logs and the file for its stdout, unless no file of the node changes.
fn log_paths(definition: &Definition, resolved: &Resolved) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    if resolved.files.is_empty() {
        return paths;
    }
    if let Some(directory) = resolved.variables.get(LOG_DIR) {
        paths.push(definition.directory().join(directory));
    }
    paths.extend(definition.output().map(|(file, _)| file));
    paths
}

/// Returns the directory and the size of the software, unless it is installed.
fn missing_software(definition: &Definition) -> anyhow::Result<Option<(PathBuf, u64)>> {
    Ok(match &definition.software {
        Software::Release(archive) if !archive.is_installed()? => {
            Some((archive.home(), archive.unpacked_bytes))
        }
        Software::Bridge(_) if !has_bridge()? => {
            let program = env::current_exe()?.metadata()?;
            Some((BRIDGE_HOME.into(), program.len()))
        }
        Software::Old => {
            check_old_release(&definition.broker)?;
            None
        }
        _ => None,
    })
}

/// The operator may have moved a link or upgraded a package since the broker ran.
fn check_old_release(broker: &Broker) -> anyhow::Result<()> {
    let version = broker.version.as_deref().and_then(apache_version);
    ensure!(
        version.is_none_or(|version| version.0 < 4),
        "the broker has never run a release for ZooKeeper on this host; revert to another release than the \
         source with --to, whose archive is then installed"
    );
    ensure!(
        broker.version.is_none() || broker.jar.is_file(),
        "the old release was moved or replaced: {} is missing; restore it. If the broker now runs another \
         release in ZooKeeper mode, create a new plan",
        broker.jar.display()
    );
    Ok(())
}

fn check_kept_unit(unit: &str, shown: &Properties) -> anyhow::Result<()> {
    let state = shown.get("LoadState");
    ensure!(
        state == "loaded",
        "{unit} is {state}; restore the unit, and run `systemctl daemon-reload`"
    );
    let drop_ins = shown.files().skip(1);
    let later =
        drop_ins.filter(|path| path.file_name() > Some(DROP_IN.as_ref()) && !path.ends_with(HOLD_DROP_IN));
    for path in later {
        let text = fs::read_to_string(&path)?;
        ensure!(
            !text.contains("ExecStart="),
            "{} would take precedence over {DROP_IN}; give it a name that sorts earlier",
            path.display()
        );
    }
    Ok(())
}

/// Fails if a broker's unit starts or needs one of the `controllers`.
fn require_independent(unit: &str, shown: &Properties, controllers: &[String]) -> anyhow::Result<()> {
    let needed = dependencies::DIRECTIVES
        .iter()
        .flat_map(|name| shown.get(name).split_whitespace());
    for other in needed {
        ensure!(
            controllers.iter().all(|controller| controller != other),
            "{unit} depends on {other}, which must remain stopped after a rollback; keep only `After={other}` in \
             {unit}, and run `systemctl daemon-reload`"
        );
    }
    Ok(())
}

fn check_controller(definition: &Definition, resolved: &Resolved, shown: &Properties) -> anyhow::Result<()> {
    let unit = &definition.unit;
    let file = shown.get("FragmentPath");
    ensure!(
        file.is_empty() || parent(file.as_ref()) == Path::new(UNITS),
        "{file} already defines {unit}; remove it, or choose another host with --controller"
    );
    let runs_kafka = shown.get("MainPID") != "0" && !shown.get("ExecStart").contains(BRIDGE_HOME);
    let taken = &environment::ports(&resolved.variables) & &listening_ports();
    ensure!(
        taken.is_empty() || runs_kafka || matches!(definition.software, Software::Bridge(_)),
        "port {} is in use, but the controller's agent or JMX needs it; stop the process that listens there",
        itertools::join(taken, " and ")
    );
    Ok(())
}

fn require_space(path: &Path, bytes: u64) -> anyhow::Result<()> {
    let existing = nearest_existing(path);
    let status = statvfs(existing)?;
    let name = existing.display();
    ensure!(
        !status.f_flag.contains(StatVfsMountFlags::RDONLY),
        "{name} is read-only; mount it for writing"
    );
    let free = status.f_bavail.saturating_mul(status.f_frsize);
    let needed = bytes + RESERVE_BYTES;
    ensure!(
        free >= needed,
        "{name} has {} MiB free, and needs {} MiB; make room",
        free >> 20,
        needed >> 20
    );
    Ok(())
}
