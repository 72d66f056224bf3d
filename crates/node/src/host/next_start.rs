//! Reads the command of a running node's next start from systemd, and restores the files that another tool has removed.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::ledger::{File, Kind, Ledger};
use super::model::{DROP_IN, Definition};
use super::process::Process;
use super::render;
use super::service::Resolved;
use super::systemctl::{Properties, systemctl};

/// Compares a node's unit with the definition that it was started with. Restarts nothing.
#[derive(Serialize, Deserialize)]
pub struct CheckNextStart {
    /// The node.
    pub definition: Box<Definition>,
    /// True to change nothing.
    pub is_dry_run: bool,
}

/// The result of [`CheckNextStart`].
#[derive(Default, Serialize, Deserialize)]
pub struct NextStart {
    /// The node's files that were removed or overwritten. They are restored, except in a dry run.
    pub lost: BTreeSet<PathBuf>,
    /// The node's program and file, if systemd would not start it with them although no file is lost any more.
    pub missing_command: Option<String>,
    /// The paths that still depend on the old release.
    pub in_old_release: BTreeSet<PathBuf>,
}

impl CheckNextStart {
    pub(super) fn run(self) -> anyhow::Result<NextStart> {
        let definition = &self.definition.confirmed()?;
        let unit = definition.unit.as_str();
        let mut ledger = Ledger::lock()?;
        let written = ledger.files(unit);
        let config = definition.path(".properties");
        // The operator's own files run the node, or its next start will write all files again.
        let has_own_files = written.contains(&config) || is_running_with(unit, &config)?;
        if !has_own_files || written.contains(&render::hold(unit).path) {
            return Ok(NextStart::default());
        }
        // A reboot would also read the current files.
        if !self.is_dry_run && Properties::of(unit)?.get("NeedDaemonReload") == "yes" {
            systemctl(&["daemon-reload"])?;
        }
        let mut next = NextStart {
            missing_command: missing_command(definition, &ledger)?,
            ..NextStart::default()
        };
        let resolved = match Resolved::new(definition, &ledger) {
            // The wrong command is certain, whereas an error only leaves the node unchecked.
            Err(_) if next.missing_command.is_some() => return Ok(next),
            resolved => resolved?,
        };
        next.in_old_release = resolved.paths_in_old_release(definition)?;

        // Another tool may have restored the old files, among them an init script that stops every node of the host.
        if !self.is_dry_run {
            ledger.mark(unit, &resolved.marks)?;
        }

        // The operator may have moved the command from the drop-in to the unit.
        let needs_drop_in = next.missing_command.is_some()
            || Properties::of(unit)?.files().any(|path| path.ends_with(DROP_IN));
        let lost = Vec::from_iter(resolved.files.iter().filter(|file| {
            written.contains(&file.path) && is_lost(file) && (needs_drop_in || !file.path.ends_with(DROP_IN))
        }));
        if lost.is_empty() {
            return Ok(next);
        }
        next.lost = lost.iter().map(|file| file.path.clone()).collect();
        next.missing_command = None;
        if !self.is_dry_run {
            for file in lost {
                ledger.write(unit, file, &definition.broker.account)?;
            }
            if definition.controller().is_some() {
                systemctl(&["enable", "--no-reload", "--", unit])?;
            }
            systemctl(&["daemon-reload"])?;
            next.missing_command = missing_command(definition, &ledger)?;
        }
        Ok(next)
    }
}

/// Returns the program and the file of a node's last start, unless systemd would start it with them.
fn missing_command(definition: &Definition, ledger: &Ledger) -> anyhow::Result<Option<String>> {
    let config = definition.path(".properties").display().to_string();
    let words = Vec::from_iter(
        ledger
            .program(&definition.unit)
            .into_iter()
            .chain([config.as_str()]),
    );
    let shown = Properties::of(&definition.unit)?;
    let has_all = words.iter().all(|word| shown.get("ExecStart").contains(word));
    Ok((!has_all).then(|| words.join(" ")))
}

/// Returns true if a unit's process has the file `config`, which also shows a start whose record is lost.
fn is_running_with(unit: &str, config: &Path) -> anyhow::Result<bool> {
    let mut processes = Process::list()?.into_iter();
    Ok(processes.any(|process| {
        process.unit.as_deref() == Some(unit) && process.cmdline.contains(&*config.to_string_lossy())
    }))
}

/// Returns true if a file is missing, or if a unit has its dependency on ZooKeeper again. Other edits are the operator's.
fn is_lost(file: &File) -> bool {
    match file.kind {
        Kind::Edit(..) => fs::read(&file.path).ok().as_ref() != Some(&file.content),
        _ => !file.path.exists(),
    }
}
