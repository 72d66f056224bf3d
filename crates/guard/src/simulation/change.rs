//! The model of a cluster that changes without the plan, and of the commands that a failed run recommends.

use std::collections::BTreeSet;

use kraft_bridge_health::{BrokerMode, Phase};
use kraft_bridge_plan::sequencer::{Action, Goal, Group, Launch, Remedy, Setup};
use kraft_bridge_plan::{Method, Node, Program, Stage};
use kraft_bridge_protocol::NodeId;

use super::actions::Violation;
use super::cluster::Cluster;
use super::driver::Driver;

/// Something that happens to a cluster or to its plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    /// A broker's host dies. If `is_decommissioned`, the operator moves its replicas and unregisters it.
    BrokerDies {
        is_decommissioned: bool,
    },
    /// A broker joins with a copy of another one's current file, or of its original one.
    BrokerJoins {
        has_old_file: bool,
    },
    /// Configuration management restarts a broker with its original file.
    FileRestored,
    PasswordChanges,
    NodeCrashes,
    ControllerDies,
    /// A replica takes longer than the timeout to catch up.
    Throttle,
    Interrupt,
    /// The run is killed, and its journal is lost or restored from a backup.
    JournalLost {
        has_backup: bool,
    },
}

#[derive(Clone, Debug, Default)]
pub(super) struct ChangeModel {
    /// The nodes whose hosts are gone.
    pub(super) dead: BTreeSet<NodeId>,
    /// The brokers in the metadata log.
    pub(super) registered: BTreeSet<NodeId>,
    /// The time of the last change.
    pub(super) changed_at: Option<i64>,
    pub(super) has_lost_journal: bool,
    /// The journal is lost at the end of this run, except for this number of entries.
    pub(super) kept_entries: Option<usize>,
    /// The brokers that can be out of sync for another reason than a restart by the plan.
    pub(super) touched: BTreeSet<NodeId>,
    /// The controller that has a new address, and the nodes that were not started since.
    moved: Option<(NodeId, BTreeSet<NodeId>)>,
}

impl ChangeModel {
    pub(super) fn has_touched(&self, broker: NodeId) -> bool {
        self.touched.contains(&broker)
    }
}

/// Returns the nodes whose hosts an action needs.
pub(super) fn nodes_of(action: &Action) -> Vec<NodeId> {
    match action {
        Action::Stop(nodes) | Action::Run(_, nodes) => nodes.clone(),
        Action::Start(launches) => launches.iter().map(|launch| launch.node).collect(),
        Action::Cluster(_) | Action::Restore(_) => Vec::new(),
    }
}

impl Cluster {
    pub(super) fn reach_hosts(&self, nodes: &[NodeId]) -> Result<(), String> {
        let dead = nodes.iter().find(|node| self.changes.dead.contains(node));
        dead.map_or(Ok(()), |node| Err(format!("no route to host {node}")))
    }

    /// Returns true if a broker in this stage cannot become live.
    pub(super) fn rejects(&self, stage: Stage) -> bool {
        let oldest = match self.phase {
            Phase::DualWrite => BrokerMode::Migration,
            Phase::Finalized => BrokerMode::Kraft,
            _ => BrokerMode::Zookeeper,
        };
        stage.mode() < oldest
    }

    pub(super) fn can_take_over(&self) -> bool {
        let hosting = self.partitions.iter().flat_map(|partition| &partition.replicas);
        let is_ready = |id| self.is_serving(id) && self.sessions[&id].mode == BrokerMode::Migration;
        self.are_all_brokers_in(BrokerMode::Migration)
            && hosting.chain(self.sessions.keys()).all(|&id| is_ready(id))
    }

    pub(super) fn has_fenced_broker(&self) -> bool {
        self.changes.registered.iter().any(|&id| !self.is_serving(id))
    }

    pub(super) fn version(&self, broker: NodeId) -> Option<String> {
        let program = self
            .processes
            .get(&broker)
            .filter(|_| self.is_serving(broker))?
            .launch
            .program;
        let (major, minor) = program.newest_release(&self.manifest);
        Some(format!("{major}.{minor}"))
    }

    pub(super) fn outdated(&self) -> Vec<NodeId> {
        let nodes = self.changes.moved.iter().flat_map(|(_, nodes)| nodes);
        let has_voters = |id: &NodeId| self.processes[id].launch.stage.mode() != BrokerMode::Zookeeper;
        let planned = nodes.copied().filter(|&id| self.manifest.node(id).is_some());
        planned
            .filter(|id| self.is_listening(*id) && has_voters(id))
            .collect()
    }

    /// Checks the start of a node after a controller has moved.
    pub(super) fn check_addresses(&mut self, node: NodeId) {
        let has_outdated_broker = self.outdated().into_iter().any(|id| self.is_serving(id));
        if let Some((moved, outdated)) = &mut self.changes.moved {
            outdated.remove(&node);
            let is_known = *moved != node || !has_outdated_broker;
            self.check(is_known, Violation::UnknownAddress);
        }
    }

    pub(super) fn check_unstarted(&self, goal: Goal) -> Result<(), String> {
        self.reach_hosts(&Group::Brokers.ids(&self.manifest))?;
        let has_run = match goal {
            Goal::UndoRevert => self.revert.has_old_broker,
            _ => self.phase == Phase::Finalized,
        };
        if has_run || self.processes.keys().any(|&id| self.is_broker(id)) {
            return Err("a broker has run".to_owned());
        }
        Ok(())
    }

