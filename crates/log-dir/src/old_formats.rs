//! Warnings about records in old formats that a newer Kafka handles differently. One finding per topic and
//! problem.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::old_batches::has_old_batch;
use super::readers::read_all;
use super::replica_name::ReplicaKind;
use super::scan::{LogDir, ReplicaDir};
use super::{OFFSETS_TOPIC, Segments};

/// The broker config that is the default for `cleanup.policy`.
pub const LOG_CLEANUP_POLICY: &str = "log.cleanup.policy";

/// Tests a replica for a problem, given its topic's `cleanup.policy`.
type Rule = fn(&Segments, &str) -> bool;

const RULES: [(Code, Rule); 3] = [
    (Code::OldFormatCompacted, |log, policy| {
        policy.contains("compact") && log.has_old_format
    }),
    (Code::OldFormatRetention, |log, policy| {
        policy.contains("delete") && log.is_active_untimed
    }),
    (Code::OldFormatTimeSearch, |log, _| log.has_untimed),
];

/// Returns the warnings for the replicas of migrated topics.
///
/// `static_policy` is `log.cleanup.policy` in the configuration file of broker `node`.
pub fn findings(
    cluster: &LegacyCluster,
    node: NodeId,
    static_policy: Option<&str>,
    directories: &[LogDir],
) -> Vec<Finding> {
    let mut topics: BTreeMap<&str, Vec<&ReplicaDir>> = BTreeMap::new();
    for replica in directories.iter().flat_map(|directory| &directory.replicas) {
        if replica.name.kind == ReplicaKind::Current && cluster.live_topic(&replica.name.topic).is_some() {
            topics.entry(&replica.name.topic).or_default().push(replica);
        }
    }
    let mut findings = Vec::new();
    for (topic, replicas) in &topics {
        let policy = cleanup_policy(cluster, node, topic).or(static_policy);
        for (code, applies) in RULES {
            let affected = replicas
                .iter()
                .filter(|replica| applies(&replica.segments, policy.unwrap_or("delete")));
            findings.extend(warning(topic, affected, code, code.info().summary));
        }
        findings.extend(expiring_offsets(topic, replicas));
    }
    findings
}

/// Like [`findings`], if Kafka 4 will run before a possible rollback, which does not undo the work of its log cleaner.
/// `old-format-compacted` is then a blocker, from every batch header of the compacted topics.
///
/// # Errors
///
/// [`FileError`] if a replica of such a topic cannot be read completely.
pub fn strict_findings(
    cluster: &LegacyCluster,
    node: NodeId,
    static_policy: Option<&str>,
    directories: &mut [LogDir],
) -> Result<Vec<Finding>, FileError> {
    let paths = Vec::from_iter(directories.iter().map(|directory| directory.path.clone()));
    let replicas = directories
        .iter_mut()
        .flat_map(|directory| &mut directory.replicas);
    let undecided = replicas.filter(|replica| {
        let policy = cleanup_policy(cluster, node, &replica.name.topic).or(static_policy);
        policy.is_some_and(|policy| policy.contains("compact"))
            && replica.name.kind == ReplicaKind::Current
            && !replica.segments.has_old_format
    });
    read_all(Vec::from_iter(undecided), |replica| {
        has_old_batch(&paths, &replica.directory).map(|is_found| replica.segments.has_old_format = is_found)
    })?;
    let mut findings = findings(cluster, node, static_policy, directories);
    for finding in findings
        .iter_mut()
        .filter(|finding| finding.code == Code::OldFormatCompacted)
    {
        finding.severity = Severity::Blocker;
        finding.impact =
            "once the log cleaner of Kafka 4 has rewritten them, a new or replaced replica stays empty, \
                          even after a rollback"
                .into();
        finding.fix = format!(
            "to start Kafka 4 only after the point of no return, run `kraft-bridge plan --refresh PLAN \
             --upgrade-after-finalize`. In either order: {}",
            finding.fix
        )
        .into();
    }
    Ok(findings)
}

/// Returns the topic's effective `cleanup.policy`, if ZooKeeper determines it.
fn cleanup_policy<'a>(cluster: &'a LegacyCluster, node: NodeId, topic: &str) -> Option<&'a str> {
    let configs = cluster.topic_configs.get(topic);
    configs
        .and_then(|configs| configs.get("cleanup.policy"))
        .map(String::as_str)
        .or((topic == OFFSETS_TOPIC).then_some("compact"))
        .or_else(|| cluster.broker_config(node, LOG_CLEANUP_POLICY))
}

