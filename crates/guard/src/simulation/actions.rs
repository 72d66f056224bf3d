//! Applies actions to the model, and checks the invariants.
//!
//! The model performs an unsafe action even where the real command would reject it, so that only the sequencer
//! upholds the invariants.

use kraft_bridge_health::{BrokerMode, Phase};
use kraft_bridge_plan::sequencer::{Action, Ending, Launch, Operation, Task};
use kraft_bridge_plan::{Method, Node, Program, Stage};
use kraft_bridge_protocol::NodeId;

use super::change::nodes_of;
use super::cluster::{Cluster, Process};

/// A violated invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Violation {
    /// A stop took a partition below `min.insync.replicas`, and no warning had named it.
    MissingWarning,
    /// A stop took a partition below `min.insync.replicas`, although waiting would have avoided that.
    AvoidableOutage,
    /// A broker was stopped while another was down, or before the previous one had caught up.
    OverlappingRestart,
    /// A rolling restart stopped two replicas of one partition together.
    SharedPartition,
    /// A broker was stopped during the migration's dual write, while parity was not confirmed.
    MissingParity,
    /// A node was started with directories that are not valid for its stage.
    UnpreparedStart,
    /// A broker was started with the marker of a clean shutdown, although its last start has left logs open.
    UnrecoveredStart,
    /// A node was started while its previous process existed.
    DoubleStart,
    /// A broker was started in a mode that the phase does not support.
    WrongPhase,
    /// A directory was written, or ZooKeeper was captured, while a process was running.
    RunningProcess,
    LostMajority,
    /// A controller was started at an address that a running broker does not have.
    UnknownAddress,
    /// A node was started with another setting than it last ran with.
    LostSetting,
    /// A restoration deleted records that consumers could read before the restart.
    DeletedRecords,
    /// The point of no return was passed without a confirmation.
    Unconfirmed,
    /// A replica that was not in sync became the leader during an offline migration.
    UncleanElection,
    /// Brokers stopped without a controller, while a follower that may lack the last records was in an ISR.
    ShorterReplica,
    /// A revert wrote or started something that the final export or the checks do not cover.
    StaleExport,
    /// A revert took another export after it had written, or was undone after a broker had started.
    Irreversible,
    /// A run reported a goal that the cluster has not reached.
    FalseSuccess,
    /// A run failed without a fault, or the runs did not reach a goal.
    Stuck(String),
}

/// The circumstances in which the sequencer requested an action.
#[derive(Clone, Debug, Default)]
pub(super) struct Context {
    pub(super) warnings: Vec<String>,
    pub(super) is_rollback: bool,
    /// True in a revert or its undo, which announce an outage instead of avoiding it.
    pub(super) is_revert: bool,
    /// True for the stop of brokers that are about to delete data. Only the availability of partitions yields to it.
    pub(super) is_halt: bool,
    /// The brokers that were not live. They can become live before a late stop takes effect.
    pub(super) down: Vec<NodeId>,
}

impl Cluster {
    pub(super) fn check(&mut self, holds: bool, violation: Violation) {
        if !holds {
            self.violation.get_or_insert(violation);
        }
    }

    pub(super) fn apply(&mut self, action: &Action, context: &Context) -> Result<(), String> {
        self.reach_hosts(&nodes_of(action))?;
        match action {
            Action::Stop(nodes) => self.stop_together(nodes, context),
            Action::Start(launches) => launches.iter().for_each(|&launch| self.start(launch)),
            Action::Run(Task::Revert(task), nodes) => self.run_revert(*task, nodes)?,
            Action::Cluster(Operation::Revert(operation)) => self.operate_revert(*operation),
            Action::Cluster(Operation::CheckTransactions(_)) => {}
            Action::Cluster(Operation::CheckRelease) => self.check_release()?,
            Action::Cluster(Operation::Release) => self.release()?,
            Action::Run(task, nodes) => nodes.iter().for_each(|&node| self.run(*task, node)),
            Action::Cluster(operation) => self.operate(*operation)?,
            Action::Restore(restoration) => self.restore(restoration),
        }
        self.advance(0);
        Ok(())
    }

