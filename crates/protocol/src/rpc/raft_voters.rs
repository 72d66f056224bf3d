//! AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter: change the voter set, one voter at a time.
//!
//! Source: KIP-853; KIP-1186 (AddRaftVoter version 1: respond before the change is committed).

use super::ErrorCode;
use crate::control::{KRaftVersionRange, VoterEndpoint};
use crate::{Epoch, NodeId, Uuid};

crate::messages! {
    /// Promotes an observer to voter.
    ///
    /// Source: `AddRaftVoterRequest.json`, Kafka 4.3.
    AddRaftVoterRequest (key 80, versions 0..=1) -> AddRaftVoterResponse {
        /// The requester's cluster id. The leader rejects a mismatch.
        cluster_id: Option<String>, since 0;
        /// Timeout in milliseconds.
        timeout_ms: i32, since 0;
        /// The id of the new voter.
        voter_id: NodeId, since 0;
        /// The voter's directory id.
        voter_directory_id: Uuid, since 0;
        /// The voter's endpoints.
        listeners: Vec<VoterEndpoint>, since 0;
        /// Whether to respond only after the change is committed, rather than after the leader writes it.
        ack_when_committed: bool = true, since 1;
    }

    /// The result of adding a voter.
    ///
    /// Source: `AddRaftVoterResponse.json`, Kafka 4.3.
    AddRaftVoterResponse (key 80, versions 0..=1) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
    }

    /// Removes a voter from the voter set.
    ///
    /// Source: `RemoveRaftVoterRequest.json`, Kafka 4.3.
    RemoveRaftVoterRequest (key 81, versions 0..=0) -> RemoveRaftVoterResponse {
        /// The requester's cluster id. The leader rejects a mismatch.
        cluster_id: Option<String>, since 0;
        /// The voter id.
        voter_id: NodeId, since 0;
        /// The voter's directory id.
        voter_directory_id: Uuid, since 0;
    }

    /// The result of removing a voter.
    ///
    /// Source: `RemoveRaftVoterResponse.json`, Kafka 4.3.
    RemoveRaftVoterResponse (key 81, versions 0..=0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
    }

    /// Updates a voter's endpoints and supported `kraft.version` range.
    ///
    /// Source: `UpdateRaftVoterRequest.json`, Kafka 4.3.
    UpdateRaftVoterRequest (key 82, versions 0..=0) -> UpdateRaftVoterResponse {
        /// The voter's cluster id. The leader rejects a mismatch.
        cluster_id: Option<String>, since 0;
        /// The leader epoch known to the voter, or −1 if unknown.
        current_leader_epoch: Epoch, since 0;
        /// The voter id.
        voter_id: NodeId, since 0;
        /// The voter's directory id.
        voter_directory_id: Uuid, since 0;
        /// The voter's endpoints.
        listeners: Vec<VoterEndpoint>, since 0;
        /// The supported `kraft.version` range.
        kraft_version_feature: KRaftVersionRange, since 0;
    }

    /// The result of updating a voter.
    ///
    /// Source: `UpdateRaftVoterResponse.json`, Kafka 4.3.
    UpdateRaftVoterResponse (key 82, versions 0..=0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The current leader.
        current_leader: CurrentLeader, since 0, tag 0;
    }

    /// The quorum leader and its endpoint.
    CurrentLeader (versions 0..=0) {
        /// The leader id, or `None` if unknown.
        leader_id: Option<NodeId>, since 0;
        /// The latest known epoch.
        leader_epoch: Epoch = Epoch(-1), since 0;
        /// The leader's host; empty if there is no leader.
        host: String, since 0;
        /// The leader's port.
        port: i32, since 0;
    }
}
