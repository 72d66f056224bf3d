//! The steps of one goal, and the progress through them.

use super::Goal;
use super::step::Step;

#[derive(Clone, Debug)]
pub(super) struct Procedure {
    pub(super) goal: Goal,
    pub(super) steps: Vec<Step>,
    /// The index of the first unfinished step.
    pub(super) next: usize,
    /// The index at which a resumed run continues: only checks lie between it and `next`.
    resume_at: usize,
}

impl Procedure {
    pub(super) fn new(goal: Goal, steps: Vec<Step>) -> Procedure {
        Procedure {
            goal,
            steps,
            next: 0,
            resume_at: 0,
        }
    }

    /// Returns the first unfinished step; `None` if the goal is reached.
    pub(super) fn step(&self) -> Option<Step> {
        self.steps.get(self.next).copied()
    }

    pub(super) fn is_at_confirmation(&self) -> bool {
        let mut checks = self.steps[self.resume_at..]
            .iter()
            .take_while(|step| step.is_check());
        checks.any(|step| *step == Step::Confirm)
    }

    /// Returns to the first check since the last change.
    pub(super) fn resume(&mut self) {
        self.next = self.resume_at;
    }

    /// Continues at the first step that matches, in this run and in later ones.
    pub(super) fn move_to(&mut self, matches: impl Fn(&Step) -> bool) {
        if let Some(index) = self.steps.iter().position(matches) {
            self.next = index;
            self.enter();
        }
    }

    /// Notes that the current step has begun, so that the checks before it no longer apply.
    pub(super) fn enter(&mut self) {
        self.resume_at = self.next;
    }

    pub(super) fn finish(&mut self, step: Step) {
        self.next += 1;
        if !step.is_check() {
            self.resume_at = self.next;
        }
    }
}
