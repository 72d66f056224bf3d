//! Writes each replica's topic id and compares the replicas on disk with the source.
//!
//! `partition.metadata` has two lines, in this order, without a trailing newline:
//!
//! ```text
//! version: 0
//! topic_id: Yk3vWq1xTLa0hM6tPz8sCg
//! ```
//!
//! Source: KIP-516.

use std::collections::BTreeMap;
use std::path::Path;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::{PartitionId, Uuid};
use kraft_bridge_raft::storage::file_names::PARTITION_METADATA;
use kraft_bridge_raft::storage::log_dir::partition_metadata;

use super::strays::Restorations;
use super::{epochs, leftovers};
use crate::ExpectedState;
use crate::expected::{ExpectedTopic, ReplicaSync};
use crate::replica_name::ReplicaKind;
use crate::scan::{LogDir, ReplicaDir};
use crate::step::FileStep;

/// Returns the steps that write missing topic ids and move misleading leader epoch checkpoints aside.
pub(super) fn steps(
    expected: &ExpectedState,
    directory: &LogDir,
    restorations: &Restorations<'_>,
    findings: &mut Vec<Finding>,
) -> Vec<FileStep> {
    let mut steps = Vec::new();
    for replica in served(directory) {
        let name = &replica.name;
        if name.kind == ReplicaKind::Current && restorations.contains(&name.topic, name.partition) {
            continue;
        }
        let path = directory.path.join(&replica.directory);
        let write_id = |id| {
            let file = format!("{}/{PARTITION_METADATA}", replica.directory);
            FileStep::write(file, None, partition_metadata(id))
        };
        let Some(topic) = find_topic(expected, replica, &path, findings) else {
            // With the id, the replica becomes a stray only if the new cluster does not have the topic.
            let id = expected.ids_if_kept.get(&name.topic).copied();
            steps.extend(id.filter(|_| replica.metadata.is_none()).map(write_id));
            continue;
        };
        if needs_id(topic, replica, &path, findings) {
            steps.push(write_id(topic.id));
        }
        steps.extend(epochs::step(directory, replica));
        steps.extend(leftovers::untrimmed_indexes(directory, replica));
    }
    steps
}

/// Returns the replicas that are neither deleted nor stray.
fn served(directory: &LogDir) -> impl Iterator<Item = &ReplicaDir> {
    let replicas = directory.replicas.iter();
    replicas.filter(|replica| matches!(replica.name.kind, ReplicaKind::Current | ReplicaKind::Future))
}

/// Returns the replica's topic. Warns and returns `None` if Kafka will treat the replica as a stray.
fn find_topic<'a>(
    expected: &'a ExpectedState,
    replica: &ReplicaDir,
    path: &Path,
    findings: &mut Vec<Finding>,
) -> Option<&'a ExpectedTopic> {
    let name = &replica.name;
    let mut stray = |code: Code, problem: String| {
        findings.push(code.at_file(path, problem));
        None
    };
    if expected.pending_deletions.contains(&name.topic) {
        return stray(
            Code::TopicPendingDeletion,
            format!("topic {} was pending deletion", name.topic),
        );
    }
    let Some(topic) = expected.topics.get(&name.topic) else {
        return stray(
            Code::TopicUnknown,
            format!("the new cluster has no topic {}", name.topic),
        );
    };
    if !topic.replicas.contains_key(&name.partition) {
        let problem = format!(
            "the source does not assign partition {} to this broker",
            name.partition
        );
        return stray(Code::NotAReplica, problem);
    }
    Some(topic)
}

/// Compares each replica's leader epoch with the source.
pub(super) fn check_source(expected: &ExpectedState, directories: &[LogDir], findings: &mut Vec<Finding>) {
    // While the broker runs, leaders may have changed since the source was read.
    for directory in directories.iter().filter(|directory| !directory.in_use) {
        for replica in served(directory) {
            let metadata = replica.metadata.as_ref();
            if let Some(topic) = expected.topics.get(&replica.name.topic)
                && metadata.is_none_or(|content| topic_id(content) == Ok(topic.id))
            {
                let path = directory.path.join(&replica.directory);
                epochs::check_source(topic, replica, &path, findings);
            }
        }
    }
}

/// Returns true if the replica has no topic id yet. An existing id is checked but never changed.
fn needs_id(topic: &ExpectedTopic, replica: &ReplicaDir, path: &Path, findings: &mut Vec<Finding>) -> bool {
    let Some(content) = &replica.metadata else {
        return true;
    };
    let path = path.join(PARTITION_METADATA);
    match topic_id(content) {
        Err(problem) => findings.push(Code::MalformedPartitionMetadata.at_file(&path, problem)),
        Ok(id) if id == topic.id => {}
        Ok(id) if topic.is_id_derived => findings.push(Code::TopicIdWithoutSource.at_file(
            &path,
            format!(
                "the file has topic id {id}, but the source has no id for the topic, which will be assigned \
                 {}",
                topic.id
            ),
        )),
        Ok(id) => findings.push(Code::TopicIdDiffers.at_file(
            &path,
            format!("the file has topic id {id}, but the source has {}", topic.id),
        )),
    }
    false
}

