//! Finds the replicas that would be elected although a crash in the stop of all brokers has shortened them.
//!
//! After that stop, an ISR usually has one member. If its host has crashed, it lacks the records that were not flushed,
//! and the intact replicas would truncate to match it.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_log_dir::log_ends::LogEnd;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_node::task::{IsMarkedClean, ReadLogEnds};
use kraft_bridge_observe::source::Source;
use kraft_bridge_protocol::{NodeId, Offset};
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
        match compare(context, stopped) {
            Ok(truncated) => findings.extend(truncated),
            Err(error) => findings.push(not_compared(&crashed, &error)),
        }
    }
    context
        .expected
        .verdict(Origin::Check("crash".to_owned()), findings)
}

fn find_crashed(context: &mut Context<'_>, brokers: &[NodeId]) -> anyhow::Result<Vec<NodeId>> {
    let nodes = context.nodes(brokers.iter().copied())?;
    let marks = context.send(&nodes, |_| IsMarkedClean)?.into_iter();
    Ok(Vec::from_iter(
        marks.filter(|(_, is_clean)| !is_clean).map(|(node, _)| node.id),
    ))
}

fn compare(context: &mut Context<'_>, stopped: &[NodeId]) -> anyhow::Result<Vec<Finding>> {
    // After a stop that has failed, the intact replicas can be on brokers that still run.
    let nodes = context.nodes(context.plan.manifest.brokers().map(|node| node.id))?;
    let ends = context.send(&nodes, |_| ReadLogEnds)?.into_iter();
    let ends = ends.map(|(node, ends)| (node.id, ends)).collect();
    let cluster = Source::for_plan(context.plan).read()?.cluster;
    Ok(truncated_replicas(&cluster, &ends, stopped))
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

/// Reports the partitions whose in-sync replicas are all `stopped`, and lack records that another replica has.
fn truncated_replicas(
    cluster: &LegacyCluster,
    brokers: &BTreeMap<NodeId, Vec<LogEnd>>,
    stopped: &[NodeId],
) -> Vec<Finding> {
    let replicas = brokers.iter().flat_map(|(broker, ends)| {
        ends.iter()
            .map(|end| ((end.topic.as_str(), end.partition), (*broker, end)))
    });
    let missing = LogEnd::default();
    let finding = |((topic, id), replicas): ((&str, _), Vec<(NodeId, &LogEnd)>)| {
        let partition = cluster.live_topic(topic)?.partitions.get(&id)?;
        let in_sync = Vec::from_iter(partition.in_sync().filter(|broker| brokers.contains_key(broker)));
        // The log of a running leader grows while it is read.
        if !in_sync.iter().all(|broker| stopped.contains(broker)) {
            return None;
        }
        let replicas = BTreeMap::from_iter(replicas);
        let end_on = |broker: NodeId| (broker, replicas.get(&broker).copied().unwrap_or(&missing));
        let (elected, own) = in_sync
            .into_iter()
            .map(end_on)
            .max_by_key(|(_, end)| end.offset)?;
        let others = partition.replicas.iter().copied().map(end_on);
        let (source, longest) = others.max_by_key(|(_, other)| shared_end(own, other))?;
        (own.offset < shared_end(own, longest)).then(|| {
            let problem = format!(
                "the in-sync replica on broker {elected} ends at offset {}, but the one on broker {source} at {}",
                own.offset, longest.offset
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

/// Returns the end of the records in `other` that `own` has had too. An earlier leader's last records may never have been
/// committed.
fn shared_end(own: &LogEnd, other: &LogEnd) -> Offset {
    match own.epoch {
        Some((epoch, start)) if other.epoch.is_none_or(|(last, _)| last < epoch) => other.offset.min(start),
        _ => other.offset,
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_migration::online::rollback_preview::ZooKeeper;
    use kraft_bridge_protocol::LeaderEpoch;

    use super::*;

    fn log(epoch: i32, epoch_start: i64, end: i64) -> Vec<LogEnd> {
        vec![LogEnd {
            topic: "t".to_owned(),
            offset: Offset(end),
            epoch: Some((LeaderEpoch(epoch), Offset(epoch_start))),
            ..LogEnd::default()
        }]
    }

    #[test]
    fn only_a_stopped_replica_that_has_lost_records_is_reported() {
        let mut zookeeper = ZooKeeper::default();
        zookeeper.put(
            "/brokers/topics/t",
            br#"{"version":1,"partitions":{"0":[1,2]}}"#,
            0,
        );
        let state = br#"{"leader":1,"leader_epoch":5,"isr":[1]}"#;
        zookeeper.put("/brokers/topics/t/partitions/0/state", state, 0);
        for (case, own, (broker, other), stopped, count) in [
            ("shorter", log(4, 0, 10), (2, log(4, 0, 11)), 1, 1),
            ("missing", Vec::new(), (2, log(4, 0, 11)), 1, 1),
            (
                "shorter than its epoch's start",
                log(4, 11, 10),
                (2, log(3, 0, 11)),
                1,
                1,
            ),
            ("an uncommitted record", log(4, 10, 10), (2, log(3, 0, 11)), 1, 0),
            ("equal", log(4, 0, 10), (2, log(4, 0, 10)), 1, 0),
            ("running", log(4, 0, 10), (2, log(4, 0, 11)), 2, 0),
            ("not assigned", log(4, 0, 10), (3, log(4, 0, 11)), 1, 0),
        ] {
            let brokers = [(NodeId(1), own), (NodeId(broker), other)].into();
            let found = truncated_replicas(&zookeeper.cluster(None), &brokers, &[NodeId(stopped)]);
            assert_eq!(found.len(), count, "{case}: {found:?}");
        }
    }
}
