//! Keeps a follower's own entry in the voter set up to date.
//!
//! | node | condition | request to the leader |
//! |---|---|---|
//! | voter, kraft.version 1 | its entry is out of date | UpdateRaftVoter |
//! | voter, kraft.version 0 | it has not reported its entry in this epoch | UpdateRaftVoter: the upgrade to a dynamic quorum needs the directory ids |
//! | observer with auto-join | its id is a voter with another directory | RemoveRaftVoter for that voter |
//! | observer with auto-join | its id is not a voter | AddRaftVoter for itself |
//!
//! The first check runs one fetch timeout after the node becomes a follower, so that its log is likely to be
//! current. After that a voter checks every three fetch timeouts, and an observer every fetch timeout.
//!
//! Source: KIP-853; Kafka 4.2 (`controller.quorum.auto.join.enable`).

use kraft_bridge_protocol::control::KRaftVersionRange;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::features::KRAFT_VERSIONS;
use kraft_bridge_protocol::rpc::{
    AddRaftVoterRequest, AnyRequest, AnyResponse, ErrorCode, RemoveRaftVoterRequest, UpdateRaftVoterRequest,
};

use crate::quorum::outbox::RequestKind;
use crate::quorum::responses::ResponseOutcome;
use crate::quorum::roles::Role;
use crate::quorum::{Raft, ReplicaKey, Voter};

impl Raft {
    /// Returns the voter entry that matches this node's configuration.
    pub(in crate::quorum) fn local_entry(&self) -> Voter {
        Voter {
            directory: self.config.replica.directory,
            listeners: self.config.listeners.clone(),
            kraft_versions: KRAFT_VERSIONS,
        }
    }

    /// Returns true if this node is a voter whose entry differs from its configuration.
    pub(in crate::quorum) fn is_entry_out_of_date(&self) -> bool {
        let entry = self.voters.current().get(self.local_id());
        self.is_voter() && entry.is_some_and(|entry| !entry.is_equivalent(&self.local_entry()))
    }

    /// Sends the request that this node's entry needs, if the check is due.
    pub(in crate::quorum) fn maybe_update_entry(&mut self) {
        let Role::Follower(follower) = &self.role else {
            return;
        };
        if !self.is_due(follower.entry_check_deadline) || self.is_shutting_down {
            return;
        }
        let leader = follower.leader.endpoint.clone();
        self.warn_of_stale_entry();
        let timeouts = self.config.timeouts;
        let is_sent = match self.entry_request() {
            Some((kind, request)) => self.send(&leader, kind, request),
            None => true,
        };
        let interval = match is_sent {
            false => timeouts.retry_backoff,
            true if self.is_voter() => timeouts.fetch * 3,
            true => timeouts.fetch,
        };
        let deadline = self.after(interval);
        if let Role::Follower(follower) = &mut self.role {
            follower.entry_check_deadline = deadline;
        }
    }

    /// Warns once if this node's id is a voter with another directory. The operator may assume that this node
    /// votes.
    fn warn_of_stale_entry(&mut self) {
        let local_id = self.local_id();
        let is_observer = self.voters.kraft_version() > 0 && !self.is_voter() && !self.config.auto_join;
        let Some(stale) = self.voters.current().get(local_id).filter(|_| is_observer) else {
            return;
        };
        if let Role::Follower(follower) = &mut self.role
            && !std::mem::replace(&mut follower.has_warned, true)
        {
            tracing::warn!(
                node = %local_id,
                directory = %stale.directory,
                "This node is not a voter: its id is in the voter set with another directory id. If that \
                 directory is permanently lost, remove the old voter (kafka-metadata-quorum.sh \
                 remove-controller) and add this node (add-controller)"
            );
        }
    }

