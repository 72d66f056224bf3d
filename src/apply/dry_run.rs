//! A dry run: the real run up to its first change, on a temporary copy of the plan.
//!
//! The checks write exports, reports and generated files. Only their logs remain in the plan.

use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding, count_blockers};
use kraft_bridge_files::atomic_file::{self, FileError, list_names};
use kraft_bridge_observe::journal::Journal;
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::sequencer::{Ending, Goal, Pace};
use kraft_bridge_site::ExecutorOptions;
use kraft_bridge_terminal::Output;
use serde::Serialize;

use super::{ApplyOptions, Driver, RevertChanges, files, plain_text, remedy};

/// The timeout of a task in [`first_checks`], which can include the download of an image.
const TIMEOUT: Duration = Duration::from_mins(10);

/// The result of a dry run.
#[derive(Default, Serialize)]
pub(super) struct DryRun {
    /// The reason why `--apply` would stop; `None` if there is none.
    pub(super) problem: Option<String>,
    /// The commands that can resolve the problem.
    pub(super) next: Vec<String>,
    /// The steps that `--apply` would run.
    pub(super) steps: Vec<String>,
    /// The findings that the confirmation would show, and the blockers.
    pub(super) findings: Vec<Finding>,
    /// The consequences of the stops.
    pub(super) warnings: Vec<String>,
    /// The changes of a revert, if its checks ran.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) revert: Option<RevertChanges>,
}

/// Runs the checks and evaluates the gates of `goal`. Changes neither the cluster nor the plan.
///
/// # Errors
///
/// Fails if the plan is locked or cannot be copied, or if the run could not start.
pub(super) fn dry_run(
    plan: &Plan,
    goal: Goal,
    options: &ApplyOptions,
    out: &mut Output,
) -> anyhow::Result<DryRun> {
    let _lock = Journal::open(plan)?;
    let result = on_copy(plan, goal, options, false, out)?;
    out.report_unmatched(&options.newly_accepted, &result.findings);
    Ok(result)
}

/// Runs the checks that precede the first change of a migration, and returns their findings. The plan must stop and
/// start its nodes itself, must have passed `preflight`, and must be new or locked. Leaves nothing on the hosts.
pub(crate) fn first_checks(plan: &Plan) -> Vec<Finding> {
    let options = ApplyOptions {
        executor: ExecutorOptions::default(),
        is_confirmed: false,
        timeout: TIMEOUT,
        hook_timeout: TIMEOUT,
        pace: Pace::default(),
        watch: Duration::ZERO,
        newly_accepted: Vec::new(),
    };
    let result = on_copy(plan, Goal::Migrate, &options, true, &mut Output::new(false));
    let (mut findings, problem, next) = match result {
        Ok(result) => (result.findings, result.problem, result.next),
        Err(error) => (Vec::new(), Some(plain_text(&error)), Vec::new()),
    };
    if let Some(problem) = problem.filter(|_| count_blockers(&findings) == 0) {
        let mut finding = Code::ApplyWouldStop.at("apply", problem.lines().map(str::trim).join(": "));
        // A refresh alone does not help if, for example, the plan replaces one that was lost during an outage.
        if !next.is_empty() {
            finding.fix = next.join("; ").into();
        }
        findings.push(finding);
    }
    findings
}

fn on_copy(
    plan: &Plan,
    goal: Goal,
    options: &ApplyOptions,
    is_for_plan: bool,
    out: &mut Output,
) -> anyhow::Result<DryRun> {
    let copy = copy_plan(plan).context("cannot copy the plan for the dry run")?;
    // Messages name the files that the operator can edit.
    let (from, to) = (copy.path.to_string_lossy(), plan.path.to_string_lossy());
    let restore = |text: &str| text.replace(&*from, &to);
    let result = drive(&copy, plan, goal, options, is_for_plan, out);
    fs::remove_dir_all(&copy.path).map_err(FileError::at(&copy.path, "remove"))?;
    let mut result = result.map_err(|error| anyhow::Error::msg(restore(&plain_text(&error))))?;
    for finding in &mut result.findings {
        finding.replace_path(&from, &to);
    }
    for text in result.problem.iter_mut().chain(&mut result.warnings) {
        *text = restore(text);
    }
    result.findings.sort();
    result.findings.dedup();
    Ok(result)
}

fn drive(
    copy: &Plan,
    plan: &Plan,
    goal: Goal,
    options: &ApplyOptions,
    is_for_plan: bool,
    out: &mut Output,
) -> anyhow::Result<DryRun> {
    let (mut driver, sequencer) = Driver::new(copy, goal, options, out)?;
    (driver.is_dry_run, driver.is_for_plan) = (true, is_for_plan);
    let mut sequencer = sequencer.dry_run();
    let problem = match driver.drive(goal, &mut sequencer) {
        Ok(Ending::Failed { step, problem, .. }) => {
            Some(format!("the run would stop at this step: {step}\n{problem}"))
        }
        Ok(_) => None,
        Err(error) => Some(plain_text(&error)),
    };
    let problem = problem.map(|problem| keep_report(copy, problem)).transpose()?;
    Ok(DryRun {
        next: remedy::describe_all(&driver.remedies(&sequencer), plan, goal, options),
        steps: sequencer.planned(),
        findings: driver.console.findings.take_all().concat(),
        problem: problem.or(driver
            .console
            .findings
            .take_failure()
            .as_ref()
            .map(ToString::to_string)),
        revert: driver.revert.and_then(|revert| revert.changes(plan)),
        warnings: driver.console.warnings,
    })
}

/// Moves the parity report to the logs if `problem` refers to it, and returns the problem with the new path.
fn keep_report(copy: &Plan, problem: String) -> anyhow::Result<String> {
    let (report, kept) = (files::report(copy), files::logs(copy).join("dry-run-report.html"));
    let changed = problem.replace(&*report.to_string_lossy(), &kept.to_string_lossy());
    if changed != problem {
        atomic_file::rename(&report, &kept)?;
    }
    Ok(changed)
}

/// Copies a plan into its own private directory, replacing the copy of a dry run that was killed.
fn copy_plan(plan: &Plan) -> Result<Plan, FileError> {
    let (path, logs) = (plan.state().join("dry-run"), files::logs(plan));
    plan.create_state()?;
    copy_directory(&plan.path, &path, &[&path, &logs])?;
    let copy = Plan { path, ..plan.clone() };
    let linked = fs::create_dir_all(&logs).and_then(|()| symlink(&logs, files::logs(&copy)));
    linked.map_err(FileError::at(&logs, "link to"))?;
    Ok(copy)
}

/// Copies a directory with the modification times of its files, which show the order of edits.
fn copy_directory(from: &Path, to: &Path, skipped: &[&Path]) -> Result<(), FileError> {
    files::recreate(to)?;
    for name in list_names(from).map_err(FileError::at(from, "list"))? {
        let (from, to) = (from.join(&name), to.join(&name));
        if from.is_file() {
            let copied = fs::copy(&from, &to)
                .and_then(|_| File::open(&to)?.set_modified(from.metadata()?.modified()?));
            copied.map_err(FileError::at(&from, "copy"))?;
        } else if from.is_dir() && !skipped.contains(&from.as_path()) {
            copy_directory(&from, &to, skipped)?;
        }
    }
    Ok(())
}
