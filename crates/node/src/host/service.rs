//! Stops and starts a node's unit, and ends its migration.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::ensure;
use kraft_bridge_files::atomic_file::{Access, FileError, if_exists};
use kraft_bridge_protocol::properties;
use serde::{Deserialize, Serialize};

use super::account::Account;
use super::ledger::{File, Ledger};
use super::model::{BRIDGE_HOME, Definition, Role, Software, UNITS, drop_in};
use super::process::Process;
use super::render::{HOLD_DROP_IN, ZOOKEEPER_DROP_IN};
use super::superseded::{self, Mark};
use super::survey::own_config;
use super::systemctl::{Properties, systemctl};
use super::{dependencies, environment, java, render, unit};
use crate::kafka::references::absolute_paths;
use crate::kafka::variables::Variables;

/// The mode of a broker's new log directory. Kafka's scripts create theirs with it, and log shippers rely on that.
const LOGS_MODE: u32 = 0o755;

/// Shuts a node down cleanly, and keeps it stopped until [`Start`].
#[derive(Serialize, Deserialize)]
pub struct Stop {
    /// The node's unit.
    pub unit: String,
    /// The id of its cluster.
    pub cluster_id: String,
    /// False for a dedicated controller.
    pub is_broker: bool,
    /// False if the unit is generated, so that it may not exist yet.
    pub keeps_unit: bool,
}

/// Writes a node's files and starts its unit, without waiting until it is ready.
#[derive(Serialize, Deserialize)]
pub struct Start(pub Box<Definition>);

/// Removes what only a migration needs, and returns the paths that remain changed. Restarts nothing.
#[derive(Serialize, Deserialize)]
pub struct Finish {
    /// The node.
    pub node: Stop,
    /// True after a rollback or a revert, which also removes unused releases, and removes or disables a controller's unit.
    pub uses_zookeeper: bool,
}

/// A definition, as it runs on this host.
pub(super) struct Resolved {
    pub(super) java: PathBuf,
    pub(super) variables: Variables,
    /// The variables without the operator's edits of the node's file.
    generated: Variables,
    pub(super) command: Vec<String>,
    /// Empty if the operator's own unit runs it.
    pub(super) files: Vec<File>,
    /// The marks for the operator's files that the node no longer reads.
    pub(super) marks: Vec<Mark>,
    /// The values of a kept unit that can name a path.
    directives: Vec<String>,
}

impl Resolved {
    pub(super) fn new(definition: &Definition, ledger: &Ledger) -> anyhow::Result<Resolved> {
        let mut current = definition.clone();
        // The unit of a broker on another host has nothing to do with one of the same name here.
        let mut shown = Properties::default();
        if definition.is_beside_broker() {
            shown = Properties::of(&definition.broker.unit.name)?;
            current.broker = environment::updated(&definition.broker, shown.variables());
        }
        // The value of an `--override` can come from a variable.
        let has_same_overrides = current.broker.overrides.is_empty()
            || current.broker.unit.variables == definition.broker.unit.variables;
        let definition = &current;
        let java = java::choose(definition, ledger)?;
        let is_other_java = definition.controller().is_some() || java != java::own(&definition.broker);
        let generated = render::variables(definition, &java, is_other_java);
        let mut variables = generated.clone();
        let edited = ledger.edited_variables(&definition.unit, &definition.environment_file())?;
        variables.extend(edited);
        let command = render::command(definition, &java);
        let mut files = files_without_zookeeper(definition, ledger)?;
        let has_own_command =
            has_same_overrides && unit::values(&shown, &["ExecStart"]) == definition.broker.unit.commands;
        let needs_own_files = java != definition.broker.launcher
            || variables != generated
            || !has_own_command
            || !definition.replaced_files(&variables).is_empty()
            || !is_original(definition)?;
        let (mut marks, mut directives) = (Vec::new(), Vec::new());
        if needs_own_files && definition.controller().is_none() {
            marks = superseded::marks(definition, &shown, &variables)?;
            directives = unit::values_with_paths(&shown);
        }
        if needs_own_files {
            files.extend(definition.missing_copies(&variables, ledger)?);
            let has_root_commands = definition.controller().is_none() && unit::has_root_commands(&shown);
            let own_files = render::files(definition, &command, &variables, has_root_commands)?;
            files.extend(own_files);
        }
        Ok(Resolved {
            java,
            variables,
            generated,
            command,
            files,
            marks,
            directives,
        })
    }

