//! Partition checks: a table of rules for inconsistent assignments and states.

use itertools::Itertools;
use kraft_bridge_diagnostics::Code;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;

use super::findings::Findings;
use super::remaining_topics;
use crate::legacy::paths::topic_path;
use crate::legacy::{LegacyCluster, Partition};

/// The code of a finding, and the condition on a partition that produces it.
type Rule = (Code, fn(&Partition) -> bool);

/// Each rule produces at most one finding per topic, since a topic's partitions tend to share problems.
const RULES: [Rule; 12] = [
    (Code::PartitionWithoutReplicas, |partition| {
        partition.replicas.is_empty() && partition.state.is_none()
    }),
    (Code::DuplicateReplica, |partition| {
        has_duplicates(&partition.replicas)
    }),
    (Code::NegativeBrokerId, |partition| {
        let isr = partition.state.iter().flat_map(|state| &state.isr);
        partition.replicas.iter().chain(isr).any(|id| id.0 < 0)
    }),
    (Code::StateWithoutAssignment, |partition| {
        partition.replicas.is_empty() && partition.state.is_some()
    }),
    (Code::IsrOutsideReplicas, |partition| {
        let isr = partition.state.iter().flat_map(|state| &state.isr);
        !partition.replicas.is_empty() && !is_subset(isr, &partition.replicas)
    }),
    (Code::IsrEmpty, |partition| {
        !partition.replicas.is_empty() && partition.in_sync().next().is_none()
    }),
    (
        Code::EmptyIsrSingleReplica,
        Partition::has_single_replica_and_empty_isr,
    ),
    (Code::LeaderNotInIsr, |partition| {
        let leader = partition.state.as_ref().and_then(|state| state.leader);
        partition.in_sync().next().is_some()
            && leader.is_some_and(|leader| !partition.in_sync().any(|id| id == leader))
    }),
    (Code::PartitionWithoutState, |partition| {
        !partition.replicas.is_empty() && partition.state.is_none()
    }),
    (Code::ReassignmentOutsideReplicas, |partition| {
        partition.reassignment.as_ref().is_some_and(|reassigned| {
            let moved = reassigned.adding.iter().chain(&reassigned.removing);
            !is_subset(moved, &partition.replicas)
        })
    }),
    (Code::ReassignmentInProgress, |partition| {
        let reassigned = partition.reassignment.as_ref();
        reassigned.is_some_and(|r| !r.adding.is_empty() || !r.removing.is_empty())
    }),
    (Code::PartitionRecovering, |partition| {
        partition.state.as_ref().is_some_and(|state| state.recovering)
    }),
];

pub(super) fn check(cluster: &LegacyCluster, findings: &mut Findings) {
    for (name, topic) in remaining_topics(cluster) {
        // If the topic znode could not be decoded, its assignment is unknown and it already has a blocker.
        if !topic.has_replicas() && findings.is_unknown(&topic_path(name)) {
            continue;
        }
        let partitions = topic.partitions.to_slice();
        for (code, applies) in RULES {
            let mut found = partitions
                .iter()
                .filter(|(_, partition)| applies(partition))
                .peekable();
            let Some((_, first)) = found.peek() else {
                continue;
            };
            let details = describe(first);
            let ids: Vec<_> = found.map(|(id, _)| id).collect();
            let noun = if ids.len() == 1 { "partition" } else { "partitions" };
            let problem = format!("{noun} {}: {} ({details})", short_list(&ids), code.info().summary);
            findings.add(code, topic_path(name), problem);
        }
    }
}

/// Formats a partition's replicas and state for a finding.
fn describe(partition: &Partition) -> String {
    let ids = |ids: &[NodeId]| format!("[{}]", ids.iter().join(","));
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
    ids.iter().array_combinations().any(|[a, b]| a == b)
}

fn is_subset<'a>(mut ids: impl Iterator<Item = &'a NodeId>, superset: &[NodeId]) -> bool {
    ids.all(|id| superset.contains(id))
}
