//! StopReplica: the active controller stops or deletes replicas on a ZooKeeper-mode broker.
//!
//! Versions below 4 lack the KRaft controller flag, which a migrating broker requires.
//!
//! Source: KIP-570 (per-partition leader epoch), KIP-866 (version 4). Removed in Kafka 4.0.

use super::ErrorCode;
use crate::{BrokerEpoch, LeaderEpoch, NodeId, PartitionId};

/// Sentinel leader epoch for a deleted topic. It overrides any epoch that the broker has.
pub const EPOCH_DURING_DELETE: LeaderEpoch = LeaderEpoch(-2);

crate::messages! {
    /// Stops replicas on a broker.
    ///
    /// Source: `StopReplicaRequest.json`, Kafka 3.9.
    StopReplicaRequest (key 5, versions 4..=4) -> StopReplicaResponse {
        /// The controller id.
        controller_id: NodeId, since 4;
        /// Whether the sender is a KRaft controller.
        is_kraft_controller: bool, since 4;
        /// The controller epoch in ZooKeeper.
        controller_epoch: i32, since 4;
        /// The broker epoch.
        broker_epoch: BrokerEpoch = BrokerEpoch(-1), since 4;
        /// The replicas to stop, by topic.
        topic_states: Vec<StopReplicaTopic>, since 4;
    }

    /// Replicas of one topic.
    StopReplicaTopic (versions 4..=4) {
        /// The topic name.
        topic_name: String, since 4;
        /// The partitions to stop.
        partition_states: Vec<StopReplicaPartition>, since 4;
    }

    /// A replica to stop.
    StopReplicaPartition (versions 4..=4) {
        /// The partition index.
        partition_index: PartitionId, since 4;
        /// The leader epoch, or [`EPOCH_DURING_DELETE`].
        leader_epoch: LeaderEpoch = LeaderEpoch(-1), since 4;
        /// Whether to also delete the replica's log.
        delete_partition: bool, since 4;
    }

    /// The results of stopping replicas.
    ///
    /// Source: `StopReplicaResponse.json`, Kafka 3.9.
    StopReplicaResponse (key 5, versions 4..=4) {
        /// The top-level error code.
        error_code: ErrorCode = ErrorCode::None, since 4;
        /// One result per partition.
        partition_errors: Vec<StopReplicaPartitionError>, since 4;
    }

    /// The result for one replica.
    StopReplicaPartitionError (versions 4..=4) {
        /// The topic name.
        topic_name: String, since 4;
        /// The partition index.
        partition_index: PartitionId, since 4;
        /// The partition-level error code.
        error_code: ErrorCode = ErrorCode::None, since 4;
    }
}
