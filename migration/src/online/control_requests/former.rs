//! Replicas that a broker may have, and shall have no more.

use std::collections::BTreeMap;

use itertools::EitherOrBoth;
use kraft_bridge_protocol::rpc::{EPOCH_DURING_DELETE, StopReplicaRequest};
use kraft_bridge_protocol::{BrokerEpoch, LeaderEpoch, NodeId, PartitionId, Uuid};

use super::ClaimedImage;
use super::contents::stopped_topic;

/// Replicas of one broker by name and number, with the id of their topic.
///
/// Hearing of all that it hosts, the broker moves others aside, and their messages would stay on its disks for ever.
#[derive(Debug, Default)]
pub(super) struct FormerReplicas(BTreeMap<String, BTreeMap<PartitionId, Uuid>>);

impl FormerReplicas {
    /// Takes note of those that the broker has if it knows this, and not if it knows what is so now.
    pub(super) fn add(&mut self, broker: NodeId, known: &ClaimedImage, now: &ClaimedImage) {
        for topic in now.image.topics.changed(&known.image.topics) {
            let (EitherOrBoth::Left(old) | EitherOrBoth::Both(old, _)) = topic else {
                continue;
            };
            let hosted = old.partitions.iter();
            let hosted = hosted.filter(|(_, partition)| partition.replicas.contains(&broker));
            let former = hosted.filter(|(id, _)| end(broker, &old.name, old.id, **id, now).is_some());
            let former: Vec<_> = former.map(|(id, _)| (*id, old.id)).collect();
            if !former.is_empty() {
                self.0.entry(old.name.clone()).or_default().extend(former);
            }
        }
    }

    /// Has the broker delete them.
    pub(super) fn stopped(
        &self,
        (broker, epoch): (NodeId, BrokerEpoch),
        now: &ClaimedImage,
    ) -> Option<StopReplicaRequest> {
        let topics = self.0.iter().map(|(name, partitions)| {
            let ended = partitions.iter();
            let ended = ended.filter_map(|(id, topic)| Some((*id, end(broker, name, *topic, *id, now)?)));
            stopped_topic(name, ended)
        });
        now.stop_replica(epoch, topics)
    }
}

/// Leader epoch by which a replica is to be stopped; `None` if the broker has it by right. A request to stop it names no id,
/// so that one of a topic that was created anew is left alone: the broker may have the new one already.
fn end(broker: NodeId, name: &str, topic: Uuid, id: PartitionId, now: &ClaimedImage) -> Option<LeaderEpoch> {
    match now.image.topics.get(name) {
        None => Some(EPOCH_DURING_DELETE),
        Some(same) if same.id == topic => {
            let partition = same.partitions.get(&id)?;
            (!partition.replicas.contains(&broker)).then_some(partition.leader_epoch)
        }
        Some(_) => None,
    }
}
