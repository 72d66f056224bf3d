//! AssignReplicasToDirs: a broker reports which log directories hold its replicas.
//!
//! Source: KIP-858.

use super::ErrorCode;
use crate::{BrokerEpoch, NodeId, PartitionId, Uuid};

crate::messages! {
    /// Assigns replicas to log directories.
    ///
    /// Source: `AssignReplicasToDirsRequest.json`, Kafka 4.3.
    AssignReplicasToDirsRequest (key 73, versions 0..=0) -> AssignReplicasToDirsResponse {
        /// The broker id.
        broker_id: NodeId, since 0;
        /// The broker epoch.
        broker_epoch: BrokerEpoch = BrokerEpoch(-1), since 0;
        /// The assignments by log directory.
        directories: Vec<AssignedDirectory>, since 0;
    }

    /// Replicas in one directory.
    AssignedDirectory (versions 0..=0) {
        /// The directory id.
        id: Uuid, since 0;
        /// The assignments by topic.
        topics: Vec<AssignedTopic>, since 0;
    }

    /// Partitions of one topic.
    AssignedTopic (versions 0..=0) {
        /// The topic id.
        topic_id: Uuid, since 0;
        /// The assigned partitions.
        partitions: Vec<AssignedPartition>, since 0;
    }

    /// One partition.
    AssignedPartition (versions 0..=0) {
        /// The partition index.
        partition_index: PartitionId, since 0;
    }

    /// The results of the assignments.
    ///
    /// Source: `AssignReplicasToDirsResponse.json`, Kafka 4.3.
    AssignReplicasToDirsResponse (key 73, versions 0..=0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The top-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The results by log directory.
        directories: Vec<AssignedDirectoryResponse>, since 0;
    }

    /// Replicas in one directory.
    AssignedDirectoryResponse (versions 0..=0) {
        /// The directory id.
        id: Uuid, since 0;
        /// The results by topic.
        topics: Vec<AssignedTopicResponse>, since 0;
    }

    /// Partitions of one topic.
    AssignedTopicResponse (versions 0..=0) {
        /// The topic id.
        topic_id: Uuid, since 0;
        /// The results by partition.
        partitions: Vec<AssignedPartitionResponse>, since 0;
    }

    /// One partition.
    AssignedPartitionResponse (versions 0..=0) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// The partition-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
    }
}
