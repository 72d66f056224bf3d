//! Replicas: each gets its topic's id, and what is there is compared with what the source says.
//!
//! `partition.metadata` is two lines, in this order, without a newline at the end:
//!
//! ```text
//! version: 0
//! topic_id: Yk3vWq1xTLa0hM6tPz8sCg
//! ```
//!
//! Source: KIP-516.

use std::collections::BTreeMap;
use std::path::Path;

use kraft_bridge_protocol::{PartitionId, Uuid};
use kraft_bridge_raft::storage::file_names::PARTITION_METADATA;

use super::committed::{NOT_IN_SOURCE, TRUNCATED};
use super::epochs::{self, OUT_OF_DATE};
use super::strays::Restorations;
use super::{Findings, leftovers};
use crate::broker_dir::Expected;
use crate::broker_dir::expected::{ExpectedTopic, Sync};
use crate::broker_dir::replica_name::Form;
use crate::broker_dir::scan::{LogDir, Replica};
use crate::broker_dir::step::Step;

/// A replica is missing although the cluster relies on it.
const REPLICA_MISSING: &str = "replica-in-sync-missing";
const ONLY_REPLICA_MISSING: &str = "only-replica-missing";
/// The kinds of blockers that an operator may accept.
pub(super) const ACCEPTABLE: [&str; 5] = [
    REPLICA_MISSING,
    ONLY_REPLICA_MISSING,
    OUT_OF_DATE,
    TRUNCATED,
    NOT_IN_SOURCE,
];

/// Fix for a `partition.metadata` with another id than the topic has in the source.
const OTHER_ID_ACTION: &str = "first make sure that the source was read after the last stop. If the topic served these \
    messages until then, and its other replicas have the same id in this file, ZooKeeper lost or replaced the id (tools older \
    than Kafka 2.8 cause that): remove this partition.metadata file on every broker and run this again, which keeps the \
    messages. Only if the topic was deleted and created again, and these messages are older than that, move the replica's \
    directory out of the log directory";

/// Writes the missing ids of one directory's replicas, and sets misleading leader epochs aside.
pub(super) fn steps(
    expected: &Expected,
    directory: &LogDir,
    restorations: &Restorations<'_>,
    findings: &mut Findings,
) -> Vec<Step> {
    let mut steps = Vec::new();
    for replica in served(directory) {
        let name = &replica.name;
        if name.form == Form::Current && restorations.contains(&name.topic, name.partition) {
            continue;
        }
        let path = directory.path.join(&replica.directory);
        let Some(topic) = topic_of(expected, replica, &path, findings) else {
            continue;
        };
        if needs_id(topic, replica, &path, findings) {
            let file = format!("{}/{PARTITION_METADATA}", replica.directory);
            steps.push(Step::write(file, None, partition_metadata(topic.id)));
        }
        steps.extend(epochs::step(directory, replica));
        steps.extend(leftovers::untrimmed_indexes(directory, replica));
    }
    steps
}

/// Returns the replicas that are neither deleted nor stray.
fn served(directory: &LogDir) -> impl Iterator<Item = &Replica> {
    let replicas = directory.replicas.iter();
    replicas.filter(|replica| matches!(replica.name.form, Form::Current | Form::Future))
}

/// The topic that the replica is of, if Kafka will see it so; else the replica becomes a stray.
fn topic_of<'a>(
    expected: &'a Expected,
    replica: &Replica,
    path: &Path,
    findings: &mut Findings,
) -> Option<&'a ExpectedTopic> {
    let name = &replica.name;
    let mut stray = |code, problem: String| {
        let action = "Kafka will rename the directory to …-stray and not serve it. If this broker served the partition until \
                      it stopped, the source is wrong or out of date: do not start the broker. Otherwise the directory is \
                      a leftover; remove it after the migration is verified";
        findings.warning(path, code, problem, action);
        None
    };
    if expected.pending_deletions.contains(&name.topic) {
        return stray(
            "topic-pending-deletion",
            format!("topic {} was being deleted", name.topic),
        );
    }
    let Some(topic) = expected.topics.get(&name.topic) else {
        return stray(
            "topic-unknown",
            format!("the new cluster has no topic {}", name.topic),
        );
    };
    if !topic.replicas.contains_key(&name.partition) {
        let problem = format!(
            "this broker is no replica of partition {} in the source",
            name.partition
        );
        return stray("not-a-replica", problem);
    }
    Some(topic)
}

