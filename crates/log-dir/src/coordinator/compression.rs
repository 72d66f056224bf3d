//! Compression codecs that an old release lacks.

use std::path::Path;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_protocol::batch::codec;

use super::CoordinatorTopic;
use crate::BrokerDirError;
use crate::replica_name::ReplicaName;
use crate::scan::file_names;
use crate::segments::{SegmentFile, open, walk};

/// Returns true if the release reads batches with this codec. KIP-110 added zstd.
pub(super) fn is_supported(codec: u8, release: ZkRelease) -> bool {
    codec != codec::ZSTD || !release.is_before(2, 1)
}

/// Returns a blocker if the replica in `directory` has a batch whose codec the release lacks.
///
/// Reads every batch header if the release is older than 2.1, and nothing otherwise. The coordinators' topics
/// are skipped, because the conversion changes their codec.
///
/// # Errors
///
/// Fails if a segment exists and cannot be read.
pub(crate) fn unsupported_compression(
    directory: &Path,
    release: ZkRelease,
) -> Result<Option<Finding>, BrokerDirError> {
    let name = directory
        .file_name()
        .and_then(|name| ReplicaName::parse(name.to_str()?));
    let is_converted = name.is_some_and(|name| CoordinatorTopic::from_name(&name.topic).is_some());
    if is_converted || is_supported(codec::ZSTD, release) {
        return Ok(None);
    }
    // The newest batch is the last one that retention deletes.
    for segment in SegmentFile::list(directory, &file_names(directory)?).iter().rev() {
        let Some(file) = open(&segment.path).map_err(FileError::at(&segment.path, "open"))? else {
            continue;
        };
        let mut last = None;
        walk(&file, 0, u64::MAX, |header| {
            if !is_supported(header.codec, release) {
                last = Some(header.last_offset);
            }
        })
        .map_err(FileError::at(&segment.path, "read"))?;
        if let Some(offset) = last {
            let problem = format!(
                "Kafka {release} cannot read zstd batches, the last of which ends at offset {offset}"
            );
            return Ok(Some(
                Code::RevertCompression.at(directory.display().to_string(), problem),
            ));
        }
    }
    Ok(None)
}
