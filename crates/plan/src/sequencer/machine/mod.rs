//! Turns decisions into effects: journal entries, actions and progress.

mod checks;
mod exits;
mod reconcile;
mod restarts;
mod resync;
mod started;
mod waits;

use std::mem;
use std::ops::ControlFlow;
use std::time::Duration;

use kraft_bridge_health::BrokerMode;
use kraft_bridge_protocol::text::span;
use kraft_bridge_protocol::{NodeId, Timestamp};

use self::reconcile::Reconciled;
use self::restarts::Watch;
use self::resync::Resync;
use self::waits::RETRY_INTERVAL;
use super::gates::{Gate, Wait};
use super::header::Header;
use super::history::History;
use super::journal::Event;
use super::mismatch::stale_capture;
use super::pace::{Pace, Pacer};
use super::schedule::{CheckKind, Moment, Passed, RunFacts, Validity};
use super::situation::{Decision, Done, Situation, elapsed};
use super::step::{Group, Step, titles};
use super::{
    Action, Effect, Ending, Entry, Failure, Goal, Halt, Input, Next, Observation, Operation, Options,
    ProcessReports, Progress, Rejection, Remedy, Scope, Task,
};
use crate::{Manifest, Method};

/// The longest time that a dry run waits at a gate, which is enough for an election or a new connection.
const DRY_RUN_TIMEOUT: Duration = Duration::from_secs(20);
/// A faster confirmation comes from `--yes`, and follows its checks immediately.
const ANSWER_DELAY_MIN: Duration = Duration::from_secs(1);
/// The time after which a confirmation rests on outdated checks.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_mins(10);

/// The effect whose result is the next input.
#[derive(Debug)]
enum Pending {
    Begin,
    Observe(Scope),
    FindProcesses,
    /// The comparison of these leaders, which may be stalled, with their followers.
    Compare(Vec<NodeId>),
    Execute(Action),
    /// The stop that ends a run.
    Halt(Box<Halt>),
    /// An action that makes the next start safe, before the run fails with this description of the exits.
    AfterExit(Action, String),
    Check,
    Confirm,
    Sleep(Scope),
    Exit,
}

/// One run of `apply`, `finalize`, `rollback` or `revert`.
#[derive(Debug)]
pub struct Sequencer {
    manifest: Manifest,
    options: Options,
    run: RunFacts,
    /// Includes the beginning of this run, even while that is not recorded.
    history: History,
    planned: Vec<Step>,
    /// False until the cluster was found to match. A run that is rejected leaves the goal unchanged.
    has_begun: bool,
    /// True if the goal was reached before this run.
    is_complete: bool,
    /// True if the last action of an earlier run did not report success.
    was_interrupted: bool,
    reconciled: Reconciled,
    resync: Resync,
    remedies: Vec<Remedy>,
    pacer: Pacer,
    watch: Watch,
    passed: Passed,
    pending: Pending,
    done: Done,
    now: Timestamp,
    began_at: Timestamp,
    /// The time at which the pending effect was returned.
    pending_since: Timestamp,
    /// The time of the last progress. The timeout counts from here.
    progress_at: Timestamp,
    /// The start time of the current step; `None` until it is reported.
    step_since: Option<Timestamp>,
    /// The last reported reason to wait, and when it was reported.
    reason: Option<(String, Timestamp)>,
    effects: Vec<Effect>,
}

impl Sequencer {
    /// Creates a run that continues after the entries of `journal`.
    ///
    /// # Errors
    ///
    /// [`Rejection`], if the journal does not fit the manifest or rules out the goal.
    pub fn new(
        manifest: &Manifest,
        journal: &[Entry],
        goal: Goal,
        options: Options,
    ) -> Result<Sequencer, Rejection> {
        let mut history = History::replay(manifest, journal)?;
        check_goal(manifest, &history, goal)?;
        let is_complete = history.goal() == goal && history.step().is_none();
        let was_interrupted = history.in_doubt.is_some();
        let reverses_start = match goal {
            Goal::RollBack => history.is_start_in_doubt(),
            Goal::UndoRevert => history.has_reverted_brokers(),
            Goal::Migrate | Goal::Revert(_) => false,
        };
        if !is_complete {
            history.begin(manifest, goal, None);
        }
        let mut passed = Passed::default();
        if matches!(goal, Goal::Revert(_) | Goal::UndoRevert) {
            // A resumed revert repeats the step with this check, unless it has already stopped brokers.
            passed.insert(CheckKind::Transactions, &[]);
        }
        Ok(Sequencer {
            manifest: manifest.clone(),
            options,
            run: RunFacts {
                has_paused: !journal.is_empty(),
                reverses_start,
                ..RunFacts::default()
            },
            planned: history.remaining(),
            history,
            has_begun: false,
            is_complete,
            was_interrupted,
            reconciled: Reconciled::default(),
            resync: Resync::default(),
            remedies: Vec::new(),
            pacer: Pacer::default(),
            watch: Watch::default(),
            passed,
            pending: Pending::Begin,
            done: Done::default(),
            now: Timestamp(0),
            began_at: Timestamp(0),
            pending_since: Timestamp(0),
            progress_at: Timestamp(0),
            step_since: None,
            reason: None,
            effects: Vec::new(),
        })
    }

