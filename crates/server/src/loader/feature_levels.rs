//! Checks the feature levels in the local log before the node joins the quorum.
//!
//! The loader stops at an unsupported level too, but only once it has replayed that far. Until then, a
//! restarted node would vote, and could be elected.

use kraft_bridge_metadata::records::{FeatureLevelRecord, MetadataRecord};
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::messages::Message;
use kraft_bridge_raft::log::Log;
use kraft_bridge_raft::storage::batch_reader::Entry;

use super::{LoaderError, decode};

/// Checks the levels in the latest snapshot, which begins with them, and in the log after it.
///
/// Uncommitted records count: the stored high watermark may be stale, and as the leader this node would
/// commit them.
///
/// # Errors
///
/// [`LoaderError`] if a level is not supported, or the log cannot be read.
pub(crate) fn check_feature_levels(log: &Log) -> Result<(), LoaderError> {
    let in_snapshot = log.scan_snapshot_start(|location, entry| match entry {
        Entry::Data(bytes) => check(location.offset, bytes),
        Entry::Control(_) => Ok(()),
    });
    // The node reads the same bytes next, and discards a corrupt snapshot or reports it.
    if !matches!(in_snapshot, Err(LoaderError::Snapshot(_))) {
        in_snapshot?;
    }
    log.scan_batches(|batch, from| {
        let offset = batch.header.base_offset;
        for record in batch.records() {
            let record = record.map_err(|error| LoaderError::Batch { offset, error })?;
            if !batch.header.control && record.offset >= from {
                check(record.offset, record.value)?;
            }
        }
        Ok(())
    })
}

fn check(offset: Offset, bytes: &[u8]) -> Result<(), LoaderError> {
    if MetadataRecord::peek_key(bytes) == Some(FeatureLevelRecord::KEY) {
        decode(offset, bytes)?;
    }
    Ok(())
}