    /// Applies a change. Returns false if it is not possible now.
    pub(super) fn change(&mut self, change: Change) -> bool {
        let mut serving = Group::Brokers.ids(&self.manifest);
        serving.retain(|&id| self.is_serving(id));
        let Some(broker) = self.rng.choice(serving) else {
            return false;
        };
        let launch = self.processes[&broker].launch;
        // Kafka 4 exits with the original file.
        let original = Some(Setup::ORIGINAL).filter(|_| launch.program == Program::KafkaOld);
        let is_online = self.manifest.method == Method::Online;
        match change {
            Change::BrokerDies { is_decommissioned }
                if self.sessions.len() > 2 && self.changes.dead.is_empty() =>
            {
                self.destroy(broker);
                if is_decommissioned && self.has_other_copies(broker) {
                    self.sessions.remove(&broker);
                    self.reassign(broker);
                    self.changes.registered.remove(&broker);
                }
            }
            Change::BrokerJoins { has_old_file } => {
                self.add_broker(original.filter(|_| has_old_file).unwrap_or((&launch).into()));
            }
            Change::FileRestored if is_online => {
                self.kill(broker);
                // A broker cannot start before its previous session has ended.
                self.sessions.remove(&broker);
                original
                    .into_iter()
                    .for_each(|setup| self.boot(setup.launch(broker)));
            }
            Change::NodeCrashes if self.rng.bool() && is_online && self.phase != Phase::Zookeeper => {
                self.kill(broker)
            }
            Change::NodeCrashes | Change::ControllerDies => return self.lose_controller(change),
            Change::PasswordChanges => *self.settings.running.entry(broker).or_default() += 1,
            Change::Throttle => self.throttle(broker),
            _ => return false,
        }
        self.changes.touched.insert(broker);
        true
    }

    fn destroy(&mut self, node: NodeId) {
        self.kill(node);
        self.changes.dead.insert(node);
        self.prepared.remove(&node);
        self.written.remove(&node);
    }

    fn add_broker(&mut self, setup: Setup) {
        let id = NodeId(10 + i32::try_from(self.changes.touched.len()).unwrap());
        self.changes.touched.insert(id);
        self.prepared.extend((setup == Setup::FINAL).then_some(id));
        self.boot(setup.launch(id));
        // No check can find a broker that has not registered yet.
        let process = self.processes.get_mut(&id).unwrap();
        (process.listens_at, process.registers_at) = (self.now, self.now);
        self.advance(0);
    }

    fn throttle(&mut self, broker: NodeId) {
        self.processes.get_mut(&broker).unwrap().catches_up_at = self.now + 50_000;
        let followed = self
            .partitions
            .iter_mut()
            .filter(|it| it.leader.is_some_and(|id| id != broker));
        followed.for_each(|partition| partition.isr.retain(|&id| id != broker));
    }

    /// Loses one of three controllers.
    fn lose_controller(&mut self, change: Change) -> bool {
        let voters = self.voters();
        if voters.len() < 3 || self.changes.moved.is_some() {
            return false;
        }
        let controller = self.rng.choice(voters).unwrap();
        match change {
            Change::ControllerDies => self.destroy(controller),
            _ => self.kill(controller),
        }
        true
    }

    fn has_other_copies(&self, broker: NodeId) -> bool {
        self.partitions.iter().all(|partition| partition.isr != [broker])
    }

    fn reassign(&mut self, broker: NodeId) {
        for partition in &mut self.partitions {
            partition.replicas.retain(|&id| id != broker);
            partition.isr.retain(|&id| id != broker);
        }
    }

    /// Runs the command of a remedy if its condition holds. Returns false if it reports that data is gone.
    pub(super) fn follow(&mut self, remedy: Remedy) -> bool {
        match remedy {
            Remedy::Refresh => {
                let template = self.manifest.nodes[0].clone();
                let added = self.processes.values().map(|process| process.launch);
                let added = Vec::from_iter(added.filter(|launch| self.manifest.node(launch.node).is_none()));
                let node = |Launch { node: id, .. }| Node {
                    id,
                    ..template.clone()
                };
                self.manifest.nodes.extend(added.into_iter().map(node));
                self.manifest.nodes.sort_by_key(|node| node.id);
            }
            Remedy::RemoveBroker(id) if self.changes.dead.contains(&id) => {
                self.manifest.nodes.retain(|node| node.id != id);
                self.manifest.removed_brokers.push(id);
                return self.has_other_copies(id);
            }
            Remedy::MoveController(id) if self.changes.dead.remove(&id) => {
                self.changes.moved = Some((id, self.processes.keys().copied().collect()));
            }
            Remedy::Reassign => self
                .manifest
                .removed_brokers
                .clone()
                .into_iter()
                .for_each(|id| self.reassign(id)),
            _ => {}
        }
        true
    }
}

impl Driver {
    /// Applies the changes that are due and possible.
    pub(super) fn maybe_change_cluster(&mut self) {
        for (after, change) in std::mem::take(&mut self.changes) {
            match change {
                _ if after > self.actions || self.is_dry_run => self.changes.push((after, change)),
                Change::Interrupt => self.interrupt_after = Some(0),
                Change::JournalLost { has_backup } => {
                    let kept = self
                        .cluster
                        .rng
                        .usize(..=self.journal.len() * usize::from(has_backup));
                    self.cluster.changes.kept_entries = Some(kept);
                    self.kill_before = Some(|_| true);
                }
                _ if self.cluster.change(change) => self.cluster.changes.changed_at = Some(self.cluster.now),
                _ => self.changes.push((after, change)),
            }
        }
    }
}
