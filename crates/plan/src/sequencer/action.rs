//! The actions that the sequencer can request. Every task and operation can be repeated after an interruption.

use std::collections::BTreeMap;

use kraft_bridge_protocol::{NodeId, Offset, PartitionId};
use serde::{Deserialize, Serialize};

use super::{Operation, Task};
use crate::{Program, Stage};

/// A request to the I/O layer. The nodes of one action are handled concurrently.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// Stop nodes cleanly. A node that is not running stays stopped. Success does not prove that they stopped.
    Stop(Vec<NodeId>),
    /// Start nodes that are not running. Success does not prove that they started.
    Start(Vec<Launch>),
    /// Run a task on the hosts of these nodes.
    Run(Task, Vec<NodeId>),
    /// Run an operation on this host, against ZooKeeper and the controllers.
    Cluster(Operation),
    /// Undo the side effects of a restart. It belongs to no step: the check of the replicas requests it.
    Restore(Restoration),
}

/// The changes that return the partitions of restarted brokers to their state before the stop.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Restoration {
    /// The brokers. Their replicas count as checked once the action has run.
    pub brokers: Vec<NodeId>,
    /// The log start offsets that leaders have lost. DeleteRecords deletes the records below them again.
    pub log_starts: ByTopic<(NodeId, Offset)>,
    /// The preferred leaders to elect (KIP-183).
    pub leaders: ByTopic<NodeId>,
}

/// Partitions with their values, by topic. A journal entry cannot have a map with numeric keys, because it is flattened.
pub type ByTopic<T> = BTreeMap<String, Vec<(PartitionId, T)>>;

/// The software and configuration that a node starts with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Launch {
    /// The node.
    pub node: NodeId,
    /// The software to run.
    pub program: Program,
    /// The configuration to run it with.
    pub stage: Stage,
}

impl Action {
    /// Returns true if the action changes nothing, so that a dry run executes it.
    pub fn is_check(&self) -> bool {
        match self {
            Action::Stop(_) | Action::Start(_) | Action::Restore(_) => false,
            Action::Run(task, _) => task.row().is_check,
            Action::Cluster(operation) => operation.row().is_check,
        }
    }
}
