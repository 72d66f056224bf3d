//! The disk space that a revert needs, and the space that its backups take.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_protocol::text::{grouped, shell_quoted};
use kraft_bridge_raft::storage::file_names::ASIDE_PREFIX;
use serde::Serialize;

use super::state::{DirectoryState, Stage};
use crate::LogDir;
use crate::scan::entries;

/// Bytes reserved per log directory, for `meta.properties`, its copy and the fixed part of the journal.
const DIRECTORY_BYTES: u64 = 64 * 1024;
/// Bytes reserved per file that is set aside, for its entries in the journal and in the log directory.
const ENTRY_BYTES: u64 = 1024;
/// Bytes reserved per converted segment in addition to its size, for its last block and its rebuilt indexes.
const SEGMENT_BYTES: u64 = 16 * 1024;

/// Returns a blocker for each file system without room for the remaining changes.
pub(super) fn check(states: &[DirectoryState<'_>]) -> Result<Vec<Finding>, FileError> {
    let mut by_device: BTreeMap<u64, (&Path, u64)> = BTreeMap::new();
    for state in states.iter().filter(|state| state.stage != Stage::Reverted) {
        let path = state.scan.path.as_path();
        let device = fs::metadata(path).map_err(FileError::at(path, "stat"))?.dev();
        by_device.entry(device).or_insert((path, 0)).1 += needed_bytes(state)?;
    }
    let mut findings = Vec::new();
    for (path, needed) in by_device.into_values() {
        let status = rustix::fs::statvfs(path).map_err(std::io::Error::from);
        let status = status.map_err(FileError::at(path, "read the free space"))?;
        let free = status.f_bavail.saturating_mul(status.f_frsize);
        if free < needed {
            let (needed, free) = (size_text(needed), size_text(free));
            let problem = format!("the revert needs {needed} on this file system, but {free} are free");
            findings.push(Code::RevertDiskSpace.at_file(path, problem));
        }
    }
    Ok(findings)
}

fn needed_bytes(state: &DirectoryState<'_>) -> Result<u64, FileError> {
    let mut needed = DIRECTORY_BYTES;
    for file in state.files()?.iter().filter(|file| !file.is_aside) {
        needed += ENTRY_BYTES;
        if let Some(size) = file.converted {
            // The output of an interrupted run is replaced.
            needed += size.saturating_sub(size_of_file(&file.temporary())?) + SEGMENT_BYTES;
        }
    }
    Ok(needed)
}

/// Returns the size of a file in bytes; 0 if it does not exist.
fn size_of_file(path: &Path) -> Result<u64, FileError> {
    let metadata = if_exists(path.symlink_metadata()).map_err(FileError::at(path, "stat"))?;
    Ok(metadata.map_or(0, |metadata| metadata.len()))
}

/// Formats a size, rounded up to KiB or, from 10 MiB on, to MiB.
pub fn size_text(bytes: u64) -> String {
    if bytes < 10 << 20 {
        format!("{} KiB", grouped(bytes.div_ceil(1 << 10)))
    } else {
        format!("{} MiB", grouped(bytes.div_ceil(1 << 20)))
    }
}

/// The files that are set aside in a broker's log directories, including those of its migration.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Backups {
    /// Number of files.
    pub files: u64,
    /// Total size in bytes.
    pub bytes: u64,
    /// The shell command that removes exactly these files.
    pub remove_command: String,
}

impl Backups {
    /// Counts the files as they are now.
    ///
    /// # Errors
    ///
    /// [`FileError`] if a directory cannot be listed.
    pub fn read(directories: &[LogDir]) -> Result<Backups, FileError> {
        let (mut backups, mut paths) = (Backups::default(), Vec::new());
        for LogDir { path, .. } in directories {
            for (name, is_directory) in entries(path)? {
                if name.starts_with(ASIDE_PREFIX) && !is_directory {
                    backups.files += 1;
                    backups.bytes += size_of_file(&path.join(name))?;
                }
            }
            let absolute = std::path::absolute(path).map_err(FileError::at(path, "resolve"))?;
            paths.push(shell_quoted(&absolute.to_string_lossy()));
        }
        let paths = paths.join(" ");
        backups.remove_command =
            format!("find -H {paths} -maxdepth 1 ! -type d -name '{ASIDE_PREFIX}*' -delete");
        Ok(backups)
    }
}
