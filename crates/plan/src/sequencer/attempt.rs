//! The state of a migration and of its rollback.

use std::collections::BTreeSet;

use kraft_bridge_health::{BrokerMode, Phase};
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::journal::Order;
use super::step::{Group, Step};
use super::table::Condition;
use super::{Action, Launch, Operation, Task, apache};
use crate::{Manifest, Method, Program, Stage};

pub(super) const FINALIZE: Step = Step::Cluster(Operation::Finalize);

/// The state of one migration attempt and its rollback.
#[derive(Clone, Debug, Default)]
pub(super) struct Attempt {
    /// The nodes that were stopped or started.
    pub(super) handled: BTreeSet<NodeId>,
    /// The nodes whose directories need [`Task::Undo`] in a rollback.
    pub(super) written: BTreeSet<NodeId>,
    pub(super) order: Option<Order>,
    /// True from when all brokers have stopped until all have started again.
    pub(super) is_in_outage: bool,
    /// The brokers that were observed running during the outage.
    pub(super) invalidated_by: Option<Vec<NodeId>>,
    pub(super) stopped_at: Option<Timestamp>,
    pub(super) downtime_ms: Option<i64>,
    pub(super) has_migration_brokers: bool,
    /// Online: the last mode that a broker may have reached, in this attempt or in an earlier one.
    pub(super) furthest: BrokerMode,
    pub(super) has_reached_dual_write: bool,
    pub(super) has_requested_finalize: bool,
    pub(super) is_past_rollback: bool,
    /// Offline: true if `is_past_rollback` rests only on an attempt to start the brokers.
    pub(super) is_start_in_doubt: bool,
}

impl Attempt {
    pub(super) fn has_handled(&self, manifest: &Manifest, group: Group) -> bool {
        group.nodes(manifest).any(|node| self.handled.contains(&node.id))
    }

    /// Notes that an action of `step`, which is not a check, is about to run.
    pub(super) fn execute(&mut self, manifest: &Manifest, step: Step, action: &Action, time: Timestamp) {
        self.is_past_rollback |= step == apache::FINALIZE && matches!(action, Action::Start(_));
        match action {
            Action::Cluster(Operation::Finalize) => self.has_requested_finalize = true,
            Action::Stop(nodes) => {
                self.handled.extend(nodes);
                if step == Step::StopBrokers {
                    self.stopped_at.get_or_insert(time);
                }
            }
            Action::Start(launches) => launches.iter().for_each(|launch| self.start(manifest, *launch)),
            Action::Run(Task::Prepare | Task::Format, nodes) => self.written.extend(nodes),
            Action::Run(..) | Action::Cluster(_) | Action::Restore(_) => {}
        }
    }

    pub(super) fn start(&mut self, manifest: &Manifest, launch: Launch) {
        self.handled.insert(launch.node);
        let is_broker = manifest.brokers().any(|node| node.id == launch.node);
        match launch.stage {
            Stage::Final if is_broker && manifest.method == Method::Offline => {
                self.is_start_in_doubt |= !self.is_past_rollback;
                self.is_past_rollback = true;
            }
            Stage::Migration | Stage::Kraft | Stage::Final if is_broker => {
                self.written.insert(launch.node);
                self.has_migration_brokers = true;
                self.furthest = self.furthest.max(launch.stage.mode());
            }
            // The journal of the attempt that made the upgrade permanent may be lost.
            Stage::Rollback if launch.program == Program::KafkaBridge => self.furthest = BrokerMode::Kraft,
            _ => {}
        }
    }

    /// Notes the changes that have led to `phase`.
    pub(super) fn reach(&mut self, manifest: &Manifest, phase: Phase) {
        self.handled.extend(Group::All.ids(manifest));
        self.written.extend(Group::Controllers.ids(manifest));
        self.has_migration_brokers |= phase != Phase::Shadow;
        if phase != Phase::Shadow {
            self.furthest = BrokerMode::Kraft;
        }
        self.has_reached_dual_write |= phase == Phase::DualWrite;
        (self.is_past_rollback, self.is_start_in_doubt) = (phase == Phase::Finalized, false);
    }

    pub(super) fn finish(&mut self, step: Step, time: Timestamp) {
        match step {
            Step::StopBrokers => self.is_in_outage = true,
            Step::StartBrokers(_) => (self.is_in_outage, self.is_start_in_doubt) = (false, false),
            Step::Cluster(Operation::Rollback) | apache::RELEASE => {
                (self.has_migration_brokers, self.has_requested_finalize) = (false, false)
            }
            Step::Await(Condition::Leaders) => {
                if let Some(stopped_at) = self.stopped_at.take() {
                    self.downtime_ms = Some(time.0.saturating_sub(stopped_at.0));
                }
            }
            Step::Await(Condition::DualWrite) => self.has_reached_dual_write = true,
            FINALIZE => self.is_past_rollback = true,
            _ => {}
        }
    }
}
