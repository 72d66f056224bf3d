//! A platform that evicts pods, and a service manager that restarts crashed nodes, during a run.

use std::collections::BTreeSet;

use itertools::iproduct;
use kraft_bridge_plan::sequencer::{
    Check, Effect, Goal, Group, Input, Launch, NodeState, NodeStates, ProcessReport, ProcessReports,
    StartReport,
};
use kraft_bridge_plan::{Method, Stage};
use kraft_bridge_protocol::NodeId;

use super::Scenario;
use super::actions::{Context, Violation};
use super::cluster::Cluster;
use super::driver::Driver;
use super::runs::{METHODS, throughout_each_run};

#[derive(Clone, Debug, Default)]
pub(super) struct RestartModel {
    /// True for pods, which have states and a grace period. A process on a host just crashes.
    has_pods: bool,
    /// True if the hosts report on the starts.
    pub(super) is_watched: bool,
    /// True if every lookup finds another process.
    pub(super) is_looping: bool,
    /// True if the last observation has shown no node. A run does not wait for a node that it has never seen up.
    pub(super) is_blind: bool,
    /// The brokers whose failed start has left logs open.
    pub(super) unclosed: BTreeSet<NodeId>,
    /// The node that restarts during the first sleep or check from this index in the effects on.
    next: Option<(usize, NodeId)>,
    current: Option<Restart>,
}

#[derive(Clone, Copy, Debug)]
struct Restart {
    launch: Launch,
    /// The times of the exit and of the new start, each until it has passed.
    exits_at: Option<i64>,
    starts_at: Option<i64>,
}

impl Cluster {
    pub(super) fn continue_restart(&mut self) {
        let Some(mut restart) = self.restarts.current else {
            return;
        };
        if restart.exits_at.take_if(|at| *at <= self.now).is_some() {
            self.kill(restart.launch.node);
        }
        if restart.starts_at.take_if(|at| *at <= self.now).is_some() {
            self.boot(restart.launch);
        }
        self.restarts.current = Some(restart);
    }

    /// Cancels the restart of a node that the plan stops. No rolling restart may rely on a terminating broker.
    pub(super) fn hold(&mut self, nodes: &[NodeId], context: &Context) {
        self.restarts
            .current
            .take_if(|it| nodes.contains(&it.launch.node));
        let is_rolling = self.manifest.method == Method::Online && !context.is_revert;
        let is_terminating = |it: Restart| it.exits_at.is_some() && self.is_serving(it.launch.node);
        let has_overlap = self.restarts.current.is_some_and(is_terminating) && self.is_serving(nodes[0]);
        self.check(!(is_rolling && has_overlap), Violation::OverlappingRestart);
    }

    pub(super) fn states(&self) -> NodeStates {
        let state = |id| match self.restarts.current.filter(|it| it.launch.node == id) {
            Some(Restart {
                exits_at: Some(_), ..
            }) => NodeState::Replacing,
            _ if self.processes.contains_key(&id) => NodeState::Running,
            _ if self.broken.is_some_and(|it| it.0 == id) => {
                NodeState::Exited("exited with status 1".to_owned())
            }
            Some(_) => NodeState::Exited("its earlier session has not expired".to_owned()),
            None => NodeState::Held,
        };
        let nodes = Group::All.ids(&self.manifest).into_iter();
        nodes
            .filter(|_| self.restarts.has_pods)
            .map(|id| (id, state(id)))
            .collect()
    }

    pub(super) fn reports(&self, nodes: Vec<NodeId>) -> ProcessReports {
        let report = |id| ProcessReport {
            is_running: self.processes.contains_key(&id),
            pid: self.processes.get(&id).map(|it| {
                let created = if self.restarts.is_looping {
                    self.now
                } else {
                    it.listens_at
                };
                created.try_into().unwrap()
            }),
            start: Some(StartReport {
                pid: self
                    .processes
                    .get(&id)
                    .map(|it| it.listens_at.try_into().unwrap()),
                has_fatal_error: self.broken.is_some_and(|it| it.0 == id),
                excerpt: Some("exited with status 1".to_owned()),
                ..StartReport::default()
            }),
        };
        nodes.into_iter().map(|id| (id, report(id))).collect()
    }

    fn is_up(&self, node: NodeId) -> bool {
        self.is_listening(node) && (!self.is_broker(node) || self.is_serving(node))
    }
}

