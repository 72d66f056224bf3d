//! The on-disk log of a KRaft node: segments, snapshots and the election state. Payloads are opaque bytes.
//!
//! ```text
//!          append ─▶ active segment ─ Flush::perform ─▶ durable: may be acknowledged
//!                        │ size or age limit
//!                        ▼
//! <base>.log  <base>.log  <base>.log   <end>-<epoch>.checkpoint   quorum-state  leader-epoch-checkpoint  durable-end
//! └ clean ─▶ deleted once a newer snapshot covers them ┘
//! ```
//!
//! | operation | durable on return |
//! |---|---|
//! | append | no: [`Log::begin_flush`] and [`Flush::perform`] sync all pending batches at once |
//! | roll, truncate, freeze a snapshot, write the election state | yes |
//!
//! Only the active segment can contain unsynced bytes, so a crash leaves a prefix of the appended records.
//! After a failed write or sync the log rejects all writes, because a later sync cannot recover what a failed
//! one lost. A restart recovers what is on disk.
//!
//! Space is preallocated without changing the file length, so Apache Kafka does not see it. On ext4 this
//! reduced the time of an append and sync by a factor of 0.74 to 0.87 for 4 KiB, and 0.94 to 1 for 300 bytes.
//! Preallocating with zeros, which Apache Kafka would have to truncate, was no faster.
//!
//! The file formats are Kafka's, so Apache Kafka and kraft-bridge can use the directory in turn. Both rebuild
//! the indexes and `leader-epoch-checkpoint`. Two additions are used only here, to detect corruption:
//! `durable-end` and the second line of `quorum-state`. Source: KIP-595, KIP-630.

mod append;
mod durable_end;
mod epochs;
mod error;
mod index;
mod io;
mod memory;
mod outline;
mod recover;
mod retention;
mod scan;
mod segment;
mod snapshots;
mod synced;
mod window;

pub mod snapshot_stream;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::sync::Arc;

pub use append::{Flush, FlushResult};
use durable_end::DurableEndFile;
pub use epochs::EpochHistory;
pub use error::{CorruptionError, LogError};
pub use io::{Directory, Disk, DiskFile};
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch, Timestamp};
pub use memory::{CrashOutcome, DiskFault, MemoryDisk};
pub use outline::{FetchPosition, LogOutline};
use segment::Segment;
use snapshots::Snapshots;
pub(crate) use snapshots::log_corrupt_snapshot;
pub use snapshots::{PartialSnapshot, SnapshotInfo};

use crate::storage::file_names;
use crate::storage::quorum_state::QuorumState;

/// Segment and retention limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// `metadata.log.segment.bytes`: maximum segment size. A single batch may exceed it.
    pub segment_bytes: u32,
    /// `metadata.log.segment.ms`: maximum time between a segment's first and last batch.
    pub segment_ms: i64,
    /// `metadata.max.retention.bytes`: maximum combined size of segments and snapshots.
    pub retention_bytes: u64,
    /// `metadata.max.retention.ms`: maximum age of a snapshot.
    pub retention_ms: i64,
}

impl Default for LogConfig {
    /// Returns Kafka's defaults.
    fn default() -> Self {
        const DAY_MS: i64 = 24 * 60 * 60 * 1000;
        LogConfig {
            segment_bytes: 1024 * 1024 * 1024,
            segment_ms: 7 * DAY_MS,
            retention_bytes: 100 * 1024 * 1024,
            retention_ms: 7 * DAY_MS,
        }
    }
}

/// A node's metadata log. Requires exclusive access to its directory.
#[derive(Debug)]
pub struct Log {
    disk: Arc<dyn Disk>,
    config: LogConfig,
    /// Contiguous, sorted by base offset, and never empty. The last one is active.
    segments: Vec<Segment>,
    epochs: EpochHistory,
    snapshots: Snapshots,
    quorum_state: Option<QuorumState>,
    start_offset: Offset,
    /// End offset (exclusive) of the synced records.
    durable_end: Offset,
    /// The file that persists `durable_end`.
    durable_end_file: DurableEndFile,
    high_watermark: Offset,
    /// Number of truncations. A flush that started before a truncation does not cover later appends.
    truncations: u64,
    /// Number of snapshot files created since startup, used to make their names unique.
    snapshots_created: u64,
    failed: bool,
}

impl Log {
    /// Opens the log and recovers from a crash (see the `recover` module). Creates an empty log if there is
    /// none.
    ///
    /// # Errors
    ///
    /// [`LogError`] if I/O fails, or if previously durable data is corrupt or missing, in which case the log
    /// is left unchanged.
    pub fn open(disk: Arc<dyn Disk>, config: LogConfig) -> Result<Log, LogError> {
        recover::open(disk, config)
    }

    /// Returns the log's directory, for error messages.
    pub fn path(&self) -> &Path {
        self.disk.path()
    }

    /// Returns the log start offset, the first offset that can be read.
    pub fn start_offset(&self) -> Offset {
        self.start_offset
    }

