//! The invariants, and the history that they are checked against.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use kraft_bridge_protocol::{Epoch, Offset};
use kraft_bridge_raft::quorum::{Raft, RoleName};

use crate::disk::{Batches, Disk};
use crate::member::Member;

/// A safety invariant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Invariant {
    /// Each epoch has at most one leader, which is elected only once.
    ElectionSafety,
    /// A node's epoch and vote never regress, even across crashes.
    MonotonicVotes,
    /// Logs that have a batch with the same offset and epoch are identical up to that batch.
    LogMatching,
    /// Committed records are in the log of every later leader, and committed logs never conflict.
    LeaderCompleteness,
    /// Records that a leader reports as committed are durable on a majority.
    CommittedIsDurable,
    /// Records acknowledged to a client are in the log of every later leader.
    AcknowledgedIsKept,
    /// A running node's high watermark never decreases or exceeds its log end offset.
    MonotonicHighWatermark,
    /// No node hits a fatal error.
    NoFatalError,
}

impl fmt::Display for Invariant {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Invariant::ElectionSafety => "each epoch has at most one leader",
            Invariant::MonotonicVotes => "epochs and votes never regress",
            Invariant::LogMatching => "logs match",
            Invariant::LeaderCompleteness => "committed records are never lost or changed",
            Invariant::CommittedIsDurable => "committed records are durable on a majority",
            Invariant::AcknowledgedIsKept => "every later leader has all acknowledged records",
            Invariant::MonotonicHighWatermark => "high watermarks never decrease",
            Invariant::NoFatalError => "no node hits a fatal error",
        })
    }
}

/// The past events that the invariants depend on.
#[derive(Clone, Debug, Default, Hash)]
pub struct History {
    /// The leader of each epoch.
    pub leaders: BTreeMap<Epoch, usize>,
    /// The longest log prefix that any node reported as committed.
    pub committed: Batches,
    /// End offset and epoch of each batch acknowledged to a client.
    pub acknowledged: BTreeSet<(Offset, Epoch)>,
    /// The violated invariants.
    pub violations: BTreeSet<Invariant>,
}

/// The change that one step made to a node.
#[derive(Debug)]
pub struct NodeTransition<'a> {
    /// Index of the node.
    pub index: usize,
    /// The node before the step.
    pub before: &'a Member,
    /// The node after the step.
    pub after: &'a Member,
    /// Whether the node crashed and restarted in this step.
    pub restarted: bool,
    /// The high watermarks that the node reported, in order.
    pub committed: &'a [Offset],
    /// Whether the node hit a fatal error.
    pub has_failed: bool,
    /// The disks of all nodes, after the step.
    pub disks: &'a [&'a Disk],
}

impl History {
    /// Records a step and checks the invariants.
    pub fn record(&mut self, step: &NodeTransition<'_>) {
        let (before, after) = (&step.before.raft, &step.after.raft);
        self.check(Invariant::MonotonicVotes, keeps_vote(before, after));
        self.check(
            Invariant::MonotonicHighWatermark,
            step.restarted || before.high_watermark() <= after.high_watermark(),
        );
        self.check(
            Invariant::MonotonicHighWatermark,
            after.high_watermark() <= after.log().end,
        );
        self.check(
            Invariant::LogMatching,
            step.disks
                .iter()
                .all(|disk| logs_match(&disk.log, &step.after.disk.log)),
        );
        let leader_epoch = |raft: &Raft| (raft.role() == RoleName::Leader).then_some(raft.epoch());
        if let Some(epoch) = leader_epoch(after)
            && (step.restarted || leader_epoch(before) != Some(epoch))
        {
            self.record_leader(step, epoch);
        }
        for end in step.committed {
            self.record_committed(step, *end);
        }
        self.check(Invariant::NoFatalError, !step.has_failed);
    }

    fn check(&mut self, invariant: Invariant, holds: bool) {
        if !holds {
            self.violations.insert(invariant);
        }
    }

    fn record_leader(&mut self, step: &NodeTransition<'_>, epoch: Epoch) {
        let log = &step.after.disk.log;
        let is_first = self.leaders.insert(epoch, step.index).is_none();
        self.check(Invariant::ElectionSafety, is_first);
        // Delayed votes can elect a leader in a stale epoch. That leader cannot commit anything.
        let is_late = self.committed.last().is_some_and(|last| last.epoch >= epoch);
        self.check(
            Invariant::LeaderCompleteness,
            is_late || log.starts_with(&self.committed),
        );
        let mut earlier = self
            .acknowledged
            .iter()
            .filter(|(_, acknowledged)| *acknowledged < epoch);
        let has = |(end, epoch): &(Offset, Epoch)| {
            log.iter().any(|batch| (batch.end, batch.epoch) == (*end, *epoch))
        };
        let keeps = earlier.all(has);
        self.check(Invariant::AcknowledgedIsKept, keeps);
    }

    fn record_committed(&mut self, step: &NodeTransition<'_>, end: Offset) {
        let log = below(&step.after.disk.log, end);
        let agrees = log.starts_with(&self.committed) || self.committed.starts_with(log);
        self.check(Invariant::LeaderCompleteness, agrees);
        if log.len() > self.committed.len() {
            self.committed = log.to_vec();
        }
        let raft = &step.after.raft;
        if raft.role() != RoleName::Leader {
            return;
        }
        let has = |disk: &&&Disk| disk.synced >= end && disk.log.starts_with(log);
        let holders = step.disks.iter().filter(has).count();
        self.check(
            Invariant::CommittedIsDurable,
            holders >= raft.voters().current().majority(),
        );
        let appended = log
            .iter()
            .filter(|batch| !batch.is_control && batch.epoch == raft.epoch());
        self.acknowledged
            .extend(appended.map(|batch| (batch.end, batch.epoch)));
    }

    /// Returns true if a new leader was elected after a client's record was committed.
    pub fn has_election_after_commit(&self) -> bool {
        let newest = self.leaders.keys().next_back();
        self.acknowledged.iter().any(|(_, epoch)| newest > Some(epoch))
    }
}

/// Checks that epoch and vote did not regress. A leader's vote for itself is implied by its leadership.
fn keeps_vote(before: &Raft, after: &Raft) -> bool {
    let votes_for =
        |raft: &Raft, id| raft.voted().is_some_and(|voted| voted.id == id) || raft.leader() == Some(id);
    let is_kept = before.voted().is_none_or(|voted| votes_for(after, voted.id));
    before.epoch() < after.epoch() || before.epoch() == after.epoch() && is_kept
}

/// Returns true if two logs are identical up to their last batch with a common offset and epoch.
fn logs_match(one: &Batches, other: &Batches) -> bool {
    let is_shared = |(one, other): (&_, &_)| batch_id(one) == batch_id(other);
    let shared = one.iter().zip(other).rposition(is_shared);
    let end = shared.map_or(0, |last| last + 1);
    one[..end] == other[..end]
}

fn batch_id(batch: &std::sync::Arc<crate::disk::Batch>) -> (Offset, Epoch) {
    (batch.base, batch.epoch)
}

/// Returns the batches that end at or before `end`.
fn below(log: &Batches, end: Offset) -> &[std::sync::Arc<crate::disk::Batch>] {
    &log[..log.partition_point(|batch| batch.end <= end)]
}
