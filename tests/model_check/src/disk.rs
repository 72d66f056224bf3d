//! A node's durable state: the flushed part of its log and its election state.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use kraft_bridge_protocol::batch::{self, BatchBuilder};
use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_protocol::{Epoch, Offset};
use kraft_bridge_raft::log::LogOutline;
use kraft_bridge_raft::quorum::outline;
use kraft_bridge_raft::storage::quorum_state::QuorumState;

/// A batch in the log.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct Batch {
    /// Offset of the first record.
    pub base: Offset,
    /// Offset after the last record.
    pub end: Offset,
    /// Epoch of the leader that wrote the batch.
    pub epoch: Epoch,
    /// Whether this is a control batch.
    pub is_control: bool,
    /// The encoded batch.
    pub bytes: Vec<u8>,
}

/// The batches of a log, from its start.
pub type Batches = Vec<Arc<Batch>>;

/// A node's simulated disk.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    /// The last persisted election state.
    pub quorum_state: Option<QuorumState>,
    /// The log.
    pub log: Batches,
    /// Records below this offset survive a crash.
    pub synced: Offset,
    /// The log end offset when the in-progress flush started; `None` if no flush is in progress.
    pub flushing: Option<Offset>,
}

impl Disk {
    /// Returns the log end offset.
    pub fn end(&self) -> Offset {
        self.log.last().map_or(Offset(0), |batch| batch.end)
    }

    /// Returns the outline of the log.
    pub fn outline(&self) -> LogOutline {
        outline(self.end(), self.log.iter().map(|batch| (batch.epoch, batch.base)))
    }

    /// Appends complete batches. Strips the granting voters from leader changes, since nothing reads them.
    ///
    /// # Panics
    ///
    /// Panics if the bytes are not valid batches, which the state machine guarantees.
    pub fn append(&mut self, bytes: &[u8]) {
        let mut rest = bytes;
        while !rest.is_empty() {
            let (decoded, length) =
                batch::Batch::decode(rest).expect("the state machine built or validated these batches");
            self.log.push(Arc::new(Batch {
                base: decoded.header.base_offset,
                end: decoded.end_offset(),
                epoch: decoded.header.epoch,
                is_control: decoded.header.control,
                bytes: without_votes(&decoded).unwrap_or_else(|| rest[..length].to_vec()),
            }));
            rest = &rest[length..];
        }
    }

    /// Durably truncates the log to the last batch boundary at or before `end`. Returns the new end offset.
    pub fn truncate(&mut self, end: Offset) -> Offset {
        self.log.retain(|batch| batch.end <= end);
        let end = self.end();
        self.synced = self.synced.min(end);
        self.flushing = self.flushing.map(|flushing| flushing.min(end));
        end
    }

    /// Returns the batches that overlap `from..end`.
    pub fn read(&self, from: Offset, end: Offset) -> Vec<u8> {
        let within = |batch: &&Arc<Batch>| batch.end > from && batch.base < end;
        self.log
            .iter()
            .filter(within)
            .flat_map(|batch| batch.bytes.clone())
            .collect()
    }

    /// Completes the in-progress flush, if any, and returns the new durable end offset.
    pub fn finish_flush(&mut self) -> Option<Offset> {
        self.synced = self.synced.max(self.flushing.take()?);
        Some(self.synced)
    }

    /// Returns the disk after a crash. `survives` selects whether unflushed batches are kept.
    pub fn after_crash(&self, survives: bool) -> Disk {
        let mut disk = self.clone();
        disk.flushing = None;
        if !survives {
            disk.truncate(self.synced);
        }
        disk.synced = disk.end();
        disk
    }
}

/// Re-encodes a leader change batch without its granting voters. Returns `None` for other batches.
fn without_votes(batch: &batch::Batch<'_>) -> Option<Vec<u8>> {
    let mut builder = BatchBuilder::default();
    let mut begins_epoch = false;
    for record in batch.records().filter(|_| batch.header.control) {
        let record = record.expect("the state machine built or validated these records");
        let control = ControlRecord::decode(record.key?, record.value).ok()?;
        let ControlRecord::LeaderChange(mut change) = control else {
            return None;
        };
        begins_epoch = true;
        change.granting_voters.clear();
        let (key, value) = ControlRecord::LeaderChange(change).encode();
        builder.push(Some(&key), &value);
    }
    begins_epoch.then(|| builder.finish(batch.header))
}

impl Hash for Disk {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let state = self.quorum_state.as_ref();
        state
            .map(|state| (state.leader_epoch, state.leader, state.voted))
            .hash(hasher);
        self.log.hash(hasher);
        self.synced.hash(hasher);
        self.flushing.hash(hasher);
    }
}
