//! The I/O around the sequencer: performs its effects on a live cluster.
//!
//! ```text
//!              ┌─ Record ──▶ journal
//! Sequencer ───┼─ Observe ─▶ observer ─────────────────▶ ZooKeeper, controllers, brokers
//!     ▲        ├─ Execute ─▶ operations ───────────────▶ ZooKeeper, controllers
//!     │        │             site ─────────────────────▶ services, `run-task`
//!     │        ├─ Check ───▶ checks ───────────────────▶ guards
//!     └─ Input ┴─ Report, Confirm ─▶ console
//! ```

mod apache;
mod checks;
mod clients;
mod console;
mod direct_writes;
mod dry_run;
mod edits;
mod files;
mod findings;
mod interrupt;
mod operations;
mod parts;
mod preview;
mod printer;
mod programs;
pub(crate) mod readiness;
mod record;
mod remedy;
mod replacements;
mod revert;
mod stop;
mod summary;
mod tasks;
mod validation;
pub(crate) mod verification;
mod watch;

use std::fs;
use std::time::Duration;

use anyhow::{Context, anyhow};
use kraft_bridge_diagnostics::{Acceptance, Code, Finding, accept, count_blockers};
use kraft_bridge_files::atomic_file::{self, FileError};
use kraft_bridge_guard::activity::Recording;
use kraft_bridge_guard::{Memory, Store, activity, data, restore};
use kraft_bridge_network::clock::{Clock, pause, wall};
use kraft_bridge_observe::cluster::{Observer, missing_entry};
use kraft_bridge_observe::journal::{Journal, open_for_append};
use kraft_bridge_plan::sequencer::{
    self, Action, Check, Effect, Ending, Extent, Failure, Goal, Input, Launch, Next, Operation, Pace,
    Position, Progress, Remedy, RevertOperation, Sequencer,
};
use kraft_bridge_plan::{Method, Node, Plan, Stage};
use kraft_bridge_protocol::text::short_list;
use kraft_bridge_protocol::{NodeId, Timestamp};
use kraft_bridge_site::process::Supervisor;
use kraft_bridge_site::{Deliverables, ExecutorOptions, Service, Site, ZookeeperUsers};
use kraft_bridge_terminal::{Output, plain_text};

use self::console::Console;
pub(crate) use self::dry_run::first_checks;
use self::findings::Findings;
use self::parts::CaptureParts;
pub(crate) use self::preview::Preview;
use self::printer::Printer;
use self::record::Recorder;
pub(crate) use self::remedy::pace_arguments;
use self::revert::{Revert, RevertChanges};
use self::summary::Summary;
use self::validation::Validations;
use self::watch::Watcher;

/// The build of this program. A node rejects the requests of another one.
pub(crate) const BUILD: &str = env!("KRAFT_BRIDGE_BUILD_ID");

/// Options of [`run`].
#[derive(Clone, Debug)]
pub(crate) struct ApplyOptions {
    /// The executor of node actions.
    pub(crate) executor: ExecutorOptions,
    /// True to pass the last point of rollback, or to begin the outage of a revert, without asking.
    pub(crate) is_confirmed: bool,
    /// The timeout of each gate. There is no limit if the operator stops and starts the nodes.
    pub(crate) timeout: Duration,
    /// The timeout of a hook or task.
    pub(crate) hook_timeout: Duration,
    /// The limits of this run.
    pub(crate) pace: Pace,
    /// The shortest time for which the activity of the clients is recorded.
    pub(crate) watch: Duration,
    /// The values of `--accept` in this command, which the plan already includes.
    pub(crate) newly_accepted: Vec<Acceptance>,
}

struct Driver<'a> {
    plan: &'a Plan,
    goal: Goal,
    options: &'a ApplyOptions,
    journal: Journal,
    observer: Observer,
    site: Box<dyn Site + 'a>,
    console: Console,
    /// `None` unless the goal is a revert or its undo.
    revert: Option<Revert<'a>>,
    /// A dry run prints no progress.
    is_dry_run: bool,
    /// True in the dry run with which `plan` ends. The plan was just checked, and nothing is installed.
    is_for_plan: bool,
    guards: Memory,
    capture: CaptureParts,
    validations: Validations,
    /// The last check or action, if it failed.
    failed: Option<FailedAttempt>,
    watcher: Watcher,
    /// The result of the last check for other ZooKeeper sessions; `None` if it has not run.
    sessions: Option<Code>,
}

