//! The files in `PLAN/state` that hooks and tasks write.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::Context;
use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_observe::journal::open_for_append;
use kraft_bridge_plan::{Node, Plan};

/// Returns the directory with the output of hooks, tasks and checks.
pub fn logs(plan: &Plan) -> PathBuf {
    plan.state().join("logs")
}

/// Returns the log of a node's hooks and tasks.
pub fn node_log(plan: &Plan, node: &Node) -> PathBuf {
    logs(plan).join(format!("node-{}.log", node.id))
}

/// Returns the directory with the requests and responses of the current task.
pub fn tasks(plan: &Plan) -> PathBuf {
    plan.state().join("tasks")
}

/// Returns the directory with the requests and responses that watch a start.
pub fn watch(plan: &Plan) -> PathBuf {
    plan.state().join("watch")
}

/// Reads a file.
pub fn read(path: &Path) -> Result<Vec<u8>, FileError> {
    fs::read(path).map_err(FileError::at(path, "read"))
}

/// Reads a file if it exists.
pub(crate) fn read_optional(path: &Path) -> Result<Option<Vec<u8>>, FileError> {
    if_exists(fs::read(path)).map_err(FileError::at(path, "read"))
}

/// Removes a file if it exists.
pub fn remove(path: &Path) -> Result<(), FileError> {
    if_exists(fs::remove_file(path)).map_err(FileError::at(path, "remove"))?;
    Ok(())
}

/// Creates a directory without the files that it had.
pub fn recreate(directory: &Path) -> Result<(), FileError> {
    if_exists(fs::remove_dir_all(directory)).map_err(FileError::at(directory, "remove"))?;
    fs::create_dir(directory).map_err(FileError::at(directory, "create"))
}

/// Appends text to a log.
pub(crate) fn append(log: &Path, text: &str) -> anyhow::Result<()> {
    let written = open_for_append(log)?.write_all(text.as_bytes());
    written.with_context(|| format!("cannot write {}", log.display()))
}
