//! Operator actions: adding voters, removing voters and upgrading a static quorum to a dynamic one.
//!
//! Operators never request a voter set whose majority is unreachable, since wiped directories never return.

use kraft_bridge_protocol::rpc::{AddRaftVoterRequest, AnyRequest, RemoveRaftVoterRequest};
use kraft_bridge_protocol::{Epoch, Uuid};
use kraft_bridge_raft::quorum::{AppendId, Input, ReplicaKey, VoterSet};

use crate::host::{self, CLUSTER_ID, Host};
use crate::invariants::Violation;
use crate::world::{Event, World};

/// Timeout of an operator's request, in milliseconds.
const REQUEST_TIMEOUT_MILLIS: i32 = 5000;

impl World {
    /// Performs a random voter change and schedules the next one.
    pub(crate) fn operate(&mut self) -> Result<(), Violation> {
        if self.is_healed {
            return Ok(());
        }
        let mean = self.scenario.operate_millis;
        let delay = self.random.millis(mean / 2, mean * 2);
        self.schedule(delay, Event::Operate);
        let leaders: Vec<usize> = self.leaders().collect();
        if leaders.is_empty() {
            return Ok(());
        }
        let index = self.random.pick(&leaders);
        let Some(raft) = self.hosts[index].node().map(|node| node.raft()) else {
            return Ok(());
        };
        if self.hosts[index].paused_until > self.time {
            return Ok(());
        }
        let (voters, version, epoch) = (
            raft.voters().current().clone(),
            raft.voters().kraft_version(),
            raft.epoch(),
        );
        match (version, self.random.chance(500)) {
            (0, _) => self.upgrade(index, epoch),
            (_, true) => self.add_voter(index, &voters),
            (_, false) => self.remove_voter(index, &voters),
        }
    }

    fn upgrade(&mut self, index: usize, epoch: Epoch) -> Result<(), Violation> {
        if !self.scenario.upgrades {
            return Ok(());
        }
        self.record(index, "upgrade", || {
            "is asked to upgrade kraft.version".to_owned()
        });
        let id = AppendId(self.next_append());
        let (version, validate_only) = (1, self.random.chance(100));
        self.step(
            index,
            Input::UpgradeKRaftVersion {
                id,
                epoch,
                version,
                validate_only,
            },
        )
    }

    fn add_voter(&mut self, index: usize, voters: &VoterSet) -> Result<(), Violation> {
        let joiner = self.random.index(self.hosts.len());
        if voters.get(host::id(joiner)).is_some() && self.random.chance(900) {
            return Ok(());
        }
        let key = self.hosts[joiner].key();
        let request = AnyRequest::AddRaftVoter(AddRaftVoterRequest {
            cluster_id: Some(CLUSTER_ID.to_owned()),
            timeout_ms: REQUEST_TIMEOUT_MILLIS,
            voter_id: key.id,
            voter_directory_id: key.directory,
            listeners: host::endpoints(joiner),
            ack_when_committed: self.random.chance(500),
            ..Default::default()
        });
        self.record(index, "add", || {
            format!("is asked to add host{joiner} as a voter")
        });
        self.call(index, request, None)
    }

    fn remove_voter(&mut self, index: usize, voters: &VoterSet) -> Result<(), Violation> {
        let keys: Vec<ReplicaKey> = voters.keys().collect();
        let removed = self.random.pick(&keys);
        let remaining = voters.without(removed.id);
        let is_known = !self.random.chance(50);
        if remaining.is_empty() || is_known && !self.has_majority(&remaining, None) {
            return Ok(());
        }
        let directory = if is_known {
            removed.directory
        } else {
            Uuid([0xff; 16])
        };
        let request = AnyRequest::RemoveRaftVoter(RemoveRaftVoterRequest {
            cluster_id: Some(CLUSTER_ID.to_owned()),
            voter_id: removed.id,
            voter_directory_id: directory,
            ..Default::default()
        });
        self.record(index, "remove", || {
            format!("is asked to remove voter {}", removed.id)
        });
        self.call(index, request, None)
    }

    /// Returns true if a majority of these voters still have their directories, excluding host `lost`.
    pub(crate) fn has_majority(&self, voters: &VoterSet, lost: Option<usize>) -> bool {
        let is_intact = |host: &&Host| Some(host.index) != lost && voters.contains(host.key());
        self.hosts.iter().filter(is_intact).count() >= voters.majority()
    }

    /// Wipes a host's directory if the quorum can tolerate it.
    pub(crate) fn wipe_if_safe(&mut self, index: usize) {
        if self.can_be_wiped(index) {
            self.record(index, "wipe", || "loses its directory".to_owned());
            self.hosts[index].wipe();
            self.terminate(index, crate::lifecycle::Termination::Killed);
        }
    }

    /// Returns true if wiping the host is safe. A dynamic voter loses its vote with its directory, so every
    /// node's voter set must have a majority without it. A static voter remains a voter but loses its vote
    /// and log, so all other voters must agree on the leader and be fully caught up.
    fn can_be_wiped(&self, index: usize) -> bool {
        let id = host::id(index);
        let mut nodes = self.hosts.iter().map(|host| host.node());
        let is_voter_somewhere =
            nodes.any(|node| node.is_none_or(|node| node.raft().voters().current().get(id).is_some()));
        if !is_voter_somewhere {
            return true;
        }
        if !self.scenario.is_dynamic && !self.are_others_caught_up(index) {
            return false;
        }
        let any_wiped = self.hosts.iter().any(|host| !host.wiped.is_empty());
        if self.scenario.upgrades && any_wiped {
            return false;
        }
        let mut nodes = self.hosts.iter().map(|host| host.node());
        nodes.all(|node| {
            node.is_some_and(|node| self.has_majority(node.raft().voters().current(), Some(index)))
        })
    }

    fn are_others_caught_up(&self, index: usize) -> bool {
        let leader = self
            .hosts
            .iter()
            .find(|host| host.is_leader() && host.index != index);
        let Some(leader) = leader.and_then(Host::node) else {
            return false;
        };
        let (epoch, end) = (leader.raft().epoch(), leader.raft().log().end());
        let is_not_ahead = self.hosts[index]
            .node()
            .is_some_and(|node| node.raft().log().end <= end.offset);
        let mut others = self.hosts[..self.scenario.voters]
            .iter()
            .filter(|host| host.index != index);
        is_not_ahead
            && others.all(|other| {
                other.node().is_some_and(|node| {
                    let raft = node.raft();
                    let is_settled = raft.leader().is_some() && raft.epoch() == epoch;
                    // Compare epochs too: a log of the same length may contain uncommitted records.
                    is_settled && raft.log().end() == end && raft.durable_end() == end.offset
                })
            })
    }
}
