//! The checks that are not steps. The [schedule](super::schedule) decides when they run.

use kraft_bridge_protocol::NodeId;

use super::{Launch, Programs, Restart};
use crate::restart::RestartPoint;

macro_rules! checks {
    ($($(#[$doc:meta])* $name:ident $(($argument:ty))? $({ $($fields:tt)* })?,)*) => {
        /// A check that is not a step. It is never journaled, because its result is valid only within the run.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Check {
            $($(#[$doc])* $name $(($argument))? $({ $($fields)* })?,)*
        }

        /// A [`Check`] without its argument.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(super) enum CheckKind {
            $($name,)*
        }
    };
}

checks! {
    /// The programs can start. None is started.
    Programs(Programs),
    /// The nodes will restart with the settings that they run with.
    Settings(Vec<Restart>),
    /// The brokers retain as much as before their stops. It is urgent: retention begins 30 seconds after a start.
    Retention(Vec<Launch>),
    /// The nodes' settings, log directories and processes are as before their stops, except for the planned changes.
    Started(Vec<Launch>),
    /// The clients are still active after a restart in KRaft mode.
    Activity(Extent),
    /// Records the replicas of these running brokers. No follower that takes over has lost its oldest records.
    RecordReplicas(Vec<NodeId>),
    /// These brokers have the records that they had before their stops. Restores log start offsets and leaderships.
    Replicas(Vec<NodeId>),
    /// No election of these brokers, which may not have caught up yet, would spread a loss.
    LogStarts(Vec<NodeId>),
    /// The controllers are ready for the takeover, which the next restart begins.
    Takeover,
    /// Apache controllers: ZooKeeper matches the metadata log, and the target release accepts the topic configs.
    Parity,
    /// No transaction has become exposed during a pause.
    Transactions(RestartPoint),
    /// Online: the target release accepts the topic configs. The controllers enforce that only once it has registered.
    TopicConfigs {
        /// True if topics may have become compacted since their batches were searched.
        with_batches: bool,
    },
    /// The plan's files were not edited during a pause, or still pass `preflight`.
    Edits,
    /// Offline: ZooKeeper still has the metadata of the capture.
    Capture,
    /// Offline: these stopped brokers are still prepared, or have already run in KRaft mode.
    Prepared(Vec<NodeId>),
    /// The brokers' files still fit the data that the revert has written.
    RevertConfigs,
    /// No broker runs, or has run, in the mode that the outage was to end with.
    Unstarted,
}

/// The clients that [`Check::Activity`] waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    /// Between two restarts: those that already seem to have stopped.
    Overdue,
    /// After the first restart, and before a pause: those that a restarted broker has taken over.
    Exposed,
    /// After the last restart: also slower ones, and the frequent ones that have worked before.
    Final,
}

impl Check {
    /// Returns the nodes that it checks; `None` if it checks the cluster as a whole.
    pub(super) fn nodes(&self) -> Option<Vec<NodeId>> {
        match self {
            Check::Settings(restarts) => Some(restarts.iter().map(|restart| restart.running.node).collect()),
            Check::Retention(launches) | Check::Started(launches) => {
                Some(launches.iter().map(|launch| launch.node).collect())
            }
            Check::RecordReplicas(nodes)
            | Check::Replicas(nodes)
            | Check::LogStarts(nodes)
            | Check::Prepared(nodes) => Some(nodes.clone()),
            _ => None,
        }
    }

    /// Limits [`Check::nodes`] to those for which `is_kept` returns true.
    pub(super) fn retain_nodes(&mut self, is_kept: impl Fn(NodeId) -> bool) {
        match self {
            Check::Settings(restarts) => restarts.retain(|restart| is_kept(restart.running.node)),
            Check::Retention(launches) | Check::Started(launches) => {
                launches.retain(|launch| is_kept(launch.node))
            }
            Check::RecordReplicas(nodes)
            | Check::Replicas(nodes)
            | Check::LogStarts(nodes)
            | Check::Prepared(nodes) => {
                nodes.retain(|&node| is_kept(node));
            }
            _ => {}
        }
    }
}
