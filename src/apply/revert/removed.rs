//! Brokers that were removed from the plan, but still have replicas. A stopped cluster cannot reassign those.

use kraft_bridge_diagnostics::{Acceptance, Code, Finding, Severity};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;

/// Accepts the absence of each `removed` broker, unless it is the only possible leader of a partition.
pub(super) fn acceptances(removed: &[NodeId], cluster: &LegacyCluster) -> anyhow::Result<Vec<Acceptance>> {
    let mut spare = removed.to_vec();
    for (_, partition) in cluster.topics.values().flat_map(|topic| topic.partitions.scan()) {
        if partition.in_sync().all(|id| removed.contains(&id)) {
            spare.retain(|id| partition.in_sync().all(|needed| needed != *id));
        }
    }
    let acceptance = |id| Ok(format!("{}@broker {id}", Code::RevertBrokerUnknown).parse()?);
    spare.into_iter().map(acceptance).collect()
}

/// Turns the blockers about missing offsets files into warnings, because a removed broker cannot record one.
pub(super) fn allow_missing_offsets(findings: &mut [Finding]) {
    for finding in findings
        .iter_mut()
        .filter(|it| it.code == Code::OffsetsNotRecorded)
    {
        finding.severity = Severity::Warning;
    }
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;
    use kraft_bridge_migration::legacy::{Partition, Topic};
    use kraft_bridge_protocol::PartitionId;

    use super::*;

    #[test]
    fn removed_broker_is_accepted_while_another_is_in_sync() {
        let partition = Partition {
            replicas: [1, 2].map(NodeId).into_iter().collect(),
            ..Partition::default()
        };
        let topic = Topic {
            partitions: [(PartitionId(0), partition)].into_iter().collect(),
            ..Topic::default()
        };
        let mut cluster = LegacyCluster::default();
        cluster.topics.insert("orders".to_owned(), topic);
        let accepted = |removed: &[NodeId]| acceptances(removed, &cluster).unwrap().iter().join(",");

        assert_eq!(accepted(&[NodeId(2)]), "revert-broker-unknown@broker 2");
        assert_eq!(accepted(&[NodeId(1), NodeId(2)]), "");
    }
}
