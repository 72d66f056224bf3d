//! The decision of what to do next, as a function of the journal and of one observation.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_bridge_health::Phase;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::gates::{Gate, Wait, require};
use super::history::{History, Process};
use super::journal::Event;
use super::pace::Pacer;
use super::policy::Policy;
use super::stalled::Stalls;
use super::step::{Group, Step};
use super::table::Condition;
use super::{Action, Goal, Observation, Operation, Options, Task, apache, hand_over};
use crate::{Manifest, Method};

/// The time that a node started by an earlier run has to create its process, before it is started again.
const START_GRACE_PERIOD: Duration = Duration::from_secs(60);

/// The time in which an action may still take effect after it failed or its run was killed.
pub(super) const LATE_EFFECT_PERIOD: Duration = Duration::from_secs(10);

/// The changes for clients that begin with the feature levels of a release, so that dual write has not tested them.
const FEATURE_CHANGES: [(Release, &str); 3] = [
    (
        Release::V4_1,
        "Setting min.insync.replicas for a single broker fails.",
    ),
    (
        Release::V4_0,
        "Java 4 producers switch to transaction version 2 when they reconnect, possibly after this run.",
    ),
    (
        Release::V4_0,
        "Flink's connector 5.0.0 then logs a fenced producer and data loss on a restore; nothing is lost.",
    ),
];

/// The decision when no gate is closed.
#[derive(Debug)]
pub(super) enum Decision {
    /// Report the warnings, then execute the action.
    Execute(Action, Vec<String>),
    /// Record the event, then decide again.
    Record(Event),
    Confirm(String),
    Finish,
    Fail(String),
}

/// The actions of this run in the current step. It limits a run to one stop and one start of each node.
#[derive(Clone, Debug, Default)]
pub(super) struct Done {
    pub(super) stopped: BTreeSet<NodeId>,
    pub(super) started: BTreeSet<NodeId>,
    pub(super) first_stop_at: Option<Timestamp>,
    /// For each node that was looked up, the time at which its process was found; `None` if it has none.
    pub(super) running_at: BTreeMap<NodeId, Option<Timestamp>>,
    /// The ids of the processes that those lookups have found since each node's last start.
    pub(super) pids: BTreeMap<NodeId, BTreeSet<u32>>,
    /// The nodes that cannot be on an empty disk: they ran until their stop, or [`Task::Join`] has run.
    pub(super) intact: BTreeSet<NodeId>,
    /// For each starting broker, the time since which it has counted as live; `None` once it was seen not to be.
    pub(super) live_since: BTreeMap<NodeId, Option<Timestamp>>,
    /// For each starting broker that is live, the time at which it was first seen to be.
    pub(super) registered_at: BTreeMap<NodeId, Timestamp>,
    pub(super) stalls: Stalls,
    pub(super) has_ordered: bool,
    /// True once [`Task::Prepare`] has succeeded.
    pub(super) has_prepared: bool,
}

impl Done {
    /// Returns true if `node` was stopped or started.
    pub(super) fn includes(&self, node: NodeId) -> bool {
        self.stopped.contains(&node) || self.started.contains(&node)
    }
}

/// Everything that a decision depends on.
pub(super) struct Situation<'a> {
    pub(super) manifest: &'a Manifest,
    pub(super) options: Options,
    pub(super) pacer: &'a Pacer,
    pub(super) policy: Policy,
    pub(super) history: &'a History,
    pub(super) done: &'a Done,
    pub(super) observation: &'a Observation,
    pub(super) now: Timestamp,
}

