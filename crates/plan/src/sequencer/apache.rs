//! The steps and gates of an online migration with Apache Kafka's controllers.
//!
//! The first of them that is elected without `zookeeper.metadata.migration.enable` finalizes the migration, whatever
//! mode the brokers are in. Any election can do that, so the first such start is the point of no return.

use kraft_bridge_health::Phase;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::NodeId;

use super::drift::Drift;
use super::gates::{Gate, none_are, require};
use super::history::Process;
use super::situation::Situation;
use super::step::{Changes, Group, Setup, Step, check_transactions, included, kraft_steps};
use super::table::Condition;
use super::{ApacheProcess, Goal, Operation, Task};
use crate::restart::RestartPoint;
use crate::{Manifest, Method, Program, Stage};

const MIGRATING: Setup = Setup::new(Program::KafkaBridge, Stage::Migration);
/// A controller of Kafka 4 would stop writing ZooKeeper without recording that.
const FINALIZING: Setup = Setup::new(Program::KafkaBridge, Stage::Kraft);

pub(super) const FINALIZE: Step = Step::RestartControllers(FINALIZING);
pub(super) const CHECK_RELEASE: Step = Step::Cluster(Operation::CheckRelease);
pub(super) const RELEASE: Step = Step::Cluster(Operation::Release);
/// A controller that started on its old log would take over again, and overwrite ZooKeeper.
const SET_LOGS_ASIDE: Step = Step::Run(Task::Undo, Group::Controllers);

pub(crate) fn steps(manifest: &Manifest) -> Vec<Step> {
    let is_direct = manifest.upgrades_in_dual_write;
    let takeover = vec![
        Step::Run(Task::Format, Group::Controllers),
        Step::StartControllers(MIGRATING),
        Step::Await(Condition::Registered),
        Step::RestartBrokers(Setup::online_broker(manifest, Stage::Migration)),
        Step::Await(Condition::DualWrite),
        Step::Cluster(Operation::VerifyCopy),
    ];
    let finalization = included([
        (true, Step::Await(Condition::Finalizable)),
        (true, Step::Cluster(Operation::CheckTarget)),
        (true, Step::Run(Task::Recheck, Group::All)),
        (true, Step::Cluster(Operation::CheckData)),
        (true, Step::Confirm),
        (true, FINALIZE),
        (true, Step::Await(Condition::Finalized)),
        // From here on, the controllers reject the topic configs that the target release cannot start with.
        (true, Step::RestartControllers(Setup::FINAL)),
        (true, Step::Cluster(Operation::CheckTopics)),
        (!is_direct, Step::RestartBrokers(Setup::FINAL)),
        (!is_direct, Step::Cluster(Operation::CheckData)),
        (true, Step::ConfirmFeatures),
        (true, Step::Cluster(Operation::UpgradeFeatures)),
        (true, Step::Await(Condition::Healthy)),
        (!is_direct, check_transactions(RestartPoint::Rolled)),
        (true, Step::Cluster(Operation::CheckActivity)),
    ]);
    [takeover, kraft_steps(manifest), finalization].concat()
}

pub(crate) fn rollback_steps(migration: Setup, old: Setup, changes: Changes) -> Vec<Step> {
    included([
        (changes.has_kraft_brokers, CHECK_RELEASE),
        (changes.has_kraft_brokers, Step::RestartBrokers(migration)),
        (changes.has_migration_brokers, CHECK_RELEASE),
        (changes.has_controllers, Step::StopControllers),
        (changes.has_controllers || changes.has_migration_brokers, RELEASE),
        (changes.has_written, SET_LOGS_ASIDE),
        (
            changes.has_migration_brokers,
            Step::Cluster(Operation::CheckController),
        ),
        (changes.has_stopped_brokers, Step::RestartBrokers(old)),
    ])
}

impl Drift<'_> {
    /// Returns the setup that an Apache Kafka controller of an online migration runs, if the plan has a file for it.
    pub(super) fn apache_setup(&self, node: NodeId, process: ApacheProcess) -> Option<Setup> {
        let target = self.manifest.release;
        // Only the journal distinguishes the last two files on one release.
        let is_final = process.release.is_none_or(|it| it >= target)
            && (target > Release::V3_9 || self.history.has_launch(node, Setup::FINAL));
        if process.is_migrating {
            return Some(MIGRATING);
        }
        self.manifest
            .migrates_with_apache()
            .then_some(if is_final { Setup::FINAL } else { FINALIZING })
    }
}

