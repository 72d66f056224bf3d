//! The preconditions of actions that no observation shows. They are checked before the action is journaled.

use kraft_bridge_health::{BrokerMode, Phase};
use kraft_bridge_protocol::NodeId;

use super::gates::select;
use super::history::Process;
use super::situation::Situation;
use super::step::{Group, Setup, Step};
use super::{Action, Check, Goal, Launch, Operation, Task, apache};
use crate::restart::RestartPoint;
use crate::{Method, Stage};

/// The events of this run that decide whether a precondition has to be checked.
#[derive(Clone, Debug, Default)]
pub(super) struct Preconditions {
    /// True if the cluster can have been unobserved for a while: between two runs, or during the question.
    pub(super) has_paused: bool,
    /// True once [`Task::CheckPrepared`] or [`Task::CheckKraft`] has passed.
    pub(super) has_checked_brokers: bool,
    /// The setup and the number of restarted brokers with which [`Check::Activity`] last ran, and whether that was
    /// within the interval between two restarts.
    pub(super) activity_checked_at: Option<(Setup, usize, bool)>,
    /// The precondition that was checked since the last action or wait.
    pub(super) recent: Option<Check>,
}

impl Situation<'_> {
    /// Returns true if `launches` start the target release during dual write, and no broker runs it yet.
    fn is_first_upgrade(&self, launches: &[Launch]) -> bool {
        self.observation.phase == Some(Phase::DualWrite)
            && launches.iter().any(|launch| launch.stage == Stage::Final)
            && self.upgraded_brokers().is_empty()
    }

    /// Returns true if the controllers take over once the `stopped` brokers are back.
    fn precedes_takeover(&self, stopped: &[NodeId]) -> bool {
        let setup = Setup::online_broker(self.manifest, Stage::Migration);
        let mut others = self.manifest.brokers().filter(|it| !stopped.contains(&it.id));
        !self.is_rollback()
            && self.history.step() == Some(Step::RestartBrokers(setup))
            && others.all(|it| self.is_restarted(it.id, setup))
    }

    /// Returns true if the run itself must establish parity before this stop.
    fn relies_on_parity(&self, stopped: &[NodeId]) -> bool {
        self.needs_comparison()
            && self.policy.requires_parity
            && !self.history.is_past_rollback()
            && matches!(self.history.step(), Some(Step::RestartBrokers(_)))
            && !stopped.iter().all(|&id| self.is_down(id))
    }

    /// Returns the running brokers that were started with the target release.
    fn upgraded_brokers(&self) -> Vec<NodeId> {
        select(&Group::Brokers.ids(self.manifest), |id| {
            self.history.has_launch(id, Setup::FINAL) && self.observation.is_running(id)
        })
    }

    /// Returns the setup and the number of restarted brokers, if this is a point between restarts at which the clients
    /// are checked. A broker that is down comes first, because clients may be waiting for it.
    pub(super) fn activity_checkpoint(&self) -> Option<(Setup, usize)> {
        let Step::RestartBrokers(setup) = self.history.step()? else {
            return None;
        };
        if setup.stage.mode() != BrokerMode::Kraft || self.history.is_repairing() || self.pacer.is_interrupted
        {
            return None;
        }
        let brokers = Group::Brokers.ids(self.manifest);
        let restarted = select(&brokers, |id| self.is_restarted(id, setup)).len();
        let has_own_step = restarted == brokers.len()
            && setup.stage == self.manifest.kraft_stage()
            && self.pacer.restarts_left() > 0;
        (restarted > 0 && self.are_brokers_up() && !has_own_step).then_some((setup, restarted))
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

    /// Returns the check of the transactions that `action` relies on.
    pub(super) fn exposes_transactions(&self, action: &Action) -> Option<RestartPoint> {
        let is_exposed = match (self.history.goal(), self.history.step()?, action) {
            (Goal::Revert(_), Step::StopBrokers, _) => return Some(RestartPoint::RevertStop),
            (_, _, Action::Cluster(Operation::Finalize)) => !self.manifest.upgrades_in_dual_write,
            (_, apache::FINALIZE, Action::Stop(_)) => {
                !self.manifest.upgrades_in_dual_write && !self.history.is_past_rollback()
            }
            // If the only voter has failed in the hand-over, the check cannot pass until it is back.
            (_, Step::RestartBrokers(Setup::FINAL), Action::Stop(stopped)) => {
                !self.history.procedure().has_confirmed_hand_over()
                    || stopped.iter().any(|&id| self.is_listening(id))
            }
            (Goal::RollBack, Step::RestartBrokers(_), Action::Stop(stopped)) => {
                stopped.iter().any(|&id| self.is_listening(id))
                    && self.upgraded_brokers().iter().any(|id| !stopped.contains(id))
            }
            _ => self.begins_online_migration(action),
        };
        is_exposed.then_some(RestartPoint::Rolling)
    }

    /// Returns the check that must pass immediately before `action`.
    pub(super) fn precondition(&self, action: &Action, run: &Preconditions) -> Option<Check> {
        match action {
            Action::Start(_) if matches!(self.history.goal(), Goal::Revert(_)) => Some(Check::RevertConfigs),
            Action::Start(launches) if self.is_first_upgrade(launches) => Some(Check::TopicConfigs {
                with_batches: !run.has_checked_brokers,
            }),
            Action::Stop(stopped) if self.relies_on_parity(stopped) => Some(Check::Parity),
            Action::Stop(stopped) if self.precedes_takeover(stopped) => Some(Check::Takeover),
            _ if self.history.procedure().has_confirmed_hand_over() => None,
            _ if self.manifest.method == Method::Online || self.history.is_repairing() => None,
            Action::Cluster(Operation::VerifyMetadata) | Action::Run(Task::CheckPrepared, _) => {
                (run.has_paused && !self.history.is_past_rollback()).then_some(Check::Capture)
            }
            // The journal may be older than the cluster, and the controllers' logs would be set aside.
            Action::Run(Task::Undo, _) => Some(Check::Unstarted),
            Action::Start(launches) if !run.has_checked_brokers => {
                let is_started = |id| launches.contains(&Setup::FINAL.launch(id));
                let brokers = select(&Group::Brokers.ids(self.manifest), is_started);
                (!brokers.is_empty()).then_some(Check::Prepared(brokers))
            }
            _ => None,
        }
    }
}
