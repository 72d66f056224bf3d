//! `leader-epoch-checkpoint`: moved aside if it would mislead Kafka, and used to detect a stale source.

use std::path::Path;

use kraft_bridge_raft::storage::file_names::LEADER_EPOCHS;

use super::Findings;
use super::leftovers::aside;
use crate::broker_dir::expected::ExpectedTopic;
use crate::broker_dir::scan::{LogDir, ReplicaDir};
use crate::broker_dir::step::FileStep;

/// A replica has a later leader epoch than the source.
pub(super) const OUT_OF_DATE: &str = "source-out-of-date";

/// Sets the checkpoint aside if the replica's last batch is older than v2.
///
/// Such batches carry no leader epoch, but Kafka 2.1.0 records one on each new leader, so the checkpoints of
/// identical
/// replicas disagree. Later releases delete the file while the format is old (KAFKA-7897). Kafka 3.9 and 4
/// trust it, and
/// a follower truncates far below the high watermark. Without the file it truncates to its high watermark.
pub(super) fn step(directory: &LogDir, replica: &ReplicaDir) -> Option<FileStep> {
    (replica.has_leader_epochs && replica.segments.ends_in_old_format())
        .then(|| aside(directory, format!("{}/{LEADER_EPOCHS}", replica.directory)))
}

/// Adds a blocker if the replica has a later leader epoch than the source.
///
/// A broker learns of a leader after ZooKeeper, never before. So the source does not describe these messages:
/// a replica
/// that it lists as in sync may lack them, and the next leader would reuse an epoch.
pub(super) fn check_source(
    topic: &ExpectedTopic,
    replica: &ReplicaDir,
    path: &Path,
    has_metadata_log: bool,
    findings: &mut Findings,
) {
    let expected = topic.replicas.get(&replica.name.partition);
    let (Some(found), Some(expected)) = (replica.last_leader_epoch, expected) else {
        return;
    };
    if found <= expected.leader_epoch {
        return;
    }
    let in_kraft_mode = if has_metadata_log {
        "if this broker last ran in KRaft mode, that is the cause: keep its controllers and do not migrate \
         again. It does not need --apply, but if any broker had -stray directories, do not start it until \
         --check-offsets passes. If it last ran in ZooKeeper mode, "
    } else {
        ""
    };
    findings.blocker(
        &path.join(LEADER_EPOCHS),
        OUT_OF_DATE,
        format!(
            "the replica has leader epoch {found}, but the latest epoch in the source is {}",
            expected.leader_epoch
        ),
        format!(
            "{in_kraft_mode}capture the cluster again and repeat `migrate` and this command with the new \
             source; a source read before the last shutdown can lose later messages. If a fresh source has \
             the same epoch, ZooKeeper lost its data or was restored, and the topic was recreated over its \
             messages: set leader_epoch in /brokers/topics/{}/partitions/{}/state to the highest epoch that \
             any broker reports, then capture and migrate again. --accept {OUT_OF_DATE} deletes nothing, \
             but followers may then truncate or stop replicating",
            replica.name.topic, replica.name.partition
        ),
    );
}
