//! ElectLeaders: triggers partition leader elections.
//!
//! Source: KIP-183; KIP-460 (version 1: unclean elections).

use super::ErrorCode;
use crate::PartitionId;

crate::messages! {
    /// Requests leader elections.
    ///
    /// Source: `ElectLeadersRequest.json`, Kafka 4.3.
    ElectLeadersRequest (key 43, versions 0..=2, flexible since 2) -> ElectLeadersResponse {
        /// Election type: 0 for preferred, 1 for unclean (partitions without a leader).
        election_type: i8, since 1;
        /// The partitions, or `None` for all that need an election.
        topic_partitions: Option<Vec<TopicPartitions>>, since 0;
        /// Timeout in milliseconds.
        timeout_ms: i32 = 60_000, since 0;
    }

    /// Partitions of one topic.
    TopicPartitions (versions 0..=2) {
        /// The topic name.
        topic: String, since 0;
        /// The partition indexes.
        partitions: Vec<PartitionId>, since 0;
    }

    /// The election results.
    ///
    /// Source: `ElectLeadersResponse.json`, Kafka 4.3.
    ElectLeadersResponse (key 43, versions 0..=2, flexible since 2) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The top-level error code. Version 0 reports it on each partition.
        error_code: ErrorCode = ErrorCode::None, since 1 or dropped;
        /// The results by topic.
        replica_election_results: Vec<ReplicaElectionResult>, since 0;
    }

    /// The election results for one topic.
    ReplicaElectionResult (versions 0..=2) {
        /// The topic name.
        topic: String, since 0;
        /// The results by partition.
        partition_result: Vec<PartitionElectionResult>, since 0;
    }

    /// The election result for one partition.
    PartitionElectionResult (versions 0..=2) {
        /// The partition index.
        partition_id: PartitionId, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
    }
}
