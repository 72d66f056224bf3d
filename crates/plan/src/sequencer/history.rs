//! The state that follows from replaying the journal. The sequencer has no other durable state.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use kraft_bridge_health::BrokerMode;
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::attempt::{Attempt, FINALIZE};
use super::gates::select;
use super::journal::{Event, Order};
use super::procedure::Procedure;
use super::revert::Revert;
use super::step::{Changes, Group, Setup, Step, migration_steps, rollback_steps};
use super::{Action, Entry, Goal, Launch, Rejection, Task, apache};
use crate::{Manifest, Method, Stage};

/// The last known state of a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Process {
    /// It was ready after its last start.
    Ready,
    /// A stop was requested, and did not report success.
    Stopping,
    /// A stop reported success, or the node was never started.
    Stopped,
    /// A start was requested, and the node has not been ready since.
    Starting { since: Timestamp, has_failed: bool },
}

#[derive(Clone, Debug)]
pub(super) struct History {
    pub(super) launches: BTreeMap<NodeId, Launch>,
    processes: BTreeMap<NodeId, Process>,
    /// The last action that changes something, unless it reported success.
    pub(super) in_doubt: Option<Action>,
    /// The migration or its rollback. A revert leaves it and `attempt` unchanged.
    pub(super) migration: Procedure,
    /// The migration and [`Attempt::is_start_in_doubt`], for as long as its rollback has changed nothing.
    suspended: Option<(Procedure, bool)>,
    /// The steps that precede the next one of the procedure, in this run.
    repairs: Vec<Step>,
    /// The nodes that run with earlier voters or topic defaults than the plan has, in ascending order.
    pub(super) outdated: Vec<NodeId>,
    /// The controller that this run has yet to restart with the same setup.
    pub(super) stuck: Option<NodeId>,
    /// The end and the batch of the last restart, if that was of half of the brokers. No batch of several is larger.
    pub(super) restarted_half: Option<(Timestamp, Vec<NodeId>)>,
    /// The nodes that were started after the confirmation of the hand-over.
    pub(super) handed_over: BTreeSet<NodeId>,
    /// The brokers that were started in ZooKeeper or migration mode, and were neither ready nor had
    /// [`Task::ForceRecovery`] since.
    pub(super) unready: BTreeSet<NodeId>,
    pub(super) attempt: Attempt,
    pub(super) revert: Option<Revert>,
}

impl History {
    pub(super) fn replay(manifest: &Manifest, journal: &[Entry]) -> Result<History, Rejection> {
        History::replay_with(manifest, journal, |_, _, _| {})
    }

    /// Replays a journal, and calls `visit` with each entry, the step that it belongs to, and the state after it.
    pub(super) fn replay_with(
        manifest: &Manifest,
        journal: &[Entry],
        mut visit: impl FnMut(&Entry, Option<Step>, &History),
    ) -> Result<History, Rejection> {
        let brokers = Group::Brokers.ids(manifest);
        let mut history = History {
            migration: Procedure::new(Goal::Migrate, migration_steps(manifest, false)),
            launches: brokers
                .iter()
                .map(|&id| (id, Setup::ORIGINAL.launch(id)))
                .collect(),
            processes: brokers.iter().map(|&id| (id, Process::Ready)).collect(),
            in_doubt: None,
            suspended: None,
            repairs: Vec::new(),
            outdated: Vec::new(),
            stuck: None,
            restarted_half: None,
            handed_over: BTreeSet::new(),
            unready: BTreeSet::new(),
            attempt: Attempt::default(),
            revert: None,
        };
        for (line, entry) in (1..).zip(journal) {
            if let Some(problem) = history.misfit(manifest, &entry.event, line == 1) {
                return Err(Rejection::Journal { line, problem });
            }
            let step = history.step();
            history.apply(manifest, entry);
            visit(entry, step, &history);
        }
        history.end_run();
        history.fit_nodes(manifest);
        history.migration.fit_hand_over(None);
        Ok(history)
    }

    /// Drops what a run leaves behind without effect: its repairs, and a goal that has changed nothing.
    fn end_run(&mut self) {
        self.repairs.clear();
        self.stuck = None;
        self.drop_void_revert();
        if let Some((migration, is_in_doubt)) = self.suspended.take() {
            self.migration = migration;
            (self.attempt.is_past_rollback, self.attempt.is_start_in_doubt) = (is_in_doubt, is_in_doubt);
        }
    }

