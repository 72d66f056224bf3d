//! Everything there is, for a broker of which it is not certain what it knows.

use std::collections::BTreeSet;

use kraft_bridge_protocol::rpc::{
    AnyRequest, ControlRequestType, LeaderAndIsrTopic, UpdateMetadataRequest, UpdateMetadataTopic,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, PartitionId};

use super::ClaimedImage;
use super::contents::Partitions;

/// What a broker may know of, and is no more.
#[derive(Debug, Default)]
pub(super) struct Doubtful {
    pub(super) partitions: Partitions,
    /// Whether there may be others: nobody knows how much it has heard from a leader before.
    pub(super) is_incomplete: bool,
}

/// What each broker is told alike. Copies share nearly all of it.
pub(super) struct Everything {
    all: UpdateMetadataRequest,
    /// Topics with their ids, and without partitions. A broker that has missed how a topic was deleted and created anew
    /// removes the old one and its id only after it has taken the new id in, and so is left without any.
    ids: UpdateMetadataRequest,
}

impl Everything {
    pub(super) fn of(now: &ClaimedImage) -> Everything {
        let topics = || now.image.topics.iter();
        let all = topics().map(|(name, topic)| now.for_clients(name, topic, topic.partitions.iter()));
        let ids = topics().map(|(name, topic)| UpdateMetadataTopic {
            topic_name: name.to_owned(),
            topic_id: topic.id,
            ..Default::default()
        });
        Everything {
            all: now.update_metadata(ControlRequestType::Full, all.collect()),
            ids: now.update_metadata(ControlRequestType::Incremental, ids.collect()),
        }
    }

    /// The requests to one broker. Even one that hosts nothing is told so: if it hears of its replicas `as_whole`, it moves aside
    /// what is left of others that it does not know to be gone.
    ///
    /// A replica is new if the broker had none by what it has `heard`. Of any other it may have the log, in a directory that has
    /// failed, say: then it must not begin an empty one in another, as it would if it were told that the replica is new.
    ///
    /// It may know of the doubtful partitions, which are no more, without the ids of their topics. By these alone would it
    /// find out that they are gone, so that it has to be told.
    ///
    /// With a partition it forgets the offsets that consumers have committed. If there is a topic of that name again, only
    /// the id that the broker knows tells whose these are, so that it hears of the ids before all else.
    pub(super) fn requests(
        &self,
        now: &ClaimedImage,
        (broker, epoch): (NodeId, BrokerEpoch),
        listener: &str,
        heard: Option<&ClaimedImage>,
        doubtful: &Doubtful,
        as_whole: bool,
    ) -> Vec<AnyRequest> {
        let hosted = now.image.topics.iter().filter_map(|(name, topic)| {
            let was_hosted = heard.map(|heard| heard.hosts(broker, topic));
            let is_new = |id| was_hosted.as_ref().is_some_and(|was_hosted| !was_hosted(id));
            let partitions = topic.partitions.iter();
            let hosted = partitions.filter(|(_, partition)| partition.replicas.contains(&broker));
            let partition_states: Vec<_> = hosted
                .map(|(id, partition)| now.for_replica(*id, partition, is_new(id)))
                .collect();
            (!partition_states.is_empty()).then(|| LeaderAndIsrTopic {
                topic_name: name.to_owned(),
                topic_id: topic.id,
                partition_states,
                ..Default::default()
            })
        });
        let request_type = match as_whole {
            true => ControlRequestType::Full,
            false => ControlRequestType::Incremental,
        };
        let hosted = now.leader_and_isr(epoch, request_type, hosted, listener);
        // A broker follows only leaders that it has heard of.
        let is_back = |name: &String| now.image.topics.get(name).is_some();
        let may_be_back = doubtful.is_incomplete || doubtful.partitions.keys().any(is_back);
        let forget_by_id = may_be_back.then(|| UpdateMetadataRequest {
            request_type: ControlRequestType::Full,
            ..self.ids.clone()
        });
        let gone = gone(&doubtful.partitions, now);
        let forget = (!gone.is_empty()).then(|| now.forget(&gone));
        let metadata = forget_by_id.into_iter().chain(forget);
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

/// Those partitions of which there is none of the same name and number now.
fn gone(doubtful: &Partitions, now: &ClaimedImage) -> Partitions {
    let of_topic = |(name, ids): (&String, &BTreeSet<PartitionId>)| {
        let topic = now.image.topics.get(name);
        let is_there = |id: &PartitionId| topic.is_some_and(|topic| topic.partitions.get(id).is_some());
        let ids: BTreeSet<_> = ids.iter().copied().filter(|id| !is_there(id)).collect();
        (!ids.is_empty()).then(|| (name.clone(), ids))
    };
    doubtful.iter().filter_map(of_topic).collect()
}