    /// Returns the log end offset and the epoch of the last record, or the id of the latest snapshot if no
    /// record follows it.
    pub fn end(&self) -> OffsetAndEpoch {
        self.outline().end()
    }

    /// Returns the log's offsets, epochs and snapshot ids.
    pub fn outline(&self) -> LogOutline {
        LogOutline {
            start: self.start_offset,
            end: self.end_offset(),
            epochs: self.epochs.clone(),
            oldest_snapshot: self.snapshots.oldest().map(|oldest| oldest.id),
            latest_snapshot: self.snapshots.latest().map(|newest| newest.id),
        }
    }

    /// Returns the end offset (exclusive) of the records that are synced and may be acknowledged.
    pub fn durable_end(&self) -> Offset {
        self.durable_end
    }

    /// Returns the last known high watermark. All records below it are committed.
    pub fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// Advances the high watermark. It never decreases and never exceeds the log end offset.
    pub fn advance_high_watermark(&mut self, to: Offset) {
        self.high_watermark = self.high_watermark.max(to.min(self.end_offset()));
    }

    /// Reads raw batches, from the one that contains `from` up to `end` (exclusive). Returns as many complete
    /// batches as fit in `bytes_max`, but at least one unless the range is empty. Reads from a single
    /// segment, so more batches may follow.
    ///
    /// # Errors
    ///
    /// [`LogError::OutOfRange`] if `from` is outside the log; [`LogError::File`].
    pub fn read(&self, from: Offset, end: Offset, bytes_max: usize) -> Result<Vec<u8>, LogError> {
        self.check_range(from)?;
        Ok(self.segments[self.segment_index(from)].read(from, end, bytes_max)?)
    }

    /// Returns the election state, or `None` if it was never written.
    pub fn quorum_state(&self) -> Option<&QuorumState> {
        self.quorum_state.as_ref()
    }

    /// Replaces the election state and syncs it, so that a vote response can be sent afterwards.
    ///
    /// # Errors
    ///
    /// [`LogError::File`], [`LogError::Failed`].
    ///
    /// # Panics
    ///
    /// If the epoch decreases.
    pub fn write_quorum_state(&mut self, state: QuorumState) -> Result<(), LogError> {
        let current = self.quorum_state.as_ref().map(|current| current.leader_epoch);
        assert!(
            current.is_none_or(|current| current <= state.leader_epoch),
            "the epoch must not decrease"
        );
        self.mutate(|log| {
            if mutant!(SkipsQuorumStateWrite) {
                log.quorum_state = Some(state);
                return Ok(());
            }
            io::replace(
                &*log.disk,
                file_names::QUORUM_STATE,
                state.encode_twice().as_bytes(),
            )?;
            log.quorum_state = Some(state);
            Ok(())
        })
    }

    /// Returns the snapshot with the highest end offset.
    pub fn latest_snapshot(&self) -> Option<&SnapshotInfo> {
        self.snapshots.latest()
    }

    /// Returns all snapshots, oldest first.
    pub fn snapshots(&self) -> impl Iterator<Item = &SnapshotInfo> {
        self.snapshots.iter()
    }

    /// Opens a snapshot for reading. It stays readable even if the log deletes it.
    ///
    /// # Errors
    ///
    /// [`LogError::Snapshot`] if there is no snapshot with this id; [`LogError::File`].
    pub fn open_snapshot(&self, id: OffsetAndEpoch) -> Result<Arc<dyn DiskFile>, LogError> {
        let problem = "not found";
        self.snapshots.get(id).ok_or(LogError::Snapshot { id, problem })?;
        Ok(self.disk.open(&file_names::snapshot(id))?)
    }

    /// Creates the file for a snapshot of the local state, which must reflect exactly the committed batches
    /// up to the offset of `id`. The log stays usable if the file cannot be created.
    ///
    /// # Errors
    ///
    /// [`LogError::Snapshot`] if `id` is not the end of a committed batch or the snapshot already exists;
    /// [`LogError::File`], [`LogError::Failed`].
    pub fn create_snapshot(&mut self, id: OffsetAndEpoch) -> Result<PartialSnapshot, LogError> {
        let reject = |problem| Err(LogError::Snapshot { id, problem });
        if self.snapshots.get(id).is_some() {
            return reject("already exists");
        }
        if id.offset > self.high_watermark || id.offset <= self.start_offset {
            return reject("its end offset is not between the log start offset and the high watermark");
        }
        if self.epochs.at(Offset(id.offset.0 - 1)) != Some(id.epoch) {
            return reject("its epoch differs from that of its last record");
        }
        if self.segments[self.segment_index(id.offset)].end_after_truncation(id.offset)? != id.offset {
            return reject("its end offset is inside a batch");
        }
        self.check_usable()?;
        self.new_snapshot_file(id)
    }

    /// Creates the file for a snapshot fetched from the leader.
    ///
    /// # Errors
    ///
    /// [`LogError::File`], [`LogError::Failed`].
    pub fn receive_snapshot(&mut self, id: OffsetAndEpoch) -> Result<PartialSnapshot, LogError> {
        self.mutate(|log| log.new_snapshot_file(id))
    }

