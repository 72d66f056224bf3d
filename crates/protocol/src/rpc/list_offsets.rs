//! ListOffsets: the log start offset or high watermark of partitions.
//!
//! Source: KIP-79; KIP-207 (`OFFSET_NOT_AVAILABLE`). Version 2 is the highest of Kafka 1.1; every broker
//! from 3.5 on supports 8 (KIP-405).

use super::ErrorCode;
use crate::{LeaderEpoch, NodeId, Offset, PartitionId, Timestamp};

/// Value of [`ListOffsetsPartition::timestamp`] that requests the high watermark.
pub const LATEST_TIMESTAMP: Timestamp = Timestamp(-1);
/// Value of [`ListOffsetsPartition::timestamp`] that requests the log start offset.
pub const EARLIEST_TIMESTAMP: Timestamp = Timestamp(-2);
/// Value of [`ListOffsetsPartition::timestamp`] that requests the first offset on the disk, from version 8 on.
pub const EARLIEST_LOCAL_TIMESTAMP: Timestamp = Timestamp(-4);
/// Value of [`ListOffsetsRequest::replica_id`] that followers serve too. The latest offset is then the log end offset.
pub const DEBUGGING_REPLICA: NodeId = NodeId(-2);

crate::messages! {
    /// Requests one offset of each partition.
    ///
    /// Source: `ListOffsetsRequest.json`, Kafka 4.3.
    ListOffsetsRequest (key 2, versions 2..=8, flexible since 6) -> ListOffsetsResponse {
        /// Requesting broker; `None` for a client.
        replica_id: Option<NodeId>, since 0;
        /// 0 to read up to the high watermark, 1 up to the last stable offset.
        isolation_level: i8, since 0;
        /// Requested partitions, by topic.
        topics: Vec<ListOffsetsTopic>, since 0;
    }

    /// Requested partitions of one topic.
    ListOffsetsTopic (versions 0..=8) {
        /// Topic name.
        name: String, since 0;
        /// Requested partitions.
        partitions: Vec<ListOffsetsPartition>, since 0;
    }

    /// A requested partition.
    ListOffsetsPartition (versions 0..=8) {
        /// Partition number.
        partition_index: PartitionId, since 0;
        /// Leader epoch that the broker must have; −1 for any.
        current_leader_epoch: LeaderEpoch = LeaderEpoch(-1), since 4;
        /// Time to search for, [`LATEST_TIMESTAMP`] or [`EARLIEST_TIMESTAMP`].
        timestamp: Timestamp, since 0;
    }

    /// The requested offsets.
    ///
    /// Source: `ListOffsetsResponse.json`, Kafka 4.3.
    ListOffsetsResponse (key 2, versions 2..=8, flexible since 6) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// Results by topic.
        topics: Vec<ListOffsetsTopicResponse>, since 0;
    }

    /// Results for one topic.
    ListOffsetsTopicResponse (versions 0..=8) {
        /// Topic name.
        name: String, since 0;
        /// Results by partition.
        partitions: Vec<ListOffsetsPartitionResponse>, since 0;
    }

    /// Result for one partition.
    ListOffsetsPartitionResponse (versions 0..=8) {
        /// Partition number.
        partition_index: PartitionId, since 0;
        /// Error for this partition.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// Timestamp of the record that was found; −1 if there was no search by time.
        timestamp: Timestamp = Timestamp(-1), since 0;
        /// The requested offset.
        offset: Offset = Offset(-1), since 0;
        /// Leader epoch at that offset.
        leader_epoch: LeaderEpoch = LeaderEpoch(-1), since 4;
    }
}
