//! Reports the phase, the brokers and the controllers of a cluster, or waits for a condition.

mod brokers;
mod cluster;
mod condition;
mod progress;
mod quorum;
mod retired_controllers;

use std::time::Duration;

use kraft_bridge_guard::data::coordinator_problems;
use kraft_bridge_health::{BrokerMode, Phase};
use kraft_bridge_network::clock::{Clock, pause, wall};
use kraft_bridge_observe::cluster::{Observer, UNREACHABLE};
use kraft_bridge_observe::journal;
use kraft_bridge_observe::journal::read_json;
use kraft_bridge_plan::sequencer::{Observation, Position, RevertState, Scope, catch_up, position};
use kraft_bridge_plan::{Manifest, Plan, Stage, quoted};
use kraft_bridge_site::{ExecutorOptions, Placement};

pub(crate) use self::cluster::ClusterStatus;
pub(crate) use self::condition::{Condition, WaitResult};
use self::progress::Progress;
pub(crate) use self::quorum::quorum_status;
use crate::report::migration::Run;

/// Minimum time between two observations of `--wait`.
const WAIT_INTERVAL: Duration = Duration::from_millis(500);
/// Minimum time between two observations of `--watch`.
const WATCH_INTERVAL: Duration = Duration::from_secs(2);

/// The cluster that the command reports on.
pub(crate) struct Subject {
    observer: Observer,
    plan: Option<Plan>,
    /// The state of the plan's revert when the observer was created.
    revert: Option<RevertState>,
}

impl Subject {
    /// Creates a subject. With a plan, observations are checked against it and its journal.
    pub(crate) fn new(observer: Observer, plan: Option<Plan>) -> Subject {
        Subject {
            observer,
            plan,
            revert: None,
        }
    }

    /// Returns an observation, and the position in the plan's journal. `condition` is that of `--wait`.
    fn observe(&mut self, condition: Option<Condition>) -> anyhow::Result<(Observation, Option<Position>)> {
        let scope = condition.map_or(Scope::Partitions, Condition::scope);
        let Some(plan) = &self.plan else {
            return Ok((self.observer.observe(scope), None));
        };
        let mut entries = journal::read(plan)?;
        let revert = position(&plan.manifest, &entries)?.revert;
        if revert != self.revert {
            // A revert has its own files, and ends the phase `finalized`, which an observer takes for permanent.
            self.revert = revert;
            let stage = self.revert.map(|state| plan.manifest.revert_stage(state.release));
            self.observer = Observer::for_stage(plan, stage.unwrap_or(Stage::Original))?;
        }
        let seen = self.observer.observe(scope);
        entries.extend(catch_up(&plan.manifest, &entries, &seen, Vec::new(), wall())?);
        let position = position(&plan.manifest, &entries)?;
        let is_in_kraft = position.is_past_rollback && self.revert.is_none_or(|state| !state.is_past_undo);
        let mut seen = reconcile(seen, &plan.manifest, is_in_kraft, condition);
        if condition.is_none_or(|it| it == Condition::Parity) {
            super::apache::complete(plan, &mut seen);
        }
        seen.add_states(Placement::load(plan)?.states(plan));
        Ok((seen, Some(position)))
    }

    fn manifest(&self) -> Option<&Manifest> {
        self.plan.as_ref().map(|plan| &plan.manifest)
    }

    /// Observes the cluster once.
    ///
    /// # Errors
    ///
    /// Fails if the plan's files cannot be read.
    pub(crate) fn status(&mut self) -> anyhow::Result<ClusterStatus> {
        let (mut seen, position) = self.observe(None)?;
        let progress = match position.zip(self.plan.as_ref()) {
            Some((mut position, plan)) => {
                let nodes = plan.manifest.nodes.iter().map(|node| node.id);
                position.down = nodes
                    .filter(|&id| !seen.is_running(id) || seen.is_rejected(id))
                    .collect();
                let placement = Placement::load(plan)?;
                if placement.creates_controller_addresses() {
                    ignore_absent_controllers(&mut seen, &plan.manifest, &position);
                }
                seen.problems.extend(placement.definition_problem(plan));
                if has_kraft_coordinators(&seen) {
                    seen.problems.extend(coordinator_problems(plan));
                }
                let path = quoted(&plan.path);
                let executor = ExecutorOptions::last_used(plan)?.arguments();
                let mut progress = Progress::new(position, &path, &executor);
                let runs: Vec<Run> = read_json(&plan.runs())?.unwrap_or_default();
                if let Some((run, problem)) = runs.last().and_then(|run| Some((run, run.problem()?))) {
                    progress.set_failed_run(run.goal, problem, &path);
                }
                Some(progress)
            }
            None => None,
        };
        Ok(ClusterStatus::new(seen, self.manifest(), progress))
    }

    /// Passes one [status](Subject::status) after another to `report`, until it returns false or fails.
    pub(crate) fn watch(
        &mut self,
        mut report: impl FnMut(ClusterStatus) -> anyhow::Result<bool>,
    ) -> anyhow::Result<()> {
        loop {
            let started = Clock::start();
            if !report(self.status()?)? {
                return Ok(());
            }
            pause(delay(started, WATCH_INTERVAL));
        }
    }

