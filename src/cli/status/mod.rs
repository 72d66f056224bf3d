//! `kraft-bridge status`

mod brokers;
mod cluster;
mod condition;
mod progress;
mod quorum;

use std::fmt;
use std::io::{self, IsTerminal};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::ensure;
use clap::Args;
use kraft_bridge_migration::health::Phase;
use kraft_bridge_plan::sequencer::{Observation, Position, RevertState, Scope, position};
use kraft_bridge_plan::{Manifest, Plan, Stage};
use serde::Serialize;

use self::cluster::ClusterStatus;
use self::condition::{Condition, WaitResult};
use self::progress::Progress;
use super::Outcome;
use super::target::{Target, TargetArgs};
use super::verify::duration;
use crate::apply::{ExecutorOptions, quoted};
use crate::journal;
use crate::observe::Observer;
use crate::output::Output;

/// Minimum time between two observations of `--wait`.
const WAIT_INTERVAL: Duration = Duration::from_millis(500);
/// Minimum time between two observations of `--watch`.
const WATCH_INTERVAL: Duration = Duration::from_secs(2);
/// ANSI sequence that moves the cursor home and clears the screen.
const CLEAR_SCREEN: &str = "\x1b[H\x1b[2J";

/// Show the phase, the brokers and the controllers.
///
/// Prints the cluster id, the phase, each broker's host, version, mode and in-sync replicas, and the broker
/// that is safe to restart next. With a plan, it also prints the progress of `apply` and the next command.
///
/// With a kafka:// address, it also prints the same data as `kafka-metadata-quorum describe`, and warns about
/// each controller that has left the quorum and is still registered. From Kafka 3.7 on, any one controller is
/// enough; list all of them if the leader may be down. The brokers are then shown only while the metadata log
/// is the source of truth, which requires ClusterAction permission on the cluster.
///
/// During an online migration by kraft-bridge controllers, it also prints ZooKeeper's lag in records, the
/// parity check and whether rollback is possible. This part requires Alter permission on the cluster.
///
/// Exit status: 0 if the status was read, whatever it shows, and 2 if not. With --wait: 0 when the condition
/// holds, 1 on timeout.
#[derive(Debug, Args)]
pub(crate) struct Status {
    #[command(flatten)]
    target: TargetArgs,
    /// Print the status every two seconds. On a terminal, each one replaces the previous one.
    #[arg(long, conflicts_with = "wait")]
    watch: bool,
    /// Wait until a condition holds, even while nothing responds.
    ///
    /// A phase: zookeeper, shadow, dual-write, rolling-back, rolled-back or finalized.
    ///
    /// quorum: the controllers have a leader, and a majority of them is caught up.
    ///
    /// in-sync: all brokers are live, and all replicas are in sync.
    ///
    /// broker=ID: this broker is live, and its replicas are in sync.
    ///
    /// safe-to-restart=ID: all other brokers are live, and their replicas are in sync.
    ///
    /// parity: during dual write, ZooKeeper is being written and the latest parity check has passed.
    #[arg(long, value_name = "CONDITION")]
    wait: Option<Condition>,
    /// Maximum time to wait.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10m", requires = "wait")]
    timeout: Duration,
}

impl Status {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let mut subject = match self.target.resolve()? {
            Target::Quorum(args) if !self.watch && self.wait.is_none() => return quorum::run(&args, out),
            Target::Quorum(args) => Subject {
                observer: Observer::for_quorum(&args.uri, args.config()?)?,
                plan: None,
                revert: None,
            },
            Target::Plan(plan) => Subject {
                observer: Observer::new(&plan)?,
                plan: Some(plan),
                revert: None,
            },
        };
        match self.wait {
            Some(condition) => subject.wait(condition, self.timeout, out),
            None if self.watch => subject.watch(out),
            None => subject.print(out),
        }
    }
}

/// The cluster that the command reports on.
struct Subject {
    observer: Observer,
    plan: Option<Plan>,
    /// The state of the plan's revert when the observer was created.
    revert: Option<RevertState>,
}

