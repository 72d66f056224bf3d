//! Detects a cluster that no longer matches the plan or the journal. Every observation is checked.

use itertools::Itertools;
use kraft_bridge_health::{BrokerMode, Phase};
use kraft_bridge_protocol::NodeId;

use super::gates::{described, named, select};
use super::history::Process;
use super::situation::Situation;
use super::step::Group;
use super::{Goal, Remedy};
use crate::Method;

const TWO_CONTROLLERS: &str = "a broker is the controller in ZooKeeper, although the quorum is finalized. If the \
    cluster was reverted, the quorum's metadata is out of date: stop the controllers, and run `kraft-bridge plan` with \
    a new --output to migrate again. Otherwise, stop the brokers that run in ZooKeeper mode immediately";

/// A contradiction between the cluster and the plan or the journal.
pub(super) enum Mismatch {
    /// These brokers ran during the outage of an offline migration.
    StaleCapture(Vec<NodeId>),
    /// The cluster has passed the point of no return, although the journal does not show it.
    PastRollback(String),
    Other(String, Option<Remedy>),
}

/// Returns the message for [`Mismatch::StaleCapture`].
pub(super) fn stale_capture(brokers: &[NodeId], is_past_rollback: bool) -> String {
    let fix = if is_past_rollback {
        "A start in KRaft mode was also requested, so the replicas may have diverged. Stop all brokers, and see \
         \"The source is out of date\" in docs/guides/troubleshooting.md"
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
        let id = self.observation.cluster_id.as_ref();
        if let Some(id) = id.filter(|id| *id != expected && !is_being_written) {
            let problem = format!(
                "the cluster id is {id}, but the plan is for cluster {expected}; check the addresses in the plan"
            );
            return Some(Mismatch::Other(problem, None));
        }
        if let Some(state) = revert {
            let mismatch = self
                .revert_mismatch(state)
                .map(|problem| Mismatch::Other(problem, None));
            let is_undo = self.history.goal() == Goal::UndoRevert;
            return mismatch.or_else(|| self.other_brokers().filter(|_| !is_undo));
        }
        let by_method = || match self.manifest.method {
            Method::Offline => self.offline_mismatch(),
            Method::Online => self.online_mismatch(),
        };
        self.other_phase()
            .or_else(|| self.unknown_phase())
            .or_else(by_method)
            .or_else(|| self.other_brokers())
            .or_else(|| self.outdated_combined_nodes())
    }

    pub(super) fn brokers_in_zookeeper(&self) -> impl Iterator<Item = NodeId> {
        self.observation.zookeeper_brokers.iter().flatten().copied()
    }

    /// Returns a mismatch if brokers were added to the cluster, or unregistered.
    fn other_brokers(&self) -> Option<Mismatch> {
        let known = Group::Brokers.ids(self.manifest);
        let live = self.live_brokers().chain(self.brokers_in_zookeeper());
        let unknown: Vec<NodeId> = live.filter(|id| !known.contains(id)).sorted().dedup().collect();
        if !unknown.is_empty() {
            let problem = format!(
                "the cluster has a live broker that is not in the plan ({})",
                named("broker", &unknown)
            );
            return Some(Mismatch::Other(problem, Some(Remedy::Refresh)));
        }
        let registered = self.observation.registered_brokers.as_ref()?;
        let has_registered = |id| {
            let launch = self.history.launches.get(&id);
            self.history.process(id) == Process::Ready
                && launch.is_some_and(|it| it.stage.mode() != BrokerMode::Zookeeper)
        };
        let gone = select(&known, |id| {
            has_registered(id) && !registered.contains(&id) && !self.is_listening(id)
        });
        let problem = described("broker", gone, "in the plan, but neither running nor registered")?;
        Some(Mismatch::Other(problem, None))
    }

    /// Returns a mismatch if the phase has changed since the journal caught up, or cannot be due to this plan.
    fn other_phase(&self) -> Option<Mismatch> {
        let (phase, attempt) = (self.observation.phase?, &self.history.attempt);
        let problem = |fix| format!("the phase is {phase}, but the journal does not show that; {fix}");
        let fix = "run the command again to continue from there. If this error remains, the migration was started \
                   with another method or with Apache Kafka's controllers: to adopt it, run `kraft-bridge plan` with \
                   the nodes' current files and a new --output";
        match phase {
            Phase::Finalized if self.observation.zookeeper_controller.is_some() && !attempt.is_in_outage => {
                Some(Mismatch::Other(TWO_CONTROLLERS.to_owned(), None))
            }
            Phase::Zookeeper if attempt.is_past_rollback && !attempt.is_in_outage => {
                let fix = "if the cluster was reverted, run `kraft-bridge plan` with a new --output. Otherwise, \
                           stop the brokers that run in ZooKeeper mode immediately";
                self.brokers_in_zookeeper()
                    .next()
                    .map(|_| Mismatch::Other(problem(fix), None))
            }
            _ if attempt.is_past_rollback => None,
            Phase::Finalized if self.is_rollback() => Some(Mismatch::PastRollback(
                "the migration is already finalized; `kraft-bridge revert PLAN` returns to ZooKeeper"
                    .to_owned(),
            )),
            Phase::Finalized => {
                (!attempt.has_requested_finalize).then(|| Mismatch::PastRollback(problem(fix)))
            }
            _ => self
                .history
                .is_behind(self.manifest, phase)
                .then(|| Mismatch::Other(problem(fix), None)),
        }
    }

    /// Returns a mismatch if the cluster may have left ZooKeeper, but nothing shows how far it has come.
    fn unknown_phase(&self) -> Option<Mismatch> {
        let (seen, controllers) = (self.observation, Group::Controllers.ids(self.manifest));
        // A revert writes ZooKeeper while all nodes are stopped.
        let may_be_reverting = self.manifest.method == Method::Online
            && self.health().is_ok_and(|health| health.brokers.is_empty());
        let is_unknown = (seen.phase.is_none() || may_be_reverting)
            && seen.cluster_id.is_some()
            && self.history.attempt.handled.is_empty();
        let are_down = !controllers.is_empty() && !controllers.iter().any(|&id| self.is_listening(id));
        let problem = "no broker is known to be live, and the journal records no change. Start the brokers if the migration \
                       has not begun; otherwise, only the controllers can show the progress";
        (is_unknown && are_down)
            .then(|| Mismatch::Other(self.missing(problem).reason, Some(Remedy::StartControllers)))
    }

    /// Returns a mismatch for combined nodes that need a restart: that of the brokers does not protect the quorum.
    fn outdated_combined_nodes(&self) -> Option<Mismatch> {
        let combined = self.manifest.controllers().filter(|node| node.broker.is_some());
        let outdated = combined
            .map(|node| node.id)
            .filter(|id| self.history.outdated.contains(id));
        let state =
            "running with other voters than the plan has; restart one at a time with the plan's server file";
        described("combined node", outdated, state).map(|problem| Mismatch::Other(problem, None))
    }

    fn offline_mismatch(&self) -> Option<Mismatch> {
        let attempt = &self.history.attempt;
        if self.is_rollback() {
            return None;
        }
        if attempt.order.is_none()
            && !attempt.is_past_rollback
            && self.health().is_ok_and(|health| health.brokers.is_empty())
        {
            let problem =
                "no broker is live, but the journal records no outage; the rollback starts them again";
            return Some(Mismatch::Other(problem.to_owned(), Some(Remedy::RollBack)));
        }
        let has_started = attempt.is_past_rollback || attempt.has_handled(self.manifest, Group::Controllers);
        if !has_started && self.observation.controllers.is_some() {
            let problem =
                "the controllers run, but the journal does not record their start; the rollback stops them";
            return Some(Mismatch::Other(problem.to_owned(), Some(Remedy::RollBack)));
        }
        let mut running: Vec<NodeId> = self.brokers_in_zookeeper().collect();
        if running.is_empty() && !attempt.is_past_rollback {
            running = Group::Brokers.ids(self.manifest);
            running.retain(|&broker| self.is_listening(broker));
        }
        if running.is_empty() {
            None
        } else if attempt.is_in_outage {
            Some(Mismatch::StaleCapture(running))
        } else {
            let problem = format!(
                "ZooKeeper still has a live broker after the migration ({}); stop it immediately",
                named("broker", &running)
            );
            attempt.is_past_rollback.then_some(Mismatch::Other(problem, None))
        }
    }

    fn online_mismatch(&self) -> Option<Mismatch> {
        let attempt = &self.history.attempt;
        let phase = self.observation.phase?;
        if attempt.is_past_rollback {
            return None;
        }
        let is_reverted = match phase {
            Phase::Finalized => false,
            // The controllers do not change their phase if `/controller` is deleted by hand.
            Phase::DualWrite => {
                attempt.has_reached_dual_write && self.observation.zookeeper_controller.is_some()
            }
            Phase::RollingBack | Phase::RolledBack => true,
            Phase::Zookeeper | Phase::Shadow => attempt.has_reached_dual_write,
        };
        (is_reverted && !self.is_rollback()).then(|| {
            let problem = format!("the migration was rolled back without this plan (the phase is {phase}); complete the rollback");
            Mismatch::Other(problem, Some(Remedy::RollBack))
        })
    }
}
