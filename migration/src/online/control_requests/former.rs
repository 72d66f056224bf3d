//! Replicas that a broker no longer hosts but may still have on disk.

use std::collections::BTreeMap;

use itertools::EitherOrBoth;
use kraft_bridge_protocol::rpc::{EPOCH_DURING_DELETE, StopReplicaRequest};
use kraft_bridge_protocol::{BrokerEpoch, LeaderEpoch, NodeId, PartitionId, Uuid};

use super::ClaimedImage;
use super::contents::stopped_topic;

/// One broker's former replicas: topic ids by topic name and partition.
///
/// A full LeaderAndIsr request only moves them aside, so their logs would stay on disk forever.
#[derive(Debug, Default)]
pub(super) struct FormerReplicas(BTreeMap<String, BTreeMap<PartitionId, Uuid>>);

impl FormerReplicas {
    /// Adds the replicas that the broker hosts in `known` but not in `current`.
    pub(super) fn add(&mut self, broker: NodeId, known: &ClaimedImage, current: &ClaimedImage) {
        for topic in current.image.topics.changed(&known.image.topics) {
            let (EitherOrBoth::Left(old) | EitherOrBoth::Both(old, _)) = topic else {
                continue;
            };
            let hosted = old.partitions.iter();
            let hosted = hosted.filter(|(_, partition)| partition.replicas.contains(&broker));
            let former =
                hosted.filter(|(id, _)| stop_epoch(broker, &old.name, old.id, **id, current).is_some());
            let former: Vec<_> = former.map(|(id, _)| (*id, old.id)).collect();
            if !former.is_empty() {
                self.0.entry(old.name.clone()).or_default().extend(former);
            }
        }
    }

    /// Builds the StopReplica request that deletes the replicas.
    pub(super) fn stop_replica(
        &self,
        (broker, epoch): (NodeId, BrokerEpoch),
        current: &ClaimedImage,
    ) -> Option<StopReplicaRequest> {
        let topics = self.0.iter().map(|(name, partitions)| {
            let stopped = partitions.iter();
            let stopped = stopped
                .filter_map(|(id, topic)| Some((*id, stop_epoch(broker, name, *topic, *id, current)?)));
            stopped_topic(name, stopped)
        });
        current.stop_replica(epoch, topics)
    }
}

/// Returns the leader epoch to stop a replica with, or `None` if it must be kept. StopReplica has no topic
/// id, so replicas of a recreated topic are kept: the broker may have the new one already.
fn stop_epoch(
    broker: NodeId,
    name: &str,
    topic: Uuid,
    id: PartitionId,
    current: &ClaimedImage,
) -> Option<LeaderEpoch> {
    match current.image.topics.get(name) {
        None => Some(EPOCH_DURING_DELETE),
        Some(same) if same.id == topic => {
            let partition = same.partitions.get(&id)?;
            (!partition.replicas.contains(&broker)).then_some(partition.leader_epoch)
        }
        Some(_) => None,
    }
}
