//! Appending to, flushing and truncating the log.

use std::sync::Arc;

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::batch::{BATCH_BYTES_MAX, Batch, BatchBuilder, BatchError, BatchHeader};
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch, Timestamp};

use super::error::{CorruptionError, LogError};
use super::io::DiskFile;
use super::segment::{Segment, decode_next_batch};
use super::{EpochHistory, Log};

/// The blocking part of a flush. It can run on another thread while appends continue.
#[derive(Debug)]
pub struct Flush {
    file: Arc<dyn DiskFile>,
    end: Offset,
    truncations: u64,
}

/// The result of a flush, to be passed to [`Log::finish_flush`].
#[derive(Debug)]
pub struct FlushResult {
    end: Offset,
    truncations: u64,
    result: Result<(), FileError>,
}

impl Flush {
    /// Blocks until everything appended before the flush began is on disk.
    pub fn perform(self) -> FlushResult {
        FlushResult {
            end: self.end,
            truncations: self.truncations,
            result: self.file.sync(),
        }
    }
}

impl Log {
    /// Appends `records` as one batch at the log end offset, as the leader of `epoch`.
    ///
    /// The epoch must already be persisted in the election state.
    ///
    /// # Errors
    ///
    /// [`LogError::InvalidBatch`] if the batch is too large or its epoch is out of order, in which case
    /// nothing is written; [`LogError::File`], [`LogError::Failed`].
    pub fn append(
        &mut self,
        records: &mut BatchBuilder,
        epoch: Epoch,
        timestamp: Timestamp,
        control: bool,
    ) -> Result<(), LogError> {
        let bytes = records.finish(BatchHeader {
            base_offset: self.end_offset(),
            epoch,
            timestamp,
            control,
        });
        self.append_fetched(&bytes)
    }

    /// Appends batches fetched from the leader, keeping their offsets and epochs. Ignores an incomplete last
    /// batch.
    ///
    /// # Errors
    ///
    /// [`LogError::InvalidBatch`] if a batch is corrupt or does not continue the log, in which case nothing
    /// is written; [`LogError::File`], [`LogError::Failed`].
    pub fn append_fetched(&mut self, bytes: &[u8]) -> Result<(), LogError> {
        let batches = self.validate_batches(bytes)?;
        let length = batches.iter().map(Batch::length).sum();
        self.mutate(|log| {
            log.write_rolling(&bytes[..length], &batches)
                .inspect_err(|_| log.discard_unsynced())?;
            Ok(())
        })
    }

