//! Recovers the voter history from the latest snapshot and the log at startup.

use std::path::Path;

use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::control::ControlRecord;

use super::NodeError;
use crate::log::snapshot_stream::{SnapshotStream, for_each_in_snapshot};
use crate::log::{DiskFile, Log};
use crate::quorum::VoterHistory;
use crate::storage::batch_reader::Entry;
use crate::storage::file_names;

/// Number of log bytes read at a time.
const CHUNK_BYTES: usize = 1024 * 1024;

/// Replays the control records of the latest snapshot and the log after it onto `voters`.
pub(super) fn read_voters(log: &Log, mut voters: VoterHistory) -> Result<VoterHistory, NodeError> {
    if let Some(snapshot) = log.latest_snapshot() {
        let name = file_names::snapshot(snapshot.id);
        let path = log.path().join(name);
        for control in read_first_controls(&*log.open_snapshot(snapshot.id)?, &path)? {
            voters.replay(Offset(snapshot.id.offset.0 - 1), &control);
        }
    }
    let end = log.end().offset;
    let snapshot_end = log.latest_snapshot().map_or(Offset(0), |latest| latest.id.offset);
    let mut next = snapshot_end.max(log.start_offset());
    while next < end {
        let bytes = log.read(next, end, CHUNK_BYTES)?;
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            let (batch, length) = Batch::decode(rest).expect("validated when the log was opened");
            replay_controls(&batch, snapshot_end, &mut voters);
            next = batch.end_offset();
            rest = &rest[length..];
        }
    }
    Ok(voters)
}

fn replay_controls(batch: &Batch<'_>, from: Offset, voters: &mut VoterHistory) {
    if !batch.header.control {
        return;
    }
    for record in batch
        .records()
        .filter_map(Result::ok)
        .filter(|record| record.offset >= from)
    {
        if let Some(Ok(control)) = record.key.map(|key| ControlRecord::decode(key, record.value)) {
            voters.replay(record.offset, &control);
        }
    }
}

/// Validates an entire snapshot and returns its control records.
pub(super) fn read_controls(file: &dyn DiskFile, path: &Path) -> Result<Vec<ControlRecord>, NodeError> {
    let mut controls = Vec::new();
    for_each_in_snapshot(file, path, |_, entry| -> Result<(), NodeError> {
        if let Entry::Control(control) = entry {
            controls.push(control);
        }
        Ok(())
    })?;
    Ok(controls)
}

/// Returns the leading control records of a snapshot, which include the voter set. The rest is validated when
/// it is replayed.
fn read_first_controls(file: &dyn DiskFile, path: &Path) -> Result<Vec<ControlRecord>, NodeError> {
    let mut controls = Vec::new();
    let mut is_done = false;
    let mut stream = SnapshotStream::new(path);
    loop {
        let has_more = stream.read_chunk(file, |_, entry| -> Result<(), NodeError> {
            match entry {
                Entry::Control(control) if !is_done => controls.push(control),
                _ => is_done = true,
            }
            Ok(())
        })?;
        if is_done || !has_more {
            return Ok(controls);
        }
    }
}
