//! The *revert marker*: a regular file in place of the metadata log, which keeps a reverted broker out of KRaft mode.
//!
//! The KRaft-mode definitions survive in version control, and an image's entrypoint formats a new quorum with the old
//! cluster id. A broker that joined it would treat every replica as a stray. ZooKeeper mode ignores the file, but
//! migration mode does not.

use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_raft::storage::file_names::METADATA_PARTITION;

use super::journal::FILE_NAME as JOURNAL;
use super::state::exists;
use crate::apply::FileOps;

const CONTENT: &str = "\
kraft-bridge has reverted this broker to ZooKeeper mode. This file prevents a start in KRaft mode, which would lose
the topics. Start the broker with its ZooKeeper-mode configuration. `apply` removes the file in a new migration.
In an online migration by hand, delete it just before the restart in migration mode.
";

/// Returns the marker of a log directory, if it has one.
pub fn find(log_dir: &Path) -> Option<PathBuf> {
    Some(log_dir.join(METADATA_PARTITION)).filter(|path| path.is_file())
}

/// Marks a metadata log directory if it was ever reverted, and has no log.
///
/// # Errors
///
/// [`FileError`] if the marker cannot be written.
pub fn write(log_dir: &Path, files: &mut dyn FileOps) -> Result<(), FileError> {
    let path = log_dir.join(METADATA_PARTITION);
    if exists(&log_dir.join(JOURNAL))? && !exists(&path)? {
        files.replace(&[(path, CONTENT.into())])?;
    }
    Ok(())
}

/// Removes the marker of a log directory, if it has one.
///
/// # Errors
///
/// [`FileError`] if it cannot be removed.
pub fn remove(log_dir: &Path, files: &mut dyn FileOps) -> Result<(), FileError> {
    find(log_dir).map_or(Ok(()), |path| files.remove(&[path]))
}
