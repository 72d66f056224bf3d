//! DescribeLogDirs (KIP-113), which only brokers serve. Every release from 1.0 on supports version 0 or 1.

use super::ErrorCode;
use crate::PartitionId;

crate::messages! {
    /// Requests a broker's log directories.
    ///
    /// Source: `DescribeLogDirsRequest.json`, Kafka 3.9.
    DescribeLogDirsRequest (key 35, versions 0..=4, flexible since 2) -> DescribeLogDirsResponse {
        /// The partitions whose replicas are listed too.
        topics: Vec<DescribableLogDirTopic>, since 0;
    }

    /// The requested partitions of a topic.
    DescribableLogDirTopic (versions 0..=0) {
        /// The topic name.
        topic: String, since 0;
        /// The partitions.
        partitions: Vec<PartitionId>, since 0;
    }

    /// The log directories.
    ///
    /// Source: `DescribeLogDirsResponse.json`, Kafka 3.9.
    DescribeLogDirsResponse (key 35, versions 0..=4, flexible since 2) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code of the whole request.
        error_code: ErrorCode = ErrorCode::None, since 3;
        /// One result per directory; none if the client is not authorized.
        results: Vec<DescribeLogDirsResult>, since 0;
    }

    /// One log directory.
    DescribeLogDirsResult (versions 0..=4) {
        /// The error code; `KAFKA_STORAGE_ERROR` if the directory is offline.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The absolute path.
        log_dir: String, since 0;
        /// The requested replicas, by topic.
        topics: Vec<DescribeLogDirsTopic>, since 0;
        /// The size of its volume in bytes; −1 if it is unknown.
        total_bytes: i64 = -1, since 4;
        /// The free space on that volume in bytes; −1 if it is unknown.
        usable_bytes: i64 = -1, since 4;
    }

    /// The replicas of a topic in one directory.
    DescribeLogDirsTopic (versions 0..=0) {
        /// The topic name.
        name: String, since 0;
        /// The replicas.
        partitions: Vec<DescribeLogDirsPartition>, since 0;
    }

    /// One replica.
    DescribeLogDirsPartition (versions 0..=0) {
        /// The partition.
        partition_index: PartitionId, since 0;
        /// The size of its segments in bytes.
        partition_size: i64, since 0;
        /// The number of offsets by which it lags.
        offset_lag: i64, since 0;
        /// True for the target of a move between directories.
        is_future_key: bool, since 0;
    }
}
