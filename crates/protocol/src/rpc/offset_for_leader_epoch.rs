//! OffsetForLeaderEpoch: the offset at which a leader epoch ends in the leader's log. Only leaders serve this
//! API.
//!
//! Source: KIP-101, KIP-279, KIP-320. Version 0 is the only one of Kafka 1.1.

use super::ErrorCode;
use crate::{LeaderEpoch, NodeId, Offset, PartitionId};

crate::messages! {
    /// Requests the end of one leader epoch of each partition.
    ///
    /// Source: `OffsetForLeaderEpochRequest.json`, Kafka 4.3.
    OffsetForLeaderEpochRequest (key 23, versions 0..=4, flexible since 4) -> OffsetForLeaderEpochResponse {
        /// Requesting broker; `None` for a client.
        replica_id: Option<NodeId>, since 3;
        /// Requested partitions, by topic.
        topics: Vec<OffsetForLeaderTopic>, since 0;
    }

    /// Requested partitions of one topic.
    OffsetForLeaderTopic (versions 0..=4) {
        /// Topic name.
        topic: String, since 0;
        /// Requested partitions.
        partitions: Vec<OffsetForLeaderPartition>, since 0;
    }

    /// A requested partition.
    OffsetForLeaderPartition (versions 0..=4) {
        /// Partition number.
        partition: PartitionId, since 0;
        /// Leader epoch that the broker must have; −1 for any.
        current_leader_epoch: LeaderEpoch = LeaderEpoch(-1), since 2;
        /// Epoch whose end is requested.
        leader_epoch: LeaderEpoch, since 0;
    }

    /// The requested end offsets.
    ///
    /// Source: `OffsetForLeaderEpochResponse.json`, Kafka 4.3.
    OffsetForLeaderEpochResponse (key 23, versions 0..=4, flexible since 4) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 2;
        /// Results by topic.
        topics: Vec<OffsetForLeaderTopicResult>, since 0;
    }

    /// Results for one topic.
    OffsetForLeaderTopicResult (versions 0..=4) {
        /// Topic name.
        topic: String, since 0;
        /// Results by partition.
        partitions: Vec<LeaderEpochEndOffset>, since 0;
    }

    /// Result for one partition.
    LeaderEpochEndOffset (versions 0..=4) {
        /// Error for this partition.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// Partition number.
        partition: PartitionId, since 0;
        /// Largest epoch in the log that is not above the requested one.
        leader_epoch: LeaderEpoch = LeaderEpoch(-1), since 1;
        /// First offset of the next epoch; −1 if the requested epoch is above the leader's.
        end_offset: Offset = Offset(-1), since 0;
    }
}
