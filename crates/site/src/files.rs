//! The files in `PLAN/state` that hooks and tasks write, and the plan's copies of the brokers' files.

use std::fs::{self, DirBuilder, File};
use std::io::{Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use kraft_bridge_config::{NodeCopies, below};
use kraft_bridge_files::atomic_file::{FileError, if_exists, parent, replace_with_mode, sync_parent};
use kraft_bridge_files::private::FILE_MODE;
use kraft_bridge_node::kafka::variables::Variables;
use kraft_bridge_observe::journal::open_for_append;
use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_protocol::{NodeId, Secret};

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

/// Returns the empty file that exists once the hand-over has copied a broker's data to another volume.
pub(crate) fn copied_data(plan: &Plan, broker: NodeId) -> PathBuf {
    plan.state().join(format!("copied-{broker}"))
}

/// Returns the directory with the requests and responses that watch a start.
pub fn watch(plan: &Plan) -> PathBuf {
    plan.state().join("watch")
}

/// Reads a file.
pub fn read(path: &Path) -> Result<Vec<u8>, FileError> {
    fs::read(path).map_err(FileError::at(path, "read"))
}

/// Returns the size of a file in bytes.
pub(crate) fn size(path: &Path) -> Result<u64, FileError> {
    let metadata = fs::metadata(path).map_err(FileError::at(path, "read"))?;
    Ok(metadata.len())
}

/// Reads the bytes that a file has in `range`.
pub(crate) fn read_range(path: &Path, range: Range<u64>) -> Result<Vec<u8>, FileError> {
    let read = |mut file: File| {
        let mut bytes = Vec::new();
        file.seek(SeekFrom::Start(range.start))?;
        file.take(range.end.saturating_sub(range.start))
            .read_to_end(&mut bytes)?;
        Ok(bytes)
    };
    File::open(path)
        .and_then(read)
        .map_err(FileError::at(path, "read"))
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
pub fn append(log: &Path, text: &str) -> anyhow::Result<()> {
    let written = open_for_append(log)?.write_all(text.as_bytes());
    written.with_context(|| format!("cannot write {}", log.display()))
}

/// Returns the path of the copy of a file that a broker names.
pub fn copy_of(directory: &Path, broker: NodeId, path: &Path) -> PathBuf {
    below(&directory.join(format!("brokers/{broker}")), path)
}

/// Returns the copies of a broker's files in `directory`, with its `variables`.
pub(crate) fn copies(directory: &Path, broker: NodeId, variables: Variables) -> NodeCopies {
    NodeCopies {
        id: broker,
        root: copy_of(directory, broker, "/".as_ref()),
        variables: Secret(variables),
    }
}

/// Writes a private file unless it has this content. Returns true if it was written.
pub(crate) fn update(path: &Path, content: &[u8]) -> Result<bool, FileError> {
    if fs::read(path).is_ok_and(|old| old == content) {
        return Ok(false);
    }
    create_directories(parent(path))?;
    replace_with_mode(path, content, FILE_MODE).map(|()| true)
}

/// Creates a directory and its missing parents, all private.
pub(crate) fn create_directories(path: &Path) -> Result<(), FileError> {
    let created = DirBuilder::new().recursive(true).mode(0o700).create(path);
    created.map_err(FileError::at(path, "create"))?;
    sync_parent(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copy_stays_in_the_directory_of_its_broker() {
        let copy = |path| copy_of(Path::new("/plan"), NodeId(1), Path::new(path));

        assert_eq!(
            copy("/opt/bin/../store.jks"),
            Path::new("/plan/brokers/1/opt/store.jks")
        );
        assert_eq!(copy("/../../store.jks"), Path::new("/plan/brokers/1/store.jks"));
    }
}
