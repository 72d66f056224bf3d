//! A broker in ZooKeeper mode, as far as requests of its controller change it.
//!
//! Source: `ReplicaManager` and `ZkMetadataCache` of Kafka 3.9.2, with what they do wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use kraft_bridge_metadata::image::{MetadataImage, Partition};
use kraft_bridge_protocol::rpc::{
    AnyRequest, ControlRequestType, ErrorCode, LeaderAndIsrPartition, LeaderAndIsrRequest, LeaderOrDeleted,
    StopReplicaRequest, UpdateMetadataPartition, UpdateMetadataRequest, UpdateMetadataTopic,
};
use kraft_bridge_protocol::{BrokerEpoch, LeaderEpoch, NodeId, PartitionId, Uuid};

type Key = (String, PartitionId);

/// What such a broker has and knows.
#[derive(Debug, Default)]
pub struct LegacyBroker {
    id: NodeId,
    epoch: BrokerEpoch,
    controller_epoch: i32,
    /// On disk.
    logs: BTreeMap<Key, Uuid>,
    /// In memory.
    hosted: BTreeMap<Key, LeaderAndIsrPartition>,
    topic_ids: BTreeMap<String, Uuid>,
    metadata: BTreeMap<String, BTreeMap<PartitionId, UpdateMetadataPartition>>,
    live: BTreeSet<NodeId>,
    /// Of which topic consumers have committed offsets: each group once, as soon as the broker knows the partition.
    offsets: BTreeMap<Key, Uuid>,
    committed: BTreeSet<(Key, Uuid)>,
    /// Each UpdateMetadata that it took since it started.
    pub heard: Vec<AnyRequest>,
}

impl LegacyBroker {
    /// One that has registered in this epoch, and was told nothing.
    pub fn new(id: NodeId, epoch: BrokerEpoch) -> LegacyBroker {
        LegacyBroker {
            id,
            epoch,
            ..Default::default()
        }
    }

    /// Starts anew: what is on disk stays.
    pub fn restart(&mut self, epoch: BrokerEpoch) {
        *self = LegacyBroker {
            logs: std::mem::take(&mut self.logs),
            ..LegacyBroker::new(self.id, epoch)
        };
    }

    /// The first error that it answers.
    ///
    /// # Panics
    ///
    /// If the request is one that a real broker would take, and be harmed by.
    pub fn take(&mut self, request: &AnyRequest) -> Option<ErrorCode> {
        let (broker_epoch, controller_epoch) = match request {
            AnyRequest::UpdateMetadata(request) => (request.broker_epoch, request.controller_epoch),
            AnyRequest::LeaderAndIsr(request) => (request.broker_epoch, request.controller_epoch),
            AnyRequest::StopReplica(request) => (request.broker_epoch, request.controller_epoch),
            other => panic!("no control request: {other:?}"),
        };
        if broker_epoch < self.epoch {
            return Some(ErrorCode::StaleBrokerEpoch);
        }
        if controller_epoch < self.controller_epoch {
            return Some(ErrorCode::StaleControllerEpoch);
        }
        self.controller_epoch = controller_epoch;
        match request {
            AnyRequest::UpdateMetadata(told) => {
                self.heard.push(request.clone());
                self.update_metadata(told);
            }
            AnyRequest::LeaderAndIsr(request) => return self.leader_and_isr(request),
            AnyRequest::StopReplica(request) => return self.stop_replica(request),
            _ => {}
        }
        None
    }

