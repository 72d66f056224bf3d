//! Detects files of the plan that were edited while `apply` was paused.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use kraft_bridge_files::atomic_file::{self, FileError, if_exists};
use kraft_bridge_files::private::FILE_MODE;
use kraft_bridge_plan::document::Document;
use kraft_bridge_plan::sequencer::{Launch, Scope, position};
use kraft_bridge_plan::{Plan, Replaced, Stage, quoted};

use super::{Findings, files, operations};
use crate::journal;
use crate::observe::Observer;

/// Keeps a copy of the file that each node is started with.
pub(super) fn record(plan: &Plan, launches: &[Launch]) -> anyhow::Result<()> {
    for launch in launches {
        let file = config(plan, launch)?;
        let content = fs::read(&file).map_err(FileError::at(&file, "read"))?;
        atomic_file::replace_with_mode(&plan.started_with(launch.node), &content, FILE_MODE)?;
    }
    Ok(())
}

/// Checks the plan again if a file was edited since it last passed, or if the record of that is lost.
///
/// # Errors
///
/// Fails if there are blockers, or if a node is running with an earlier version of its file: the edit would take
/// effect, untested, at some later restart. The changes of `plan --refresh` are exempt.
pub(super) fn check(plan: &Plan, observer: &mut Observer, findings: &mut Findings) -> anyhow::Result<()> {
    let path = files::checked_digest(plan);
    let checked = if_exists(fs::read_to_string(&path)).map_err(FileError::at(&path, "read"))?;
    let digest = files::config_digest(plan)?;
    // A plan that has not started runs `preflight` as its first step.
    if checked.map_or(!plan.started().exists(), |checked| checked == digest) {
        return Ok(());
    }
    let seen = observer.observe(Scope::Nodes);
    let launches = position(&plan.manifest, &journal::read(plan)?)?
        .running
        .into_values();
    // The other nodes restart again, and are compared with their next file then.
    for launch in launches.filter(|launch| launch.stage == Stage::Final && seen.is_running(launch.node)) {
        let (file, copy) = (config(plan, &launch)?, plan.started_with(launch.node));
        let replaced = Replaced::load(plan, launch.node)?;
        ensure!(
            !copy.exists()
                || replaced.explains(Document::load(&copy)?.values(), Document::load(&file)?.values()),
            "node {} is running with an earlier version of {}; restore that with `cp {} {}`, and make the change \
             after the migration. If the node has not become ready since its start, stop it instead",
            launch.node,
            file.display(),
            quoted(&copy),
            quoted(&file)
        );
    }
    operations::preflight(plan, findings).context("files of the plan were edited, or have not been checked")
}

fn config(plan: &Plan, launch: &Launch) -> anyhow::Result<PathBuf> {
    let node = plan.manifest.node(launch.node);
    let node = node.with_context(|| format!("the plan has no node {}", launch.node))?;
    Ok(plan.config(node, launch.stage))
}
