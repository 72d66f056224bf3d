//! The versions of Fetch that name their topics, which every release from Kafka 0.11 on has. They are separate because
//! controllers must not advertise them.

use super::{AbortedTransaction, ErrorCode};
use crate::wire::LogBytes;
use crate::{LeaderEpoch, NodeId, Offset, PartitionId};

crate::messages! {
    /// Requests records from a broker.
    ///
    /// Source: `FetchRequest.json`, Kafka 3.9.
    FetchByNameRequest (key 1, versions 5..=11, flexible since 12) -> FetchByNameResponse {
        /// The replica id, or `None` for a consumer.
        replica_id: Option<NodeId>, since 5;
        /// Maximum time to wait for `min_bytes`, in milliseconds.
        max_wait_ms: i32, since 5;
        /// Minimum number of bytes to wait for.
        min_bytes: i32, since 5;
        /// Maximum response size in bytes. The first batch is returned even if it is larger.
        max_bytes: i32 = i32::MAX, since 5;
        /// 0 for `read_uncommitted`, 1 for `read_committed`.
        isolation_level: i8, since 5;
        /// The fetch session id, or 0 for none.
        session_id: i32, since 7;
        /// The fetch session epoch, or −1 for none.
        session_epoch: i32 = -1, since 7;
        /// The topics to fetch.
        topics: Vec<FetchByNameTopic>, since 5;
        /// The partitions to remove from the fetch session.
        forgotten_topics_data: Vec<ForgottenTopicName>, since 7;
        /// The consumer's rack.
        rack_id: String, since 11;
    }

    /// Partitions of one topic.
    FetchByNameTopic (versions 5..=11) {
        /// The topic name.
        topic: String, since 5;
        /// The partitions to fetch.
        partitions: Vec<FetchByNamePartition>, since 5;
    }

    /// The fetch position in one partition.
    FetchByNamePartition (versions 5..=11) {
        /// The partition index.
        partition: PartitionId, since 5;
        /// The leader epoch known to the requester.
        current_leader_epoch: LeaderEpoch = LeaderEpoch(-1), since 9;
        /// Offset of the first record to fetch.
        fetch_offset: Offset, since 5;
        /// The follower's log start offset, or −1 if the requester is not a follower.
        log_start_offset: Offset = Offset(-1), since 5;
        /// Maximum number of bytes to fetch from this partition.
        partition_max_bytes: i32, since 5;
    }

    /// Partitions to remove from a fetch session.
    ForgottenTopicName (versions 0..=0) {
        /// The topic name.
        topic: String, since 0;
        /// The partition indexes.
        partitions: Vec<PartitionId>, since 0;
    }

    /// The fetched records.
    ///
    /// Source: `FetchResponse.json`, Kafka 3.9.
    FetchByNameResponse (key 1, versions 5..=11, flexible since 12) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 5;
        /// The top-level error code.
        error_code: ErrorCode = ErrorCode::None, since 7;
        /// The fetch session id, or 0 for none.
        session_id: i32, since 7;
        /// The results by topic.
        responses: Vec<FetchByNameTopicResponse>, since 5;
    }

    /// Partitions of one topic.
    FetchByNameTopicResponse (versions 5..=11) {
        /// The topic name.
        topic: String, since 5;
        /// The results by partition.
        partitions: Vec<FetchByNamePartitionResponse>, since 5;
    }

    /// Records of one partition.
    FetchByNamePartitionResponse (versions 5..=11) {
        /// The partition index.
        partition_index: PartitionId, since 5;
        /// The partition-level error code.
        error_code: ErrorCode = ErrorCode::None, since 5;
        /// The high watermark (exclusive), or −1 if unknown.
        high_watermark: Offset, since 5;
        /// The last stable offset; no transaction is open below it.
        last_stable_offset: Offset = Offset(-1), since 5;
        /// The replica's log start offset.
        log_start_offset: Offset = Offset(-1), since 5;
        /// The aborted transactions that overlap the records.
        aborted_transactions: Option<Vec<AbortedTransaction>> = Some(Vec::new()), since 5;
        /// The replica that a consumer should use instead. The response then has no records.
        preferred_read_replica: Option<NodeId>, since 11;
        /// Record batches. The last one may be truncated.
        records: Option<LogBytes>, since 5;
    }
}