/// Parses the topic id from `partition.metadata`, or describes why the file is malformed.
pub(crate) fn topic_id(content: &[u8]) -> Result<Uuid, String> {
    let text = std::str::from_utf8(content).map_err(|error| error.to_string())?;
    let mut lines = text.lines();
    let mut value = |key: &str| {
        let value = lines
            .next()
            .and_then(|line| line.strip_prefix(key)?.strip_prefix(':'));
        value
            .filter(|value| value.starts_with(char::is_whitespace))
            .map(str::trim)
            .ok_or_else(|| format!("missing {key} line"))
    };
    let version = value("version")?;
    if version.parse::<u16>().is_err() {
        return Err(format!("version {version} is not a number"));
    }
    let id: Uuid = value("topic_id")?
        .parse()
        .map_err(|error| format!("topic_id: {error}"))?;
    if id == Uuid::ZERO {
        return Err("the topic id is zero".to_owned());
    }
    Ok(id)
}

/// Reports duplicate and missing replicas across all log directories.
pub(super) fn compare(
    expected: &ExpectedState,
    directories: &[LogDir],
    restorations: &Restorations<'_>,
    findings: &mut Vec<Finding>,
) {
    let mut found: BTreeMap<(&str, PartitionId), &LogDir> = BTreeMap::new();
    for directory in directories {
        for replica in &directory.replicas {
            let key = (replica.name.topic.as_str(), replica.name.partition);
            if replica.name.kind == ReplicaKind::Current
                && let Some(other) = found.insert(key, directory)
            {
                findings.push(Code::DuplicateReplicaDirectory.at_file(
                    &directory.path.join(&replica.directory),
                    format!("the replica also exists in {}", other.path.display()),
                ));
            }
        }
    }
    for (name, topic) in &expected.topics {
        for (partition, replica) in &topic.replicas {
            if !found.contains_key(&(name.as_str(), *partition)) && !restorations.contains(name, *partition) {
                report_missing(&format!("{name}-{partition}"), replica.sync, findings);
            }
        }
    }
}

/// Reports a missing replica. An in-sync one could be elected while empty, which would truncate the others.
fn report_missing(replica: &str, sync: ReplicaSync, findings: &mut Vec<Finding>) {
    let (code, problem) = match sync {
        ReplicaSync::OutOfSync => (
            Code::ReplicaMissing,
            "the replica is not in any log directory; it was not in sync",
        ),
        ReplicaSync::Sole => (
            Code::OnlyReplicaMissing,
            "the replica is not in any log directory, and no other broker has one",
        ),
        ReplicaSync::InSync => (
            Code::ReplicaInSyncMissing,
            "the replica was in sync but is not in any log directory",
        ),
    };
    findings.push(code.at(replica, problem));
}

#[cfg(test)]
mod tests {
    use kraft_bridge_diagnostics::Severity;
    use kraft_bridge_protocol::LeaderEpoch;

    use super::*;
    use crate::PreparePlan;
    use crate::testing::{
        AUDIT_ID, BROKER, codes, expected, formatted_dir, plan, replica, topic, with_replica,
    };

    fn plan_for(replica: &str, metadata: Option<&str>) -> PreparePlan {
        plan(BROKER, &[with_replica(formatted_dir("/d"), replica, metadata)])
    }

    #[test]
    fn missing_topic_id_is_written() {
        for directory in ["audit-0", "audit-0.0123456789abcdef0123456789abcdef-future"] {
            let plan = plan_for(directory, None);

            assert_eq!(
                plan.directories[0].steps,
                [FileStep::write(
                    format!("{directory}/partition.metadata"),
                    None,
                    "version: 0\ntopic_id: Yk3vWq1xTLa0hM6tPz8sCg"
                )]
            );
        }
    }

    #[test]
    fn matching_id_is_kept_with_or_without_newline() {
        for newline in ["", "\n"] {
            let plan = plan_for(
                "audit-0",
                Some(&format!("version: 0\ntopic_id: {AUDIT_ID}{newline}")),
            );

            assert!(plan.is_empty());
            assert!(!plan.is_blocked());
        }
    }

    #[test]
    fn different_id_blocks_and_is_not_changed() {
        let plan = plan_for("audit-0", Some("version: 0\ntopic_id: AAECAwQFBgcICQoLDA0ODw"));

        assert_eq!(codes(&plan, Severity::Blocker), ["topic-id-differs"]);
        assert!(plan.is_empty());
    }

    #[test]
    fn id_missing_from_source_blocks_with_its_own_code() {
        let mut expected = expected();
        expected.topics.insert("old".to_owned(), topic(AUDIT_ID, true));
        let metadata = "version: 0\ntopic_id: AAECAwQFBgcICQoLDA0ODw";
        let directory = with_replica(formatted_dir("/d"), "old-0", Some(metadata));

        let plan = PreparePlan::new(&expected, BROKER, &[directory]);

        assert_eq!(codes(&plan, Severity::Blocker), ["topic-id-without-source"]);
    }

