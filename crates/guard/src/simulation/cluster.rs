//! A model of a cluster: processes that take time to boot, sessions that outlive them, and ISRs that follow.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_health::{BrokerMode, ClusterHealth, LiveBroker, PartitionHealth, Phase};
use kraft_bridge_plan::sequencer::{
    CaughtUp, ControllerState, Followers, Group, Launch, Observation, Scope, Setup,
};
use kraft_bridge_plan::{Manifest, Method, Program, Stage};
use kraft_bridge_protocol::NodeId;

use super::actions::Violation;
use super::apache::ApacheModel;
use super::change::ChangeModel;
use super::guards::{DataModel, SettingsModel};
use super::restarts::RestartModel;
use super::revert::RevertModel;
use super::{CONTROLLERS, Scenario};

/// A topic with one partition.
#[derive(Clone, Debug)]
pub(super) struct Topic {
    pub(super) replicas: Vec<NodeId>,
    pub(super) min_isr: usize,
    pub(super) allows_unclean_election: bool,
}

impl Topic {
    pub(super) fn new(replicas: &[i32], min_isr: usize) -> Topic {
        Topic {
            replicas: replicas.iter().copied().map(NodeId).collect(),
            min_isr,
            allows_unclean_election: false,
        }
    }
}

/// A process. All times are milliseconds of the virtual clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Process {
    pub(super) launch: Launch,
    pub(super) listens_at: i64,
    pub(super) registers_at: i64,
    pub(super) catches_up_at: i64,
    /// The exit time of a process that has closed its port.
    pub(super) exits_at: Option<i64>,
}

/// The registration of a live broker.
#[derive(Clone, Copy, Debug)]
pub(super) struct Session {
    pub(super) mode: BrokerMode,
    /// `None` while the process runs.
    pub(super) expires_at: Option<i64>,
}

#[derive(Clone, Debug)]
pub(super) struct Cluster {
    pub(super) manifest: Manifest,
    pub(super) rng: fastrand::Rng,
    pub(super) now: i64,
    pub(super) phase: Phase,
    pub(super) processes: BTreeMap<NodeId, Process>,
    pub(super) sessions: BTreeMap<NodeId, Session>,
    pub(super) partitions: Vec<PartitionHealth>,
    pub(super) racks: BTreeMap<NodeId, String>,
    pub(super) zookeeper_controller: Option<NodeId>,
    /// The time at which the claim of a stop ends.
    pub(super) claimed_until: i64,
    pub(super) leader: Option<NodeId>,
    /// The time at which the next parity check passes. Each election of a controller delays it.
    pub(super) parity_at: i64,
    /// True if no broker has run in ZooKeeper mode since the last capture.
    pub(super) has_valid_capture: bool,
    /// The nodes that were prepared from the valid capture, or formatted.
    pub(super) prepared: BTreeSet<NodeId>,
    /// The nodes whose directories are not valid for ZooKeeper mode, or for another attempt.
    pub(super) written: BTreeSet<NodeId>,
    pub(super) has_new_features: bool,
    /// True if the operator has confirmed the point of no return in this attempt.
    pub(super) is_confirmed: bool,
    /// A node that exits when it is started with this stage.
    pub(super) broken: Option<(NodeId, Stage)>,
    /// A broker that cannot expand its ISRs while it is in migration mode, in this phase, until it exits.
    pub(super) stalled: Option<(NodeId, Phase)>,
    /// The duration of the log recovery at a node's next start.
    pub(super) recovery_ms: BTreeMap<NodeId, i64>,
    /// The nodes whose ports the observer cannot reach.
    pub(super) unreachable: BTreeSet<NodeId>,
    /// True if a closed port is unreachable, like that of a stopped container.
    pub(super) hides_closed_ports: bool,
    /// True if the ports stay open while the nodes are down.
    pub(super) has_proxies: bool,
    pub(super) apache: ApacheModel,
    pub(super) changes: ChangeModel,
    pub(super) data: DataModel,
    pub(super) restarts: RestartModel,
    pub(super) revert: RevertModel,
    pub(super) settings: SettingsModel,
    /// The first invariant that was violated.
    pub(super) violation: Option<Violation>,
}