    /// Returns the paths that still depend on the old release.
    pub(super) fn paths_in_old_release(&self, definition: &Definition) -> anyhow::Result<BTreeSet<PathBuf>> {
        definition.paths_in_old_release(&self.variables, self.directives.clone())
    }
}

/// Returns the files that remove a kept unit's dependencies on ZooKeeper, once its node no longer uses ZooKeeper.
fn files_without_zookeeper(definition: &Definition, ledger: &Ledger) -> anyhow::Result<Vec<File>> {
    let mut files = Vec::new();
    if let Role::Broker {
        uses_zookeeper: false,
        ..
    }
    | Role::AdoptedController {
        uses_zookeeper: false,
    } = definition.role
    {
        let (edited, zookeeper) = dependencies::remove(&definition.unit, ledger)?;
        if !zookeeper.is_empty() {
            files.push(render::wants(&definition.unit, &zookeeper));
        }
        files.extend(edited);
    }
    Ok(files)
}

/// Returns true if the broker's own unit and file have the release and the settings of the definition.
fn is_original(definition: &Definition) -> anyhow::Result<bool> {
    let broker = &definition.broker;
    if !matches!(definition.software, Software::Old) || broker.unit.has_drop_in {
        return Ok(false);
    }
    // Configuration management may have changed or removed the file since.
    let current = own_config(broker)
        .ok()
        .and_then(|content| properties::decode(&content).ok());
    Ok(current == Some(properties::decode(&definition.config.0)?))
}

impl Stop {
    pub(super) fn run(self) -> anyhow::Result<()> {
        let mut ledger = Ledger::lock()?;
        if !self.has_unit(&ledger) {
            return Ok(());
        }
        ledger.write(&self.unit, &render::hold(&self.unit), &Account::default())?;
        systemctl(&["daemon-reload"])?;
        drop(ledger);
        // A unit that requires Kafka, such as Connect's, would be stopped too, and not started again.
        systemctl(&["stop", "--job-mode=ignore-dependencies", "--", &self.unit])
    }

    fn has_unit(&self, ledger: &Ledger) -> bool {
        let path = Path::new(UNITS).join(&self.unit);
        let is_own =
            ledger.is_available(&self.unit, &self.cluster_id) && ledger.files(&self.unit).contains(&path);
        self.keeps_unit || (is_own && path.exists())
    }
}

