//! Detects files of the plan that were edited while `apply` was paused.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use kraft_bridge_files::atomic_file::{self, FileError, if_exists};
use kraft_bridge_files::private::FILE_MODE;
use kraft_bridge_plan::sequencer::{Launch, Scope, position};
use kraft_bridge_plan::{Plan, Stage};
use kraft_bridge_protocol::NodeId;

use super::executor::quoted;
use super::{Findings, files, operations};
use crate::journal;
use crate::observe::Observer;

/// Keeps a copy of the file that each node is started with.
pub(super) fn record(plan: &Plan, launches: &[Launch]) -> anyhow::Result<()> {
    for launch in launches {
        let file = config(plan, launch)?;
        let content = fs::read(&file).map_err(FileError::at(&file, "read"))?;
        atomic_file::replace_with_mode(&copy(plan, launch.node), &content, FILE_MODE)?;
    }
    Ok(())
}

/// Checks the plan again if a file was edited since it last passed.
///
/// # Errors
///
/// Fails if there are blockers, or if a node is running with an earlier version of its file: the edit would take
/// effect, untested, at some later restart.
pub(super) fn check(plan: &Plan, observer: &mut Observer, findings: &mut Findings) -> anyhow::Result<()> {
    let path = files::checked_digest(plan);
    let checked = if_exists(fs::read_to_string(&path)).map_err(FileError::at(&path, "read"))?;
    let digest = files::config_digest(plan)?;
    if checked.is_none_or(|checked| checked == digest) {
        return Ok(());
    }
    let seen = observer.observe(Scope::Nodes);
    let launches = position(&plan.manifest, &journal::read(plan)?)?
        .running
        .into_values();
    // The other nodes restart again, and are compared with their next file then.
    for launch in launches.filter(|launch| launch.stage == Stage::Final && seen.is_running(launch.node)) {
        let (file, copy) = (config(plan, &launch)?, copy(plan, launch.node));
        let started_with = if_exists(fs::read(&copy)).map_err(FileError::at(&copy, "read"))?;
        let current = fs::read(&file).map_err(FileError::at(&file, "read"))?;
        ensure!(
            started_with.is_none_or(|content| content == current),
            "node {} is running with an earlier version of {}; restore that with `cp {} {}`, and make the change \
             after the migration. If the node has not become ready since its start, stop it instead",
            launch.node,
            file.display(),
            quoted(&copy),
            quoted(&file)
        );
    }
    operations::preflight(plan, findings).context("files of the plan were edited")
}

fn config(plan: &Plan, launch: &Launch) -> anyhow::Result<PathBuf> {
    let node = plan.manifest.node(launch.node);
    let node = node.with_context(|| format!("the plan has no node {}", launch.node))?;
    Ok(plan.config(node, launch.stage))
}

fn copy(plan: &Plan, node: NodeId) -> PathBuf {
    plan.state().join(format!("node-{node}.started-with"))
}
