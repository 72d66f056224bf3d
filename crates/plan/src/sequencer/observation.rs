//! The live cluster as the sequencer and `status` see it. Anything that could not be read is `None`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_bridge_health::{BrokerMode, ClusterHealth, LiveBroker, Phase};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::{NodeId, Offset};
use serde::{Deserialize, Serialize};

pub(super) const ZOOKEEPER_DOWN: &str = "ZooKeeper does not respond";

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
    /// The plan's nodes that respond on their broker or controller port.
    pub listening: BTreeSet<NodeId>,
    /// The other nodes with an open port. Such a node boots, hangs, or is down behind a proxy.
    #[serde(skip)]
    pub silent: BTreeSet<NodeId>,
    /// The other nodes with a port that neither accepts nor refuses connections. The rest have closed ports.
    pub unreachable: BTreeSet<NodeId>,
    /// The nodes according to whatever restarts them. A node whose state is unknown is missing.
    #[serde(skip)]
    pub states: NodeStates,
    /// The reports on the [watched](super::Sequencer::watched) nodes that have arrived since the last observation.
    #[serde(skip)]
    pub processes: ProcessReports,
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
    /// True if ZooKeeper shows neither a takeover by Apache Kafka's controllers, nor that they are waiting for one.
    #[serde(skip)]
    pub is_unclaimed: bool,
    /// The brokers and partitions according to the source of truth in this phase.
    pub health: Option<ClusterHealth>,
    /// The voters according to the quorum leader; `None` if no leader responded.
    pub controllers: Option<BTreeMap<NodeId, ControllerState>>,
    /// The online migration. With Apache Kafka's controllers, this needs a plan, and ends with the finalization.
    pub migration: Option<MigrationState>,
    /// The reasons why parts of this observation are missing.
    pub problems: Vec<String>,
}

/// The known states of the nodes.
pub type NodeStates = BTreeMap<NodeId, NodeState>;

/// A node according to the service manager or the container platform.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// Its program runs, or is expected to start.
    Running,
    /// Like [`NodeState::Running`], for a container with an ordinary definition in KRaft mode.
    HandedOver,
    /// It stays stopped until a run starts it.
    Held,
    /// It is being shut down for a replacement, and may still run.
    Replacing,
    /// Its program has exited or cannot start, for this reason.
    Exited(String),
}

/// The reports of several nodes.
pub type ProcessReports = BTreeMap<NodeId, ProcessReport>;

/// A node's process according to its host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ProcessReport {
    /// True if the node has a process, which may still be its start script.
    pub is_running: bool,
    /// The id of the JVM or the controller; `None` if there is only a script, or the process is not visible.
    pub pid: Option<u32>,
    /// The details of its start; `None` unless the node is watched.
    pub start: Option<StartReport>,
}

/// The traces of a node's last start on its host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StartReport {
    /// The time from the executor's return until the lookup.
    pub age: Duration,
    /// The id of the JVM or the controller, if this start has created it.
    pub pid: Option<u32>,
    /// True if another process may yet become the node, or start it.
    pub has_launcher: bool,
    /// True if the node's own logs have lines of this start.
    pub has_logged: bool,
    /// True if a line of this start announces an exit.
    pub has_fatal_error: bool,
    /// The name of a log and its significant lines of this start, without secrets; `None` if there are none.
    pub excerpt: Option<String>,
}

impl Observation {
    /// Adds the states. No restart may rely on a broker that is being replaced, so its replicas count as out of sync.
    pub fn add_states(&mut self, states: Result<NodeStates, String>) {
        self.states = states.clone().unwrap_or_default();
        let Some(health) = self.health.as_mut().filter(|it| it.partitions.is_some()) else {
            return;
        };
        if let Err(problem) = states {
            health.partitions = None;
            self.problems
                .push(format!("cannot read the states of the nodes: {problem}"));
        }
        for (id, state) in &self.states {
            if *state == NodeState::Replacing && health.brokers.contains_key(id) {
                self.problems.push(format!("broker {id} is being replaced"));
                for partition in health.partitions.iter_mut().flatten() {
                    partition.isr.retain(|replica| replica != id);
                }
            }
        }
    }