    fn new_snapshot_file(&mut self, id: OffsetAndEpoch) -> Result<PartialSnapshot, LogError> {
        self.snapshots_created += 1;
        Ok(PartialSnapshot::create(&*self.disk, id, self.snapshots_created)?)
    }

    /// Syncs a finished snapshot and gives it its final name. The caller must ensure that it is complete,
    /// including the footer. Deletes it instead if it ends before the log start offset, which happens when a
    /// fetched snapshot has superseded it.
    ///
    /// # Errors
    ///
    /// [`LogError::Snapshot`] if it has no snapshot header, in which case it is deleted; [`LogError::File`],
    /// [`LogError::Failed`].
    pub fn freeze_snapshot(&mut self, file: &PartialSnapshot) -> Result<(), LogError> {
        self.mutate(|log| {
            if file.id.offset < log.start_offset {
                return Ok(log.disk.remove(&file.name)?);
            }
            let snapshot = match file.complete() {
                Err(error @ LogError::Snapshot { .. }) => {
                    log.disk.remove(&file.name)?;
                    return Err(error);
                }
                completed => completed?,
            };
            log.disk.rename(&file.name, &file_names::snapshot(file.id))?;
            log.disk.sync()?;
            log.snapshots.add(snapshot);
            Ok(())
        })
    }

    /// Deletes an abandoned snapshot file, which would otherwise use disk space until the next startup.
    ///
    /// # Errors
    ///
    /// [`LogError::File`], [`LogError::Failed`].
    pub fn discard_snapshot(&mut self, file: &PartialSnapshot) -> Result<(), LogError> {
        self.mutate(|log| Ok(log.disk.remove(&file.name)?))
    }

    /// Deletes snapshots and segments that exceed the retention limits. Returns true if the log start offset
    /// advanced.
    ///
    /// # Errors
    ///
    /// [`LogError::File`], [`LogError::Failed`].
    pub fn clean(&mut self, now: Timestamp) -> Result<bool, LogError> {
        let snapshots: Vec<SnapshotInfo> = self.snapshots.iter().copied().collect();
        let log_bytes = |from| {
            let segments = &self.segments[self.segment_index(from)..];
            segments.iter().map(|segment| segment.length).sum()
        };
        let start = retention::new_start(&self.config, &snapshots, log_bytes, self.start_offset, now);
        let Some(start) = start.filter(|start| *start > self.start_offset) else {
            return Ok(false);
        };
        self.mutate(|log| {
            log.start_offset = start;
            log.epochs.advance_start(start);
            // Delete oldest first and sync each deletion, so that a crash leaves no gap.
            while let [oldest, next, ..] = &log.segments[..]
                && next.base <= start
            {
                oldest.remove(&*log.disk)?;
                log.segments.remove(0);
            }
            log.snapshots.remove_below(&*log.disk, start)?;
            log.disk.sync()?;
            log.write_epochs()?;
            Ok(true)
        })
    }

    fn end_offset(&self) -> Offset {
        self.active().end
    }

    fn active(&self) -> &Segment {
        self.segments.last().expect("the log always has a segment")
    }

    /// Returns the index of the segment that contains, or would contain, `offset`.
    fn segment_index(&self, offset: Offset) -> usize {
        let after = self.segments.partition_point(|segment| segment.base <= offset);
        after.saturating_sub(1)
    }

    fn check_range(&self, offset: Offset) -> Result<(), LogError> {
        let (start, end) = (self.start_offset, self.end_offset());
        if offset < start || offset > end {
            return Err(LogError::OutOfRange { offset, start, end });
        }
        Ok(())
    }

    /// Runs a write operation unless an earlier one failed. An I/O error marks the log as failed.
    fn mutate<T>(&mut self, operation: impl FnOnce(&mut Log) -> Result<T, LogError>) -> Result<T, LogError> {
        self.check_usable()?;
        let result = operation(self);
        self.failed = matches!(result, Err(LogError::File(_)));
        result
    }

    fn check_usable(&self) -> Result<(), LogError> {
        if self.failed {
            let path = self.disk.path().to_owned();
            return Err(LogError::Failed { path });
        }
        Ok(())
    }

    /// Persists the durable end offset, which lets recovery distinguish corruption from a torn write.
    fn record_durable_end(&mut self) -> Result<(), FileError> {
        let epoch = self.appended_epoch();
        self.durable_end_file
            .record(self.durable_end, self.high_watermark, epoch)
    }

    /// Returns the epoch of the election state.
    fn epoch(&self) -> Option<Epoch> {
        self.quorum_state.as_ref().map(|state| state.leader_epoch)
    }

    /// Returns the current epoch if the log has records of it. Its leader causes no further truncation then.
    fn appended_epoch(&self) -> Option<Epoch> {
        self.epoch().filter(|epoch| self.epochs.last() == Some(*epoch))
    }

    fn write_epochs(&self) -> Result<(), FileError> {
        io::replace(
            &*self.disk,
            file_names::LEADER_EPOCHS,
            self.epochs.encode().as_bytes(),
        )
    }
}
