//! The revert of a migration that is past the point of no return, and the undo of that revert.
//!
//! ```text
//! migration ─▶ checks ─▶ stopped ─▶ written ─▶ started in ZooKeeper mode ─▶ reverted
//!     ▲                     └──────────┴─▶ undo ─┐
//!     └──────────────────────────────────────────┘
//! ```
//!
//! After an undo, the migration continues where it was. Neither a revert nor an undo waits for a healthy cluster.

use std::collections::BTreeMap;

use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_protocol::NodeId;

use super::gates::named;
use super::history::History;
use super::journal::Order;
use super::procedure::Procedure;
use super::situation::Situation;
use super::step::{Group, Setup, Step, check_transactions, included};
use super::table::Condition;
use super::{Goal, Launch, Operation, Rejection, RevertOperation, RevertState, RevertTask, Task};
use crate::Manifest;
use crate::restart::RestartPoint;

const CHECK_STOPPED: Step = run(RevertTask::CheckStopped, Group::All);
const WRITE_ZOOKEEPER: Step = operate(RevertOperation::Apply);
const WRITE_BROKERS: Step = run(RevertTask::Apply, Group::Brokers);
const RESTORE_ZOOKEEPER: Step = operate(RevertOperation::Undo);

/// The state of a revert and of its undo.
#[derive(Clone, Debug)]
pub(super) struct Revert {
    pub(super) state: RevertState,
    /// True once an action may have changed the cluster.
    has_acted: bool,
    has_written_brokers: bool,
    /// The launches in KRaft mode, from the first attempt to start a broker until all have started.
    pub(super) undo_launches: Option<BTreeMap<NodeId, Launch>>,
    pub(super) procedure: Procedure,
    pub(super) order: Order,
}

const fn run(task: RevertTask, group: Group) -> Step {
    Step::Run(Task::Revert(task), group)
}

const fn operate(operation: RevertOperation) -> Step {
    Step::Cluster(Operation::Revert(operation))
}

fn revert_steps(manifest: &Manifest, release: ZkRelease) -> Vec<Step> {
    let has_controllers = Group::Controllers.nodes(manifest).next().is_some();
    let setup = Setup {
        program: manifest.revert_program(release),
        stage: manifest.revert_stage(release),
    };
    included([
        (true, run(RevertTask::Export, Group::Voters)),
        (true, operate(RevertOperation::Check)),
        (true, run(RevertTask::Check, Group::Brokers)),
        (true, check_transactions(RestartPoint::RevertStop)),
        (true, Step::ConfirmOutage),
        (true, Step::StopBrokers),
        // Brokers need the controllers for a controlled shutdown.
        (has_controllers, Step::StopControllers),
        (true, run(RevertTask::ExportFinal, Group::All)),
        (true, operate(RevertOperation::CheckFinal)),
        (true, run(RevertTask::CheckFinal, Group::Brokers)),
        (true, check_transactions(RestartPoint::RevertStart)),
        (true, CHECK_STOPPED),
        (true, WRITE_ZOOKEEPER),
        (true, WRITE_BROKERS),
        (true, CHECK_STOPPED),
        (true, Step::StartBrokers(setup)),
        (true, Step::Await(Condition::Leaders)),
        (true, Step::Await(Condition::Replicas)),
        (true, operate(RevertOperation::Verify)),
        (has_controllers, run(RevertTask::SetAside, Group::Controllers)),
    ])
}

impl Revert {
    /// Begins a revert. `has_acted` is true if it replaces an undo that has only nodes left to start.
    pub(super) fn new(manifest: &Manifest, release: ZkRelease, has_acted: bool) -> Revert {
        Revert {
            state: RevertState {
                release,
                has_written: false,
                is_past_undo: false,
            },
            has_acted,
            has_written_brokers: false,
            undo_launches: None,
            procedure: Procedure::new(Goal::Revert(release), revert_steps(manifest, release)),
            // The brokers stop together. Their starts are ordered when the last leaders are known.
            order: Order {
                batches: vec![Group::Brokers.ids(manifest)],
                leaderless: Vec::new(),
            },
        }
    }

    /// Begins the undo, and restores the `launches` that a failed start has replaced.
    pub(super) fn undo(&mut self, manifest: &Manifest, launches: &mut BTreeMap<NodeId, Launch>) {
        launches.extend(self.undo_launches.take().unwrap_or_default());
        self.state.is_past_undo = false;
        let has_controllers = Group::Controllers.nodes(manifest).next().is_some();
        let steps = included([
            (self.has_written_brokers, Step::StopBrokers),
            (self.has_written_brokers, run(RevertTask::Undo, Group::Brokers)),
            (self.state.has_written, RESTORE_ZOOKEEPER),
            (true, check_transactions(RestartPoint::UndoStart)),
            (has_controllers, Step::Resume(Group::Controllers)),
            (true, Step::Resume(Group::Brokers)),
        ]);
        self.procedure = Procedure::new(Goal::UndoRevert, steps);
    }

