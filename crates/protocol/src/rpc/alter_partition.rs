//! AlterPartition: a partition leader changes the ISR.
//!
//! Versions below 2 use topic names instead of ids. No broker supported by current KRaft controllers sends
//! them.
//!
//! Source: KIP-497; KIP-704 (leader recovery), KIP-841 (version 2: topic ids), KIP-903 (version 3: broker
//! epochs).

use super::ErrorCode;
use crate::{BrokerEpoch, LeaderEpoch, NodeId, PartitionEpoch, PartitionId, Uuid};

crate::messages! {
    /// Requests ISR changes.
    ///
    /// Source: `AlterPartitionRequest.json`, Kafka 4.3.
    AlterPartitionRequest (key 56, versions 2..=3, flexible since 0) -> AlterPartitionResponse {
        /// Id of the requesting leader.
        broker_id: NodeId, since 2;
        /// The broker epoch.
        broker_epoch: BrokerEpoch = BrokerEpoch(-1), since 2;
        /// The topics to change.
        topics: Vec<AlterPartitionTopic>, since 2;
    }

    /// Partitions of one topic.
    AlterPartitionTopic (versions 2..=3) {
        /// The topic id.
        topic_id: Uuid, since 2;
        /// The partitions to change.
        partitions: Vec<AlterPartition>, since 2;
    }

    /// The proposed state of one partition.
    AlterPartition (versions 2..=3) {
        /// The partition index.
        partition_index: PartitionId, since 2;
        /// The leader epoch known to the broker.
        leader_epoch: LeaderEpoch, since 2;
        /// The proposed ISR.
        new_isr: Vec<NodeId>, since 2, until 2;
        /// The proposed ISR, with broker epochs.
        new_isr_with_epochs: Vec<InSyncReplica>, since 3;
        /// 1 if the leader is recovering from an unclean election, otherwise 0.
        leader_recovery_state: i8, since 2;
        /// The partition epoch known to the broker.
        partition_epoch: PartitionEpoch, since 2;
    }

    /// An in-sync replica.
    InSyncReplica (versions 0..=0) {
        /// The broker id.
        broker_id: NodeId, since 0;
        /// The broker epoch, or −1 to skip the check.
        broker_epoch: BrokerEpoch = BrokerEpoch(-1), since 0;
    }

    /// The resulting partition states.
    ///
    /// Source: `AlterPartitionResponse.json`, Kafka 4.3.
    AlterPartitionResponse (key 56, versions 2..=3, flexible since 0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 2;
        /// The top-level error code.
        error_code: ErrorCode = ErrorCode::None, since 2;
        /// The results by topic.
        topics: Vec<AlterPartitionTopicResponse>, since 2;
    }

    /// Partitions of one topic.
    AlterPartitionTopicResponse (versions 0..=0) {
        /// The topic id.
        topic_id: Uuid, since 0;
        /// The results by partition.
        partitions: Vec<AlteredPartition>, since 0;
    }

    /// The resulting state of one partition.
    AlteredPartition (versions 0..=0) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// The partition-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The leader id, or `None` if there is no leader.
        leader_id: Option<NodeId>, since 0;
        /// The leader epoch.
        leader_epoch: LeaderEpoch, since 0;
        /// The in-sync replicas.
        isr: Vec<NodeId>, since 0;
        /// 1 if the leader is recovering from an unclean election, otherwise 0.
        leader_recovery_state: i8, since 0;
        /// The partition epoch.
        partition_epoch: PartitionEpoch, since 0;
    }
}
