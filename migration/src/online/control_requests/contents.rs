//! Builds control requests and their broker, topic and partition entries.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kraft_bridge_metadata::image::{BrokerRegistration, Partition, Topic};
use kraft_bridge_metadata::records::{ListenerRecord, ZkMigrationState};
use kraft_bridge_protocol::rpc::{
    AnyRequest, ControlRequestType, EPOCH_DURING_DELETE, LeaderAndIsrPartition, LeaderAndIsrRequest,
    LeaderAndIsrTopic, LeaderOrDeleted, LiveBroker, LiveBrokerEndpoint, LiveLeader, StopReplicaPartition,
    StopReplicaRequest, StopReplicaTopic, UpdateMetadataPartition, UpdateMetadataRequest,
    UpdateMetadataTopic,
};
use kraft_bridge_protocol::wire::Packed;
use kraft_bridge_protocol::{BrokerEpoch, LeaderEpoch, NodeId, PartitionId, Uuid};

use super::ClaimedImage;

/// Partition ids by topic name.
pub(super) type Partitions = BTreeMap<String, BTreeSet<PartitionId>>;

/// Returns the broker's endpoint for `listener`.
pub(super) fn endpoint<'a>(broker: &'a BrokerRegistration, listener: &str) -> Option<&'a ListenerRecord> {
    broker
        .end_points
        .iter()
        .find(|endpoint| endpoint.name == listener)
}

impl ClaimedImage {
    /// Returns true if the broker is registered and unfenced.
    pub(super) fn is_live(&self, broker: NodeId) -> bool {
        let registration = self.image.brokers.get(&broker);
        registration.is_some_and(|registration| !registration.fenced)
    }

