//! The files that `apply` keeps in `PLAN/state`, next to the journal.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::Context;
use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_observe::journal::open_for_append;
pub(super) use kraft_bridge_observe::journal::{read_json, write_json};
use kraft_bridge_plan::sequencer::Goal;
use kraft_bridge_plan::{Node, Plan};
use sha2::{Digest, Sha256};

/// Returns the directory with the output of hooks, tasks and checks.
pub(super) fn logs(plan: &Plan) -> PathBuf {
    plan.state().join("logs")
}

/// Returns the log of a node's hooks and tasks.
pub(super) fn node_log(plan: &Plan, node: &Node) -> PathBuf {
    logs(plan).join(format!("node-{}.log", node.id))
}

/// Returns the directory with the offsets that the brokers had when they stopped.
pub(super) fn offsets(plan: &Plan) -> PathBuf {
    plan.state().join("offsets")
}

/// Returns the directory with the other recordings for the data check of a migration.
pub(super) fn data(plan: &Plan) -> PathBuf {
    plan.state().join("data")
}

/// Returns the directory with the listings of segments for the data check of a revert.
pub(super) fn revert_data(plan: &Plan) -> PathBuf {
    plan.state().join("revert-data")
}

/// Returns the file with the activity of the clients before the first restart in KRaft mode.
pub(super) fn activity(plan: &Plan) -> PathBuf {
    plan.state().join("activity.json")
}

/// Returns the file with the samples of a broker's segments. Another build may sample differently.
pub(super) fn samples(plan: &Plan, node: &Node) -> PathBuf {
    let build = hex::encode(Sha256::digest(env!("KRAFT_BRIDGE_BUILD_ID")));
    plan.state().join(format!("samples-{}-{build:.8}.json", node.id))
}

/// Returns the directory with the requests and responses of the current task.
pub(super) fn tasks(plan: &Plan) -> PathBuf {
    plan.state().join("tasks")
}

/// Returns the file with the findings of a goal's steps.
pub(super) fn findings(plan: &Plan, goal: Goal) -> PathBuf {
    plan.state().join(match goal {
        Goal::Migrate => "findings.json",
        Goal::RollBack => "rollback-findings.json",
        Goal::Revert(_) | Goal::UndoRevert => "revert-findings.json",
    })
}

/// Returns the latest parity report.
pub(super) fn report(plan: &Plan) -> PathBuf {
    plan.state().join("parity-report.html")
}

/// Returns the file with the [`config_digest`] of the last `preflight` that passed.
pub(super) fn checked_digest(plan: &Plan) -> PathBuf {
    plan.state().join("checked.sha256")
}

/// Returns a digest of all configuration files in the plan.
pub(super) fn config_digest(plan: &Plan) -> anyhow::Result<String> {
    let mut digest = Sha256::new();
    for node in &plan.manifest.nodes {
        for stage in plan.manifest.stages(node) {
            digest.update(Sha256::digest(read(&plan.config(node, stage))?));
        }
    }
    Ok(hex::encode(digest.finalize()))
}

/// Reads a file.
pub(super) fn read(path: &Path) -> Result<Vec<u8>, FileError> {
    fs::read(path).map_err(FileError::at(path, "read"))
}

/// Removes a file if it exists.
pub(super) fn remove(path: &Path) -> Result<(), FileError> {
    if_exists(fs::remove_file(path)).map_err(FileError::at(path, "remove"))?;
    Ok(())
}

/// Creates a directory without the files that it had.
pub(super) fn recreate(directory: &Path) -> Result<(), FileError> {
    if_exists(fs::remove_dir_all(directory)).map_err(FileError::at(directory, "remove"))?;
    fs::create_dir(directory).map_err(FileError::at(directory, "create"))
}

/// Appends text to a log.
pub(super) fn append(log: &Path, text: &str) -> anyhow::Result<()> {
    let written = open_for_append(log)?.write_all(text.as_bytes());
    written.with_context(|| format!("cannot write {}", log.display()))
}
