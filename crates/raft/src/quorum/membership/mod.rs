//! Voter set changes: one voter at a time, from the request until the record is committed.
//!
//! ```text
//!  AddRaftVoter ─▶ Probing ── the node supports kraft.version and has caught up ─▶ Written ── committed ─▶ done
//!  RemoveRaftVoter ──────────────────────────────────────────────────────────────▶ Written ── committed ─▶ done
//! ```
//!
//! A voter set takes effect as soon as it is appended. Consecutive sets have overlapping majorities, because
//! a leader appends a new set only after the previous one and a record of its own epoch are committed.
//!
//! A removed leader continues without counting itself and resigns when the removal is committed. Until then
//! it may also be a candidate, because it may be the only node with that record. A request fails after
//! `request.timeout.ms`, but an appended record stays in the log.
//!
//! Source: KIP-853, KIP-1186.

mod auto_update;
mod requests;
pub(super) mod upgrade;

use std::time::Duration;

use kraft_bridge_protocol::rpc::{AddRaftVoterResponse, AnyResponse, ErrorCode, RemoveRaftVoterResponse};
pub use upgrade::UpgradeError;

use super::effects::{CallId, RaftResponse};
use super::roles::Role;
use super::{Raft, ReplicaKey, Voter, VoterSet};

/// A voter that is being added or removed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct VoterChange {
    /// The request to respond to, or `None` if there is no longer one.
    pub(super) call: Option<CallId>,
    pub(super) kind: ChangeKind,
    pub(super) stage: ChangeStage,
    /// Time at which the change times out.
    pub(super) deadline: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum ChangeKind {
    Adding,
    Removing,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum ChangeStage {
    /// Waiting for the new voter's ApiVersions response.
    Probing(NewVoter),
    /// The new voter set has been appended.
    Written,
}

/// A node that is being added as a voter.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct NewVoter {
    pub(super) replica: ReplicaKey,
    /// Its entry in the voter set. The supported versions are filled in from ApiVersions.
    pub(super) voter: Voter,
    /// True if the response waits until the voter set is committed.
    pub(super) ack_when_committed: bool,
}

/// The reason why a voter change was rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct VoterChangeError {
    pub(super) code: ErrorCode,
    /// The error message, omitted from responses that have no field for it.
    pub(super) message: String,
}

impl VoterChangeError {
    pub(super) fn new(code: ErrorCode, message: impl Into<String>) -> VoterChangeError {
        VoterChangeError {
            code,
            message: message.into(),
        }
    }

    /// Creates a retriable error (`REQUEST_TIMED_OUT`).
    pub(super) fn retriable(message: impl Into<String>) -> VoterChangeError {
        VoterChangeError::new(ErrorCode::RequestTimedOut, message)
    }
}

impl Raft {
    /// Checks that no change is in progress and that a record of this epoch is committed.
    pub(super) fn check_no_change_pending(&self) -> Result<(), VoterChangeError> {
        let Role::Leader(leader) = &self.role else {
            return Err(self.not_leader());
        };
        if mutant!(OverlapsVoterChanges) {
            return Ok(());
        }
        if leader.change.is_some() {
            return Err(VoterChangeError::retriable("another voter change is in progress"));
        }
        if leader.high_watermark.is_none() {
            return Err(VoterChangeError::retriable(
                "the leader has not committed anything in its epoch yet",
            ));
        }
        Ok(())
    }

    /// Checks that the quorum is dynamic (`kraft.version` 1 or later).
    pub(super) fn check_dynamic(&self, kind: ChangeKind) -> Result<(), VoterChangeError> {
        if self.voters.kraft_version() > 0 {
            return Ok(());
        }
        let change = match kind {
            ChangeKind::Adding => "adding",
            ChangeKind::Removing => "removing",
        };
        let message =
            format!("Cluster doesn't support {change} voter because the kraft.version feature is 0");
        Err(VoterChangeError::new(ErrorCode::UnsupportedVersion, message))
    }

    /// Checks that the current voter set is committed.
    pub(super) fn check_voters_committed(&self) -> Result<(), VoterChangeError> {
        let message = "the latest voter set is not committed yet";
        let is_committed = self.are_voters_committed() || mutant!(OverlapsVoterChanges);
        is_committed
            .then_some(())
            .ok_or(VoterChangeError::retriable(message))
    }

    fn are_voters_committed(&self) -> bool {
        let Role::Leader(leader) = &self.role else {
            return false;
        };
        let written = self.voters.latest_offset();
        matches!((written, leader.high_watermark), (Some(offset), Some(committed)) if offset < committed)
    }

