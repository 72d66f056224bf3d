//! The progress of `apply` according to the journal, and the command that continues it.

use kraft_bridge_plan::sequencer::{Goal, Position, RevertState};
use kraft_bridge_protocol::text::Escaped;
use kraft_bridge_terminal::{Diagnostic, Terminal};
use serde::Serialize;

/// The progress of a plan's migration, rollback or revert.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Progress {
    #[serde(serialize_with = "goal_name")]
    goal: Goal,
    #[serde(skip_serializing_if = "Option::is_none")]
    revert: Option<RevertState>,
    finished_steps: usize,
    total_steps: usize,
    /// `None` if the goal is reached.
    next_step: Option<String>,
    is_at_confirmation: bool,
    is_past_rollback: bool,
    /// `None` if the revert is complete, or if the migration is and all nodes run.
    next_command: Option<String>,
    /// The failure or the blockers with which the last run ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_problem: Option<String>,
}

impl Progress {
    /// `plan` is the plan directory, quoted for a shell, and `executor` has the options of its last `apply`.
    pub(super) fn new(position: Position, plan: &str, executor: &str) -> Progress {
        let next_command = match (position.goal, &position.next) {
            (Goal::Migrate, None) if position.down.is_empty() => None,
            (Goal::Revert(_), None) => None,
            (Goal::Revert(_), Some(_)) => Some(format!("kraft-bridge revert {plan} --apply")),
            (Goal::UndoRevert, _) => Some(format!("kraft-bridge revert {plan} --undo")),
            (Goal::RollBack, Some(_)) => Some(format!("kraft-bridge rollback {plan} --apply")),
            (Goal::Migrate, _) | (Goal::RollBack, None) => {
                Some(format!("kraft-bridge apply {plan}{executor}"))
            }
        };
        Progress {
            goal: position.goal,
            revert: position.revert,
            finished_steps: position.finished,
            total_steps: position.total,
            next_step: position.next,
            is_at_confirmation: position.is_at_confirmation,
            is_past_rollback: position.is_past_rollback,
            next_command,
            last_problem: None,
        }
    }

    /// Adds the problem of the last run. The journal does not show a rollback that failed before its first change.
    pub(super) fn set_failed_run(&mut self, goal: Goal, problem: String, plan: &str) {
        self.last_problem = Some(problem);
        if goal == Goal::RollBack && !self.is_past_rollback {
            self.next_command = Some(format!("kraft-bridge rollback {plan} --apply"));
        }
    }

    pub(super) fn render(&self, terminal: Terminal) -> String {
        let goal = self.goal.noun();
        let (finished, total) = (self.finished_steps, self.total_steps);
        let headline = match &self.next_step {
            None => format!("the {goal} is complete"),
            Some(_) if self.is_at_confirmation => "the migration is at the last point of rollback".to_owned(),
            Some(step) => format!("{finished} of {total} steps of the {goal} are done; next step: {step}"),
        };
        let purpose = match self.next_step {
            Some(_) => "unless it is already running",
            None if self.goal == Goal::Migrate => "to start the nodes that are down",
            None => "for another attempt",
        };
        let next = self
            .next_command
            .iter()
            .map(|command| format!("run `{command}` {purpose}"));
        Diagnostic::ok(headline)
            .title("journal")
            .lines("last run", self.last_problem.as_deref().map(Escaped))
            .lines("next", next)
            .render(terminal)
    }
}

/// Serializes a goal without its release, so that it is always a string.
fn goal_name<S: serde::Serializer>(goal: &Goal, serializer: S) -> Result<S::Ok, S::Error> {
    match goal {
        Goal::Revert(_) => serializer.serialize_str("revert"),
        goal => goal.serialize(serializer),
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_plan::sequencer::position;

    use super::super::cluster::tests::manifest;
    use super::*;

    #[test]
    fn blocked_rollback_is_the_next_command() {
        let mut progress = Progress::new(position(&manifest(), &[]).unwrap(), "p", "");
        progress.set_failed_run(Goal::RollBack, "blocked".to_owned(), "p");
        assert_eq!(progress.next_command.unwrap(), "kraft-bridge rollback p --apply");
    }

    #[test]
    fn next_command_follows_the_goal() {
        let command = |goal, next: Option<&str>| {
            let position = Position {
                finished: 1,
                total: 2,
                next: next.map(str::to_owned),
                goal,
                is_at_confirmation: false,
                is_past_rollback: false,
                is_finalize_in_doubt: false,
                is_start_in_doubt: false,
                is_at_hand_over: false,
                has_confirmed_hand_over: false,
                handed_over: Vec::new(),
                running: [].into(),
                unchecked: Vec::new(),
                stopped: Vec::new(),
                down: Vec::new(),
                revert: None,
            };
            Progress::new(position, "p", " --hook h")
                .next_command
                .unwrap_or_default()
        };
        assert_eq!(
            command(Goal::Migrate, Some("step")),
            "kraft-bridge apply p --hook h"
        );
        assert_eq!(command(Goal::Migrate, None), "");
        assert_eq!(
            command(Goal::RollBack, Some("step")),
            "kraft-bridge rollback p --apply"
        );
        let revert = Goal::Revert("2.8".parse().unwrap());
        assert_eq!(command(revert, Some("step")), "kraft-bridge revert p --apply");
        assert_eq!(command(revert, None), "");
        assert_eq!(
            command(Goal::UndoRevert, Some("step")),
            "kraft-bridge revert p --undo"
        );
        assert_eq!(command(Goal::RollBack, None), "kraft-bridge apply p --hook h");
    }
}