    fn update_metadata(&mut self, request: &UpdateMetadataRequest) {
        let told: Vec<UpdateMetadataTopic> = request.topic_states.iter().collect();
        let mut topics = Vec::new();
        if request.request_type == ControlRequestType::Full {
            let is_told = |id| told.iter().any(|topic| topic.topic_id == id);
            let gone = self.topic_ids.iter().filter(|(_, id)| !is_told(**id));
            topics.extend(gone.map(|(name, id)| {
                UpdateMetadataTopic {
                    topic_name: name.clone(),
                    topic_id: *id,
                    partition_states: self
                        .metadata
                        .get(name)
                        .into_iter()
                        .flatten()
                        .map(|(id, _)| deleted(id))
                        .collect(),
                    ..Default::default()
                }
            }));
        }
        topics.extend(told);
        for topic in &topics {
            match topic.topic_id {
                Uuid::ZERO => self.topic_ids.remove(&topic.topic_name),
                id => self.topic_ids.insert(topic.topic_name.clone(), id),
            };
        }
        let mut led = BTreeMap::new();
        let mut gone = BTreeSet::new();
        for topic in topics {
            for partition in topic.partition_states {
                let key = (topic.topic_name.clone(), partition.partition_index);
                if partition.leader != LeaderOrDeleted::Deleted {
                    gone.remove(&key);
                    led.insert(key, topic.topic_id);
                    let known = self.metadata.entry(topic.topic_name.clone()).or_default();
                    known.insert(partition.partition_index, partition);
                    continue;
                }
                gone.insert(key);
                let Some(known) = self.metadata.get_mut(&topic.topic_name) else {
                    continue;
                };
                known.remove(&partition.partition_index);
                if known.is_empty() {
                    // The id may be that of a topic that comes later in the same request.
                    self.metadata.remove(&topic.topic_name);
                    self.topic_ids.remove(&topic.topic_name);
                }
            }
        }
        self.live = request.live_brokers.iter().map(|broker| broker.id).collect();
        self.offsets.retain(|key, _| !gone.contains(key));
        for (key, id) in led {
            if self.committed.insert((key.clone(), id)) {
                let old = self.offsets.insert(key.clone(), id);
                assert_eq!(
                    old, None,
                    "consumers of {key:?} begin at offsets of a topic that is no more"
                );
            }
        }
    }

    fn leader_and_isr(&mut self, request: &LeaderAndIsrRequest) -> Option<ErrorCode> {
        let topics: Vec<_> = request.topic_states.iter().collect();
        let partitions = topics.iter().flat_map(|topic| {
            let partitions = topic.partition_states.iter();
            partitions.map(|partition| {
                let key = (topic.topic_name.clone(), partition.partition_index);
                (key, topic.topic_id, partition)
            })
        });
        if request.request_type == ControlRequestType::Full {
            let told: BTreeMap<Key, Uuid> = partitions.clone().map(|(key, id, _)| (key, id)).collect();
            self.logs.retain(|key, id| told.get(key) == Some(id));
            self.hosted.retain(|key, _| self.logs.contains_key(key));
        }
        let mut error = None;
        for (key, id, partition) in partitions {
            if self.logs.get(&key).is_some_and(|known| *known != id) {
                error = Some(ErrorCode::InconsistentTopicId);
                continue;
            }
            if let Some(known) = self.hosted.get(&key) {
                // An error of the partition that nobody heeds.
                if partition.leader_epoch < known.leader_epoch {
                    continue;
                }
                if partition.partition_epoch < known.partition_epoch {
                    continue;
                }
            }
            let follows = partition.leader.filter(|leader| *leader != self.id);
            assert!(
                follows.is_none_or(|leader| self.live.contains(&leader)),
                "broker {} has not heard of the leader of {key:?}, and would never fetch",
                self.id
            );
            self.logs.insert(key.clone(), id);
            self.hosted.insert(key, partition.clone());
        }
        error
    }

    fn stop_replica(&mut self, request: &StopReplicaRequest) -> Option<ErrorCode> {
        let mut error = None;
        for topic in &request.topic_states {
            for partition in &topic.partition_states {
                let key = (topic.topic_name.clone(), partition.partition_index);
                let epoch = partition.leader_epoch;
                let known = self.hosted.get(&key).map(|known| known.leader_epoch);
                if epoch >= LeaderEpoch(0) && known.is_some_and(|known| epoch < known) {
                    error = Some(ErrorCode::FencedLeaderEpoch);
                    continue;
                }
                self.hosted.remove(&key);
                self.logs.remove(&key);
            }
        }
        error
    }

