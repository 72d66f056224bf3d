//! Vote: a candidate requests votes for an epoch, or a prospective candidate requests pre-votes.
//!
//! Source: KIP-595; KIP-853 (version 1: directory ids and endpoints); KIP-996 (version 2: pre-vote).

use super::{ErrorCode, LeaderEndpoint};
use crate::{Epoch, NodeId, Offset, PartitionId, Uuid};

crate::messages! {
    /// Requests a vote or pre-vote.
    ///
    /// Source: `VoteRequest.json`, Kafka 4.3.
    VoteRequest (key 52, versions 0..=2) -> VoteResponse {
        /// The requester's cluster id. The voter rejects a mismatch.
        cluster_id: Option<String>, since 0;
        /// The id of the receiving voter, or `None` if not specified.
        voter_id: Option<NodeId>, since 1 or dropped;
        /// The topics; only the metadata log is valid.
        topics: Vec<VoteTopic>, since 0;
    }

    /// Partitions of one topic.
    VoteTopic (versions 0..=2) {
        /// The topic name.
        topic_name: String, since 0;
        /// The partitions.
        partitions: Vec<VotePartition>, since 0;
    }

    /// The candidate for one partition, and the end of its log.
    VotePartition (versions 0..=2) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// The epoch of the election. In a pre-vote, the requester's current epoch.
        replica_epoch: Epoch, since 0;
        /// The requester's id.
        replica_id: NodeId, since 0;
        /// The requester's directory id, or zero if it has none.
        replica_directory_id: Uuid, since 1 or dropped;
        /// Directory id of the receiving voter, or zero for any.
        voter_directory_id: Uuid, since 1 or dropped;
        /// Epoch of the last record in the requester's log.
        last_offset_epoch: Epoch, since 0;
        /// The requester's log end offset, exclusive.
        last_offset: Offset, since 0;
        /// Whether this is a non-binding pre-vote. Older versions would treat it as a real vote, so encoding
        /// it for them fails.
        pre_vote: bool, since 2;
    }

    /// The result of a vote request.
    ///
    /// Source: `VoteResponse.json`, Kafka 4.3.
    VoteResponse (key 52, versions 0..=2) {
        /// The top-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The results by topic.
        topics: Vec<VoteTopicResponse>, since 0;
        /// Endpoints of the leaders referenced in the response.
        node_endpoints: Vec<LeaderEndpoint>, since 1 or dropped, tag 0;
    }

    /// Partitions of one topic.
    VoteTopicResponse (versions 0..=2) {
        /// The topic name.
        topic_name: String, since 0;
        /// The results by partition.
        partitions: Vec<VotePartitionResponse>, since 0;
    }

    /// The vote for one partition.
    VotePartitionResponse (versions 0..=2) {
        /// The partition index.
        partition_index: PartitionId, since 0;
        /// The partition-level error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The leader known to the voter, or `None` if unknown.
        leader_id: Option<NodeId>, since 0;
        /// The voter's epoch.
        leader_epoch: Epoch, since 0;
        /// Whether the vote was granted.
        vote_granted: bool, since 0;
    }
}
