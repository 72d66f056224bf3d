//! What has changed between two images, for a broker that knows the first.

use std::collections::BTreeSet;

use itertools::EitherOrBoth;
use kraft_bridge_metadata::image::{Partition, Topic};
use kraft_bridge_protocol::rpc::{
    AnyRequest, ControlRequestType, EPOCH_DURING_DELETE, LeaderAndIsrTopic, StopReplicaRequest,
    UpdateMetadataRequest,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, PartitionId};

use super::ClaimedImage;
use super::contents::{Partitions, stopped_topic};

/// What has changed, and what each broker is told alike of it.
pub(super) struct Change<'a> {
    before: ClaimedImage,
    now: &'a ClaimedImage,
    /// Topics that are no more; one of the same name may have taken its place.
    deleted: Partitions,
    /// Partitions that are new or different.
    changed: Partitions,
    metadata: Vec<UpdateMetadataRequest>,
}

impl<'a> Change<'a> {
    /// Looks at what is not shared by both images.
    pub(super) fn between(before: ClaimedImage, now: &'a ClaimedImage) -> Change<'a> {
        let (mut deleted, mut changed) = (Partitions::new(), Partitions::new());
        let mut delete = |old: &Topic| {
            deleted.insert(old.name.clone(), old.partitions.keys().copied().collect());
        };
        let mut change = |topic: &Topic, old: Option<&Topic>| {
            let old = |id: &PartitionId| old.and_then(|old| old.partitions.get(id));
            let partitions = topic.partitions.iter().filter(|(id, new)| old(id) != Some(*new));
            let partitions: BTreeSet<_> = partitions.map(|(id, _)| *id).collect();
            if !partitions.is_empty() {
                changed.insert(topic.name.clone(), partitions);
            }
        };
        for topic in now.image.topics.changed(&before.image.topics) {
            match topic {
                EitherOrBoth::Both(old, new) => change(new, Some(old)),
                EitherOrBoth::Left(old) => delete(old),
                EitherOrBoth::Right(new) => change(new, None),
            }
        }
        let mut change = Change {
            before,
            now,
            deleted,
            changed,
            metadata: Vec::new(),
        };
        change.metadata = change.for_clients();
        change
    }

    /// The requests to one broker; none if nothing that it is told has changed.
    pub(super) fn requests(&self, (broker, epoch): (NodeId, BrokerEpoch), listener: &str) -> Vec<AnyRequest> {
        let metadata = self.metadata.iter().map(|request| {
            AnyRequest::UpdateMetadata(UpdateMetadataRequest {
                broker_epoch: epoch,
                ..request.clone()
            })
        });
        // Of a topic that was created anew, the old replica must go before the new one comes, since a request to stop it
        // names it as the new one; and a broker follows only leaders that it has heard of.
        let stopped = self.stopped(broker, epoch).map(AnyRequest::StopReplica);
        stopped
            .into_iter()
            .chain(metadata)
            .chain(self.hosted(broker, epoch, listener))
            .collect()
    }

    /// Topics that are deleted go first, in a request of their own: of a name that is deleted and created in one, a broker
    /// forgets the id.
    fn for_clients(&self) -> Vec<UpdateMetadataRequest> {
        let mut requests = Vec::new();
        if !self.deleted.is_empty() {
            requests.push(self.now.forget(&self.deleted));
        }
        let told = self.changed_for_clients();
        let has_new_brokers = self.before.live_brokers() != self.now.live_brokers();
        if !told.is_empty() || (has_new_brokers && requests.is_empty()) {
            let topics = told.iter().filter_map(|(name, ids)| {
                let topic = self.now.image.topics.get(name)?;
                let partitions = topic.partitions.iter().filter(|(id, _)| ids.contains(id));
                Some(self.now.for_clients(name, topic, partitions))
            });
            let request = self
                .now
                .update_metadata(ControlRequestType::Incremental, topics.collect());
            requests.push(request);
        }
        requests
    }

    /// Partitions that are new or different, and those of whose replicas one is offline now or no longer.
    fn changed_for_clients(&self) -> Partitions {
        let mut told = self.changed.clone();
        let brokers = self
            .before
            .image
            .brokers
            .keys()
            .chain(self.now.image.brokers.keys());
        let turned: BTreeSet<&NodeId> = brokers
            .filter(|id| self.before.is_live(**id) != self.now.is_live(**id))
            .collect();
        if turned.is_empty() {
            return told;
        }
        for (name, topic) in self.now.image.topics.iter() {
            let is_touched = |partition: &Partition| partition.replicas.iter().any(|id| turned.contains(id));
            let touched = topic
                .partitions
                .iter()
                .filter(|(_, partition)| is_touched(partition));
            let mut touched = touched.map(|(id, _)| *id).peekable();
            if touched.peek().is_some() {
                told.entry(name.to_owned()).or_default().extend(touched);
            }
        }
        told
    }

    /// Replicas that the broker hosts no more.
    fn stopped(&self, broker: NodeId, epoch: BrokerEpoch) -> Option<StopReplicaRequest> {
        let deleted = self.deleted.keys().filter_map(|name| {
            let partitions = self.before.image.topics.get(name)?.partitions.iter();
            let hosted = partitions.filter(|(_, partition)| partition.replicas.contains(&broker));
            Some(stopped_topic(
                name,
                hosted.map(|(id, _)| (*id, EPOCH_DURING_DELETE)),
            ))
        });
        let taken_away = self.changed.iter().filter_map(|(name, ids)| {
            let topic = self.now.image.topics.get(name)?;
            let was_hosted = self.before.hosts(broker, topic);
            let gone = ids.iter().filter_map(|id| {
                let now = topic.partitions.get(id)?;
                let is_gone = was_hosted(id) && !now.replicas.contains(&broker);
                is_gone.then_some((*id, now.leader_epoch))
            });
            Some(stopped_topic(name, gone))
        });
        self.now.stop_replica(epoch, deleted.chain(taken_away))
    }

    /// Partitions that have changed and have a replica on the broker.
    fn hosted(&self, broker: NodeId, epoch: BrokerEpoch, listener: &str) -> Option<AnyRequest> {
        let topics = self.changed.iter().filter_map(|(name, ids)| {
            let topic = self.now.image.topics.get(name)?;
            let was_hosted = self.before.hosts(broker, topic);
            let hosted = ids.iter().filter_map(|id| {
                let partition = topic.partitions.get(id)?;
                let is_new = !was_hosted(id);
                let is_hosted = partition.replicas.contains(&broker);
                is_hosted.then(|| self.now.for_replica(*id, partition, is_new))
            });
            let partition_states: Vec<_> = hosted.collect();
            (!partition_states.is_empty()).then(|| LeaderAndIsrTopic {
                topic_name: name.clone(),
                topic_id: topic.id,
                partition_states,
                ..Default::default()
            })
        });
        let request = self
            .now
            .leader_and_isr(epoch, ControlRequestType::Incremental, topics, listener);
        (!request.topic_states.is_empty()).then_some(AnyRequest::LeaderAndIsr(request))
    }
}