    /// Returns a predicate for whether the broker hosts a partition of this topic (matched by id).
    pub(super) fn hosts(&self, broker: NodeId, topic: &Topic) -> impl Fn(&PartitionId) -> bool + use<'_> {
        let known = self.image.topics.get(&topic.name);
        let known = known.filter(|known| known.id == topic.id);
        move |id| {
            let partition = known.and_then(|known| known.partitions.get(id));
            partition.is_some_and(|partition| partition.replicas.contains(&broker))
        }
    }

    /// Returns true if the metadata has not been copied from ZooKeeper yet.
    pub(super) fn awaits_copy(&self) -> bool {
        self.image.features.migration_state == Some(ZkMigrationState::PreMigration)
    }

    /// Returns the image that previous controllers may have sent to the broker. Returns `None` if the broker
    /// has restarted since, or if a ZooKeeper-mode controller managed it until now.
    pub(super) fn inherited_baseline(&self, (broker, epoch): (NodeId, BrokerEpoch)) -> Option<ClaimedImage> {
        let before = ClaimedImage {
            image: Arc::clone(&self.inherited),
            ..self.clone()
        };
        let registration = before.image.brokers.get(&broker);
        let is_same_registration =
            registration.is_some_and(|registration| registration.broker_epoch == epoch);
        (is_same_registration && !before.awaits_copy()).then_some(before)
    }

    /// Builds a request that announces the controller and leaves the broker's topics unchanged.
    pub(super) fn announcement(&self, broker_epoch: BrokerEpoch) -> AnyRequest {
        AnyRequest::UpdateMetadata(UpdateMetadataRequest {
            broker_epoch,
            ..self.update_metadata(ControlRequestType::Incremental, Packed::default())
        })
    }

    /// Returns the broker's endpoint for `listener`.
    pub(super) fn endpoint(&self, broker: NodeId, listener: &str) -> Option<&ListenerRecord> {
        endpoint(self.image.brokers.get(&broker)?, listener)
    }

    /// Returns all unfenced brokers, including those in KRaft mode.
    pub(super) fn live_brokers(&self) -> Vec<LiveBroker> {
        let live = self.image.brokers.values().filter(|broker| !broker.fenced);
        let endpoint = |endpoint: &ListenerRecord| LiveBrokerEndpoint {
            port: i32::from(endpoint.port),
            host: endpoint.host.clone(),
            listener: endpoint.name.clone(),
            security_protocol: endpoint.security_protocol.code(),
            ..Default::default()
        };
        live.map(|broker| LiveBroker {
            id: broker.broker_id,
            endpoints: broker.end_points.iter().map(endpoint).collect(),
            rack: broker.rack.clone(),
            ..Default::default()
        })
        .collect()
    }

    /// Builds an UpdateMetadata request. The caller sets the broker epoch.
    pub(super) fn update_metadata(
        &self,
        request_type: ControlRequestType,
        topic_states: Packed<UpdateMetadataTopic>,
    ) -> UpdateMetadataRequest {
        UpdateMetadataRequest {
            controller_id: self.claim.controller_id,
            is_kraft_controller: true,
            controller_epoch: self.claim.controller_epoch,
            topic_states,
            live_brokers: self.live_brokers(),
            request_type,
            ..Default::default()
        }
    }

    /// Builds a request that removes deleted partitions from a broker's metadata cache. A deleted topic is
    /// sent without an id, because a broker that does not know the topic would keep the id.
    pub(super) fn deletion_request(&self, deleted: &Partitions) -> UpdateMetadataRequest {
        let partition = |id: &PartitionId| UpdateMetadataPartition {
            partition_index: *id,
            controller_epoch: self.claim.controller_epoch,
            leader: LeaderOrDeleted::Deleted,
            leader_epoch: EPOCH_DURING_DELETE,
            ..Default::default()
        };
        let current_id = |name| self.image.topics.get(name).map_or(Uuid::ZERO, |topic| topic.id);
        let topics = deleted.iter().map(|(name, partitions)| UpdateMetadataTopic {
            topic_name: name.clone(),
            topic_id: current_id(name),
            partition_states: partitions.iter().map(partition).collect(),
            ..Default::default()
        });
        self.update_metadata(ControlRequestType::Incremental, topics.collect())
    }

    /// Builds the UpdateMetadata entry for the given partitions of a topic.
    pub(super) fn metadata_topic<'a>(
        &self,
        name: &str,
        topic: &Topic,
        partitions: impl Iterator<Item = (&'a PartitionId, &'a Partition)>,
    ) -> UpdateMetadataTopic {
        let partition = |(id, partition): (&PartitionId, &Partition)| UpdateMetadataPartition {
            partition_index: *id,
            controller_epoch: self.end.epoch.0,
            leader: partition.leader.into(),
            leader_epoch: partition.leader_epoch,
            isr: partition.isr.to_vec(),
            partition_epoch: partition.partition_epoch,
            replicas: partition.replicas.to_vec(),
            offline_replicas: partition
                .replicas
                .iter()
                .copied()
                .filter(|id| !self.is_live(*id))
                .collect(),
            ..Default::default()
        };
        UpdateMetadataTopic {
            topic_name: name.to_owned(),
            topic_id: topic.id,
            partition_states: partitions.map(partition).collect(),
            ..Default::default()
        }
    }

    /// Builds a LeaderAndIsr request, with each leader's endpoint for `listener`.
    pub(super) fn leader_and_isr(
        &self,
        broker_epoch: BrokerEpoch,
        request_type: ControlRequestType,
        topics: impl Iterator<Item = LeaderAndIsrTopic>,
        listener: &str,
    ) -> LeaderAndIsrRequest {
        let mut leaders = BTreeSet::new();
        let topic_states = topics
            .inspect(|topic| {
                let partitions = topic.partition_states.iter();
                leaders.extend(partitions.filter_map(|partition| partition.leader));
            })
            .collect();
        let live_leader = |leader: NodeId| {
            self.endpoint(leader, listener).map(|endpoint| LiveLeader {
                broker_id: leader,
                host_name: endpoint.host.clone(),
                port: i32::from(endpoint.port),
                ..Default::default()
            })
        };
        LeaderAndIsrRequest {
            controller_id: self.claim.controller_id,
            is_kraft_controller: true,
            controller_epoch: self.claim.controller_epoch,
            broker_epoch,
            request_type,
            topic_states,
            live_leaders: leaders.into_iter().filter_map(live_leader).collect(),
            ..Default::default()
        }
    }

    /// Builds a StopReplica request, or returns `None` if the topics contain no partitions.
    pub(super) fn stop_replica(
        &self,
        broker_epoch: BrokerEpoch,
        topics: impl Iterator<Item = StopReplicaTopic>,
    ) -> Option<StopReplicaRequest> {
        let topic_states: Vec<_> = topics
            .filter(|topic| !topic.partition_states.is_empty())
            .collect();
        (!topic_states.is_empty()).then(|| StopReplicaRequest {
            controller_id: self.claim.controller_id,
            is_kraft_controller: true,
            controller_epoch: self.claim.controller_epoch,
            broker_epoch,
            topic_states,
            ..Default::default()
        })
    }

    /// Builds the LeaderAndIsr entry for those of `partitions` that the broker hosts, if any.
    pub(super) fn hosted_topic<'a>(
        &self,
        broker: NodeId,
        topic: &Topic,
        partitions: impl Iterator<Item = (&'a PartitionId, &'a Partition)>,
        is_new: impl Fn(&PartitionId) -> bool,
    ) -> Option<LeaderAndIsrTopic> {
        let partition_states: Vec<_> = partitions
            .filter(|(_, partition)| partition.replicas.contains(&broker))
            .map(|(id, partition)| self.partition_state(*id, partition, is_new(id)))
            .collect();
        (!partition_states.is_empty()).then(|| LeaderAndIsrTopic {
            topic_name: topic.name.clone(),
            topic_id: topic.id,
            partition_states,
            ..Default::default()
        })
    }

    /// Builds the LeaderAndIsr entry for a partition.
    fn partition_state(&self, id: PartitionId, partition: &Partition, is_new: bool) -> LeaderAndIsrPartition {
        let reassignment = partition.reassignment.as_deref();
        LeaderAndIsrPartition {
            partition_index: id,
            controller_epoch: self.end.epoch.0,
            leader: partition.leader,
            leader_epoch: partition.leader_epoch,
            isr: partition.isr.to_vec(),
            partition_epoch: partition.partition_epoch,
            replicas: partition.replicas.to_vec(),
            adding_replicas: reassignment.map_or_else(Vec::new, |reassignment| reassignment.adding.to_vec()),
            removing_replicas: reassignment
                .map_or_else(Vec::new, |reassignment| reassignment.removing.to_vec()),
            is_new,
            leader_recovery_state: partition.recovery.code(),
            ..Default::default()
        }
    }
}

/// Builds a StopReplica entry that also deletes the logs of the moved or deleted replicas.
pub(super) fn stopped_topic(
    name: &str,
    partitions: impl Iterator<Item = (PartitionId, LeaderEpoch)>,
) -> StopReplicaTopic {
    let partition = |(partition_index, leader_epoch)| StopReplicaPartition {
        partition_index,
        leader_epoch,
        delete_partition: true,
        ..Default::default()
    };
    StopReplicaTopic {
        topic_name: name.to_owned(),
        partition_states: partitions.map(partition).collect(),
        ..Default::default()
    }
}