/// A failure that the sequencer may retry, and the state that then replaces the attempt's findings.
struct FailedAttempt {
    failure: Failure,
    /// The cause, if it is an error of the command and not of a step.
    error: Option<anyhow::Error>,
    before: Findings,
}

/// Takes the cluster from where the plan's journal left it to `goal`, and prints the progress and the ending.
/// Returns true if it has reached the goal, and the data check has not failed.
///
/// # Errors
///
/// Fails if the plan is locked, if its journal does not allow the goal or cannot be written, or if edited files
/// have blockers. A step that fails is not an error.
pub(crate) fn run(plan: &Plan, goal: Goal, options: &ApplyOptions, out: &mut Output) -> anyhow::Result<bool> {
    let (mut driver, mut sequencer) = Driver::new(plan, goal, options, out)?;
    options.executor.save(plan)?;
    if goal == Goal::Migrate {
        driver.console.findings.skip_earlier();
    }
    if sequencer.plans(Operation::CheckActivity) {
        let is_rolling_back = goal == Goal::RollBack && plan.manifest.method == Method::Online;
        let recording = if is_rolling_back || (goal == Goal::Migrate && sequencer.continues_first_restarts())
        {
            Some(Recording::Continued)
        } else {
            sequencer
                .plans(Operation::RecordActivity)
                .then_some(Recording::New)
        };
        driver.with_context(|context| activity::begin(context, recording))?;
    }
    let (own_plan, own_options) = (plan.clone(), options.clone());
    let recorder = Recorder::begin(plan, goal);
    interrupt::install(
        !driver.site.capabilities().controls_nodes,
        plan.view.route.clone(),
        move || {
            let findings = Findings::load(&files::findings(&own_plan, goal));
            let report = findings.and_then(|findings| recorder.end(&own_plan, &Ending::Paused, &findings));
            match Summary::new(&Ending::Paused, &own_plan, goal, &own_options, report) {
                Ok(summary) => summary.to_string(),
                Err(error) => plain_text(&error),
            }
        },
    )?;
    let ending = driver.drive(goal, &mut sequencer);
    let finished = ending.and_then(|ending| driver.finish(ending));
    let (deliverables, mut ending) = finished.map_err(|error| {
        driver.console.print_new_findings();
        recorder.abort(plan, &error, &driver.console.findings);
        driver.explain(error)
    })?;
    if let Ending::Failed { remedies, .. } = &mut ending {
        *remedies = driver.remedies(&sequencer);
    }
    let other_files = match &ending {
        Ending::Migrated { .. } | Ending::Reverted { .. } if driver.site.capabilities().keeps_files => {
            driver.nodes_with_other_files()?
        }
        _ => Vec::new(),
    };
    let report = recorder.end(plan, &ending, &driver.console.findings);
    driver.console.print_new_findings();
    out.report_unmatched(&options.newly_accepted, &driver.console.findings.seen());
    let mut summary = Summary::new(&ending, plan, goal, options, report)?;
    summary.add_findings(&driver.console.findings.seen());
    summary.sessions = driver.sessions;
    summary.other_files = other_files;
    summary.deliverables = deliverables;
    summary.has_stopped_clients = driver.guards.has_stopped_clients;
    driver.console.printer.print(&summary);
    Ok(summary.is_success())
}

fn in_revert<'r, 'a>(revert: &'r mut Option<Revert<'a>>) -> anyhow::Result<&'r mut Revert<'a>> {
    revert.as_mut().context("internal error: the run is not a revert")
}

