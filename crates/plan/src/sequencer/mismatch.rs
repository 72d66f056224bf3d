//! Detects a cluster that no longer matches the plan or the journal. Every observation is checked.

use itertools::Itertools;
use kraft_bridge_health::{BrokerMode, Phase};
use kraft_bridge_protocol::NodeId;

use super::Goal;
use super::gates::{named, none_are};
use super::situation::Situation;
use super::step::Group;
use crate::Method;

const LOST_JOURNAL: &str =
    "if the plan's directory `state` was lost, restore it, or follow docs/manual-migration.md";

/// A contradiction between the cluster and the plan or the journal.
pub(super) enum Mismatch {
    /// These brokers ran during the outage of an offline migration.
    StaleCapture(Vec<NodeId>),
    /// The cluster has passed the point of no return, although the journal does not show it.
    PastRollback(String),
    Other(String),
}

/// Returns the message for [`Mismatch::StaleCapture`].
pub(super) fn stale_capture(brokers: &[NodeId], is_past_rollback: bool) -> String {
    let fix = if is_past_rollback {
        "A start in KRaft mode was also requested, so the replicas may have diverged. Stop all brokers, and see \
         \"The source is out of date\" in docs/troubleshooting.md"
    } else {
        "Run `kraft-bridge rollback PLAN --apply`, and then `kraft-bridge apply PLAN` again"
    };
    format!(
        "{} ran again after the shutdown, so the migrated metadata would be out of date. {fix}",
        named("broker", brokers)
    )
}

