//! UpdateMetadata: the active controller updates the metadata cache of a ZooKeeper-mode broker.
//!
//! Versions below 8 lack the KRaft controller flag, which a migrating broker requires.
//!
//! Source: KIP-516 (topic ids), KIP-866 (version 8). Removed in Kafka 4.0.

use super::{ControlRequestType, ErrorCode};
use crate::wire::{Packed, Reader, Wire, WireError};
use crate::{BrokerEpoch, LeaderEpoch, NodeId, PartitionEpoch, PartitionId, Uuid};

/// A partition's leader, as sent to ZooKeeper-mode brokers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub enum LeaderOrDeleted {
    /// The partition has no leader.
    #[default]
    NoLeader,
    /// The given broker is the leader.
    Broker(NodeId),
    /// The partition is deleted.
    Deleted,
}

const NO_LEADER: i32 = -1;
const DELETED: i32 = -2;

impl From<Option<NodeId>> for LeaderOrDeleted {
    fn from(leader: Option<NodeId>) -> LeaderOrDeleted {
        leader.map_or(LeaderOrDeleted::NoLeader, LeaderOrDeleted::Broker)
    }
}

impl Wire for LeaderOrDeleted {
    fn write(&self, out: &mut Vec<u8>) {
        let id = match self {
            LeaderOrDeleted::NoLeader => NO_LEADER,
            LeaderOrDeleted::Broker(id) => id.0,
            LeaderOrDeleted::Deleted => DELETED,
        };
        id.write(out);
    }

    fn read(reader: &mut Reader<'_>, field: &'static str) -> Result<Self, WireError> {
        match i32::read(reader, field)? {
            NO_LEADER => Ok(LeaderOrDeleted::NoLeader),
            DELETED => Ok(LeaderOrDeleted::Deleted),
            id if id >= 0 => Ok(LeaderOrDeleted::Broker(NodeId(id))),
            id => Err(reader.out_of_range(field, id)),
        }
    }
}

crate::messages! {
    /// Updates a broker's view of partitions and live brokers.
    ///
    /// Source: `UpdateMetadataRequest.json`, Kafka 3.9.
    UpdateMetadataRequest (key 6, versions 8..=8) -> UpdateMetadataResponse {
        /// The controller id.
        controller_id: NodeId, since 8;
        /// Whether the sender is a KRaft controller.
        is_kraft_controller: bool, since 8;
        /// The controller epoch in ZooKeeper.
        controller_epoch: i32, since 8;
        /// The broker epoch.
        broker_epoch: BrokerEpoch = BrokerEpoch(-1), since 8;
        /// The partition states by topic.
        topic_states: Packed<UpdateMetadataTopic>, since 8;
        /// All live brokers.
        live_brokers: Vec<LiveBroker>, since 8;
        /// Whether the request lists all partitions in the cluster.
        request_type: ControlRequestType = ControlRequestType::Unknown, since 8, tag 0;
    }

    /// Partitions of one topic.
    UpdateMetadataTopic (versions 8..=8) {
        /// The topic name.
        topic_name: String, since 8;
        /// The topic id.
        topic_id: Uuid, since 8;
        /// The partition states.
        partition_states: Vec<UpdateMetadataPartition>, since 8;
    }

    /// The state of one partition.
    UpdateMetadataPartition (versions 8..=8) {
        /// The partition index.
        partition_index: PartitionId, since 8;
        /// Epoch of the controller that set this state.
        controller_epoch: i32, since 8;
        /// The leader.
        leader: LeaderOrDeleted, since 8;
        /// The leader epoch.
        leader_epoch: LeaderEpoch, since 8;
        /// The in-sync replicas.
        isr: Vec<NodeId>, since 8;
        /// The partition epoch.
        partition_epoch: PartitionEpoch, since 8;
        /// The replicas.
        replicas: Vec<NodeId>, since 8;
        /// The replicas on brokers that are not live.
        offline_replicas: Vec<NodeId>, since 8;
    }

    /// A live broker.
    LiveBroker (versions 8..=8) {
        /// The broker id.
        id: NodeId, since 8;
        /// The broker's endpoints.
        endpoints: Vec<LiveBrokerEndpoint>, since 8;
        /// Rack.
        rack: Option<String>, since 8;
    }

    /// One of a broker's listeners.
    LiveBrokerEndpoint (versions 8..=8) {
        /// Port.
        port: i32, since 8;
        /// Host.
        host: String, since 8;
        /// Listener name.
        listener: String, since 8;
        /// Security protocol: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.
        security_protocol: i16, since 8;
    }

    /// The result of a metadata update.
    ///
    /// Source: `UpdateMetadataResponse.json`, Kafka 3.9.
    UpdateMetadataResponse (key 6, versions 8..=8) {
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 8;
    }
}