    /// Accounts for the nodes that a refresh has added or removed.
    fn fit_nodes(&mut self, manifest: &Manifest) {
        self.launches.retain(|id, _| manifest.node(*id).is_some());
        self.attempt.written.retain(|id| manifest.node(*id).is_some());
        if let Some(Order { batches, .. }) = self.order_mut() {
            let ordered = batches.concat();
            batches.push(select(&Group::Brokers.ids(manifest), |id| !ordered.contains(&id)));
            batches.retain_mut(|batch| {
                batch.retain(|id| manifest.node(*id).is_some());
                !batch.is_empty()
            });
        }
    }

    /// Returns why an event cannot follow the earlier ones.
    fn misfit(&self, manifest: &Manifest, event: &Event, is_first: bool) -> Option<String> {
        match event {
            Event::Began(header) => header.misfit(manifest),
            Event::Observed { .. } => None,
            _ if is_first => Some("the beginning of the journal is missing".to_owned()),
            Event::Finished { step } => (self.step() != Some(*step))
                .then(|| format!("\"{}\" is not the next step", step.title(manifest))),
            Event::Changed { .. }
            | Event::Suspected { .. }
            | Event::Repairing { .. }
            | Event::Replanned { .. } => None,
            _ => self.step().is_none().then(|| "no step remains".to_owned()),
        }
    }

    /// Returns the launches of the current step whose brokers are not ready yet.
    pub(super) fn starting_brokers(&self, manifest: &Manifest) -> Vec<Launch> {
        let is_of_step = |id| match self.step() {
            Some(Step::StartBrokers(setup) | Step::RestartBrokers(setup)) => self.has_launch(id, setup),
            step => step == Some(Step::Resume(Group::Brokers)),
        };
        let brokers = Group::Brokers.ids(manifest).into_iter();
        brokers
            .filter(|&id| is_of_step(id) && matches!(self.process(id), Process::Starting { .. }))
            .filter_map(|id| self.launches.get(&id).copied())
            .collect()
    }

    /// Returns the procedure of the current goal.
    pub(super) fn procedure(&self) -> &Procedure {
        self.revert
            .as_ref()
            .map_or(&self.migration, |revert| &revert.procedure)
    }

    fn procedure_mut(&mut self) -> &mut Procedure {
        self.revert
            .as_mut()
            .map_or(&mut self.migration, |revert| &mut revert.procedure)
    }

    pub(super) fn goal(&self) -> Goal {
        self.procedure().goal
    }

    /// Returns the order of the current goal's outage; `None` until it is chosen.
    pub(super) fn order(&self) -> Option<&Order> {
        let of_revert = self.revert.as_ref().map(|revert| &revert.order);
        of_revert.or(self.attempt.order.as_ref())
    }

    fn order_mut(&mut self) -> Option<&mut Order> {
        let of_revert = self.revert.as_mut().map(|revert| &mut revert.order);
        of_revert.or(self.attempt.order.as_mut())
    }

    /// Returns the first unfinished step; `None` if the goal is reached.
    pub(super) fn step(&self) -> Option<Step> {
        self.repairs.first().copied().or(self.procedure().step())
    }

    /// Returns the title of `step`, which is the current one.
    pub(super) fn title(&self, step: Step, manifest: &Manifest) -> String {
        step.title_after(self.procedure().finished(), manifest)
    }

    pub(super) fn is_repairing(&self) -> bool {
        !self.repairs.is_empty()
    }

    /// Returns true if the start that ends the outage was attempted, but no broker is known to have run.
    pub(super) fn is_start_in_doubt(&self) -> bool {
        self.revert
            .as_ref()
            .map_or(self.attempt.is_start_in_doubt, |revert| {
                revert.undo_launches.is_some()
            })
    }

    /// Returns the unfinished steps.
    pub(super) fn remaining(&self) -> Vec<Step> {
        let procedure = self.procedure();
        [&self.repairs, &procedure.steps[procedure.next..]].concat()
    }

    pub(super) fn process(&self, node: NodeId) -> Process {
        self.processes.get(&node).copied().unwrap_or(Process::Stopped)
    }

    /// Returns true if the last start of `node` was with `setup`.
    pub(super) fn has_launch(&self, node: NodeId, setup: Setup) -> bool {
        self.launches.get(&node) == Some(&setup.launch(node))
    }

    /// Returns false for a controller that this attempt has not started.
    pub(super) fn may_have_run(&self, controller: NodeId) -> bool {
        self.revert.is_some() || self.attempt.handled.contains(&controller)
    }

    pub(super) fn is_past_rollback(&self) -> bool {
        self.revert.is_some() || self.attempt.is_past_rollback
    }

    /// Returns true if a step of a rollback has finished.
    pub(super) fn has_begun_to_roll_back(&self) -> bool {
        self.migration.goal == Goal::RollBack && self.migration.next > 0
    }