    fn stop_together(&mut self, nodes: &[NodeId], context: &Context) {
        self.hold(nodes, context);
        let is_rolling = self.manifest.method == Method::Online && !context.is_revert && !context.is_halt;
        let mut partitions = self.partitions.iter();
        let is_shared = partitions.any(|it| it.replicas.iter().filter(|id| nodes.contains(id)).count() > 1);
        self.check(!(is_rolling && is_shared), Violation::SharedPartition);
        let has_followers = self.partitions.iter().any(|partition| partition.isr.len() > 1);
        self.check(!(self.is_claimed() && has_followers), Violation::ShorterReplica);
        nodes.iter().for_each(|&node| self.stop(node, context));
    }

    fn stop(&mut self, node: NodeId, context: &Context) {
        if context.is_revert {
            return self.stop_for_revert(node);
        }
        if self.is_serving(node) && !context.is_halt {
            self.check_partitions(node, context);
        }
        let had_majority = self.has_majority();
        let is_voter = self.voters().contains(&node);
        self.kill(node);
        // With fewer than three controllers, every restart loses the majority.
        let is_announced = self.manifest.controllers().count() < 3
            && context
                .warnings
                .iter()
                .any(|warning| warning.contains("no majority"));
        let is_needed = self.processes.values().any(|process| {
            self.is_broker(process.launch.node) && process.launch.stage.mode() != BrokerMode::Zookeeper
        });
        let is_release =
            context.is_rollback && self.manifest.migrates_with_apache() && !self.has_kraft_broker();
        let has_lost_majority = is_voter && had_majority && !self.has_majority();
        self.check(
            !(has_lost_majority && is_needed) || is_announced || is_release,
            Violation::LostMajority,
        );
    }

    fn check_partitions(&mut self, broker: NodeId, context: &Context) {
        let is_online = self.manifest.method == Method::Online || self.phase == Phase::Finalized;
        let is_gated = is_online && !context.down.contains(&broker);
        for partition in self.partitions.clone() {
            let in_sync = partition.isr.iter().filter(|&&id| self.is_serving(id)).count();
            let is_stalled = partition.leader == Some(broker) && self.is_stalled(broker);
            let is_complete = is_stalled || in_sync == partition.replicas.len();
            if partition.isr.contains(&broker) && in_sync <= partition.min_isr {
                let name = if is_online {
                    partition.name.as_str()
                } else {
                    "all partitions"
                };
                let is_named = context.warnings.iter().any(|warning| warning.contains(name));
                self.check(!is_gated || is_complete, Violation::AvoidableOutage);
                self.check(is_named, Violation::MissingWarning);
            }
            // An interrupted restart is repeated, and a rollback does not wait for it.
            let is_behind =
                |id: &NodeId| *id != broker && !partition.isr.contains(id) && !self.changes.has_touched(*id);
            let has_overlap = !context.is_rollback && !is_stalled && partition.replicas.iter().any(is_behind);
            self.check(!is_gated || !has_overlap, Violation::OverlappingRestart);
        }
        if is_gated {
            let needs_parity = self.phase == Phase::DualWrite && !context.is_rollback;
            self.check(
                !needs_parity || self.now >= self.parity_at,
                Violation::MissingParity,
            );
            self.check(context.down.is_empty(), Violation::OverlappingRestart);
        }
    }

    /// Ends a process. Its session ends at once, as after a controlled shutdown, or it times out.
    pub(super) fn kill(&mut self, node: NodeId) {
        if self.is_stalled(node) {
            self.stalled = None;
        }
        self.processes.remove(&node);
        self.apache.unregistered.take_if(|id| *id == node);
        let timeout = if self.rng.bool() { 0 } else { self.rng.i64(0..4000) };
        if let Some(session) = self.sessions.get_mut(&node) {
            session.expires_at.get_or_insert(self.now + timeout);
        }
    }

