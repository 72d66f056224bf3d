//! Tracks outbound requests: at most one in flight per endpoint and lane, with a backoff after a failure.
//!
//! Fetches have their own lane, because they wait at the leader and must not delay votes. Each voter has its
//! own vote lane, because an endpoint may have been reused by another voter, which must still get its
//! request.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse};

use super::effects::{Effect, RequestFailure, RequestId};
use super::responses::ResponseOutcome;
use super::roles::Role;
use super::{Raft, ReplicaKey};

/// The kind of an outbound request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum RequestKind {
    Vote { voter: NodeId, pre_vote: bool },
    BeginEpoch { voter: NodeId },
    EndEpoch { voter: NodeId },
    ApiVersions { joiner: ReplicaKey },
    UpdateVoter,
    Join,
    Fetch,
    FetchSnapshot,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Lane {
    Fetches,
    Vote(NodeId),
    Others,
}

impl RequestKind {
    fn lane(self) -> Lane {
        match self {
            RequestKind::Fetch | RequestKind::FetchSnapshot => Lane::Fetches,
            RequestKind::Vote { voter, .. } => Lane::Vote(voter),
            _ => Lane::Others,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct InFlight {
    to: Endpoint,
    kind: RequestKind,
    deadline: Duration,
}

/// The requests in flight and the retry backoffs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Outbox {
    next: u64,
    in_flight: BTreeMap<RequestId, InFlight>,
    /// Earliest time of the next request, by endpoint and lane.
    backoff: BTreeMap<(Endpoint, Lane), Duration>,
}

impl Outbox {
    fn is_ready(&self, to: &Endpoint, lane: Lane, now: Duration) -> bool {
        let is_same_lane = |in_flight: &InFlight| in_flight.to == *to && in_flight.kind.lane() == lane;
        let is_backing_off = self
            .backoff
            .get(&(to.clone(), lane))
            .is_some_and(|until| *until > now);
        !is_backing_off && !self.in_flight.values().any(is_same_lane)
    }

    /// Returns the earliest time at which a request times out or a backoff ends.
    pub(super) fn deadline(&self, now: Duration) -> Option<Duration> {
        let requests = self.in_flight.values().map(|in_flight| in_flight.deadline);
        let retries = self.backoff.values().copied().filter(|until| *until > now);
        requests.chain(retries).min()
    }

    /// Clears all requests and backoffs. Returns the ids of the requests.
    pub(super) fn clear(&mut self) -> Vec<RequestId> {
        self.backoff.clear();
        if mutant!(AcceptsStaleResponses) {
            return self.in_flight.keys().copied().collect();
        }
        std::mem::take(&mut self.in_flight).into_keys().collect()
    }
}

#[cfg(feature = "model")]
impl Outbox {
    /// See [`Raft::normalize_time`].
    pub(super) fn normalize_time(
        &mut self,
        future: Duration,
        canonical_id: impl Fn(&Endpoint, bool) -> RequestId,
    ) -> BTreeMap<RequestId, RequestId> {
        let mut renamed = BTreeMap::new();
        for (id, mut in_flight) in std::mem::take(&mut self.in_flight) {
            in_flight.deadline = future;
            let new_id = canonical_id(&in_flight.to, in_flight.kind.lane() == Lane::Fetches);
            renamed.insert(id, new_id);
            self.in_flight.insert(new_id, in_flight);
        }
        // New ids must not collide with those of requests in flight.
        let newest = self.in_flight.keys().next_back();
        self.next = newest.map_or(0, |newest| newest.0 + 1);
        self.backoff.values_mut().for_each(|until| *until = future);
        renamed
    }

    pub(super) fn has_backoff(&self) -> bool {
        !self.backoff.is_empty()
    }

    pub(super) fn end_backoff(&mut self) {
        self.backoff.clear();
    }

    pub(super) fn in_flight_ids(&self) -> impl Iterator<Item = RequestId> {
        self.in_flight.keys().copied()
    }
}

impl Raft {
    /// Sends a request unless its lane is busy or backing off. Returns true if it was sent.
    pub(super) fn send(&mut self, to: &Endpoint, kind: RequestKind, request: AnyRequest) -> bool {
        if !self.outbox.is_ready(to, kind.lane(), self.now.elapsed) {
            return false;
        }
        let id = RequestId(self.outbox.next);
        self.outbox.next += 1;
        let in_flight = InFlight {
            to: to.clone(),
            kind,
            deadline: self.after(self.config.timeouts.request),
        };
        self.outbox.in_flight.insert(id, in_flight);
        self.emit(Effect::Send {
            id,
            to: to.clone(),
            request,
        });
        true
    }

    /// Returns a voter's endpoint on the listener that voters use.
    pub fn voter_endpoint(&self, id: NodeId) -> Option<&Endpoint> {
        let listener = &self.config.listeners[0].name;
        self.voters.current().get(id)?.endpoint(listener)
    }

    /// Sends a request to a voter if its endpoint is known.
    pub(super) fn send_to_voter(&mut self, voter: NodeId, kind: RequestKind, request: AnyRequest) {
        if let Some(endpoint) = self.voter_endpoint(voter).cloned() {
            self.send(&endpoint, kind, request);
        }
    }

    pub(super) fn expire_requests(&mut self) {
        let expired = |in_flight: &InFlight| self.is_due(in_flight.deadline);
        let timed_out: Vec<RequestId> = self
            .outbox
            .in_flight
            .iter()
            .filter_map(|(id, in_flight)| expired(in_flight).then_some(*id))
            .collect();
        for id in timed_out {
            self.emit(Effect::Cancel(id));
            self.handle_response(id, Err(RequestFailure::TimedOut));
        }
        let now = self.now.elapsed;
        self.outbox.backoff.retain(|_, until| *until > now);
    }

    /// Handles a response or failure. Ignores it if the request is no longer in flight.
    pub(super) fn handle_response(&mut self, id: RequestId, outcome: Result<AnyResponse, RequestFailure>) {
        let Some(in_flight) = self.outbox.in_flight.remove(&id) else {
            return;
        };
        let InFlight { to, kind, .. } = in_flight;
        let handled = match &outcome {
            Ok(response) => self.dispatch_response(kind, &to, response),
            Err(failure) => self.dispatch_failure(kind, &to, *failure),
        };
        let backoff = match handled {
            ResponseOutcome::Payload | ResponseOutcome::Done => return,
            ResponseOutcome::Failed => self.config.timeouts.retry_backoff,
            // Fetch often enough that the fetch timeout does not expire.
            ResponseOutcome::Unchanged => self.config.timeouts.fetch / 4,
        };
        let until = self.after(backoff);
        self.outbox.backoff.insert((to, kind.lane()), until);
    }

    fn dispatch_response(
        &mut self,
        kind: RequestKind,
        from: &Endpoint,
        response: &AnyResponse,
    ) -> ResponseOutcome {
        match kind {
            RequestKind::Vote { voter, pre_vote } => self.handle_vote_response(voter, pre_vote, response),
            RequestKind::BeginEpoch { voter } => self.handle_begin_epoch_response(voter, response),
            RequestKind::EndEpoch { voter } => self.handle_end_epoch_response(voter, response),
            RequestKind::ApiVersions { joiner } => self.handle_versions_response(joiner, response),
            RequestKind::UpdateVoter => self.handle_update_response(response),
            RequestKind::Join => self.handle_join_response(response),
            RequestKind::Fetch => self.handle_fetch_response(from, response),
            RequestKind::FetchSnapshot => self.handle_fetch_snapshot_response(response),
        }
    }

    fn dispatch_failure(
        &mut self,
        kind: RequestKind,
        to: &Endpoint,
        failure: RequestFailure,
    ) -> ResponseOutcome {
        match kind {
            RequestKind::Vote {
                voter,
                pre_vote: true,
            } if failure == RequestFailure::Unsupported => {
                self.handle_pre_vote_unsupported(voter);
            }
            RequestKind::Vote { voter, pre_vote } => self.record_unreachable_voter(voter, pre_vote),
            RequestKind::ApiVersions { joiner } => self.handle_versions_failure(joiner, failure),
            RequestKind::UpdateVoter if failure == RequestFailure::Unsupported => self.mark_entry_reported(),
            RequestKind::Join if failure == RequestFailure::Unsupported => self.handle_join_unsupported(),
            RequestKind::Fetch | RequestKind::FetchSnapshot => self.handle_fetch_failure(to, failure),
            _ => {}
        }
        ResponseOutcome::Failed
    }

    pub(super) fn handle_connection_lost(&mut self, endpoint: &Endpoint) {
        if let Role::Follower(follower) = &self.role
            && follower.leader.endpoint == *endpoint
        {
            self.handle_leader_lost(0);
        }
    }
}