    /// Writes the batches, which are contiguous in `bytes`, and rolls segments as needed.
    fn write_rolling(&mut self, mut bytes: &[u8], mut batches: &[Batch<'_>]) -> Result<(), FileError> {
        while let [first, ..] = batches {
            if self.needs_roll(first) {
                self.roll()?;
            }
            let (run, remaining) = batches.split_at(self.count_fitting(batches));
            let length = run.iter().map(Batch::length).sum();
            self.write(&bytes[..length], run)?;
            (bytes, batches) = (&bytes[length..], remaining);
        }
        Ok(())
    }

    /// Decodes the complete batches in `bytes` and checks that they continue the log.
    fn validate_batches<'a>(&self, bytes: &'a [u8]) -> Result<Vec<Batch<'a>>, LogError> {
        let mut batches = Vec::new();
        let OffsetAndEpoch {
            epoch: mut min_epoch,
            offset: mut expected,
        } = self.end();
        let max_epoch = self.epoch_max();
        let mut rest = bytes;
        while !rest.is_empty() {
            let batch = match decode_next_batch(rest, expected, min_epoch, max_epoch) {
                Err(CorruptionError::Batch(BatchError::Truncated { .. })) if !batches.is_empty() => break,
                checked => checked,
            };
            let reject = |problem| LogError::InvalidBatch {
                offset: expected,
                problem,
            };
            let batch = batch.map_err(reject)?;
            if batch.length() > BATCH_BYTES_MAX {
                return Err(reject(CorruptionError::TooLong(batch.length())));
            }
            rest = &rest[batch.length()..];
            (expected, min_epoch) = (batch.end_offset(), batch.header.epoch);
            batches.push(batch);
        }
        Ok(batches)
    }

    /// Returns the highest epoch that a batch may have: the node's current epoch.
    fn epoch_max(&self) -> Epoch {
        self.epoch().unwrap_or(Epoch(i32::MAX))
    }

    /// Returns true if the active segment is not empty and `batch` would exceed its limits.
    fn needs_roll(&self, batch: &Batch<'_>) -> bool {
        let active = self.active();
        let Some(first) = active.first_timestamp else {
            return false;
        };
        !self.fits(active.length + batch.length() as u64, first, batch)
    }

    /// Returns how many of `batches` fit in the active segment. The first is assumed to fit.
    fn count_fitting(&self, batches: &[Batch<'_>]) -> usize {
        let mut length = self.active().length;
        let first = self
            .active()
            .first_timestamp
            .unwrap_or(batches[0].header.timestamp);
        let fits = |batch: &&Batch<'_>| {
            length += batch.length() as u64;
            self.fits(length, first, batch)
        };
        batches.iter().take_while(fits).count().max(1)
    }

    /// Returns true if the active segment is within its limits at `length` bytes, ending with `last`.
    fn fits(&self, length: u64, first: Timestamp, last: &Batch<'_>) -> bool {
        let age = last.header.timestamp.0.saturating_sub(first.0);
        // The indexes store offsets relative to the base offset in 32 bits.
        let relative_end = last.end_offset().0 - self.active().base.0;
        length <= u64::from(self.config.segment_bytes)
            && age <= self.config.segment_ms
            && relative_end <= i64::from(i32::MAX)
    }

    fn write(&mut self, bytes: &[u8], batches: &[Batch<'_>]) -> Result<(), FileError> {
        let active = self.segments.last_mut().expect("the log always has a segment");
        active.append(bytes, batches)?;
        let mut new_epoch = false;
        for batch in batches {
            new_epoch |= self.epochs.add(batch.header.epoch, batch.header.base_offset);
        }
        if new_epoch { self.write_epochs() } else { Ok(()) }
    }

    /// Syncs and closes the active segment and creates the next one.
    fn roll(&mut self) -> Result<(), FileError> {
        self.active().trim()?;
        self.durable_end = self.end_offset();
        self.record_durable_end()?;
        self.active().write_indexes(&*self.disk)?;
        let next = Segment::create(&*self.disk, self.end_offset())?;
        self.segments.push(next);
        Ok(())
    }

    /// Starts a flush of everything appended so far, so that one sync covers all pending batches.
    pub fn begin_flush(&self) -> Flush {
        Flush {
            file: self.active().file(),
            end: self.end_offset(),
            truncations: self.truncations,
        }
    }

    /// Applies the result of a flush and returns the new durable end offset.
    ///
    /// # Errors
    ///
    /// [`LogError::File`] if the sync failed, after which the log rejects all writes; [`LogError::Failed`]
    /// after an earlier failure.
    pub fn finish_flush(&mut self, flushed: FlushResult) -> Result<Offset, LogError> {
        self.mutate(|log| {
            flushed.result.inspect_err(|_| log.discard_unsynced())?;
            if flushed.truncations == log.truncations {
                log.durable_end = log.durable_end.max(flushed.end);
                log.record_durable_end()?;
            }
            Ok(log.durable_end)
        })
    }

    /// Truncates unsynced records after a failed write or sync. The page cache may still return bytes that
    /// were never written, and a restart would treat them as durable.
    fn discard_unsynced(&self) {
        if let Err(error) = self.active().truncate_file(self.durable_end) {
            tracing::warn!(%error, "Failed to truncate unacknowledged records after a write error");
        }
    }

    /// Makes everything appended so far durable.
    ///
    /// # Errors
    ///
    /// As for [`Log::finish_flush`].
    pub fn flush(&mut self) -> Result<Offset, LogError> {
        let flushed = self.begin_flush().perform();
        self.finish_flush(flushed)
    }

    /// Durably truncates the log to `end`, or to the start of the batch that contains `end`. Returns the new
    /// log end offset.
    ///
    /// # Errors
    ///
    /// [`LogError::BelowHighWatermark`] if committed records would be removed and [`LogError::OutOfRange`] if
    /// `end` is below the log start offset; both leave the log unchanged. [`LogError::File`],
    /// [`LogError::Failed`].
    pub fn truncate(&mut self, end: Offset) -> Result<Offset, LogError> {
        if end >= self.end_offset() {
            return Ok(self.end_offset());
        }
        self.check_range(end)?;
        let kept = self.segment_index(end);
        let offset = self.segments[kept].end_after_truncation(end)?;
        let high_watermark = self.high_watermark;
        if offset < high_watermark && !mutant!(TruncatesCommitted) {
            return Err(LogError::BelowHighWatermark {
                offset,
                high_watermark,
            });
        }
        self.mutate(|log| {
            log.truncations += 1;
            log.lower_durable_end(offset)?;
            // Delete newest first and sync each deletion, so that a crash leaves a prefix.
            while log.segments.len() > kept + 1 {
                log.active().remove(&*log.disk)?;
                log.segments.pop();
            }
            log.segments[kept].truncate(&*log.disk, end)?;
            log.epochs.truncate(log.end_offset());
            log.write_epochs()?;
            Ok(log.end_offset())
        })
    }

    /// Durably deletes all segments and restarts the log at the end offset of a snapshot that is ahead of it.
    ///
    /// # Errors
    ///
    /// [`LogError::Snapshot`] if the snapshot does not exist or is not ahead of the log, in which case
    /// nothing is deleted; [`LogError::File`], [`LogError::Failed`].
    pub fn truncate_to_snapshot(&mut self, id: OffsetAndEpoch) -> Result<(), LogError> {
        let reject = |problem| Err(LogError::Snapshot { id, problem });
        if self.snapshots.get(id).is_none() {
            return reject("not found");
        }
        if !is_ahead(id, &self.epochs, self.end_offset()) {
            return reject("it is not ahead of the log");
        }
        self.mutate(|log| {
            log.truncations += 1;
            log.lower_durable_end(id.offset)?;
            for segment in log.segments.iter().rev() {
                segment.remove(&*log.disk)?;
            }
            log.segments = vec![Segment::create(&*log.disk, id.offset)?];
            log.epochs = EpochHistory::default();
            log.write_epochs()?;
            log.snapshots.remove_below(&*log.disk, id.offset)?;
            log.disk.sync()?;
            log.start_offset = id.offset;
            log.durable_end = id.offset;
            log.high_watermark = log.high_watermark.max(id.offset);
            Ok(())
        })
    }

    /// Lowers the persisted durable end offset to `end`. Must precede a truncation.
    fn lower_durable_end(&mut self, end: Offset) -> Result<(), FileError> {
        if end < self.durable_end {
            self.durable_end = end;
            self.durable_end_file.replace(end, self.appended_epoch())?;
        }
        Ok(())
    }

    /// Flushes the log and writes the active segment's indexes, as Apache Kafka does on a clean shutdown.
    ///
    /// # Errors
    ///
    /// [`LogError::File`], [`LogError::Failed`].
    pub fn close(mut self) -> Result<(), LogError> {
        self.flush()?;
        self.mutate(|log| {
            log.active().trim()?;
            Ok(log.active().write_indexes(&*log.disk)?)
        })?;
        Ok(self.disk.sync()?)
    }
}

/// Returns true if `snapshot` is ahead of a log with these epochs and this end offset.
pub(super) fn is_ahead(snapshot: OffsetAndEpoch, epochs: &EpochHistory, end: Offset) -> bool {
    let epoch = epochs.last().unwrap_or(Epoch(0));
    snapshot > OffsetAndEpoch { epoch, offset: end }
}