impl Situation<'_> {
    pub(super) fn mismatch(&self) -> Option<Mismatch> {
        let revert = self.history.revert.as_ref().map(|revert| revert.state);
        // A tree that is half written may lack its id. `revert-metadata` checks whose it is.
        let is_being_written = revert.is_some_and(|state| state.has_written && !state.is_past_undo);
        let expected = &self.manifest.cluster_id;
        if let Some(id) = self
            .observation
            .cluster_id
            .as_ref()
            .filter(|id| *id != expected && !is_being_written)
        {
            return Some(Mismatch::Other(format!(
                "the cluster id is {id}, but the plan is for cluster {expected}; check the addresses in the plan"
            )));
        }
        if let Some(state) = revert {
            let mismatch = self.revert_mismatch(state).map(Mismatch::Other);
            let is_undo = self.history.goal() == Goal::UndoRevert;
            return mismatch.or_else(|| self.unknown_brokers().filter(|_| !is_undo));
        }
        let by_method = match self.manifest.method {
            Method::Offline => self.offline_mismatch(),
            Method::Online => self.online_mismatch(),
        };
        by_method
            .or_else(|| self.other_migration())
            .or_else(|| self.unknown_brokers())
            .or_else(|| self.unrecorded_changes())
    }

    /// A journal without changes may have been lost, so only the cluster shows that no rollback is needed.
    fn unrecorded_changes(&self) -> Option<Mismatch> {
        let health = self
            .observation
            .health
            .as_ref()
            .filter(|_| self.has_nothing_to_roll_back())?;
        let mut changed = Group::Brokers.ids(self.manifest);
        changed.retain(|id| {
            health
                .brokers
                .get(id)
                .is_none_or(|broker| broker.mode != BrokerMode::Zookeeper)
        });
        let wait = none_are("broker", changed, "not live in ZooKeeper mode").err()?;
        Some(Mismatch::Other(format!(
            "{}, but the journal records no change; {LOST_JOURNAL}",
            wait.reason
        )))
    }

    pub(super) fn registered_brokers(&self) -> impl Iterator<Item = NodeId> {
        self.observation.zookeeper_brokers.iter().flatten().copied()
    }

    fn unknown_brokers(&self) -> Option<Mismatch> {
        let known = Group::Brokers.ids(self.manifest);
        let live = self
            .observation
            .health
            .iter()
            .flat_map(|health| health.brokers.keys());
        let live = live.copied().chain(self.registered_brokers());
        let unknown: Vec<NodeId> = live.filter(|id| !known.contains(id)).sorted().dedup().collect();
        (!unknown.is_empty()).then(|| {
            Mismatch::Other(format!(
                "the cluster has a live broker that is not in the plan ({}); stop it to continue or to roll back, \
                 or create a plan that includes it",
                named("broker", &unknown)
            ))
        })
    }

    fn other_migration(&self) -> Option<Mismatch> {
        let phase = self.observation.phase?;
        let has_started = self
            .history
            .attempt
            .has_handled(self.manifest, Group::Controllers)
            || self.history.attempt.is_past_rollback;
        (!has_started && !matches!(phase, Phase::Zookeeper | Phase::RolledBack)).then(|| {
            Mismatch::Other(format!(
                "the phase is {phase}, but this plan has started no controller; complete or roll back the other \
                 migration with the commands that started it; {LOST_JOURNAL}"
            ))
        })
    }

    fn offline_mismatch(&self) -> Option<Mismatch> {
        let attempt = &self.history.attempt;
        if !attempt.is_past_rollback && self.observation.phase == Some(Phase::Finalized) {
            return Some(Mismatch::PastRollback(
                "a broker was started in KRaft mode without this plan, so a rollback would lose messages; start \
                 the other brokers with their server.properties, and run `kraft-bridge verify PLAN`"
                    .to_owned(),
            ));
        }
        if self.is_rollback() {
            return None;
        }
        let mut running: Vec<NodeId> = self.registered_brokers().collect();
        if running.is_empty() && !attempt.is_past_rollback {
            running = Group::Brokers.ids(self.manifest);
            running.retain(|&broker| self.is_listening(broker));
        }
        if running.is_empty() {
            None
        } else if attempt.is_in_outage {
            Some(Mismatch::StaleCapture(running))
        } else {
            attempt.is_past_rollback.then(|| {
                Mismatch::Other(format!(
                    "ZooKeeper still has a live broker after the migration ({}); stop it immediately",
                    named("broker", &running)
                ))
            })
        }
    }

    fn online_mismatch(&self) -> Option<Mismatch> {
        let attempt = &self.history.attempt;
        let phase = self.observation.phase?;
        if attempt.is_past_rollback
            || !self
                .history
                .attempt
                .has_handled(self.manifest, Group::Controllers)
        {
            return None;
        }
        let is_reverted = match phase {
            Phase::Finalized if !attempt.has_requested_finalize => {
                return Some(Mismatch::PastRollback(
                    "the migration was finalized without this plan; complete it as docs/after-migration.md describes, \
                     with each node's server.properties from the plan"
                        .to_owned(),
                ));
            }
            Phase::Finalized if self.is_rollback() => {
                return Some(Mismatch::PastRollback(
                    "the migration is already finalized; continue with `kraft-bridge apply PLAN`, or return to \
                     ZooKeeper with `kraft-bridge revert PLAN`".to_owned(),
                ));
            }
            Phase::DualWrite if !attempt.has_migration_brokers => {
                return Some(Mismatch::Other(
                    "the controllers have taken over, but this plan has restarted no broker in migration mode; \
                     complete or roll back the migration manually"
                        .to_owned(),
                ));
            }
            Phase::Finalized => false,
            // The controllers do not change their phase if `/controller` is deleted by hand.
            Phase::DualWrite => {
                attempt.has_reached_dual_write && self.observation.zookeeper_controller.is_some()
            }
            Phase::RollingBack | Phase::RolledBack => true,
            Phase::Zookeeper | Phase::Shadow => attempt.has_reached_dual_write,
        };
        (is_reverted && !self.is_rollback()).then(|| {
            Mismatch::Other(format!(
                "the migration was rolled back without this plan (the phase is {phase}); complete the rollback \
                 with `kraft-bridge rollback PLAN --apply`"
            ))
        })
    }
}