impl<'a> Driver<'a> {
    /// Locks the plan, and returns the driver with the sequencer that continues its journal.
    fn new(
        plan: &'a Plan,
        goal: Goal,
        options: &'a ApplyOptions,
        out: &mut Output,
    ) -> anyhow::Result<(Driver<'a>, Sequencer)> {
        let mut journal = Journal::open(plan)?;
        if let Some(entry) = missing_entry(plan, journal.entries())? {
            open_for_append(&plan.started())?;
            journal.append(entry)?;
        }
        let instruct = console::instructor(out.clone());
        let site = options.executor.site(plan, options.hook_timeout, instruct)?;
        let timeout = site.capabilities().controls_nodes.then_some(options.timeout);
        let sequencer = Sequencer::new(
            &plan.manifest,
            journal.entries(),
            goal,
            sequencer::Options {
                timeout,
                is_confirmed: options.is_confirmed,
            },
        )?
        .with_pace(options.pace.clone())?;
        let release = match goal {
            Goal::Revert(release) => Some(release),
            _ => sequencer::position(&plan.manifest, journal.entries())?
                .revert
                .map(|state| state.release),
        };
        let logs = files::logs(plan);
        fs::create_dir_all(&logs).map_err(FileError::at(&logs, "create"))?;
        let revert = release
            .map(|release| Revert::new(plan, journal.entries(), release))
            .transpose()?;
        let printer = Printer::new(
            plan,
            out,
            !site.capabilities().controls_nodes || !site.capabilities().runs_remote_tasks,
        )?;
        let driver = Driver {
            plan,
            goal,
            options,
            guards: Memory::default(),
            capture: CaptureParts::default(),
            validations: Validations::default(),
            failed: None,
            watcher: Watcher::default(),
            sessions: None,
            journal,
            observer: Observer::for_stage(plan, revert.as_ref().map_or(Stage::Original, Revert::stage))?
                .awaiting_parity(),
            site,
            console: Console {
                printer,
                warnings: Vec::new(),
                findings: Findings::load(&files::findings(plan, goal))?,
            },
            revert,
            is_dry_run: false,
            is_for_plan: false,
        };
        Ok((driver, sequencer))
    }

    /// Returns the remedies for the state of the cluster, and for the blockers.
    fn remedies(&self, sequencer: &Sequencer) -> Vec<Remedy> {
        let mut remedies = self.console.findings.remedies.clone();
        remedies.extend(sequencer.remedies());
        // The controllers' hosts have just run that check, so they are not lost.
        let blockers = self.console.findings.step_blockers();
        if blockers
            .iter()
            .any(|blocker| blocker.code == Code::AddressUnusable)
        {
            remedies.retain(|remedy| !matches!(remedy, Remedy::MoveController(_)));
        }
        Vec::from_iter(remedies.into_iter().filter_map(|it| self.site.remedy(it)))
    }

    /// Adds the step to an error that ends the run, and the nodes that the run leaves down.
    fn explain(&self, error: anyhow::Error) -> anyhow::Error {
        let error = match self.console.findings.step() {
            "" => error,
            step => error.context(format!("stopped at this step: {step}")),
        };
        // The journal in memory is intact, even if the plan's disk has failed.
        let position = self.position().ok();
        match position
            .and_then(|position| summary::abandoned_nodes(self.plan, self.goal, self.options, &position))
        {
            Some(advice) => anyhow!("{}\n{advice}", plain_text(&error)),
            None => error,
        }
    }

    fn wait_for_orphans(&mut self) -> anyhow::Result<()> {
        let supervisor = Supervisor::new(&self.plan.state(), self.options.hook_timeout);
        let orphans = supervisor.orphans()?;
        if !orphans.is_empty() {
            self.report(Progress::Waiting(format!(
                "hooks of an earlier run have not exited: {}",
                short_list(orphans)
            )));
        }
        supervisor.wait_for_orphans()
    }

    fn drive(&mut self, goal: Goal, sequencer: &mut Sequencer) -> anyhow::Result<Ending> {
        if goal == Goal::RollBack && self.position()?.goal != goal {
            // The stored findings belong to an earlier rollback.
            self.console.findings.begin_step(1, "");
        }
        self.wait_for_orphans()?;
        self.restore_definitions()?;
        if matches!(goal, Goal::Revert(_)) {
            self.restore_zookeeper()?;
        }
        self.warn_about_downgrade()?;
        self.record_adopted_data(sequencer)?;
        // A step of the system clock must not expire a gate.
        let (start, clock) = (wall(), Clock::start());
        let (mut input, mut is_halting) = (Some(Input::Begin), false);
        loop {
            let next = input
                .take()
                .expect("the last effect of a step exits or has an input");
            let now = Timestamp(start.0.saturating_add(clock.elapsed().as_millis().try_into()?));
            interrupt::forward(sequencer);
            is_halting |= matches!(next, Input::Executed(Next::Halt(..)));
            for effect in sequencer.step(now, next) {
                match effect {
                    Effect::Record(entry) => match self.journal.append(entry) {
                        // The stop of a broker that is about to delete data is more important than its record.
                        Err(error) if is_halting => self.warn(Some(plain_text(&error))),
                        result => result?,
                    },
                    Effect::Report(progress) => self.report(progress),
                    Effect::Observe(scope) => {
                        let mut seen = self.observer.observe(scope);
                        seen.add_states(self.site.states(scope));
                        seen.processes = self.watch(&sequencer.watched())?;
                        self.report_direct_writes(&seen);
                        input = Some(Input::Observed(seen));
                    }
                    Effect::FindProcesses(nodes) => {
                        let found = self.find_processes(nodes);
                        input = Some(Input::Found(found.map_err(|error| plain_text(&error))));
                    }
                    Effect::CompareFollowers(followers) => {
                        let result =
                            data::checker(self.plan).and_then(|checker| checker.find_caught_up(&followers));
                        input = Some(Input::Compared(result.map_err(|error| plain_text(&error))));
                    }
                    Effect::Execute(action) => input = Some(self.attempt(|driver| driver.execute(action))),
                    Effect::Check(check) => {
                        let _span = tracing::debug_span!("check", ?check).entered();
                        let clock = Clock::start();
                        input = Some(self.attempt(|driver| driver.check(check)));
                        tracing::debug!(elapsed = ?clock.elapsed(), "Finished the check");
                    }
                    Effect::Confirm(question) => {
                        let answer = self.console.confirm(question, self.options.is_confirmed)?;
                        input = Some(Input::Answered(answer));
                    }
                    Effect::Sleep(duration) => {
                        pause(duration);
                        input = Some(Input::Elapsed);
                    }
                    Effect::Exit(ending) => {
                        return self.failed.take().and_then(|it| it.error).map_or(Ok(ending), Err);
                    }
                }
            }
        }
    }

