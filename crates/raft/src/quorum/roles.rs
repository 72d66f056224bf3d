//! The roles of a node and the state of each.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::{NodeId, Offset, OffsetAndEpoch, Timestamp, Uuid};

use super::membership::VoterChange;
use super::{CallId, ReplicaKey, RoleName, Voter};

/// The current role and its state.
#[derive(Clone, Debug, PartialEq, Hash)]
pub(super) enum Role {
    /// Not following any leader.
    Unattached(Unattached),
    /// Collecting pre-votes.
    Prospective(Prospective),
    /// Collecting votes.
    Candidate(Candidate),
    /// The leader of the current epoch.
    Leader(Box<Leader>),
    /// Fetching from a leader.
    Follower(Follower),
    /// The former leader of the current epoch.
    Resigned(Resigned),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Unattached {
    /// The leader of this epoch, if its id is known but its endpoint is not.
    pub(super) leader: Option<NodeId>,
    /// Time at which to start an election; `None` for an observer.
    pub(super) election_deadline: Option<Duration>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Prospective {
    pub(super) votes: Votes,
    /// Time at which to abandon the pre-vote.
    pub(super) election_deadline: Duration,
    /// The follower state to return to if the pre-vote fails.
    pub(super) previous: Option<Follower>,
    /// True if a voter without pre-vote support counts as granting. False if only the connection broke,
    /// because the real vote that follows would depose a healthy leader.
    pub(super) counts_unsupported: bool,
    /// Number of earlier failed attempts.
    pub(super) attempts: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Candidate {
    pub(super) votes: Votes,
    /// Time at which the election times out, or is retried if it was lost.
    pub(super) election_deadline: Duration,
    pub(super) has_lost: bool,
    /// Number of earlier failed attempts.
    pub(super) attempts: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Follower {
    pub(super) leader: KnownLeader,
    /// Deadline for the next successful fetch. When it passes, the leader is presumed lost.
    pub(super) fetch_deadline: Duration,
    /// True once a fetch from this leader has succeeded.
    pub(super) has_fetched: bool,
    /// Set when the leader resigns or the connection to it breaks. Cleared by a successful fetch.
    pub(super) leader_lost: Option<LostLeader>,
    /// Time of the next check of this node's entry in the voter set.
    pub(super) entry_check_deadline: Duration,
    /// True once the leader has received UpdateRaftVoter, or turned out not to support it.
    pub(super) has_reported: bool,
    /// True once the warning about a voter with this id and another directory was logged.
    pub(super) has_warned: bool,
    /// True if the leader responds to AddRaftVoter only after the commit, as before Kafka 4.2.
    pub(super) acks_on_commit: bool,
}

/// The election that a follower has scheduled after losing its leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct LostLeader {
    /// Time at which to start the election.
    pub(super) election_deadline: Duration,
    /// Number of earlier failed attempts.
    pub(super) attempts: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Resigned {
    /// Voters that have not acknowledged EndQuorumEpoch.
    pub(super) unacknowledged: BTreeSet<NodeId>,
    /// Preferred successors, best first.
    pub(super) successors: Vec<ReplicaKey>,
    /// Time at which to move to the next epoch.
    pub(super) election_deadline: Duration,
}

#[derive(Clone, Debug, PartialEq, Hash)]
pub(super) struct Leader {
    /// Offset of the first record of this epoch.
    pub(super) epoch_start: Offset,
    /// The high watermark; `None` until the epoch's first record is committed.
    pub(super) high_watermark: Option<Offset>,
    /// Progress of the other replicas.
    pub(super) replicas: BTreeMap<ReplicaKey, ReplicaProgress>,
    /// Voters that have not acknowledged BeginQuorumEpoch.
    pub(super) unacknowledged: BTreeSet<NodeId>,
    /// Time at which BeginQuorumEpoch is sent to all voters again.
    pub(super) announce_deadline: Duration,
    /// Voters that have fetched since the check-quorum timer was reset.
    pub(super) fetched: BTreeSet<NodeId>,
    /// Time at which the leader resigns unless a majority has fetched.
    pub(super) check_quorum_deadline: Duration,
    /// Fetches that wait for records or a new high watermark.
    pub(super) delayed_fetches: Vec<DelayedFetch>,
    /// Size in bytes of each uncommitted batch, by end offset.
    pub(super) uncommitted: BTreeMap<Offset, usize>,
    /// The voter that is being added or removed.
    pub(super) change: Option<VoterChange>,
    /// Entries that static voters sent in UpdateRaftVoter, for the upgrade to `kraft.version` 1.
    pub(super) reported: BTreeMap<NodeId, Voter>,
    /// Log end of each replica that has records missing from this leader's log.
    pub(super) ahead: BTreeMap<NodeId, OffsetAndEpoch>,
}

/// A leader and its endpoint.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct KnownLeader {
    pub(super) id: NodeId,
    pub(super) endpoint: Endpoint,
}

/// The responses in an election or pre-vote.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Votes {
    pub(super) granted: BTreeSet<NodeId>,
    pub(super) rejected: BTreeSet<NodeId>,
    /// Voters that have not responded and were unreachable at the last attempt.
    pub(super) unreachable: BTreeSet<NodeId>,
}

/// The replication progress of a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct ReplicaProgress {
    /// Directory id from the last fetch. A static voter set does not contain it.
    pub(super) directory: Uuid,
    /// End offset of the records that are durable on the replica.
    pub(super) end: Option<Offset>,
    /// Wall-clock time of the last fetch.
    pub(super) last_fetch: Option<Timestamp>,
    /// Monotonic time of the last fetch.
    pub(super) last_fetch_elapsed: Duration,
    /// Wall-clock time at which the replica was last caught up.
    pub(super) last_caught_up: Option<Timestamp>,
    /// The leader's log end offset at the last fetch.
    pub(super) leader_end: Offset,
}

/// A fetch that waits at the leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct DelayedFetch {
    pub(super) call: CallId,
    /// The error to return at the deadline, instead of records.
    pub(super) error: Option<ErrorCode>,
    /// Name of the listener that received it.
    pub(super) listener: String,
    pub(super) from: Offset,
    pub(super) bytes_max: usize,
    /// The replica's high watermark. A higher one also completes the fetch.
    pub(super) known_high_watermark: Offset,
    /// Voters do not act on the high watermark, so they can receive it with the next records.
    pub(super) is_voter: bool,
    pub(super) deadline: Duration,
}