impl Driver {
    /// Begins the restart if it is due. Returns the failure of a check that runs while the node is down.
    pub(super) fn disturb(&mut self, effect: &Effect) -> Option<Input> {
        let needs_nodes = match effect {
            Effect::Execute(action) if action.is_check() => true,
            // It reports a node that does not respond as not checked.
            Effect::Check(
                Check::Retention(_)
                | Check::LogStarts(_)
                | Check::Damage(_)
                | Check::Started(_)
                | Check::Clocks(_)
                | Check::RecordListeners(_)
                | Check::Listeners(_)
                | Check::RecordReplicas(_)
                | Check::Replicas(_),
            ) => false,
            Effect::Check(_) => true,
            Effect::Sleep(_) => false,
            _ => return None,
        };
        let index = self.effects.len();
        if let Some((_, node)) = self.cluster.restarts.next.take_if(|it| it.0 < index)
            && self.cluster.is_up(node)
            && !self.cluster.restarts.is_blind
            && !self.position().down.contains(&node)
        {
            let cluster = &mut self.cluster;
            let exits_at = cluster.now
                + if cluster.restarts.has_pods && cluster.rng.bool() {
                    4000
                } else {
                    0
                };
            cluster.restarts.current = Some(Restart {
                launch: cluster.processes[&node].launch,
                exits_at: Some(exits_at),
                starts_at: Some(exits_at + 4000),
            });
            cluster.changes.touched.insert(node);
            cluster.advance(0);
        }
        let node = self.cluster.restarts.current?.launch.node;
        (needs_nodes && !self.cluster.is_listening(node))
            .then(|| Input::Executed(Err(format!("node {node} is down")).into()))
    }
}

/// Restarts a node during a run, which must still reach its goal.
fn restart_everywhere(has_pods: bool) {
    throughout_each_run(|mut driver, goal, index| {
        let nodes = Group::All.ids(&driver.cluster.manifest);
        driver.cluster.restarts.has_pods = has_pods;
        driver.cluster.restarts.next = Some((index, nodes[index % nodes.len()]));
        driver.assert_reaches(goal);
    });
}

#[test]
fn run_completes_while_a_pod_is_evicted() {
    restart_everywhere(true);
}

#[test]
fn run_completes_while_a_crashed_node_is_restarted() {
    restart_everywhere(false);
}

#[test]
fn exit_at_the_start_fails_the_step_without_a_timeout() {
    for (method, node, has_pods) in iproduct!(METHODS, [2, 3000], [true, false]) {
        let mut driver = Driver::standard(method);
        (
            driver.cluster.restarts.has_pods,
            driver.cluster.restarts.is_watched,
        ) = (has_pods, !has_pods);
        driver.cluster.broken = Some((NodeId(node), Stage::Final));
        let (problem, _) = driver.fail(Goal::Migrate);
        assert!(problem.ends_with("exited with status 1"), "{problem}");

        driver.cluster.broken = None;
        driver.assert_migrates();
    }
}

#[test]
fn failed_start_is_followed_by_a_recovery_in_every_direction() {
    let cases = [
        (Method::Online, Goal::Migrate, Stage::Migration),
        (Method::Online, Goal::RollBack, Stage::Migration),
        (Method::Offline, Goal::RollBack, Stage::Original),
    ];
    for ((method, goal, stage), is_watched) in iproduct!(cases, [true, false]) {
        let mut driver = match goal {
            Goal::Migrate => Driver::standard(method),
            _ => Driver::paused(&Scenario::standard(method)),
        };
        driver.cluster.restarts.is_watched = is_watched;
        driver.cluster.broken = Some((NodeId(2), stage));

        driver.fail(goal);

        // A run that has seen the exit also protects a start by hand.
        assert_eq!(driver.cluster.restarts.unclosed.is_empty(), is_watched);
        driver.cluster.broken = None;
        driver.assert_reaches(goal);
    }
}

#[test]
fn check_that_fails_by_itself_is_repeated_at_most_once() {
    for (has_pods, attempts) in [(false, 1), (true, 2)] {
        let mut driver = Driver::paused(&Scenario::standard(Method::Offline));
        (driver.cluster.restarts.has_pods, driver.failing_check) = (has_pods, Some(Check::Edits));
        driver.fail(Goal::Migrate);
        let checks = driver.effects.iter().filter(|it| matches!(it, Effect::Check(_)));
        assert_eq!(checks.count(), attempts);
    }
}