impl Cluster {
    pub(super) fn new(scenario: &Scenario, seed: u64) -> Cluster {
        let process = |id| Process {
            launch: Setup::ORIGINAL.launch(id),
            listens_at: 0,
            registers_at: 0,
            catches_up_at: 0,
            exits_at: None,
        };
        let partition = |(index, topic): (usize, &Topic)| PartitionHealth {
            name: format!("topic{index}-0"),
            replicas: topic.replicas.clone(),
            isr: topic.replicas.clone(),
            leader: None,
            min_isr: topic.min_isr,
            allows_unclean_election: topic.allows_unclean_election,
            ..PartitionHealth::default()
        };
        let brokers = Group::Brokers.ids(&scenario.manifest);
        let mut cluster = Cluster {
            manifest: scenario.manifest.clone(),
            rng: fastrand::Rng::with_seed(seed),
            now: 0,
            phase: Phase::Zookeeper,
            processes: brokers.into_iter().map(|id| (id, process(id))).collect(),
            sessions: BTreeMap::new(),
            partitions: scenario.topics.iter().enumerate().map(partition).collect(),
            racks: BTreeMap::new(),
            zookeeper_controller: None,
            claimed_until: 0,
            leader: None,
            parity_at: 0,
            has_valid_capture: false,
            prepared: BTreeSet::new(),
            written: BTreeSet::new(),
            has_new_features: false,
            is_confirmed: false,
            broken: None,
            stalled: None,
            recovery_ms: BTreeMap::new(),
            unreachable: BTreeSet::new(),
            hides_closed_ports: false,
            has_proxies: false,
            apache: ApacheModel::default(),
            changes: ChangeModel::default(),
            data: DataModel::default(),
            restarts: RestartModel::default(),
            revert: RevertModel::default(),
            settings: SettingsModel::default(),
            violation: None,
        };
        cluster.advance(0);
        cluster
    }

    pub(super) fn is_broker(&self, id: NodeId) -> bool {
        id.0 < CONTROLLERS[0]
    }

    pub(super) fn is_listening(&self, id: NodeId) -> bool {
        let process = self.processes.get(&id);
        process.is_some_and(|process| process.listens_at <= self.now && process.exits_at.is_none())
    }

    /// Returns true if a broker is live and its process runs.
    pub(super) fn is_serving(&self, id: NodeId) -> bool {
        self.sessions
            .get(&id)
            .is_some_and(|session| session.expires_at.is_none())
    }

    /// Compares followers with their leaders. Producers write all the time.
    pub(super) fn caught_up(&self, followers: &Followers) -> CaughtUp {
        let has_caught_up = |id| self.is_serving(id) && self.processes[&id].catches_up_at <= self.now;
        let leaders = followers
            .iter()
            .filter(|(_, it)| it.iter().all(|(_, id)| has_caught_up(*id)));
        leaders.map(|(id, _)| (*id, self.now)).collect()
    }

    pub(super) fn is_stalled(&self, id: NodeId) -> bool {
        self.stalled == Some((id, self.phase))
            && self
                .sessions
                .get(&id)
                .is_some_and(|it| it.mode == BrokerMode::Migration)
    }

    pub(super) fn are_all_brokers_in(&self, mode: BrokerMode) -> bool {
        let mut brokers = self.manifest.brokers();
        brokers.all(|node| self.is_serving(node.id) && self.sessions[&node.id].mode == mode)
    }

    /// Returns the controllers that can vote.
    pub(super) fn voters(&self) -> Vec<NodeId> {
        let ids = self.manifest.controllers().map(|node| node.id);
        let can_vote = |id: &NodeId| {
            self.is_listening(*id)
                && !matches!(
                    self.processes[id].launch.stage,
                    Stage::Original | Stage::Revert(_)
                )
        };
        ids.filter(can_vote).collect()
    }

