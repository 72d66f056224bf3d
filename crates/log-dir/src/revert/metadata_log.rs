//! Compares the export with the broker's own copy of the metadata log.

use std::path::Path;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::batch::BatchError;
use kraft_bridge_protocol::{Offset, OffsetAndEpoch};
use kraft_bridge_raft::storage::batch_reader::{BatchFile, ReadError};
use kraft_bridge_raft::storage::file_names::{METADATA_PARTITION, parse_segment, parse_snapshot};
use kraft_bridge_raft::storage::meta_properties::MetaProperties;

use super::BrokerRevert;
use crate::{BrokerDirError, LogDir};

/// Returns a finding if the broker's log is ahead of a final export, or if the broker has none.
pub(super) fn check(
    revert: &BrokerRevert<'_>,
    directory: &LogDir,
    identities: &[MetaProperties],
) -> Result<Option<Finding>, BrokerDirError> {
    let path = directory.path.join(METADATA_PARTITION);
    let Some(log) = &directory.metadata_partition else {
        let is_zookeeper_mode = identities.iter().any(|identity| identity.version == 0);
        return Ok(Some(if is_zookeeper_mode {
            let problem = "meta.properties has version 0, and the broker has no metadata log";
            Code::RevertNotInKraftMode.at_file(&directory.path, problem)
        } else {
            Code::RevertExportNotChecked.summary_at(path.display().to_string())
        }));
    };
    if revert.is_export_live {
        return Ok(None);
    }
    let end = log_end(&path, &log.files).map_err(BrokerDirError::MetadataLog)?;
    let exported = revert.end;
    Ok((end > exported).then(|| {
        let problem = format!(
            "the broker's log ends at offset {} in epoch {}, but the export at offset {} in epoch {}",
            end.offset, end.epoch, exported.offset, exported.epoch
        );
        Code::RevertExportBehind.at_file(&path, problem)
    }))
}

/// Returns the end of the log with these sorted file names. Reads only its last segment that has records.
fn log_end(directory: &Path, names: &[String]) -> Result<OffsetAndEpoch, ReadError> {
    let mut end = None;
    let segments = names.iter().filter(|name| parse_segment(name).is_some());
    for (age, name) in segments.rev().enumerate() {
        let read = BatchFile::open(&directory.join(name))?.for_each::<ReadError>(|location, _| {
            end = Some(OffsetAndEpoch {
                epoch: location.epoch,
                offset: Offset(location.offset.0.saturating_add(1)),
            });
            Ok(())
        });
        match read {
            // The broker was killed, or is appending.
            Err(ReadError::Batch {
                error: BatchError::Truncated { .. },
                ..
            }) if age == 0 => {}
            read => read?,
        }
        if end.is_some() {
            break;
        }
    }
    let snapshots = names.iter().filter_map(|name| parse_snapshot(name));
    Ok(snapshots.chain(end).max().unwrap_or_default())
}
