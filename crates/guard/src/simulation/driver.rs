//! Plays `apply`, its hooks and its operator, and injects faults.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use kraft_bridge_plan::Program;
use kraft_bridge_plan::sequencer::testing::LATE_EFFECT_PERIOD;
use kraft_bridge_plan::sequencer::{
    Action, Check, Effect, Ending, Entry, Goal, Input, Next, Observation, Options, Pace, Progress, Rejection,
    RevertTask, Scope, Sequencer, Task, catch_up,
};
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::Scenario;
use super::actions::{Context, Violation};
use super::change::Change;
use super::claim::StopPoint;
use super::cluster::{Cluster, Process};
use super::guards::Guards;

const TIMEOUT: Duration = Duration::from_secs(30);
pub(super) const RUNS_MAX: usize = 40;
const EFFECTS_MAX: usize = 100_000;

/// A fault of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    FailBefore,
    /// Fail after acting on the first node only.
    FailPartly,
    /// Fail after acting. A process that was stopped has closed its port, but exits much later.
    FailAfter,
    /// Time out, and take effect afterwards.
    Hang,
    /// The driver is killed, and the action takes effect afterwards.
    Orphan,
    /// A hook succeeds without doing anything.
    Ignore,
}

impl Fault {
    pub(super) const ALL: [Fault; 6] = [
        Fault::FailBefore,
        Fault::FailPartly,
        Fault::FailAfter,
        Fault::Hang,
        Fault::Orphan,
        Fault::Ignore,
    ];
}

/// A defect between the sequencer and the cluster, with which an invariant must fail.
#[derive(Clone, Copy, Default)]
pub(super) struct Mutant {
    pub(super) effects: Option<fn(Effect) -> Vec<Effect>>,
    pub(super) observations: Option<fn(&mut Observation)>,
}

#[derive(Clone)]
pub(super) struct Driver {
    pub(super) cluster: Cluster,
    pub(super) journal: Vec<Entry>,
    /// The effects of all runs.
    pub(super) effects: Vec<Effect>,
    /// The indexes in `effects` before which the driver is killed.
    pub(super) kills: Vec<usize>,
    /// The driver is killed before the first effect that matches.
    pub(super) kill_before: Option<fn(&Effect) -> bool>,
    /// The driver is killed at this point of the next stop without a controller.
    pub(super) kill_in_stop: Option<StopPoint>,
    /// Faults by the number of the action, from 0.
    pub(super) faults: BTreeMap<usize, Fault>,
    pub(super) actions: usize,
    /// Changes of the cluster, each after this number of actions.
    pub(super) changes: Vec<(usize, Change)>,
    pub(super) mutant: Mutant,
    pub(super) guards: Guards,
    /// The operator's answer at the point of no return.
    pub(super) answer: bool,
    /// True if stops and starts return at once, and an operator performs them later.
    pub(super) is_manual: bool,
    pub(super) is_dry_run: bool,
    /// The time that the operator takes for the next answer.
    pub(super) answer_delay_ms: i64,
    /// The time that each recording of the clients takes.
    pub(super) recording_ms: i64,
    pub(super) missing_program: Option<Program>,
    /// A check that fails, of those that belong to no guard.
    pub(super) failing_check: Option<Check>,
    /// The options of each run, except for the timeout.
    pub(super) options: Options,
    pub(super) pace: Pace,
    /// The index in `effects` during which the operator presses Ctrl-C.
    pub(super) interrupt_after: Option<usize>,
    /// The index in `effects` during which the terminal is closed.
    pub(super) hangup_after: Option<usize>,
    /// Actions that take effect later, in order.
    delayed: VecDeque<(i64, Action, Context)>,
    context: Context,
    pub(super) has_injected_fault: bool,
}

impl Driver {
    pub(super) fn new(scenario: &Scenario, seed: u64) -> Driver {
        Driver {
            cluster: Cluster::new(scenario, seed),
            journal: Vec::new(),
            effects: Vec::new(),
            kills: Vec::new(),
            kill_before: None,
            kill_in_stop: None,
            faults: BTreeMap::new(),
            actions: 0,
            changes: Vec::new(),
            mutant: Mutant::default(),
            guards: Guards::default(),
            answer: true,
            is_manual: false,
            is_dry_run: false,
            answer_delay_ms: 0,
            recording_ms: 0,
            missing_program: None,
            failing_check: None,
            options: Options::default(),
            pace: Pace::default(),
            interrupt_after: None,
            hangup_after: None,
            delayed: VecDeque::new(),
            context: Context::default(),
            has_injected_fault: false,
        }
    }

