//! Brings a journal that is missing, or older than the cluster, up to date. Every plan command does this first.

use kraft_bridge_health::{BrokerMode, Phase};
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::attempt::FINALIZE;
use super::drift::Drift;
use super::history::{History, Process};
use super::journal::Event;
use super::step::{Group, Setup, Step};
use super::table::Condition;
use super::{Entry, Goal, Launch, Observation, Operation, Rejection, Task};
use crate::{Manifest, Method, Node, Stage};

/// Returns the entry that makes a journal agree with an observation. Returns `None` if they agree, or if the
/// observation is incomplete: a run then fails as soon as it sees a contradiction.
///
/// `outdated` lists the nodes that run with earlier voters or topic defaults than the plan has.
///
/// # Errors
///
/// [`Rejection::Journal`].
pub fn catch_up(
    manifest: &Manifest,
    journal: &[Entry],
    observation: &Observation,
    outdated: Vec<NodeId>,
    time: Timestamp,
) -> Result<Option<Entry>, Rejection> {
    let history = &History::replay(manifest, journal)?;
    let drift = Drift {
        manifest,
        history,
        observation,
    };
    let Some(phase) = drift.trusted_phase() else {
        return Ok(None);
    };
    let is_behind = history.is_behind(manifest, phase);
    let mut running = drift.launches();
    running.extend(
        manifest
            .nodes
            .iter()
            .filter_map(|node| drift.presumed(node, phase, is_behind)),
    );
    let has_news = is_behind || !running.is_empty() || outdated != history.outdated;
    let mut updated = history.clone();
    updated.observe(manifest, phase, &running);
    let reached = updated.reached_step(manifest, phase);
    let event = Event::Observed {
        phase,
        running,
        outdated,
        reached,
    };
    Ok(has_news.then_some(Entry { time, event }))
}

impl Drift<'_> {
    /// Returns the phase, if it can be the result of this plan's steps.
    fn trusted_phase(&self) -> Option<Phase> {
        let seen = self.observation;
        let (phase, mut brokers) = (seen.phase?, seen.health.as_ref()?.brokers.values());
        let is_possible = match (self.manifest.method, phase) {
            _ if self.history.is_past_rollback() && phase != Phase::Finalized => false,
            (_, Phase::Zookeeper) => true,
            (_, Phase::Finalized) if seen.zookeeper_controller.is_some() => false,
            (Method::Offline, Phase::Finalized) => seen.zookeeper_brokers.iter().flatten().next().is_none(),
            (Method::Offline, _) => false,
            // Apache Kafka's controllers follow the brokers' upgrade. Earlier ones belong to its own migration.
            _ if self.is_past_last_restart() => {
                phase == Phase::Finalized
                    && (brokers.len() == 0
                        || brokers.any(|broker| self.runs_target_release(broker) != Some(false)))
            }
            _ => true,
        };
        let is_same_cluster = seen.cluster_id.as_ref() == Some(&self.manifest.cluster_id);
        (is_possible && is_same_cluster && self.history.revert.is_none()).then_some(phase)
    }

    fn are_controllers_final(&self) -> bool {
        self.manifest
            .controllers()
            .filter_map(|node| self.setup(node))
            .all(|setup| setup == Setup::FINAL)
    }

    /// Returns the launch that the phase implies for a node that does not show its own.
    fn presumed(&self, node: &Node, phase: Phase, is_behind: bool) -> Option<Launch> {
        let (manifest, recorded) = (self.manifest, self.history.launches.get(&node.id));
        if !is_behind || self.setup(node).is_some() {
            return None;
        }
        let setup = match (manifest.method, phase) {
            (Method::Offline, _) if node.broker.is_none() => Setup::controller(manifest, Stage::Final),
            // Kafka 3.9 could not start on the log if the features have been raised.
            (_, Phase::Finalized)
                if node.broker.is_none()
                    && manifest.controller_behavior().release_max.is_some()
                    && self.are_controllers_final() =>
            {
                Setup::FINAL
            }
            (Method::Online, _) if node.broker.is_none() => Setup::controller(manifest, Stage::Migration),
            // The remaining steps start it.
            (Method::Offline, _) if self.history.process(node.id) != Process::Ready => return None,
            (Method::Offline, _) => Setup::FINAL,
            // It was added with its ZooKeeper-mode file, or is gone.
            _ if self
                .observation
                .registered_brokers
                .iter()
                .any(|all| !all.contains(&node.id)) =>
            {
                return None;
            }
            _ if self.is_past_last_restart() => Setup::FINAL,
            // A rollback from this stage includes the steps for the earlier one.
            (_, Phase::DualWrite | Phase::Finalized) => {
                Setup::online_broker(manifest, manifest.kraft_stage())
            }
            _ if self.observation.is_running(node.id) => return None,
            _ => Setup::online_broker(manifest, Stage::Migration),
        };
        recorded
            .is_none_or(|launch| launch.stage.mode() < setup.stage.mode())
            .then(|| setup.launch(node.id))
    }
}

