//! Role transitions, timers, and persistence of the election state.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch, Uuid};

use super::effects::{Effect, LeaderAndEpoch};
use super::roles::{
    Candidate, Follower, KnownLeader, Leader, LostLeader, Prospective, Resigned, Role, Votes,
};
use super::{ANY_DIRECTORY, Raft, ReplicaKey, Timeouts};
use crate::storage::quorum_state::{QuorumState, QuorumStateFormat};

/// Upper estimate of the records that the leader of a new cluster leaves uncommitted.
const UNCOMMITTED_RECORDS_MAX: i64 = 1000;

impl Raft {
    /// Restores the role at startup from `quorum-state` and the log.
    ///
    /// A former leader never appends in its old epoch again, and a former candidate does not resend its
    /// requests, because neither knows what it sent before the restart.
    pub(super) fn restore_role(&mut self, state: Option<QuorumState>) {
        let log_epoch = self.log_end().epoch;
        let state = state.filter(|state| state.leader_epoch >= log_epoch);
        let Some(state) = state else {
            self.become_unattached(log_epoch, None);
            self.elect_if_sole_voter();
            return;
        };
        self.epoch = state.leader_epoch;
        self.voted = state.voted.map(|id| ReplicaKey {
            id,
            directory: match state.format {
                QuorumStateFormat::DynamicVoters { voted_directory } => voted_directory,
                QuorumStateFormat::StaticVoters(_) => Uuid::ZERO,
            },
        });
        if mutant!(ResumesLeadership) && state.leader == Some(self.local_id()) {
            return self.become_leader(&BTreeSet::new());
        }
        match state.leader {
            Some(leader) if leader == self.local_id() => self.become_resigned(Vec::new()),
            Some(leader) => match self.voter_endpoint(leader).cloned() {
                Some(endpoint) => self.become_follower(self.epoch, leader, endpoint),
                None => self.become_unattached(self.epoch, Some(leader)),
            },
            None => self.become_unattached(self.epoch, None),
        }
        self.elect_if_sole_voter();
    }

    /// Starts an election immediately if this node is the only voter.
    fn elect_if_sole_voter(&mut self) {
        if self.is_voter() && self.voters.current().len() == 1 {
            self.become_candidate();
        }
    }

    pub(super) fn become_unattached(&mut self, epoch: Epoch, leader: Option<NodeId>) {
        let pending = self.role.pending_election().filter(|_| epoch > self.epoch);
        let election = match pending {
            Some(pending) if self.is_electable() => Some(pending),
            _ => self.is_electable().then(|| self.election_deadline()),
        };
        self.enter(epoch, Role::unattached(leader, election));
    }

    /// Starts an election above `epoch` so that a replica that has seen it can follow again. The epoch may
    /// come from a removed voter that has not seen its removal and does not contact this leader. With Apache
    /// Kafka such a replica would wait indefinitely.
    ///
    /// Only logs an error if the replica has records that this leader is missing; see
    /// [`Raft::is_replica_ahead`].
    pub(super) fn handle_replica_ahead(
        &mut self,
        epoch: Epoch,
        replica: ReplicaKey,
        replica_end: OffsetAndEpoch,
    ) {
        let local_id = self.local_id();
        let is_ahead = self.is_replica_ahead(replica, replica_end);
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        if is_ahead {
            if leader.ahead.insert(replica.id, replica_end) != Some(replica_end) {
                tracing::error!(
                    node = %local_id, epoch = %self.epoch, end = %self.log.end, replica = %replica.id, ?replica_end,
                    "Rejecting fetches from a replica that has records missing from this leader's log, \
                     because it would lose them. If no other controller is the leader, there are two \
                     causes. If this controller lost its log, stop it and restore its directory. If the \
                     replica's records are obsolete (from an earlier quorum, or newer than the backup this \
                     controller was restored from), stop the replica and delete its __cluster_metadata-0"
                );
            }
        } else if epoch > self.epoch && epoch < Epoch(i32::MAX) && !self.is_shutting_down {
            self.become_unattached(epoch, None);
            self.become_prospective();
        }
    }