    /// Runs until a goal is reached: first `Migrate`, and `recovery` after each interruption, if possible.
    pub(super) fn complete(&mut self, recovery: Goal) -> Result<Ending, Violation> {
        let mut goal = Goal::Migrate;
        for _ in 0..RUNS_MAX {
            let ending = self.run(goal);
            if let Some(violation) = self.cluster.violation.clone() {
                return Err(violation);
            }
            let is_rollback = goal == Goal::RollBack;
            goal = match ending {
                Ok(Some(ending @ (Ending::Migrated { .. } | Ending::RolledBack))) => return Ok(ending),
                Err(Rejection::PastRollback) => Goal::Migrate,
                Ok(Some(Ending::Failed {
                    can_roll_back: false, ..
                })) if is_rollback => Goal::Migrate,
                Ok(Some(failed @ Ending::Failed { .. })) if !self.has_injected_fault => {
                    return Err(Violation::Stuck(format!("{failed:?}")));
                }
                Ok(_) => recovery,
                Err(rejection) => return Err(Violation::Stuck(rejection.to_string())),
            };
        }
        Err(Violation::Stuck("too many runs".to_owned()))
    }

    /// Performs one run. Returns `None` if the driver was killed.
    pub(super) fn run(&mut self, goal: Goal) -> Result<Option<Ending>, Rejection> {
        let timeout = (!self.is_manual).then_some(TIMEOUT);
        let options = Options {
            timeout,
            ..self.options
        };
        let (manifest, mut journal) = (&self.cluster.manifest, self.journal.clone());
        let (seen, outdated) = (self.cluster.observe(Scope::Nodes), self.cluster.outdated());
        journal.extend(catch_up(
            manifest,
            &journal,
            &seen,
            outdated,
            Timestamp(self.cluster.now),
        )?);
        let mut sequencer =
            Sequencer::new(manifest, &journal, goal, options)?.with_pace(self.pace.clone())?;
        if self.is_dry_run {
            sequencer = sequencer.dry_run();
        } else {
            self.journal = journal;
        }
        self.has_injected_fault = false;
        self.guards.begin_run();
        self.context = Context {
            is_rollback: goal == Goal::RollBack,
            is_revert: matches!(goal, Goal::Revert(_) | Goal::UndoRevert),
            ..Context::default()
        };
        let mut input = Some(Input::Begin);
        while let Some(next) = input.take() {
            if self
                .interrupt_after
                .take_if(|index| *index < self.effects.len())
                .is_some()
            {
                sequencer.interrupt();
            }
            if self
                .hangup_after
                .take_if(|index| *index < self.effects.len())
                .is_some()
            {
                sequencer.close_terminal();
            }
            self.context.is_halt = matches!(next, Input::Executed(Next::Halt(..)));
            let mut effects = sequencer.step(Timestamp(self.cluster.now), next);
            let is_last = |effect: &Effect| !matches!(effect, Effect::Record(_) | Effect::Report(_));
            assert_eq!(effects.iter().position(is_last), Some(effects.len() - 1));
            assert!(
                self.effects.len() < EFFECTS_MAX,
                "the run does not end: {:?}",
                self.effects.last_chunk::<20>()
            );
            if let Some(mutate) = self.mutant.effects {
                effects = effects.into_iter().flat_map(mutate).collect();
            }
            for effect in effects {
                if self.is_killed(&effect) {
                    return Ok(None);
                }
                self.effects.push(effect.clone());
                if let Effect::Exit(ending) = effect {
                    self.cluster.check_ending(&ending);
                    self.cluster.is_confirmed &= ending != Ending::RolledBack;
                    return Ok(Some(self.guards.conclude(ending)));
                }
                let takes_time = matches!(effect, Effect::Sleep(_) | Effect::Execute(_) | Effect::Confirm(_));
                input = self
                    .disturb(&effect)
                    .or_else(|| self.cluster.divergence(&effect))
                    .or_else(|| self.perform(effect, goal, &sequencer));
                if let (Some(Input::Observed(seen)), true) = (&mut input, self.cluster.restarts.is_watched) {
                    seen.processes = self.cluster.reports(sequencer.watched());
                }
                if takes_time {
                    self.maybe_change_setting();
                    self.maybe_change_cluster();
                }
            }
        }
        Ok(None)
    }

