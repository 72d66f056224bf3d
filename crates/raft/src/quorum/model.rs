//! Abstracts time out of the state machine, for exhaustive model checking.
//!
//! A deadline is reduced to expired or pending. The checker may fire any pending [`Timer`] at any step, which
//! covers every behavior of real clocks and more. With times, request ids and diagnostic state removed,
//! states that behave the same are equal.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::time::Duration;

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{Epoch, Offset};

use super::roles::{Follower, Leader, ReplicaProgress, Role};
use super::{CallId, Raft, RequestId};
use crate::log::LogOutline;
use crate::random::Random;

/// A deadline that has always expired.
const EXPIRED: Duration = Duration::ZERO;

/// A deadline that no model run reaches.
const PENDING: Duration = Duration::from_secs(1 << 30);

/// A timer that the checker can fire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The election timeout of a non-follower, or a follower's election delay after losing its leader.
    Election,
    /// The fetch timeout of a follower.
    Fetch,
    /// The leader's timer for resending BeginQuorumEpoch.
    Announce,
    /// The leader's timer for resigning when no majority fetches.
    CheckQuorum,
    /// The maximum wait of a delayed fetch.
    Wait(CallId),
    /// The retry backoff after a failed request.
    Retry,
}

/// Builds the outline of a log that ends at `end` from the epoch and base offset of each batch, in order.
pub fn outline(end: Offset, batches: impl IntoIterator<Item = (Epoch, Offset)>) -> LogOutline {
    let mut outline = LogOutline {
        end,
        ..LogOutline::default()
    };
    for (epoch, base) in batches {
        outline.epochs.add(epoch, base);
    }
    outline
}

impl Raft {
    /// Removes the state that the model ignores and renumbers the requests in flight. `canonical_id` maps a
    /// destination and whether the request is a fetch (there is at most one) to the new id. Returns the map
    /// from old to new ids.
    pub fn normalize_time(
        &mut self,
        canonical_id: impl Fn(&Endpoint, bool) -> RequestId,
    ) -> BTreeMap<RequestId, RequestId> {
        let now = self.now.elapsed;
        let normalize = |deadline: &mut Duration| {
            *deadline = if *deadline <= now { EXPIRED } else { PENDING };
        };
        match &mut self.role {
            Role::Unattached(unattached) => unattached.election_deadline.iter_mut().for_each(normalize),
            Role::Prospective(prospective) => {
                normalize(&mut prospective.election_deadline);
                prospective.attempts = 0;
                if let Some(follower) = &mut prospective.previous {
                    normalize_follower(follower, normalize);
                    // Both are reset when the node returns to that leader.
                    follower.fetch_deadline = PENDING;
                    follower.leader_lost = None;
                }
            }
            Role::Candidate(candidate) => {
                normalize(&mut candidate.election_deadline);
                candidate.attempts = 0;
            }
            Role::Leader(leader) => normalize_leader(leader),
            Role::Follower(follower) => normalize_follower(follower, normalize),
            Role::Resigned(resigned) => normalize(&mut resigned.election_deadline),
        }
        self.outbox.normalize_time(PENDING, canonical_id)
    }

    /// Clears the state that matters only if a voter does not support pre-votes.
    pub fn assume_pre_vote_support(&mut self) {
        if let Role::Prospective(prospective) = &mut self.role {
            prospective.counts_unsupported = false;
        }
    }

    /// Reseeds the random number generator.
    pub fn reseed(&mut self, seed: u64) {
        self.random = Random::new(seed);
    }

    /// Returns the running timers.
    pub fn timers(&self) -> Vec<Timer> {
        let mut timers = match &self.role {
            Role::Unattached(unattached) => unattached
                .election_deadline
                .map(|_| Timer::Election)
                .into_iter()
                .collect(),
            Role::Prospective(_) | Role::Candidate(_) | Role::Resigned(_) => vec![Timer::Election],
            Role::Follower(follower) => {
                let lost = follower.leader_lost.as_ref().map(|_| Timer::Election);
                [Timer::Fetch].into_iter().chain(lost).collect()
            }
            Role::Leader(leader) => {
                let delayed = leader
                    .delayed_fetches
                    .iter()
                    .map(|delayed| Timer::Wait(delayed.call));
                [Timer::Announce, Timer::CheckQuorum]
                    .into_iter()
                    .chain(delayed)
                    .collect()
            }
        };
        timers.extend(self.outbox.has_backoff().then_some(Timer::Retry));
        timers
    }