    pub(super) fn not_leader(&self) -> VoterChangeError {
        let message = format!("node {} is not the quorum leader", self.local_id());
        VoterChangeError::new(ErrorCode::NotLeaderOrFollower, message)
    }

    /// Appends a voter set that differs from the current one by at most one voter.
    pub(super) fn append_voters(&mut self, set: &VoterSet) {
        tracing::info!(node = %self.local_id(), offset = %self.log.end, voters = ?set.keys().collect::<Vec<_>>(), "Appending voter set");
        self.append_control(&[set.record()]);
    }

    /// Completes the pending change if its record is committed.
    pub(super) fn finish_change(&mut self) {
        if !self.are_voters_committed() {
            return;
        }
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let is_written = |change: &mut VoterChange| change.stage == ChangeStage::Written;
        if let Some(change) = leader.change.take_if(is_written) {
            self.end_change(change, Ok(()));
        }
    }

    /// Fails the pending change if it has timed out; see [`Raft::end_change`].
    pub(super) fn expire_change(&mut self) {
        let now = self.now.elapsed;
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let Some(change) = leader.change.take_if(|change| change.deadline <= now) else {
            return;
        };
        let message = match change.stage {
            ChangeStage::Probing(_) => "the new voter did not respond to ApiVersions in time",
            ChangeStage::Written => "the voter set was appended, but is not replicated to a majority yet",
        };
        self.end_change(change, Err(VoterChangeError::retriable(message)));
    }

    /// Fails the pending addition of `joiner` unless its record has been appended.
    pub(super) fn fail_adding(&mut self, joiner: ReplicaKey, error: VoterChangeError) {
        if let Some(change) = self.take_probing(joiner) {
            self.end_change(change, Err(error));
        }
    }

    /// Removes and returns the change that waits for the ApiVersions response of `joiner`.
    pub(super) fn take_probing(&mut self, joiner: ReplicaKey) -> Option<VoterChange> {
        let Role::Leader(leader) = &mut self.role else {
            return None;
        };
        let is_for_joiner = |change: &mut VoterChange| matches!(&change.stage, ChangeStage::Probing(pending) if pending.replica == joiner);
        leader.change.take_if(is_for_joiner)
    }

    /// Fails the pending change on loss of leadership, because its outcome is unknown.
    pub(super) fn abort_change(&mut self) {
        let error = self.not_leader();
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        if let Some(change) = leader.change.take() {
            self.end_change(change, Err(error));
        }
    }

    fn end_change(&mut self, change: VoterChange, outcome: Result<(), VoterChangeError>) {
        if let Some(call) = change.call {
            self.respond_to_change(call, change.kind, outcome);
        }
    }

    pub(super) fn respond_to_change(
        &mut self,
        call: CallId,
        kind: ChangeKind,
        outcome: Result<(), VoterChangeError>,
    ) {
        let (error_code, error_message) = match outcome {
            Ok(()) => (ErrorCode::None, None),
            Err(error) => (error.code, Some(error.message)),
        };
        let response = match kind {
            ChangeKind::Adding => AnyResponse::AddRaftVoter(AddRaftVoterResponse {
                error_code,
                error_message,
                ..Default::default()
            }),
            ChangeKind::Removing => AnyResponse::RemoveRaftVoter(RemoveRaftVoterResponse {
                error_code,
                error_message,
                ..Default::default()
            }),
        };
        self.respond(call, RaftResponse::Complete(response));
    }

    /// Returns true if this node may become a candidate: it is a voter, or its removal is not committed yet.
    pub(super) fn is_electable(&self) -> bool {
        let local = self.config.replica;
        self.is_voter()
            || self
                .voters
                .since(self.high_watermark)
                .any(|set| set.contains(local))
    }

    /// Returns true if this leader's removal from the voter set is committed.
    pub(super) fn was_removed(&self) -> bool {
        !self.is_voter() && self.are_voters_committed()
    }

    /// Updates the leader's replica tracking after a voter set change.
    pub(super) fn prune_replicas(&mut self) {
        let voters = self.voters.current().clone();
        let others = self.other_voters();
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        leader.unacknowledged.retain(|voter| others.contains(voter));
        leader.fetched.retain(|voter| others.contains(voter));
        // A static voter's progress may be that of any directory. The voter's next fetch restores it.
        let has_any_directory = |replica: &ReplicaKey| replica.directory == super::ANY_DIRECTORY;
        leader
            .replicas
            .retain(|replica, _| !has_any_directory(replica) || voters.keys().any(|voter| voter == *replica));
    }
}

impl VoterChange {
    /// Detaches a disconnected client. The change continues without a response.
    pub(super) fn detach_client(&mut self, call: CallId) {
        self.call.take_if(|waiting| *waiting == call);
    }
}
