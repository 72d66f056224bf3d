//! DescribeQuorum: lists the voters and observers and their replication progress.
//!
//! Source: KIP-595; KIP-836 (version 1: timestamps); KIP-853 (version 2: directories, nodes, messages).

use super::ErrorCode;
use crate::control::VoterEndpoint;
use crate::{Epoch, NodeId, Offset, PartitionId, Timestamp, Uuid};

crate::messages! {
    /// Requests the quorum status from the leader.
    ///
    /// Source: `DescribeQuorumRequest.json`, Kafka 4.3.
    DescribeQuorumRequest (key 55, versions 0..=2) -> DescribeQuorumResponse {
        /// The topics to describe; only the metadata log is valid.
        topics: Vec<DescribeQuorumTopic>, since 0;
    }

    /// Partitions of one topic.
    DescribeQuorumTopic (versions 0..=0) {
        /// The topic name.
        topic_name: String, since 0;
        /// The partitions.
        partitions: Vec<DescribeQuorumPartition>, since 0;
    }

    /// One partition.
    DescribeQuorumPartition (versions 0..=0) {
        /// The partition index.
        partition_index: PartitionId, since 0;
    }

    /// The quorum status.
    ///
    /// Source: `DescribeQuorumResponse.json`, Kafka 4.3.
    DescribeQuorumResponse (key 55, versions 0..=2) {
        /// The top-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 2 or dropped;
        /// The results by topic.
        topics: Vec<DescribeQuorumTopicResponse>, since 0;
        /// The voters' endpoints.
        nodes: Vec<QuorumNode>, since 2 or dropped;
    }

    /// Partitions of one topic.
    DescribeQuorumTopicResponse (versions 0..=2) {
        /// The topic name.
        topic_name: String, since 0;
        /// The results by partition.
        partitions: Vec<DescribeQuorumPartitionResponse>, since 0;
    }

    /// The quorum status of one partition.
    DescribeQuorumPartitionResponse (versions 0..=2) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// The partition-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 2 or dropped;
        /// The leader id, or `None` if unknown.
        leader_id: Option<NodeId>, since 0;
        /// The latest known epoch.
        leader_epoch: Epoch, since 0;
        /// The high watermark (exclusive), or −1 if unknown.
        high_watermark: Offset, since 0;
        /// The voters, including the leader.
        current_voters: Vec<QuorumReplica>, since 0;
        /// The observers that fetched recently.
        observers: Vec<QuorumReplica>, since 0;
    }

    /// The replication progress of one replica.
    QuorumReplica (versions 0..=2) {
        /// The replica id.
        replica_id: NodeId, since 0;
        /// The replica's directory id, or zero if it has none.
        replica_directory_id: Uuid, since 2 or dropped;
        /// The log end offset (exclusive), or −1 if unknown.
        log_end_offset: Offset, since 0;
        /// Time of the last fetch on the leader's clock, or −1 if unknown.
        last_fetch_timestamp: Timestamp = Timestamp(-1), since 1 or dropped;
        /// Time at which the replica was last caught up with the leader, or −1 if unknown.
        last_caught_up_timestamp: Timestamp = Timestamp(-1), since 1 or dropped;
    }

    /// The endpoints of one voter.
    QuorumNode (versions 0..=0) {
        /// The voter id.
        node_id: NodeId, since 0;
        /// The voter's listeners.
        listeners: Vec<VoterEndpoint>, since 0;
    }
}