    /// Makes this a dry run. It records nothing, passes the confirmation, and ends before its first change.
    pub fn dry_run(mut self) -> Sequencer {
        self.run.is_dry = true;
        self.options.timeout = self.options.timeout.into_iter().chain([DRY_RUN_TIMEOUT]).min();
        self
    }

    /// Limits this run.
    ///
    /// # Errors
    ///
    /// [`Rejection`], if the pace does not fit the remaining steps.
    pub fn with_pace(mut self, pace: Pace) -> Result<Sequencer, Rejection> {
        self.pacer = Pacer::new(pace, &self.manifest, &self.history)?;
        Ok(self)
    }

    /// Makes the run pause before its next action, or after the restart that is in progress.
    pub fn interrupt(&mut self) {
        self.pacer.is_interrupted = true;
    }

    /// Like [`Sequencer::interrupt`], but an outage continues to its end or to its question, because the operator
    /// would not see that the cluster is down.
    pub fn close_terminal(&mut self) {
        self.pacer.is_unattended = true;
    }

    /// Returns the titles of the steps that remained at the beginning, or when the cluster last required others.
    pub fn planned(&self) -> Vec<String> {
        titles(&self.planned, &self.manifest).collect()
    }

    /// Returns true if `operation` is among the planned steps.
    pub fn plans(&self, operation: Operation) -> bool {
        self.planned.contains(&Step::Cluster(operation))
    }

    /// Returns true if the run continues the restarts before KRaft mode, which an earlier run has begun.
    pub fn continues_first_restarts(&self) -> bool {
        let is_early = |step: &Step| matches!(step, Step::RestartBrokers(setup) if setup.stage.mode() != BrokerMode::Kraft);
        self.history.attempt.has_handled(&self.manifest, Group::Brokers) && self.planned.iter().any(is_early)
    }

    /// Returns the progress of this run, without a replay of its journal.
    #[cfg(feature = "testing")]
    pub fn position(&self) -> super::Position {
        self.history.position(&self.manifest)
    }

    /// Returns the commands that can resolve a failure, according to the last observation.
    pub fn remedies(&self) -> &[Remedy] {
        &self.remedies
    }

    /// Handles an input at the wall-clock time `now`, and returns the effects to perform in order. The last
    /// effect is [`Effect::Exit`], or its result is the next input.
    pub fn step(&mut self, now: Timestamp, input: Input) -> Vec<Effect> {
        self.now = now;
        let Some(input) = self.watch(input) else {
            return mem::take(&mut self.effects);
        };
        if matches!(self.pending, Pending::Execute(_) | Pending::Sleep(_)) {
            self.passed.expire(&[Validity::NextAction]);
        }
        match (mem::replace(&mut self.pending, Pending::Exit), input) {
            (Pending::Begin, Input::Begin) if self.is_complete && self.history.revert.is_some() => {
                self.exit()
            }
            (Pending::Begin, Input::Begin) => {
                (self.began_at, self.progress_at) = (now, now);
                self.proceed(self.run.has_paused && !self.is_complete);
            }
            (Pending::Observe(scope), Input::Observed(observation)) => {
                if let Err(wait) = self.advance(&observation) {
                    self.wait(wait, scope);
                }
            }
            (Pending::Compare(leaders), Input::Compared(result)) => self.handle_comparison(leaders, &result),
            (Pending::FindProcesses, Input::Found(Ok(reports))) => self.handle_lookup(reports),
            (Pending::FindProcesses, Input::Found(Err(problem))) => self.fail(Failure::Other(problem)),
            (Pending::Execute(Action::Restore(_)), Input::Executed(next)) => self.handle_restoration(next),
            (Pending::Execute(action), Input::Executed(next)) => self.handle_action(action, next),
            (Pending::Check, Input::Executed(next)) => self.handle_check(next),
            (Pending::Halt(halt), Input::Executed(next)) => self.handle_halt(halt, &next),
            (Pending::AfterExit(action, exits), Input::Executed(next)) => {
                self.handle_after_exit(action, exits, &next)
            }
            (Pending::Confirm, Input::Answered(true)) => self.handle_confirmation(),
            (Pending::Confirm, Input::Answered(false)) => self.effects.push(Effect::Exit(Ending::Paused)),
            (Pending::Sleep(scope), Input::Elapsed) => self.observe(scope),
            (pending, _) => self.fail(Failure::Other(format!(
                "internal error: the input does not belong to {pending:?}"
            ))),
        }
        self.pending_since = now;
        mem::take(&mut self.effects)
    }