    /// Runs a check or an action.
    fn attempt(&mut self, run: impl FnOnce(&mut Self) -> anyhow::Result<Next>) -> Input {
        self.discard_failure();
        let before = self.console.findings.clone();
        let (next, error) = match run(self) {
            Ok(next) => (next, None),
            Err(error) => (Next::Fail(failure(&error)), Some(error)),
        };
        self.failed = next.failure().cloned().map(|failure| FailedAttempt {
            failure,
            error,
            before,
        });
        Input::Executed(next)
    }

    /// Drops the findings of a failed attempt, because the run continues.
    fn discard_failure(&mut self) {
        if let Some(failed) = self.failed.take() {
            self.console.findings = failed.before;
        }
    }

    fn restore_definitions(&mut self) -> anyhow::Result<()> {
        self.site.restore(self.is_dry_run).map(|it| self.warn(it))
    }

    /// Lets the site write the final definitions if the run has reached its goal. The run fails instead if a node would
    /// not survive a restart.
    fn finish(&mut self, ending: Ending) -> anyhow::Result<(Option<Deliverables>, Ending)> {
        let uses_zookeeper = match ending {
            Ending::Migrated { .. } => false,
            // A revert can also begin before the last step of the migration.
            Ending::RevertUndone
                if self
                    .position()
                    .map(|it| it.next.is_none() || it.is_at_hand_over)? =>
            {
                false
            }
            Ending::RolledBack | Ending::Reverted { .. } => true,
            _ => return Ok((None, ending)),
        };
        self.restore_definitions()?;
        // The operator may have followed the fix since an earlier step has reported it.
        self.console.findings.forget(&[Code::OldReleaseNeeded]);
        self.check_next_starts(|node| !uses_zookeeper || node.broker.is_some())?;
        if let Some(problem) = self.console.findings.take_failure() {
            let failed = Ending::Failed {
                step: "Check what the next start of each node would run".to_owned(),
                problem,
                can_roll_back: false,
                remedies: Vec::new(),
            };
            return Ok((None, failed));
        }
        let users = if uses_zookeeper {
            ZookeeperUsers::Kafka
        } else {
            self.check_sessions(matches!(ending, Ending::Migrated { .. }))?
        };
        let deliverables = self.site.finish(users)?;
        if let Some(changes) = deliverables.as_ref().and_then(|files| files.hosts.as_ref()) {
            atomic_file::replace(&files::changed_paths(self.plan), changes.to_string().as_bytes())?;
        }
        let findings = deliverables.iter().flat_map(|it| it.findings.clone());
        self.console.findings.replace("definitions", findings);
        Ok((deliverables, ending))
    }

    /// Notes `findings` with the plan's accepted codes applied. Returns true if no blocker remains.
    fn note(&mut self, mut findings: Vec<Finding>) -> bool {
        accept(&mut findings, &self.plan.manifest.accepted);
        self.console.note(&findings);
        count_blockers(&findings) == 0
    }