    /// Returns true if a replica has records that this leader should have but does not. This happens when the
    /// leader's directory was reformatted; brokers that followed it would delete all their partitions.
    ///
    /// Records of a later epoch always count. If this node has always been the sole voter, any record not in
    /// its log counts, because replicas receive only synced records. That holds even after its log has grown
    /// to the replica's length.
    ///
    /// With several voters an observer may have uncommitted records, but few compared with the committed
    /// ones.
    pub(super) fn is_replica_ahead(&self, replica: ReplicaKey, replica_end: OffsetAndEpoch) -> bool {
        if replica_end.epoch > self.epoch {
            return true;
        }
        if self.has_had_peers {
            let is_far_ahead = replica_end.offset.0 > 2 * self.log.end.0 + UNCOMMITTED_RECORDS_MAX;
            return is_far_ahead && !self.voters.current().contains(replica);
        }
        let is_known =
            matches!(&self.role, Role::Leader(leader) if leader.ahead.get(&replica.id) == Some(&replica_end));
        is_known || !self.log.may_continue(replica_end)
    }

    pub(super) fn become_follower(&mut self, epoch: Epoch, id: NodeId, endpoint: Endpoint) {
        let follower = Follower {
            leader: KnownLeader { id, endpoint },
            fetch_deadline: self.after(self.config.timeouts.fetch),
            has_fetched: false,
            leader_lost: None,
            entry_check_deadline: self.after(self.config.timeouts.fetch),
            has_reported: false,
            has_warned: false,
            acks_on_commit: false,
        };
        self.enter(epoch, Role::Follower(follower));
    }

    /// Starts a pre-vote, so that a node that was only disconnected does not depose the leader (KIP-996).
    pub(super) fn become_prospective(&mut self) {
        let votes = self.self_vote();
        let election_deadline = self.election_deadline();
        let attempts = self.role.attempts();
        let old_role = std::mem::replace(&mut self.role, Role::unattached(None, None));
        let previous = match old_role {
            Role::Follower(follower) => Some(follower),
            _ => None,
        };
        let counts_unsupported = previous
            .as_ref()
            .is_none_or(|previous| self.is_due(previous.fetch_deadline));
        let prospective = Prospective {
            votes,
            election_deadline,
            previous,
            counts_unsupported,
            attempts,
        };
        let epoch_bump = i32::from(mutant!(PreVoteBumpsEpoch));
        self.enter(Epoch(self.epoch.0 + epoch_bump), Role::Prospective(prospective));
        self.count_pre_votes();
    }

    pub(super) fn become_candidate(&mut self) {
        let first = match self.log.end {
            Offset(0) => self.config.first_epoch,
            _ => Epoch(0),
        };
        let epoch = Epoch(self.epoch.0 + 1).max(first);
        let candidate = Candidate {
            votes: self.self_vote(),
            election_deadline: self.election_deadline(),
            has_lost: false,
            attempts: self.role.attempts(),
        };
        self.leave(epoch);
        self.voted = Some(self.config.replica);
        self.enter(epoch, Role::Candidate(candidate));
        self.count_votes();
    }

    fn self_vote(&self) -> Votes {
        Votes {
            granted: self.is_voter().then(|| self.local_id()).into_iter().collect(),
            ..Votes::default()
        }
    }

    pub(super) fn become_leader(&mut self, granting: &BTreeSet<NodeId>) {
        let timeouts = self.config.timeouts;
        let epoch_start = self.log.end;
        let leader = Leader {
            epoch_start,
            high_watermark: None,
            replicas: BTreeMap::new(),
            unacknowledged: self.other_voters(),
            announce_deadline: self.after(timeouts.fetch / 2),
            fetched: BTreeSet::new(),
            check_quorum_deadline: self.after(timeouts.fetch * 3 / 2),
            delayed_fetches: Vec::new(),
            uncommitted: BTreeMap::new(),
            change: None,
            reported: BTreeMap::new(),
            ahead: BTreeMap::new(),
        };
        tracing::info!(node = %self.local_id(), epoch = %self.epoch, %epoch_start, "Became leader");
        self.enter(self.epoch, Role::Leader(Box::new(leader)));
        self.begin_epoch(granting);
    }

    pub(super) fn become_resigned(&mut self, successors: Vec<ReplicaKey>) {
        let resigned = Resigned {
            unacknowledged: self.other_voters(),
            successors,
            election_deadline: self.election_deadline(),
        };
        self.enter(self.epoch, Role::Resigned(resigned));
    }

