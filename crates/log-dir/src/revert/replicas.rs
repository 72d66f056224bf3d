//! Compares the replicas on disk with the exported metadata. Performs no I/O.

use std::collections::BTreeMap;
use std::path::Path;

use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_metadata::image::Partition;
use kraft_bridge_protocol::{Offset, PartitionId};
use kraft_bridge_raft::storage::file_names::PARTITION_METADATA;

use super::BrokerRevert;
use crate::plan::topic_id;
use crate::replica_name::ReplicaKind;
use crate::scan::{CLEAN_SHUTDOWN, HIGH_WATERMARKS, LogDir, ReplicaDir};

/// The replicas of one log directory, except those that Kafka is about to delete.
#[derive(Default)]
pub(super) struct SortedReplicas<'a> {
    /// The replicas that the broker will serve.
    pub(super) kept: Vec<&'a ReplicaDir>,
    /// The replicas that are set aside.
    pub(super) unassigned: Vec<&'a ReplicaDir>,
}

/// Sorts the replicas of a directory, and checks those that are kept.
pub(super) fn sort<'a>(
    revert: &BrokerRevert<'_>,
    directory: &'a LogDir,
    findings: &mut Vec<Finding>,
) -> SortedReplicas<'a> {
    let mut sorted = SortedReplicas::default();
    let high_watermarks = directory.checkpointed_high_watermarks();
    let replicas = directory.replicas.iter();
    for replica in replicas.filter(|replica| replica.name.kind != ReplicaKind::Deleted) {
        let path = directory.path.join(&replica.directory);
        match assignment(revert, replica, &path) {
            Ok(partition) => {
                // While the cluster runs, the replica may be newer than the export and the checkpoint.
                if !revert.is_export_live && !directory.in_use {
                    let committed = high_watermarks.get(&replica.directory).copied();
                    let committed = committed.filter(|_| partition.is_leader_candidate(revert.node.id));
                    findings.extend(check_epoch(replica, partition, &path));
                    findings.extend(committed.and_then(|committed| check_length(replica, committed, &path)));
                }
                sorted.kept.push(replica);
            }
            Err(reason) => {
                findings.push(reason);
                sorted.unassigned.push(replica);
            }
        }
    }
    if directory.clean_shutdown.is_none() && !directory.in_use && !sorted.kept.is_empty() {
        let path = directory.path.join(CLEAN_SHUTDOWN).display().to_string();
        findings.push(Code::UncleanShutdown.summary_at(path));
    }
    sorted
}

/// Returns the partition of a replica, or a finding with the reason that the broker must not serve it.
fn assignment<'a>(
    revert: &BrokerRevert<'a>,
    replica: &ReplicaDir,
    path: &Path,
) -> Result<&'a Partition, Finding> {
    let unassigned = |problem: &str| Code::RevertReplicaSetAside.at_file(path, problem);
    match replica.name.kind {
        ReplicaKind::Stray => {
            return Err(unassigned(
                "Kafka found no such replica in the metadata and renamed it",
            ));
        }
        ReplicaKind::Future => {
            let cancelled = unassigned("the directory is an incomplete copy of a replica");
            return Err(cancelled.with_advice(
                "--apply sets its files aside, which cancels the move to this log directory",
                "submit the move again after the revert",
            ));
        }
        ReplicaKind::Current | ReplicaKind::Deleted => {}
    }
    let topic = revert.image.topics.get(&replica.name.topic);
    let topic = topic.ok_or_else(|| unassigned("the metadata has no topic of this name"))?;
    match replica.metadata.as_deref().map(topic_id) {
        Some(Err(problem)) => {
            return Err(Code::MalformedPartitionMetadata.at_file(&path.join(PARTITION_METADATA), problem));
        }
        Some(Ok(id)) if id != topic.id => {
            return Err(unassigned(&format!(
                "the replica has topic id {id}, but the topic now has {}",
                topic.id
            )));
        }
        // A KRaft broker writes the file before the first record.
        None if replica.segments.was_written => {
            return Err(unassigned("the replica has records, but no topic id"));
        }
        Some(Ok(_)) | None => {}
    }
    let partition = topic.partitions.get(&replica.name.partition);
    let partition = partition.filter(|partition| partition.replicas.contains(&revert.node.id));
    partition.ok_or_else(|| unassigned("the partition is not assigned to this broker"))
}

fn check_epoch(replica: &ReplicaDir, partition: &Partition, path: &Path) -> Option<Finding> {
    let exported = partition.leader_epoch;
    let found = replica.last_leader_epoch.filter(|found| *found > exported)?;
    let problem = format!("the replica has leader epoch {found}, but the export has {exported}");
    Some(Code::RevertEpochAhead.at_file(path, problem))
}

fn check_length(replica: &ReplicaDir, committed: Offset, path: &Path) -> Option<Finding> {
    let end = replica.segments.end_offset.unwrap_or_default();
    (end < committed).then(|| {
        let problem = format!(
            "the replica can become the leader and ends at offset {end}, but {HIGH_WATERMARKS} shows that \
             {committed} was committed"
        );
        Code::ReplicaTruncated.at_file(path, problem)
    })
}

/// Reports duplicate replicas, and missing ones that could be elected.
pub(super) fn compare(
    revert: &BrokerRevert<'_>,
    directories: &[(&LogDir, SortedReplicas<'_>)],
    findings: &mut Vec<Finding>,
) {
    let mut found: BTreeMap<(&str, PartitionId), &Path> = BTreeMap::new();
    for (directory, replicas) in directories {
        for replica in &replicas.kept {
            let key = (replica.name.topic.as_str(), replica.name.partition);
            if let Some(other) = found.insert(key, &directory.path) {
                let path = directory.path.join(&replica.directory);
                let problem = format!("the replica also exists in {}", other.display());
                findings.push(Code::DuplicateReplicaDirectory.at_file(&path, problem));
            }
        }
    }
    // In a live cluster, a topic may have been created or deleted around the export.
    let is_live = revert.is_export_live && directories.iter().any(|(directory, _)| directory.in_use);
    let severity = if is_live {
        Severity::Warning
    } else {
        Severity::Blocker
    };
    for (name, topic) in revert.image.topics.iter() {
        for (index, partition) in topic.partitions.scan() {
            if partition.is_leader_candidate(revert.node.id) && !found.contains_key(&(name, index)) {
                let problem = "the replica is in sync or eligible, but is not in any log directory";
                let missing = Code::RevertReplicaMissing.at(format!("{name}-{index}"), problem);
                findings.push(missing.with_severity(severity));
            }
        }
    }
}
