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
use kraft_bridge_terminal::plain_text;

use super::judge::gap;
use crate::{Context, Origin, Verdict};

/// Compares the replicas of all brokers if one of those that are `stopped` in ZooKeeper mode was not shut down cleanly.
/// An input that cannot be read is a finding, and a blocker once a crash is known.
pub fn check_crash(context: &mut Context<'_>, stopped: &[NodeId]) -> Verdict {
    let mut findings = Vec::new();
    let crashed = find_crashed(context, stopped).unwrap_or_else(|error| {
        findings.push(gap("not all brokers were checked for a crash", &error));
        // One host that is down must not hide the crash of another.
        let each = stopped.iter().filter_map(|id| find_crashed(context, &[*id]).ok());
        each.flatten().collect()
    });
    if !crashed.is_empty() {
        findings
            .extend(compare(context, stopped).unwrap_or_else(|error| vec![not_compared(&crashed, &error)]));
    }
    context
        .expected
        .verdict(Origin::Check("crash".to_owned()), findings)
}

fn find_crashed(context: &mut Context<'_>, brokers: &[NodeId]) -> anyhow::Result<Vec<NodeId>> {
    let nodes = context.nodes(brokers.iter().copied())?;
    let offsets = context.send(&nodes, |_| ReadOffsets(true))?.into_iter();
    Ok(Vec::from_iter(
        offsets.filter_map(|(node, offsets)| offsets.and(Some(node.id))),
    ))
}

fn compare(context: &mut Context<'_>, stopped: &[NodeId]) -> anyhow::Result<Vec<Finding>> {
    // After a stop that has failed, the intact replicas can be on brokers that still run.
    let nodes = context.nodes(context.plan.manifest.brokers().map(|node| node.id))?;
    let offsets = context.send(&nodes, |_| ReadOffsets(false))?.into_iter();
    let offsets = offsets
        .filter_map(|(node, offsets)| Some((node.id, offsets?)))
        .collect();
    let cluster = Source::for_plan(context.plan).read()?.cluster;
    Ok(truncated_replicas(&cluster, &offsets, stopped))
}

fn not_compared(crashed: &[NodeId], error: &anyhow::Error) -> Finding {
    let problem = format!(
        "broker {} was not shut down cleanly, and its replicas could not be compared with the others: {}",
        crashed.iter().join(" and broker "),
        plain_text(error)
    );
    Code::ReplicaTruncated.at("brokers", problem).with_fix(
        "do not start that broker yourself. Remove the cause, and run the command again. Accept this blocker if only \
         the broker's process has crashed, and not its host",
    )
}

/// Reports the partitions whose in-sync replicas are all `stopped`, and shorter than another replica.
fn truncated_replicas(
    cluster: &LegacyCluster,
    brokers: &BTreeMap<NodeId, BrokerOffsets>,
    stopped: &[NodeId],
) -> Vec<Finding> {
    let replicas = brokers.iter().flat_map(|(broker, offsets)| {
        let replicas = offsets.replicas.iter();
        replicas.map(|replica| ((replica.topic.as_str(), replica.partition), (*broker, replica)))
    });
    let finding = |((topic, id), replicas): ((&str, _), Vec<(NodeId, &ReplicaOffsets)>)| {
        let partition = cluster.live_topic(topic)?.partitions.get(&id)?;
        // The log of a running leader grows while it is read.
        let is_running = |id| brokers.contains_key(&id) && !stopped.contains(&id);
        if partition.in_sync().any(is_running) {
            return None;
        }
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
    fn only_a_stopped_replica_that_is_shorter_in_its_epoch_is_reported() {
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
        for (other, stopped, count) in [
            (broker(2, 4, 11), 1, 1),
            (broker(2, 4, 11), 2, 0),
            (broker(2, 4, 10), 1, 0),
            (broker(2, 3, 11), 1, 0),
            (broker(3, 4, 11), 1, 0),
        ] {
            let brokers = [broker(1, 4, 10), other].into();
            let found = truncated_replicas(&zookeeper.cluster(None), &brokers, &[NodeId(stopped)]);
            assert_eq!(found.len(), count, "{found:?}");
        }
    }
}
