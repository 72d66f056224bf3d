//! The inputs and effects of the sequencer.

use std::time::Duration;

use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::{
    Action, CaughtUp, Check, Entry, Failure, Followers, Next, Observation, ProcessReports, Remedy, Scope,
};

/// The direction of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Goal {
    /// Start or continue the migration.
    Migrate,
    /// Return to ZooKeeper mode before the point of no return.
    RollBack,
    /// Return to ZooKeeper mode with this release, after the point of no return.
    Revert(ZkRelease),
    /// Return to KRaft mode from a revert that has started no broker.
    UndoRevert,
}

/// The settings of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// The timeout of each gate; `None` waits without a limit, for an operator who executes the actions.
    pub timeout: Option<Duration>,
    /// True if the questions were answered in advance, so that the run does not pause there.
    pub is_confirmed: bool,
}

/// The result of the last effect.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "one input exists at a time")]
pub enum Input {
    /// The first input of a run.
    Begin,
    /// The result of [`Effect::Observe`].
    Observed(Observation),
    /// The result of [`Effect::FindProcesses`].
    Found(Result<ProcessReports, String>),
    /// The result of [`Effect::CompareFollowers`].
    Compared(Result<CaughtUp, String>),
    /// The result of [`Effect::Execute`] or [`Effect::Check`].
    Executed(Next),
    /// The result of [`Effect::Confirm`].
    Answered(bool),
    /// The end of [`Effect::Sleep`].
    Elapsed,
}

/// A request to the I/O layer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Append an entry to the journal. It must be durable before the next effect.
    Record(Entry),
    /// Show progress.
    Report(Progress),
    /// Read the state of the cluster.
    Observe(Scope),
    /// Look for the processes of these nodes on their hosts.
    FindProcesses(Vec<NodeId>),
    /// Compare the log end offsets of these followers with their leaders' high watermarks.
    CompareFollowers(Followers),
    /// Execute an action.
    Execute(Action),
    /// Run a check.
    Check(Check),
    /// Show this question to the operator.
    Confirm(String),
    /// Wait.
    Sleep(Duration),
    /// End the run.
    Exit(Ending),
}

/// The progress of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case", rename_all_fields = "camelCase")]
pub enum Progress {
    /// A step has started.
    Started {
        /// Its number, from 1.
        number: usize,
        /// The number of steps of this goal.
        total: usize,
        /// Its title.
        title: String,
        /// True if it changes nothing.
        #[serde(skip)]
        is_check: bool,
    },
    /// The reason to wait, such as `broker 2 is not live`. Reported when it changes, and every two minutes.
    Waiting(String),
    /// A consequence of the next action.
    Warning(String),
    /// These brokers are stopped next, in a rolling restart.
    Restarting(Vec<NodeId>),
    /// Brokers are back in their ISRs after a restart.
    Restarted {
        /// The brokers.
        brokers: Vec<NodeId>,
        /// The duration of the restart and of its gates, in milliseconds.
        elapsed_ms: i64,
        /// The number of broker restarts until the goal.
        remaining: usize,
        /// Their duration with the intervals, in milliseconds, at the average of this run.
        estimated_ms: i64,
    },
    /// The step has finished.
    Finished {
        /// Its duration in this run, in milliseconds.
        elapsed_ms: i64,
    },
}

/// The result of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case", rename_all_fields = "camelCase")]
pub enum Ending {
    /// The migration is complete.
    Migrated {
        /// Offline: milliseconds from the beginning of the outage until every partition that had a leader accepted `acks=all` writes.
        /// `None` for an online migration, or if no run was watching when the outage ended.
        downtime_ms: Option<i64>,
    },
    /// The rollback is complete.
    RolledBack,
    /// The revert is complete.
    Reverted {
        /// The release that the brokers run.
        release: ZkRelease,
    },
    /// The revert is undone.
    RevertUndone,
    /// A dry run has passed its checks and gates.
    Checked,
    /// The operator has declined a confirmation, or has limited or interrupted the run; or a client has stopped.
    Paused,
    /// A gate timed out, an action failed, or the cluster does not match the journal.
    Failed {
        /// The title of the step.
        step: String,
        /// The cause.
        problem: Failure,
        /// False if the cluster is known to be past the point of no return.
        can_roll_back: bool,
        /// The commands that may have to precede the next run.
        remedies: Vec<Remedy>,
    },
}