    /// Clears the state that belongs to the current role and, if `epoch` is higher, to the current epoch.
    fn leave(&mut self, epoch: Epoch) {
        self.fail_pending_requests();
        for id in self.outbox.clear() {
            self.emit(Effect::Cancel(id));
        }
        self.fetching.forget_request();
        if epoch > self.epoch {
            self.epoch = epoch;
            self.voted = None;
        }
    }

    fn enter(&mut self, epoch: Epoch, role: Role) {
        assert!(epoch >= self.epoch, "the epoch must not decrease");
        self.leave(epoch);
        self.role = role;
        self.concede();
        tracing::debug!(node = %self.local_id(), %epoch, role = ?self.role.name(), "Changed role");
        self.persist();
        self.notify_leader_change();
    }

    /// Changes a defeated candidate's vote to the winner. Apache Kafka, if started on this directory, would
    /// treat a self-vote as a candidacy and request votes in an epoch that is already in its log, which is a
    /// fatal error.
    fn concede(&mut self) {
        let local_id = self.local_id();
        let winner = self.leader().filter(|leader| *leader != local_id);
        if let Some(id) = winner
            && self.voted.is_some_and(|voted| voted.id == local_id)
        {
            let voter = self.voters.current().get(id);
            let directory = voter.map_or(ANY_DIRECTORY, |voter| voter.directory);
            self.voted = Some(ReplicaKey { id, directory });
        }
    }

    /// Persists the epoch, the vote and the leader if they have changed.
    pub(super) fn persist(&mut self) {
        let local_id = self.local_id();
        // A node that was the leader of this epoch must be recorded as its leader, not as a candidate.
        let was_leader =
            self.voted.is_some_and(|voted| voted.id == local_id) && self.log_end().epoch == self.epoch;
        let leader = self.leader().or(was_leader.then_some(local_id));
        // A leader's self-vote is implied. A vote for another node is kept, because the leader may be
        // forgotten before the epoch ends.
        let voted = self.voted.filter(|_| leader != Some(local_id));
        let format = match self.voters.kraft_version() {
            0 => QuorumStateFormat::StaticVoters(self.voters.current().ids().collect()),
            _ => QuorumStateFormat::DynamicVoters {
                voted_directory: voted.map_or(Uuid::ZERO, |voted| voted.directory),
            },
        };
        let state = QuorumState {
            leader_epoch: self.epoch,
            leader,
            voted: voted.map(|voted| voted.id),
            format,
        };
        if self.persisted.as_ref() != Some(&state) {
            self.persisted = Some(state.clone());
            self.emit(Effect::PersistQuorumState(state));
        }
    }

    fn notify_leader_change(&mut self) {
        // After a resignation the epoch is reported as having no leader.
        let leader = match &self.role {
            Role::Resigned(_) => None,
            role => role.leader(self.local_id()),
        };
        let epoch_start = match &self.role {
            Role::Leader(leader) => Some(leader.epoch_start),
            _ => None,
        };
        let current = LeaderAndEpoch {
            epoch: self.epoch,
            leader,
            epoch_start,
        };
        if self.notified_leader != Some(current) {
            self.notified_leader = Some(current);
            self.emit(Effect::LeaderChanged(current));
        }
    }

    pub(super) fn election_deadline(&mut self) -> Duration {
        let timeout = self.config.timeouts.election;
        self.after(timeout) + self.random.up_to(timeout)
    }

    /// Returns all voters except this node.
    pub(super) fn other_voters(&self) -> BTreeSet<NodeId> {
        let local_id = self.local_id();
        self.voters.current().ids().filter(|id| *id != local_id).collect()
    }

    /// Returns the earliest deadline of the current role.
    pub(super) fn role_deadline(&self) -> Option<Duration> {
        match &self.role {
            Role::Unattached(unattached) => unattached.election_deadline,
            Role::Prospective(prospective) => Some(prospective.election_deadline),
            Role::Candidate(candidate) => Some(candidate.election_deadline),
            Role::Resigned(resigned) => Some(resigned.election_deadline),
            Role::Follower(follower) => Some(follower.deadline().min(follower.entry_check_deadline)),
            Role::Leader(leader) => Some(self.leader_deadline(leader)),
        }
    }

