//! A model of how a ZooKeeper-mode broker handles control requests.
//!
//! Source: `ReplicaManager` and `ZkMetadataCache` of Kafka 3.9.2, including their bugs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use kraft_bridge_metadata::image::{MetadataImage, Partition};
use kraft_bridge_protocol::rpc::{
    AnyRequest, ControlRequestType, ErrorCode, LeaderAndIsrPartition, LeaderAndIsrRequest, LeaderOrDeleted,
    StopReplicaRequest, UpdateMetadataPartition, UpdateMetadataRequest, UpdateMetadataTopic,
};
use kraft_bridge_protocol::{BrokerEpoch, LeaderEpoch, NodeId, PartitionId, Uuid};

type Key = (String, PartitionId);

/// The state of a simulated ZooKeeper-mode broker.
#[derive(Debug, Default)]
pub struct LegacyBroker {
    id: NodeId,
    epoch: BrokerEpoch,
    controller_epoch: i32,
    /// Topic id of each log on disk.
    logs: BTreeMap<Key, Uuid>,
    /// In-memory state of the hosted partitions.
    hosted: BTreeMap<Key, LeaderAndIsrPartition>,
    topic_ids: BTreeMap<String, Uuid>,
    metadata: BTreeMap<String, BTreeMap<PartitionId, UpdateMetadataPartition>>,
    live: BTreeSet<NodeId>,
    /// Topic id for which consumers committed offsets. They commit once, when the broker learns of the
    /// partition.
    offsets: BTreeMap<Key, Uuid>,
    committed: BTreeSet<(Key, Uuid)>,
    /// The UpdateMetadata requests accepted since the broker started.
    pub received: Vec<AnyRequest>,
}

impl LegacyBroker {
    /// Creates a broker that has registered with `epoch` and received no requests.
    pub fn new(id: NodeId, epoch: BrokerEpoch) -> LegacyBroker {
        LegacyBroker {
            id,
            epoch,
            ..Default::default()
        }
    }

    /// Restarts the broker, keeping only its logs on disk.
    pub fn restart(&mut self, epoch: BrokerEpoch) {
        *self = LegacyBroker {
            logs: std::mem::take(&mut self.logs),
            ..LegacyBroker::new(self.id, epoch)
        };
    }

    /// Handles a control request and returns the first error in the response, if any.
    ///
    /// # Panics
    ///
    /// If a real broker would accept the request and end up in an invalid state.
    pub fn handle(&mut self, request: &AnyRequest) -> Option<ErrorCode> {
        let (broker_epoch, controller_epoch) = match request {
            AnyRequest::UpdateMetadata(request) => (request.broker_epoch, request.controller_epoch),
            AnyRequest::LeaderAndIsr(request) => (request.broker_epoch, request.controller_epoch),
            AnyRequest::StopReplica(request) => (request.broker_epoch, request.controller_epoch),
            other => panic!("not a control request: {other:?}"),
        };
        if broker_epoch < self.epoch {
            return Some(ErrorCode::StaleBrokerEpoch);
        }
        if controller_epoch < self.controller_epoch {
            return Some(ErrorCode::StaleControllerEpoch);
        }
        self.controller_epoch = controller_epoch;
        match request {
            AnyRequest::UpdateMetadata(update) => {
                self.received.push(request.clone());
                self.update_metadata(update);
            }
            AnyRequest::LeaderAndIsr(request) => return self.leader_and_isr(request),
            AnyRequest::StopReplica(request) => return self.stop_replica(request),
            _ => {}
        }
        None
    }

