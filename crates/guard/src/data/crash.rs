//! Finds the replicas that would be elected although a crash in the stop of all brokers has shortened them.
//!
//! After that stop, an ISR usually has one member. If its host has crashed, it lacks the records that were not flushed,
//! and the intact replicas would truncate to match it.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_log_dir::{BrokerOffsets, ReplicaOffsets};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_node::task::ReadOffsets;
use kraft_bridge_observe::source::Source;
use kraft_bridge_protocol::NodeId;

use super::judge::gap;
use crate::{Context, Origin, Verdict};

/// Compares the replicas of `brokers`, which were stopped in ZooKeeper mode, if one of them was not shut down cleanly.
/// An input that cannot be read is a finding.
pub fn check_crash(context: &mut Context<'_>, brokers: &[NodeId]) -> Verdict {
    let findings = read(context, brokers).unwrap_or_else(|error| {
        vec![gap(
            "the replicas were not checked for the effects of a crash",
            &error,
        )]
    });
    context
        .expected
        .verdict(Origin::Check("crash".to_owned()), findings)
}

fn read(context: &mut Context<'_>, brokers: &[NodeId]) -> anyhow::Result<Vec<Finding>> {
    let nodes = context.nodes(brokers.iter().copied())?;
    let crashed = context.send(&nodes, |_| ReadOffsets(true))?;
    if crashed.iter().all(|(_, offsets)| offsets.is_none()) {
        return Ok(Vec::new());
    }
    let all = context.send(&nodes, |_| ReadOffsets(false))?.into_iter();
    let offsets = all
        .filter_map(|(node, offsets)| Some((node.id, offsets?)))
        .collect();
    Ok(truncated_replicas(
        &Source::for_plan(context.plan).read()?.cluster,
        &offsets,
    ))
}

/// Reports the partitions in which a replica outside the ISR is longer than all in it.
fn truncated_replicas(cluster: &LegacyCluster, brokers: &BTreeMap<NodeId, BrokerOffsets>) -> Vec<Finding> {
    let replicas = brokers.iter().flat_map(|(broker, offsets)| {
        let replicas = offsets.replicas.iter();
        replicas.map(|replica| ((replica.topic.as_str(), replica.partition), (*broker, replica)))
    });
    let finding = |((topic, id), replicas): ((&str, _), Vec<(NodeId, &ReplicaOffsets)>)| {
        let partition = cluster.live_topic(topic)?.partitions.get(&id)?;
        let in_sync = replicas
            .iter()
            .filter(|(broker, _)| partition.in_sync().contains(broker));
        let (elected, own) = in_sync.max_by_key(|(_, replica)| replica.log_end_offset)?;
        // The records of an earlier leader may never have been committed.
        let current = replicas.iter().filter(|(broker, replica)| {
            partition.replicas.contains(broker) && replica.leader_epoch >= own.leader_epoch
        });
        let (source, longest) = current.max_by_key(|(_, replica)| replica.log_end_offset)?;
        let (end, longest_end) = (own.log_end_offset, longest.log_end_offset);
        (end < longest_end).then(|| {
            let problem = format!(
                "the in-sync replica on broker {elected} ends at offset {end}, but the one on broker {source} at {longest_end}"
            );
            let fix = format!(
                "do not start broker {elected} yourself. Replace its directory {topic}-{id} with a copy from broker \
                 {source}, and run the command again"
            );
            Code::ReplicaTruncated.at(format!("partition {topic}-{id}"), problem).with_fix(fix)
        })
    };
    replicas
        .into_group_map()
        .into_iter()
        .filter_map(finding)
        .sorted()
        .collect()
}

#[cfg(test)]
mod tests {
    use kraft_bridge_migration::online::rollback_preview::ZooKeeper;
    use kraft_bridge_protocol::{LeaderEpoch, Offset};

    use super::*;

    #[test]
    fn only_a_longer_replica_of_the_same_epoch_is_reported() {
        let mut zookeeper = ZooKeeper::default();
        zookeeper.put(
            "/brokers/topics/t",
            br#"{"version":1,"partitions":{"0":[1,2]}}"#,
            0,
        );
        let state = br#"{"leader":1,"leader_epoch":5,"isr":[1]}"#;
        zookeeper.put("/brokers/topics/t/partitions/0/state", state, 0);
        let broker = |id, epoch, end| {
            let replica = ReplicaOffsets {
                topic: "t".to_owned(),
                leader_epoch: Some(LeaderEpoch(epoch)),
                log_end_offset: Offset(end),
                ..ReplicaOffsets::default()
            };
            let offsets = BrokerOffsets {
                replicas: vec![replica],
                ..BrokerOffsets::default()
            };
            (NodeId(id), offsets)
        };
        for (other, count) in [
            (broker(2, 4, 11), 1),
            (broker(2, 4, 10), 0),
            (broker(2, 3, 11), 0),
            (broker(3, 4, 11), 0),
        ] {
            let found = truncated_replicas(&zookeeper.cluster(None), &[broker(1, 4, 10), other].into());
            assert_eq!(found.len(), count, "{found:?}");
        }
    }
}
