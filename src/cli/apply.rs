//! `kraft-bridge apply`, and the options that `finalize PLAN`, `rollback PLAN` and `revert` share with it.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::sequencer::{self, Ending, Goal, Sequencer};
use serde::Serialize;

use super::Outcome;
use super::plan_args::PlanArgs;
use super::verify::duration;
use crate::apply::{self, ApplyOptions, ExecutorOptions, quoted};
use crate::journal;
use crate::output::{Diagnostic, Output, Terminal};

/// Migrate the cluster as a plan describes.
///
/// Stops, prepares, starts and verifies the nodes in a safe order, and asks for confirmation at the last point of
/// rollback. Any other answer than `yes` pauses the migration there. After a pause, a failure or a crash, run the
/// command again to resume, or run `rollback PLAN`.
///
/// The executor defaults to that of the last run. Without one, the command prints each node to stop or start, and
/// waits until you have done so.
///
/// Exit status: 0 if the migration is complete, 1 if it is paused or a step failed, 2 if it could not start.
#[derive(Debug, Args)]
pub(crate) struct Apply {
    #[command(flatten)]
    plan: PlanArgs,
    /// Pass the last point of rollback without asking.
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    executor: ExecutorArgs,
}

/// Arguments that specify who performs the node actions of a plan.
#[derive(Debug, Args)]
#[command(next_help_heading = "Node actions of a plan")]
pub(super) struct ExecutorArgs {
    /// Run `SCRIPT stop|start NODE_ID` to control the nodes, with KRAFT_BRIDGE_HOST, KRAFT_BRIDGE_CONFIG and
    /// KRAFT_BRIDGE_PROGRAM (kafka-old, kafka-bridge, kafka-new, kraft-bridge, or kafka-revert with
    /// KRAFT_BRIDGE_RELEASE) in the environment.
    #[arg(long, value_name = "SCRIPT")]
    hook: Option<PathBuf>,
    /// Run `SCRIPT NODE_ID COMMAND...` for steps on data directories; it must run the command on the node's host,
    /// with the same stdin and stdout. Default: run them on this host.
    #[arg(long, value_name = "SCRIPT")]
    node_hook: Option<PathBuf>,
    /// Control the nodes with the built-in Ansible role and this inventory.
    #[arg(long, value_name = "INVENTORY", conflicts_with_all = ["hook", "node_hook"])]
    ansible: Option<PathBuf>,
    /// Stop and start the nodes by hand, although the last run had --hook or --ansible.
    #[arg(long, conflicts_with_all = ["hook", "ansible"])]
    manual: bool,
    /// Maximum wait for a node or its replicas at each step. There is no limit without --hook or --ansible.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "30m")]
    timeout: Duration,
    /// Maximum run time of a script, a playbook or a step on data directories.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10m")]
    hook_timeout: Duration,
}

/// The dry run of `finalize PLAN`, `rollback PLAN` or `revert`.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Preview<T> {
    /// The steps that `--apply` would run.
    steps: Vec<String>,
    /// The reason why they cannot run; `None` if they can.
    problem: Option<String>,
    /// The result of the checks.
    #[serde(skip_serializing_if = "Option::is_none")]
    checks: Option<T>,
    #[serde(skip)]
    command: String,
}

impl Apply {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        self.executor
            .resume(&self.plan.load()?, Goal::Migrate, self.yes, out)
    }
}

impl ExecutorArgs {
    /// Fails if an executor was specified, because only a plan has node actions.
    pub(super) fn reject_for_quorum(&self) -> anyhow::Result<()> {
        anyhow::ensure!(
            !self.is_given(),
            "--hook, --node-hook, --ansible and --manual require a plan, not a quorum"
        );
        Ok(())
    }

    fn is_given(&self) -> bool {
        self.manual || self.given() != ExecutorOptions::default()
    }

    /// Continues a plan with the given executor, or else with that of its last run.
    ///
    /// # Errors
    ///
    /// Fails like `apply`.
    pub(super) fn resume(
        &self,
        plan: &Plan,
        goal: Goal,
        is_confirmed: bool,
        out: &mut Output,
    ) -> anyhow::Result<Outcome> {
        let ending = apply::run(plan, goal, &self.or_last_used(plan, is_confirmed)?, out)?;
        Ok(Outcome::from_success(!matches!(
            ending,
            Ending::Paused | Ending::Failed { .. }
        )))
    }