    #[test]
    fn malformed_partition_metadata_blocks() {
        for content in [
            "",
            "version: 0",
            "topic_id: Yk3vWq1xTLa0hM6tPz8sCg\nversion: 0",
            "version: x\ntopic_id: Yk3vWq1xTLa0hM6tPz8sCg",
            "version: 0\ntopic_id:Yk3vWq1xTLa0hM6tPz8sCg",
            "version: 0\ntopic_id: nonsense",
            "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA",
        ] {
            let plan = plan_for("audit-0", Some(content));

            assert_eq!(
                codes(&plan, Severity::Blocker),
                ["malformed-partition-metadata"],
                "{content:?}"
            );
        }
    }

    #[test]
    fn unassigned_replicas_warn_and_are_not_changed() {
        for (directory, code) in [
            ("doomed-0", "topic-pending-deletion"),
            ("nobody-0", "topic-unknown"),
            ("audit-7", "not-a-replica"),
        ] {
            let plan = plan_for(directory, None);

            assert_eq!(codes(&plan, Severity::Warning), [code, "unclean-shutdown"]);
            assert!(plan.is_empty());
        }
    }

    #[test]
    fn deleted_replicas_are_ignored_and_strays_reported() {
        let id = "0123456789abcdef0123456789abcdef";
        let deleted = plan_for(&format!("audit-0.{id}-delete"), None);
        assert!(deleted.is_empty());
        assert_eq!(codes(&deleted, Severity::Info), ["replica-missing"]);

        let stray = plan_for(&format!("audit-0.{id}-stray"), None);
        assert_eq!(
            codes(&stray, Severity::Info),
            ["replica-missing", "stray-left-over"]
        );
    }

    #[test]
    fn duplicate_replica_blocks_but_future_copy_does_not() {
        let future = "audit-0.0123456789abcdef0123456789abcdef-future";
        let with = |second| {
            plan(
                BROKER,
                &[
                    with_replica(formatted_dir("/a"), "audit-0", None),
                    with_replica(formatted_dir("/b"), second, None),
                ],
            )
        };

        assert_eq!(
            codes(&with("audit-0"), Severity::Blocker),
            ["duplicate-replica-directory"]
        );
        assert!(!with(future).is_blocked());
    }

    #[test]
    fn missing_replica_severity_depends_on_sync_state() {
        let mut expected = expected();
        let audit = expected.topics.get_mut("audit").unwrap();
        audit
            .replicas
            .insert(PartitionId(1), replica(ReplicaSync::InSync));

        let plan = PreparePlan::new(&expected, BROKER, &[formatted_dir("/d")]);
        assert_eq!(codes(&plan, Severity::Blocker), ["replica-in-sync-missing"]);
        assert_eq!(codes(&plan, Severity::Info), ["replica-missing"]);

        let plan = plan.with_accepted(|code| code == Code::ReplicaInSyncMissing);
        assert_eq!(codes(&plan, Severity::Warning), ["replica-in-sync-missing"]);

        let audit = expected.topics.get_mut("audit").unwrap();
        audit.replicas.insert(PartitionId(1), replica(ReplicaSync::Sole));
        let plan = PreparePlan::new(&expected, BROKER, &[formatted_dir("/d")]);
        assert_eq!(codes(&plan, Severity::Blocker), ["only-replica-missing"]);
        assert!(
            !plan
                .with_accepted(|code| code == Code::OnlyReplicaMissing)
                .is_blocked()
        );
    }

    /// Returns the plan for a replica with this leader epoch. The source has epoch 4.
    fn plan_for_epoch(last_leader_epoch: i32, topic_id: &str) -> PreparePlan {
        plan(BROKER, &[dir_with_epoch(last_leader_epoch, topic_id)])
    }

    fn dir_with_epoch(epoch: i32, topic_id: &str) -> LogDir {
        let metadata = format!("version: 0\ntopic_id: {topic_id}");
        let mut directory = with_replica(formatted_dir("/d"), "audit-0", Some(&metadata));
        directory.replicas[0].last_leader_epoch = Some(LeaderEpoch(epoch));
        directory
    }

    #[test]
    fn later_leader_epoch_blocks_as_stale_source() {
        assert!(!plan_for_epoch(4, AUDIT_ID).is_blocked());

        let plan = plan_for_epoch(5, AUDIT_ID);
        assert_eq!(codes(&plan, Severity::Blocker), ["source-out-of-date"]);
        assert!(
            !plan
                .with_accepted(|code| code == Code::SourceOutOfDate)
                .is_blocked()
        );
    }

    #[test]
    fn leader_epoch_is_not_checked_while_broker_runs() {
        let running = LogDir {
            in_use: true,
            ..dir_with_epoch(5, AUDIT_ID)
        };
        assert_eq!(
            codes(&plan(BROKER, &[running]), Severity::Blocker),
            ["broker-running"]
        );
    }

    #[test]
    fn leader_epoch_is_not_checked_for_another_topic_id() {
        let plan = plan_for_epoch(5, "AAECAwQFBgcICQoLDA0ODw");

        assert_eq!(codes(&plan, Severity::Blocker), ["topic-id-differs"]);
        assert!(plan.with_accepted(|_| true).is_blocked());
    }
}
