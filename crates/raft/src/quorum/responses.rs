//! Common handling of the epoch and leader that every response carries.
//!
//! | response | action |
//! |---|---|
//! | an older epoch, or `UNKNOWN_LEADER_EPOCH` | ignore it as stale |
//! | a newer epoch | follow its leader if id and endpoint are known, otherwise become unattached |
//! | a leader of this epoch, when none was known | follow it |
//! | the known leader with another endpoint | use that endpoint if no fetch from the leader has succeeded |
//! | a different leader of this epoch | log and ignore it; a correct quorum cannot produce this |
//!
//! Source: KIP-595.

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{ErrorCode, LeaderEndpoint, LeaderIdAndEpoch};
use kraft_bridge_protocol::{Epoch, NodeId};

use super::Raft;
use super::roles::Role;
use super::voters::endpoint_at;

/// The result of handling a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ResponseOutcome {
    /// The response is current and its payload must be handled.
    Payload,
    /// The response is fully handled.
    Done,
    /// Retry after the retry backoff.
    Failed,
    /// Retry after a longer backoff, because the response would be the same.
    Unchanged,
}

impl Raft {
    /// Handles the error code, epoch and leader of a response.
    pub(super) fn handle_common_response(
        &mut self,
        error: ErrorCode,
        epoch: Epoch,
        leader: Option<NodeId>,
        endpoint: Option<Endpoint>,
    ) -> ResponseOutcome {
        if epoch < self.epoch && mutant!(AcceptsStaleResponses) {
            return ResponseOutcome::Payload;
        }
        if epoch < self.epoch || error == ErrorCode::UnknownLeaderEpoch {
            return ResponseOutcome::Done;
        }
        self.maybe_transition(epoch, leader, endpoint);
        match error {
            ErrorCode::None => ResponseOutcome::Payload,
            ErrorCode::FencedLeaderEpoch | ErrorCode::NotLeaderOrFollower | ErrorCode::InvalidVoterKey => {
                ResponseOutcome::Done
            }
            error => {
                tracing::debug!(node = %self.local_id(), %error, "Received error response");
                ResponseOutcome::Failed
            }
        }
    }

    /// Handles a response that has only a top-level error.
    pub(super) fn handle_top_level_error(&self, error: ErrorCode) -> ResponseOutcome {
        tracing::debug!(node = %self.local_id(), %error, "Received top-level error response");
        ResponseOutcome::Failed
    }

    /// Follows the leader of a newer epoch, or of this epoch if none was known. Returns false if `leader`
    /// conflicts with the local state.
    pub(super) fn maybe_transition(
        &mut self,
        epoch: Epoch,
        leader: Option<NodeId>,
        endpoint: Option<Endpoint>,
    ) -> bool {
        let local_id = self.local_id();
        let has_endpoint = endpoint.is_some();
        let reachable = leader.and_then(|id| {
            let endpoint = endpoint.or_else(|| self.voter_endpoint(id).cloned())?;
            Some((id, endpoint)).filter(|(id, _)| *id != local_id)
        });
        if epoch > self.epoch {
            match reachable {
                Some((id, endpoint)) => self.become_follower(epoch, id, endpoint),
                None => self.become_unattached(epoch, leader.filter(|id| *id != local_id)),
            }
            return true;
        }
        let Some(reported) = leader else { return true };
        match (self.leader(), reachable) {
            (Some(known), _) if known != reported => {
                tracing::warn!(node = %local_id, %epoch, %known, %reported, "Ignoring a second leader reported for the same epoch");
                false
            }
            (known, Some((id, endpoint))) => {
                if known.is_none() || matches!(self.role, Role::Unattached(_)) {
                    self.become_follower(epoch, id, endpoint);
                } else if has_endpoint && let Some(unreached) = self.role.unreached_leader() {
                    unreached.endpoint = endpoint;
                }
                true
            }
            // A node that lost its directory may still be reported as the leader, but it is not.
            (_, None) => reported != local_id || matches!(self.role, Role::Leader(_) | Role::Resigned(_)),
        }
    }

    /// Returns the leader id to put in responses. Omits a leader whose endpoint is unknown.
    pub(super) fn advertised_leader(&self) -> Option<NodeId> {
        match &self.role {
            Role::Unattached(_) => None,
            _ => self.leader(),
        }
    }

    /// Returns the leader and epoch for a response on `listener`. Omits a leader without an endpoint there,
    /// because that makes Apache Kafka brokers exit.
    pub(super) fn advertised_leader_and_epoch(&self, listener: &str) -> LeaderIdAndEpoch {
        LeaderIdAndEpoch {
            leader_id: self.advertised_leader_at(listener).map(|(id, _)| id),
            leader_epoch: self.epoch,
            ..Default::default()
        }
    }

    /// Returns the leader's endpoint for a response on `listener`.
    pub(super) fn leader_endpoint(&self, listener: &str) -> Vec<LeaderEndpoint> {
        self.advertised_leader_at(listener)
            .map(|(node_id, endpoint)| LeaderEndpoint {
                node_id,
                host: endpoint.host,
                port: endpoint.port,
                ..Default::default()
            })
            .into_iter()
            .collect()
    }

    /// Returns the leader and its endpoint on `listener`, because the client may not be configured for the
    /// security of another listener. Returns `None` if that endpoint is unknown; the client then tries other
    /// nodes.
    pub(super) fn advertised_leader_at(&self, listener: &str) -> Option<(NodeId, Endpoint)> {
        let id = self.advertised_leader()?;
        let listeners = &self.config.listeners;
        let endpoint = match self.role.other_leader() {
            None => endpoint_at(listeners, listener),
            Some(leader) if listeners[0].name.eq_ignore_ascii_case(listener) => Some(&leader.endpoint),
            Some(_) => endpoint_at(&self.voters.current().get(id)?.listeners, listener),
        };
        Some((id, endpoint?.clone()))
    }

    /// Returns the leader's endpoint from the endpoints in a response.
    pub(super) fn find_leader_endpoint(
        endpoints: &[LeaderEndpoint],
        leader: Option<NodeId>,
    ) -> Option<Endpoint> {
        let found = endpoints
            .iter()
            .find(|endpoint| Some(endpoint.node_id) == leader)?;
        Some(Endpoint {
            host: found.host.clone(),
            port: found.port,
        })
    }

    /// Checks the cluster id of a request, if it has one.
    pub(super) fn check_cluster(&self, cluster_id: Option<&str>) -> Result<(), ErrorCode> {
        let matches = cluster_id.is_none_or(|id| id == self.config.cluster_id);
        matches.then_some(()).ok_or(ErrorCode::InconsistentClusterId)
    }
}
