//! Chooses the checks that must pass between a decision and its effect.

use std::mem;

use super::Sequencer;
use crate::activity::Extent;
use crate::sequencer::gates::Gate;
use crate::sequencer::journal::Event;
use crate::sequencer::situation::Decision;
use crate::sequencer::{Action, Check, Observation};

impl Sequencer {
    /// Returns the next check that must pass before a decision is applied.
    pub(super) fn due_check(
        &mut self,
        observation: &Observation,
        decision: &Decision,
    ) -> Gate<Option<Check>> {
        match decision {
            Decision::Execute(action, _) if action.is_check() => {
                Ok(self.due_precondition(observation, action))
            }
            Decision::Execute(action, _) => {
                if self.situation(observation).begins_online_migration(action) {
                    self.situation(observation).have_enough_replicas()?;
                }
                if let Some(point) = self.situation(observation).exposes_transactions(action)
                    && mem::take(&mut self.are_transactions_stale)
                {
                    return Ok(Some(Check::Transactions(point)));
                }
                let comparison = self.due_comparison(observation, Some(action));
                let check = comparison.or_else(|| self.due_precondition(observation, action));
                let check = check.or_else(|| self.due_replica_record(observation, action));
                if check.is_none() && self.is_dry_run {
                    self.situation(observation).are_hosts_reachable()?;
                    self.warn(self.situation(observation).later_gates()?);
                }
                Ok(check)
            }
            Decision::Confirm(_) => {
                let warnings = self.situation(observation).later_gates()?;
                let comparison = self.due_comparison(observation, None);
                if comparison.is_none() {
                    self.warn(warnings);
                }
                Ok(comparison)
            }
            Decision::Record(Event::Ready { nodes }) => {
                let comparison = self.due_start_comparison(observation, nodes);
                Ok(comparison.or_else(|| self.due_replica_check(nodes)))
            }
            Decision::Finish => Ok(self.due_outage_check()),
            _ => Ok(None),
        }
    }

    /// Returns the check of the clients once after each restart that requires it, and again after the interval.
    pub(super) fn due_activity_check(&mut self, observation: &Observation) -> Option<Check> {
        let situation = self.situation(observation);
        let (setup, restarted) = situation.activity_checkpoint()?;
        let point = (
            setup,
            restarted,
            self.pacer.remaining_interval(&situation).is_some(),
        );
        let previous = self.preconditions.activity_checked_at.replace(point);
        let is_first = previous.is_none_or(|(earlier, ..)| earlier != setup);
        let extent = if is_first || self.pacer.restarts_left() == 0 {
            Extent::Exposed
        } else {
            Extent::Overdue
        };
        (previous != Some(point)).then_some(Check::Activity(extent))
    }

    fn due_precondition(&mut self, observation: &Observation, action: &Action) -> Option<Check> {
        let check = self
            .situation(observation)
            .precondition(action, &self.preconditions)?;
        let previous = self.preconditions.recent.replace(check.clone());
        (previous.as_ref() != Some(&check)).then_some(check)
    }

    /// Returns the comparison of settings that must precede `action`, or the confirmation if that is `None`.
    fn due_comparison(&mut self, observation: &Observation, action: Option<&Action>) -> Option<Check> {
        let restarts = self
            .situation(observation)
            .due_comparisons(action, &self.compared);
        let is_repeated = mem::replace(&mut self.compared.has_all, true);
        if restarts.is_empty() || self.is_dry_run && is_repeated {
            return None;
        }
        let nodes = restarts.iter().map(|restart| restart.running.node);
        self.compared.recent.extend(nodes);
        Some(Check::Settings(restarts))
    }
}
