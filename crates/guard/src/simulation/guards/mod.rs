//! Runs the real rules of every guard. Each module has a model of what its guard reads, and can have tests for its faults.

mod activity;
mod addresses;
mod clients;
mod clocks;
mod data;
mod listeners;
mod settings;
mod transactions;

use kraft_bridge_diagnostics::{Code, Severity};
use kraft_bridge_plan::sequencer::{
    Action, Check, Ending, Extent, Failure, Goal, Next, Operation, Position, Task,
};
use kraft_bridge_protocol::NodeId;

use self::activity::ActivityModel;
pub(super) use self::data::DataModel;
use self::listeners::ListenerModel;
pub(super) use self::settings::SettingsModel;
use self::transactions::TransactionModel;
use super::driver::Driver;
use crate::{Expected, Verdict};

/// The models that no action of the cluster changes, and the results.
#[derive(Clone, Default)]
pub(super) struct Guards {
    activity: ActivityModel,
    listeners: ListenerModel,
    /// True if the brokers have counted requests that the target release rejects.
    has_old_client: bool,
    /// True if broker 1 cannot connect to the controllers.
    has_firewall: bool,
    /// The broker whose clock is wrong.
    clock_ahead: Option<NodeId>,
    pub(super) transactions: TransactionModel,
    /// The code and the severity of each finding of the last run.
    pub(super) reported: Vec<(Code, Severity)>,
}

impl Guards {
    /// Drops what does not outlive a run.
    pub(super) fn begin_run(&mut self) {
        self.reported.clear();
        self.activity.reload();
    }

    /// Returns the ending that the operator sees. A dry run continues after blockers, and fails at its end.
    pub(super) fn conclude(&self, ending: Ending) -> Ending {
        let severities = self.reported.iter().map(|(_, severity)| *severity);
        match (
            ending,
            severities
                .filter(|&severity| severity == Severity::Blocker)
                .count(),
        ) {
            (Ending::Checked, count @ 1..) => Ending::Failed {
                step: String::new(),
                problem: Failure::Blockers(count),
                can_roll_back: true,
                remedies: Vec::new(),
            },
            (ending, _) => ending,
        }
    }
}

impl Driver {
    /// Runs a check of the schedule; `None` if it belongs to no guard.
    pub(super) fn run_guard(&mut self, check: &Check, goal: Goal, position: &Position) -> Option<Next> {
        let manifest = self.cluster.manifest.clone();
        let expected = Expected {
            manifest: &manifest,
            goal,
            position,
            is_dry_run: self.is_dry_run,
        };
        let (cluster, guards) = (&mut self.cluster, &mut self.guards);
        let verdict = match check {
            Check::Settings(restarts) if goal == Goal::Migrate => {
                let clients = clients::check(expected, guards.has_old_client);
                cluster.settings.check_restarts(expected, restarts).and(clients)
            }
            Check::Settings(restarts) => cluster.settings.check_restarts(expected, restarts),
            Check::Retention(launches) => cluster.settings.check_retention(expected, launches),
            Check::Started(launches) => cluster.settings.check_started(expected, launches),
            Check::Transactions(point) => guards.transactions.check(expected, cluster, *point),
            Check::Clocks(brokers) => clocks::check(expected, brokers, guards.clock_ahead),
            Check::RecordActivity if goal == Goal::Migrate => {
                guards.activity.record();
                Verdict::default()
            }
            Check::RecordActivity => Verdict::default(),
            Check::RecordListeners(brokers) => guards.listeners.record(brokers),
            Check::Listeners(brokers) => guards.listeners.check(expected, brokers),
            Check::Activity(extent) => guards.activity.check(expected, *extent),
            Check::RecordReplicas(brokers) => cluster.record_replicas(expected, brokers),
            Check::LogStarts(brokers) => cluster.check_log_starts(expected, brokers),
            Check::Damage(brokers) => cluster.check_damage(expected, brokers),
            Check::Replicas(brokers) => cluster.check_replicas(expected, brokers),
            Check::Edits
            | Check::Files(_)
            | Check::Unstarted
            | Check::Programs(_)
            | Check::Capture
            | Check::Crash(_)
            | Check::Parity
            | Check::DirectWrites
            | Check::Takeover
            | Check::RevertConfigs
            | Check::TopicConfigs { .. }
            | Check::Prepared(_) => return None,
        };
        Some(self.report(verdict))
    }

    /// Runs the guard of a step whose action has succeeded, if it has one.
    pub(super) fn run_guard_of_step(&mut self, action: &Action, goal: Goal, position: &Position) -> Next {
        let check = match action {
            Action::Cluster(Operation::CheckTransactions(point)) => Check::Transactions(*point),
            Action::Cluster(Operation::CheckActivity) => Check::Activity(Extent::Final),
            Action::Cluster(Operation::RecordActivity) => {
                self.guards.activity.record();
                return Next::Continue;
            }
            Action::Run(Task::Check, _) => {
                let expected = Expected {
                    manifest: &self.cluster.manifest,
                    goal,
                    position,
                    is_dry_run: self.is_dry_run,
                };
                return self.report(addresses::check(expected, self.guards.has_firewall));
            }
            _ => return Next::Continue,
        };
        self.run_guard(&check, goal, position).unwrap()
    }

    fn report(&mut self, verdict: Verdict) -> Next {
        let findings = verdict.findings.iter().flat_map(|(_, findings)| findings);
        let reported = findings.map(|finding| (finding.code, finding.severity));
        self.guards.reported.extend(reported);
        verdict.next
    }

    /// Asserts that a blocker with this code fails the dry run and the real run.
    #[track_caller]
    pub(super) fn assert_blocks(&mut self, goal: Goal, code: Code) {
        for driver in [&mut self.dry(), self] {
            driver.fail(goal);
            let reported = &driver.guards.reported;
            assert!(reported.contains(&(code, Severity::Blocker)), "{reported:?}");
        }
    }
}
