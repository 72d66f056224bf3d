//! The runs and assertions that the tests share.

use std::env;
use std::ops::Range;

use itertools::Itertools;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{
    Action, Effect, Ending, Goal, Operation, Position, Progress, Task, position,
};

use super::Scenario;
use super::driver::Driver;

pub(super) const METHODS: [Method; 2] = [Method::Offline, Method::Online];
pub(super) const GOALS: [Goal; 2] = [Goal::Migrate, Goal::RollBack];
pub(super) const REVERT: Goal = Goal::Revert(ZkRelease::NEWEST);

/// The variable with the number of seeds of a full run, which also omits no case. `./test simulation` sets it.
const SEEDS: &str = "SEQUENCER_SEEDS";
/// The distance of the cases in a sample. It is a prime, so that a sample has each kind of fault and each goal.
const STRIDE: usize = 13;

/// Returns the seeds of a random test: `sampled` of them, except in a full run.
pub(super) fn seeds(sampled: u64) -> Range<u64> {
    0..env::var(SEEDS).map_or(sampled, |seeds| seeds.parse().unwrap())
}

/// Returns a sample of the `cases`, or all of them in a full run.
pub(super) fn sample<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    let stride = if env::var_os(SEEDS).is_some() { 1 } else { STRIDE };
    cases.into_iter().step_by(stride)
}

pub(super) fn migrated(scenario: &Scenario) -> Driver {
    let mut driver = Driver::new(scenario, 1);
    driver.assert_migrates();
    driver
}

impl Driver {
    pub(super) fn standard(method: Method) -> Driver {
        Driver::new(&Scenario::standard(method), 1)
    }

    /// Performs a run that is not killed, and checks the invariants.
    pub(super) fn finish(&mut self, goal: Goal) -> Ending {
        let ending = self.run(goal).unwrap().unwrap();
        let last = &self.effects[self.effects.len().saturating_sub(30)..];
        assert_eq!(self.cluster.violation, None, "{}: {last:?}", self.transcript());
        ending
    }

    /// Performs a run that must fail. Returns the problem, and whether a rollback is possible.
    pub(super) fn fail(&mut self, goal: Goal) -> (String, bool) {
        match self.finish(goal) {
            Ending::Failed {
                problem,
                can_roll_back,
                ..
            } => (problem.to_string(), can_roll_back),
            other => panic!("the run ended with {other:?}"),
        }
    }

    /// Returns a driver whose operator has declined the confirmation.
    pub(super) fn paused(scenario: &Scenario) -> Driver {
        let mut driver = Driver::new(scenario, 1);
        driver.answer = false;
        assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
        driver.answer = true;
        driver.effects.clear();
        driver
    }

    pub(super) fn transcript(&self) -> String {
        let line = |effect: &Effect| match effect {
            Effect::Execute(Action::Stop(nodes)) => Some(format!("stop {}", nodes.iter().join(" "))),
            Effect::Execute(Action::Start(launches)) => Some(format!(
                "start {}",
                launches.iter().map(|launch| launch.node).join(" ")
            )),
            Effect::Execute(Action::Run(Task::Revert(task), _)) => Some(format!("{task:?}")),
            Effect::Execute(Action::Cluster(Operation::Revert(operation))) => {
                Some(format!("{operation:?}Metadata"))
            }
            Effect::Execute(Action::Run(task, _)) => Some(format!("{task:?}")),
            Effect::Execute(Action::Cluster(
                Operation::CheckTransactions(_) | Operation::RecordActivity | Operation::CheckActivity,
            )) => None,
            Effect::Execute(Action::Cluster(operation)) => Some(format!("{operation:?}")),
            Effect::Confirm(_) => Some("confirm".to_owned()),
            _ => None,
        };
        self.effects.iter().filter_map(line).dedup().join(", ")
    }

    /// Returns a copy whose runs are dry runs.
    pub(super) fn dry(&self) -> Driver {
        let mut driver = self.clone();
        driver.is_dry_run = true;
        driver
    }

    pub(super) fn executed(&self) -> impl Iterator<Item = &Action> {
        self.effects.iter().filter_map(|effect| match effect {
            Effect::Execute(action) => Some(action),
            _ => None,
        })
    }

    pub(super) fn position(&self) -> Position {
        position(&self.cluster.manifest, &self.journal).unwrap()
    }

    #[track_caller]
    pub(super) fn assert_migrates(&mut self) {
        let ending = self.finish(Goal::Migrate);
        assert!(matches!(ending, Ending::Migrated { .. }), "{ending:?}");
    }

    #[track_caller]
    pub(super) fn assert_reaches(&mut self, goal: Goal) {
        let ending = self.finish(goal);
        assert!(
            !matches!(ending, Ending::Paused | Ending::Failed { .. }),
            "{goal:?}: {ending:?}"
        );
    }

    /// Asserts that a run waits for `reason`, and times out.
    pub(super) fn assert_times_out(&mut self, goal: Goal, reason: &str) {
        let (problem, _) = self.fail(goal);
        assert!(problem.starts_with("timed out"), "{problem}");
        // The driver drops parts of some observations, so the last reason may be another.
        let is_reason =
            |it: &Effect| matches!(it, Effect::Report(Progress::Waiting(text)) if text.contains(reason));
        assert!(self.effects.iter().any(is_reason), "{problem}");
    }
}

/// Calls `test` with the driver before a migration, a rollback and a revert of each method, and with a [`sample`] of the
/// indexes of that run's effects.
pub(super) fn throughout_each_run(mut test: impl FnMut(Driver, Goal, usize)) {
    for scenario in METHODS.map(Scenario::standard) {
        for (base, goal) in [
            (Driver::new(&scenario, 1), Goal::Migrate),
            (Driver::paused(&scenario), Goal::RollBack),
            (migrated(&scenario), REVERT),
        ] {
            let mut whole = base.clone();
            whole.assert_reaches(goal);
            for index in sample(base.effects.len()..whole.effects.len()) {
                test(base.clone(), goal, index);
            }
        }
    }
}
