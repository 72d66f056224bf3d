//! The `.lock` file with which Kafka gets exclusive access to a log directory.
//!
//! Kafka holds a POSIX record lock on the whole file while it runs and removes the file on shutdown. Any
//! process that modifies the directory must hold the same lock, so that Kafka cannot start concurrently.
//!
//! Record locks belong to the process, and closing *any* handle of the file releases them. Only this module
//! may open the file.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use rustix::fs::{FlockOperation, fcntl_lock};
use rustix::io::Errno;

use super::atomic_file::{FileError, copy_owner};
use super::handle::{self, OFlags};

/// File name that Kafka uses.
const FILE_NAME: &str = ".lock";

/// An exclusive lock on a log directory, released on drop.
#[derive(Debug)]
pub struct DirLock {
    /// Path of the lock file, or `None` if the file already existed.
    created: Option<PathBuf>,
    // Closing the file releases the lock.
    _file: File,
}

impl DirLock {
    /// Locks a directory. Returns `None` if another process holds the lock.
    ///
    /// # Errors
    ///
    /// [`FileError`] if the lock file cannot be created.
    pub fn try_acquire(log_dir: &Path) -> Result<Option<DirLock>, FileError> {
        let path = log_dir.join(FILE_NAME);
        let open = |flags| handle::open_with(&path, OFlags::RDWR | flags, 0o666);
        let (file, created) = match open(OFlags::CREATE | OFlags::EXCL) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => (open(OFlags::empty()), None),
            file => (file, Some(path.clone())),
        };
        let file = file.map_err(FileError::at(&path, "open"))?;
        if created.is_some() {
            // The file remains if this process is killed, and Kafka must still be able to open it.
            copy_owner(&file, log_dir)?;
        }
        let acquired = try_lock(&file, FlockOperation::NonBlockingLockExclusive)
            .map_err(FileError::at(&path, "lock"))?;
        Ok(acquired.then_some(DirLock { created, _file: file }))
    }

    /// Returns whether another process holds the lock, without modifying the directory.
    ///
    /// # Errors
    ///
    /// [`FileError`] if the lock file exists but cannot be read.
    pub fn is_held(log_dir: &Path) -> Result<bool, FileError> {
        let path = log_dir.join(FILE_NAME);
        let file = match handle::open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            file => file.map_err(FileError::at(&path, "open"))?,
        };
        let acquired =
            try_lock(&file, FlockOperation::NonBlockingLockShared).map_err(FileError::at(&path, "lock"))?;
        Ok(!acquired)
    }
}

impl Drop for DirLock {
    fn drop(&mut self) {
        if let Some(path) = &self.created {
            // Kafka removes the file too. A leftover file is harmless.
            drop(handle::remove_file(path));
        }
    }
}

fn try_lock(file: &File, operation: FlockOperation) -> io::Result<bool> {
    match fcntl_lock(file, operation) {
        Ok(()) => Ok(true),
        Err(Errno::AGAIN | Errno::ACCESS) => Ok(false),
        Err(error) => Err(error.into()),
    }
}