    fn entry_request(&self) -> Option<(RequestKind, AnyRequest)> {
        let Role::Follower(follower) = &self.role else {
            return None;
        };
        let is_dynamic = self.voters.kraft_version() > 0;
        if self.is_voter() {
            let is_due = if is_dynamic {
                self.is_entry_out_of_date()
            } else {
                !follower.has_reported
            };
            return is_due.then(|| {
                (
                    RequestKind::UpdateVoter,
                    AnyRequest::UpdateRaftVoter(self.update_request()),
                )
            });
        }
        if !self.config.auto_join || !is_dynamic {
            return None;
        }
        let request = match self.voters.current().get(self.local_id()) {
            Some(stale) => AnyRequest::RemoveRaftVoter(self.remove_request(ReplicaKey {
                id: self.local_id(),
                directory: stale.directory,
            })),
            None => AnyRequest::AddRaftVoter(self.add_request(follower.acks_on_commit)),
        };
        Some((RequestKind::Join, request))
    }

    fn update_request(&self) -> UpdateRaftVoterRequest {
        UpdateRaftVoterRequest {
            cluster_id: Some(self.config.cluster_id.clone()),
            current_leader_epoch: self.epoch,
            voter_id: self.local_id(),
            voter_directory_id: self.config.replica.directory,
            listeners: self.local_endpoints(),
            kraft_version_feature: KRaftVersionRange {
                min_supported_version: KRAFT_VERSIONS.0,
                max_supported_version: KRAFT_VERSIONS.1,
                ..Default::default()
            },
            ..Default::default()
        }
    }

    /// Builds the auto-join request. The record arrives by replication, so the response waits for the
    /// commit only if the leader requires it.
    fn add_request(&self, ack_when_committed: bool) -> AddRaftVoterRequest {
        AddRaftVoterRequest {
            cluster_id: Some(self.config.cluster_id.clone()),
            timeout_ms: i32::try_from(self.config.timeouts.request.as_millis()).unwrap_or(i32::MAX),
            voter_id: self.local_id(),
            voter_directory_id: self.config.replica.directory,
            listeners: self.local_endpoints(),
            ack_when_committed,
            ..Default::default()
        }
    }

    fn remove_request(&self, voter: ReplicaKey) -> RemoveRaftVoterRequest {
        RemoveRaftVoterRequest {
            cluster_id: Some(self.config.cluster_id.clone()),
            voter_id: voter.id,
            voter_directory_id: voter.directory,
            ..Default::default()
        }
    }

    pub(in crate::quorum) fn handle_update_response(&mut self, response: &AnyResponse) -> ResponseOutcome {
        let AnyResponse::UpdateRaftVoter(response) = response else {
            return ResponseOutcome::Failed;
        };
        let leader = &response.current_leader;
        let endpoint = u16::try_from(leader.port).ok().map(|port| Endpoint {
            host: leader.host.clone(),
            port,
        });
        let endpoint = endpoint.filter(|endpoint| !endpoint.host.is_empty());
        let error = response.error_code;
        let outcome = self.handle_common_response(error, leader.leader_epoch, leader.leader_id, endpoint);
        // A Kafka 3.9 leader does not support the request in a static quorum.
        if matches!(error, ErrorCode::None | ErrorCode::UnsupportedVersion) {
            self.mark_entry_reported();
            return ResponseOutcome::Done;
        }
        outcome
    }

    /// Records that the leader has received the entry or does not support the request.
    pub(in crate::quorum) fn mark_entry_reported(&mut self) {
        if let Role::Follower(follower) = &mut self.role {
            follower.has_reported = true;
        }
    }

    /// Retries immediately with `ack_when_committed`, which older leaders require.
    pub(in crate::quorum) fn handle_join_unsupported(&mut self) {
        let now = self.now.elapsed;
        if let Role::Follower(follower) = &mut self.role
            && !follower.acks_on_commit
        {
            follower.acks_on_commit = true;
            follower.entry_check_deadline = now;
        }
    }

    pub(in crate::quorum) fn handle_join_response(&mut self, response: &AnyResponse) -> ResponseOutcome {
        let (error, message) = match response {
            AnyResponse::AddRaftVoter(response) => (response.error_code, &response.error_message),
            AnyResponse::RemoveRaftVoter(response) => (response.error_code, &response.error_message),
            _ => return ResponseOutcome::Failed,
        };
        tracing::info!(node = %self.local_id(), %error, message = message.as_deref(), "Received response to auto-join request");
        match error {
            ErrorCode::None => ResponseOutcome::Done,
            _ => ResponseOutcome::Failed,
        }
    }
}
