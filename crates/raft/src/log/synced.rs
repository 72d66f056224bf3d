//! A file wrapper on which every sync fails after the first failure.
//!
//! The OS reports a sync failure only once. The next sync succeeds although the dirty pages were dropped. If
//! a flush fails on another thread, the sync that rolls the segment must fail too, or records after the lost
//! bytes would be treated as durable and acknowledged.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use kraft_bridge_files::atomic_file::FileError;
use parking_lot::Mutex;

use super::io::DiskFile;

/// A file that remembers a failed sync.
#[derive(Debug)]
pub(super) struct StickySyncFile {
    file: Arc<dyn DiskFile>,
    path: PathBuf,
    /// True if a sync has failed. The lock also serializes syncs.
    has_failed: Mutex<bool>,
}

impl StickySyncFile {
    pub(super) fn new(file: Arc<dyn DiskFile>, path: PathBuf) -> StickySyncFile {
        StickySyncFile {
            file,
            path,
            has_failed: Mutex::new(false),
        }
    }
}

impl DiskFile for StickySyncFile {
    fn length(&self) -> Result<u64, FileError> {
        self.file.length()
    }

    fn read_at(&self, position: u64, count: usize) -> Result<Vec<u8>, FileError> {
        self.file.read_at(position, count)
    }

    fn write_at(&self, position: u64, bytes: &[u8]) -> Result<(), FileError> {
        self.file.write_at(position, bytes)
    }

    fn allocate(&self, position: u64, bytes: u64) {
        self.file.allocate(position, bytes);
    }

    fn truncate(&self, length: u64) -> Result<(), FileError> {
        self.file.truncate(length)
    }

    fn sync(&self) -> Result<(), FileError> {
        let mut has_failed = self.has_failed.lock();
        if *has_failed {
            let earlier = io::Error::other("an earlier sync failed, so unsynced data may be lost");
            return Err(FileError::at(&self.path, "sync")(earlier));
        }
        let result = self.file.sync();
        *has_failed = result.is_err();
        result
    }
}