    fn execute(&mut self, action: Action) -> anyhow::Result<Next> {
        if !action.is_check() {
            open_for_append(&self.plan.started())?;
        }
        let continued = |result: anyhow::Result<()>| result.map(|()| Next::Continue);
        let result = match action {
            Action::Stop(nodes) => self.stop(&nodes),
            Action::Start(launches) => continued(self.start(&launches)),
            Action::Run(task, nodes) => continued(self.run_task(task, nodes)),
            Action::Cluster(Operation::CheckTransactions(point)) => return self.order_starts(point),
            Action::Cluster(Operation::CheckActivity) => return self.check(Check::Activity(Extent::Final)),
            Action::Cluster(operation) => continued(self.operate(operation)),
            Action::Restore(restoration) => {
                continued(restore(self.plan, &restoration).map(|found| self.console.note(&found)))
            }
        };
        Ok(match self.conclude(result)? {
            Next::Retry(failure) if !self.console.findings.remedies.is_empty() => Next::Fail(failure),
            other => other,
        })
    }

    fn start(&mut self, launches: &[Launch]) -> anyhow::Result<()> {
        self.keep_started_files(launches)?;
        self.set_revert_markers(launches)?;
        self.with_context(|context| {
            activity::note_starts(context);
            Ok(())
        })?;
        self.console.printer.note_start();
        self.start_watched(launches)
    }

    fn operate_in_revert(&mut self, operation: RevertOperation) -> anyhow::Result<()> {
        if operation == RevertOperation::Verify {
            let directory = Store::new(self.plan).revert_data();
            self.with_context(|context| data::list_segments(context, &directory))?;
        }
        let revert = in_revert(&mut self.revert)?;
        revert.operate(operation, &mut self.console)?;
        if operation == RevertOperation::Apply {
            // An observer that has seen the phase `finalized` takes it for permanent.
            self.observer = Observer::for_stage(self.plan, revert.stage())?;
        }
        Ok(())
    }

    fn prepare_to_control(&mut self) -> anyhow::Result<()> {
        self.restore_definitions()?;
        self.console.print_new_findings();
        Ok(())
    }

    fn services(&self, launches: &[Launch]) -> anyhow::Result<Vec<Service<'a>>> {
        let hands_over = self.plan.manifest.hands_over() && self.position()?.has_confirmed_hand_over;
        let service = |launch: &Launch| {
            let node = self.node(launch.node)?;
            Ok(Service {
                node,
                program: launch.program,
                stage: launch.stage,
                hands_over,
                config: self.plan.config(node, launch.stage),
            })
        };
        launches.iter().map(service).collect()
    }

    fn position(&self) -> anyhow::Result<Position> {
        Ok(sequencer::position(&self.plan.manifest, self.journal.entries())?)
    }

    /// Returns false for a dedicated controller that `plan` cannot check, because that would create its volume or pod.
    fn exists(&self, id: NodeId) -> bool {
        !(self.is_for_plan && self.site.capabilities().creates_controllers) || self.broker_ids().contains(&id)
    }

    fn broker_ids(&self) -> Vec<NodeId> {
        self.plan.manifest.brokers().map(|node| node.id).collect()
    }

    fn nodes(&self, ids: impl IntoIterator<Item = NodeId>) -> anyhow::Result<Vec<&'a Node>> {
        ids.into_iter().map(|id| self.node(id)).collect()
    }

    fn node(&self, id: NodeId) -> anyhow::Result<&'a Node> {
        self.plan
            .manifest
            .node(id)
            .with_context(|| format!("the plan has no node {id}"))
    }

    fn warn(&mut self, warning: Option<String>) {
        if let Some(text) = warning {
            self.report(Progress::Warning(text));
        }
    }

    fn report(&mut self, progress: Progress) {
        if let Progress::Started { number, title, .. } = &progress {
            self.discard_failure();
            self.console.findings.begin_step(*number, title);
        }
        if let (Progress::Waiting(reason), Some(failed), false) = (&progress, &self.failed, self.is_dry_run)
            && *reason == failed.failure.to_string()
        {
            let blockers = self.console.findings.step_blockers();
            self.console.print_findings(blockers);
        }
        if let Progress::Warning(text) = &progress {
            if self.console.warnings.contains(text) {
                return;
            }
            self.console.warnings.push(text.clone());
        }
        if !self.is_dry_run {
            if matches!(progress, Progress::Finished { .. }) {
                self.discard_failure();
                self.console.print_new_findings();
            }
            self.console.printer.report(progress);
        }
    }
}

fn failure(error: &anyhow::Error) -> Failure {
    Failure::Other(plain_text(error))
}
