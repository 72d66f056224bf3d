//! Repairs: steps that run before the next one, because the cluster has changed since the finished ones.
//!
//! A repair repeats the last restart for the nodes that need it. Each run derives its own repairs.

use itertools::Itertools;
use kraft_bridge_health::BrokerMode;
use kraft_bridge_protocol::NodeId;

use super::gates::{described, select};
use super::history::Process;
use super::journal::Event;
use super::situation::Situation;
use super::step::{Group, Setup, Step};
use super::{Goal, Operation, Task};
use crate::{Method, Stage};

impl Situation<'_> {
    /// Returns the steps that must precede the next one. If `starts_nodes` is false, the gates wait for the nodes
    /// that are down.
    pub(super) fn repairs(&self, starts_nodes: bool) -> Vec<Step> {
        if starts_nodes && self.has_lost_majority() {
            return vec![Step::Resume(Group::Controllers)];
        }
        if let Some((steps, _)) = self.quorum_repair(starts_nodes) {
            return steps;
        }
        let mut steps = Vec::new();
        if starts_nodes && !self.stale_registrations().is_empty() {
            steps.push(Step::Cluster(Operation::Unregister));
        }
        if self.history.goal() != Goal::Migrate || self.health().is_err() {
            return steps;
        }
        let is_down = |node| starts_nodes && !self.observation.is_running(node);
        let controllers = self.controller_repair(&is_down);
        // A controller at a new address must not become the leader before the brokers have that address.
        let brokers = self.broker_repair(&is_down, controllers.is_some());
        let mut outdated = self
            .manifest
            .brokers()
            .filter(|node| self.history.outdated.contains(&node.id));
        let controllers = controllers.filter(|_| !brokers.is_empty() || outdated.next().is_none());
        steps.into_iter().chain(brokers).chain(controllers).collect()
    }

    /// Returns true if the remaining steps need a quorum, and do not start the controllers that it lacks.
    pub(super) fn has_lost_majority(&self) -> bool {
        let (history, controllers) = (self.history, Group::Controllers.ids(self.manifest));
        let down = select(&controllers, |node| {
            // A stopped container has no address.
            let was_stopped = matches!(history.process(node), Process::Stopping | Process::Stopped);
            !self.is_listening(node) && (was_stopped || !self.observation.unreachable.contains(&node))
        });
        let is_needed = match history.goal() {
            Goal::Migrate => self
                .reached_setup(Group::Controllers)
                .is_some_and(|(_, is_next)| {
                    !is_next || down.iter().any(|&node| history.process(node) == Process::Ready)
                }),
            _ => self.needs_migration_quorum(),
        };
        is_needed
            && self.observation.controllers.is_none()
            && down.len() * 2 >= self.manifest.controllers().count()
            && down.iter().all(|&node| history.may_have_run(node))
    }

    /// Describes the reasons for the repairs.
    pub(super) fn damage(&self) -> String {
        if self.has_lost_majority() {
            return "a majority of the controllers is not accepting connections".to_owned();
        }
        if let Some((_, problem)) = self.quorum_repair(true) {
            return problem;
        }
        let (mut down, mut stale) = (Vec::new(), Vec::new());
        for group in [Group::Brokers, Group::Controllers] {
            let reached = self.reached_setup(group).filter(|_| !self.is_rollback());
            for (node, (setup, _)) in group.ids(self.manifest).into_iter().cartesian_product(reached) {
                if !self.observation.is_running(node) {
                    down.push(node);
                } else if !self.is_restarted(node, setup) {
                    stale.push(node);
                }
            }
        }
        let reasons = [
            described("removed broker", self.stale_registrations(), "still registered"),
            described("node", down, "not accepting connections"),
            described("node", stale, "running with an earlier file"),
        ];
        reasons.into_iter().flatten().join(", and ")
    }

    fn stale_registrations(&self) -> Vec<NodeId> {
        let registered = self.observation.registered_brokers.as_ref();
        select(&self.manifest.removed_brokers, |id| {
            registered.is_some_and(|all| all.contains(&id))
        })
    }

    fn broker_repair(&self, is_down: &dyn Fn(NodeId) -> bool, is_urgent: bool) -> Vec<Step> {
        let Some((setup, is_next)) = self.reached_setup(Group::Brokers) else {
            return Vec::new();
        };
        let needs_restart = |broker| match self.history.step() {
            Some(Step::StartBrokers(_)) => false,
            _ if self.is_restarted(broker, setup) => is_down(broker),
            _ => !is_next || (is_urgent && self.history.outdated.contains(&broker)),
        };
        let brokers = select(&Group::Brokers.ids(self.manifest), needs_restart);
        let migration = Setup::online_broker(self.manifest, Stage::Migration);
        let is_unchecked = |&broker: &NodeId| self.history.has_launch(broker, migration);
        let mut steps = Vec::new();
        if setup.stage.mode() == BrokerMode::Kraft
            && !self.history.is_past_rollback()
            && brokers.iter().any(is_unchecked)
        {
            steps.push(Step::Run(Task::CheckKraft, Group::Brokers));
        }
        steps.extend((!brokers.is_empty()).then_some(Step::RestartBrokers(setup)));
        steps
    }

    fn controller_repair(&self, is_down: &dyn Fn(NodeId) -> bool) -> Option<Step> {
        self.controllers().ok()?;
        let (setup, is_next) = self.reached_setup(Group::Controllers)?;
        let mut controllers = Group::Controllers.ids(self.manifest).into_iter();
        controllers
            .any(|node| is_down(node) || !(is_next || self.is_restarted(node, setup)))
            .then_some(Step::RestartControllers(setup))
    }

    /// Returns the setup of the last step that starts `group`, up to the next step, and whether it is that one.
    fn reached_setup(&self, group: Group) -> Option<(Setup, bool)> {
        let procedure = self.history.procedure();
        let steps = procedure.steps.iter().enumerate().take(procedure.next + 1);
        steps.rev().find_map(|(index, step)| {
            let (_, setup) = step.starts().filter(|(started, _)| *started == group)?;
            Some((setup, index == procedure.next))
        })
    }

    /// Returns the changes that a rollback has to assume, because they leave no trace in the phase and the journal
    /// may have been lost.
    pub(super) fn suspected_changes(&self) -> Option<Event> {
        let (manifest, history) = (self.manifest, self.history);
        let live = &self.health().ok()?.brokers;
        let is_idle = history.remaining().into_iter().all(Step::is_check);
        let is_unrecorded = |node| is_idle || !history.attempt.handled.contains(&node);
        let mut nodes = select(&Group::Controllers.ids(manifest), |node| {
            is_unrecorded(node) && self.is_listening(node)
        });
        let mut written = nodes.clone();
        nodes.extend(select(&Group::Brokers.ids(manifest), |node| {
            is_unrecorded(node) && !(live.contains_key(&node) && self.observation.is_running(node))
        }));
        let is_starting = |node| matches!(history.process(node), Process::Starting { .. });
        let all = Group::All.ids(manifest);
        let may_be_prepared = live.is_empty() && select(&all, is_starting).is_empty();
        if manifest.method == Method::Offline
            && may_be_prepared
            && (is_idle || !history.has_begun_to_roll_back())
        {
            written = select(&all, |node| !history.attempt.written.contains(&node));
            // Their directories are reverted, and only a closed port shows that they do not run.
            nodes.extend(select(&Group::Controllers.ids(manifest), |node| {
                is_unrecorded(node) && self.observation.is_uncertain(node)
            }));
        }
        (!nodes.is_empty() || !written.is_empty()).then_some(Event::Suspected { nodes, written })
    }
}
