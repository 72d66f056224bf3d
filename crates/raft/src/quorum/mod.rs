//! A replica of the metadata quorum as a sans-IO state machine: it receives the time and an input, and
//! returns effects.
//!
//! ```text
//!                  timer, or the leader is lost            majority of pre-votes
//!  Unattached ◀──────────────────────────────▶ Prospective ───────────────────────▶ Candidate
//!    ▲   │ leader discovered                       ▲  │ lost                           │    │ majority of votes
//!    │   ▼                                         │  ▼                       lost      │    ▼
//!    │  Follower ──────── fetch timer ─────────────┘ Follower, Unattached ◀─────────────┘  Leader
//!    │                                                                                        │ resigns, shuts down,
//!    └──────────── timer, epoch + 1 ◀── Resigned ◀────────────────────────────────────────────┘ no majority fetches
//!
//!  any role ── higher epoch seen ──▶ Follower if its leader is known, else Unattached
//! ```
//!
//! Replication is pull-based: a follower's fetch offset acknowledges all records below it. The state machine
//! keeps only the log's outline, and decodes only control records.
//!
//! Effects must be executed in order. A storage effect must complete before the next effect starts, so that
//! no message depends on state that a crash could lose. Only a flush is asynchronous; [`Input::Flushed`]
//! reports its completion.
//!
//! Source: KIP-595, KIP-630, KIP-853, KIP-996.

mod config;
mod describe;
mod effects;
mod elections;
mod epochs;
mod fetch_client;
mod fetch_server;
mod fetch_snapshot;
mod followers;
mod leader;
mod membership;
#[cfg(feature = "model")]
mod model;
mod outbox;
mod requests;
mod responses;
mod roles;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod testing_setup;
#[cfg(test)]
mod tests;
mod transitions;
mod voters;

use std::collections::BTreeSet;
use std::time::Duration;

pub use config::{RaftConfig, Timeouts};
pub use effects::{
    AppendError, AppendId, CallId, Effect, FatalError, Input, LeaderAndEpoch, RaftResponse, RecordRange,
    RequestFailure, RequestId,
};
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, OffsetAndEpoch, Uuid};
pub use membership::UpgradeError;
#[cfg(feature = "model")]
pub use model::{Timer, outline};
use outbox::Outbox;
use roles::Role;
pub use voters::{Listener, ReplicaKey, Voter, VoterHistory, VoterSet};

use crate::log::LogOutline;
use crate::random::Random;
use crate::storage::quorum_state::{QuorumState, QuorumStateFormat};

/// The persistent state that a node starts from.
#[derive(Clone, Debug)]
pub struct RecoveredState {
    /// The log, which is entirely durable.
    pub log: LogOutline,
    /// End offset of the records known to be committed, or 0.
    pub high_watermark: Offset,
    /// The configured voters, updated by the control records of the snapshot and the log.
    pub voters: VoterHistory,
    /// Content of `quorum-state`, or `None` if the file does not exist.
    pub quorum_state: Option<QuorumState>,
}

impl RecoveredState {
    /// Returns true if another node has been, or may have been, a voter. A snapshot omits the voters that
    /// were removed before it.
    fn may_have_had_peers(&self, local_id: NodeId) -> bool {
        let latest = self.log.latest_snapshot;
        if self.voters.kraft_version() > 0 && latest.is_some_and(|latest| latest.offset > Offset(0)) {
            return true;
        }
        let sets = self.voters.since(Offset(i64::MIN));
        let configured_before = match self.quorum_state.as_ref().map(|state| &state.format) {
            Some(QuorumStateFormat::StaticVoters(ids)) => ids.as_slice(),
            _ => &[],
        };
        let mut ids = sets
            .flat_map(VoterSet::ids)
            .chain(configured_before.iter().copied());
        ids.any(|id| id != local_id)
    }
}

/// The current role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[expect(missing_docs, reason = "the module documentation describes the roles")]
pub enum RoleName {
    Unattached,
    Prospective,
    Candidate,
    Leader,
    Follower,
    Resigned,
}

/// The Raft state machine of one quorum node.
#[derive(Clone, Debug)]
pub struct Raft {
    config: RaftConfig,
    random: Random,
    now: Now,
    effects: Vec<Effect>,
    epoch: Epoch,
    /// The candidate that this node voted for in the current epoch.
    voted: Option<ReplicaKey>,
    role: Role,
    log: LogOutline,
    /// End offset of the synced records.
    durable_end: Offset,
    is_flushing: bool,
    high_watermark: Offset,
    /// True once a leader has reported a high watermark, or this node has committed a record.
    is_high_watermark_known: bool,
    voters: VoterHistory,
    /// True if there may have been other voters, whose records replicas may have and this node may not.
    has_had_peers: bool,
    outbox: Outbox,
    fetching: fetch_client::FetchState,
    /// Replicas that have been sent the last chunk of the latest snapshot.
    snapshot_sent_to: BTreeSet<NodeId>,
    is_snapshot_suspect: bool,
    /// The last value emitted in [`Effect::LeaderChanged`].
    notified_leader: Option<LeaderAndEpoch>,
    /// The last `quorum-state` written.
    persisted: Option<QuorumState>,
    is_shutting_down: bool,
    /// True after [`Input::Resign`]. This node then delays its candidacy when another leader resigns.
    defers_succession: bool,
}