    /// Makes decisions from one observation, until one of them needs an input or a gate is closed.
    fn advance(&mut self, observation: &Observation) -> Gate {
        if self.pacer.is_interrupted && !self.has_begun {
            self.effects.push(Effect::Exit(Ending::Paused));
            return Ok(());
        }
        if self.reconcile(observation)?.is_break() {
            return Ok(());
        }
        let situation = self.situation(observation);
        if let Some(followers) = situation.followers_outside_isrs() {
            let exposed = situation.brokers_in_migration_mode();
            self.done.stalls.update(followers, &exposed, self.now);
        }
        self.note_sessions(observation);
        while let Some(step) = self.history.step() {
            if self.check_at(Moment::BetweenRestarts, observation).is_break()
                || self.keep_pace(observation).is_break()
            {
                return Ok(());
            }
            self.announce(step);
            if self.check_at(Moment::Serving, observation).is_break()
                || self.check_at(Moment::BeforeStep, observation).is_break()
            {
                return Ok(());
            }
            let situation = self.situation(observation);
            let decision = situation.recover_first(situation.decide(step)?);
            if self.check_before(&decision, observation)?.is_break() {
                return Ok(());
            }
            if self.apply(step, decision, observation).is_break() {
                return Ok(());
            }
        }
        if self.history.goal() == Goal::RollBack {
            self.situation(observation)
                .are_live(&Group::Brokers.ids(&self.manifest))?;
        }
        self.exit();
        Ok(())
    }

    /// Breaks if the decision ends the run or needs an input.
    fn apply(&mut self, step: Step, decision: Decision, observation: &Observation) -> ControlFlow<()> {
        match decision {
            Decision::Execute(action, warnings) => {
                if let Action::Stop(nodes) = &action {
                    if matches!(step, Step::RestartBrokers(_)) {
                        self.done.first_stop_at.get_or_insert(self.now);
                        self.report(Progress::Restarting(nodes.clone()));
                    }
                    let running = nodes.iter().filter(|node| observation.listening.contains(node));
                    self.done.intact.extend(running);
                }
                self.warn(warnings);
                self.execute(action);
                return ControlFlow::Break(());
            }
            Decision::Confirm(question) if !self.run.is_dry => {
                self.pending = Pending::Confirm;
                self.effects.push(Effect::Confirm(question));
                return ControlFlow::Break(());
            }
            Decision::Fail(problem) => {
                self.fail(Failure::Other(problem));
                return ControlFlow::Break(());
            }
            Decision::Confirm(_) | Decision::Finish => self.finish(Event::Finished { step }),
            Decision::Record(Event::Finalized) => self.finish(Event::Finalized),
            Decision::Record(event) => {
                self.done.has_ordered |= matches!(event, Event::Ordered(_));
                self.record(event.clone());
                self.note_progress();
                if let (Step::RestartBrokers(_), Event::Ready { nodes }) = (step, event) {
                    let remaining = self.situation(observation).remaining_restarts();
                    // The recording of the clients precedes only the first stop, so it must not enter the estimate.
                    let since = self.done.first_stop_at.or(self.step_since).unwrap_or(self.now);
                    let restarted = self.pacer.count_restart(
                        nodes,
                        remaining,
                        self.pacer.interval(&self.history),
                        since,
                        self.now,
                    );
                    self.report(restarted);
                }
            }
        }
        ControlFlow::Continue(())
    }

    fn situation<'a>(&'a self, observation: &'a Observation) -> Situation<'a> {
        Situation {
            manifest: &self.manifest,
            options: self.options,
            pacer: &self.pacer,
            policy: self.history.goal().policy(),
            history: &self.history,
            done: &self.done,
            observation,
            now: self.now,
        }
    }

    /// Records the beginning of this run, which continues at the first check since the last change.
    fn begin(&mut self) {
        if !self.is_complete {
            self.record(Event::Began(Header::new(
                &self.manifest,
                self.history.procedure(),
            )));
        }
        self.has_begun = true;
        self.passed
            .expire(&[Validity::NextAction, Validity::NextStep, Validity::NextReplan]);
        self.note_progress();
    }