#[expect(clippy::disallowed_methods, reason = "polling needs the clock and a delay")]
impl Subject {
    /// Returns an observation, and the position in the plan's journal.
    fn observe(&mut self, scope: Scope) -> anyhow::Result<(Observation, Option<Position>)> {
        let Some(plan) = &self.plan else {
            return Ok((self.observer.observe(scope), None));
        };
        let position = position(&plan.manifest, &journal::read(plan)?)?;
        if position.revert != self.revert {
            // A revert has its own files, and ends the phase `finalized`, which an observer takes for permanent.
            self.revert = position.revert;
            let stage = self.revert.map(|state| plan.manifest.revert_stage(state.release));
            self.observer = Observer::for_stage(plan, stage.unwrap_or(Stage::Original))?;
        }
        let is_in_kraft = position.is_past_rollback && self.revert.is_none_or(|state| !state.is_past_undo);
        let seen = reconcile(self.observer.observe(scope), &plan.manifest, is_in_kraft);
        Ok((seen, Some(position)))
    }

    fn manifest(&self) -> Option<&Manifest> {
        self.plan.as_ref().map(|plan| &plan.manifest)
    }

    fn status(&mut self) -> anyhow::Result<ClusterStatus> {
        let (seen, position) = self.observe(Scope::Partitions)?;
        let progress = match position.zip(self.plan.as_ref()) {
            Some((position, plan)) => {
                let executor = ExecutorOptions::last_used(plan)?.arguments();
                Some(Progress::new(position, &quoted(&plan.path), &executor))
            }
            None => None,
        };
        Ok(ClusterStatus::new(seen, self.manifest(), progress))
    }

    fn print(&mut self, out: &mut Output) -> anyhow::Result<Outcome> {
        let status = self.status()?;
        out.print(&status)?;
        ensure!(
            status.phase.is_some(),
            "the phase is unknown; the output lists the reasons"
        );
        Ok(Outcome::Done)
    }

    /// Prints the status until stdout is closed.
    fn watch(&mut self, out: &mut Output) -> anyhow::Result<Outcome> {
        let mut lines = out.lines();
        while !lines.is_closed() {
            let started = Instant::now();
            lines.line(&Frame {
                status: self.status()?,
                time: format!("{:.0}", jiff::Timestamp::now()),
            })?;
            lines.flush()?;
            sleep(pause(started, WATCH_INTERVAL));
        }
        Ok(Outcome::Done)
    }

    fn wait(&mut self, condition: Condition, timeout: Duration, out: &mut Output) -> anyhow::Result<Outcome> {
        let start = Instant::now();
        loop {
            let started = Instant::now();
            let (seen, _) = self.observe(condition.scope())?;
            let result = WaitResult::new(condition, &seen, self.manifest());
            let remaining = timeout.saturating_sub(start.elapsed());
            if result.holds || remaining.is_zero() {
                out.print(&result)?;
                return Ok(Outcome::from_success(result.holds));
            }
            tracing::info!(%condition, reason = result.reason, "Waiting for the condition");
            sleep(pause(started, WAIT_INTERVAL).min(remaining));
        }
    }
}

/// Removes what the plan, its journal or the ports show to be wrong.
fn reconcile(mut seen: Observation, manifest: &Manifest, is_in_kraft: bool) -> Observation {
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
    if let Some(health) = &mut seen.health {
        // A broker that crashed stays registered until its session expires.
        let has_stopped = |id| manifest.node(id).is_some() && !seen.listening.contains(&id);
        health.brokers.retain(|id, _| !has_stopped(*id));
    }
    seen
}

/// Returns the time to sleep after an observation, so that a large cluster is read at most half of the time.
fn pause(started: Instant, interval: Duration) -> Duration {
    interval.max(started.elapsed())
}

/// One status of `--watch`.
#[derive(Serialize)]
struct Frame {
    time: String,
    #[serde(flatten)]
    status: ClusterStatus,
}

impl fmt::Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let clear = if io::stdout().is_terminal() {
            CLEAR_SCREEN
        } else {
            ""
        };
        write!(f, "{clear}{}\n{}", self.time, self.status)
    }
}

fn or_dash(value: Option<impl fmt::Display>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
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
        let health = reconcile(seen, &manifest(), false).health.unwrap();
        itertools::assert_equal(health.brokers.into_keys(), [NodeId(1), NodeId(3)]);
    }

    #[test]
    fn phase_is_unknown_if_it_contradicts_the_plan() {
        let mut seen = dual_write(&[], &[]);
        (seen.phase, seen.controllers) = (Some(Phase::Zookeeper), None);
        assert_eq!(reconcile(seen.clone(), &manifest(), false).phase, seen.phase);
        assert_eq!(reconcile(seen.clone(), &manifest(), true).phase, None);
        seen.cluster_id = Some("other".to_owned());
        assert_eq!(reconcile(seen, &manifest(), false).phase, None);
    }
}