    fn is_killed(&mut self, effect: &Effect) -> bool {
        let count = self.kills.len();
        self.kills.retain(|&index| index != self.effects.len());
        self.kill_before.take_if(|matches| matches(effect)).is_some() || self.kills.len() < count
    }

    fn perform(&mut self, effect: Effect, goal: Goal, sequencer: &Sequencer) -> Option<Input> {
        match effect {
            Effect::Record(entry) => self.journal.push(entry),
            Effect::Report(Progress::Warning(warning)) => self.context.warnings.push(warning),
            Effect::Report(Progress::Started { .. }) => self.context.warnings.clear(),
            Effect::Report(_) | Effect::Exit(_) => {}
            Effect::Observe(scope) => return Some(Input::Observed(self.observe(scope))),
            Effect::CompareFollowers(followers) => {
                return Some(Input::Compared(Ok(self.cluster.caught_up(&followers))));
            }
            Effect::FindProcesses(nodes) => {
                let reached = self.cluster.reach_hosts(&nodes);
                return Some(Input::Found(reached.map(|()| self.cluster.reports(nodes))));
            }
            Effect::Execute(action) => {
                let result = match &action {
                    Action::Stop(nodes) if self.can_claim(nodes, sequencer) => {
                        self.stop_with_claim(action.clone())?
                    }
                    _ => self.execute(action.clone())?,
                };
                let next = match result {
                    Ok(()) => self.run_guard_of_step(&action, goal, &sequencer.position()),
                    failure => failure.into(),
                };
                return Some(Input::Executed(next));
            }
            Effect::Check(Check::Unstarted) => {
                return Some(Input::Executed(self.cluster.check_unstarted(goal).into()));
            }
            Effect::Check(Check::Programs(programs)) => {
                let is_missing = programs
                    .required
                    .iter()
                    .any(|launch| Some(launch.program) == self.missing_program);
                let problem = is_missing.then(|| "a program is missing".to_owned());
                return Some(Input::Executed(problem.map_or(Ok(()), Err).into()));
            }
            Effect::Check(check) => {
                if check == Check::RecordActivity {
                    self.cluster.now += self.recording_ms;
                }
                let next = self
                    .run_guard(&check, goal, &sequencer.position())
                    .unwrap_or_else(|| {
                        let problem =
                            (self.failing_check.as_ref() == Some(&check)).then(|| format!("{check:?}"));
                        problem.map_or(Ok(()), Err).into()
                    });
                return Some(Input::Executed(next));
            }
            Effect::Confirm(question) => {
                self.cluster.now += std::mem::take(&mut self.answer_delay_ms);
                self.cluster.is_confirmed |= self.answer && question.contains("cannot be rolled back");
                self.cluster.revert.is_confirmed |= self.answer && question.contains("Stop all nodes");
                return Some(Input::Answered(self.answer));
            }
            Effect::Sleep(duration) => {
                // Sleeping longer than requested saves polls, and skips intermediate states.
                let extra = self.cluster.rng.i64(0..1500);
                self.advance(i64::try_from(duration.as_millis()).unwrap() + extra);
                return Some(Input::Elapsed);
            }
        }
        None
    }

    pub(super) fn advance(&mut self, millis: i64) {
        self.cluster.advance(millis);
        while let Some((_, action, context)) = self.delayed.pop_front_if(|(at, ..)| *at <= self.cluster.now) {
            // No run receives the result of a late action, and an export has no other effect.
            if !matches!(action, Action::Run(Task::Revert(RevertTask::ExportFinal), _)) {
                self.cluster.apply(&action, &context).unwrap_or(());
            }
        }
    }