impl Situation<'_> {
    /// Returns true if the remaining steps need controllers in migration mode.
    pub(super) fn needs_migration_quorum(&self) -> bool {
        let (history, migration) = (
            self.history,
            Setup::online_broker(self.manifest, Stage::Migration),
        );
        match history.goal() {
            Goal::Migrate => self.manifest.method == Method::Online && !history.is_past_rollback(),
            _ if history.remaining().contains(&Step::Cluster(Operation::Rollback)) => true,
            // Without a reading of ZooKeeper, a broker may be the controller again.
            _ => {
                history.remaining().contains(&Step::RestartBrokers(migration))
                    && self.zookeeper_brokers().is_ok()
                    && !self.is_released()
            }
        }
    }

    /// Returns true if a rollback finds ZooKeeper to be the source of truth. These controllers do not record that.
    pub(super) fn is_released(&self) -> bool {
        let seen = self.observation;
        self.history.procedure().steps.contains(&RELEASE)
            && (seen.zookeeper_controller.is_some()
                || seen.phase == Some(Phase::Zookeeper)
                || seen.is_unclaimed)
    }

    /// Returns true if a rollback has released ZooKeeper, but the controllers still have their logs.
    pub(super) fn is_after_release(&self) -> bool {
        self.history.step() == Some(SET_LOGS_ASIDE) && self.history.procedure().steps.contains(&RELEASE)
    }

    /// Returns true if `step` would cause an election that overwrites ZooKeeper after a rollback by hand.
    pub(super) fn would_take_over_again(&self, step: Step) -> Gate<bool> {
        let (history, seen) = (self.history, self.observation);
        let starts_controllers = matches!(
            step,
            Step::Resume(Group::Controllers) | Step::RestartControllers(_)
        );
        if !starts_controllers || !self.manifest.migrates_with_apache() || history.is_past_rollback() {
            return Ok(false);
        }
        self.zookeeper_brokers()?;
        // The journal may end before the takeover.
        Ok(seen.is_unclaimed && history.attempt.has_migration_brokers && seen.phase != Some(Phase::Shadow))
    }

    /// Returns the repair that precedes all others, with its reason.
    pub(super) fn quorum_repair(&self, is_new_run: bool) -> Option<(Vec<Step>, String)> {
        let (history, setup) = (self.history, Setup::controller(self.manifest, Stage::Migration));
        let mut running = Group::Controllers
            .ids(self.manifest)
            .into_iter()
            .filter(|&id| self.is_listening(id));
        let is_after_release = self.is_after_release();
        if is_after_release || history.step() == Some(RELEASE) {
            if let Some(id) = running.find(|&id| history.may_have_run(id)) {
                let steps = included([(true, Step::StopControllers), (is_after_release, RELEASE)]);
                return Some((steps, format!("controller {id} is running again")));
            }
            return (is_after_release && is_new_run && !self.is_released()).then(|| {
                (
                    vec![RELEASE],
                    "the controllers may have taken over again".to_owned(),
                )
            });
        }
        let problem = |id| match history.launches.get(&id)? {
            _ if history.process(id) != Process::Ready => None,
            _ if history.stuck == Some(id) => {
                Some(format!("restarting controller {id}, which usually repairs that"))
            }
            launch if launch.stage != setup.stage => Some(format!(
                "controller {id} runs without zookeeper.metadata.migration.enable, so its election would end the migration"
            )),
            launch => (launch.program != setup.program).then(|| {
                format!(
                    "controller {id} does not run {} yet",
                    self.manifest.controller_kind
                )
            }),
        };
        let problem = running
            .find_map(problem)
            .filter(|_| self.needs_migration_quorum())?;
        Some((vec![Step::RestartControllers(setup)], problem))
    }

    /// Returns true if the active controller does not compare ZooKeeper with its log.
    pub(super) fn needs_comparison(&self) -> bool {
        self.observation
            .migration
            .as_ref()
            .is_some_and(|it| it.needs_comparison)
    }

    /// Opens once the takeover waits for no controller.
    pub(super) fn are_controllers_registered(&self) -> Gate {
        self.is_in_phase(&[Phase::Shadow, Phase::DualWrite])?;
        let stuck = self
            .migration()?
            .stuck
            .filter(|_| self.observation.phase == Some(Phase::Shadow));
        none_are("controller", stuck.map(|(id, _)| id), "not registered")
    }

    /// Opens if a finalization leaves no broker without a controller.
    pub(super) fn can_finalize(&self) -> Gate {
        self.are_serving(&Group::Brokers.ids(self.manifest), Stage::Kraft)?;
        let blockers = &self.migration()?.blockers;
        require(blockers.is_empty(), || blockers.join("; "))
    }
}
