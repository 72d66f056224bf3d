//! The preconditions of actions that no observation shows. They are checked before the action is journaled.

use super::situation::Situation;
use super::step::Group;
use super::{Action, Check, Goal, Operation, Task};
use crate::{Method, Stage};

/// The events of this run that decide whether a precondition has to be checked.
#[derive(Clone, Debug, Default)]
pub(super) struct Preconditions {
    /// True if the cluster can have been unobserved for a while: between two runs, or during the question.
    pub(super) has_paused: bool,
    /// True once [`Task::CheckPrepared`] has passed.
    pub(super) has_checked_brokers: bool,
    /// The precondition that was checked since the last action or wait.
    pub(super) recent: Option<Check>,
}

impl Situation<'_> {
    /// Returns the check that must pass immediately before `action`.
    pub(super) fn precondition(&self, action: &Action, run: &Preconditions) -> Option<Check> {
        match action {
            Action::Start(_) if matches!(self.history.goal(), Goal::Revert(_)) => Some(Check::RevertConfigs),
            _ if self.manifest.method == Method::Online || self.history.is_repairing() => None,
            Action::Cluster(Operation::VerifyMetadata) | Action::Run(Task::CheckPrepared, _) => {
                (run.has_paused && !self.history.is_past_rollback()).then_some(Check::Capture)
            }
            // The journal may be older than the cluster, and the controllers' logs would be set aside.
            Action::Run(Task::Undo, _) => Some(Check::Unstarted),
            Action::Start(launches) if !run.has_checked_brokers => {
                let mut brokers = Group::Brokers.ids(self.manifest);
                brokers.retain(|&id| {
                    launches
                        .iter()
                        .any(|it| it.node == id && it.stage == Stage::Final)
                });
                (!brokers.is_empty()).then_some(Check::Prepared(brokers))
            }
            _ => None,
        }
    }
}
