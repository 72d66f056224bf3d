//! Reads the offsets of a stopped broker's replicas and consumer groups from its log directories.
//!
//! | value | source |
//! |---|---|
//! | log start offset | `log-start-offset-checkpoint`, otherwise the name of the first segment |
//! | high watermark | `replication-offset-checkpoint` |
//! | log end offset | the last complete batch |
//! | committed offsets of groups | every record of the `__consumer_offsets` replicas |
//! | transactions in progress | every record of the `__transaction_state` replicas |

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_health::TRANSACTIONS_TOPIC;
use kraft_bridge_protocol::{LeaderEpoch, Offset, PartitionId};
use kraft_bridge_raft::storage::file_names::LEADER_EPOCHS;

use super::coordinator::read_transactions;
use super::plan::topic_id;
use super::readers::read_all;
use super::replica_name::ReplicaKind;
use super::scan::{HIGH_WATERMARKS, LogDir, ReplicaDir, checkpoint_entry, leader_epochs, read};
use super::{BrokerDirError, OFFSETS_TOPIC, ReplicaOffsets, SegmentSamples};

const LOG_START_OFFSETS: &str = "log-start-offset-checkpoint";

/// Offsets by topic and partition.
type Checkpoint = BTreeMap<(String, PartitionId), Offset>;

/// Returns the offsets of the current replicas in a scanned log directory.
///
/// # Errors
///
/// [`BrokerDirError`] names the file that cannot be read or decoded.
pub(crate) fn replica_offsets(
    directory: &LogDir,
    samples: &SegmentSamples,
) -> Result<Vec<ReplicaOffsets>, BrokerDirError> {
    let log_starts = checkpoint(&directory.path.join(LOG_START_OFFSETS))?;
    let high_watermarks = checkpoint(&directory.path.join(HIGH_WATERMARKS))?;
    let replicas = directory.replicas.iter();
    let current = Vec::from_iter(replicas.filter(|replica| replica.name.kind == ReplicaKind::Current));
    read_all(current, |replica| {
        let key = (replica.name.topic.clone(), replica.name.partition);
        let checkpointed = [&log_starts, &high_watermarks].map(|offsets| offsets.get(&key).copied());
        offsets(
            &directory.path.join(&replica.directory),
            replica,
            checkpointed,
            samples,
        )
    })
}

/// Returns the exclusive end of the records up to `epoch` in the replica directory `name`; 0 if it does not
/// exist.
///
/// # Errors
///
/// [`FileError`] if its leader epoch checkpoint cannot be read.
pub fn epoch_end_offset(directory: &LogDir, name: &str, epoch: LeaderEpoch) -> Result<Offset, FileError> {
    let log_end = directory
        .replica(name)
        .and_then(|replica| replica.segments.end_offset);
    let checkpoint = read(&directory.path.join(name).join(LEADER_EPOCHS))?.unwrap_or_default();
    let later = leader_epochs(&checkpoint).filter(|(later, _)| *later > epoch);
    Ok(later.fold(log_end.unwrap_or_default(), |end, (_, start)| end.min(start)))
}

fn offsets(
    path: &Path,
    replica: &ReplicaDir,
    [log_start, high_watermark]: [Option<Offset>; 2],
    samples: &SegmentSamples,
) -> Result<ReplicaOffsets, BrokerDirError> {
    let files = &replica.segments.files;
    let local_start = files.first().map_or(Offset(0), |first| first.base_offset);
    let log_end_offset = replica.segments.end_offset.unwrap_or(local_start);
    let log_start_offset = log_start.unwrap_or(local_start).min(log_end_offset);
    // With tiered storage, the oldest records are not on this disk.
    let first = files.first().filter(|_| log_start_offset >= local_start);
    let oldest = first.map(|first| samples.get(&first.path)).transpose()?;
    Ok(ReplicaOffsets {
        topic: replica.name.topic.clone(),
        partition: replica.name.partition,
        topic_id: replica
            .metadata
            .as_deref()
            .and_then(|content| Some(topic_id(content).ok()?.to_string())),
        log_start_offset,
        high_watermark: high_watermark.unwrap_or_default().max(log_start_offset),
        log_end_offset,
        leader_epoch: replica.last_leader_epoch,
        oldest_timestamp: oldest.and_then(|(sample, _)| sample.time),
        groups: match replica.name.topic.as_str() {
            OFFSETS_TOPIC => samples
                .group_log(replica)
                .cloned()
                .unwrap_or_default()
                .advance(files)?
                .replay
                .finish(),
            _ => BTreeMap::new(),
        },
        pending_markers: match replica.name.topic.as_str() {
            TRANSACTIONS_TOPIC => read_transactions(path)?.pending_partitions(),
            _ => BTreeSet::new(),
        },
    })
}

/// Reads a checkpoint file: a version, a count, then one entry per line. A missing file has no entries.
pub(super) fn checkpoint(path: &Path) -> Result<Checkpoint, BrokerDirError> {
    let content = read(path)?.unwrap_or_default();
    let text = String::from_utf8_lossy(&content);
    let entries = text.lines().skip(2).map(|line| {
        checkpoint_entry(line).ok_or_else(|| BrokerDirError::Checkpoint {
            path: path.to_owned(),
            line: line.to_owned(),
        })
    });
    entries.collect()
}
