//! The result of a check or an action, and the reasons for which a run fails.

use std::fmt;

use itertools::Itertools;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{counted, span};
use serde::{Serialize, Serializer};

use super::Restoration;
use super::gates::named;

/// The continuation of a run after a check or an action.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Next {
    /// It has succeeded.
    #[default]
    Continue,
    /// It has succeeded, and the brokers must start in these batches.
    Reorder(Vec<Vec<NodeId>>),
    /// A stop has succeeded, and all brokers responded until this many milliseconds before its end.
    Stopped(i64),
    /// A check has passed, and the run executes [`Action::Restore`](super::Action::Restore) next.
    Restore(Restoration),
    /// It has failed, and another attempt may succeed. The step table has the steps that make one.
    Retry(Failure),
    /// It has failed, and the run ends.
    Fail(Failure),
    /// ZooKeeper differs from the log of Apache Kafka's controllers, which a restart of the active one may repair.
    Resync(Failure),
    /// The operator has interrupted it, or has to decide about its findings.
    Pause,
    /// These brokers are about to delete data. The run stops them without a gate, and ends.
    Halt(Vec<NodeId>, Harm),
}

/// The way in which a broker that has started would delete data, or serve wrong data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Harm {
    /// It retains less than before its stop.
    ShorterRetention,
    /// It has lost its oldest records, and the followers of a leader adopt its log start offset.
    LostRecords,
    /// It leads, or is about to lead, with a replica that consumers cannot read correctly.
    DamagedReplica,
}

/// The reason why a check, an action or a run has failed. The journal and the JSON output have its message.
#[derive(Clone, PartialEq, Eq)]
pub enum Failure {
    /// The findings include this number of blockers.
    Blockers(usize),
    /// A gate has not opened in time.
    Timeout {
        /// The time since the last progress, in milliseconds.
        waited_ms: i64,
        /// The last reason to wait.
        reason: String,
    },
    /// The run has ended with [`Next::Halt`].
    Halted(Box<Halt>),
    /// An error of a request, a task, a hook or a file, or a state of the cluster that the plan does not allow.
    Other(String),
}

/// The stop of brokers that were about to delete data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Halt {
    pub(super) harmful: Vec<NodeId>,
    pub(super) harm: Harm,
    /// The harmful brokers, and those that were still booting.
    pub(super) stopped: Vec<NodeId>,
    /// The descriptions of the nodes that have exited during their starts.
    pub(super) exits: Vec<String>,
    /// `None` unless the stop has failed.
    pub(super) stop_failure: Option<Failure>,
}

impl Next {
    /// Returns the failure of an attempt that a restart of a node may have caused.
    pub fn failure(&self) -> Option<&Failure> {
        match self {
            Next::Retry(failure) | Next::Fail(failure) => Some(failure),
            _ => None,
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Blockers(count) => {
                let blockers = counted(*count, "blocker", "blockers");
                write!(f, "the checks found {blockers}; see the errors above")
            }
            Failure::Timeout { waited_ms, reason } => {
                write!(f, "timed out after {}: {reason}", span(*waited_ms))
            }
            Failure::Halted(halt) => write!(f, "{halt}"),
            Failure::Other(problem) => f.write_str(problem),
        }
    }
}

impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.to_string())
    }
}

impl Serialize for Failure {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl fmt::Display for Halt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cause = match self.harm {
            Harm::ShorterRetention => "with a shorter retention",
            Harm::LostRecords => "without its oldest records",
            Harm::DamagedReplica => "with a damaged replica",
        };
        let harm = format!("{} started {cause}", named("broker", &self.harmful));
        write!(f, "{}, ", self.exits.iter().chain([&harm]).join("\n"))?;
        match &self.stop_failure {
            None => write!(
                f,
                "so this run has ordered the stop of {}; fix the errors above before the next start",
                named("broker", &self.stopped)
            ),
            Some(failure) => write!(
                f,
                "and MAY BE DELETING MESSAGES; stop it now, because this run could not: {failure}"
            ),
        }
    }
}