    /// Returns true if a broker runs in a mode that the controllers no longer accept, so that it serves no clients.
    pub fn is_rejected(&self, broker: NodeId) -> bool {
        let mode = self.zookeeper_processes.get(&broker).map(|process| process.mode);
        matches!(
            (self.phase, mode),
            (Some(Phase::DualWrite), Some(BrokerMode::Zookeeper)) | (Some(Phase::Finalized), Some(_))
        )
    }

    /// Returns true if the node responds, or if the cluster counts it as live and its port is not known to be closed.
    pub fn is_running(&self, node: NodeId) -> bool {
        let voter = self.controllers.as_ref().and_then(|voters| voters.get(&node));
        let is_live = voter.is_some_and(|voter| voter.is_caught_up)
            || self
                .health
                .iter()
                .any(|health| health.brokers.contains_key(&node));
        self.listening.contains(&node) || (is_live && self.is_uncertain(node))
    }

    /// Describes a failure of ZooKeeper during an online migration. It can close any gate: in dual write, brokers in
    /// ZooKeeper mode learn of no change before ZooKeeper has it.
    pub(super) fn zookeeper_outage(&self) -> Option<&'static str> {
        let needs_zookeeper = matches!(self.phase?, Phase::Shadow | Phase::DualWrite | Phase::RollingBack);
        let is_disconnected = self.migration.as_ref().is_some_and(|state| state.is_disconnected);
        match self.zookeeper_brokers {
            None if needs_zookeeper => Some(ZOOKEEPER_DOWN),
            _ => is_disconnected.then_some("the active controller has no connection to ZooKeeper"),
        }
    }

    /// Returns true if the node does not respond, but its port is not known to be closed.
    pub(super) fn is_uncertain(&self, node: NodeId) -> bool {
        self.unreachable.contains(&node) || self.silent.contains(&node)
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
    /// `None` unless it has responded, and runs Apache Kafka.
    #[serde(skip)]
    pub apache: Option<ApacheProcess>,
}

/// An Apache Kafka controller according to its ApiVersions response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ApacheProcess {
    /// True if it has `zookeeper.metadata.migration.enable=true`.
    pub is_migrating: bool,
    /// Its release; `None` if it reports no `metadata.version`.
    pub release: Option<Release>,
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
    /// The blockers of `rollback` that remain after the brokers have left KRaft mode.
    pub rollback_blockers: Vec<String>,
    /// The changes of other ZooKeeper clients that were reverted and are not in KRaft, as warnings. They block `finalize`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub direct_writes: Vec<kraft_bridge_diagnostics::Finding>,
    /// True if the active controller reports that it has no connection to ZooKeeper.
    #[serde(skip)]
    pub is_disconnected: bool,
    /// True if `parity_problem` only shows whether the active controller writes to ZooKeeper.
    #[serde(skip)]
    pub needs_comparison: bool,
    /// The Apache Kafka controller that has not registered or is not writing, with the offset that ZooKeeper has.
    #[serde(skip)]
    pub stuck: Option<(NodeId, Offset)>,
}

#[cfg(test)]
mod tests {
    use kraft_bridge_health::PartitionHealth;

    use super::*;

    #[test]
    fn no_restart_is_safe_while_a_pod_may_be_terminating() {
        let is_safe = |states| {
            let ids = [NodeId(0), NodeId(1)];
            let broker = LiveBroker {
                host: String::new(),
                rack: None,
                mode: BrokerMode::Kraft,
                version: None,
            };
            let partition = PartitionHealth {
                replicas: ids.into(),
                isr: ids.into(),
                leader: Some(ids[0]),
                ..Default::default()
            };
            let health = ClusterHealth {
                brokers: ids.map(|id| (id, broker.clone())).into(),
                partitions: Some(vec![partition]),
            };
            let mut seen = Observation {
                health: Some(health),
                ..Default::default()
            };
            seen.add_states(states);
            seen.health
                .unwrap()
                .next_to_restart(Phase::DualWrite, None)
                .is_ok()
        };

        assert!(is_safe(Ok(NodeStates::new())));
        assert!(!is_safe(Ok([(NodeId(1), NodeState::Replacing)].into())));
        assert!(!is_safe(Err("timeout".to_owned())));
    }
}
