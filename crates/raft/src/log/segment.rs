//! A log segment: contiguous record batches starting at a base offset.

use std::path::PathBuf;
use std::sync::Arc;

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::batch::{Batch, BatchError, HEADER_LENGTH, LENGTH_OVERHEAD, batch_length};
use kraft_bridge_protocol::{Epoch, Offset, Timestamp};

use super::epochs::EpochHistory;
use super::error::CorruptionError;
use super::index::Index;
use super::io::{self, Disk, DiskFile};
use super::synced::StickySyncFile;
use super::window::ReadWindow;
use crate::storage::file_names;

/// Read buffer size for scanning an entire segment.
const SCAN_BYTES: usize = 1 << 20;
/// Number of bytes to preallocate ahead of the appends.
const PREALLOCATE_BYTES: u64 = 4 << 20;
/// Read buffer size for locating a batch: enough to span two index entries.
const SEEK_BYTES: usize = 2 * 4096;

/// A segment and its indexes.
#[derive(Debug)]
pub(super) struct Segment {
    pub(super) base: Offset,
    /// Offset after the last record.
    pub(super) end: Offset,
    /// Total size of the valid batches in bytes.
    pub(super) length: u64,
    /// Timestamp of the first batch.
    pub(super) first_timestamp: Option<Timestamp>,
    pub(super) path: PathBuf,
    /// Position up to which space is known to be allocated.
    allocated: u64,
    file: Arc<dyn DiskFile>,
    index: Index,
}

impl Segment {
    /// Creates an empty segment and syncs the directory.
    pub(super) fn create(disk: &dyn Disk, base: Offset) -> Result<Segment, FileError> {
        let file = disk.create(&file_names::segment(base))?;
        disk.sync()?;
        Ok(Segment::empty(disk, base, Segment::wrap_file(disk, base, file)))
    }

    fn wrap_file(disk: &dyn Disk, base: Offset, file: Arc<dyn DiskFile>) -> Arc<dyn DiskFile> {
        let path = disk.path().join(file_names::segment(base));
        Arc::new(StickySyncFile::new(file, path))
    }

    fn empty(disk: &dyn Disk, base: Offset, file: Arc<dyn DiskFile>) -> Segment {
        Segment {
            base,
            end: base,
            length: 0,
            first_timestamp: None,
            path: disk.path().join(file_names::segment(base)),
            allocated: 0,
            file,
            index: Index::new(base),
        }
    }

    /// Opens a segment and scans its valid batches. Also returns the corruption that ended the scan, if any.
    pub(super) fn recover(
        disk: &dyn Disk,
        base: Offset,
        epochs: &mut EpochHistory,
        max_epoch: Epoch,
    ) -> Result<(Segment, Option<CorruptionError>), FileError> {
        let file = disk.open(&file_names::segment(base))?;
        let mut segment = Segment::empty(disk, base, Segment::wrap_file(disk, base, file));
        let corruption = segment.scan(epochs, max_epoch)?;
        Ok((segment, corruption))
    }

    /// Adds every valid batch after `length` to the segment's state.
    fn scan(
        &mut self,
        epochs: &mut EpochHistory,
        max_epoch: Epoch,
    ) -> Result<Option<CorruptionError>, FileError> {
        let file = Arc::clone(&self.file);
        let mut window = ReadWindow::open(&*file, SCAN_BYTES)?;
        while self.length < window.file_length() {
            let bytes = window.batch(self.length)?;
            let min_epoch = epochs.last().unwrap_or(Epoch(0));
            match decode_next_batch(bytes, self.end, min_epoch, max_epoch) {
                Ok(batch) => {
                    epochs.add(batch.header.epoch, batch.header.base_offset);
                    self.add_batch(&batch);
                }
                Err(corruption) => return Ok(Some(corruption)),
            }
        }
        Ok(None)
    }

    fn add_batch(&mut self, batch: &Batch<'_>) {
        self.index.add(batch, self.length);
        self.first_timestamp.get_or_insert(batch.header.timestamp);
        self.length += batch.length() as u64;
        self.end = batch.end_offset();
    }