    /// Returns the options of a run with the given executor, or else with that of the plan's last run.
    ///
    /// # Errors
    ///
    /// Fails if a file of the executor is missing.
    pub(super) fn or_last_used(&self, plan: &Plan, is_confirmed: bool) -> anyhow::Result<ApplyOptions> {
        let executor = if self.is_given() {
            self.given()
        } else {
            ExecutorOptions::last_used(plan)?
        };
        Ok(ApplyOptions {
            executor: executor.resolve()?,
            is_confirmed,
            timeout: self.timeout,
            hook_timeout: self.hook_timeout,
        })
    }

    /// Returns the given options as they are written on a command line, each with a leading space.
    pub(super) fn arguments(&self) -> String {
        self.given().arguments() + if self.manual { " --manual" } else { "" }
    }

    fn given(&self) -> ExecutorOptions {
        ExecutorOptions {
            hook: self.hook.clone(),
            node_hook: self.node_hook.clone(),
            ansible: self.ansible.clone(),
        }
    }
}

impl<T: Serialize + fmt::Display> Preview<T> {
    /// Lists the steps from the plan's journal to `goal`.
    ///
    /// # Errors
    ///
    /// Fails if the journal cannot be read.
    pub(super) fn new(plan: &Plan, goal: Goal) -> anyhow::Result<Preview<T>> {
        let options = sequencer::Options { timeout: None };
        let steps = match Sequencer::new(&plan.manifest, &journal::read(plan)?, goal, options) {
            Ok(sequencer) => sequencer.remaining(),
            Err(rejection) => return Ok(Preview::blocked(rejection.to_string())),
        };
        let path = quoted(&plan.path);
        let command = match goal {
            Goal::Migrate => format!("kraft-bridge finalize {path} --apply"),
            Goal::RollBack => format!("kraft-bridge rollback {path} --apply"),
            Goal::Revert(release) => format!("kraft-bridge revert {path} --to {release} --apply"),
            Goal::UndoRevert => format!("kraft-bridge revert {path} --undo"),
        };
        Ok(Preview {
            steps,
            problem: None,
            checks: None,
            command,
        })
    }

    /// Creates a preview that has only a problem.
    pub(super) fn blocked(problem: String) -> Preview<T> {
        Preview {
            steps: Vec::new(),
            problem: Some(problem),
            checks: None,
            command: String::new(),
        }
    }

    /// Returns true if there are steps, and nothing is known to block them.
    pub(super) fn is_pending(&self) -> bool {
        self.problem.is_none() && !self.steps.is_empty()
    }

    /// Adds options to the next command, because a dry run does not save them.
    pub(super) fn with_arguments(mut self, arguments: &str) -> Preview<T> {
        self.command += arguments;
        self
    }

    /// Adds the result of checks.
    pub(super) fn checked(self, checks: Option<T>, problem: Option<String>) -> Preview<T> {
        Preview {
            checks,
            problem,
            ..self
        }
    }

    /// Prints the preview and returns the command's outcome.
    ///
    /// # Errors
    ///
    /// Fails if stdout cannot be written.
    pub(super) fn print(&self, out: &mut Output) -> anyhow::Result<Outcome> {
        out.print(self)?;
        Ok(Outcome::from_success(self.problem.is_none()))
    }
}

impl<T: fmt::Display> fmt::Display for Preview<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(checks) = &self.checks {
            writeln!(f, "{checks}")?;
        }
        for (number, step) in (1..).zip(&self.steps) {
            writeln!(f, "{number:3}. {}", Terminal::stdout().wrap(step, 5, 5))?;
        }
        if !self.steps.is_empty() {
            writeln!(f)?;
        }
        match &self.problem {
            Some(problem) => {
                let mut lines = problem.lines();
                Diagnostic::error(lines.next().unwrap_or_default())
                    .lines("", lines)
                    .fmt(f)
            }
            None if self.steps.is_empty() => Diagnostic::ok("there is nothing to do").fmt(f),
            None => Diagnostic::ok("these steps can run; nothing was changed")
                .line("next", format!("`{}`", self.command))
                .fmt(f),
        }
    }
}