    /// Expires a running timer, so that it fires in the next step.
    pub fn expire_timer(&mut self, timer: Timer) {
        match (&mut self.role, timer) {
            (_, Timer::Retry) => self.outbox.end_backoff(),
            (Role::Unattached(unattached), _) => unattached.election_deadline = Some(EXPIRED),
            (Role::Prospective(prospective), _) => prospective.election_deadline = EXPIRED,
            (Role::Candidate(candidate), _) => candidate.election_deadline = EXPIRED,
            (Role::Resigned(resigned), _) => resigned.election_deadline = EXPIRED,
            (Role::Follower(follower), Timer::Fetch) => follower.fetch_deadline = EXPIRED,
            (Role::Follower(follower), _) => {
                if let Some(lost) = &mut follower.leader_lost {
                    lost.election_deadline = EXPIRED;
                }
            }
            (Role::Leader(leader), Timer::Announce) => leader.announce_deadline = EXPIRED,
            (Role::Leader(leader), Timer::Wait(call)) => {
                let delayed = leader
                    .delayed_fetches
                    .iter_mut()
                    .filter(|delayed| delayed.call == call);
                delayed.for_each(|delayed| delayed.deadline = EXPIRED);
            }
            (Role::Leader(leader), _) => leader.check_quorum_deadline = EXPIRED,
        }
    }

    /// Returns the inbound requests that have no response yet.
    pub fn pending_calls(&self) -> Vec<CallId> {
        match &self.role {
            Role::Leader(leader) => leader
                .delayed_fetches
                .iter()
                .map(|delayed| delayed.call)
                .collect(),
            _ => Vec::new(),
        }
    }

    /// Returns the outbound requests in flight.
    pub fn in_flight_requests(&self) -> impl Iterator<Item = RequestId> {
        self.outbox.in_flight_ids()
    }
}

/// The attempt count only affects delays, so it is reset.
fn normalize_follower(follower: &mut Follower, normalize: impl Fn(&mut Duration)) {
    normalize(&mut follower.fetch_deadline);
    follower.entry_check_deadline = PENDING;
    if let Some(lost) = &mut follower.leader_lost {
        lost.election_deadline = PENDING;
        lost.attempts = 0;
    }
}

/// Recent fetches only affect the check-quorum timer, which the checker may fire at any time.
fn normalize_leader(leader: &mut Leader) {
    leader.announce_deadline = PENDING;
    leader.check_quorum_deadline = PENDING;
    leader.fetched.clear();
    leader.ahead.clear();
    for progress in leader.replicas.values_mut() {
        *progress = ReplicaProgress {
            directory: progress.directory,
            end: progress.end,
            ..ReplicaProgress::default()
        };
    }
    for delayed in &mut leader.delayed_fetches {
        delayed.deadline = PENDING;
    }
    leader.delayed_fetches.sort_by_key(|delayed| delayed.call);
    leader.delayed_fetches.dedup();
}

/// Hashes the state that remains after time is normalized. Omits state derived from it or from the node's
/// files.
impl Hash for Raft {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.config.replica.id.hash(hasher);
        self.epoch.hash(hasher);
        self.voted.map(|voted| voted.id).hash(hasher);
        self.role.hash(hasher);
        self.log.hash(hasher);
        self.durable_end.hash(hasher);
        self.is_flushing.hash(hasher);
        self.high_watermark.hash(hasher);
        self.outbox.hash(hasher);
        self.fetching.hash(hasher);
        self.is_shutting_down.hash(hasher);
    }
}