    pub(super) fn apply(&mut self, manifest: &Manifest, entry: &Entry) {
        if self.commits_to_rollback(&entry.event) {
            self.suspended = None;
        }
        self.migration.is_outdated |= matches!(
            entry.event,
            Event::Observed { .. } | Event::Changed { .. } | Event::Suspected { .. }
        );
        match &entry.event {
            Event::Began(header) => self.begin(manifest, header.goal, Some(&header.steps)),
            Event::Executing { action } => self.execute(manifest, action, entry.time),
            Event::Succeeded => match self.in_doubt.take() {
                Some(Action::Stop(nodes)) => self.set(&nodes, Process::Stopped),
                Some(Action::Run(Task::Undo, nodes)) => self.attempt.written.retain(|id| !nodes.contains(id)),
                Some(Action::Run(Task::ForceRecovery, nodes)) => {
                    self.unready.retain(|id| !nodes.contains(id))
                }
                _ => {}
            },
            Event::Failed { .. } => {
                if let Some(Action::Start(launches)) = &self.in_doubt {
                    let nodes: Vec<NodeId> = launches.iter().map(|launch| launch.node).collect();
                    let (since, has_failed) = (entry.time, true);
                    self.set(&nodes, Process::Starting { since, has_failed });
                }
            }
            Event::Exited { nodes } => {
                let (since, has_failed) = (entry.time, true);
                self.set(nodes, Process::Starting { since, has_failed });
            }
            Event::Ready { nodes } => {
                if matches!(self.step(), Some(Step::RestartBrokers(_))) {
                    self.restarted_half =
                        (2 * nodes.len() == manifest.brokers().count()).then(|| (entry.time, nodes.clone()));
                }
                self.set(nodes, Process::Ready);
            }
            Event::Ordered(order) => {
                self.attempt.order = Some(order.clone());
                self.attempt.stopped_at = None;
            }
            Event::Reordered { batches } => {
                if let Some(order) = self.order_mut() {
                    order.batches.clone_from(batches);
                }
            }
            Event::CaptureInvalidated { brokers } => self.attempt.invalidated_by = Some(brokers.clone()),
            Event::Finalized => {
                self.procedure_mut().move_to(|step| *step == FINALIZE);
                self.finish(FINALIZE, entry.time);
            }
            Event::Observed {
                phase,
                running,
                outdated,
                reached,
            } => {
                self.end_run();
                self.outdated.clone_from(outdated);
                self.observe(manifest, *phase, running);
                reached.iter().for_each(|step| self.migration.skip_through(*step));
            }
            Event::Restored => {}
            Event::Served { until } => self.attempt.stopped_at = Some(*until),
            Event::Stuck { node } => self.stuck = Some(*node),
            Event::Changed { running } => self.adopt(manifest, running),
            Event::Suspected { nodes, written } => self.suspect(manifest, nodes, written),
            Event::Replanned { steps } => self.migration = Procedure::new(Goal::RollBack, steps.clone()),
            Event::Repairing { steps } => {
                if self.procedure().step().is_none() {
                    // The last checks of a complete migration may no longer pass.
                    self.procedure_mut().enter();
                }
                self.repairs.clone_from(steps);
            }
            Event::Finished { .. } if self.is_repairing() => drop(self.repairs.remove(0)),
            Event::Finished { step } => self.finish(*step, entry.time),
        }
    }

    /// Returns true if a rollback cannot be abandoned after this event. A migration repairs a stop that is in doubt,
    /// and the phase shows the outcome of a request.
    fn commits_to_rollback(&self, event: &Event) -> bool {
        let is_change = match event {
            Event::Executing { action } => matches!(action, Action::Start(_) | Action::Run(..)),
            other => matches!(other, Event::Succeeded | Event::Finished { .. }),
        };
        is_change && !self.is_repairing() && self.step() != Some(apache::CHECK_RELEASE)
    }

    fn suspect(&mut self, manifest: &Manifest, nodes: &[NodeId], written: &[NodeId]) {
        self.attempt.handled.extend(nodes);
        self.attempt.written.extend(written);
        let controller = match manifest.method {
            Method::Offline => Setup::controller(manifest, Stage::Final),
            Method::Online => Setup::controller(manifest, Stage::Migration),
        };
        for &node in nodes {
            self.launches.entry(node).or_insert(controller.launch(node));
        }
    }