    pub(super) fn has_majority(&self) -> bool {
        self.voters().len() > self.manifest.controllers().count() / 2
    }

    /// Takes a broker out of the first partition's ISR until its next start.
    pub(super) fn leave_isr(&mut self, broker: NodeId) {
        self.processes.get_mut(&broker).unwrap().catches_up_at = i64::MAX;
        self.partitions[0].isr.retain(|&id| id != broker);
    }

    /// Lets `millis` pass.
    pub(super) fn advance(&mut self, millis: i64) {
        self.now += millis;
        self.continue_restart();
        if self.apache.has_elections && self.rng.i64(0..15_000) < millis {
            self.leader = None;
        }
        let now = self.now;
        self.processes
            .retain(|_, process| process.exits_at.is_none_or(|at| at > now));
        self.sessions
            .retain(|_, session| session.expires_at.is_none_or(|at| at > now));
        self.elect_controllers();
        let mut booted: Vec<Process> = self.processes.values().copied().collect();
        booted.retain(|process| self.can_register(process));
        booted.sort_by_key(|process| process.registers_at);
        for Process { launch, .. } in booted {
            let (mode, expires_at) = (launch.stage.mode(), None);
            self.sessions.insert(launch.node, Session { mode, expires_at });
            self.changes.registered.insert(launch.node);
            if self.manifest.method == Method::Offline && mode == BrokerMode::Kraft {
                self.phase = Phase::Finalized;
            }
            // At first all brokers are live at once.
            if now > 0 {
                self.update_partitions();
            }
        }
        if self.phase == Phase::Shadow && self.leader.is_some() && self.can_take_over() {
            self.phase = Phase::DualWrite;
            self.parity_at = now + self.rng.i64(0..3000);
        }
        self.elect_controllers();
        self.update_partitions();
    }

    fn elect_controllers(&mut self) {
        if !self.has_majority() {
            self.leader = None;
        } else if self.leader.is_none_or(|id| !self.is_listening(id)) {
            let voters = self.voters();
            self.leader = self.rng.choice(voters);
            self.parity_at = self.now + self.rng.i64(0..3000);
            if self.manifest.method == Method::Online
                && self.phase == Phase::Zookeeper
                && !self.revert.has_tree
            {
                self.phase = Phase::Shadow;
            }
            self.activate_leader();
        }
        if matches!(self.phase, Phase::DualWrite | Phase::Finalized) {
            self.zookeeper_controller = None;
        } else if !self.is_claimed()
            && self
                .zookeeper_controller
                .is_none_or(|id| !self.sessions.contains_key(&id))
        {
            self.zookeeper_controller = self.rng.choice(self.sessions.keys()).copied();
        }
    }

    fn can_register(&self, process: &Process) -> bool {
        let Launch { node, stage, .. } = process.launch;
        let is_booted = process.registers_at <= self.now && process.exits_at.is_none();
        is_booted
            && !self.sessions.contains_key(&node)
            && self.is_broker(node)
            && !self.rejects(stage)
            && (stage.mode() != BrokerMode::Kraft || self.leader.is_some())
    }

    fn update_partitions(&mut self) {
        if self.is_claimed() {
            return;
        }
        let mut partitions = std::mem::take(&mut self.partitions);
        for partition in &mut partitions {
            let is_live = |id: &NodeId| self.sessions.contains_key(id);
            // The last member of an ISR stays in it.
            while let (Some(index), 2..) = (
                partition.isr.iter().position(|id| !is_live(id)),
                partition.isr.len(),
            ) {
                partition.isr.remove(index);
            }
            partition.leader = partition.isr.iter().copied().find(is_live);
            let has_live_replica = partition.replicas.iter().any(is_live);
            if partition.leader.is_none() && partition.allows_unclean_election && has_live_replica {
                // In a rolling restart, the operator's own setting causes this after a warning.
                if self.manifest.method == Method::Offline {
                    self.violation.get_or_insert(Violation::UncleanElection);
                }
            }
            if partition
                .leader
                .is_some_and(|id| self.is_serving(id) && !self.is_stalled(id))
            {
                for &id in &partition.replicas {
                    let can_join = self.is_serving(id) && self.processes[&id].catches_up_at <= self.now;
                    if can_join && !partition.isr.contains(&id) {
                        partition.isr.push(id);
                    }
                }
            }
        }
        self.partitions = partitions;
    }

