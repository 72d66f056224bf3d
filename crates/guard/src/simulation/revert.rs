//! The model of a revert, and its invariants.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_health::{BrokerMode, Phase};
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_plan::sequencer::{Group, Launch, RevertOperation, RevertTask};
use kraft_bridge_protocol::NodeId;

use super::actions::Violation;
use super::cluster::Cluster;

#[derive(Clone, Debug, Default)]
pub(super) struct RevertModel {
    /// True if the operator has confirmed the outage.
    pub(super) is_confirmed: bool,
    /// True if ZooKeeper has the tree of a revert.
    pub(super) has_tree: bool,
    /// The release that the brokers report.
    pub(super) reported_version: Option<&'static str>,
    /// The nodes that have not run since their final export.
    exported: BTreeSet<NodeId>,
    is_metadata_checked: bool,
    /// The brokers that were checked against the final export.
    checked: BTreeSet<NodeId>,
    /// The brokers whose directories are valid for ZooKeeper mode only.
    reverted: BTreeSet<NodeId>,
    /// True once a broker was started on a reverted directory.
    pub(super) has_old_broker: bool,
    is_verified: bool,
    set_aside: BTreeSet<NodeId>,
    /// The last launch of each node in KRaft mode.
    launches: BTreeMap<NodeId, Launch>,
    /// The phase before the tree was written.
    phase: Option<Phase>,
}

impl RevertModel {
    pub(super) fn boot(&mut self, launch: Launch) {
        if launch.stage.mode() == BrokerMode::Zookeeper {
            self.has_old_broker |= self.reverted.contains(&launch.node);
        } else {
            self.exported.remove(&launch.node);
            self.launches.insert(launch.node, launch);
        }
    }
}

impl Cluster {
    fn covers(&self, nodes: &BTreeSet<NodeId>, group: Group) -> bool {
        group.nodes(&self.manifest).all(|node| nodes.contains(&node.id))
    }

    pub(super) fn stop_for_revert(&mut self, node: NodeId) {
        self.check(self.revert.is_confirmed, Violation::Unconfirmed);
        self.kill(node);
    }

    pub(super) fn check_start_in_revert(&mut self, launch: Launch) {
        let revert = self.revert.clone();
        if launch.stage.mode() != BrokerMode::Zookeeper {
            self.check(
                !revert.has_tree && revert.reverted.is_empty(),
                Violation::UnpreparedStart,
            );
        } else if revert.is_confirmed {
            let is_complete = revert.has_tree && self.covers(&revert.reverted, Group::Brokers);
            self.check(is_complete, Violation::UnpreparedStart);
            self.check(self.covers(&revert.exported, Group::All), Violation::StaleExport);
        }
    }

    /// Checks the conditions of a write. Like the real commands, the model does not compare stamps then.
    fn check_write(&mut self) {
        self.check(self.processes.is_empty(), Violation::RunningProcess);
        let is_checked = self.revert.is_metadata_checked && self.covers(&self.revert.checked, Group::Brokers);
        let is_current = self.covers(&self.revert.exported, Group::All);
        self.check(is_checked && is_current, Violation::StaleExport);
    }

    pub(super) fn run_revert(&mut self, task: RevertTask, nodes: &[NodeId]) -> Result<(), String> {
        let is_stopped = nodes.iter().all(|node| !self.processes.contains_key(node));
        match task {
            RevertTask::Export | RevertTask::Check | RevertTask::CheckUndo => {}
            RevertTask::ExportFinal => {
                self.check(is_stopped, Violation::RunningProcess);
                self.check(
                    !self.revert.has_tree && self.revert.reverted.is_empty(),
                    Violation::Irreversible,
                );
                self.revert.exported = nodes.iter().copied().collect();
                (self.revert.is_metadata_checked, self.revert.checked) = (false, BTreeSet::new());
            }
            RevertTask::CheckFinal => self.revert.checked.extend(nodes),
            RevertTask::CheckStopped if nodes.iter().all(|node| self.revert.exported.contains(node)) => {}
            RevertTask::CheckStopped => return Err("a node has run since the export".to_owned()),
            RevertTask::Apply => {
                self.check_write();
                self.revert.reverted.extend(nodes);
            }
            RevertTask::Undo => {
                self.check(is_stopped, Violation::RunningProcess);
                self.check(!self.revert.has_old_broker, Violation::Irreversible);
                self.revert.reverted.retain(|node| !nodes.contains(node));
            }
            RevertTask::SetAside => {
                self.check(is_stopped, Violation::RunningProcess);
                self.revert.set_aside.extend(nodes);
            }
        }
        Ok(())
    }

    pub(super) fn operate_revert(&mut self, operation: RevertOperation) {
        match operation {
            RevertOperation::Check => {}
            RevertOperation::CheckFinal => self.revert.is_metadata_checked = true,
            RevertOperation::Apply => {
                self.check_write();
                self.check(!self.revert.has_old_broker, Violation::Irreversible);
                self.revert.phase.get_or_insert(self.phase);
                (self.revert.has_tree, self.phase) = (true, Phase::Zookeeper);
                // The sessions with the controllers do not carry over to ZooKeeper.
                self.sessions.clear();
            }
            RevertOperation::Undo => {
                self.check(!self.revert.has_old_broker, Violation::Irreversible);
                self.revert.has_tree = false;
                self.phase = self.revert.phase.take().unwrap_or(self.phase);
            }
            RevertOperation::Verify => {
                self.revert.is_verified = self.are_all_brokers_in(BrokerMode::Zookeeper)
            }
        }
    }

    pub(super) fn is_reverted(&self, release: ZkRelease) -> bool {
        let expected = (
            self.manifest.revert_program(release),
            self.manifest.revert_stage(release),
        );
        let mut launches = self.processes.values().map(|process| process.launch);
        launches.all(|launch| self.is_broker(launch.node) && (launch.program, launch.stage) == expected)
            && self.are_all_brokers_in(BrokerMode::Zookeeper)
            && self.revert.is_verified
            && self.covers(&self.revert.set_aside, Group::Controllers)
    }

    pub(super) fn is_undone(&self) -> bool {
        let runs = |launch: &Launch| {
            self.is_listening(launch.node) && self.processes[&launch.node].launch == *launch
        };
        !self.revert.has_tree && self.revert.reverted.is_empty() && self.revert.launches.values().all(runs)
    }
}