    /// Fires all expired timers.
    pub(super) fn expire_timers(&mut self) {
        self.expire_requests();
        match &self.role {
            Role::Unattached(unattached)
                if unattached
                    .election_deadline
                    .is_some_and(|deadline| self.is_due(deadline)) =>
            {
                if self.is_electable() {
                    self.become_prospective();
                } else {
                    self.enter(self.epoch, Role::unattached(None, None));
                }
            }
            Role::Prospective(prospective) if self.is_due(prospective.election_deadline) => {
                self.abandon_pre_vote()
            }
            Role::Candidate(candidate) if self.is_due(candidate.election_deadline) => self.restart_election(),
            Role::Resigned(resigned) if self.is_due(resigned.election_deadline) => {
                self.become_unattached(Epoch(self.epoch.0 + 1), None);
            }
            Role::Follower(follower) if self.is_due(follower.deadline()) => self.restart_election(),
            Role::Leader(_) => self.expire_leader(),
            _ => {}
        }
    }

    /// Starts a pre-vote if this node is electable, and otherwise looks for another leader.
    fn restart_election(&mut self) {
        if self.is_electable() {
            self.become_prospective();
        } else {
            self.become_unattached(self.epoch, None);
        }
    }

    /// Ends a failed pre-vote: returns to the previous leader, or becomes unattached.
    pub(super) fn abandon_pre_vote(&mut self) {
        let Role::Prospective(prospective) = &mut self.role else {
            return;
        };
        let attempts = prospective.attempts + 1;
        let Some(mut follower) = prospective.previous.take() else {
            self.become_unattached(self.epoch, None);
            return;
        };
        if self.is_due(follower.fetch_deadline) {
            follower.fetch_deadline = self.after(self.config.timeouts.fetch);
        }
        follower.leader_lost = None;
        self.enter(self.epoch, Role::Follower(follower));
        self.handle_leader_lost(attempts);
    }

    /// Schedules a pre-vote after the connection to the leader broke or the leader resigned. The delay is
    /// random, so that voters do not start together. It grows with each attempt until it is long enough for a
    /// fetch response to show that the leader is alive.
    pub(super) fn handle_leader_lost(&mut self, attempts: u32) {
        let Timeouts {
            lost_leader_delay,
            backoff_max,
            ..
        } = self.config.timeouts;
        let delay_max = backoff_max
            .max(lost_leader_delay)
            .max(2 * self.config.timeouts.fetch_max_wait());
        let limit = (lost_leader_delay * (1 << attempts.min(10))).min(delay_max);
        let delay = self.random.up_to(limit);
        let election_deadline = self.after(delay);
        let is_electable = self.is_electable();
        if let Role::Follower(follower) = &mut self.role
            && follower.leader_lost.is_none()
        {
            // An observer would only be redirected to the same leader, so it waits for the fetch timeout.
            let election_deadline = if is_electable {
                election_deadline
            } else {
                follower.fetch_deadline
            };
            follower.leader_lost = Some(LostLeader {
                election_deadline,
                attempts,
            });
        }
    }

    pub(super) fn handle_shut_down(&mut self) {
        self.is_shutting_down = true;
        self.resign();
    }

    /// Resigns, and delays future candidacies so that two such nodes do not pass leadership back and forth.
    pub(super) fn handle_resign(&mut self, epoch: Epoch) {
        if epoch == self.epoch && matches!(self.role, Role::Leader(_)) {
            self.defers_succession = true;
            self.resign();
        }
    }

    /// Resigns if this node is the leader, preferring the successors with the longest logs.
    pub(super) fn resign(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        let local_id = self.local_id();
        let end_offset = |key: &ReplicaKey| leader.replicas.get(key).and_then(|progress| progress.end);
        let mut successors: Vec<ReplicaKey> = self
            .voters
            .current()
            .keys()
            .filter(|key| key.id != local_id)
            .collect();
        successors.sort_by_key(|key| Reverse(end_offset(key).unwrap_or(Offset(-1))));
        tracing::info!(node = %local_id, epoch = %self.epoch, "Resigning as leader");
        self.become_resigned(successors);
    }
}