    fn update_metadata(&mut self, request: &UpdateMetadataRequest) {
        let requested: Vec<UpdateMetadataTopic> = request.topic_states.iter().collect();
        let mut topics = Vec::new();
        if request.request_type == ControlRequestType::Full {
            let is_requested = |id| requested.iter().any(|topic| topic.topic_id == id);
            let removed = self.topic_ids.iter().filter(|(_, id)| !is_requested(**id));
            topics.extend(removed.map(|(name, id)| {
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
        topics.extend(requested);
        for topic in &topics {
            match topic.topic_id {
                Uuid::ZERO => self.topic_ids.remove(&topic.topic_name),
                id => self.topic_ids.insert(topic.topic_name.clone(), id),
            };
        }
        let mut updated = BTreeMap::new();
        let mut removed = BTreeSet::new();
        for topic in topics {
            for partition in topic.partition_states {
                let key = (topic.topic_name.clone(), partition.partition_index);
                if partition.leader != LeaderOrDeleted::Deleted {
                    removed.remove(&key);
                    updated.insert(key, topic.topic_id);
                    let known = self.metadata.entry(topic.topic_name.clone()).or_default();
                    known.insert(partition.partition_index, partition);
                    continue;
                }
                removed.insert(key);
                let Some(known) = self.metadata.get_mut(&topic.topic_name) else {
                    continue;
                };
                known.remove(&partition.partition_index);
                if known.is_empty() {
                    // This may remove the id of a topic that appears later in the same request.
                    self.metadata.remove(&topic.topic_name);
                    self.topic_ids.remove(&topic.topic_name);
                }
            }
        }
        self.live = request.live_brokers.iter().map(|broker| broker.id).collect();
        self.offsets.retain(|key, _| !removed.contains(key));
        for (key, id) in updated {
            if self.committed.insert((key.clone(), id)) {
                let old = self.offsets.insert(key.clone(), id);
                assert_eq!(
                    old, None,
                    "consumers of {key:?} would resume from the offsets of a deleted topic"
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
            let requested: BTreeMap<Key, Uuid> = partitions.clone().map(|(key, id, _)| (key, id)).collect();
            self.logs.retain(|key, id| requested.get(key) == Some(id));
            self.hosted.retain(|key, _| self.logs.contains_key(key));
        }
        let mut error = None;
        for (key, id, partition) in partitions {
            if self.logs.get(&key).is_some_and(|known| *known != id) {
                error = Some(ErrorCode::InconsistentTopicId);
                continue;
            }
            if let Some(known) = self.hosted.get(&key) {
                // A partition-level error, which the controller ignores.
                if partition.leader_epoch < known.leader_epoch {
                    continue;
                }
                if partition.partition_epoch < known.partition_epoch {
                    continue;
                }
            }
            let remote_leader = partition.leader.filter(|leader| *leader != self.id);
            assert!(
                remote_leader.is_none_or(|leader| self.live.contains(&leader)),
                "broker {} does not know the leader of {key:?} and would never fetch",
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

    /// Checks that the broker's logs, leadership and metadata cache match the image.
    ///
    /// # Errors
    ///
    /// A description of the first mismatch.
    pub fn check_in_sync(&self, image: &MetadataImage) -> Result<(), String> {
        let result = self
            .check_replicas(image)
            .and_then(|()| self.check_metadata_cache(image));
        result.map_err(|problem| format!("broker {}: {problem}", self.id))
    }

    fn check_replicas(&self, image: &MetadataImage) -> Result<(), String> {
        let hosted = || partitions(image).filter(|(_, _, partition)| partition.replicas.contains(&self.id));
        check_equal(
            "logs",
            &self.logs,
            &hosted().map(|(key, id, _)| (key, id)).collect(),
        )?;
        let known = self.hosted.iter();
        let known = known.map(|(key, state)| {
            (
                key.clone(),
                (
                    state.leader,
                    state.leader_epoch,
                    state.partition_epoch,
                    &state.isr[..],
                ),
            )
        });
        let wanted = hosted().map(|(key, _, state)| {
            (
                key,
                (
                    state.leader,
                    state.leader_epoch,
                    state.partition_epoch,
                    &state.isr[..],
                ),
            )
        });
        check_equal("leadership", &known.collect(), &wanted.collect())
    }

    fn check_metadata_cache(&self, image: &MetadataImage) -> Result<(), String> {
        let offsets = partitions(image).map(|(key, id, _)| (key, id));
        check_equal("offsets", &self.offsets, &offsets.collect())?;
        let ids = image
            .topics
            .iter()
            .map(|(name, topic)| (name.to_owned(), topic.id));
        // An id is removed only with its partitions, so one that arrived without any remains, invisible to
        // clients.
        let mut known = self.topic_ids.clone();
        known.retain(|name, _| self.metadata.contains_key(name));
        check_equal("ids", &known, &ids.collect())?;
        let live = image.brokers.values().filter(|broker| !broker.fenced);
        let live: BTreeSet<NodeId> = live.map(|broker| broker.broker_id).collect();
        if self.live != live {
            return Err(format!("live brokers are {:?}, expected {live:?}", self.live));
        }
        let known = self.metadata.iter().flat_map(|(name, partitions)| {
            partitions.iter().map(|(id, state)| {
                let offline = state.offline_replicas.clone();
                (
                    (name.clone(), *id),
                    (state.leader, state.leader_epoch, &state.replicas[..], offline),
                )
            })
        });
        let wanted = partitions(image).map(|(key, _, state)| {
            let offline = state.replicas.iter().copied().filter(|id| !live.contains(id));
            (
                key,
                (
                    state.leader.into(),
                    state.leader_epoch,
                    &state.replicas[..],
                    offline.collect(),
                ),
            )
        });
        check_equal("metadata", &known.collect(), &wanted.collect())
    }
}

/// Iterates over all partitions, each with its topic id.
fn partitions(image: &MetadataImage) -> impl Iterator<Item = (Key, Uuid, &Partition)> {
    image.topics.iter().flat_map(|(name, topic)| {
        let partitions = topic.partitions.iter();
        partitions.map(move |(id, partition)| ((name.to_owned(), *id), topic.id, partition))
    })
}

fn check_equal<K: Debug + Ord, V: Debug + PartialEq>(
    label: &str,
    known: &BTreeMap<K, V>,
    wanted: &BTreeMap<K, V>,
) -> Result<(), String> {
    let mut keys = known.keys().chain(wanted.keys());
    match keys.find(|key| known.get(key) != wanted.get(key)) {
        None => Ok(()),
        Some(key) => Err(format!(
            "{label} of {key:?} is {:?}, expected {:?}",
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
