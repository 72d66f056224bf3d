//! The conditions of the schedule, and the arguments of its checks, in the order of the table.

use std::time::Duration;

use kraft_bridge_health::{BrokerMode, Phase};
use kraft_bridge_protocol::NodeId;

use crate::restart::RestartPoint;
use crate::sequencer::gates::select;
use crate::sequencer::history::Process;
use crate::sequencer::journal::Event;
use crate::sequencer::situation::{Decision, Situation};
use crate::sequencer::step::{Group, Setup, Step, combined_nodes_needed};
use crate::sequencer::table::Condition;
use crate::sequencer::{Action, Goal, Launch, Operation, Programs, Restart, Task, apache};
use crate::{Method, Stage};

/// The time after which a broker that is live counts as slow to catch up.
const CATCH_UP_TIME: Duration = Duration::from_secs(10);

/// Everything that the schedule depends on.
pub(in crate::sequencer) struct Point<'a> {
    pub(in crate::sequencer) situation: Situation<'a>,
    /// The decision that the checks precede; `None` at a moment before it is made.
    pub(in crate::sequencer) decision: Option<&'a Decision>,
    pub(in crate::sequencer) run: RunFacts,
}

/// The facts about this run that neither the journal nor an observation has.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::sequencer) struct RunFacts {
    pub(in crate::sequencer) is_dry: bool,
    /// True if the cluster can have been unobserved for a while: between two runs, or during the question.
    pub(in crate::sequencer) has_paused: bool,
    /// True once [`Task::CheckPrepared`] or [`Task::CheckKraft`] has passed.
    pub(in crate::sequencer) has_checked_brokers: bool,
    /// True for a rollback or an undo after the brokers may have started, until a check shows that none has run.
    pub(in crate::sequencer) reverses_start: bool,
}

/// The clients that [`Check::Activity`](super::Check::Activity) waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    /// Between two restarts: those that already seem to have stopped.
    Overdue,
    /// After the first restart: the frequent ones that a restarted broker has taken over.
    Frequent,
    /// Before a pause, and after a last restart that no step checks: all that a restarted broker has taken over.
    Exposed,
    /// After the last restart: also slower ones, and the frequent ones that have worked before.
    Final,
}

/// A point between two restarts at which the clients are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sequencer) struct Checkpoint {
    pub(super) setup: Setup,
    /// The number of brokers that run with that setup.
    restarted: usize,
    /// True until the interval after the last restart has passed.
    is_in_interval: bool,
}