/// Compares each replica's leader epoch with the source.
pub(super) fn check_source(
    expected: &Expected,
    directories: &[LogDir],
    has_metadata_log: bool,
    findings: &mut Findings,
) {
    // While the broker runs, leaders may have changed since the source was read.
    for directory in directories.iter().filter(|directory| !directory.in_use) {
        for replica in served(directory) {
            let metadata = replica.metadata.as_ref();
            if let Some(topic) = expected.topics.get(&replica.name.topic)
                && metadata.is_none_or(|content| topic_id(content) == Ok(topic.id))
            {
                let path = directory.path.join(&replica.directory);
                epochs::check_source(topic, replica, &path, has_metadata_log, findings);
            }
        }
    }
}

/// Whether the replica has no id yet. One that is there is never changed.
fn needs_id(topic: &ExpectedTopic, replica: &Replica, path: &Path, findings: &mut Findings) -> bool {
    let Some(content) = &replica.metadata else {
        return true;
    };
    let path = path.join(PARTITION_METADATA);
    match topic_id(content) {
        Err(problem) => findings.blocker(
            &path,
            "partition-metadata-malformed",
            problem,
            "Kafka would take the whole log directory for failed: remove the file, then run this again",
        ),
        Ok(id) if id == topic.id => {}
        Ok(id) if topic.derived => findings.blocker(
            &path,
            "topic-id-without-source",
            format!(
                "the file says {id}, the source has no id for the topic, so it gets {}",
                topic.id
            ),
            OTHER_ID_ACTION,
        ),
        Ok(id) => findings.blocker(
            &path,
            "topic-id-differs",
            format!("the file says {id}, the topic is {}", topic.id),
            OTHER_ID_ACTION,
        ),
    }
    false
}

/// The file's content for a topic.
pub(super) fn partition_metadata(topic_id: Uuid) -> String {
    format!("version: 0\ntopic_id: {topic_id}")
}

/// The id in a file's content, or what is wrong with it.
pub(super) fn topic_id(content: &[u8]) -> Result<Uuid, String> {
    let text = std::str::from_utf8(content).map_err(|error| error.to_string())?;
    let mut lines = text.lines();
    let mut value = |key: &str| {
        let value = lines
            .next()
            .and_then(|line| line.strip_prefix(key)?.strip_prefix(':'));
        value
            .filter(|value| value.starts_with(char::is_whitespace))
            .map(str::trim)
            .ok_or_else(|| format!("the line with {key} is missing"))
    };
    let version = value("version")?;
    if version.parse::<u16>().is_err() {
        return Err(format!("version {version} is no number"));
    }
    let id: Uuid = value("topic_id")?
        .parse()
        .map_err(|error| format!("topic_id: {error}"))?;
    if id == Uuid::ZERO {
        return Err("the topic id is zero".to_owned());
    }
    Ok(id)
}

/// Compares all directories together with what the broker should hold.
pub(super) fn compare(
    expected: &Expected,
    directories: &[LogDir],
    restorations: &Restorations<'_>,
    findings: &mut Findings,
) {
    let mut found: BTreeMap<(&str, PartitionId), &LogDir> = BTreeMap::new();
    for directory in directories {
        for replica in &directory.replicas {
            let key = (replica.name.topic.as_str(), replica.name.partition);
            if replica.name.form == Form::Current
                && let Some(other) = found.insert(key, directory)
            {
                findings.blocker(
                    &directory.path.join(&replica.directory),
                    "replica-twice",
                    format!("the replica is in {} too", other.path.display()),
                    "Kafka does not start with both. Keep the one that the broker served last, which has the newest segment \
                     files and need not be the larger one; move the other out of its log directory",
                );
            }
        }
    }
    for (name, topic) in &expected.topics {
        for (partition, replica) in &topic.replicas {
            if !found.contains_key(&(name.as_str(), *partition)) && !restorations.contains(name, *partition) {
                missing(&format!("{name}-{partition}"), replica.sync, findings);
            }
        }
    }
}

