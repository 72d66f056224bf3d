//! Partition checks: a table of rules for inconsistent assignments and states.

use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;

use super::findings::Findings;
use super::remaining_topics;
use crate::finding::Code;
use crate::legacy::paths::topic_path;
use crate::legacy::{LegacyCluster, Partition};

/// A condition on a partition, and the finding that it produces.
struct Rule {
    code: Code,
    applies: fn(&Partition) -> bool,
}

/// Each rule produces at most one finding per topic, since a topic's partitions tend to share problems.
const RULES: [Rule; 12] = [
    Rule {
        code: Code::PartitionWithoutReplicas,
        applies: |partition| partition.replicas.is_empty() && partition.state.is_none(),
    },
    Rule {
        code: Code::DuplicateReplica,
        applies: |partition| has_duplicates(&partition.replicas),
    },
    Rule {
        code: Code::NegativeBrokerId,
        applies: |partition| {
            let isr = partition.state.iter().flat_map(|state| &state.isr);
            partition.replicas.iter().chain(isr).any(|id| id.0 < 0)
        },
    },
    Rule {
        code: Code::StateWithoutAssignment,
        applies: |partition| partition.replicas.is_empty() && partition.state.is_some(),
    },
    Rule {
        code: Code::IsrOutsideReplicas,
        applies: |partition| {
            let isr = partition.state.iter().flat_map(|state| &state.isr);
            !partition.replicas.is_empty() && !is_subset(isr, &partition.replicas)
        },
    },
    Rule {
        code: Code::IsrEmpty,
        applies: |partition| !partition.replicas.is_empty() && partition.in_sync().next().is_none(),
    },
    Rule {
        code: Code::EmptyIsrSingleReplica,
        applies: Partition::has_single_replica_and_empty_isr,
    },
    Rule {
        code: Code::LeaderNotInIsr,
        applies: |partition| {
            let leader = partition.state.as_ref().and_then(|state| state.leader);
            partition.in_sync().next().is_some()
                && leader.is_some_and(|leader| !partition.in_sync().any(|id| id == leader))
        },
    },
    Rule {
        code: Code::PartitionWithoutState,
        applies: |partition| !partition.replicas.is_empty() && partition.state.is_none(),
    },
    Rule {
        code: Code::ReassignmentOutsideReplicas,
        applies: |partition| {
            partition.reassignment.as_ref().is_some_and(|reassigned| {
                let moved = reassigned.adding.iter().chain(&reassigned.removing);
                !is_subset(moved, &partition.replicas)
            })
        },
    },
    Rule {
        code: Code::ReassignmentInProgress,
        applies: |partition| {
            let reassigned = partition.reassignment.as_ref();
            reassigned.is_some_and(|r| !r.adding.is_empty() || !r.removing.is_empty())
        },
    },
    Rule {
        code: Code::PartitionRecovering,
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
            let problem = format!(
                "{noun} {}: {} ({details})",
                short_list(&ids),
                rule.code.info().summary
            );
            findings.add(rule.code, topic_path(name), problem);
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
