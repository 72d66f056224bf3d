//! Full updates, for a broker whose state is unknown.

use std::collections::BTreeSet;

use kraft_bridge_protocol::rpc::{
    AnyRequest, ControlRequestType, UpdateMetadataRequest, UpdateMetadataTopic,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, PartitionId};

use super::ClaimedImage;
use super::contents::Partitions;

/// Deleted partitions that may still be in a broker's metadata cache.
#[derive(Debug, Default)]
pub(super) struct StalePartitions {
    pub(super) partitions: Partitions,
    /// True if there may be more, because it is unknown what a previous leader sent.
    pub(super) is_incomplete: bool,
}

/// The requests of a full update that are the same for all brokers. Clones share most of the data.
pub(super) struct FullUpdate {
    all: UpdateMetadataRequest,
    /// Topic ids without partitions. A broker that missed a topic's recreation stores the new id and then
    /// removes the old topic with its id, which leaves it with no id.
    ids: UpdateMetadataRequest,
}

impl FullUpdate {
    pub(super) fn new(current: &ClaimedImage) -> FullUpdate {
        let topics = || current.image.topics.iter();
        let all = topics().map(|(name, topic)| current.metadata_topic(name, topic, topic.partitions.iter()));
        let ids = topics().map(|(name, topic)| UpdateMetadataTopic {
            topic_name: name.to_owned(),
            topic_id: topic.id,
            ..Default::default()
        });
        FullUpdate {
            all: current.update_metadata(ControlRequestType::Full, all.collect()),
            ids: current.update_metadata(ControlRequestType::Incremental, ids.collect()),
        }
    }

    /// Returns the requests for one broker. Even a broker that hosts nothing gets a LeaderAndIsr request: a
    /// full one (`is_full`) makes it move stray replicas aside.
    ///
    /// A replica is flagged as new only if the broker did not host it in `baseline`. The log of any other
    /// replica may exist, for example in a failed directory, and the flag would make the broker create an
    /// empty log in another one.
    ///
    /// The broker may know the `stale` partitions without their topic ids. It detects deletions only by id,
    /// so they are deleted explicitly.
    ///
    /// Deleting a partition also deletes its committed consumer offsets. For a recreated topic only the
    /// cached id shows which topic the offsets belong to, so the ids are sent first.
    pub(super) fn requests(
        &self,
        current: &ClaimedImage,
        (broker, epoch): (NodeId, BrokerEpoch),
        listener: &str,
        baseline: Option<&ClaimedImage>,
        stale: &StalePartitions,
        is_full: bool,
    ) -> Vec<AnyRequest> {
        let hosted = current.image.topics.iter().filter_map(|(_, topic)| {
            let was_hosted = baseline.map(|baseline| baseline.hosts(broker, topic));
            let is_new = |id: &PartitionId| was_hosted.as_ref().is_some_and(|was_hosted| !was_hosted(id));
            current.hosted_topic(broker, topic, topic.partitions.iter(), is_new)
        });
        let request_type = if is_full {
            ControlRequestType::Full
        } else {
            ControlRequestType::Incremental
        };
        let hosted = current.leader_and_isr(epoch, request_type, hosted, listener);
        // A broker follows only leaders that it knows from UpdateMetadata.
        let is_recreated = |name: &String| current.image.topics.get(name).is_some();
        let may_be_recreated = stale.is_incomplete || stale.partitions.keys().any(is_recreated);
        let delete_by_id = may_be_recreated.then(|| UpdateMetadataRequest {
            request_type: ControlRequestType::Full,
            ..self.ids.clone()
        });
        let deleted = deleted_partitions(&stale.partitions, current);
        let delete_by_name = (!deleted.is_empty()).then(|| current.deletion_request(&deleted));
        let metadata = delete_by_id.into_iter().chain(delete_by_name);
        let metadata = metadata.chain([self.all.clone(), self.ids.clone()]);
        metadata
            .map(|request| UpdateMetadataRequest {
                broker_epoch: epoch,
                ..request
            })
            .map(AnyRequest::UpdateMetadata)
            .chain([AnyRequest::LeaderAndIsr(hosted)])
            .collect()
    }
}

/// Returns the stale partitions for which no partition of the same name and index exists now.
fn deleted_partitions(stale: &Partitions, current: &ClaimedImage) -> Partitions {
    let deleted_in = |(name, ids): (&String, &BTreeSet<PartitionId>)| {
        let topic = current.image.topics.get(name);
        let exists = |id: &PartitionId| topic.is_some_and(|topic| topic.partitions.get(id).is_some());
        let ids: BTreeSet<_> = ids.iter().copied().filter(|id| !exists(id)).collect();
        (!ids.is_empty()).then(|| (name.clone(), ids))
    };
    stale.iter().filter_map(deleted_in).collect()
}