    /// Returns to the step at which a revert resumes, which can precede its last change.
    pub(super) fn rewind(&mut self) {
        let procedure = &mut self.procedure;
        match procedure.goal {
            // The nodes may have run for days since.
            Goal::Revert(_) if !self.state.has_written => procedure.move_to(|_| true),
            // The writes are idempotent, and check the files that the operator may have edited since.
            Goal::Revert(_) if !self.state.is_past_undo => procedure.move_to(|step| *step == CHECK_STOPPED),
            // A broker may have been stopped because it ran the wrong release.
            Goal::Revert(_) if procedure.step().is_some_and(Step::is_check) => {
                procedure.move_to(|step| matches!(step, Step::StartBrokers(_)));
            }
            _ => {}
        }
    }

    /// Notes that an action of `step`, which is not a check, is about to run.
    pub(super) fn execute(&mut self, step: Step, launches: &BTreeMap<NodeId, Launch>) {
        self.has_acted = true;
        self.state.has_written |= step == WRITE_ZOOKEEPER;
        self.has_written_brokers |= step == WRITE_BROKERS;
        if matches!(step, Step::StartBrokers(_)) && !self.state.is_past_undo {
            (self.state.is_past_undo, self.undo_launches) = (true, Some(launches.clone()));
        }
    }

    pub(super) fn finish(&mut self, step: Step) {
        self.undo_launches = None;
        if step == RESTORE_ZOOKEEPER {
            (self.state.has_written, self.has_written_brokers) = (false, false);
        }
    }
}

impl History {
    /// Returns to the migration if a revert has changed nothing, or is completely undone. Call it between runs.
    pub(super) fn drop_void_revert(&mut self) {
        let is_undone = self.goal() == Goal::UndoRevert && self.step().is_none();
        self.revert.take_if(|revert| is_undone || !revert.has_acted);
    }

    /// Returns true if a broker can have started in ZooKeeper mode, also without the plan.
    pub(super) fn has_reverted_brokers(&self) -> bool {
        self.revert.as_ref().is_some_and(|it| it.has_written_brokers)
    }

    /// Returns why the migration can be neither continued nor rolled back; `None` if there is no revert.
    pub(super) fn revert_rejection(&self) -> Option<Rejection> {
        let release = self.revert.as_ref()?.state.release;
        Some(match (self.goal(), self.step()) {
            (Goal::UndoRevert, _) => Rejection::UndoInProgress,
            (_, Some(_)) => Rejection::RevertInProgress,
            (_, None) => Rejection::Reverted(release),
        })
    }

    /// Checks that a revert to `release` can begin or resume; `None` stands for an undo.
    pub(super) fn check_revert(&self, release: Option<ZkRelease>) -> Result<(), Rejection> {
        let Some(Revert { state, .. }) = &self.revert else {
            if !self.attempt.is_past_rollback {
                return Err(Rejection::BeforeRevert);
            }
            return release.map(drop).ok_or(Rejection::NothingToUndo);
        };
        match (self.goal(), release) {
            (_, None) if state.is_past_undo && !self.is_start_in_doubt() => Err(Rejection::PastUndo),
            (Goal::UndoRevert, Some(_)) if state.has_written => Err(Rejection::UndoInProgress),
            (Goal::Revert(_), Some(other)) if other != state.release => {
                Err(Rejection::OtherRelease(state.release))
            }
            _ => Ok(()),
        }
    }
}

impl Situation<'_> {
    /// Returns the problem if a process runs that must not run at this point of a revert or its undo.
    pub(super) fn revert_mismatch(&self, state: RevertState) -> Option<String> {
        if state.is_past_undo {
            return self
                .running_controllers()
                .or_else(|| self.other_release(state.release));
        }
        let registered: Vec<NodeId> = self.brokers_in_zookeeper().collect();
        if state.has_written && !registered.is_empty() {
            return Some(format!(
                "ZooKeeper has a live broker that this plan has not started ({}); stop it immediately, then \
                 run the command again",
                named("broker", &registered)
            ));
        }
        let history = self.history;
        let is_stopped = history.goal() != Goal::UndoRevert
            && !history.remaining().contains(&Step::StopBrokers)
            && history.step() != Some(Step::StopControllers);
        let running: Vec<NodeId> = self.observation.listening.iter().copied().collect();
        let fix = if state.has_written {
            "undo the revert, and then run it again"
        } else {
            "run the revert again"
        };
        (is_stopped && !running.is_empty()).then(|| {
            format!(
                "{} ran again after the shutdown, so the exported metadata may be out of date; disable \
                 automatic restarts, {fix}",
                named("node", &running)
            )
        })
    }

    fn running_controllers(&self) -> Option<String> {
        let mut running = Group::Controllers.ids(self.manifest);
        running.retain(|&node| self.is_listening(node));
        (!running.is_empty()).then(|| {
            format!(
                "the metadata is in ZooKeeper again, but a controller is running ({}); stop it, and disable \
                 its service",
                named("node", &running)
            )
        })
    }

    fn other_release(&self, release: ZkRelease) -> Option<String> {
        let line = KafkaVersion::from(release).to_string();
        let brokers = self.observation.health.iter().flat_map(|health| &health.brokers);
        let mut versions = brokers.filter_map(|(id, broker)| Some((*id, broker.version.as_ref()?)));
        let (id, version) = versions.find(|(id, version)| **version != line && self.is_listening(*id))?;
        Some(format!(
            "broker {id} runs Kafka {version}, but its data is prepared for Kafka {release}, so it may serve no \
             committed offsets; stop it immediately, and make the executor start Kafka {release} as {}",
            self.manifest.revert_program(release)
        ))
    }
}