    fn announce(&mut self, step: Step) {
        if self.step_since.is_none() {
            self.step_since = Some(self.now);
            let (title, total) = (
                self.history.title(step, &self.manifest),
                self.history.procedure().steps.len(),
            );
            self.report(Progress::Started {
                number: total.min(self.history.procedure().next + 1),
                total,
                title: if self.history.is_repairing() {
                    format!("{title} (repair)")
                } else {
                    title
                },
                is_check: step.is_check(),
            });
        }
    }

    fn warn(&mut self, warnings: Vec<String>) {
        for warning in warnings {
            self.report(Progress::Warning(warning));
        }
    }

    fn execute(&mut self, action: Action) {
        if self.run.is_dry && !action.is_check() {
            return self.exit();
        }
        self.reconciled.has_acted |= !action.is_check() && !matches!(action, Action::Restore(_));
        self.record(Event::Executing {
            action: action.clone(),
        });
        self.pending = Pending::Execute(action.clone());
        if action.is_check() {
            return self.begin_check(Effect::Execute(action));
        }
        self.effects.push(Effect::Execute(action));
    }

    fn handle_confirmation(&mut self) {
        let waited = elapsed(self.pending_since, self.now);
        self.passed
            .expire(&[Validity::NextAction, Validity::NextPause, Validity::NextQuestion]);
        if waited < ANSWER_DELAY_MIN {
            self.passed.insert(CheckKind::Transactions, &[]);
        }
        if waited < CONFIRMATION_TIMEOUT {
            self.finish_step();
        } else {
            let age = span(self.now.0.saturating_sub(self.pending_since.0));
            self.report(Progress::Warning(format!(
                "the checks are {age} old; repeating them and the question"
            )));
            self.step_since = None;
            self.begin();
        }
        self.proceed(!self.options.is_confirmed);
    }

    /// Continues at the beginning of a run or after the question.
    fn proceed(&mut self, has_paused: bool) {
        self.run.has_paused |= has_paused;
        // These checks precede the first observation.
        if !has_paused
            || self
                .check_at(Moment::AfterPause, &Observation::default())
                .is_continue()
        {
            self.observe(Scope::Nodes);
        }
    }

    fn handle_action(&mut self, action: Action, next: Next) {
        match next {
            Next::Continue => self.handle_success(action),
            Next::Reorder(batches) => {
                self.record(Event::Reordered { batches });
                self.handle_success(action);
            }
            Next::Stopped(down_ms) => {
                let until = Timestamp(self.now.0.saturating_sub(down_ms));
                self.record(Event::Served { until });
                self.handle_success(action);
            }
            Next::Retry(failure) => self.handle_failure(failure, true),
            Next::Fail(failure) => self.handle_failure(failure, false),
            // A step can also be a check.
            Next::Restore(_) | Next::Resync(_) | Next::Pause | Next::Halt(..) => self.handle_check(next),
        }
    }

    fn handle_success(&mut self, action: Action) {
        self.record(Event::Succeeded);
        match action {
            Action::Stop(nodes) => {
                for node in nodes {
                    self.done.stopped.insert(node);
                    self.done.started.remove(&node);
                    self.done.stalls.note_stop(node);
                }
            }
            Action::Start(launches) => {
                for launch in launches {
                    self.done.started.insert(launch.node);
                    self.watch.starts.remove(&launch.node);
                    self.done.running_at.remove(&launch.node);
                    self.done.pids.remove(&launch.node);
                    self.passed.note_start(launch.node);
                }
            }
            Action::Cluster(Operation::CheckTransactions(_)) => {
                self.passed.insert(CheckKind::Transactions, &[])
            }
            Action::Run(Task::Prepare, _) => self.done.has_prepared = true,
            Action::Run(Task::CheckPrepared | Task::CheckKraft, _) => self.run.has_checked_brokers = true,
            Action::Run(Task::Join, nodes) => self.done.intact.extend(nodes),
            Action::Run(..) | Action::Cluster(_) | Action::Restore(_) => {}
        }
        if matches!(self.history.step(), Some(Step::Run(..) | Step::Cluster(_))) {
            self.finish_step();
        }
        self.note_progress();
        match self.history.step() {
            None if self.history.goal() != Goal::RollBack => self.exit(),
            _ => self.observe(Scope::Nodes),
        }
    }

    fn handle_lookup(&mut self, reports: ProcessReports) {
        for (node, report) in reports {
            self.done.pids.entry(node).or_default().extend(report.pid);
            self.done
                .running_at
                .insert(node, report.is_running.then_some(self.now));
        }
        self.observe(Scope::Nodes);
    }

