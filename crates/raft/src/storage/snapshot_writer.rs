//! Writes metadata snapshots and `bootstrap.checkpoint`, which has the same format.
//!
//! ```text
//! control batch   SnapshotHeader [KRaftVersion Voters]     offsets start at 0 and are contiguous
//! data batch      records
//! …
//! control batch   SnapshotFooter
//! ```
//!
//! A snapshot named `<end offset>-<epoch>` covers every record below the end offset. Each batch carries the
//! epoch. Apache Kafka does not require the footer, but this crate's reader does.
//!
//! Source: KIP-630, KIP-853. The tests compare the output with Apache Kafka's.

use std::io::{self, Write};

use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
use kraft_bridge_protocol::control::{
    ControlRecord, KRaftVersion, SnapshotFooter, SnapshotHeader, Voter, Voters,
};
use kraft_bridge_protocol::{Epoch, Offset, Timestamp};

/// Maximum number of records per batch, as in Apache Kafka's snapshot writer.
const BATCH_RECORDS_MAX: usize = 1024;
/// Size at which a batch is closed. The last record cannot push it over Kafka's 8 MiB limit, because a record
/// is limited to half of that.
const BATCH_BYTES_TARGET: usize = 1024 * 1024;

/// The contents of a snapshot other than its data records.
#[derive(Clone, Debug)]
pub struct SnapshotMetadata {
    /// Epoch of the last record covered; 0 in a bootstrap snapshot.
    pub epoch: Epoch,
    /// Creation time, written into every batch header.
    pub timestamp: Timestamp,
    /// Timestamp of the last record covered; 0 in a bootstrap snapshot.
    pub last_contained_log_timestamp: Timestamp,
    /// The voter set with `kraft.version` 1; `None` for a static quorum.
    pub voters: Option<Vec<Voter>>,
}

/// A streaming snapshot writer that buffers at most one batch.
#[derive(Debug)]
pub struct SnapshotWriter<W: Write> {
    out: W,
    epoch: Epoch,
    timestamp: Timestamp,
    next_offset: i64,
    batch: BatchBuilder,
    records: u64,
}

impl<W: Write> SnapshotWriter<W> {
    /// Creates a writer and writes the snapshot header.
    ///
    /// # Errors
    ///
    /// Fails if writing to `out` fails.
    pub fn new(out: W, header: SnapshotMetadata) -> io::Result<SnapshotWriter<W>> {
        let mut writer = SnapshotWriter {
            out,
            epoch: header.epoch,
            timestamp: header.timestamp,
            next_offset: 0,
            batch: BatchBuilder::default(),
            records: 0,
        };
        let mut first = vec![ControlRecord::SnapshotHeader(SnapshotHeader {
            last_contained_log_timestamp: header.last_contained_log_timestamp,
            ..Default::default()
        })];
        if let Some(voters) = header.voters {
            first.push(ControlRecord::KRaftVersion(KRaftVersion {
                kraft_version: 1,
                ..Default::default()
            }));
            first.push(ControlRecord::Voters(Voters {
                voters,
                ..Default::default()
            }));
        }
        writer.write_control_batch(&first)?;
        Ok(writer)
    }

    /// Appends one data record.
    ///
    /// # Errors
    ///
    /// Fails if the write fails or the record is too large for a batch.
    pub fn push(&mut self, value: &[u8]) -> io::Result<()> {
        if value.len() > kraft_bridge_protocol::batch::BATCH_BYTES_MAX / 2 {
            let problem = format!("a record of {} bytes is too large for a batch", value.len());
            return Err(io::Error::new(io::ErrorKind::InvalidInput, problem));
        }
        self.batch.push(None, value);
        self.records += 1;
        if self.batch.count() == BATCH_RECORDS_MAX || self.batch.length() >= BATCH_BYTES_TARGET {
            self.flush_batch(false)?;
        }
        Ok(())
    }

    /// Writes the footer and returns the number of data records and the underlying writer.
    ///
    /// # Errors
    ///
    /// Fails if the write fails.
    pub fn finish(mut self) -> io::Result<(u64, W)> {
        if self.batch.count() > 0 {
            self.flush_batch(false)?;
        }
        self.write_control_batch(&[ControlRecord::SnapshotFooter(SnapshotFooter::default())])?;
        self.out.flush()?;
        Ok((self.records, self.out))
    }

    fn write_control_batch(&mut self, records: &[ControlRecord]) -> io::Result<()> {
        for record in records {
            let (key, value) = record.encode();
            self.batch.push(Some(&key), &value);
        }
        self.flush_batch(true)
    }

    fn flush_batch(&mut self, control: bool) -> io::Result<()> {
        let count = (self.batch.count() as u64).cast_signed();
        let bytes = self.batch.finish(BatchHeader {
            base_offset: Offset(self.next_offset),
            epoch: self.epoch,
            timestamp: self.timestamp,
            control,
        });
        self.next_offset += count;
        self.out.write_all(&bytes)
    }
}
