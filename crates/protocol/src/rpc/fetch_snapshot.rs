//! FetchSnapshot: downloads a metadata snapshot in chunks (KIP-630).

use super::{ErrorCode, LeaderEndpoint, LeaderIdAndEpoch, SnapshotId};
use crate::wire::LogBytes;
use crate::{Epoch, NodeId, PartitionId, Uuid};

crate::messages! {
    /// Requests a chunk of a snapshot.
    ///
    /// Source: `FetchSnapshotRequest.json`, Kafka 4.3.
    FetchSnapshotRequest (key 59, versions 0..=1) -> FetchSnapshotResponse {
        /// The requester's cluster id. The leader rejects a mismatch.
        cluster_id: Option<String>, since 0, tag 0;
        /// The replica id, or `None` if the requester is not a replica.
        replica_id: Option<NodeId>, since 0;
        /// Maximum response size in bytes.
        max_bytes: i32 = i32::MAX, since 0;
        /// The topics to fetch.
        topics: Vec<SnapshotTopic>, since 0;
    }

    /// Partitions of one topic.
    SnapshotTopic (versions 0..=1) {
        /// The topic name.
        name: String, since 0;
        /// The partitions to fetch.
        partitions: Vec<SnapshotPartition>, since 0;
    }

    /// The snapshot and position to fetch.
    SnapshotPartition (versions 0..=1) {
        /// The partition index.
        partition: PartitionId, since 0;
        /// The leader epoch known to the requester.
        current_leader_epoch: Epoch, since 0;
        /// The snapshot id.
        snapshot_id: SnapshotId, since 0;
        /// Byte position in the snapshot to start from.
        position: i64, since 0;
        /// The replica's directory id (KIP-853), or zero if it has none.
        replica_directory_id: Uuid, since 1 or dropped, tag 0;
    }

    /// A chunk of a snapshot.
    ///
    /// Source: `FetchSnapshotResponse.json`, Kafka 4.3.
    FetchSnapshotResponse (key 59, versions 0..=1) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The top-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The results by topic.
        topics: Vec<SnapshotTopicResponse>, since 0;
        /// Endpoints of the leaders referenced in the response.
        node_endpoints: Vec<LeaderEndpoint>, since 1 or dropped, tag 0;
    }

    /// Partitions of one topic.
    SnapshotTopicResponse (versions 0..=1) {
        /// The topic name.
        name: String, since 0;
        /// The results by partition.
        partitions: Vec<SnapshotPartitionResponse>, since 0;
    }

    /// A chunk of one partition's snapshot.
    SnapshotPartitionResponse (versions 0..=1) {
        /// The partition index.
        index: PartitionId, since 0;
        /// The partition-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The snapshot id.
        snapshot_id: SnapshotId, since 0;
        /// The current leader. If omitted on the wire, it defaults to node 0 in epoch 0, not to "no leader".
        current_leader: LeaderIdAndEpoch = LeaderIdAndEpoch {
            leader_id: Some(NodeId(0)),
            leader_epoch: Epoch(0),
            ..Default::default()
        }, since 0, tag 0;
        /// Total size of the snapshot in bytes.
        size: i64, since 0;
        /// Byte position of this chunk in the snapshot.
        position: i64, since 0;
        /// The chunk, which need not be aligned to batch boundaries.
        unaligned_records: LogBytes, since 0;
    }
}
