//! `leader-epoch-checkpoint`: moved aside if it would mislead Kafka, and used to detect a stale source.

use std::path::Path;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_raft::storage::file_names::LEADER_EPOCHS;

use super::leftovers::aside;
use crate::expected::ExpectedTopic;
use crate::scan::{LogDir, ReplicaDir};
use crate::step::FileStep;

/// Sets the checkpoint aside if the replica's last batch is older than v2.
///
/// Such batches carry no leader epoch, but Kafka 2.1.0 records one on each new leader, so the checkpoints of
/// identical replicas disagree. Later releases delete the file while the format is old (KAFKA-7897). Kafka
/// 3.9 and 4 trust it, and a follower truncates far below the high watermark. Without the file it truncates
/// to its high watermark.
pub(super) fn step(directory: &LogDir, replica: &ReplicaDir) -> Option<FileStep> {
    (replica.has_leader_epochs && replica.segments.ends_in_old_format())
        .then(|| aside(directory, format!("{}/{LEADER_EPOCHS}", replica.directory)))
}

/// Adds a blocker if the replica has a later leader epoch than the source.
///
/// A broker learns of a leader after ZooKeeper, never before. So the source does not describe these messages:
/// a replica that it lists as in sync may lack them, and the next leader would reuse an epoch.
pub(super) fn check_source(
    topic: &ExpectedTopic,
    replica: &ReplicaDir,
    path: &Path,
    findings: &mut Vec<Finding>,
) {
    let expected = topic.replicas.get(&replica.name.partition);
    let (Some(found), Some(expected)) = (replica.last_leader_epoch, expected) else {
        return;
    };
    if found <= expected.leader_epoch {
        return;
    }
    findings.push(Code::SourceOutOfDate.at_file(
        &path.join(LEADER_EPOCHS),
        format!(
            "the replica has leader epoch {found}, but the latest epoch in the source is {}",
            expected.leader_epoch
        ),
    ));
}