impl Point<'_> {
    pub(super) fn always(&self) -> bool {
        true
    }

    pub(super) fn is_real_run(&self) -> bool {
        !self.run.is_dry
    }

    /// A revert repeats its checks anyway, and `preflight` must not block a rollback.
    pub(super) fn is_migration(&self) -> bool {
        self.situation.history.goal() == Goal::Migrate
    }

    pub(super) fn reverses_start(&self) -> bool {
        self.run.reverses_start
    }

    pub(super) fn programs(&self) -> Programs {
        self.situation.history.programs(self.situation.manifest)
    }

    pub(super) fn is_changing_step(&self) -> bool {
        self.step().is_some_and(|step| !step.is_check())
    }

    pub(super) fn is_irreversible_step(&self) -> bool {
        match self.step() {
            Some(Step::Confirm | Step::ConfirmFeatures | Step::ConfirmOutage) => true,
            Some(Step::StartBrokers(_)) => self.situation.history.can_undo(),
            _ => false,
        }
    }

    pub(super) fn relies_on_capture(&self) -> bool {
        let reads_capture = matches!(
            self.action(),
            Some(Action::Cluster(Operation::VerifyMetadata) | Action::Run(Task::CheckPrepared, _))
        );
        reads_capture
            && self.is_offline_procedure()
            && self.run.has_paused
            && !self.situation.history.is_past_rollback()
    }

    /// A rollback has no step for the recording, because it can be abandoned only until its first step has finished.
    pub(super) fn needs_recording(&self) -> bool {
        let Situation {
            manifest, history, ..
        } = self.situation;
        let is_first_restart = self.is_migration()
            && matches!(self.step(), Some(Step::RestartBrokers(setup)) if setup.stage.mode() != BrokerMode::Kraft)
            && !history.attempt.has_handled(manifest, Group::Brokers);
        (is_first_restart || self.situation.is_rollback())
            && self.is_real_run()
            && !self.stopping().is_empty()
            && !self.ready_to_stop().is_empty()
    }

    pub(super) fn restart_point(&self) -> RestartPoint {
        if self.is_revert() && self.step() == Some(Step::StopBrokers) {
            RestartPoint::RevertStop
        } else {
            RestartPoint::Rolling
        }
    }

    pub(super) fn exposes_transactions(&self) -> bool {
        let (Some(step), Some(action)) = (self.step(), self.action()) else {
            return false;
        };
        let Situation {
            manifest, history, ..
        } = self.situation;
        let stops_running_node = || self.stopping().iter().any(|&id| self.situation.is_listening(id));
        match (history.goal(), step, action) {
            (Goal::Revert(_), Step::StopBrokers, _) => true,
            (_, _, Action::Cluster(Operation::Finalize)) => !manifest.upgrades_in_dual_write,
            (_, apache::FINALIZE, Action::Stop(_)) => {
                !manifest.upgrades_in_dual_write && !history.is_past_rollback()
            }
            // If the only voter has failed in the hand-over, the check cannot pass until it is back.
            (_, Step::RestartBrokers(Setup::FINAL), Action::Stop(_)) => {
                !history.procedure().has_confirmed_hand_over() || stops_running_node()
            }
            (Goal::RollBack, Step::RestartBrokers(_), Action::Stop(stopped)) => {
                stops_running_node() && self.upgraded_brokers().iter().any(|id| !stopped.contains(id))
            }
            _ => self.situation.begins_online_migration(action),
        }
    }

    pub(super) fn all_restarts(&self) -> Vec<Restart> {
        self.situation.restarts(&Group::All.ids(self.situation.manifest))
    }

    pub(super) fn are_brokers_up(&self) -> bool {
        self.situation.are_brokers_up()
    }

    /// The journal may be older than the cluster, and the controllers' logs would be set aside.
    pub(super) fn reverts_directories(&self) -> bool {
        matches!(self.action(), Some(Action::Run(Task::Undo, _))) && self.is_offline_procedure()
    }

    pub(super) fn stopping_restarts(&self) -> Vec<Restart> {
        self.situation.restarts(self.stopping())
    }

    /// Returns true if the run itself must establish parity before this stop.
    pub(super) fn relies_on_parity(&self) -> bool {
        let situation = &self.situation;
        situation.needs_comparison()
            && situation.policy.requires_parity
            && !situation.history.is_past_rollback()
            && matches!(self.step(), Some(Step::RestartBrokers(_)))
            && !self.stopping().iter().all(|&id| situation.is_down(id))
    }

    /// Returns true if the next active controller overwrites or abandons ZooKeeper. The restart of a controller that
    /// lacks the migration flag must not wait for this check, because its election would finalize.
    pub(super) fn discards_direct_writes(&self) -> bool {
        let history = self.situation.history;
        let is_stuck = |&id: &NodeId| history.stuck == Some(id);
        self.situation.needs_comparison()
            && !history.is_past_rollback()
            && (self.step() == Some(apache::FINALIZE) || self.stopping().iter().any(is_stuck))
    }

    /// Returns true if the controllers take over once the stopping brokers are back.
    pub(super) fn precedes_takeover(&self) -> bool {
        let situation = &self.situation;
        let setup = Setup::online_broker(situation.manifest, Stage::Migration);
        let is_back = |id| self.stopping().contains(&id) || situation.is_restarted(id, setup);
        !situation.is_rollback()
            && self.step() == Some(Step::RestartBrokers(setup))
            && self.all_brokers().into_iter().all(is_back)
            && !self.relies_on_parity()
    }

    /// Returns the brokers to record. One that has not been ready since its start keeps its earlier record.
    pub(super) fn ready_to_stop(&self) -> Vec<NodeId> {
        // One recording precedes all stops of an outage.
        let is_outage = self.step() == Some(Step::StopBrokers);
        select(&self.all_brokers(), |id| {
            (is_outage || self.stopping().contains(&id))
                && self.situation.history.process(id) == Process::Ready
                && self.situation.observation.is_running(id)
        })
    }

    pub(super) fn is_revert(&self) -> bool {
        matches!(self.situation.history.goal(), Goal::Revert(_))
    }

    /// Returns true if topics may have become compacted since their batches were searched.
    pub(super) fn with_batches(&self) -> bool {
        !self.run.has_checked_brokers
    }

    /// Returns true if the target release starts during dual write, and no broker runs it yet.
    pub(super) fn is_first_upgrade(&self) -> bool {
        self.situation.observation.phase == Some(Phase::DualWrite)
            && self.launching().iter().any(|launch| launch.stage == Stage::Final)
            && self.upgraded_brokers().is_empty()
    }

    pub(super) fn final_brokers(&self) -> Vec<NodeId> {
        select(&self.all_brokers(), |id| {
            self.launching().contains(&Setup::FINAL.launch(id))
        })
    }

    pub(super) fn relies_on_preparation(&self) -> bool {
        self.is_offline_procedure() && !self.run.has_checked_brokers
    }

    pub(super) fn stopped_brokers(&self) -> Vec<NodeId> {
        select(&self.all_brokers(), |id| !self.situation.is_listening(id))
    }

    pub(super) fn rolls_back_outage(&self) -> bool {
        self.is_offline_procedure() && self.situation.is_rollback()
    }

    pub(super) fn launching_brokers(&self) -> Vec<NodeId> {
        select(&self.all_brokers(), |id| {
            self.launching().iter().any(|launch| launch.node == id)
        })
    }

    pub(super) fn serving_brokers(&self) -> Vec<Launch> {
        let mut launches = self.batch();
        launches.retain(|launch| self.serves(launch));
        launches
    }

    pub(super) fn starting_brokers(&self) -> Vec<NodeId> {
        self.batch().iter().map(|launch| launch.node).collect()
    }

    /// Returns true if all brokers of a rolling restart's batch serve. Kafka can elect a replica as soon as it is in
    /// sync, long before the others are. In an outage, a difference must not keep the other brokers down.
    pub(super) fn is_batch_serving(&self) -> bool {
        matches!(self.step(), Some(Step::RestartBrokers(_)))
            && self.batch().iter().all(|launch| self.serves(launch))
    }

    /// One replica that never catches up must not keep the others from being checked.
    pub(super) fn is_slow_to_catch_up(&self) -> bool {
        let mut since = self
            .starting_brokers()
            .into_iter()
            .map(|id| self.situation.done.registered_at.get(&id));
        self.is_batch_serving()
            && since.all(|since| since.is_some_and(|&since| self.situation.has_passed(CATCH_UP_TIME, since)))
    }

    pub(super) fn batch_launches(&self) -> Vec<Launch> {
        self.responding_launches(&self.starting_brokers())
    }

    pub(super) fn ready_launches(&self) -> Vec<Launch> {
        self.responding_launches(self.ready())
    }

    pub(super) fn ready_brokers(&self) -> Vec<NodeId> {
        select(&self.all_brokers(), |id| self.ready().contains(&id))
    }

    /// Returns false in an outage whose replicas a later step waits for.
    pub(super) fn has_awaited_replicas(&self) -> bool {
        !matches!(self.step(), Some(Step::StartBrokers(_))) || self.situation.policy.awaits_replicas
    }

    pub(super) fn exposed_clients(&self) -> Extent {
        match self.awaited_clients() {
            Extent::Overdue => Extent::Frequent,
            wider => wider,
        }
    }

    pub(super) fn awaited_clients(&self) -> Extent {
        let is_last = |point: Checkpoint| point.restarted == self.all_brokers().len();
        if self.situation.pacer.restarts_left() == 0 || self.situation.checkpoint().is_some_and(is_last) {
            Extent::Exposed
        } else {
            Extent::Overdue
        }
    }

    pub(super) fn is_checkpoint(&self) -> bool {
        self.situation.checkpoint().is_some()
    }

    pub(super) fn all_brokers(&self) -> Vec<NodeId> {
        Group::Brokers.ids(self.situation.manifest)
    }

    pub(super) fn ends_outage(&self) -> bool {
        match self.step() {
            Some(Step::Await(Condition::Replicas)) => true,
            Some(Step::Await(Condition::Healthy)) => self.situation.manifest.method == Method::Offline,
            _ => false,
        }
    }

    /// Returns the launches of the running nodes that no remaining step restarts.
    pub(super) fn settled_launches(&self) -> Vec<Launch> {
        let (history, restarts) = (self.situation.history, self.all_restarts());
        let is_settled = |launch: &Launch| {
            history.process(launch.node) == Process::Ready
                && restarts.iter().all(|restart| restart.running != *launch)
        };
        history.launches.values().copied().filter(is_settled).collect()
    }

    fn step(&self) -> Option<Step> {
        self.situation.history.step()
    }

    fn action(&self) -> Option<&Action> {
        match self.decision? {
            Decision::Execute(action, _) => Some(action),
            _ => None,
        }
    }

    /// Returns the nodes that the decision stops.
    fn stopping(&self) -> &[NodeId] {
        match self.action() {
            Some(Action::Stop(nodes)) => nodes,
            _ => &[],
        }
    }

    /// Returns the launches that the decision starts.
    fn launching(&self) -> &[Launch] {
        match self.action() {
            Some(Action::Start(launches)) => launches,
            _ => &[],
        }
    }

    /// Returns the nodes that the decision records as ready.
    fn ready(&self) -> &[NodeId] {
        match self.decision {
            Some(Decision::Record(Event::Ready { nodes })) => nodes,
            _ => &[],
        }
    }

    fn batch(&self) -> Vec<Launch> {
        self.situation.history.starting_brokers(self.situation.manifest)
    }

    fn serves(&self, launch: &Launch) -> bool {
        self.situation.are_serving(&[launch.node], launch.stage).is_ok()
    }

    /// Returns the launches of those `nodes` that are starting, and that can return their settings.
    fn responding_launches(&self, nodes: &[NodeId]) -> Vec<Launch> {
        let history = self.situation.history;
        // Controllers whose quorum needs combined nodes do not respond yet.
        let has_quorum = combined_nodes_needed(self.situation.manifest) == 0;
        let responding = select(nodes, |id| {
            (has_quorum || self.all_brokers().contains(&id))
                && matches!(history.process(id), Process::Starting { .. })
        });
        responding
            .iter()
            .filter_map(|id| history.launches.get(id).copied())
            .collect()
    }

    /// Returns true for the steps of an offline plan, except for a repair and the hand-over.
    fn is_offline_procedure(&self) -> bool {
        let history = self.situation.history;
        self.situation.manifest.method == Method::Offline
            && !history.is_repairing()
            && !history.procedure().has_confirmed_hand_over()
    }

    /// Returns the running brokers that were started with the target release.
    fn upgraded_brokers(&self) -> Vec<NodeId> {
        select(&self.all_brokers(), |id| {
            self.situation.history.has_launch(id, Setup::FINAL) && self.situation.observation.is_running(id)
        })
    }
}

impl Situation<'_> {
    /// Returns the point between two restarts, if the clients are checked here. A broker that is down comes first,
    /// because clients may be waiting for it.
    pub(in crate::sequencer) fn checkpoint(&self) -> Option<Checkpoint> {
        let Step::RestartBrokers(setup) = self.history.step()? else {
            return None;
        };
        if self.history.goal() != Goal::Migrate || self.history.is_repairing() || self.pacer.is_interrupted {
            return None;
        }
        let brokers = Group::Brokers.ids(self.manifest);
        let restarted = select(&brokers, |id| self.is_restarted(id, setup)).len();
        let has_own_step = restarted == brokers.len()
            && setup.stage == self.manifest.kraft_stage()
            && self.pacer.restarts_left() > 0;
        (restarted > 0 && self.are_brokers_up() && !has_own_step).then(|| Checkpoint {
            setup,
            restarted,
            is_in_interval: self.pacer.remaining_interval(self).is_some(),
        })
    }
}
