//! The partitions of brokers that are permanently gone.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::legacy::{LegacyCluster, Partition};
use kraft_bridge_protocol::text::{counted, short_list};
use kraft_bridge_protocol::{NodeId, PartitionId};
use serde_json::json;

use crate::Manifest;

fn partitions(cluster: &LegacyCluster) -> impl Iterator<Item = (&str, PartitionId, Partition)> {
    cluster.live_topics().flat_map(|(name, topic)| {
        let partitions = topic.partitions.scan();
        partitions.map(move |(index, partition)| (name, index, partition))
    })
}

/// Reports the partitions that are in sync on `broker`, and on no broker that the manifest keeps.
pub fn only_copies(manifest: &Manifest, cluster: &LegacyCluster, broker: NodeId) -> Option<Finding> {
    let lost = partitions(cluster).filter(|(_, _, partition)| {
        let mut copies = partition.in_sync().collect_vec();
        if copies.is_empty() {
            // Any replica may be the most complete one.
            copies.extend(partition.replicas.iter().filter(|id| **id == broker));
        }
        copies.contains(&broker) && copies.iter().all(|id| manifest.removed_brokers.contains(id))
    });
    let names = lost
        .map(|(topic, index, _)| format!("{topic}-{index}"))
        .collect_vec();
    (!names.is_empty()).then(|| {
        let count = counted(names.len(), "partition", "partitions");
        let problem = format!(
            "broker {broker} has the only complete copy of {count}: {}",
            short_list(&names)
        );
        Code::OnlyCopyRemoved.at(format!("/brokers/ids/{broker}"), problem)
    })
}

/// Returns the input of `kafka-reassign-partitions.sh` that moves the replicas of the removed brokers; `None` if
/// they have none. A partition gets fewer replicas if there are too few brokers.
pub fn reassignment(manifest: &Manifest, cluster: &LegacyCluster) -> Option<String> {
    let is_removed = |id: &NodeId| manifest.removed_brokers.contains(id);
    let rack = |id: &NodeId| cluster.brokers.get(id)?.rack.as_ref();
    let mut added: BTreeMap<NodeId, usize> = manifest.brokers().map(|node| (node.id, 0)).collect();
    let mut moves = Vec::new();
    for (topic, index, partition) in
        partitions(cluster).filter(|(_, _, it)| it.replicas.iter().any(is_removed))
    {
        let mut replicas = partition.replicas.to_vec();
        replicas.retain(|id| partition.reassignment.iter().all(|it| !it.removing.contains(id)));
        let factor = replicas.len();
        replicas.retain(|id| !is_removed(id));
        for _ in replicas.len()..factor {
            let candidates = added.iter_mut().filter(|(id, _)| !replicas.contains(id));
            let best = candidates.min_by_key(|(id, count)| {
                let shares_rack = replicas.iter().any(|other| rack(other) == rack(id));
                (!cluster.brokers.contains_key(id), shares_rack, **count)
            });
            if let Some((id, count)) = best {
                replicas.push(*id);
                *count += 1;
            }
        }
        moves.push(json!({"topic": topic, "partition": index, "replicas": replicas}));
    }
    (!moves.is_empty()).then(|| {
        format!(
            "{{\"version\":1,\"partitions\":[\n{}\n]}}\n",
            moves.iter().join(",\n")
        )
    })
}