impl History {
    /// Returns true if the recorded actions cannot have led to `phase`.
    pub(super) fn is_behind(&self, manifest: &Manifest, phase: Phase) -> bool {
        let attempt = &self.attempt;
        let is_rolled_back = self.goal() == Goal::RollBack && self.step().is_none();
        match phase {
            Phase::Zookeeper => false,
            Phase::Finalized => !attempt.is_past_rollback || attempt.is_start_in_doubt,
            Phase::DualWrite if !attempt.has_migration_brokers => true,
            _ => is_rolled_back || !attempt.has_handled(manifest, Group::Controllers),
        }
    }

    /// Applies [`Event::Observed`].
    pub(super) fn observe(&mut self, manifest: &Manifest, phase: Phase, running: &[Launch]) {
        let is_behind = self.is_behind(manifest, phase);
        if is_behind && self.goal() == Goal::RollBack {
            // The rollback may not have reached the brokers' directories.
            let written = self.attempt.written.clone();
            self.change_goal(manifest, Goal::Migrate);
            self.attempt.written.extend(written);
        }
        self.adopt(manifest, running);
        if is_behind {
            self.attempt.reach(manifest, phase);
        }
        if phase == Phase::Zookeeper
            && self.are_all(manifest, Group::Brokers, |stage| {
                stage.mode() == BrokerMode::Zookeeper
            })
        {
            self.attempt.has_migration_brokers = false;
        }
    }

    /// Notes that nodes run with these launches.
    pub(super) fn adopt(&mut self, manifest: &Manifest, running: &[Launch]) {
        for &launch in running {
            self.attempt.start(manifest, launch);
            self.launches.insert(launch.node, launch);
            self.set(&[launch.node], Process::Ready);
        }
    }

    /// Returns the last step of the migration that the phase and the launches show to be finished.
    fn reached_step(&self, manifest: &Manifest, phase: Phase) -> Option<Step> {
        let are_at = |group, stage| self.are_all(manifest, group, |other| other == stage);
        let restart = |stage| Step::RestartBrokers(Setup::online_broker(manifest, stage));
        Some(match (manifest.method, phase) {
            (_, Phase::Zookeeper) => return None,
            _ if self.goal() != Goal::Migrate => return None,
            (Method::Offline, _) => Step::Run(Task::CheckPrepared, Group::Brokers),
            (_, Phase::Finalized) if are_at(Group::Controllers, Stage::Final) => {
                Step::RestartControllers(Setup::controller(manifest, Stage::Final))
            }
            (_, Phase::Finalized) if manifest.controller_behavior().finalizes_by_election => {
                Step::Await(Condition::Finalized)
            }
            (_, Phase::Finalized) => FINALIZE,
            (_, Phase::DualWrite) if are_at(Group::Brokers, manifest.kraft_stage()) => {
                restart(manifest.kraft_stage())
            }
            (_, Phase::DualWrite) => restart(Stage::Migration),
            _ if self.attempt.has_migration_brokers && manifest.controller_behavior().has_shadow_copy => {
                Step::Cluster(Operation::VerifyMetadata)
            }
            _ => Step::StartControllers(Setup::controller(manifest, Stage::Migration)),
        })
    }

    fn are_all(&self, manifest: &Manifest, group: Group, matches: impl Fn(Stage) -> bool) -> bool {
        let mut launches = group.nodes(manifest).map(|node| self.launches.get(&node.id));
        launches.all(|launch| launch.is_some_and(|launch| matches(launch.stage)))
    }
}
