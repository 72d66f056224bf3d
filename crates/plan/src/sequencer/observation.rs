//! The live cluster as the sequencer and `status` see it. Anything that could not be read is `None`.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_health::{BrokerMode, ClusterHealth, LiveBroker, Phase};
use kraft_bridge_protocol::NodeId;
use serde::Serialize;

/// The parts of the cluster to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Everything but the partitions. Takes milliseconds at any cluster size, even if nodes are down.
    Nodes,
    /// Everything.
    Partitions,
}

/// The state of the cluster at one time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Observation {
    /// The cluster id in the source of truth.
    pub cluster_id: Option<String>,
    /// The phase, according to the controllers, or to ZooKeeper if they do not respond and have not taken over.
    pub phase: Option<Phase>,
    /// The plan's nodes whose broker or controller port accepts connections.
    pub listening: BTreeSet<NodeId>,
    /// The other nodes with a port that neither accepts nor refuses connections. The rest have closed ports.
    pub unreachable: BTreeSet<NodeId>,
    /// The brokers that have an ephemeral znode in `/brokers/ids`; `None` if ZooKeeper was not read.
    pub zookeeper_brokers: Option<BTreeSet<NodeId>>,
    /// Those of them that have responded, with the mode that they report. The controllers may reject them.
    #[serde(skip)]
    pub zookeeper_processes: BTreeMap<NodeId, LiveBroker>,
    /// The brokers in the metadata log, live or not; `None` unless the log was read and is the source of truth.
    #[serde(skip)]
    pub registered_brokers: Option<BTreeSet<NodeId>>,
    /// The broker named in `/controller`, if a broker is the controller.
    pub zookeeper_controller: Option<NodeId>,
    /// The brokers and partitions according to the source of truth in this phase.
    pub health: Option<ClusterHealth>,
    /// The voters according to the quorum leader; `None` if no leader responded.
    pub controllers: Option<BTreeMap<NodeId, ControllerState>>,
    /// The online migration, if the leader is a kraft-bridge controller.
    pub migration: Option<MigrationState>,
    /// The reasons why parts of this observation are missing.
    pub problems: Vec<String>,
}

impl Observation {
    /// Returns true if a broker runs in a mode that the controllers no longer accept, so that it serves no clients.
    pub fn is_rejected(&self, broker: NodeId) -> bool {
        let mode = self.zookeeper_processes.get(&broker).map(|process| process.mode);
        matches!(
            (self.phase, mode),
            (Some(Phase::DualWrite), Some(BrokerMode::Zookeeper)) | (Some(Phase::Finalized), Some(_))
        )
    }

    /// Returns true if the node's port is open, or if it is unreachable and the cluster counts the node as live.
    pub fn is_running(&self, node: NodeId) -> bool {
        let voter = self.controllers.as_ref().and_then(|voters| voters.get(&node));
        let is_live = voter.is_some_and(|voter| voter.is_caught_up)
            || self
                .health
                .iter()
                .any(|health| health.brokers.contains_key(&node));
        self.listening.contains(&node) || (is_live && self.unreachable.contains(&node))
    }
}

/// A voter of the quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ControllerState {
    /// True for the active controller.
    pub is_leader: bool,
    /// True if it is the leader, or has reached the leader's log end offset within the last seconds.
    pub is_caught_up: bool,
    /// True if it runs kraft-bridge, false for Apache Kafka, and `None` if it did not respond.
    pub is_kraft_bridge: Option<bool>,
}

/// An online migration according to the active controller.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MigrationState {
    /// Number of committed records that are not in ZooKeeper yet; `None` outside of dual write.
    pub zookeeper_lag: Option<i64>,
    /// The reason why ZooKeeper is not known to match the metadata log; `None` if it does, or outside of dual write.
    pub parity_problem: Option<String>,
    /// The blockers of the next phase: the takeover in the shadow phase, and `finalize` during dual write.
    pub blockers: Vec<String>,
    /// The blockers of `rollback`.
    pub rollback_blockers: Vec<String>,
}
