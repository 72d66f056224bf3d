//! The entries of the journal, and the position that follows from them.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::Code;
use kraft_bridge_health::Phase;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_protocol::{NodeId, Timestamp};
use serde::{Deserialize, Serialize};

use super::gates::select;
use super::header::Header;
use super::history::{History, Process};
use super::step::Step;
use super::{Action, Goal, Launch};
use crate::{Manifest, Method};

/// One line of the journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The time of the entry.
    pub time: Timestamp,
    #[serde(flatten)]
    pub(super) event: Event,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub(super) enum Event {
    /// A run has begun.
    Began(Header),
    /// The action is executed next.
    Executing { action: Action },
    /// The last action reported success.
    Succeeded,
    /// During the last action, which was a stop, all brokers responded until this time.
    Served { until: Timestamp },
    /// The last action failed. It may still have taken effect.
    Failed { problem: String },
    /// The last action, which was [`Action::Restore`], has run. Its failures are findings.
    Restored,
    /// The nodes were observed to be ready.
    Ready { nodes: Vec<NodeId> },
    /// The nodes were observed to exit before they were ready.
    Exited { nodes: Vec<NodeId> },
    /// The order of an offline migration was chosen.
    Ordered(Order),
    /// The state of the stopped brokers requires them to start in these batches.
    Reordered { batches: Vec<Vec<NodeId>> },
    /// These brokers were observed running during the outage, so the capture is out of date.
    CaptureInvalidated { brokers: Vec<NodeId> },
    /// The migration was observed to be finalized, after a request whose outcome was unknown.
    Finalized,
    /// Between two runs, the cluster was found in a state that the earlier entries do not show.
    Observed {
        phase: Phase,
        running: Vec<Launch>,
        outdated: Vec<NodeId>,
        /// The last step of the migration that is known to be finished.
        reached: Option<Step>,
    },
    /// During a run, these nodes were found to have been restarted without the plan.
    Changed { running: Vec<Launch> },
    /// A rollback assumes that a run with a lost journal has handled these nodes, and written to those.
    Suspected {
        nodes: Vec<NodeId>,
        written: Vec<NodeId>,
    },
    /// This run restarts an Apache Kafka controller that has not done its work.
    Stuck { node: NodeId },
    /// The rollback starts over with these steps.
    Replanned { steps: Vec<Step> },
    /// This run takes these steps before the next one.
    Repairing { steps: Vec<Step> },
    /// The step is complete.
    Finished { step: Step },
}

/// The decisions that are made just before the outage of an offline migration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Order {
    /// The brokers in the order in which they start; they stop in reverse. A batch starts and stops together.
    pub(super) batches: Vec<Vec<NodeId>>,
    /// The partitions that had no leader, in ascending order.
    pub(super) leaderless: Vec<String>,
}

/// The reason why a plan cannot be applied, rolled back or reverted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Rejection {
    /// The journal was edited, or was written for another manifest.
    #[error(
        "line {line} of the journal does not fit the plan: {problem}; restore the original plan.json and journal, or move the journal aside to have the progress derived from the cluster"
    )]
    Journal {
        /// The number of the entry, from 1.
        line: usize,
        /// The problem.
        problem: String,
    },
    /// The cluster is past the point of no return.
    #[error(
        "the migration cannot be rolled back, because it is past the confirmation; `kraft-bridge apply PLAN` runs any steps that remain, and `kraft-bridge revert PLAN` returns to ZooKeeper with an outage"
    )]
    PastRollback,
    /// A rollback has begun.
    #[error(
        "a rollback is in progress; complete it with `kraft-bridge rollback PLAN --apply` before another attempt"
    )]
    RollbackInProgress,
    /// The cluster is not past the point of no return.
    #[error(
        "neither the journal nor a running controller shows a migration that is past the point of no return; before that point, use `kraft-bridge rollback PLAN`. If PLAN/state was lost and no broker runs in ZooKeeper mode, start the controllers as they last ran, and run this command again"
    )]
    BeforeRevert,
    /// A revert has stopped a node.
    #[error(
        "a revert is in progress; complete it with `kraft-bridge revert PLAN --apply`. Until it has started a broker, `--undo` returns to KRaft mode"
    )]
    RevertInProgress,
    /// The revert in progress, or the completed one, is to this release.
    #[error("this plan's revert is to Kafka {0}; omit --to. Another release requires `--undo` first")]
    OtherRelease(ZkRelease),
    /// The undo of a revert has begun.
    #[error("a revert is being undone; complete that with `kraft-bridge revert PLAN --undo`")]
    UndoInProgress,
    /// No revert has changed the cluster.
    #[error("there is nothing to undo, because no revert is in progress")]
    NothingToUndo,
    /// A revert has started a broker.
    #[error(
        "the revert cannot be undone, because a broker was started in ZooKeeper mode; `kraft-bridge revert PLAN --apply` runs any steps that remain, and a new plan migrates the cluster again"
    )]
    PastUndo,
    /// The cluster was reverted to this release.
    #[error(
        "the cluster was reverted to Kafka {0} in ZooKeeper mode, so this plan is out of date; for another migration, run `kraft-bridge plan` with a new --output"
    )]
    Reverted(ZkRelease),
    /// A broker ran during the outage of an offline migration.
    #[error("{0}")]
    CaptureInvalid(String),
    /// [`Pace::until`](super::Pace::until) does not name one of the remaining steps.
    #[error("--until names {problem}; omit it, or pass the number of a remaining step{remaining}")]
    Until {
        /// What it names instead.
        problem: &'static str,
        /// The remaining steps, each on a new line.
        remaining: String,
    },
    /// The plan needs steps that the sequencer does not have.
    #[error("the plan cannot be applied: {0}")]
    Unsupported(&'static str),
}

