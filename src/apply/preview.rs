//! The result of `finalize PLAN`, `rollback PLAN` and `revert` without `--apply`.

use std::fmt;

use kraft_bridge_observe::cluster::current_journal;
use kraft_bridge_plan::sequencer::{Goal, Options, Sequencer};
use kraft_bridge_plan::{Plan, quoted};
use kraft_bridge_terminal::{Diagnostic, FindingsText, Output, Terminal};
use serde::Serialize;

use super::ApplyOptions;
use super::dry_run::{DryRun, dry_run};
use crate::workflows::rollback::{RehearsedChanges, rehearse_plan};

/// The remaining steps of a goal, and the result of their dry run.
#[derive(Default, Serialize)]
pub(crate) struct Preview {
    #[serde(flatten)]
    result: DryRun,
    /// The rehearsal of an online rollback.
    #[serde(skip_serializing_if = "Option::is_none")]
    rehearsal: Option<RehearsedChanges>,
    /// The command that runs the steps. It repeats the options, because a dry run does not save them.
    #[serde(skip)]
    command: String,
}

impl Preview {
    /// Performs the dry run from the plan's journal to `goal`. `options` is called only if a run is needed.
    /// `arguments` are the options as they were written on the command line.
    ///
    /// # Errors
    ///
    /// Fails if the run could not start.
    pub(crate) fn new(
        plan: &Plan,
        goal: Goal,
        options: impl FnOnce() -> anyhow::Result<ApplyOptions>,
        arguments: &str,
        out: &mut Output,
    ) -> anyhow::Result<Preview> {
        if let Err(rejection) =
            Sequencer::new(&plan.manifest, &current_journal(plan)?, goal, Options::default())
        {
            return Ok(Preview::blocked(rejection.to_string()));
        }
        let command = match goal {
            Goal::Migrate => format!("kraft-bridge finalize {} --apply{arguments}", quoted(&plan.path)),
            _ => plan.command(goal) + arguments,
        };
        let mut result = dry_run(plan, goal, &options()?, out)?;
        let mut rehearsal = None;
        if goal == Goal::RollBack && result.problem.is_none() {
            rehearsal = rehearse_plan(plan)?;
            result.problem = rehearsal.as_ref().and_then(RehearsedChanges::problem);
            if result.problem.is_some() {
                let next = format!("if a broker is down, `{command}` starts it first");
                result.next.push(next);
            }
        }
        Ok(Preview {
            result,
            rehearsal,
            command,
        })
    }

    /// Creates a preview that has only a problem.
    pub(crate) fn blocked(problem: String) -> Preview {
        let mut preview = Preview::default();
        preview.result.problem = Some(problem);
        preview
    }

    /// Returns true if nothing is known to block the steps.
    pub(crate) fn is_clear(&self) -> bool {
        self.result.problem.is_none()
    }

    fn conclusion(&self) -> Diagnostic {
        if let Some(problem) = &self.result.problem {
            let mut lines = problem.lines();
            return Diagnostic::error(lines.next().unwrap_or_default())
                .lines("", lines)
                .lines("next", &self.result.next);
        }
        if self.result.steps.is_empty() {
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
        for (number, step) in (1..).zip(&self.result.steps) {
            writeln!(f, "{number:3}. {}", Terminal::stdout().wrap(step, 5, 5))?;
        }
        if !self.result.steps.is_empty() {
            writeln!(f)?;
        }
        self.conclusion().fmt(f)
    }
}
