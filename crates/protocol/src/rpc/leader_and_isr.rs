//! LeaderAndIsr: the active controller sends a ZooKeeper-mode broker the state of the partitions it hosts.
//!
//! Versions below 7 lack the KRaft controller flag, which a migrating broker requires.
//!
//! Source: KIP-516 (topic ids, type), KIP-704 (leader recovery), KIP-866 (version 7). Removed in Kafka 4.0.

use super::ErrorCode;
use crate::wire::Packed;
use crate::{BrokerEpoch, LeaderEpoch, NodeId, PartitionEpoch, PartitionId, Uuid};

crate::codes! {
    /// Whether a control request contains the full state or only changes.
    ControlRequestType: i8 {
        /// Not specified.
        Unknown = 0,
        /// Only the changes.
        Incremental = 1,
        /// The full state. The broker discards anything that is not listed.
        Full = 2,
    }
}

crate::messages! {
    /// Updates the state of the partitions that a broker hosts.
    ///
    /// Source: `LeaderAndIsrRequest.json`, Kafka 3.9.
    LeaderAndIsrRequest (key 4, versions 7..=7) -> LeaderAndIsrResponse {
        /// The controller id.
        controller_id: NodeId, since 7;
        /// Whether the sender is a KRaft controller.
        is_kraft_controller: bool, since 7;
        /// The controller epoch in ZooKeeper.
        controller_epoch: i32, since 7;
        /// The broker epoch.
        broker_epoch: BrokerEpoch = BrokerEpoch(-1), since 7;
        /// Whether the request lists all partitions that the broker hosts.
        request_type: ControlRequestType = ControlRequestType::Unknown, since 7;
        /// The partition states by topic.
        topic_states: Packed<LeaderAndIsrTopic>, since 7;
        /// Endpoints of the partitions' leaders.
        live_leaders: Vec<LiveLeader>, since 7;
    }

    /// Partitions of one topic.
    LeaderAndIsrTopic (versions 7..=7) {
        /// The topic name.
        topic_name: String, since 7;
        /// The topic id.
        topic_id: Uuid, since 7;
        /// The partition states.
        partition_states: Vec<LeaderAndIsrPartition>, since 7;
    }

    /// The state of one partition.
    LeaderAndIsrPartition (versions 7..=7) {
        /// The partition index.
        partition_index: PartitionId, since 7;
        /// Epoch of the controller that set this state.
        controller_epoch: i32, since 7;
        /// The leader id, or `None` if there is no leader.
        leader: Option<NodeId>, since 7;
        /// The leader epoch.
        leader_epoch: LeaderEpoch, since 7;
        /// The in-sync replicas.
        isr: Vec<NodeId>, since 7;
        /// The partition epoch.
        partition_epoch: PartitionEpoch, since 7;
        /// The replicas.
        replicas: Vec<NodeId>, since 7;
        /// The replicas that a reassignment is adding.
        adding_replicas: Vec<NodeId>, since 7;
        /// The replicas that a reassignment is removing.
        removing_replicas: Vec<NodeId>, since 7;
        /// Whether the replica may be created even if the broker has a failed log directory.
        is_new: bool, since 7;
        /// 1 if the leader is recovering from an unclean election, otherwise 0.
        leader_recovery_state: i8, since 7;
    }

    /// The endpoint of a leader.
    LiveLeader (versions 0..=0) {
        /// The leader id.
        broker_id: NodeId, since 0;
        /// Host.
        host_name: String, since 0;
        /// Port.
        port: i32, since 0;
    }

    /// The results of applying the partition states.
    ///
    /// Source: `LeaderAndIsrResponse.json`, Kafka 3.9.
    LeaderAndIsrResponse (key 4, versions 7..=7) {
        /// The top-level error code.
        error_code: ErrorCode = ErrorCode::None, since 7;
        /// The results by topic.
        topics: Vec<LeaderAndIsrTopicError>, since 7;
    }

    /// Partitions of one topic.
    LeaderAndIsrTopicError (versions 7..=7) {
        /// The topic id.
        topic_id: Uuid, since 7;
        /// The results by partition.
        partition_errors: Vec<LeaderAndIsrPartitionError>, since 7;
    }

    /// The result for one partition.
    LeaderAndIsrPartitionError (versions 7..=7) {
        /// The partition index.
        partition_index: PartitionId, since 7;
        /// The partition-level error code.
        error_code: ErrorCode = ErrorCode::None, since 7;
    }
}
