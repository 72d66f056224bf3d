//! The state that follows from replaying the journal. The sequencer has no other durable state.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_protocol::{NodeId, Timestamp};

use super::journal::{Event, Order, outline};
use super::revert::Revert;
use super::step::{Changes, Group, Setup, Step, migration_steps, rollback_steps};
use super::table::Condition;
use super::{Action, Entry, Goal, Launch, Operation, Rejection, Task};
use crate::{Manifest, Method, Stage};

const FINALIZE: Step = Step::Cluster(Operation::Finalize);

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
    stopped_at: Option<Timestamp>,
    pub(super) downtime_ms: Option<i64>,
    pub(super) has_migration_brokers: bool,
    pub(super) has_reached_dual_write: bool,
    pub(super) has_requested_finalize: bool,
    pub(super) is_past_rollback: bool,
}

#[derive(Clone, Debug)]
pub(super) struct History {
    pub(super) goal: Goal,
    pub(super) steps: Vec<Step>,
    /// The index of the first unfinished step.
    pub(super) next: usize,
    /// The index at which a resumed run continues: only checks lie between it and `next`.
    pub(super) resume_at: usize,
    pub(super) launches: BTreeMap<NodeId, Launch>,
    processes: BTreeMap<NodeId, Process>,
    /// The last action that changes something, unless it reported success.
    pub(super) in_doubt: Option<Action>,
    has_raised_protocol: bool,
    pub(super) attempt: Attempt,
    pub(super) revert: Option<Revert>,
}

impl History {
    pub(super) fn replay(manifest: &Manifest, journal: &[Entry]) -> Result<History, Rejection> {
        let brokers = Group::Brokers.ids(manifest);
        let mut history = History {
            goal: Goal::Migrate,
            steps: migration_steps(manifest, false),
            next: 0,
            resume_at: 0,
            launches: brokers
                .iter()
                .map(|&id| (id, Setup::ORIGINAL.launch(id)))
                .collect(),
            processes: brokers.iter().map(|&id| (id, Process::Ready)).collect(),
            in_doubt: None,
            has_raised_protocol: false,
            attempt: Attempt::default(),
            revert: None,
        };
        for (line, entry) in (1..).zip(journal) {
            if let Some(problem) = history.misfit(manifest, &entry.event, line == 1) {
                return Err(Rejection::Journal { line, problem });
            }
            history.apply(manifest, entry);
        }
        history.drop_void_revert();
        Ok(history)
    }

    /// Returns why an event cannot follow the earlier ones.
    fn misfit(&self, manifest: &Manifest, event: &Event, is_first: bool) -> Option<String> {
        match event {
            Event::Began { plan, .. } => (*plan != outline(manifest)).then(|| {
                format!(
                    "it belongs to the {plan}, but the plan is the {}",
                    outline(manifest)
                )
            }),
            _ if is_first => Some("the beginning of the journal is missing".to_owned()),
            Event::Finished { step } => (self.step() != Some(*step))
                .then(|| format!("\"{}\" is not the next step", step.title(manifest))),
            _ => self.step().is_none().then(|| "no step remains".to_owned()),
        }
    }

    /// Returns the first unfinished step; `None` if the goal is reached.
    pub(super) fn step(&self) -> Option<Step> {
        self.steps.get(self.next).copied()
    }

    /// Returns the unfinished steps.
    pub(super) fn remaining(&self) -> &[Step] {
        &self.steps[self.next..]
    }

    pub(super) fn process(&self, node: NodeId) -> Process {
        self.processes.get(&node).copied().unwrap_or(Process::Stopped)
    }

    /// Returns true if the last start of `node` was with `setup`.
    pub(super) fn has_launch(&self, node: NodeId, setup: Setup) -> bool {
        self.launches.get(&node) == Some(&setup.launch(node))
    }

    pub(super) fn has_handled(&self, manifest: &Manifest, group: Group) -> bool {
        group
            .nodes(manifest)
            .any(|node| self.attempt.handled.contains(&node.id))
    }

    /// Returns true if a step of a rollback has finished.
    pub(super) fn has_begun_to_revert(&self) -> bool {
        self.goal == Goal::RollBack && self.next > 0
    }

    pub(super) fn is_at_confirmation(&self) -> bool {
        let mut checks = self.steps[self.resume_at..]
            .iter()
            .take_while(|step| step.is_check());
        checks.any(|step| *step == Step::Confirm)
    }

