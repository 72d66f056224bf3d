//! The snapshots of a log directory. They are written concurrently with appends and renamed when complete.
//!
//! ```text
//! <end offset>-<epoch>-<n>.checkpoint.part     being written or fetched; deleted at startup
//! <end offset>-<epoch>.checkpoint              complete: synced before the rename
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;
use std::{fmt, io};

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch, Timestamp};

use super::Log;
use super::error::LogError;
use super::io::{Disk, DiskFile};
use super::window::ReadWindow;
use crate::storage::file_names;

/// Maximum number of unsynced snapshot bytes. The file system may write them all before it completes a sync
/// of any other file, which delays appends.
pub(super) const UNSYNCED_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// A complete snapshot in the log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotInfo {
    /// End offset and epoch of the records that it covers.
    pub id: OffsetAndEpoch,
    /// File size in bytes.
    pub bytes: u64,
    /// Timestamp of the last record that it covers, from its header.
    pub last_contained: Timestamp,
}

/// A snapshot whose header cannot be read.
pub(super) struct CorruptSnapshot {
    pub(super) id: OffsetAndEpoch,
    pub(super) error: LogError,
}

impl CorruptSnapshot {
    /// Logs the corruption and deletes the file. The caller must ensure that the snapshot is redundant.
    pub(super) fn remove(&self, disk: &dyn Disk) -> Result<(), FileError> {
        log_corrupt_snapshot(&self.error);
        disk.remove(&file_names::snapshot(self.id))
    }
}

/// Logs that a corrupt, redundant snapshot is being deleted.
pub(crate) fn log_corrupt_snapshot(error: &dyn fmt::Display) {
    tracing::error!(
        %error,
        "Deleting corrupt snapshot, which the log makes redundant; check the disk"
    );
}

/// The complete snapshots, ordered by end offset and epoch.
#[derive(Debug, Default)]
pub(super) struct Snapshots {
    by_offset: BTreeMap<(Offset, Epoch), SnapshotInfo>,
}

impl Snapshots {
    /// Reads the header of every snapshot among `files`. Returns the valid and the corrupt ones separately.
    pub(super) fn list(
        disk: &dyn Disk,
        files: &[String],
    ) -> Result<(Snapshots, Vec<CorruptSnapshot>), LogError> {
        let (mut snapshots, mut corrupt) = (Snapshots::default(), Vec::new());
        for id in files.iter().filter_map(|name| file_names::parse_snapshot(name)) {
            match read_header(&*disk.open(&file_names::snapshot(id))?, id) {
                Ok(snapshot) => snapshots.add(snapshot),
                // The bootstrap snapshot cannot be rebuilt from the log.
                Err(error) if id.offset == Offset(0) => return Err(error),
                Err(error) => corrupt.push(CorruptSnapshot { id, error }),
            }
        }
        Ok((snapshots, corrupt))
    }

    pub(super) fn add(&mut self, snapshot: SnapshotInfo) {
        let OffsetAndEpoch { offset, epoch } = snapshot.id;
        self.by_offset.insert((offset, epoch), snapshot);
    }

    pub(super) fn latest(&self) -> Option<&SnapshotInfo> {
        self.by_offset.values().next_back()
    }

    pub(super) fn oldest(&self) -> Option<&SnapshotInfo> {
        self.by_offset.values().next()
    }

    pub(super) fn get(&self, id: OffsetAndEpoch) -> Option<&SnapshotInfo> {
        self.by_offset.get(&(id.offset, id.epoch))
    }

    /// Returns the snapshots, oldest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = &SnapshotInfo> {
        self.by_offset.values()
    }

    /// Deletes the snapshots that end below `start`, oldest first.
    pub(super) fn remove_below(&mut self, disk: &dyn Disk, start: Offset) -> Result<(), FileError> {
        while let Some(oldest) = self.oldest().copied()
            && oldest.id.offset < start
        {
            disk.remove(&file_names::snapshot(oldest.id))?;
            self.by_offset.pop_first();
        }
        Ok(())
    }
}