impl Raft {
    /// Creates the state machine and returns its initial effects.
    pub fn start(config: RaftConfig, recovered: RecoveredState, now: Now) -> (Raft, Vec<Effect>) {
        let has_had_peers = recovered.may_have_had_peers(config.replica.id);
        let mut raft = Raft {
            random: Random::new(config.seed),
            now,
            effects: Vec::new(),
            epoch: Epoch(0),
            voted: None,
            role: Role::unattached(None, None),
            durable_end: recovered.log.end,
            is_flushing: false,
            high_watermark: recovered.high_watermark,
            is_high_watermark_known: false,
            voters: recovered.voters,
            has_had_peers,
            outbox: Outbox::default(),
            fetching: fetch_client::FetchState::default(),
            snapshot_sent_to: BTreeSet::new(),
            is_snapshot_suspect: false,
            notified_leader: None,
            persisted: recovered.quorum_state.clone(),
            is_shutting_down: false,
            defers_succession: false,
            log: recovered.log,
            config,
        };
        raft.restore_role(recovered.quorum_state);
        raft.poll();
        let effects = std::mem::take(&mut raft.effects);
        (raft, effects)
    }

    /// Handles one input and returns the effects to execute, in order.
    pub fn step(&mut self, now: Now, input: Input) -> Vec<Effect> {
        self.now = now;
        match input {
            Input::Tick => {}
            Input::Request {
                call,
                listener,
                request,
            } => self.handle_request(call, &listener, request),
            Input::ClientDisconnected { call } => self.handle_client_disconnected(call),
            Input::Response { id, outcome } => self.handle_response(id, outcome),
            Input::ConnectionLost { endpoint } => self.handle_connection_lost(&endpoint),
            Input::Flushed { durable_end } => self.handle_flushed(durable_end),
            Input::Truncated { end } => self.handle_truncated(end),
            Input::SnapshotInstalled { id, controls } => self.handle_snapshot_installed(id, &controls),
            Input::SnapshotRejected { id, problem } => self.handle_snapshot_rejected(id, &problem),
            Input::SnapshotsChanged {
                start,
                oldest,
                latest,
            } => self.handle_snapshots_changed(start, oldest, latest),
            Input::Append { id, epoch, batch } => self.handle_append(id, epoch, batch),
            Input::UpgradeKRaftVersion {
                id,
                epoch,
                version,
                validate_only,
            } => self.handle_upgrade(id, epoch, version, validate_only),
            Input::Resign { epoch } => self.handle_resign(epoch),
            Input::ShutDown => self.handle_shut_down(),
        }
        self.expire_timers();
        self.poll();
        std::mem::take(&mut self.effects)
    }

    /// Returns the time by which [`Input::Tick`] is due, unless another input arrives first.
    pub fn deadline(&self) -> Option<Duration> {
        let role = self.role_deadline();
        let requests = self.outbox.deadline(self.now.elapsed);
        role.into_iter().chain(requests).min()
    }

    /// Returns this node's id and directory id.
    pub fn replica(&self) -> ReplicaKey {
        self.config.replica
    }

    /// Returns the current epoch.
    pub fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// Returns the current role.
    pub fn role(&self) -> RoleName {
        self.role.name()
    }

    /// Returns the leader of the current epoch, if known.
    pub fn leader(&self) -> Option<NodeId> {
        self.role.leader(self.config.replica.id)
    }

    /// Returns the candidate that this node voted for in the current epoch.
    pub fn voted(&self) -> Option<ReplicaKey> {
        self.voted
    }

    /// Returns the outline of the log, including unsynced records.
    pub fn log(&self) -> &LogOutline {
        &self.log
    }

    /// Returns the end offset of the synced records.
    pub fn durable_end(&self) -> Offset {
        self.durable_end
    }

    /// Returns the last known high watermark.
    pub fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// Returns true if the quorum has confirmed the high watermark since startup. Until then it may be stale.
    pub fn is_high_watermark_known(&self) -> bool {
        self.is_high_watermark_known
    }

    /// Returns the current and earlier voter sets.
    pub fn voters(&self) -> &VoterHistory {
        &self.voters
    }

    /// Records that a replica was sent the last chunk of a snapshot.
    pub(crate) fn record_snapshot_sent(&mut self, replica: NodeId, id: OffsetAndEpoch) {
        if self.log.latest_snapshot == Some(id) {
            self.snapshot_sent_to.insert(replica);
        }
    }

    /// Returns true if a replica restarted its fetch of the latest snapshot after receiving all of it. The
    /// snapshot may be corrupt, and writing a new one may help.
    pub fn is_snapshot_suspect(&self) -> bool {
        self.is_snapshot_suspect
    }

    /// Returns true if this node is a voter.
    pub fn is_voter(&self) -> bool {
        self.voters.current().contains(self.config.replica)
    }

    /// Returns true if a shutdown was requested and no EndQuorumEpoch request is unacknowledged.
    pub fn has_shut_down(&self) -> bool {
        self.is_shutting_down
            && match &self.role {
                Role::Resigned(resigned) => resigned.unacknowledged.is_empty(),
                Role::Leader(_) => false,
                _ => true,
            }
    }

    fn emit(&mut self, effect: Effect) {
        self.effects.push(effect);
    }

    fn local_id(&self) -> NodeId {
        self.config.replica.id
    }

    fn log_end(&self) -> OffsetAndEpoch {
        self.log.end()
    }

    fn after(&self, duration: Duration) -> Duration {
        self.now.elapsed + duration
    }

    fn is_due(&self, deadline: Duration) -> bool {
        deadline <= self.now.elapsed
    }
}

/// The directory id that stands in for an unknown directory.
const ANY_DIRECTORY: Uuid = Uuid::ZERO;