    fn start(&mut self, launch: Launch) {
        let Launch { node, stage, .. } = launch;
        self.check(!self.processes.contains_key(&node), Violation::DoubleStart);
        self.check(
            !self.restarts.unclosed.contains(&node),
            Violation::UnrecoveredStart,
        );
        self.check_start_in_revert(launch);
        self.check_addresses(node);
        self.check(self.settings.is_kept(launch), Violation::LostSetting);
        let is_prepared = self.prepared.contains(&node);
        match (self.is_broker(node), stage.mode(), self.manifest.method) {
            (false, BrokerMode::Kraft, Method::Online)
                if !self.is_confirmed && self.phase != Phase::Finalized =>
            {
                self.check(false, Violation::Unconfirmed)
            }
            (false, ..) => self.check(is_prepared, Violation::UnpreparedStart),
            (true, BrokerMode::Zookeeper, _) if self.revert.has_tree => {}
            (true, BrokerMode::Zookeeper, _) => {
                self.check(!self.written.contains(&node), Violation::UnpreparedStart);
                let is_in_kraft = matches!(self.phase, Phase::DualWrite | Phase::Finalized);
                self.check(!is_in_kraft, Violation::WrongPhase);
            }
            (true, _, Method::Offline) => {
                self.check(is_prepared && self.has_valid_capture, Violation::UnpreparedStart);
                self.check(self.is_confirmed, Violation::Unconfirmed);
            }
            (true, _, Method::Online) => {
                let is_supported = match stage {
                    Stage::Migration => matches!(self.phase, Phase::Shadow | Phase::DualWrite),
                    Stage::Kraft => {
                        self.phase == Phase::DualWrite
                            || self.phase == Phase::Finalized && !self.has_new_features
                            || self.revert.is_confirmed
                    }
                    _ => {
                        self.phase == Phase::Finalized
                            || (self.phase == Phase::DualWrite && self.manifest.upgrades_in_dual_write)
                    }
                };
                self.check(is_supported, Violation::WrongPhase);
                self.written.insert(node);
            }
        }
        self.boot(launch);
    }

    /// Creates a process without checking the invariants, as an operator could.
    pub(super) fn boot(&mut self, launch: Launch) {
        if self.broken == Some((launch.node, launch.stage)) {
            if self.is_broker(launch.node) && launch.stage.mode() != BrokerMode::Kraft {
                self.restarts.unclosed.insert(launch.node);
            }
            return;
        }
        self.has_valid_capture &= launch.stage.mode() != BrokerMode::Zookeeper;
        self.revert.boot(launch);
        self.data.boot(launch.node);
        let recovery_ms = self.recovery_ms.remove(&launch.node).unwrap_or(0);
        let listens_at = self.now + recovery_ms + self.rng.i64(100..2000);
        let registers_at = listens_at + self.rng.i64(0..3000);
        let process = Process {
            launch,
            listens_at,
            registers_at,
            catches_up_at: registers_at + self.rng.i64(0..3000),
            exits_at: None,
        };
        self.processes.insert(launch.node, process);
    }

    fn run(&mut self, task: Task, node: NodeId) {
        let is_stopped = !self.processes.contains_key(&node);
        match task {
            Task::Prepare | Task::Format => {
                if task == Task::Format || self.has_valid_capture {
                    self.prepared.insert(node);
                }
                self.written.insert(node);
                if task == Task::Format {
                    self.check(
                        !matches!(self.phase, Phase::DualWrite | Phase::Finalized),
                        Violation::WrongPhase,
                    );
                    self.phase = Phase::Zookeeper;
                }
            }
            Task::Join | Task::ForceRecovery if self.is_broker(node) => {
                self.restarts.unclosed.remove(&node);
                return;
            }
            Task::Join => {
                self.check(
                    self.prepared.contains(&node) || self.leader.is_some(),
                    Violation::LostMajority,
                );
                self.prepared.insert(node);
            }
            Task::Undo => {
                self.check(
                    self.phase != Phase::Finalized
                        && (self.phase != Phase::DualWrite || self.is_broker(node)),
                    Violation::WrongPhase,
                );
                self.prepared.remove(&node);
                self.written.remove(&node);
                if !self.is_broker(node) && self.manifest.method == Method::Online {
                    self.phase = Phase::Zookeeper;
                }
            }
            _ => return assert!(task.row().is_check, "{task:?} has no model"),
        }
        self.check(is_stopped, Violation::RunningProcess);
    }