    pub(super) fn apply(&mut self, manifest: &Manifest, entry: &Entry) {
        match &entry.event {
            Event::Began { goal, .. } => self.begin(manifest, *goal),
            Event::Executing { action } => self.execute(manifest, action, entry.time),
            Event::Succeeded => match self.in_doubt.take() {
                Some(Action::Stop(nodes)) => self.set(&nodes, Process::Stopped),
                Some(Action::Run(Task::Undo, nodes)) => self.attempt.written.retain(|id| !nodes.contains(id)),
                _ => {}
            },
            Event::Failed { .. } => {
                if let Some(Action::Start(launches)) = &self.in_doubt {
                    let nodes: Vec<NodeId> = launches.iter().map(|launch| launch.node).collect();
                    let (since, has_failed) = (entry.time, true);
                    self.set(&nodes, Process::Starting { since, has_failed });
                }
            }
            Event::Ready { nodes } => self.set(nodes, Process::Ready),
            Event::Ordered(order) => {
                self.attempt.order = Some(order.clone());
                self.attempt.stopped_at = None;
            }
            Event::Reordered { batches } => {
                if let Some(order) = &mut self.attempt.order {
                    order.batches.clone_from(batches);
                }
            }
            Event::CaptureInvalidated { brokers } => self.attempt.invalidated_by = Some(brokers.clone()),
            Event::Finalized => {
                if let Some(index) = self.steps.iter().position(|step| *step == FINALIZE) {
                    self.next = index;
                    self.finish(FINALIZE, entry.time);
                }
            }
            Event::Finished { step } => self.finish(*step, entry.time),
        }
    }

    pub(super) fn begin(&mut self, manifest: &Manifest, goal: Goal) {
        self.drop_void_revert();
        if goal != self.goal {
            self.steps = match goal {
                Goal::RollBack => rollback_steps(manifest, self.changes(manifest)),
                Goal::Migrate => {
                    self.attempt = Attempt::default();
                    migration_steps(manifest, self.has_raised_protocol)
                }
                Goal::Revert(release) => self.begin_revert(manifest, release),
                Goal::UndoRevert => self
                    .revert
                    .iter()
                    .flat_map(|revert| revert.undo_steps(manifest))
                    .collect(),
            };
            self.goal = goal;
            self.resume_at = 0;
        }
        self.resume_at = self.revert_resume_point().unwrap_or(self.resume_at);
        self.next = self.resume_at;
        self.in_doubt = None;
        if self.attempt.is_past_rollback {
            // The outage may have ended while no run was watching.
            self.attempt.stopped_at = None;
        }
    }

    fn changes(&self, manifest: &Manifest) -> Changes {
        Changes {
            has_stopped_brokers: self.has_handled(manifest, Group::Brokers),
            has_migration_brokers: self.attempt.has_migration_brokers,
            has_kraft_brokers: self.launches.values().any(|launch| launch.stage == Stage::Kraft),
            has_controllers: self.has_handled(manifest, Group::Controllers),
            has_written: !self.attempt.written.is_empty(),
            has_raised_protocol: self.has_raised_protocol,
        }
    }

    fn execute(&mut self, manifest: &Manifest, action: &Action, time: Timestamp) {
        let Some(step) = self.step().filter(|step| !step.is_check()) else {
            return;
        };
        if let Some(revert) = &mut self.revert {
            revert.execute(step);
        }
        self.in_doubt = Some(action.clone());
        match action {
            // Unless it took effect, a resumed run repeats the checks and the confirmation.
            Action::Cluster(Operation::Finalize) => {
                self.attempt.has_requested_finalize = true;
                return;
            }
            Action::Stop(nodes) => {
                self.set(nodes, Process::Stopping);
                self.attempt.handled.extend(nodes);
                if step == Step::StopBrokers {
                    self.attempt.stopped_at.get_or_insert(time);
                }
            }
            Action::Start(launches) => launches
                .iter()
                .for_each(|launch| self.start(manifest, *launch, time)),
            Action::Run(Task::Prepare | Task::Format, nodes) => self.attempt.written.extend(nodes),
            Action::Run(..) | Action::Cluster(_) => {}
        }
        self.resume_at = self.next;
    }

    fn start(&mut self, manifest: &Manifest, launch: Launch, since: Timestamp) {
        let has_failed = false;
        self.set(&[launch.node], Process::Starting { since, has_failed });
        self.launches.insert(launch.node, launch);
        self.attempt.handled.insert(launch.node);
        let is_broker = manifest.brokers().any(|node| node.id == launch.node);
        match launch.stage {
            Stage::Migration if is_broker => {
                self.attempt.written.insert(launch.node);
                self.attempt.has_migration_brokers = true;
                self.has_raised_protocol |= manifest.upgrades_brokers;
            }
            Stage::Final if is_broker && manifest.method == Method::Offline => {
                self.attempt.is_past_rollback = true;
            }
            _ => {}
        }
    }

    fn finish(&mut self, step: Step, time: Timestamp) {
        self.next += 1;
        if !step.is_check() {
            self.resume_at = self.next;
        }
        if let Some(revert) = &mut self.revert {
            revert.finish(step);
        }
        let attempt = &mut self.attempt;
        match step {
            Step::StopBrokers => attempt.is_in_outage = true,
            Step::StartBrokers(_) => attempt.is_in_outage = false,
            Step::Await(Condition::Leaders) => {
                if let Some(stopped_at) = attempt.stopped_at.take() {
                    attempt.downtime_ms = Some(time.0.saturating_sub(stopped_at.0));
                }
            }
            Step::Await(Condition::DualWrite) => attempt.has_reached_dual_write = true,
            FINALIZE => attempt.is_past_rollback = true,
            _ => {}
        }
    }

    fn set(&mut self, nodes: &[NodeId], process: Process) {
        self.processes.extend(nodes.iter().map(|&node| (node, process)));
    }
}
