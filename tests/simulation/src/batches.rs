//! Decoded batches read from a log.

use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_protocol::{Epoch, Offset, Timestamp};
use kraft_bridge_raft::log::Log;

use crate::digest::Digest;

/// A decoded batch.
#[derive(Clone, Debug)]
pub struct StoredBatch {
    /// Offset of the first record.
    pub base: Offset,
    /// Offset after the last record.
    pub end: Offset,
    /// Epoch of the leader that wrote the batch.
    pub epoch: Epoch,
    /// Time at which the batch was appended.
    pub timestamp: Timestamp,
    /// Digest of the encoded batch.
    pub digest: u64,
    /// The records.
    pub records: Vec<StoredRecord>,
}

/// A decoded record.
#[derive(Clone, Debug)]
pub enum StoredRecord {
    /// A Raft control record.
    Control(ControlRecord),
    /// A state machine payload.
    Data(Vec<u8>),
}

/// Reads the batches in `from..end`. Both offsets must be batch boundaries.
///
/// # Errors
///
/// Returns a message if the log does not contain exactly that range.
pub fn read(log: &Log, from: Offset, end: Offset) -> Result<Vec<StoredBatch>, String> {
    let mut batches = Vec::new();
    let mut next = from;
    while next < end {
        let bytes = log.read(next, end, 1 << 20).map_err(|error| error.to_string())?;
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            let (batch, length) = Batch::decode(rest).map_err(|error| error.to_string())?;
            if batch.header.base_offset != next {
                let base = batch.header.base_offset;
                return Err(format!("batch starts at offset {base}, expected {next}"));
            }
            next = batch.end_offset();
            batches.push(to_stored(&batch, &rest[..length])?);
            rest = &rest[length..];
        }
    }
    if next == end {
        Ok(batches)
    } else {
        Err(format!(
            "offset {end} is not a batch boundary; the batch ends at {next}"
        ))
    }
}

/// Converts a batch and its encoded bytes.
///
/// # Errors
///
/// Returns a message if a record is malformed.
pub fn to_stored(batch: &Batch<'_>, bytes: &[u8]) -> Result<StoredBatch, String> {
    let mut records = Vec::new();
    for record in batch.records() {
        let record = record.map_err(|error| error.to_string())?;
        records.push(match record.key.filter(|_| batch.header.control) {
            Some(key) => {
                let control = ControlRecord::decode(key, record.value);
                StoredRecord::Control(control.map_err(|error| error.to_string())?)
            }
            None => StoredRecord::Data(record.value.to_vec()),
        });
    }
    Ok(StoredBatch {
        base: batch.header.base_offset,
        end: batch.end_offset(),
        epoch: batch.header.epoch,
        timestamp: batch.header.timestamp,
        digest: Digest::compute(bytes),
        records,
    })
}