impl Log {
    /// Deletes the latest snapshot, which is corrupt, if an earlier one and the log can replace it. Returns
    /// true if it was deleted.
    ///
    /// # Errors
    ///
    /// [`LogError::File`], [`LogError::Failed`].
    pub fn discard_latest_snapshot(&mut self) -> Result<bool, LogError> {
        let mut newest_first = self.snapshots.by_offset.keys().rev().copied();
        let corrupt = newest_first.next().filter(|(offset, _)| *offset > Offset(0));
        let previous = newest_first.next().map_or(Offset(0), |(offset, _)| offset);
        let Some((offset, epoch)) = corrupt.filter(|_| self.start_offset <= previous) else {
            return Ok(false);
        };
        self.mutate(|log| {
            log.disk
                .remove(&file_names::snapshot(OffsetAndEpoch { epoch, offset }))?;
            log.disk.sync()?;
            log.snapshots.by_offset.remove(&(offset, epoch));
            Ok(true)
        })
    }
}

/// A snapshot that is being written or fetched. Dropping it leaves the file until the next startup; see
/// [`Log::discard_snapshot`].
///
/// It does not borrow the log, so appends can continue.
#[derive(Debug)]
pub struct PartialSnapshot {
    pub(super) id: OffsetAndEpoch,
    pub(super) name: String,
    file: Arc<dyn DiskFile>,
    length: u64,
    synced: u64,
}

impl PartialSnapshot {
    pub(super) fn create(
        disk: &dyn Disk,
        id: OffsetAndEpoch,
        number: u64,
    ) -> Result<PartialSnapshot, FileError> {
        let name = file_names::partial_snapshot(id, number);
        let file = disk.create(&name)?;
        Ok(PartialSnapshot {
            id,
            name,
            file,
            length: 0,
            synced: 0,
        })
    }

    /// Returns the underlying file, for reading.
    pub(crate) fn file(&self) -> Arc<dyn DiskFile> {
        Arc::clone(&self.file)
    }

    /// Returns the number of bytes written, which is the position of the next fetch.
    pub fn length(&self) -> u64 {
        self.length
    }

    /// Syncs the file and reads its header back. Called before the final rename.
    pub(super) fn complete(&self) -> Result<SnapshotInfo, LogError> {
        self.file.sync()?;
        read_header(&*self.file, self.id)
    }
}

impl io::Write for PartialSnapshot {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write_at(self.length, bytes).map_err(into_io_error)?;
        self.length += bytes.len() as u64;
        if self.length - self.synced >= UNSYNCED_BYTES_MAX {
            self.flush()?;
        }
        Ok(bytes.len())
    }

    /// Syncs the file. Call this before freezing a large snapshot, or the sync there blocks appends.
    fn flush(&mut self) -> io::Result<()> {
        self.file.sync().map_err(into_io_error)?;
        self.synced = self.length;
        Ok(())
    }
}

fn into_io_error(error: FileError) -> io::Error {
    io::Error::new(error.source.kind(), error)
}

/// Reads the snapshot header from the first batch only.
fn read_header(file: &dyn DiskFile, id: OffsetAndEpoch) -> Result<SnapshotInfo, LogError> {
    let problem = "it does not start with a snapshot header; delete the file if a newer snapshot exists";
    let invalid = || LogError::Snapshot { id, problem };
    let mut window = ReadWindow::open(file, 1)?;
    let bytes = window.file_length();
    let (batch, _) = Batch::decode(window.batch(0)?).map_err(|_| invalid())?;
    let first = batch.records().next().and_then(Result::ok);
    let header = first.and_then(|record| ControlRecord::decode(record.key?, record.value).ok());
    let Some(ControlRecord::SnapshotHeader(header)) = header else {
        return Err(invalid());
    };
    Ok(SnapshotInfo {
        id,
        bytes,
        last_contained: header.last_contained_log_timestamp,
    })
}