    /// Returns true if a valid batch with later offsets follows the corrupt bytes, which suggests that they
    /// were once complete.
    ///
    /// The OS may write pages in any order between syncs, so a power failure can also cause this among
    /// unacknowledged batches. Without a durable end offset it is treated as corruption, because treating it
    /// as a torn write could drop acknowledged records.
    pub(super) fn has_later_batch(&self) -> Result<bool, FileError> {
        let mut window = ReadWindow::open(&*self.file, SCAN_BYTES)?;
        for position in self.length + 1..window.file_length() {
            let header = window.bytes(position, HEADER_LENGTH)?;
            let distance = position - self.length;
            if !may_be_later_batch(header, self.end, distance) {
                continue;
            }
            if let Ok((batch, _)) = Batch::decode(window.batch(position)?)
                && batch.header.epoch >= Epoch(0)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Appends validated batches. They are durable only after [`Segment::sync`].
    pub(super) fn append(&mut self, bytes: &[u8], batches: &[Batch<'_>]) -> Result<(), FileError> {
        let end = self.length + bytes.len() as u64;
        if end > self.allocated {
            self.file
                .allocate(self.length, end - self.length + PREALLOCATE_BYTES);
            self.allocated = end + PREALLOCATE_BYTES;
        }
        self.file.write_at(self.length, bytes)?;
        batches.iter().for_each(|batch| self.add_batch(batch));
        Ok(())
    }

    /// Durably removes all data and preallocated space after the valid batches.
    pub(super) fn trim(&self) -> Result<(), FileError> {
        self.file.truncate(self.length)?;
        self.file.sync()
    }

    /// Durably truncates the segment to `end`, or to the start of the batch that contains `end`.
    ///
    /// Rescans only from the last remaining index entry.
    pub(super) fn truncate(&mut self, disk: &dyn Disk, end: Offset) -> Result<(), FileError> {
        let length = self.position(end)?;
        self.remove_indexes(disk)?;
        self.file.truncate(length)?;
        self.file.sync()?;
        match self.index.rewind(length) {
            Some(position) => {
                let mut window = ReadWindow::open(&*self.file, HEADER_LENGTH)?;
                self.end = offsets(window.bytes(position, HEADER_LENGTH)?).0;
                self.length = position;
                self.allocated = length;
            }
            None => *self = Segment::empty(disk, self.base, Arc::clone(&self.file)),
        }
        let corruption = self.scan(&mut EpochHistory::default(), Epoch(i32::MAX))?;
        assert_eq!(corruption, None, "the remaining batches were validated before");
        Ok(())
    }

    /// Truncates the file at the batch that contains `offset`. The segment is unusable afterwards.
    pub(super) fn truncate_file(&self, offset: Offset) -> Result<(), FileError> {
        self.file.truncate(self.position(offset)?)
    }

    /// Returns the end offset that truncating to `end` would leave.
    pub(super) fn end_after_truncation(&self, end: Offset) -> Result<Offset, FileError> {
        let position = self.position(end)?;
        if position == self.length {
            return Ok(self.end);
        }
        let mut window = ReadWindow::open(&*self.file, SEEK_BYTES)?;
        Ok(offsets(window.bytes(position, HEADER_LENGTH)?).0)
    }

    /// Returns the position of the batch that contains `offset`, or the segment length if there is none.
    fn position(&self, offset: Offset) -> Result<u64, FileError> {
        let mut window = ReadWindow::open(&*self.file, SEEK_BYTES)?;
        let mut position = self.index.position_before(offset);
        while position < self.length {
            let header = window.bytes(position, HEADER_LENGTH)?;
            if offsets(header).1 > offset {
                break;
            }
            position += length(header);
        }
        Ok(position)
    }

    /// Reads complete batches from the one containing `from` up to `end`: at most `bytes_max`, but at least
    /// one.
    pub(super) fn read(&self, from: Offset, end: Offset, bytes_max: usize) -> Result<Vec<u8>, FileError> {
        let position = self.position(from)?;
        let remaining = usize::try_from(self.length - position).unwrap_or(usize::MAX);
        let count = remaining.min(bytes_max.max(HEADER_LENGTH));
        let mut bytes = self.file.read_at(position, count)?;
        let mut complete = 0;
        while let Some(header) = bytes.get(complete..complete + HEADER_LENGTH) {
            let batch_end = complete + usize::try_from(length(header)).unwrap_or(usize::MAX);
            if offsets(header).1 > end {
                break;
            }
            if batch_end > bytes.len() {
                if complete == 0 {
                    bytes = self.file.read_at(position, batch_end)?;
                    complete = batch_end;
                }
                break;
            }
            complete = batch_end;
        }
        bytes.truncate(complete);
        Ok(bytes)
    }

    pub(super) fn file(&self) -> Arc<dyn DiskFile> {
        Arc::clone(&self.file)
    }

    pub(super) fn sync(&self) -> Result<(), FileError> {
        self.file.sync()
    }

    /// Writes both index files of a closed segment, unless they are up to date.
    pub(super) fn write_indexes(&self, disk: &dyn Disk) -> Result<(), FileError> {
        let content = [self.index.encode_offsets(), self.index.encode_times()];
        for (name, content) in file_names::indexes(self.base).iter().zip(content) {
            if io::read(disk, name)?.as_ref() != Some(&content) {
                let file = disk.create(name)?;
                file.write_at(0, &content)?;
                file.sync()?;
            }
        }
        Ok(())
    }

    /// Removes the index files, if present, because they are about to become stale.
    pub(super) fn remove_indexes(&self, disk: &dyn Disk) -> Result<(), FileError> {
        let present = disk.list()?;
        let indexes = file_names::indexes(self.base);
        let mut existing = indexes.iter().filter(|name| present.contains(name));
        existing.try_for_each(|name| disk.remove(name))
    }

    /// Removes the segment and its indexes, durably.
    pub(super) fn remove(&self, disk: &dyn Disk) -> Result<(), FileError> {
        self.remove_indexes(disk)?;
        disk.remove(&file_names::segment(self.base))?;
        disk.sync()
    }
}

/// Decodes the batch at the start of `bytes` and checks that it continues the log.
///
/// The checksum does not cover the offset and epoch, so they are checked against the previous batch and the
/// node's epoch.
pub(super) fn decode_next_batch(
    bytes: &[u8],
    expected: Offset,
    min_epoch: Epoch,
    max_epoch: Epoch,
) -> Result<Batch<'_>, CorruptionError> {
    let (batch, _) = Batch::decode(bytes)?;
    let found = batch.header.base_offset;
    if found != expected {
        return Err(CorruptionError::Offset { expected, found });
    }
    let found = batch.header.epoch;
    if found < min_epoch || found > max_epoch {
        return Err(CorruptionError::Epoch {
            min: min_epoch,
            max: max_epoch,
            found,
        });
    }
    Ok(batch)
}

/// Cheaply checks whether `header` could start a later batch. A record takes at least 7 bytes, so a batch
/// `distance` bytes past the log end starts at most that many offsets later.
fn may_be_later_batch(header: &[u8], end: Offset, distance: u64) -> bool {
    const MAGIC_AT: usize = 16;
    let Some(prefix) = header.first_chunk() else {
        return false;
    };
    let delta = base_offset(prefix)
        .checked_sub(end.0)
        .and_then(|delta| u64::try_from(delta).ok());
    header.get(MAGIC_AT) == Some(&2)
        && delta.is_some_and(|delta| delta > 0 && delta <= distance)
        && batch_length(prefix).is_ok()
}

fn base_offset(prefix: &[u8; LENGTH_OVERHEAD]) -> i64 {
    let [a, b, c, d, e, f, g, h, ..] = *prefix;
    i64::from_be_bytes([a, b, c, d, e, f, g, h])
}

/// Returns the base and end offset from the header of a valid batch.
fn offsets(header: &[u8]) -> (Offset, Offset) {
    const LAST_OFFSET_DELTA_AT: usize = 23;
    let base = base_offset(header.first_chunk().expect("the header is complete"));
    let delta = header[LAST_OFFSET_DELTA_AT..]
        .first_chunk()
        .expect("the header is complete");
    (
        Offset(base),
        Offset(base + i64::from(i32::from_be_bytes(*delta)) + 1),
    )
}

/// Returns the size in bytes from the header of a valid batch.
fn length(header: &[u8]) -> u64 {
    let length: Result<usize, BatchError> =
        batch_length(header.first_chunk().expect("the header is complete"));
    length.expect("the batch was validated") as u64
}