/// A replica that was in sync may lead as soon as its broker is back. Empty, it would make the others empty too.
fn missing(replica: &str, sync: Sync, findings: &mut Findings) {
    let path = Path::new(replica);
    match sync {
        Sync::Behind => findings.info(
            path,
            "replica-missing",
            "the replica is in none of the log directories; it was not in sync",
            "the broker will fetch it from the partition's leader",
        ),
        Sync::Only => findings.blocker(
            path,
            ONLY_REPLICA_MISSING,
            "the replica is in none of the log directories, and no other broker has one: the partition would be empty",
            "check that log.dirs lists every old directory, that each disk is mounted, and that the replica was not moved \
             away or renamed. Only if it is lost, use --accept only-replica-missing: the partition then starts empty",
        ),
        Sync::Whole => findings.blocker(
            path,
            REPLICA_MISSING,
            "the replica is in none of the log directories although it was in sync: elected leader, it would be \
             empty, and the others would throw their messages away to match it",
            "check that log.dirs lists every old directory, that each disk is mounted, and that the replica was not moved \
             away or renamed. Only if it is lost, use --accept replica-in-sync-missing, and do not start this broker \
             before the partition has another leader, and neither Isr nor Elr names this one (the runbook says how)",
        ),
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_migration::finding::Severity;
    use kraft_bridge_protocol::LeaderEpoch;

    use super::*;
    use crate::broker_dir::Plan;
    use crate::broker_dir::testing::{
        AUDIT_ID, BROKER, codes, expected, identified, plan, replica, topic, with_replica,
    };

    fn plan_for(replica: &str, metadata: Option<&str>) -> Plan {
        plan(BROKER, &[with_replica(identified("/d"), replica, metadata)])
    }

    #[test]
    fn a_replica_without_an_id_gets_its_topics() {
        for directory in ["audit-0", "audit-0.0123456789abcdef0123456789abcdef-future"] {
            let plan = plan_for(directory, None);

            assert_eq!(
                plan.directories[0].steps,
                [Step::write(
                    format!("{directory}/partition.metadata"),
                    None,
                    "version: 0\ntopic_id: Yk3vWq1xTLa0hM6tPz8sCg"
                )]
            );
        }
    }

    #[test]
    fn a_right_id_is_left_alone_with_or_without_a_newline() {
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
    fn another_id_blocks_and_is_not_changed() {
        let plan = plan_for("audit-0", Some("version: 0\ntopic_id: AAECAwQFBgcICQoLDA0ODw"));

        assert_eq!(codes(&plan, Severity::Blocker), ["topic-id-differs"]);
        assert!(plan.is_empty());
    }

    #[test]
    fn an_id_that_the_source_has_lost_blocks_with_another_remedy() {
        let mut expected = expected();
        expected.topics.insert("old".to_owned(), topic(AUDIT_ID, true));
        let metadata = "version: 0\ntopic_id: AAECAwQFBgcICQoLDA0ODw";
        let directory = with_replica(identified("/d"), "old-0", Some(metadata));

        let plan = Plan::of(&expected, BROKER, &[directory]);

        assert_eq!(codes(&plan, Severity::Blocker), ["topic-id-without-source"]);
    }

    #[test]
    fn what_kafka_cannot_read_as_an_id_blocks() {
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
                ["partition-metadata-malformed"],
                "{content:?}"
            );
        }
    }

    #[test]
    fn replicas_that_kafka_will_not_know_are_named_and_left_alone() {
        for (directory, code) in [
            ("doomed-0", "topic-pending-deletion"),
            ("nobody-0", "topic-unknown"),
            ("audit-7", "not-a-replica"),
        ] {
            let plan = plan_for(directory, None);

            assert_eq!(codes(&plan, Severity::Warning), [code, "unclean-stop"]);
            assert!(plan.is_empty());
        }
    }

    #[test]
    fn deleted_replicas_are_normal_and_strays_are_told() {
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
    fn one_replica_in_two_directories_blocks_but_its_future_copy_does_not() {
        let future = "audit-0.0123456789abcdef0123456789abcdef-future";
        let with = |second| {
            plan(
                BROKER,
                &[
                    with_replica(identified("/a"), "audit-0", None),
                    with_replica(identified("/b"), second, None),
                ],
            )
        };

        assert_eq!(codes(&with("audit-0"), Severity::Blocker), ["replica-twice"]);
        assert!(!with(future).is_blocked());
    }

    #[test]
    fn a_missing_replica_matters_as_much_as_the_cluster_trusts_it() {
        let mut expected = expected();
        let audit = expected.topics.get_mut("audit").unwrap();
        audit.replicas.insert(PartitionId(1), replica(Sync::Whole));

        let plan = Plan::of(&expected, BROKER, &[identified("/d")]);
        assert_eq!(codes(&plan, Severity::Blocker), ["replica-in-sync-missing"]);
        assert_eq!(codes(&plan, Severity::Info), ["replica-missing"]);

        let plan = plan.accepting(|code| code == REPLICA_MISSING);
        assert_eq!(codes(&plan, Severity::Warning), ["replica-in-sync-missing"]);

        let audit = expected.topics.get_mut("audit").unwrap();
        audit.replicas.insert(PartitionId(1), replica(Sync::Only));
        let plan = Plan::of(&expected, BROKER, &[identified("/d")]);
        assert_eq!(codes(&plan, Severity::Blocker), ["only-replica-missing"]);
        assert!(!plan.accepting(|code| code == ONLY_REPLICA_MISSING).is_blocked());
    }

    /// The partition was last led in epoch 4, says the source.
    fn plan_for_epoch(last_leader_epoch: i32, topic_id: &str) -> Plan {
        plan(BROKER, &[led_in(last_leader_epoch, topic_id)])
    }

    fn led_in(epoch: i32, topic_id: &str) -> LogDir {
        let metadata = format!("version: 0\ntopic_id: {topic_id}");
        let mut directory = with_replica(identified("/d"), "audit-0", Some(&metadata));
        directory.replicas[0].last_leader_epoch = Some(LeaderEpoch(epoch));
        directory
    }

    #[test]
    fn a_replica_that_had_a_later_leader_shows_that_the_source_is_out_of_date() {
        assert!(!plan_for_epoch(4, AUDIT_ID).is_blocked());

        let plan = plan_for_epoch(5, AUDIT_ID);
        assert_eq!(codes(&plan, Severity::Blocker), ["source-out-of-date"]);
        assert!(!plan.accepting(|code| code == OUT_OF_DATE).is_blocked());
    }

    #[test]
    fn a_broker_that_runs_may_have_had_another_leader_since_the_source_was_read() {
        let running = LogDir {
            in_use: true,
            ..led_in(5, AUDIT_ID)
        };
        assert_eq!(
            codes(&plan(BROKER, &[running]), Severity::Blocker),
            ["broker-running"]
        );
    }

    #[test]
    fn the_leaders_of_another_topic_of_that_name_say_nothing_of_the_source() {
        let plan = plan_for_epoch(5, "AAECAwQFBgcICQoLDA0ODw");

        assert_eq!(codes(&plan, Severity::Blocker), ["topic-id-differs"]);
        assert!(plan.accepting(|_| true).is_blocked());
    }
}
