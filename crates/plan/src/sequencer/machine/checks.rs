//! Begins the checks that the [schedule](crate::sequencer::schedule) has for a moment.

use std::mem;
use std::ops::ControlFlow;

use kraft_bridge_protocol::NodeId;

use super::{Pending, Sequencer};
use crate::sequencer::gates::Gate;
use crate::sequencer::journal::Event;
use crate::sequencer::schedule::{CheckKind, Moment, Point, Validity, next_check};
use crate::sequencer::situation::Decision;
use crate::sequencer::{Action, Effect, Ending, Next, Observation, Scope};

impl Sequencer {
    /// Breaks if a check has begun at a moment that does not depend on a decision.
    pub(super) fn check_at(&mut self, moment: Moment, observation: &Observation) -> ControlFlow<()> {
        if moment == Moment::BetweenRestarts
            && let Some(checkpoint) = self.situation(observation).checkpoint()
        {
            self.passed.note_checkpoint(checkpoint);
        }
        self.begin_next_check(&[moment], observation, None)
    }

    /// Breaks if a check has begun that must pass before `decision` is applied. Also evaluates the gates of later
    /// steps, before the run commits itself to them.
    pub(super) fn check_before(
        &mut self,
        decision: &Decision,
        observation: &Observation,
    ) -> Gate<ControlFlow<()>> {
        let situation = self.situation(observation);
        let mut warnings = Vec::new();
        match decision {
            Decision::Execute(action, _) if situation.begins_online_migration(action) => {
                situation.have_enough_replicas()?;
            }
            Decision::Confirm(_) => warnings = situation.later_gates()?,
            _ => {}
        }
        let moments = Moment::before(decision);
        if self
            .begin_next_check(moments, observation, Some(decision))
            .is_break()
        {
            return Ok(ControlFlow::Break(()));
        }
        if self.run.is_dry && moments.contains(&Moment::BeforeChange) {
            // The dry run ends here.
            let situation = self.situation(observation);
            situation.are_hosts_reachable()?;
            warnings = situation.later_gates()?;
        }
        self.warn(warnings);
        Ok(ControlFlow::Continue(()))
    }

    /// Continues after a check.
    pub(super) fn handle_check(&mut self, next: Next) {
        match next {
            // Only the steps that precede an outage's starts can change their order.
            Next::Continue | Next::Reorder(_) | Next::Stopped(_) => {
                self.run.reverses_start = false;
                self.note_progress();
                self.observe(Scope::Nodes);
            }
            Next::Restore(restoration) => self.execute(Action::Restore(restoration)),
            Next::Retry(failure) | Next::Fail(failure) => self.fail(failure),
            Next::Resync(failure) => self.handle_divergence(failure),
            Next::Pause => self.effects.push(Effect::Exit(Ending::Paused)),
            Next::Halt(brokers, harm) => self.halt(brokers, harm),
        }
    }

    /// Continues after the action that a check has requested.
    pub(super) fn handle_restoration(&mut self, next: Next) {
        if let Some(failure) = next.failure() {
            return self.handle_failure(failure.clone(), false);
        }
        self.record(Event::Restored);
        // A recording that has found an unchecked restart continues only now, so that it sees the restored state.
        self.passed.remove(CheckKind::RecordReplicas);
        self.handle_check(Next::Continue);
    }

    /// Returns true if the retention of a broker was checked since its start.
    pub(super) fn has_checked_retention(&self, broker: NodeId) -> bool {
        self.passed
            .contains(CheckKind::Retention, Some(broker), Validity::NextStart)
    }

    fn begin_next_check(
        &mut self,
        moments: &[Moment],
        observation: &Observation,
        decision: Option<&Decision>,
    ) -> ControlFlow<()> {
        let mut passed = mem::take(&mut self.passed);
        let point = Point {
            situation: self.situation(observation),
            decision,
            run: self.run,
        };
        let check = next_check(moments, &point, &mut passed);
        self.passed = passed;
        let Some(check) = check else {
            return ControlFlow::Continue(());
        };
        if let (Some(step), [Moment::BetweenRestarts]) = (self.history.step(), moments) {
            // The run can pause at this moment, so only a check begins the step, to which its findings belong.
            self.announce(step);
        }
        self.pending = Pending::Check;
        self.begin_check(Effect::Check(check));
        ControlFlow::Break(())
    }
}
