//! Reads the committed log for the loader in chunks, so that the Raft thread is never blocked for long.

use std::sync::Arc;

use kraft_bridge_protocol::control::{ControlRecord, Voter};
use kraft_bridge_protocol::{Offset, OffsetAndEpoch};
use kraft_bridge_raft::log::{DiskFile, LogError, PartialSnapshot};
use kraft_bridge_raft::node::Node;

/// Maximum bytes returned by one read.
const CHUNK_BYTES: usize = 1024 * 1024;

/// The result of reading the committed log.
#[derive(Debug)]
pub(crate) enum CommittedChunk {
    /// Whole batches, starting with the one that contains the requested offset, and the high watermark.
    /// Batches that end after it are not committed.
    Batches(Vec<u8>, Offset),
    /// A snapshot that replaces everything replayed so far.
    Snapshot(OffsetAndEpoch, Arc<dyn DiskFile>),
    /// No new committed records.
    Empty,
}

/// A snapshot that is ready to be written.
#[derive(Debug)]
pub(crate) struct PendingSnapshot {
    /// The file to write.
    pub(crate) file: PartialSnapshot,
    /// The voter set, or `None` if the quorum is static.
    pub(crate) voters: Option<Vec<Voter>>,
}

/// Reads committed data from `from`, or from the latest snapshot if `from` is `None` or before the log start
/// offset.
pub(super) fn read_committed(node: &Node, from: Option<Offset>) -> Result<CommittedChunk, LogError> {
    let log = node.log();
    let latest = log
        .latest_snapshot()
        .filter(|latest| latest.id.offset > Offset(0));
    if let Some(latest) = latest
        && from.is_none_or(|from| from < log.start_offset())
    {
        return Ok(CommittedChunk::Snapshot(latest.id, log.open_snapshot(latest.id)?));
    }
    let from = from.unwrap_or(Offset(0));
    let end = log.high_watermark();
    if from >= end {
        return Ok(CommittedChunk::Empty);
    }
    Ok(CommittedChunk::Batches(log.read(from, end, CHUNK_BYTES)?, end))
}

/// Returns the latest snapshot at or before `to`, or else the start of the log if it is still retained.
pub(super) fn replay_start(node: &Node, to: Offset) -> Result<CommittedChunk, LogError> {
    let log = node.log();
    let candidates = log.snapshots().map(|snapshot| snapshot.id);
    let candidates = candidates.filter(|id| (Offset(1)..=to).contains(&id.offset));
    match candidates.last() {
        Some(id) => Ok(CommittedChunk::Snapshot(id, log.open_snapshot(id)?)),
        None if log.start_offset() == Offset(0) => read_committed(node, Some(Offset(0))),
        None => Ok(CommittedChunk::Empty),
    }
}

/// Starts a snapshot. Returns `None` if one at this or a later offset exists.
pub(super) fn begin_snapshot(
    node: &mut Node,
    id: OffsetAndEpoch,
) -> Result<Option<PendingSnapshot>, LogError> {
    let latest = node.log().latest_snapshot();
    if latest.is_some_and(|latest| latest.id.offset >= id.offset) {
        return Ok(None);
    }
    let (kraft_version, voters) = node.raft().voters().before(id.offset);
    let voters = match voters.record() {
        ControlRecord::Voters(record) if kraft_version > 0 => Some(record.voters),
        _ => None,
    };
    let file = node.begin_snapshot(id)?;
    Ok(Some(PendingSnapshot { file, voters }))
}
