//! Asks systemd what a running node's next start would run, and restores the files that another tool has removed.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::ledger::{File, Kind, Ledger};
use super::model::{DROP_IN, Definition};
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
        if !written.contains(&config) || written.contains(&render::hold(unit).path) {
            return Ok(NextStart::default());
        }
        // A reboot would also read the current files.
        if !self.is_dry_run && Properties::of(unit)?.get("NeedDaemonReload") == "yes" {
            systemctl(&["daemon-reload"])?;
        }
        let resolved = Resolved::new(definition, &ledger)?;
        let expected = [resolved.command[0].clone(), config.display().to_string()];
        let has_command =
            |shown: &Properties| expected.iter().all(|word| shown.get("ExecStart").contains(word));

        // The operator may have moved the command from the drop-in to the unit.
        let shown = Properties::of(unit)?;
        let needs_drop_in = !has_command(&shown) || shown.files().any(|path| path.ends_with(DROP_IN));
        let lost = Vec::from_iter(resolved.files.iter().filter(|file| {
            written.contains(&file.path) && is_lost(file) && (needs_drop_in || !file.path.ends_with(DROP_IN))
        }));
        if !lost.is_empty() && !self.is_dry_run {
            for file in &lost {
                ledger.write(unit, file, &definition.broker.account)?;
            }
            if definition.controller().is_some() {
                systemctl(&["enable", "--no-reload", "--", unit])?;
            }
            systemctl(&["daemon-reload"])?;
        }
        let is_explained = self.is_dry_run && !lost.is_empty();
        let lacks_command = !is_explained && !has_command(&Properties::of(unit)?);
        Ok(NextStart {
            lost: lost.iter().map(|file| file.path.clone()).collect(),
            missing_command: lacks_command.then(|| expected.join(" ")),
            in_old_release: resolved.paths_in_old_release(definition)?,
        })
    }
}

/// Returns true if a file is missing, or if a unit has its dependency on ZooKeeper again. Other edits are the operator's.
fn is_lost(file: &File) -> bool {
    match file.kind {
        Kind::Edit(..) => fs::read(&file.path).ok().as_ref() != Some(&file.content),
        _ => !file.path.exists(),
    }
}