    fn observe(&mut self, scope: Scope) -> Observation {
        self.advance(5);
        let mut observation = self.cluster.observe(scope);
        match self.cluster.rng.u8(..60) {
            0 => observation.health = None,
            1 => observation
                .health
                .iter_mut()
                .for_each(|health| health.partitions = None),
            2 => {
                (observation.zookeeper_brokers, observation.zookeeper_controller) = (None, None);
                observation.zookeeper_processes.clear();
            }
            3 => (observation.controllers, observation.migration) = (None, None),
            4 => observation.migration = None,
            5 => {
                observation = Observation {
                    listening: observation.listening,
                    silent: observation.silent,
                    unreachable: observation.unreachable,
                    ..Observation::default()
                };
            }
            6 => observation.unreachable.append(&mut observation.listening),
            _ => {}
        }
        self.cluster.restarts.is_blind = observation.listening.is_empty();
        observation.add_states(Ok(self.cluster.states()));
        if let Some(mutate) = self.mutant.observations {
            mutate(&mut observation);
        }
        observation
    }

    fn can_claim(&self, nodes: &[NodeId], sequencer: &Sequencer) -> bool {
        !self.is_manual
            && sequencer
                .position()
                .stops_without_controller(&self.cluster.manifest, nodes)
            && self.cluster.sessions.keys().eq(nodes)
    }

    /// Executes a stop without a controller. If the driver is killed, its claim remains until the session expires.
    fn stop_with_claim(&mut self, stop: Action) -> Option<Result<(), String>> {
        let kill = self.kill_in_stop.take();
        self.cluster.claim(kill.unwrap_or(StopPoint::Signalled));
        if let Some(point) = kill {
            if point == StopPoint::Signalled {
                self.delay(stop);
            }
            return None;
        }
        let result = self.execute(stop)?;
        self.cluster.claimed_until = 0;
        self.cluster.advance(0);
        Some(result)
    }

    /// Executes an action. Returns `None` if the driver was killed.
    fn execute(&mut self, action: Action) -> Option<Result<(), String>> {
        let brokers = self.cluster.manifest.brokers().map(|node| node.id);
        self.context.down = brokers.filter(|&id| !self.cluster.is_serving(id)).collect();
        let context = self.context.clone();
        let is_hook = matches!(action, Action::Stop(_) | Action::Start(_));
        let fault = self.faults.remove(&self.actions);
        let fault = fault.filter(|&fault| fault != Fault::Ignore || (is_hook && self.is_detectable(&action)));
        self.actions += 1;
        self.has_injected_fault |= fault.is_some();
        let result = match fault {
            None if is_hook && self.is_manual => {
                self.delay(action);
                Ok(())
            }
            None => self.cluster.apply(&action, &context),
            Some(Fault::Ignore) => Ok(()),
            Some(Fault::FailBefore) => Err("failed before acting".to_owned()),
            Some(Fault::FailPartly) => {
                let result = self.cluster.apply(&first_node(action), &context);
                result.and(Err("failed on the second node".to_owned()))
            }
            Some(Fault::FailAfter) => self
                .apply_slowly(&action)
                .and(Err("failed after acting".to_owned())),
            Some(Fault::Hang) => {
                self.delay(action);
                Err("timed out".to_owned())
            }
            Some(Fault::Orphan) => {
                self.delay(action);
                return None;
            }
        };
        self.advance(20);
        Some(result)
    }

    /// Returns false for the stop of a process whose port is closed. No observation shows whether it took effect.
    fn is_detectable(&self, action: &Action) -> bool {
        let is_hidden = |node| self.cluster.processes.contains_key(node) && !self.cluster.is_listening(*node);
        !matches!(action, Action::Stop(nodes) if nodes.iter().any(is_hidden))
    }

    fn delay(&mut self, action: Action) {
        let period = i64::try_from(LATE_EFFECT_PERIOD.as_millis()).unwrap();
        let at = self.cluster.now + self.cluster.rng.i64(0..period);
        self.delayed.push_back((at, action, self.context.clone()));
    }

    fn apply_slowly(&mut self, action: &Action) -> Result<(), String> {
        let before = self.cluster.processes.clone();
        let result = self.cluster.apply(action, &self.context);
        let exits_at = Some(self.cluster.now + 25_000);
        for (node, process) in before {
            self.cluster
                .processes
                .entry(node)
                .or_insert(Process { exits_at, ..process });
        }
        result
    }
}

fn first_node(mut action: Action) -> Action {
    match &mut action {
        Action::Stop(nodes) | Action::Run(_, nodes) => nodes.truncate(1),
        Action::Start(launches) => launches.truncate(1),
        Action::Cluster(_) | Action::Restore(_) => {}
    }
    action
}
