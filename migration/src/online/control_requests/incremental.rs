//! Incremental updates: the difference between two images, for a broker that has the first.

use std::collections::BTreeSet;

use itertools::EitherOrBoth;
use kraft_bridge_metadata::image::{Partition, Topic};
use kraft_bridge_protocol::rpc::{
    AnyRequest, ControlRequestType, EPOCH_DURING_DELETE, StopReplicaRequest, UpdateMetadataRequest,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, PartitionId};

use super::ClaimedImage;
use super::contents::{Partitions, stopped_topic};

/// The difference between two images, with the requests that are the same for all brokers.
pub(super) struct IncrementalUpdate<'a> {
    before: ClaimedImage,
    current: &'a ClaimedImage,
    /// Deleted topics. A new topic may have the same name.
    deleted: Partitions,
    /// New or changed partitions.
    changed: Partitions,
    metadata: Vec<UpdateMetadataRequest>,
}

impl<'a> IncrementalUpdate<'a> {
    /// Computes the difference, skipping the parts that both images share.
    pub(super) fn between(before: ClaimedImage, current: &'a ClaimedImage) -> IncrementalUpdate<'a> {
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
        for topic in current.image.topics.changed(&before.image.topics) {
            match topic {
                EitherOrBoth::Both(old, new) => change(new, Some(old)),
                EitherOrBoth::Left(old) => delete(old),
                EitherOrBoth::Right(new) => change(new, None),
            }
        }
        let mut change = IncrementalUpdate {
            before,
            current,
            deleted,
            changed,
            metadata: Vec::new(),
        };
        change.metadata = change.metadata_requests();
        change
    }

    /// Returns the requests for one broker, or none if no change concerns it.
    pub(super) fn requests(&self, (broker, epoch): (NodeId, BrokerEpoch), listener: &str) -> Vec<AnyRequest> {
        let metadata = self.metadata.iter().map(|request| {
            AnyRequest::UpdateMetadata(UpdateMetadataRequest {
                broker_epoch: epoch,
                ..request.clone()
            })
        });
        // For a recreated topic, the old replica must be stopped before the new one is created, because
        // StopReplica identifies both by the same name. A broker follows only leaders that it knows from
        // UpdateMetadata.
        let stopped = self.stop_replica(broker, epoch).map(AnyRequest::StopReplica);
        stopped
            .into_iter()
            .chain(metadata)
            .chain(self.leader_and_isr(broker, epoch, listener))
            .collect()
    }

    /// Builds the UpdateMetadata requests. Deletions go first, in a separate request: a broker loses the id
    /// of a topic that is deleted and created in the same request.
    fn metadata_requests(&self) -> Vec<UpdateMetadataRequest> {
        let mut requests = Vec::new();
        if !self.deleted.is_empty() {
            requests.push(self.current.deletion_request(&self.deleted));
        }
        let updated = self.metadata_changes();
        let has_new_brokers = self.before.live_brokers() != self.current.live_brokers();
        if !updated.is_empty() || (has_new_brokers && requests.is_empty()) {
            let topics = updated.iter().filter_map(|(name, ids)| {
                let topic = self.current.image.topics.get(name)?;
                let partitions = topic.partitions.iter().filter(|(id, _)| ids.contains(id));
                Some(self.current.metadata_topic(name, topic, partitions))
            });
            let request = self
                .current
                .update_metadata(ControlRequestType::Incremental, topics.collect());
            requests.push(request);
        }
        requests
    }

    /// Returns new and changed partitions, and those with a replica that went offline or online.
    fn metadata_changes(&self) -> Partitions {
        let mut updated = self.changed.clone();
        let brokers = self
            .before
            .image
            .brokers
            .keys()
            .chain(self.current.image.brokers.keys());
        let toggled: BTreeSet<&NodeId> = brokers
            .filter(|id| self.before.is_live(**id) != self.current.is_live(**id))
            .collect();
        if toggled.is_empty() {
            return updated;
        }
        for (name, topic) in self.current.image.topics.iter() {
            let is_touched = |partition: &Partition| partition.replicas.iter().any(|id| toggled.contains(id));
            let touched = topic
                .partitions
                .iter()
                .filter(|(_, partition)| is_touched(partition));
            let mut touched = touched.map(|(id, _)| *id).peekable();
            if touched.peek().is_some() {
                updated.entry(name.to_owned()).or_default().extend(touched);
            }
        }
        updated
    }

    /// Builds the StopReplica request for replicas that the broker no longer hosts.
    fn stop_replica(&self, broker: NodeId, epoch: BrokerEpoch) -> Option<StopReplicaRequest> {
        let deleted = self.deleted.keys().filter_map(|name| {
            let partitions = self.before.image.topics.get(name)?.partitions.iter();
            let hosted = partitions.filter(|(_, partition)| partition.replicas.contains(&broker));
            Some(stopped_topic(
                name,
                hosted.map(|(id, _)| (*id, EPOCH_DURING_DELETE)),
            ))
        });
        let reassigned = self.changed.iter().filter_map(|(name, ids)| {
            let topic = self.current.image.topics.get(name)?;
            let was_hosted = self.before.hosts(broker, topic);
            let removed = ids.iter().filter_map(|id| {
                let current = topic.partitions.get(id)?;
                let is_removed = was_hosted(id) && !current.replicas.contains(&broker);
                is_removed.then_some((*id, current.leader_epoch))
            });
            Some(stopped_topic(name, removed))
        });
        self.current.stop_replica(epoch, deleted.chain(reassigned))
    }

    /// Builds the LeaderAndIsr request for changed partitions that the broker hosts.
    fn leader_and_isr(&self, broker: NodeId, epoch: BrokerEpoch, listener: &str) -> Option<AnyRequest> {
        let topics = self.changed.iter().filter_map(|(name, ids)| {
            let topic = self.current.image.topics.get(name)?;
            let was_hosted = self.before.hosts(broker, topic);
            let changed = ids.iter().filter_map(|id| Some((id, topic.partitions.get(id)?)));
            self.current
                .hosted_topic(broker, topic, changed, |id| !was_hosted(id))
        });
        let request = self
            .current
            .leader_and_isr(epoch, ControlRequestType::Incremental, topics, listener);
        (!request.topic_states.is_empty()).then_some(AnyRequest::LeaderAndIsr(request))
    }
}