impl Start {
    pub(super) fn run(self) -> anyhow::Result<()> {
        let definition = &self.0.confirmed()?;
        let unit = definition.unit.as_str();
        let mut ledger = Ledger::lock()?;
        let Resolved {
            files,
            generated,
            variables,
            marks,
            command,
            ..
        } = Resolved::new(definition, &ledger)?;
        ledger.add_variables(unit, generated);
        ledger.set_program(unit, &command[0]);
        ledger.write_all(definition, &files)?;
        if let Some(logs) = definition.moved_logs() {
            ledger.create_directory(
                &logs,
                Access::of(&definition.broker.account.require()?, LOGS_MODE),
            )?;
        }
        if matches!(definition.software, Software::Old) {
            // The old release reads its own Log4j and JAAS files again. An earlier plan's drop-in replaces the others.
            ledger.unmark(unit, |path| {
                !definition.broker.unit.has_drop_in || definition.is_input_in_old_release(path)
            })?;
        }
        ledger.mark(unit, &marks)?;
        let hold = drop_in(unit, HOLD_DROP_IN);
        let mut kept = BTreeSet::from_iter(files.into_iter().map(|file| file.path));
        kept.extend(definition.copies());
        // The copies from the old release can also be those of an earlier plan.
        let copies = definition.path(".d");
        if variables
            .values()
            .flat_map(|value| absolute_paths(value))
            .any(|path| path.starts_with(&copies))
        {
            kept.extend(
                ledger
                    .files(unit)
                    .into_iter()
                    .filter(|path| path.starts_with(&copies)),
            );
        }
        kept.extend([hold.clone(), drop_in(unit, ZOOKEEPER_DROP_IN)]);
        for path in ledger.files(unit).difference(&kept) {
            ledger.restore(unit, path)?;
        }
        // The hold is the last, so that a reboot cannot start the node with only some of its files.
        ledger.restore(unit, &hold)?;
        if !matches!(definition.role, Role::Broker { .. }) {
            systemctl(&["enable", "--no-reload", "--", unit])?;
        }
        systemctl(&["daemon-reload"])?;
        drop(ledger);
        if Properties::of(unit)?.get("ActiveState") == "failed" {
            systemctl(&["reset-failed", "--", unit])?;
        }
        systemctl(&["start", "--", unit])
    }
}

impl Finish {
    pub(super) fn run(self) -> anyhow::Result<BTreeSet<PathBuf>> {
        let unit = self.node.unit.as_str();
        let mut ledger = Ledger::lock()?;
        if !ledger.is_available(unit, &self.node.cluster_id) {
            return Ok(BTreeSet::new());
        }
        ledger.restore(unit, &drop_in(unit, ZOOKEEPER_DROP_IN))?;
        if self.uses_zookeeper && !self.node.is_broker {
            if self.node.has_unit(&ledger) {
                let shown = Properties::of(unit)?;
                ensure!(shown.get("MainPID") == "0", "{unit} is still running; stop it");
                systemctl(&["disable", "--no-reload", "--", unit])?;
            }
            for path in ledger.files(unit) {
                ledger.restore(unit, &path)?;
            }
            ledger.unmark(unit, |_| true)?;
        }
        systemctl(&["daemon-reload"])?;
        self.remove_unused_software(&mut ledger)?;
        let mut paths = ledger.files(unit);
        paths.extend(ledger.marked(unit));
        paths.retain(|path| path.exists());
        for home in ledger.software.keys() {
            if ledger.refers_to(Some(unit), home) {
                paths.insert(home.clone());
            }
        }
        ledger.prune()?;
        Ok(paths)
    }

    /// A migration keeps the bridge release, which a revert may need.
    fn remove_unused_software(&self, ledger: &mut Ledger) -> anyhow::Result<()> {
        let arguments = Vec::from_iter(Process::list()?.into_iter().map(|process| process.cmdline));
        let entries = fs::read_dir("/opt").into_iter().flatten().flatten();
        let links = Vec::from_iter(entries.map(|entry| entry.path()).filter(|path| path.is_symlink()));
        for (home, files) in ledger.software.clone() {
            // The operator may have begun to use a release for something else.
            let is_used = ledger.refers_to(None, &home)
                || count_files(&home) > files
                || arguments
                    .iter()
                    .any(|cmdline| cmdline.contains(&*home.to_string_lossy()))
                || links
                    .iter()
                    .any(|link| link.canonicalize().ok() == home.canonicalize().ok());
            if !is_used && (self.uses_zookeeper || home == Path::new(BRIDGE_HOME)) {
                if_exists(fs::remove_dir_all(&home)).map_err(FileError::at(&home, "remove"))?;
                ledger.software.remove(&home);
            }
        }
        Ok(())
    }
}

fn count_files(path: &Path) -> usize {
    let mut count = 0;
    for entry in fs::read_dir(path).into_iter().flatten().flatten() {
        let is_directory = entry.file_type().is_ok_and(|kind| kind.is_dir());
        count += if is_directory {
            count_files(&entry.path())
        } else {
            1
        };
    }
    count
}