impl Follower {
    /// Returns the time at which the follower starts an election or gives up on the leader.
    pub(super) fn deadline(&self) -> Duration {
        let election = self.leader_lost.as_ref().map(|lost| lost.election_deadline);
        election.map_or(self.fetch_deadline, |election| election.min(self.fetch_deadline))
    }
}

impl Votes {
    /// Records a response. Only a voter's first response counts.
    pub(super) fn record(&mut self, voter: NodeId, is_granted: bool) {
        if self.has_responded(voter) {
            return;
        }
        self.unreachable.remove(&voter);
        let voters = if is_granted {
            &mut self.granted
        } else {
            &mut self.rejected
        };
        voters.insert(voter);
    }

    pub(super) fn has_responded(&self, voter: NodeId) -> bool {
        self.granted.contains(&voter) || self.rejected.contains(&voter)
    }
}

impl Role {
    pub(super) fn unattached(leader: Option<NodeId>, election_deadline: Option<Duration>) -> Role {
        Role::Unattached(Unattached {
            leader,
            election_deadline,
        })
    }

    pub(super) fn name(&self) -> RoleName {
        match self {
            Role::Unattached(_) => RoleName::Unattached,
            Role::Prospective(_) => RoleName::Prospective,
            Role::Candidate(_) => RoleName::Candidate,
            Role::Leader(_) => RoleName::Leader,
            Role::Follower(_) => RoleName::Follower,
            Role::Resigned(_) => RoleName::Resigned,
        }
    }

    /// Returns the leader of the epoch. `local_id` is this node's id.
    pub(super) fn leader(&self, local_id: NodeId) -> Option<NodeId> {
        match self {
            Role::Unattached(unattached) => unattached.leader,
            Role::Prospective(prospective) => Some(prospective.previous.as_ref()?.leader.id),
            Role::Candidate(_) => None,
            Role::Leader(_) | Role::Resigned(_) => Some(local_id),
            Role::Follower(follower) => Some(follower.leader.id),
        }
    }

    /// Returns the leader and its endpoint, if it is another node.
    pub(super) fn other_leader(&self) -> Option<&KnownLeader> {
        match self {
            Role::Prospective(prospective) => Some(&prospective.previous.as_ref()?.leader),
            Role::Follower(follower) => Some(&follower.leader),
            _ => None,
        }
    }

    /// Returns the leader if no fetch from it has succeeded yet. Its endpoint may be stale.
    pub(super) fn unreached_leader(&mut self) -> Option<&mut KnownLeader> {
        let follower = match self {
            Role::Prospective(prospective) => prospective.previous.as_mut()?,
            Role::Follower(follower) => follower,
            _ => return None,
        };
        (!follower.has_fetched).then_some(&mut follower.leader)
    }

    /// Returns the number of failed election attempts before the next one.
    pub(super) fn attempts(&self) -> u32 {
        match self {
            Role::Prospective(prospective) => prospective.attempts,
            Role::Candidate(candidate) => candidate.attempts + 1,
            Role::Follower(follower) => follower.leader_lost.as_ref().map_or(0, |lost| lost.attempts),
            _ => 0,
        }
    }

    /// Returns the election deadline that carries over into a new epoch.
    pub(super) fn pending_election(&self) -> Option<Duration> {
        match self {
            Role::Unattached(unattached) => unattached.election_deadline,
            Role::Prospective(prospective) => Some(prospective.election_deadline),
            Role::Candidate(candidate) => Some(candidate.election_deadline),
            _ => None,
        }
    }
}
