//! Recovers the voter history from the latest snapshot and the log at startup.

use std::path::Path;

use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::control::ControlRecord;

use super::NodeError;
use crate::log::snapshot_stream::for_each_in_snapshot;
use crate::log::{DiskFile, Log};
use crate::quorum::VoterHistory;
use crate::storage::batch_reader::Entry;

/// Replays the control records of the latest snapshot and the log after it onto `voters`.
pub(super) fn read_voters(log: &Log, mut voters: VoterHistory) -> Result<VoterHistory, NodeError> {
    let snapshot_end = log.latest_snapshot().map_or(Offset(0), |latest| latest.id.offset);
    log.scan_snapshot_start::<NodeError>(|_, entry| {
        if let Entry::Control(control) = entry {
            voters.replay(Offset(snapshot_end.0 - 1), &control);
        }
        Ok(())
    })?;
    // `kafka-storage format --no-initial-controllers` of 4.4 writes kraft.version 1 without voters. That is no
    // fact about the quorum that the node joins, which may be static.
    if snapshot_end == Offset(0) && voters.latest_offset().is_none() {
        voters.clear();
    }
    log.scan_batches::<NodeError>(|batch, from| {
        replay_controls(batch, from, &mut voters);
        Ok(())
    })?;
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
