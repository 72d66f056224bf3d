//! The output of `finalize PLAN`, `rollback PLAN` and `revert` without `--apply`.

use std::fmt;

use kraft_bridge_plan::Plan;
use kraft_bridge_plan::sequencer::{Goal, Options, Sequencer};
use serde::Serialize;

use super::Outcome;
use super::apply::ExecutorArgs;
use super::plan_args::AcceptArgs;
use crate::apply::{DryRun, dry_run, quoted};
use crate::journal;
use crate::output::{Diagnostic, FindingsText, Output, Terminal};
use crate::workflows::rollback::RehearsedChanges;

/// The remaining steps of a goal, and the result of their dry run.
#[derive(Default, Serialize)]
pub(super) struct Preview {
    /// The steps that `--apply` would run.
    steps: Vec<String>,
    #[serde(flatten)]
    pub(super) result: DryRun,
    /// The rehearsal of an online rollback.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) rehearsal: Option<RehearsedChanges>,
    /// The command that runs the steps. It repeats the options, because a dry run does not save them.
    #[serde(skip)]
    command: String,
}

impl Preview {
    /// Performs the dry run from the plan's journal to `goal`.
    ///
    /// # Errors
    ///
    /// Fails if the run could not start.
    pub(super) fn new(
        plan: &Plan,
        goal: Goal,
        accept: &AcceptArgs,
        executor: &ExecutorArgs,
        out: &mut Output,
    ) -> anyhow::Result<Preview> {
        let steps = match Sequencer::new(&plan.manifest, &journal::read(plan)?, goal, Options::default()) {
            Ok(sequencer) => sequencer.remaining(),
            Err(rejection) => return Ok(Preview::blocked(rejection.to_string())),
        };
        if steps.is_empty() {
            return Ok(Preview::default());
        }
        let path = quoted(&plan.path);
        let command = match goal {
            Goal::Migrate => format!("finalize {path} --apply"),
            Goal::RollBack => format!("rollback {path} --apply"),
            Goal::Revert(release) => format!("revert {path} --to {release} --apply"),
            Goal::UndoRevert => format!("revert {path} --undo"),
        };
        Ok(Preview {
            steps,
            result: dry_run(plan, goal, &executor.or_last_used(plan, false)?, out)?,
            rehearsal: None,
            command: format!(
                "kraft-bridge {command}{}{}",
                accept.arguments(),
                executor.arguments()
            ),
        })
    }

    /// Creates a preview that has only a problem.
    pub(super) fn blocked(problem: String) -> Preview {
        let mut preview = Preview::default();
        preview.result.problem = Some(problem);
        preview
    }

    /// Returns true if there are steps, and nothing is known to block them.
    pub(super) fn is_pending(&self) -> bool {
        self.result.problem.is_none() && !self.steps.is_empty()
    }

    /// Prints the preview and returns the command's outcome.
    ///
    /// # Errors
    ///
    /// Fails if stdout cannot be written.
    pub(super) fn print(&self, out: &mut Output) -> anyhow::Result<Outcome> {
        out.print(self)?;
        Ok(Outcome::from_success(self.result.problem.is_none()))
    }

    fn conclusion(&self) -> Diagnostic {
        if let Some(problem) = &self.result.problem {
            let mut lines = problem.lines();
            return Diagnostic::error(lines.next().unwrap_or_default()).lines("", lines);
        }
        if self.steps.is_empty() {
            return Diagnostic::ok("there is nothing to do");
        }
        let verdict = if self
            .result
            .findings
            .iter()
            .any(|finding| finding.code.info().is_inconclusive)
        {
            Diagnostic::warning("no check failed, but review what was not checked; nothing was changed")
        } else {
            Diagnostic::ok("these steps can run; nothing was changed")
        };
        verdict.line("next", format!("`{}`", self.command))
    }
}

impl fmt::Display for Preview {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        FindingsText::for_run(&self.result.findings).fmt(f)?;
        for warning in &self.result.warnings {
            writeln!(f, "{}", Diagnostic::warning(warning))?;
        }
        if let Some(changes) = &self.result.revert {
            writeln!(f, "{changes}")?;
        }
        if let Some(changes) = &self.rehearsal {
            writeln!(f, "{changes}")?;
        }
        for (number, step) in (1..).zip(&self.steps) {
            writeln!(f, "{number:3}. {}", Terminal::stdout().wrap(step, 5, 5))?;
        }
        if !self.steps.is_empty() {
            writeln!(f)?;
        }
        self.conclusion().fmt(f)
    }
}