fn expiring_offsets(topic: &str, replicas: &[&ReplicaDir]) -> Option<Finding> {
    const GROUPS_SHOWN: usize = 20;
    let expiries = || replicas.iter().flat_map(|replica| &replica.expiring_groups);
    let Timestamp(earliest) = expiries().map(|(_, time)| *time).min()?;
    let earliest = jiff::Timestamp::from_millisecond(earliest).unwrap_or(jiff::Timestamp::MAX);
    let groups: BTreeSet<&String> = expiries().map(|(group, _)| group).collect();
    let mut shown: Vec<String> = groups
        .iter()
        .take(GROUPS_SHOWN)
        .map(|group| format!("{group:?}"))
        .collect();
    if groups.len() > GROUPS_SHOWN {
        shown.push(format!("and {} more", groups.len() - GROUPS_SHOWN));
    }
    warning(
        topic,
        replicas
            .iter()
            .filter(|replica| !replica.expiring_groups.is_empty()),
        Code::OffsetsWithFixedExpiry,
        &format!(
            "offsets committed in the format of Kafka 2.0 or older expire from {earliest} on (groups: {})",
            shown.join(", ")
        ),
    )
}

/// Returns a warning that names the `affected` partitions; `None` if there are none.
fn warning<'a>(
    topic: &str,
    affected: impl Iterator<Item = &'a &'a ReplicaDir>,
    code: Code,
    problem: &str,
) -> Option<Finding> {
    let partitions: BTreeSet<_> = affected.map(|replica| replica.name.partition).collect();
    let names: Vec<String> = partitions.iter().map(|id| format!("{topic}-{id}")).collect();
    (!names.is_empty()).then(|| {
        code.at(names.join(", "), problem)
            .with_severity(Severity::Warning)
    })
}

#[cfg(test)]
mod tests {
    use kraft_bridge_migration::legacy::{ConfigMap, Partition, Topic};
    use kraft_bridge_protocol::PartitionId;

    use super::*;
    use crate::SegmentSamples;
    use crate::testing::{BROKER, batch, batch_with, log_dir, scanned, with_replica, write_segment};

    fn cluster(topic: &str, policies: [Option<&str>; 2]) -> LegacyCluster {
        let configs = |key: &str, policy: Option<&str>| -> ConfigMap {
            policy
                .map(|policy| (key.to_owned(), policy.to_owned()))
                .into_iter()
                .collect()
        };
        let partition = Partition {
            replicas: [BROKER.id].into_iter().collect(),
            ..Partition::default()
        };
        let assigned = Topic {
            partitions: [(PartitionId(0), partition)].into_iter().collect(),
            ..Topic::default()
        };
        LegacyCluster {
            topics: [(topic.to_owned(), assigned)].into(),
            topic_configs: [(topic.to_owned(), configs("cleanup.policy", policies[0]))].into(),
            broker_configs: [(None, configs(LOG_CLEANUP_POLICY, policies[1]))].into(),
            ..LegacyCluster::default()
        }
    }

    /// Returns the codes for a v0 replica, with these policies of the topic, the cluster and the
    /// configuration file.
    fn codes(topic: &str, policies: [Option<&str>; 3]) -> Vec<&'static str> {
        let cluster = cluster(topic, [policies[0], policies[1]]);
        let mut directory = with_replica(log_dir("/d"), &format!("{topic}-0"), None);
        directory.replicas[0].segments.has_old_format = true;
        directory.replicas[0].segments.is_active_untimed = true;
        let findings = findings(&cluster, BROKER.id, policies[2], &[directory]);
        findings.iter().map(|finding| finding.code.name()).collect()
    }

    #[test]
    fn old_batch_beyond_the_sample_blocks_a_compacted_topic() {
        for (magic, policy, expected) in [(1, "compact", 1), (1, "delete", 0), (2, "compact", 0)] {
            let dir = tempfile::tempdir().unwrap();
            let log = [
                batch_with(2, 0, b"key", &vec![0; 70_000]),
                batch(magic, 1),
                batch(2, 2),
            ];
            write_segment(dir.path(), 0, &log.concat());
            let (cluster, mut directories) = (cluster("audit", [Some(policy), None]), [scanned(dir.path())]);
            SegmentSamples::default().inspect(&mut directories).unwrap();
            assert_eq!(findings(&cluster, BROKER.id, None, &directories), []);

            let findings = strict_findings(&cluster, BROKER.id, None, &mut directories).unwrap();

            assert_eq!(findings.len(), expected);
            for finding in findings {
                assert_eq!(
                    (finding.code, finding.severity),
                    (Code::OldFormatCompacted, Severity::Blocker)
                );
                assert!(finding.fix.contains("--upgrade-after-finalize"));
            }
        }
    }

    #[test]
    fn effective_cleanup_policy_selects_the_warnings() {
        let (compact, delete) = (Some("compact"), Some("delete"));
        let (compacted, retention) = ("old-format-compacted", "old-format-retention");

        assert_eq!(codes("t", [None, None, None]), [retention]);
        assert_eq!(codes("t", [None, None, compact]), [compacted]);
        assert_eq!(codes("t", [None, compact, delete]), [compacted]);
        assert_eq!(codes("t", [delete, compact, compact]), [retention]);
        assert_eq!(
            codes("t", [Some("compact,delete"), None, None]),
            [compacted, retention]
        );
        assert_eq!(codes(OFFSETS_TOPIC, [None, None, None]), [compacted]);
    }
}
