//! Partition checks: a table of rules for inconsistent assignments and states.

use kraft_bridge_protocol::NodeId;

use super::findings::{Findings, short_list};
use super::remaining_topics;
use crate::finding::Severity;
use crate::legacy::paths::topic_path;
use crate::legacy::{LegacyCluster, Partition};

/// A condition on a partition, and the finding that it produces.
struct Rule {
    severity: Severity,
    code: &'static str,
    problem: &'static str,
    action: &'static str,
    applies: fn(&Partition) -> bool,
}

/// Each rule produces at most one finding per topic, since a topic's partitions tend to share problems.
const RULES: [Rule; 12] = [
    Rule {
        severity: Severity::Blocker,
        code: "partition-without-replicas",
        problem: "no replicas are assigned",
        action: "assign the brokers that have the partition's directory, or any brokers if none has it. \
             Deleting the topic instead would delete the messages of all its partitions",
        applies: |partition| partition.replicas.is_empty() && partition.state.is_none(),
    },
    Rule {
        severity: Severity::Blocker,
        code: "duplicate-replica",
        problem: "a broker appears twice in the assignment",
        action: "fix the assignment with kafka-reassign-partitions.sh",
        applies: |partition| has_duplicates(&partition.replicas),
    },
    Rule {
        severity: Severity::Blocker,
        code: "negative-broker-id",
        problem: "a broker id is negative",
        action: "fix the assignment with kafka-reassign-partitions.sh",
        applies: |partition| {
            let isr = partition.state.iter().flat_map(|state| &state.isr);
            partition.replicas.iter().chain(isr).any(|id| id.0 < 0)
        },
    },
    Rule {
        severity: Severity::Blocker,
        code: "state-without-assignment",
        problem: "a state znode exists, but the partition is not in the topic's assignment",
        action: "brokers may have messages for these partitions, which would become stray partitions; restore \
             the assignment in the topic's znode, or delete the partitions' znodes if no broker has a \
             directory for them",
        applies: |partition| partition.replicas.is_empty() && partition.state.is_some(),
    },
    Rule {
        severity: Severity::Warning,
        code: "isr-outside-replicas",
        problem: "the ISR contains a broker that is not a replica",
        action: "migrated without that broker in the ISR",
        applies: |partition| {
            let isr = partition.state.iter().flat_map(|state| &state.isr);
            !partition.replicas.is_empty() && !is_subset(isr, &partition.replicas)
        },
    },
    Rule {
        severity: Severity::Warning,
        code: "isr-empty",
        problem: "no replica is in sync",
        action: "migrated unchanged; the partition stays offline until an unclean leader election, which may \
             lose its latest messages. Kafka runs one automatically if unclean.leader.election.enable is \
             true; otherwise use kafka-leader-election.sh",
        applies: |partition| !partition.replicas.is_empty() && partition.in_sync().next().is_none(),
    },
    Rule {
        severity: Severity::Info,
        code: "isr-empty-of-one",
        problem: "the ISR is empty, and there is only one replica",
        action: "migrated with that replica in the ISR; no messages are lost",
        applies: Partition::has_single_replica_and_empty_isr,
    },
    Rule {
        severity: Severity::Warning,
        code: "leader-not-in-isr",
        problem: "the leader is not in the ISR",
        action: "migrated without a leader; an ISR member will be elected, and messages that only the old \
             leader has will be lost",
        applies: |partition| {
            let leader = partition.state.as_ref().and_then(|state| state.leader);
            partition.in_sync().next().is_some()
                && leader.is_some_and(|leader| !partition.in_sync().any(|id| id == leader))
        },
    },
    Rule {
        severity: Severity::Warning,
        code: "partition-without-state",
        problem: "no leader was ever elected",
        action: "migrated with all replicas in the ISR and leader epoch 0; if the partition had messages, its \
             state znode was lost and should be restored",
        applies: |partition| !partition.replicas.is_empty() && partition.state.is_none(),
    },
    Rule {
        severity: Severity::Warning,
        code: "reassignment-outside-replicas",
        problem: "a reassignment adds or removes a broker that is not a replica",
        action: "migrated unchanged; if it does not complete, cancel it with kafka-reassign-partitions.sh \
             --cancel",
        applies: |partition| {
            partition.reassignment.as_ref().is_some_and(|reassigned| {
                let moved = reassigned.adding.iter().chain(&reassigned.removing);
                !is_subset(moved, &partition.replicas)
            })
        },
    },
    Rule {
        severity: Severity::Info,
        code: "reassignment-under-way",
        problem: "a reassignment is in progress",
        action: "migrated; it resumes when the brokers have restarted",
        applies: |partition| {
            let reassigned = partition.reassignment.as_ref();
            reassigned.is_some_and(|r| !r.adding.is_empty() || !r.removing.is_empty())
        },
    },
    Rule {
        severity: Severity::Info,
        code: "partition-recovering",
        problem: "the leader is still recovering from an unclean election",
        action: "migrated; the next leader completes the recovery",
        applies: |partition| partition.state.as_ref().is_some_and(|state| state.recovering),
    },
];

pub(super) fn check(cluster: &LegacyCluster, findings: &mut Findings) {
    for (name, topic) in remaining_topics(cluster) {
        // If the topic znode could not be decoded, its assignment is unknown and it already has a blocker.
        if !topic.has_replicas() && findings.is_unknown(&topic_path(name)) {
            continue;
        }
        for rule in &RULES {
            let mut found = topic
                .partitions
                .iter()
                .filter(|(_, partition)| (rule.applies)(partition))
                .peekable();
            let Some((_, first)) = found.peek() else {
                continue;
            };
            let details = describe(first);
            let ids: Vec<_> = found.map(|(id, _)| id).collect();
            let noun = if ids.len() == 1 { "partition" } else { "partitions" };
            findings.add(
                rule.severity,
                rule.code,
                topic_path(name),
                format!("{noun} {}: {} ({details})", short_list(&ids), rule.problem),
                rule.action,
            );
        }
    }
}

/// Formats a partition's replicas and state for a finding.
fn describe(partition: &Partition) -> String {
    let ids = |ids: &[NodeId]| {
        let ids: Vec<String> = ids.iter().map(NodeId::to_string).collect();
        format!("[{}]", ids.join(","))
    };
    let mut text = format!("replicas {}", ids(&partition.replicas));
    if let Some(reassigned) = &partition.reassignment {
        text += &format!(
            ", adding {}, removing {}",
            ids(&reassigned.adding),
            ids(&reassigned.removing)
        );
    }
    if let Some(state) = &partition.state {
        let leader = state
            .leader
            .map_or_else(|| "none".to_owned(), |id| id.to_string());
        text += &format!(", leader {leader}, ISR {}", ids(&state.isr));
    }
    text
}

fn has_duplicates(ids: &[NodeId]) -> bool {
    ids.iter()
        .enumerate()
        .any(|(index, id)| ids[..index].contains(id))
}

fn is_subset<'a>(mut ids: impl Iterator<Item = &'a NodeId>, superset: &[NodeId]) -> bool {
    ids.all(|id| superset.contains(id))
}
