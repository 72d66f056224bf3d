//! CreatePartitions: adds partitions to existing topics.
//!
//! Source: KIP-195; KIP-599 (version 3: quota).

use super::ErrorCode;
use crate::NodeId;

crate::messages! {
    /// Adds partitions to topics.
    ///
    /// Source: `CreatePartitionsRequest.json`, Kafka 4.3.
    CreatePartitionsRequest (key 37, versions 0..=3, flexible since 2) -> CreatePartitionsResponse {
        /// The topics.
        topics: Vec<CreatePartitionsTopic>, since 0;
        /// Timeout in milliseconds.
        timeout_ms: i32, since 0;
        /// Whether to validate the request without applying it.
        validate_only: bool, since 0;
    }

    /// A topic to add partitions to.
    CreatePartitionsTopic (versions 0..=0) {
        /// The topic name.
        name: String, since 0;
        /// The new total number of partitions.
        count: i32, since 0;
        /// Replica assignments of the new partitions, or `None` to let the controller choose.
        assignments: Option<Vec<CreatePartitionsAssignment>> = Some(Vec::new()), since 0;
    }

    /// The replica assignment of a new partition.
    CreatePartitionsAssignment (versions 0..=0) {
        /// The replicas, with the preferred leader first.
        broker_ids: Vec<NodeId>, since 0;
    }

    /// The results of adding partitions.
    ///
    /// Source: `CreatePartitionsResponse.json`, Kafka 4.3.
    CreatePartitionsResponse (key 37, versions 0..=3, flexible since 2) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// One result per topic.
        results: Vec<CreatePartitionsTopicResult>, since 0;
    }

    /// The result for one topic.
    CreatePartitionsTopicResult (versions 0..=0) {
        /// The topic name.
        name: String, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
    }
}