    /// Whether it hosts, leads, follows and tells clients just what the cluster is like.
    ///
    /// # Errors
    ///
    /// The first thing that it has otherwise.
    pub fn is_in_step(&self, image: &MetadataImage) -> Result<(), String> {
        let in_step = self.hosts_as(image).and_then(|()| self.tells_as(image));
        in_step.map_err(|problem| format!("broker {}: {problem}", self.id))
    }

    fn hosts_as(&self, image: &MetadataImage) -> Result<(), String> {
        let hosted = || partitions(image).filter(|(_, _, partition)| partition.replicas.contains(&self.id));
        same(
            "logs",
            &self.logs,
            &hosted().map(|(key, id, _)| (key, id)).collect(),
        )?;
        let known = self.hosted.iter();
        let known = known.map(|(key, is)| {
            (
                key.clone(),
                (is.leader, is.leader_epoch, is.partition_epoch, &is.isr[..]),
            )
        });
        let wanted =
            hosted().map(|(key, _, is)| (key, (is.leader, is.leader_epoch, is.partition_epoch, &is.isr[..])));
        same("leadership", &known.collect(), &wanted.collect())
    }

    fn tells_as(&self, image: &MetadataImage) -> Result<(), String> {
        let offsets = partitions(image).map(|(key, id, _)| (key, id));
        same("offsets", &self.offsets, &offsets.collect())?;
        let ids = image
            .topics
            .iter()
            .map(|(name, topic)| (name.to_owned(), topic.id));
        // Only its partitions take an id with them: one that came without any stays if its topic goes, and no client hears of it.
        let mut known = self.topic_ids.clone();
        known.retain(|name, _| self.metadata.contains_key(name));
        same("ids", &known, &ids.collect())?;
        let live = image.brokers.values().filter(|broker| !broker.fenced);
        let live: BTreeSet<NodeId> = live.map(|broker| broker.broker_id).collect();
        if self.live != live {
            return Err(format!("knows brokers {:?}, and not {live:?}", self.live));
        }
        let known = self.metadata.iter().flat_map(|(name, partitions)| {
            partitions.iter().map(|(id, is)| {
                let offline = is.offline_replicas.clone();
                (
                    (name.clone(), *id),
                    (is.leader, is.leader_epoch, &is.replicas[..], offline),
                )
            })
        });
        let wanted = partitions(image).map(|(key, _, is)| {
            let offline = is.replicas.iter().copied().filter(|id| !live.contains(id));
            (
                key,
                (
                    is.leader.into(),
                    is.leader_epoch,
                    &is.replicas[..],
                    offline.collect(),
                ),
            )
        });
        same("metadata", &known.collect(), &wanted.collect())
    }
}

/// Each with the id of its topic.
fn partitions(image: &MetadataImage) -> impl Iterator<Item = (Key, Uuid, &Partition)> {
    image.topics.iter().flat_map(|(name, topic)| {
        let partitions = topic.partitions.iter();
        partitions.map(move |(id, partition)| ((name.to_owned(), *id), topic.id, partition))
    })
}

fn same<K: Debug + Ord, V: Debug + PartialEq>(
    what: &str,
    known: &BTreeMap<K, V>,
    wanted: &BTreeMap<K, V>,
) -> Result<(), String> {
    let mut keys = known.keys().chain(wanted.keys());
    match keys.find(|key| known.get(key) != wanted.get(key)) {
        None => Ok(()),
        Some(key) => Err(format!(
            "{what} of {key:?}: {:?}, and not {:?}",
            known.get(key),
            wanted.get(key)
        )),
    }
}

fn deleted(id: &PartitionId) -> UpdateMetadataPartition {
    UpdateMetadataPartition {
        partition_index: *id,
        leader: LeaderOrDeleted::Deleted,
        ..Default::default()
    }
}
