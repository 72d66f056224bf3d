//! The steps of one goal, and the progress through them.
//!
//! A journal can span several builds, whose steps differ. Each run is replayed with the steps that it recorded.
//! The progress carries over to another list by the changes alone, because checks can be repeated.

use super::step::Step;
use super::{Goal, hand_over};

#[derive(Clone, Debug)]
pub(super) struct Procedure {
    pub(super) goal: Goal,
    /// The steps of the last run.
    pub(super) steps: Vec<Step>,
    /// The steps that this build has for the goal.
    own_steps: Vec<Step>,
    /// The index of the first unfinished step.
    pub(super) next: usize,
    /// The index at which a resumed run continues: only checks lie between it and `next`.
    resume_at: usize,
    /// True if the step at `resume_at` is a change that has begun.
    is_changing: bool,
    /// True if changes were discovered after the steps were chosen. Only those of a rollback depend on that.
    pub(super) is_outdated: bool,
}

impl Procedure {
    pub(super) fn new(goal: Goal, steps: Vec<Step>) -> Procedure {
        Procedure {
            goal,
            own_steps: steps.clone(),
            steps,
            next: 0,
            resume_at: 0,
            is_changing: false,
            is_outdated: false,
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

    /// Returns to the first check since the last change, in the `recorded` steps of a run, or else in this
    /// build's. The previous steps remain if the new ones do not begin with the changes that were made.
    pub(super) fn resume(&mut self, recorded: Option<&[Step]>) {
        self.fit_hand_over(recorded);
        let steps = recorded.unwrap_or(&self.own_steps);
        if steps != self.steps
            && let Some(index) = self.resume_point_in(steps)
        {
            (self.steps, self.resume_at) = (steps.to_vec(), index);
        }
        self.next = self.resume_at;
    }

    /// Adds the hand-over to a migration that is complete without it, or drops an unfinished one, as the `recorded`
    /// steps or else this build's require.
    pub(super) fn fit_hand_over(&mut self, recorded: Option<&[Step]>) {
        let steps = recorded.unwrap_or(&self.own_steps);
        let start = |steps: &[Step]| steps.iter().position(|step| *step == hand_over::CHECK);
        self.next = match (start(&self.steps), start(steps)) {
            (None, Some(start)) if self.step().is_none() => start,
            (_, None) if self.is_at_hand_over() => steps.len(),
            (Some(start), None) if start < self.resume_at && self.step().is_some() => {
                return self.abandon_hand_over(start);
            }
            _ => return,
        };
        self.steps = steps.to_vec();
        self.enter();
    }

    /// Repeats the restarts of the hand-over at `start`, which now return the nodes to the direct start.
    fn abandon_hand_over(&mut self, start: usize) {
        // A broker that has failed must not wait for the controllers.
        if matches!(self.step(), Some(Step::RestartBrokers(_))) {
            self.steps.swap(start + 2, self.next);
        }
        // Without its check, it does not count as a hand-over.
        self.steps.remove(start);
        self.next = start + 1;
        self.enter();
    }

    pub(super) fn is_at_hand_over(&self) -> bool {
        self.steps.get(self.resume_at) == Some(&hand_over::CHECK)
    }

    pub(super) fn has_confirmed_hand_over(&self) -> bool {
        self.finished().contains(&Step::ConfirmHandOver)
    }

    pub(super) fn finished(&self) -> &[Step] {
        &self.steps[..self.next]
    }

    fn resume_point_in(&self, steps: &[Step]) -> Option<usize> {
        let begun = &self.steps[..self.resume_at + usize::from(self.is_changing)];
        let mut changes = (1..).zip(steps).filter(|(_, step)| !step.is_check());
        let mut end: usize = 0;
        for change in begun.iter().filter(|step| !step.is_check()) {
            (end, _) = changes.next().filter(|(_, step)| step.is_like(*change))?;
        }
        if self.is_changing {
            return Some(end - 1);
        }
        if begun.last().is_some_and(|step| step.is_check()) {
            // `move_to` has passed checks that must not run again, such as a revert's final export.
            let first = self.steps.get(self.resume_at)?;
            let mut checks = steps[end..].iter().take_while(|step| step.is_check());
            end += checks.position(|step| step == first)?;
        }
        Some(end)
    }

    /// Continues at the first step that matches, in this run and in later ones.
    pub(super) fn move_to(&mut self, matches: impl Fn(&Step) -> bool) {
        if let Some(index) = self.steps.iter().position(matches) {
            self.next = index;
            self.enter();
        }
    }

    /// Continues after `last`, unless a later change has begun.
    pub(super) fn skip_through(&mut self, last: Step) {
        if let Some(index) = self
            .steps
            .iter()
            .position(|step| step.is_like(last))
            .filter(|index| *index >= self.resume_at)
        {
            self.next = index + 1;
            self.enter();
        }
    }

    /// Notes that the current step has begun, so that the checks before it no longer apply.
    pub(super) fn enter(&mut self) {
        self.is_changing = self.step().is_some_and(|step| !step.is_check());
        self.resume_at = self.next;
    }

    pub(super) fn finish(&mut self, step: Step) {
        self.next += 1;
        if !step.is_check() || self.step() == Some(hand_over::CHECK) {
            (self.resume_at, self.is_changing) = (self.next, false);
        }
    }
}
