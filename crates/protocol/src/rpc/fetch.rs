//! Fetch: reads records from an offset. Followers and observers use it to replicate the metadata log.
//!
//! Versions below 13 use topic names instead of ids and cannot fetch the metadata log.

use super::{ErrorCode, LeaderIdAndEpoch, SnapshotId};
use crate::wire::LogBytes;
use crate::{Epoch, NodeId, Offset, PartitionId, ProducerId, Uuid};

crate::messages! {
    /// Requests records.
    ///
    /// Source: `FetchRequest.json`, Kafka 4.3.
    FetchRequest (key 1, versions 13..=18, flexible since 12) -> FetchResponse {
        /// The requester's cluster id. The leader rejects a mismatch.
        cluster_id: Option<String>, since 13, tag 0;
        /// The replica id, or `None` for a consumer. Replicas also set `replica_state`; each version sends
        /// one.
        replica_id: Option<NodeId>, since 13, until 14 or dropped;
        /// The fetching replica.
        replica_state: ReplicaState, since 15 or dropped, tag 1;
        /// Maximum time to wait for `min_bytes`, in milliseconds.
        max_wait_ms: i32, since 13;
        /// Minimum number of bytes to wait for.
        min_bytes: i32, since 13;
        /// Maximum response size in bytes. The first batch is returned even if it is larger.
        max_bytes: i32 = i32::MAX, since 13;
        /// 0 for `read_uncommitted`, 1 for `read_committed`.
        isolation_level: i8, since 13;
        /// The fetch session id, or 0 for none.
        session_id: i32, since 13;
        /// The fetch session epoch, or −1 for none.
        session_epoch: i32 = -1, since 13;
        /// The topics to fetch.
        topics: Vec<FetchTopic>, since 13;
        /// The partitions to remove from the fetch session.
        forgotten_topics_data: Vec<ForgottenTopic>, since 13;
        /// The consumer's rack.
        rack_id: String, since 13;
    }

    /// Identifies the fetching replica.
    ReplicaState (versions 0..=0) {
        /// The replica id, or `None` for a consumer.
        replica_id: Option<NodeId>, since 0;
        /// The broker epoch, or −1 if there is none.
        replica_epoch: i64 = -1, since 0;
    }

    /// Partitions of one topic.
    FetchTopic (versions 13..=18) {
        /// The topic id.
        topic_id: Uuid, since 13;
        /// The partitions to fetch.
        partitions: Vec<FetchPartition>, since 13;
    }

    /// The fetch position in one partition.
    FetchPartition (versions 13..=18) {
        /// The partition index.
        partition: PartitionId, since 13;
        /// The leader epoch known to the requester.
        current_leader_epoch: Epoch = Epoch(-1), since 13;
        /// Offset of the first record to fetch.
        fetch_offset: Offset, since 13;
        /// Epoch of the last fetched record, or −1 if there is none.
        last_fetched_epoch: Epoch = Epoch(-1), since 13;
        /// The follower's log start offset, or −1 if the requester is not a follower.
        log_start_offset: Offset = Offset(-1), since 13;
        /// Maximum number of bytes to fetch from this partition.
        partition_max_bytes: i32, since 13;
        /// The replica's directory id (KIP-853), or zero if it has none.
        replica_directory_id: Uuid, since 17 or dropped, tag 0;
        /// The follower's high watermark; −1 if unknown, `i64::MAX` if not provided (KIP-1166).
        high_watermark: Offset = Offset(i64::MAX), since 18 or dropped, tag 1;
    }

    /// Partitions to remove from a fetch session.
    ForgottenTopic (versions 0..=0) {
        /// The topic id.
        topic_id: Uuid, since 0;
        /// The partition indexes.
        partitions: Vec<PartitionId>, since 0;
    }

    /// The fetched records.
    ///
    /// Source: `FetchResponse.json`, Kafka 4.3.
    FetchResponse (key 1, versions 13..=18, flexible since 12) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 13;
        /// The top-level error code.
        error_code: ErrorCode = ErrorCode::None, since 13;
        /// The fetch session id, or 0 for none.
        session_id: i32, since 13;
        /// The results by topic.
        responses: Vec<FetchTopicResponse>, since 13;
        /// Endpoints of the leaders referenced in the response.
        node_endpoints: Vec<NodeEndpoint>, since 16 or dropped, tag 0;
    }

    /// Partitions of one topic.
    FetchTopicResponse (versions 0..=0) {
        /// The topic id.
        topic_id: Uuid, since 0;
        /// The results by partition.
        partitions: Vec<FetchPartitionResponse>, since 0;
    }

    /// Records of one partition.
    FetchPartitionResponse (versions 0..=0) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// The partition-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The high watermark (exclusive), or −1 if unknown.
        high_watermark: Offset, since 0;
        /// The last stable offset; no transaction is open below it.
        last_stable_offset: Offset = Offset(-1), since 0;
        /// The leader's log start offset.
        log_start_offset: Offset = Offset(-1), since 0;
        /// Set if the requester's log diverges: the last epoch and end offset that both logs may share.
        diverging_epoch: EpochEndOffset, since 0, tag 0;
        /// The current leader and epoch.
        current_leader: LeaderIdAndEpoch, since 0, tag 1;
        /// The snapshot to fetch instead, set if the offset is no longer in the leader's log.
        snapshot_id: SnapshotId, since 0, tag 2;
        /// The aborted transactions.
        aborted_transactions: Option<Vec<AbortedTransaction>> = Some(Vec::new()), since 0;
        /// The replica that a consumer should prefer for its next fetch.
        preferred_read_replica: Option<NodeId>, since 0;
        /// Record batches. The last one may be truncated.
        records: Option<LogBytes>, since 0;
    }

    /// The end offset of an epoch in the leader's log.
    EpochEndOffset (versions 0..=0) {
        /// The epoch, −1 for none.
        epoch: Epoch = Epoch(-1), since 0;
        /// The end offset, exclusive.
        end_offset: Offset = Offset(-1), since 0;
    }

    /// An aborted transaction.
    AbortedTransaction (versions 0..=0) {
        /// The producer id.
        producer_id: ProducerId, since 0;
        /// First offset of the transaction.
        first_offset: Offset, since 0;
    }

    /// The endpoint of a node.
    NodeEndpoint (versions 0..=0) {
        /// The node id.
        node_id: NodeId, since 0;
        /// Host.
        host: String, since 0;
        /// Port.
        port: i32, since 0;
        /// Rack.
        rack: Option<String>, since 0;
    }
}

impl FetchRequest {
    /// Returns the replica id from whichever field this version uses. Tools send negative ids and get `None`.
    pub fn replica(&self) -> Option<NodeId> {
        let replica = self.replica_state.replica_id.or(self.replica_id);
        replica.filter(|id| *id >= NodeId(0))
    }
}