    pub(super) fn observe(&self, scope: Scope) -> Observation {
        let phase = match (self.leader, self.phase) {
            (Some(_), phase) => Some(phase),
            (None, Phase::DualWrite | Phase::Finalized) => None,
            (None, _) => Some(Phase::Zookeeper),
        };
        let broker = |id: &NodeId, mode| LiveBroker {
            host: String::new(),
            rack: self.racks.get(id).cloned(),
            mode,
            version: self
                .revert
                .reported_version
                .map(str::to_owned)
                .or(self.version(*id)),
        };
        let has_znode = |Launch { node, stage, .. }: &Launch| {
            let is_booted = self.is_serving(*node) || (self.is_listening(*node) && self.rejects(*stage));
            self.is_broker(*node) && stage.mode() != BrokerMode::Kraft && is_booted
        };
        let with_znode = self
            .processes
            .values()
            .map(|process| process.launch)
            .filter(has_znode);
        let zookeeper_processes =
            BTreeMap::from_iter(with_znode.map(|it| (it.node, broker(&it.node, it.stage.mode()))));
        let is_in_log = matches!(phase, Some(Phase::DualWrite | Phase::Finalized));
        let controller = |id: NodeId| {
            let process = self.processes.get(&id).filter(|_| self.is_listening(id));
            let is_leader = self.leader == Some(id);
            ControllerState {
                is_leader,
                is_caught_up: is_leader || process.is_some_and(|process| process.catches_up_at <= self.now),
                is_kraft_bridge: process.map(|process| process.launch.program == Program::KraftBridge),
                apache: process.and_then(|process| self.apache_process(process.launch)),
            }
        };
        let in_zookeeper = self
            .sessions
            .iter()
            .filter(|(_, session)| session.mode != BrokerMode::Kraft);
        let controllers = self
            .manifest
            .controllers()
            .map(|node| (node.id, controller(node.id)));
        let is_unreachable = |id: &NodeId| {
            self.unreachable.contains(id)
                || self.changes.dead.contains(id)
                || (self.hides_closed_ports && !self.is_listening(*id))
        };
        let (unreachable, reachable): (BTreeSet<NodeId>, _) = Group::All
            .ids(&self.manifest)
            .into_iter()
            .partition(is_unreachable);
        Observation {
            cluster_id: Some(self.manifest.cluster_id.clone()),
            phase,
            silent: reachable
                .iter()
                .copied()
                .filter(|&id| self.has_proxies && !self.is_listening(id))
                .collect(),
            listening: reachable
                .into_iter()
                .filter(|&id| self.is_listening(id))
                .collect(),
            unreachable,
            zookeeper_brokers: (self.phase != Phase::Finalized || !zookeeper_processes.is_empty()).then(
                || {
                    in_zookeeper
                        .map(|(id, _)| id)
                        .chain(zookeeper_processes.keys())
                        .copied()
                        .collect()
                },
            ),
            zookeeper_processes,
            registered_brokers: is_in_log.then(|| self.changes.registered.clone()),
            zookeeper_controller: self.zookeeper_controller,
            is_unclaimed: self.phase == Phase::Zookeeper,
            health: phase.map(|_| ClusterHealth {
                brokers: self
                    .sessions
                    .iter()
                    .map(|(id, session)| (*id, broker(id, session.mode)))
                    .collect(),
                partitions: (scope == Scope::Partitions).then(|| self.partitions.clone()),
            }),
            controllers: self.leader.map(|_| controllers.collect()),
            migration: self.leader.map(|_| self.migration_state()),
            ..Observation::default()
        }
    }
}