    /// Observes the cluster until `condition` holds or `timeout` has passed.
    ///
    /// # Errors
    ///
    /// Fails if the plan's files cannot be read.
    pub(crate) fn wait(&mut self, condition: Condition, timeout: Duration) -> anyhow::Result<WaitResult> {
        let start = Clock::start();
        loop {
            let started = Clock::start();
            let (seen, _) = self.observe(Some(condition))?;
            let result = WaitResult::new(condition, &seen, self.manifest());
            let remaining = timeout.saturating_sub(start.elapsed());
            if result.holds || remaining.is_zero() {
                return Ok(result);
            }
            tracing::info!(%condition, reason = result.reason, "Waiting for the condition");
            pause(delay(started, WAIT_INTERVAL).min(remaining));
        }
    }
}

/// Returns true if a live broker can have the group coordinator of KRaft mode.
fn has_kraft_coordinators(seen: &Observation) -> bool {
    let mut brokers = seen.health.iter().flat_map(|health| health.brokers.values());
    brokers.any(|broker| broker.mode == BrokerMode::Kraft)
}

/// Treats a controller as down instead of unreachable before its container is created, and after it is removed.
fn ignore_absent_controllers(seen: &mut Observation, manifest: &Manifest, position: &Position) {
    for node in manifest.controllers().filter(|node| node.broker.is_none()) {
        let is_absent = !position.running.contains_key(&node.id) || position.next.is_none();
        if is_absent && seen.phase == Some(Phase::Zookeeper) {
            let prefix = format!("{UNREACHABLE} {} ", node.id);
            seen.problems.retain(|problem| !problem.starts_with(&prefix));
            seen.unreachable.remove(&node.id);
        }
    }
}

/// Removes what the plan, its journal or the ports show to be wrong.
fn reconcile(
    mut seen: Observation,
    manifest: &Manifest,
    is_in_kraft: bool,
    condition: Option<Condition>,
) -> Observation {
    let expected = &manifest.cluster_id;
    if let Some(found) = seen.cluster_id.as_ref().filter(|found| *found != expected) {
        let problem = format!("found cluster {found}, but the plan is for cluster {expected}");
        seen.problems.push(problem);
        (seen.phase, seen.health, seen.controllers, seen.migration) = (None, None, None, None);
    }
    // An offline migration leaves no mark in ZooKeeper.
    if is_in_kraft && seen.controllers.is_none() && seen.phase == Some(Phase::Zookeeper) {
        (seen.phase, seen.health) = (None, None);
    }
    // A broker that crashed stays registered until its session expires, which is what `fenced=ID` waits for.
    if let Some(health) = &mut seen.health
        && !matches!(condition, Some(Condition::Fenced(_)))
    {
        let has_stopped = |id| manifest.node(id).is_some() && !seen.listening.contains(&id);
        health.brokers.retain(|id, _| !has_stopped(*id));
    }
    seen
}

/// Returns the time to sleep after an observation, so that a large cluster is read at most half of the time.
fn delay(started: Clock, interval: Duration) -> Duration {
    interval.max(started.elapsed())
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::NodeId;

    use super::cluster::tests::{dual_write, manifest};
    use super::*;

    #[test]
    fn registered_broker_with_a_closed_port_is_not_live() {
        let mut seen = dual_write(&[1, 2, 3], &[1, 2, 3]);
        seen.listening.remove(&NodeId(2));
        let health = reconcile(seen, &manifest(), false, None).health.unwrap();
        itertools::assert_equal(health.brokers.into_keys(), [NodeId(1), NodeId(3)]);
    }

    #[test]
    fn registered_broker_with_a_closed_port_is_not_fenced() {
        let mut seen = dual_write(&[1, 2, 3], &[1, 2, 3]);
        seen.listening.remove(&NodeId(2));
        let fenced = Condition::Fenced(NodeId(2));
        let seen = reconcile(seen, &manifest(), false, Some(fenced));
        assert!(!WaitResult::new(fenced, &seen, None).holds);
    }

    #[test]
    fn absent_controller_is_expected_only_in_phase_zookeeper() {
        let (ids, position) = ([NodeId(3), NodeId(3000)], position(&manifest(), &[]).unwrap());
        for (phase, count) in [(Phase::Zookeeper, 1), (Phase::Shadow, 2)] {
            let problems = ids.map(|id| format!("{UNREACHABLE} {id} at host:9092"));
            let mut seen = Observation {
                phase: Some(phase),
                unreachable: ids.into(),
                problems: problems.to_vec(),
                ..Default::default()
            };
            ignore_absent_controllers(&mut seen, &manifest(), &position);
            assert_eq!(seen.problems, problems[..count]);
            itertools::assert_equal(&seen.unreachable, &ids[..count]);
        }
    }

    #[test]
    fn phase_is_unknown_if_it_contradicts_the_plan() {
        let mut seen = dual_write(&[], &[]);
        (seen.phase, seen.controllers) = (Some(Phase::Zookeeper), None);
        assert_eq!(
            reconcile(seen.clone(), &manifest(), false, None).phase,
            seen.phase
        );
        assert_eq!(reconcile(seen.clone(), &manifest(), true, None).phase, None);
        seen.cluster_id = Some("other".to_owned());
        assert_eq!(reconcile(seen, &manifest(), false, None).phase, None);
    }
}
