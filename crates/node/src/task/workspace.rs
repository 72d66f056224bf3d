//! The temporary directory into which a request's secrets are unpacked.
//!
//! Its task holds a lock on it, so that a later task can remove it if the first was killed.

use std::fs::{self, File, Permissions, TryLockError};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;
use std::{env, io};

use kraft_bridge_files::atomic_file::{if_exists, list_names};
use kraft_bridge_files::user::is_writable;
use rustix::process::{geteuid, getuid};
use tempfile::TempDir;

const PREFIX: &str = "kraft-bridge-task-";

/// A private, locked directory. Dropping it removes it.
pub(super) struct Workspace {
    directory: TempDir,
    _lock: File,
}

impl Workspace {
    /// Creates the directory, and removes those that killed tasks of this user have left.
    pub(super) fn create() -> io::Result<Workspace> {
        // The owner of the node's directories may have no access to root's TMPDIR.
        let parent = Some(env::temp_dir()).filter(|path| geteuid() == getuid() || is_writable(path));
        let parent = parent.unwrap_or_else(|| "/tmp".into());
        let mode = Permissions::from_mode(0o700);
        let directory = tempfile::Builder::new()
            .prefix(PREFIX)
            .permissions(mode)
            .tempdir_in(&parent)?;
        let lock = File::open(&directory)?;
        if let Err(error) = lock.lock().and_then(|()| remove_abandoned(&parent)) {
            tracing::warn!(%error, "Failed to remove the temporary files of earlier tasks");
        }
        Ok(Workspace {
            directory,
            _lock: lock,
        })
    }

    pub(super) fn path(&self) -> &Path {
        self.directory.path()
    }
}

fn remove_abandoned(parent: &Path) -> io::Result<()> {
    for name in list_names(parent)?.iter().filter(|name| name.starts_with(PREFIX)) {
        // Another task may remove it first.
        if_exists(remove_if_abandoned(&parent.join(name)))?;
    }
    Ok(())
}

fn remove_if_abandoned(path: &Path) -> io::Result<()> {
    let entry = fs::symlink_metadata(path)?;
    let is_own = entry.is_dir() && entry.uid() == geteuid().as_raw();
    // An empty directory may not be locked yet.
    if !is_own || list_names(path)?.is_empty() {
        return Ok(());
    }
    let lock = File::open(path)?;
    match lock.try_lock() {
        Ok(()) => fs::remove_dir_all(path),
        Err(TryLockError::WouldBlock) => Ok(()),
        Err(TryLockError::Error(error)) => Err(error),
    }
}
