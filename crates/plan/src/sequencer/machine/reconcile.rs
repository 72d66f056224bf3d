//! Compares each observation with the journal before the run decides anything.

use std::collections::BTreeSet;
use std::mem;
use std::ops::ControlFlow;

use kraft_bridge_protocol::NodeId;

use super::Sequencer;
use crate::sequencer::drift::Drift;
use crate::sequencer::gates::{Gate, named};
use crate::sequencer::journal::Event;
use crate::sequencer::mismatch::{Mismatch, stale_capture};
use crate::sequencer::schedule::{Moment, Validity};
use crate::sequencer::step::Step;
use crate::sequencer::{Failure, Goal, Observation, Progress, Remedy};

/// The state that keeps a run from repairing the same damage forever.
#[derive(Debug, Default)]
pub(super) struct Reconciled {
    /// True once the run has executed a change.
    pub(super) has_acted: bool,
    has_suspected: bool,
    /// The nodes that were found with another setup than they were started with.
    changed: BTreeSet<NodeId>,
}

impl Sequencer {
    /// Begins the run, and records what has changed without it. Breaks if the run ends or needs an input.
    pub(super) fn reconcile(&mut self, observation: &Observation) -> Gate<ControlFlow<()>> {
        self.remedies = self.situation(observation).remedies(&self.remedies);
        if !self.has_begun && self.was_interrupted {
            self.situation(observation).has_settled(self.began_at)?;
        }
        if self.check_at(Moment::Beginning, observation).is_break() {
            return Ok(ControlFlow::Break(()));
        }
        if let Some(mismatch) = self.situation(observation).mismatch() {
            self.reject(mismatch);
            return Ok(ControlFlow::Break(()));
        }
        if !self.has_begun {
            self.situation(observation).can_begin()?;
            self.begin();
        }
        if self.history.revert.is_none()
            && !self.situation(observation).is_restarting()
            && let Err(mismatch) = self.record_changes(observation)
        {
            self.reject(mismatch);
            return Ok(ControlFlow::Break(()));
        }
        Ok(ControlFlow::Continue(()))
    }

    fn record_changes(&mut self, observation: &Observation) -> Result<(), Mismatch> {
        self.record_launches(observation)?;
        self.watch_controllers(observation)?;
        let is_rollback = self.history.goal() == Goal::RollBack;
        if is_rollback
            && !mem::replace(&mut self.reconciled.has_suspected, true)
            && let Some(event) = self.situation(observation).suspected_changes()
        {
            self.replan(event);
        }
        if is_rollback && self.history.procedure().is_outdated {
            let steps = self.history.rollback_steps(&self.manifest);
            self.replan(Event::Replanned { steps });
        }
        let steps = self.situation(observation).repairs(!self.reconciled.has_acted);
        if steps.is_empty() || self.history.is_repairing() {
            return Ok(());
        }
        let title = steps[0].title(&self.manifest);
        let damage = self.situation(observation).damage();
        // The checks that a dry run is for cannot pass before these repairs.
        if self.run.is_dry
            && (self.history.procedure().is_at_confirmation() || matches!(steps[0], Step::Resume(_)))
        {
            let problem =
                format!("{damage}, so this step must run first: {title}. The command below does that");
            let remedy = if is_rollback {
                Remedy::RollBack
            } else {
                Remedy::Apply
            };
            return Err(Mismatch::Other(problem, Some(remedy)));
        }
        self.report(Progress::Warning(damage));
        self.replan(Event::Repairing { steps });
        Ok(())
    }

    /// Records the launches of the nodes that were restarted without the plan.
    fn record_launches(&mut self, observation: &Observation) -> Result<(), Mismatch> {
        let drift = Drift {
            manifest: &self.manifest,
            history: &self.history,
            observation,
        };
        let running = drift.launches();
        let mut repeated = Vec::from_iter(running.iter().map(|launch| launch.node));
        repeated.retain(|&node| !self.reconciled.changed.insert(node));
        if !repeated.is_empty() {
            let problem = format!(
                "{} again ran with another file or release than this plan started it with; pause your configuration \
                 management, and check that the executor uses the plan's file and program",
                named("node", &repeated)
            );
            return Err(Mismatch::Other(problem, None));
        }
        if !running.is_empty() {
            self.replan(Event::Changed { running });
        }
        Ok(())
    }

    /// Records an event that can change the next step.
    fn replan(&mut self, event: Event) {
        self.record(event);
        self.planned = self.history.remaining();
        self.step_since = None;
        self.forget_step();
        self.passed.expire(&[Validity::NextStep, Validity::NextReplan]);
        self.note_progress();
    }

    fn reject(&mut self, mismatch: Mismatch) {
        let (problem, remedy) = match mismatch {
            Mismatch::StaleCapture(brokers) => {
                let is_past_rollback = self.history.attempt.is_past_rollback;
                let problem = stale_capture(&brokers, is_past_rollback);
                self.record(Event::CaptureInvalidated { brokers });
                (problem, (!is_past_rollback).then_some(Remedy::RollBack))
            }
            Mismatch::PastRollback(problem) => {
                self.history.attempt.is_past_rollback = true;
                (problem, Some(Remedy::Apply))
            }
            Mismatch::Other(problem, remedy) => (problem, remedy),
        };
        self.remedies.extend(remedy);
        self.fail(Failure::Other(problem));
    }
}
