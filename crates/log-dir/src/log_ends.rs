//! The offsets at which a broker's logs will end once Kafka has recovered them.
//!
//! After the crash of a host, any page that was not flushed can be missing. Kafka therefore validates each segment from
//! the recovery point on, and truncates the log at the first invalid batch.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};

use kraft_bridge_files::DirLock;
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::batch::{Format, Header, validate_checksum};
use kraft_bridge_protocol::{LeaderEpoch, Offset, PartitionId};
use kraft_bridge_raft::storage::file_names::LEADER_EPOCHS;
use serde::{Deserialize, Serialize};

use super::offsets::checkpoint;
use super::readers::read_all;
use super::records::read_batch;
use super::replica_name::ReplicaKind;
use super::scan::{RECOVERY_POINTS, leader_epochs, read};
use super::segments::{SegmentFile, open};
use super::{BrokerDirError, LogDir};

/// The end of a replica's log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogEnd {
    /// The name of its topic.
    pub topic: String,
    /// Its partition.
    pub partition: PartitionId,
    /// The log end offset (exclusive).
    pub offset: Offset,
    /// The last leader epoch, and its first offset; `None` if there is none. A leader records it before any record.
    pub epoch: Option<(LeaderEpoch, Offset)>,
}

/// Returns the ends of the current replicas in `log_dirs`. If the broker is running, they are exact only for the partitions
/// that receive no records.
///
/// # Errors
///
/// [`BrokerDirError`] names the file that cannot be read or decoded.
pub fn read_log_ends(log_dirs: &[PathBuf]) -> Result<Vec<LogEnd>, BrokerDirError> {
    let ends = read_all(log_dirs, |path| read_directory(path))?;
    Ok(ends.into_iter().flatten().collect())
}

fn read_directory(path: &Path) -> Result<Vec<LogEnd>, BrokerDirError> {
    let mut directory = LogDir {
        path: path.to_owned(),
        ..LogDir::default()
    };
    directory.scan()?;
    let needs_recovery = directory.clean_shutdown.is_none() && !DirLock::is_held(path)?;
    let recovery_points = checkpoint(&path.join(RECOVERY_POINTS))?;
    directory
        .replicas
        .retain(|replica| replica.name.kind == ReplicaKind::Current);
    read_all(directory.replicas, |replica| {
        let key = (replica.name.topic, replica.name.partition);
        let mut offset = replica.segments.end_offset.unwrap_or_default();
        if needs_recovery {
            let flushed = recovery_points.get(&key).copied().unwrap_or_default();
            offset = first_invalid_offset(&replica.segments.files, flushed)?.unwrap_or(offset);
        }
        let epochs = read(&path.join(replica.directory).join(LEADER_EPOCHS))?.unwrap_or_default();
        Ok(LogEnd {
            topic: key.0,
            partition: key.1,
            offset,
            epoch: leader_epochs(&epochs).max(),
        })
    })
}

/// Returns the end of the valid batches if an invalid one follows, from the segment with `recovery_point` on.
fn first_invalid_offset(
    segments: &[SegmentFile],
    recovery_point: Offset,
) -> Result<Option<Offset>, FileError> {
    let flushed = segments.partition_point(|segment| segment.base_offset <= recovery_point);
    for segment in &segments[flushed.saturating_sub(1)..] {
        if let Some(end) = validate(segment).map_err(FileError::at(&segment.path, "read"))? {
            return Ok(Some(end));
        }
    }
    Ok(None)
}

fn validate(segment: &SegmentFile) -> std::io::Result<Option<Offset>> {
    let Some(file) = open(&segment.path)? else {
        return Ok(None);
    };
    let (mut reader, mut batch, mut end) = (BufReader::new(file), Vec::new(), segment.base_offset);
    while !reader.fill_buf()?.is_empty() {
        let is_complete = read_batch(&mut reader, &mut batch)?;
        match Header::decode(&batch).filter(|_| is_complete) {
            Some(header) if header.format < Format::V2 || validate_checksum(&batch).is_ok() => {
                end = Offset(header.last_offset.saturating_add(1));
            }
            _ => return Ok(Some(end)),
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::scan::CLEAN_SHUTDOWN;
    use crate::testing::{batch, write_segment};

    /// Returns the end of a log with the segments 0..2 and 2..4, whose batch at `torn` ends in other bytes.
    fn end(torn: Option<i64>, recovery_point: i64, is_clean: bool) -> i64 {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path();
        let content = |offset| {
            let mut bytes = batch(2, offset);
            *bytes.last_mut().unwrap() ^= u8::from(torn == Some(offset));
            bytes
        };
        for base in [0, 2] {
            write_segment(path, base, &[content(base), content(base + 1)].concat());
        }
        fs::write(
            path.join(RECOVERY_POINTS),
            format!("0\n1\naudit 0 {recovery_point}\n"),
        )
        .unwrap();
        if is_clean {
            fs::write(path.join(CLEAN_SHUTDOWN), "").unwrap();
        }
        read_log_ends(&[path.to_owned()]).unwrap()[0].offset.0
    }

    #[test]
    fn log_ends_at_the_first_invalid_batch_that_recovery_reads() {
        assert_eq!(end(None, 0, false), 4);
        assert_eq!(end(Some(3), 0, false), 3);
        assert_eq!(end(Some(2), 2, false), 2);
        assert_eq!(end(Some(1), 1, false), 1);
        assert_eq!(end(Some(1), 2, false), 4);
        assert_eq!(end(Some(3), 0, true), 4);
    }
}
