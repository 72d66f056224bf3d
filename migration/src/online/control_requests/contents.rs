//! The parts that requests are made of: brokers, topics and partitions as a broker in ZooKeeper mode is told of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kraft_bridge_metadata::image::{BrokerRegistration, Partition, Topic};
use kraft_bridge_metadata::records::{ListenerRecord, MigrationState};
use kraft_bridge_protocol::rpc::{
    AnyRequest, ControlRequestType, EPOCH_DURING_DELETE, LeaderAndIsrPartition, LeaderAndIsrRequest,
    LeaderAndIsrTopic, LeaderOrDeleted, LiveBroker, LiveBrokerEndpoint, LiveLeader, StopReplicaPartition,
    StopReplicaRequest, StopReplicaTopic, UpdateMetadataPartition, UpdateMetadataRequest,
    UpdateMetadataTopic,
};
use kraft_bridge_protocol::wire::Packed;
use kraft_bridge_protocol::{BrokerEpoch, LeaderEpoch, NodeId, PartitionId, Uuid};

use super::ClaimedImage;

/// Partitions by the names of their topics.
pub(super) type Partitions = BTreeMap<String, BTreeSet<PartitionId>>;

/// Where a broker is reached by that listener.
pub(super) fn endpoint<'a>(broker: &'a BrokerRegistration, listener: &str) -> Option<&'a ListenerRecord> {
    broker
        .end_points
        .iter()
        .find(|endpoint| endpoint.name == listener)
}

impl ClaimedImage {
    /// Whether clients may be sent to the broker. One that is fenced is registered, but nobody reaches it.
    pub(super) fn is_live(&self, broker: NodeId) -> bool {
        let registration = self.image.brokers.get(&broker);
        registration.is_some_and(|registration| !registration.fenced)
    }

    /// Tells of each partition of that very topic whether the broker has a replica of it.
    pub(super) fn hosts(&self, broker: NodeId, topic: &Topic) -> impl Fn(&PartitionId) -> bool + use<'_> {
        let known = self.image.topics.get(&topic.name);
        let known = known.filter(|known| known.id == topic.id);
        move |id| {
            let partition = known.and_then(|known| known.partitions.get(id));
            partition.is_some_and(|partition| partition.replicas.contains(&broker))
        }
    }

    /// Whether the log does not know yet what there is in the cluster.
    pub(super) fn awaits_copy(&self) -> bool {
        self.image.features.migration_state == Some(MigrationState::PreMigration)
    }

    /// What controllers before may have told the broker; nothing is certain of one that has started since, or in whose cluster a
    /// controller in ZooKeeper mode told it of replicas until now.
    pub(super) fn heard_of_others(&self, (broker, epoch): (NodeId, BrokerEpoch)) -> Option<ClaimedImage> {
        let before = ClaimedImage {
            image: Arc::clone(&self.inherited),
            ..self.clone()
        };
        let registration = before.image.brokers.get(&broker);
        let has_run_since = registration.is_some_and(|registration| registration.broker_epoch == epoch);
        (has_run_since && !before.awaits_copy()).then_some(before)
    }

    /// Has a broker know who the controller is; what it knows of topics stays as it is.
    pub(super) fn announcement(&self, broker_epoch: BrokerEpoch) -> AnyRequest {
        AnyRequest::UpdateMetadata(UpdateMetadataRequest {
            broker_epoch,
            ..self.update_metadata(ControlRequestType::Incremental, Packed::default())
        })
    }

    /// Where a broker is reached by that listener.
    pub(super) fn endpoint(&self, broker: NodeId, listener: &str) -> Option<&ListenerRecord> {
        endpoint(self.image.brokers.get(&broker)?, listener)
    }

    /// All that clients may be sent to, those in KRaft mode too.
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

    /// A request that lacks nothing but the epoch of the broker that it goes to.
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

    /// Has a broker forget partitions that are no more, whether or not it knows them. A topic that is no more has no id:
    /// of one that it does not know, a broker would keep the id.
    pub(super) fn forget(&self, deleted: &Partitions) -> UpdateMetadataRequest {
        let partition = |id: &PartitionId| UpdateMetadataPartition {
            partition_index: *id,
            controller_epoch: self.claim.controller_epoch,
            leader: LeaderOrDeleted::Deleted,
            leader_epoch: EPOCH_DURING_DELETE,
            ..Default::default()
        };
        let id_now = |name| self.image.topics.get(name).map_or(Uuid::ZERO, |topic| topic.id);
        let topics = deleted.iter().map(|(name, partitions)| UpdateMetadataTopic {
            topic_name: name.clone(),
            topic_id: id_now(name),
            partition_states: partitions.iter().map(partition).collect(),
            ..Default::default()
        });
        self.update_metadata(ControlRequestType::Incremental, topics.collect())
    }

    /// These partitions of a topic, as clients are told of them.
    pub(super) fn for_clients<'a>(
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

    /// A request about partitions that a broker hosts, and where their leaders are reached by that listener.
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

    /// Has a broker delete replicas; nothing if these topics have none.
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

    /// A partition as one of its replicas is told of it.
    pub(super) fn for_replica(
        &self,
        id: PartitionId,
        partition: &Partition,
        is_new: bool,
    ) -> LeaderAndIsrPartition {
        let lists = partition.reassignment.as_deref();
        LeaderAndIsrPartition {
            partition_index: id,
            controller_epoch: self.end.epoch.0,
            leader: partition.leader,
            leader_epoch: partition.leader_epoch,
            isr: partition.isr.to_vec(),
            partition_epoch: partition.partition_epoch,
            replicas: partition.replicas.to_vec(),
            adding_replicas: lists.map_or_else(Vec::new, |lists| lists.adding.to_vec()),
            removing_replicas: lists.map_or_else(Vec::new, |lists| lists.removing.to_vec()),
            is_new,
            leader_recovery_state: partition.recovery.code(),
            ..Default::default()
        }
    }
}

/// Replicas whose logs go too: whatever was moved away or deleted is of no more use to anybody.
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