    fn handle_failure(&mut self, failure: Failure, may_be_transient: bool) {
        self.record(Event::Failed {
            problem: failure.to_string(),
        });
        if may_be_transient && self.history.step().is_some_and(|step| step.row().is_retried) {
            self.sleep(Wait::new(failure.to_string()), RETRY_INTERVAL);
        } else {
            self.fail(failure);
        }
    }

    fn finish_step(&mut self) {
        if let Some(step) = self.history.step() {
            self.finish(Event::Finished { step });
        }
    }

    fn finish(&mut self, event: Event) {
        let index = self.history.procedure().next;
        self.record(event);
        // A repair returns to the step that it has interrupted.
        if self.history.procedure().next != index {
            self.passed.expire(&[Validity::NextStep]);
        }
        let since = self.step_since.take().unwrap_or(self.now);
        let elapsed_ms = self.now.0.saturating_sub(since.0);
        self.report(Progress::Finished { elapsed_ms });
        self.forget_step();
        self.note_progress();
    }

    /// Drops the state that belongs to the current step.
    fn forget_step(&mut self) {
        self.done = Done::default();
        self.passed.expire(&[Validity::NextStart]);
    }

    fn note_progress(&mut self) {
        self.progress_at = self.now;
        self.reason = None;
    }

    fn observe(&mut self, mut scope: Scope) {
        if !self.has_begun && !self.manifest.removed_brokers.is_empty() {
            // A failure recommends the reassignment if they still have replicas.
            scope = Scope::Partitions;
        }
        self.pending = Pending::Observe(scope);
        self.effects.push(Effect::Observe(scope));
    }

    fn record(&mut self, event: Event) {
        let entry = Entry {
            time: self.now,
            event,
        };
        self.history.apply(&self.manifest, &entry);
        if !self.run.is_dry {
            self.effects.push(Effect::Record(entry));
        }
    }

    fn report(&mut self, progress: Progress) {
        self.effects.push(Effect::Report(progress));
    }

    fn fail(&mut self, problem: Failure) {
        let step = self
            .history
            .step()
            .map(|step| self.history.title(step, &self.manifest));
        self.effects.push(Effect::Exit(Ending::Failed {
            step: step.unwrap_or_else(|| "Check the state of the cluster".to_owned()),
            problem,
            can_roll_back: !self.history.is_past_rollback() && !self.run.reverses_start,
            remedies: self.remedies.clone(),
        }));
    }

    fn exit(&mut self) {
        let downtime_ms = self.history.attempt.downtime_ms;
        self.effects.push(Effect::Exit(match self.history.goal() {
            _ if self.run.is_dry => Ending::Checked,
            Goal::Migrate => Ending::Migrated { downtime_ms },
            Goal::RollBack => Ending::RolledBack,
            Goal::Revert(release) => Ending::Reverted { release },
            Goal::UndoRevert => Ending::RevertUndone,
        }));
    }
}

fn check_goal(manifest: &Manifest, history: &History, goal: Goal) -> Result<(), Rejection> {
    match goal {
        Goal::Revert(release) => return history.check_revert(Some(release)),
        Goal::UndoRevert => return history.check_revert(None),
        Goal::Migrate | Goal::RollBack => history.revert_rejection().map_or(Ok(()), Err)?,
    }
    let attempt = &history.attempt;
    match (history.goal(), goal, &attempt.invalidated_by) {
        (_, Goal::RollBack, _) if attempt.is_past_rollback && !attempt.is_start_in_doubt => {
            return Err(Rejection::PastRollback);
        }
        (_, Goal::RollBack, _) => return Ok(()),
        (Goal::RollBack, _, _) if history.step().is_some() => return Err(Rejection::RollbackInProgress),
        (Goal::Migrate, _, Some(brokers)) => {
            return Err(Rejection::CaptureInvalid(stale_capture(
                brokers,
                attempt.is_past_rollback,
            )));
        }
        _ => {}
    }
    let has_lost_replica = manifest.needs_start_order(false);
    let has_combined_nodes = manifest.controllers().any(|node| node.broker.is_some());
    match manifest.method {
        Method::Offline if has_lost_replica => Err(Rejection::Unsupported(
            "it accepts replica-in-sync-missing, but a broker that has lost a replica must not start before other \
             leaders are elected; migrate manually, as docs/guides/troubleshooting.md describes",
        )),
        Method::Online if has_combined_nodes => Err(Rejection::Unsupported(
            "an online migration requires controllers that are not brokers",
        )),
        _ => Ok(()),
    }
}