/// The progress of a revert that has changed the cluster, and is not completely undone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RevertState {
    /// The release that the data is prepared for.
    pub release: ZkRelease,
    /// True if ZooKeeper or a broker's directories may have been written, and are not restored.
    pub has_written: bool,
    /// True once a broker may have started in ZooKeeper mode.
    pub is_past_undo: bool,
}

/// The progress of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Position {
    /// The number of finished steps.
    pub finished: usize,
    /// The number of steps of the goal.
    pub total: usize,
    /// The title of the next step; `None` if the goal is reached.
    pub next: Option<String>,
    /// The goal of the last run, not counting one that has changed nothing, or a revert that is undone.
    pub goal: Goal,
    /// True if only checks and the confirmation remain before the point of no return.
    pub is_at_confirmation: bool,
    /// True if the journal shows that a rollback is impossible. False if the outcome of `finalize` is unknown.
    pub is_past_rollback: bool,
    /// True if a request to finalize has an unknown outcome.
    pub is_finalize_in_doubt: bool,
    /// True if the start that ends the outage was attempted, but no broker is known to have run.
    pub is_start_in_doubt: bool,
    /// True if only the hand-over remains, and it has changed nothing.
    pub is_at_hand_over: bool,
    /// True if the nodes are to start on ordinary definitions.
    pub has_confirmed_hand_over: bool,
    /// The nodes that the hand-over has started.
    pub handed_over: Vec<NodeId>,
    /// The last launch of each node. A controller that was never started is missing.
    pub running: BTreeMap<NodeId, Launch>,
    /// The nodes that the plan has stopped or started, and that have not been ready since.
    pub down: Vec<NodeId>,
    /// Those of `down` whose start has not failed. They may be serving clients.
    pub unchecked: Vec<NodeId>,
    /// Those of `down` whose stop has succeeded.
    pub stopped: Vec<NodeId>,
    /// The revert; `None` unless the goal is a revert or its undo.
    pub revert: Option<RevertState>,
}

impl Position {
    /// Returns true if the stop of these `nodes` begins the outage of an offline migration, and is to be made without a
    /// controller.
    ///
    /// Releases before 2.7 are not tested. With running transactions, a plain stop leaves the coordinators and the
    /// partitions on fewer brokers, for which a safe order of the starts is more likely to exist.
    pub fn stops_without_controller(&self, manifest: &Manifest, nodes: &[NodeId]) -> bool {
        let source = manifest.source_release.parse::<KafkaVersion>();
        (self.goal, manifest.method) == (Goal::Migrate, Method::Offline)
            && !self.is_past_rollback
            && source.is_ok_and(|release| release.line() >= (2, 7))
            && !manifest
                .accepted
                .iter()
                .any(|accepted| accepted.code() == Code::TransactionInProgress)
            && nodes.len() > 1
            && manifest.brokers().all(|broker| nodes.contains(&broker.id))
    }

    /// Returns true if the hand-over is confirmed, and has steps left.
    pub fn is_in_hand_over(&self) -> bool {
        self.has_confirmed_hand_over && self.goal == Goal::Migrate && self.next.is_some()
    }
}

/// Returns how far a plan has been applied.
///
/// # Errors
///
/// [`Rejection::Journal`].
pub fn position(manifest: &Manifest, journal: &[Entry]) -> Result<Position, Rejection> {
    Ok(History::replay(manifest, journal)?.position(manifest))
}

impl History {
    pub(super) fn position(&self, manifest: &Manifest) -> Position {
        let nodes = manifest.nodes.iter();
        let down: Vec<NodeId> = nodes
            .filter(|node| node.broker.is_some() || self.may_have_run(node.id))
            .map(|node| node.id)
            .filter(|&id| self.process(id) != Process::Ready)
            .collect();
        let is_unchecked = |id: &NodeId| {
            matches!(
                self.process(*id),
                Process::Starting {
                    has_failed: false,
                    ..
                }
            )
        };
        Position {
            finished: self.procedure().next,
            total: self.procedure().steps.len(),
            next: self.step().map(|step| self.title(step, manifest)),
            goal: self.goal(),
            is_at_confirmation: self.procedure().is_at_confirmation(),
            is_past_rollback: self.is_past_rollback(),
            is_finalize_in_doubt: self.goal() == Goal::Migrate
                && self.attempt.has_requested_finalize
                && !self.attempt.is_past_rollback,
            is_start_in_doubt: self.is_start_in_doubt(),
            is_at_hand_over: self.procedure().is_at_hand_over(),
            has_confirmed_hand_over: self.migration.has_confirmed_hand_over(),
            handed_over: self.handed_over.iter().copied().collect(),
            unchecked: down.iter().copied().filter(is_unchecked).collect(),
            stopped: select(&down, |id| self.process(id) == Process::Stopped),
            down,
            revert: self.revert.as_ref().map(|revert| revert.state),
            running: self.launches.clone(),
        }
    }
}

/// Checks that a plan still describes a migration.
///
/// # Errors
///
/// [`Rejection`] if it is being or has been reverted, or if the journal does not fit.
pub fn require_no_revert(manifest: &Manifest, journal: &[Entry]) -> Result<(), Rejection> {
    History::replay(manifest, journal)?
        .revert_rejection()
        .map_or(Ok(()), Err)
}