    fn operate(&mut self, operation: Operation) -> Result<(), String> {
        let needs_leader = !matches!(
            operation,
            Operation::Preflight
                | Operation::Capture
                | Operation::CheckController
                | Operation::CheckData
                | Operation::RecordActivity
                | Operation::CheckActivity
        );
        if needs_leader && self.leader.is_none() {
            return Err("no active controller".to_owned());
        }
        match (operation, self.phase) {
            (Operation::Capture, _) => {
                self.check(
                    self.processes.is_empty() && self.sessions.is_empty() && !self.is_claimed(),
                    Violation::RunningProcess,
                );
                self.has_valid_capture = true;
                self.prepared.clear();
            }
            (Operation::CheckFinalize | Operation::Finalize, Phase::DualWrite)
                if self.now < self.parity_at
                    || !self.are_all_brokers_in(BrokerMode::Kraft)
                    || self.has_fenced_broker() =>
            {
                return Err("parity is not confirmed, or a broker is not in KRaft mode".to_owned());
            }
            (Operation::Finalize, _) => {
                self.check(self.is_confirmed, Violation::Unconfirmed);
                self.phase = Phase::Finalized;
            }
            (Operation::Rollback, phase) => {
                self.check(
                    phase != Phase::Finalized && !self.has_kraft_broker(),
                    Violation::WrongPhase,
                );
                self.phase = Phase::RolledBack;
            }
            (Operation::Unregister, _) => self
                .changes
                .registered
                .retain(|id| !self.manifest.removed_brokers.contains(id)),
            (Operation::UpgradeFeatures, _) => self.has_new_features = true,
            _ => {}
        }
        Ok(())
    }

    /// Checks that the cluster is in the state that a run has reported.
    pub(super) fn check_ending(&mut self, ending: &Ending) {
        let launch = |node: &Node| {
            let process = self
                .processes
                .get(&node.id)
                .filter(|_| self.is_listening(node.id));
            process.map(|process| (process.launch.program, process.launch.stage))
        };
        let is_true = match ending {
            Ending::Migrated { .. } => {
                let program = |node: &Node| match node.broker {
                    None if self.manifest.keeps_controllers => Program::KraftBridge,
                    _ => Program::KafkaNew,
                };
                self.manifest
                    .nodes
                    .iter()
                    .all(|node| launch(node) == Some((program(node), Stage::Final)))
                    && self.are_all_brokers_in(BrokerMode::Kraft)
                    && self.phase == Phase::Finalized
                    && self.has_new_features == (self.manifest.method == Method::Online)
            }
            Ending::RolledBack => {
                let is_reverted = |node: &Node| match launch(node) {
                    Some(running) => matches!(
                        running,
                        (Program::KafkaOld, Stage::Original) | (_, Stage::Rollback)
                    ),
                    None => !self.processes.contains_key(&node.id),
                };
                self.manifest.nodes.iter().all(is_reverted)
                    && self.are_all_brokers_in(BrokerMode::Zookeeper)
                    && (self.phase == Phase::Zookeeper
                        || (matches!(self.phase, Phase::Shadow | Phase::RolledBack)
                            && self.changes.has_lost_journal))
                    && (self.written.is_empty() || self.changes.has_lost_journal)
            }
            Ending::Reverted { release } => self.is_reverted(*release),
            Ending::RevertUndone => self.is_undone(),
            Ending::Checked | Ending::Paused | Ending::Failed { .. } => true,
        };
        // A session hides a crash for some seconds.
        let is_recent = self.changes.changed_at.is_some_and(|at| self.now < at + 4000);
        self.check(is_true || is_recent, Violation::FalseSuccess);
    }
}
