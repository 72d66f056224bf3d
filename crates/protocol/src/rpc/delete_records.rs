//! DeleteRecords (KIP-107): raises the log start offsets of partitions. Only their leaders serve this API.

use super::ErrorCode;
use crate::{Offset, PartitionId};

crate::messages! {
    /// Deletes the records below an offset of each partition.
    ///
    /// Source: `DeleteRecordsRequest.json`, Kafka 3.9.
    DeleteRecordsRequest (key 21, versions 0..=2, flexible since 2) -> DeleteRecordsResponse {
        /// The partitions, by topic.
        topics: Vec<DeleteRecordsTopic>, since 0;
        /// The time that the leader waits for its followers, in milliseconds.
        timeout_ms: i32, since 0;
    }

    /// The requested partitions of one topic.
    DeleteRecordsTopic (versions 0..=2) {
        /// Topic name.
        name: String, since 0;
        /// The partitions.
        partitions: Vec<DeleteRecordsPartition>, since 0;
    }

    /// A requested partition.
    DeleteRecordsPartition (versions 0..=2) {
        /// Partition number.
        partition_index: PartitionId, since 0;
        /// The new log start offset; −1 for the high watermark.
        offset: Offset, since 0;
    }

    /// The results of the deletions.
    ///
    /// Source: `DeleteRecordsResponse.json`, Kafka 3.9.
    DeleteRecordsResponse (key 21, versions 0..=2, flexible since 2) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// Results by topic.
        topics: Vec<DeleteRecordsTopicResult>, since 0;
    }

    /// Results for one topic.
    DeleteRecordsTopicResult (versions 0..=2) {
        /// Topic name.
        name: String, since 0;
        /// Results by partition.
        partitions: Vec<DeleteRecordsPartitionResult>, since 0;
    }

    /// Result for one partition.
    DeleteRecordsPartitionResult (versions 0..=2) {
        /// Partition number.
        partition_index: PartitionId, since 0;
        /// The lowest log start offset of the live replicas.
        low_watermark: Offset, since 0;
        /// Error for this partition.
        error_code: ErrorCode = ErrorCode::None, since 0;
    }
}
