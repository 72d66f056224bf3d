//! BeginQuorumEpoch and EndQuorumEpoch: a leader announces its election or resignation to the voters.
//!
//! Source: KIP-595; KIP-853 (version 1: flexible, directory ids and endpoints).

use super::{ErrorCode, LeaderEndpoint};
use crate::control::VoterEndpoint;
use crate::{Epoch, NodeId, PartitionId, Uuid};

crate::messages! {
    /// Announces a new leader to a voter.
    ///
    /// Source: `BeginQuorumEpochRequest.json`, Kafka 4.3.
    BeginQuorumEpochRequest (key 53, versions 0..=1, flexible since 1) -> BeginQuorumEpochResponse {
        /// The leader's cluster id. The voter rejects a mismatch.
        cluster_id: Option<String>, since 0;
        /// The id of the receiving voter, or `None` if not specified.
        voter_id: Option<NodeId>, since 1 or dropped;
        /// The topics; only the metadata log is valid.
        topics: Vec<BeginEpochTopic>, since 0;
        /// The leader's endpoints, one per listener.
        leader_endpoints: Vec<VoterEndpoint>, since 1 or dropped;
    }

    /// Partitions of one topic.
    BeginEpochTopic (versions 0..=1) {
        /// The topic name.
        topic_name: String, since 0;
        /// The partitions.
        partitions: Vec<BeginEpochPartition>, since 0;
    }

    /// The new leader of one partition.
    BeginEpochPartition (versions 0..=1) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// Directory id of the receiving voter, or zero for any.
        voter_directory_id: Uuid, since 1 or dropped;
        /// The leader id.
        leader_id: NodeId, since 0;
        /// The leader epoch.
        leader_epoch: Epoch, since 0;
    }

    /// The leader and epoch that the voter now knows.
    ///
    /// Source: `BeginQuorumEpochResponse.json`, Kafka 4.3.
    BeginQuorumEpochResponse (key 53, versions 0..=1, flexible since 1) {
        /// The top-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The results by topic.
        topics: Vec<QuorumEpochTopic>, since 0;
        /// Endpoints of the leaders referenced in the response.
        node_endpoints: Vec<LeaderEndpoint>, since 1 or dropped, tag 0;
    }

    /// Announces the leader's resignation and its preferred successors to a voter.
    ///
    /// Source: `EndQuorumEpochRequest.json`, Kafka 4.3.
    EndQuorumEpochRequest (key 54, versions 0..=1, flexible since 1) -> EndQuorumEpochResponse {
        /// The leader's cluster id. The voter rejects a mismatch.
        cluster_id: Option<String>, since 0;
        /// The topics; only the metadata log is valid.
        topics: Vec<EndEpochTopic>, since 0;
        /// The leader's endpoints, one per listener.
        leader_endpoints: Vec<VoterEndpoint>, since 1 or dropped;
    }

    /// Partitions of one topic.
    EndEpochTopic (versions 0..=1) {
        /// The topic name.
        topic_name: String, since 0;
        /// The partitions.
        partitions: Vec<EndEpochPartition>, since 0;
    }

    /// The resigning leader and its successors. The leader sets both lists; each version sends one.
    EndEpochPartition (versions 0..=1) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// The id of the resigning leader.
        leader_id: NodeId, since 0;
        /// The leader epoch.
        leader_epoch: Epoch, since 0;
        /// Voters by descending log end offset, the order in which they should start elections.
        preferred_successors: Vec<NodeId>, since 0, until 0 or dropped;
        /// The preferred successors, with their directory ids.
        preferred_candidates: Vec<PreferredCandidate>, since 1 or dropped;
    }

    /// A preferred successor of a resigning leader.
    PreferredCandidate (versions 0..=0) {
        /// The voter id.
        candidate_id: NodeId, since 0;
        /// The voter's directory id, or zero for any.
        candidate_directory_id: Uuid, since 0;
    }

    /// The leader and epoch that the voter now knows.
    ///
    /// Source: `EndQuorumEpochResponse.json`, Kafka 4.3.
    EndQuorumEpochResponse (key 54, versions 0..=1, flexible since 1) {
        /// The top-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The results by topic.
        topics: Vec<QuorumEpochTopic>, since 0;
        /// Endpoints of the leaders referenced in the response.
        node_endpoints: Vec<LeaderEndpoint>, since 1 or dropped, tag 0;
    }

    /// Partitions of one topic.
    QuorumEpochTopic (versions 0..=0) {
        /// The topic name.
        topic_name: String, since 0;
        /// The results by partition.
        partitions: Vec<QuorumEpochPartition>, since 0;
    }

    /// The leader and epoch that the voter knows for one partition.
    QuorumEpochPartition (versions 0..=0) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// The partition-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The leader id, or `None` if unknown.
        leader_id: Option<NodeId>, since 0;
        /// The voter's epoch.
        leader_epoch: Epoch, since 0;
    }
}
