//! AlterPartitionReassignments and ListPartitionReassignments: move replicas between brokers.
//!
//! Source: KIP-455; KIP-860 (version 1: option to forbid replication factor changes).

use super::ErrorCode;
use crate::{NodeId, PartitionId};

crate::messages! {
    /// Starts or cancels partition reassignments.
    ///
    /// Source: `AlterPartitionReassignmentsRequest.json`, Kafka 4.3.
    AlterPartitionReassignmentsRequest (key 45, versions 0..=1) -> AlterPartitionReassignmentsResponse {
        /// Timeout in milliseconds.
        timeout_ms: i32 = 60_000, since 0;
        /// Whether a reassignment may change the replication factor.
        allow_replication_factor_change: bool = true, since 1;
        /// The topics to reassign.
        topics: Vec<ReassignableTopic>, since 0;
    }

    /// Partitions of one topic.
    ReassignableTopic (versions 0..=0) {
        /// The topic name.
        name: String, since 0;
        /// The partitions to reassign.
        partitions: Vec<ReassignablePartition>, since 0;
    }

    /// The target replicas of one partition.
    ReassignablePartition (versions 0..=0) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// The replicas, with the preferred leader first. `None` cancels an ongoing reassignment.
        replicas: Option<Vec<NodeId>>, since 0;
    }

    /// The results of starting or cancelling reassignments.
    ///
    /// Source: `AlterPartitionReassignmentsResponse.json`, Kafka 4.3.
    AlterPartitionReassignmentsResponse (key 45, versions 0..=1, flexible since 0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The value from the request.
        allow_replication_factor_change: bool = true, since 1 or dropped;
        /// The top-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
        /// The results by topic.
        responses: Vec<ReassignableTopicResponse>, since 0;
    }

    /// Partitions of one topic.
    ReassignableTopicResponse (versions 0..=0) {
        /// The topic name.
        name: String, since 0;
        /// The results by partition.
        partitions: Vec<ReassignablePartitionResponse>, since 0;
    }

    /// The result for one partition.
    ReassignablePartitionResponse (versions 0..=0) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// The partition-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
    }

    /// Lists ongoing reassignments.
    ///
    /// Source: `ListPartitionReassignmentsRequest.json`, Kafka 4.3.
    ListPartitionReassignmentsRequest (key 46, versions 0..=0) -> ListPartitionReassignmentsResponse {
        /// Timeout in milliseconds.
        timeout_ms: i32 = 60_000, since 0;
        /// The partitions to list, or `None` for all.
        topics: Option<Vec<ListPartitionReassignmentsTopic>>, since 0;
    }

    /// Partitions of one topic.
    ListPartitionReassignmentsTopic (versions 0..=0) {
        /// The topic name.
        name: String, since 0;
        /// The partition indexes.
        partition_indexes: Vec<PartitionId>, since 0;
    }

    /// The ongoing reassignments.
    ///
    /// Source: `ListPartitionReassignmentsResponse.json`, Kafka 4.3.
    ListPartitionReassignmentsResponse (key 46, versions 0..=0, flexible since 0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
        /// Topics with reassignments.
        topics: Vec<OngoingTopic>, since 0;
    }

    /// Reassignments of one topic.
    OngoingTopic (versions 0..=0) {
        /// The topic name.
        name: String, since 0;
        /// The partitions being reassigned.
        partitions: Vec<OngoingPartition>, since 0;
    }

    /// The reassignment of one partition.
    OngoingPartition (versions 0..=0) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// The current replicas, both old and new.
        replicas: Vec<NodeId>, since 0;
        /// The replicas being added.
        adding_replicas: Vec<NodeId>, since 0;
        /// The replicas being removed.
        removing_replicas: Vec<NodeId>, since 0;
    }
}
