//! The moments at which checks run, and the events that end the validity of their results.

use crate::sequencer::Action;
use crate::sequencer::journal::Event;
use crate::sequencer::situation::Decision;

/// A point in a run at which checks can be due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sequencer) enum Moment {
    /// A run continues an earlier one, or the operator has answered a question.
    AfterPause,
    /// A run has recorded nothing yet.
    Beginning,
    /// A step is about to make its next decision.
    BeforeStep,
    /// The next action changes nothing.
    BeforeCheckStep,
    /// The next action changes something. It can also be a stop or a start.
    BeforeChange,
    BeforeStop,
    BeforeStart,
    /// Brokers have started, and may not have caught up.
    Serving,
    /// Nodes are about to be recorded as ready.
    InSync,
    /// The run may pause, or wait for its interval, next.
    BetweenRestarts,
    /// The gates of a step have opened, and it is about to finish.
    AfterWait,
    BeforeQuestion,
}

/// The event until which the result of a check is valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(
    clippy::enum_variant_names,
    reason = "the schedule lists the variants without their type"
)]
pub(in crate::sequencer) enum Validity {
    /// An action, a wait or a question.
    NextAction,
    /// The start of the node, or the end of the step.
    NextStart,
    /// The end of a restart, or of the interval after it.
    NextRestart,
    /// The first restart of another rolling restart.
    NextRoll,
    /// The end of the step, unless that is a repair.
    NextStep,
    /// A time in which producers can start: the interval between two restarts, or a question that is not answered at once.
    NextPause,
    NextQuestion,
    /// A change of the remaining steps, or a confirmation that comes too late.
    NextReplan,
}

impl Moment {
    /// Returns the moments between a decision and its effect.
    pub(in crate::sequencer) fn before(decision: &Decision) -> &'static [Moment] {
        match decision {
            Decision::Execute(action, _) if action.is_check() => &[Moment::BeforeCheckStep],
            Decision::Execute(Action::Stop(_), _) => &[Moment::BeforeChange, Moment::BeforeStop],
            Decision::Execute(Action::Start(_), _) => &[Moment::BeforeChange, Moment::BeforeStart],
            Decision::Execute(..) => &[Moment::BeforeChange],
            Decision::Confirm(_) => &[Moment::BeforeQuestion],
            Decision::Record(Event::Ready { .. }) => &[Moment::InSync],
            Decision::Finish => &[Moment::AfterWait],
            Decision::Record(_) | Decision::Fail(_) => &[],
        }
    }
}