    /// Begins a run with its `recorded` steps, or else with this build's.
    pub(super) fn begin(&mut self, manifest: &Manifest, goal: Goal, recorded: Option<&[Step]>) {
        self.end_run();
        if goal != self.goal() {
            self.change_goal(manifest, goal);
        }
        if let Some(revert) = &mut self.revert {
            revert.rewind();
        }
        self.procedure_mut().resume(recorded);
        self.in_doubt = None;
        if self.attempt.is_past_rollback {
            // The outage may have ended while no run was watching.
            self.attempt.stopped_at = None;
        }
    }

    pub(super) fn change_goal(&mut self, manifest: &Manifest, goal: Goal) {
        match goal {
            Goal::RollBack => {
                let rollback = Procedure::new(goal, self.rollback_steps(manifest));
                self.suspended = Some((
                    mem::replace(&mut self.migration, rollback),
                    self.attempt.is_start_in_doubt,
                ));
                (self.attempt.is_past_rollback, self.attempt.is_start_in_doubt) = (false, false);
            }
            Goal::Migrate => {
                let furthest = self.attempt.furthest;
                self.attempt = Attempt {
                    furthest,
                    ..Attempt::default()
                };
                self.migration =
                    Procedure::new(goal, migration_steps(manifest, furthest != BrokerMode::Zookeeper));
            }
            Goal::Revert(release) => {
                self.revert = Some(Revert::new(manifest, release, self.revert.is_some()))
            }
            Goal::UndoRevert => self
                .revert
                .iter_mut()
                .for_each(|revert| revert.undo(manifest, &mut self.launches)),
        }
    }

    /// Returns the steps that a rollback needs now.
    pub(super) fn rollback_steps(&self, manifest: &Manifest) -> Vec<Step> {
        let is_dual_write = self.attempt.has_reached_dual_write && self.attempt.has_migration_brokers;
        let mut brokers = manifest.brokers().filter_map(|node| self.launches.get(&node.id));
        let changes = Changes {
            has_stopped_brokers: self.attempt.has_handled(manifest, Group::Brokers),
            has_migration_brokers: self.attempt.has_migration_brokers,
            has_kraft_brokers: brokers.any(|launch| {
                launch.stage.mode() == BrokerMode::Kraft
                    || (is_dual_write && launch.stage != Stage::Migration)
            }),
            has_controllers: self.attempt.has_handled(manifest, Group::Controllers),
            has_written: !self.attempt.written.is_empty(),
            furthest: self.attempt.furthest,
        };
        rollback_steps(manifest, changes)
    }

    fn execute(&mut self, manifest: &Manifest, action: &Action, time: Timestamp) {
        if matches!(action, Action::Restore(_)) {
            // It is no progress of the step, so the goal can still be abandoned.
            return;
        }
        let Some(step) = self.step().filter(|step| !step.is_check()) else {
            return;
        };
        match &mut self.revert {
            Some(revert) => revert.execute(step, &self.launches),
            None => self.attempt.execute(manifest, step, action, time),
        }
        self.in_doubt = Some(action.clone());
        match action {
            Action::Stop(nodes) => self.set(nodes, Process::Stopping),
            Action::Start(launches) => {
                let (since, has_failed) = (time, false);
                for launch in launches {
                    self.set(&[launch.node], Process::Starting { since, has_failed });
                    self.launches.insert(launch.node, *launch);
                    let is_broker = manifest.brokers().any(|node| node.id == launch.node);
                    if is_broker && launch.stage.mode() != BrokerMode::Kraft {
                        self.unready.insert(launch.node);
                    }
                    self.stuck.take_if(|node| *node == launch.node);
                    self.outdated.retain(|node| *node != launch.node);
                    if self.migration.has_confirmed_hand_over() {
                        self.handed_over.insert(launch.node);
                    }
                }
            }
            Action::Run(..) | Action::Cluster(_) | Action::Restore(_) => {}
        }
        // Unless finalizing took effect, a resumed run repeats the checks and the confirmation.
        let has_begun = match step {
            FINALIZE => false,
            apache::FINALIZE => self.attempt.is_past_rollback,
            _ => !self.is_repairing(),
        };
        if has_begun {
            self.procedure_mut().enter();
        }
    }

    fn finish(&mut self, step: Step, time: Timestamp) {
        if step == Step::ConfirmHandOver {
            self.handed_over.clear();
        }
        self.procedure_mut().finish(step);
        match &mut self.revert {
            Some(revert) => revert.finish(step),
            None => self.attempt.finish(step, time),
        }
    }

    pub(super) fn set(&mut self, nodes: &[NodeId], process: Process) {
        if process == Process::Ready {
            self.unready.retain(|id| !nodes.contains(id));
        }
        self.processes.extend(nodes.iter().map(|&node| (node, process)));
    }
}