impl Situation<'_> {
    /// Opens when an action that was in doubt at the time `since` can no longer take effect.
    pub(super) fn has_settled(&self, since: Timestamp) -> Gate {
        require(self.has_passed(LATE_EFFECT_PERIOD, since), || {
            "the last action did not report success, and may still take effect".to_owned()
        })
    }

    /// Opens when the observation can show a mismatch.
    pub(super) fn can_begin(&self) -> Gate {
        let attempt = &self.history.attempt;
        if self.has_lost_majority() {
            // The run starts the controllers first.
            return Ok(());
        }
        if self.history.is_past_rollback() {
            // ZooKeeper may be gone, and the only controller may be the node that has to be started.
            return match self.history.step() {
                Some(_) => Ok(()),
                None => self.controllers().and(self.health()).map(drop),
            };
        }
        if self.observation.controllers.is_none()
            && (self.history.remaining().contains(&apache::RELEASE) || self.is_after_release())
            && !self.needs_migration_quorum()
        {
            // The rollback reads the phase from the controllers' directories.
            return self.zookeeper_brokers().map(drop);
        }
        // ZooKeeper does not show whether a migration was finalized.
        if attempt.has_requested_finalize && !self.history.has_begun_to_roll_back() {
            self.controllers()?;
        }
        self.phase().and(self.health()).map(drop)
    }

    pub(super) fn decide(&self, step: Step) -> Gate<Decision> {
        let attempt = &self.history.attempt;
        if !self.is_rollback() && !self.history.is_past_rollback() {
            if attempt.has_requested_finalize && self.observation.phase == Some(Phase::Finalized) {
                return Ok(Decision::Record(Event::Finalized));
            }
            if attempt.is_in_outage {
                // An empty observation does not show that no broker has invalidated the capture.
                self.health()?;
            }
        }
        if self.would_take_over_again(step)? {
            let problem = "the migration was rolled back by hand, so its controllers must not start again; run the rollback";
            return Ok(Decision::Fail(problem.to_owned()));
        }
        self.are_ports_known(step)?;
        if step == Step::Cluster(Operation::VerifyMetadata)
            && !self.manifest.controller_behavior().maintains_parity
        {
            self.has_parity()?;
        }
        match step {
            hand_over::CHECK | Step::ConfirmHandOver
                if self.manifest.nodes.iter().all(|it| self.is_handed_over(it.id)) =>
            {
                Ok(Decision::Finish)
            }
            Step::Cluster(operation) => Ok(Decision::Execute(Action::Cluster(operation), Vec::new())),
            Step::Run(task, group) => Ok(self.run(task, group)),
            Step::Await(condition) => self.holds(condition).map(|()| Decision::Finish),
            Step::Confirm => Ok(Decision::Confirm(self.question())),
            // The first confirmation has shown the findings.
            Step::ConfirmFeatures | Step::ConfirmHandOver if self.options.is_confirmed => {
                Ok(Decision::Finish)
            }
            Step::ConfirmFeatures => Ok(Decision::Confirm(self.features_question())),
            Step::ConfirmHandOver => Ok(Decision::Confirm(self.hand_over_question())),
            Step::ConfirmOutage => Ok(Decision::Confirm(self.outage_question())),
            Step::Resume(group) => self.resume(group),
            Step::StopBrokers => self.stop_brokers(),
            Step::StopControllers => self.stop_controllers(),
            Step::StartBrokers(setup) => self.start_brokers(setup),
            Step::StartControllers(setup) => self.start_controllers(setup),
            Step::RestartBrokers(setup) => self.restart_brokers(setup),
            Step::RestartControllers(setup) => self.restart_controllers(setup),
        }
    }

    /// Returns `decision`, or the task that must precede it because it starts a broker after a failed start.
    pub(super) fn recover_first(&self, decision: Decision) -> Decision {
        let Decision::Execute(Action::Start(launches), _) = &decision else {
            return decision;
        };
        let starting = launches.iter().map(|launch| launch.node);
        let unready = Vec::from_iter(starting.filter(|node| self.history.unready.contains(node)));
        if unready.is_empty() {
            return decision;
        }
        Decision::Execute(Action::Run(Task::ForceRecovery, unready), Vec::new())
    }

    fn run(&self, task: Task, group: Group) -> Decision {
        let mut nodes = group.ids(self.manifest);
        nodes.retain(|node| task != Task::Undo || self.history.attempt.written.contains(node));
        if nodes.is_empty() {
            return Decision::Finish;
        }
        Decision::Execute(Action::Run(task, nodes), Vec::new())
    }

    fn holds(&self, condition: Condition) -> Gate {
        match condition {
            Condition::Shadow => self.is_in_phase(&[Phase::Shadow]),
            Condition::Registered => self.are_controllers_registered(),
            Condition::Finalizable => self.can_finalize(),
            Condition::Finalized => self.is_in_phase(&[Phase::Finalized]),
            Condition::DualWrite => {
                self.is_in_phase(&[Phase::DualWrite])?;
                self.are_live(&Group::Brokers.ids(self.manifest))?;
                self.has_parity()
            }
            Condition::Leaders => self.accept_writes(),
            Condition::Replicas => self.are_in_sync(&Group::Brokers.ids(self.manifest)),
            Condition::Healthy => {
                let mut controllers = self.manifest.controllers();
                controllers.try_for_each(|node| self.is_controller_ready(node.id))?;
                self.are_in_sync(&Group::Brokers.ids(self.manifest))
            }
        }
    }

    fn question(&self) -> String {
        let action = match self.manifest.method {
            Method::Offline => "Start the brokers in KRaft mode",
            Method::Online => "Finalize the migration",
        };
        format!(
            "{action}? Cluster {} cannot be rolled back afterwards: only `kraft-bridge revert`, which stops all nodes, \
             returns it to ZooKeeper.",
            self.manifest.cluster_id
        )
    }

    fn features_question(&self) -> String {
        let release = self.manifest.release;
        let mut question = format!(
            "Enable the features of Kafka {release}? Older brokers cannot join the cluster afterwards."
        );
        let changes = FEATURE_CHANGES.iter().filter(|(since, _)| *since <= release);
        question.extend(changes.map(|(_, change)| format!("\n- {change}")));
        question
    }

    fn outage_question(&self) -> String {
        let start = self.history.remaining().iter().find_map(|step| step.starts());
        let program = start.expect("a revert starts the brokers").1.program;
        format!(
            "Stop all nodes of cluster {}, and start the brokers in ZooKeeper mode with {} (`{program}`)? All \
             partitions are unavailable in between. The revert cannot be undone once a broker starts.",
            self.manifest.cluster_id,
            program.software(self.manifest)
        )
    }

    /// Returns true if all brokers run, and none is being restarted.
    pub(super) fn are_brokers_up(&self) -> bool {
        let mut brokers = self.manifest.brokers().map(|node| node.id);
        brokers.all(|id| self.history.process(id) == Process::Ready && self.observation.is_running(id))
    }

    /// Returns true if `action` begins an online migration. The blockers of its later restarts must stop it here.
    pub(super) fn begins_online_migration(&self, action: &Action) -> bool {
        (self.manifest.method, self.history.goal()) == (Method::Online, Goal::Migrate)
            && self.history.attempt.handled.is_empty()
            && matches!(action, Action::Run(Task::Format, _) | Action::Stop(_))
    }

    pub(super) fn is_rollback(&self) -> bool {
        self.history.goal() == Goal::RollBack
    }

    /// Returns true if a node that is not up has had enough time since an earlier run started it.
    pub(super) fn is_overdue(&self, node: NodeId) -> bool {
        let has_waited = match self.history.process(node) {
            Process::Starting { has_failed: true, .. } if !self.is_listening(node) => true,
            Process::Starting { since, .. } => self.has_passed(START_GRACE_PERIOD, since),
            Process::Ready | Process::Stopping | Process::Stopped => true,
        };
        has_waited && !self.done.started.contains(&node)
    }

    /// Returns true if `period` has passed. A short timeout shortens it, or the gate could never open.
    pub(super) fn has_passed(&self, period: Duration, since: Timestamp) -> bool {
        let period = self
            .options
            .timeout
            .map_or(period, |timeout| period.min(timeout / 2));
        elapsed(since, self.now) >= period
    }

    /// Returns the reason to wait for a part of the observation that is missing.
    pub(super) fn missing(&self, what: &str) -> Wait {
        Wait::new(match self.observation.problems.as_slice() {
            [] => what.to_owned(),
            problems => format!("{what}: {}", problems.join("; ")),
        })
    }
}

/// Returns the time between two readings of the wall clock, or zero if the clock was set back.
pub(super) fn elapsed(since: Timestamp, now: Timestamp) -> Duration {
    Duration::from_millis(u64::try_from(now.0.saturating_sub(since.0)).unwrap_or(0))
}
