//! An operator who only runs the printed commands, on a cluster that changes.

use itertools::{Itertools, iproduct};
use kraft_bridge_plan::sequencer::testing::manifest;
use kraft_bridge_plan::sequencer::{Action, Effect, Ending, Goal, Pace, Rejection, Remedy};
use kraft_bridge_plan::{Method, Stage};
use kraft_bridge_protocol::NodeId;

use super::Scenario;
use super::change::Change;
use super::cluster::Topic;
use super::driver::{Driver, Fault, RUNS_MAX};
use super::runs::{GOALS, METHODS, REVERT, migrated, seeds};

const CHANGES: [Change; 12] = [
    Change::BrokerDies {
        is_decommissioned: true,
    },
    Change::BrokerDies {
        is_decommissioned: false,
    },
    Change::BrokerJoins { has_old_file: true },
    Change::BrokerJoins { has_old_file: false },
    Change::FileRestored,
    Change::PasswordChanges,
    Change::NodeCrashes,
    Change::ControllerDies,
    Change::Throttle,
    Change::Interrupt,
    Change::JournalLost { has_backup: true },
    Change::JournalLost { has_backup: false },
];

/// Seeds that lose the journal at a point that few others reach.
const RARE_SEEDS: [u64; 4] = [904, 922, 1811, 2336];

fn scenario(method: Method) -> Scenario {
    Scenario {
        manifest: manifest(method, 4, &super::CONTROLLERS),
        topics: vec![
            Topic::new(&[1, 2, 3], 2),
            Topic::new(&[2, 3, 4], 2),
            Topic::new(&[4, 1], 1),
        ],
    }
}

impl Driver {
    /// Runs `goal` and the printed commands. A rollback that is too late becomes a revert. Returns `None` if a
    /// command reports that data is gone.
    pub(super) fn operate(&mut self, mut goal: Goal) -> Result<Option<Ending>, String> {
        let (mut next, mut log) = (goal, Vec::new());
        for _ in 0..RUNS_MAX {
            self.pause();
            self.check_dry_run(next)?;
            let ending = self.run(next);
            log.push(format!("{next:?}: {}\n  {ending:?}", self.transcript()));
            self.effects.clear();
            if let Some(violation) = &self.cluster.violation {
                return Err(format!("{violation:?} after\n{}", log.join("\n")));
            }
            next = match ending {
                Ok(Some(Ending::Failed { remedies, .. })) => {
                    if !remedies.iter().all(|remedy| self.cluster.follow(*remedy)) {
                        return Ok(None);
                    }
                    match remedies.last() {
                        Some(Remedy::Apply) => Goal::Migrate,
                        Some(Remedy::RollBack) => Goal::RollBack,
                        _ => next,
                    }
                }
                Ok(None | Some(Ending::Paused)) => next,
                Ok(Some(ending)) if next == goal => return Ok(Some(ending)),
                Ok(Some(_)) => goal,
                Err(Rejection::RollbackInProgress | Rejection::CaptureInvalid(_)) => Goal::RollBack,
                Err(Rejection::PastRollback) if goal == Goal::Migrate => goal,
                Err(Rejection::PastRollback) => {
                    // The state of a revert has the only backup of ZooKeeper, which no command can replace.
                    self.changes.clear();
                    self.pace = Pace::default();
                    goal = REVERT;
                    goal
                }
                Err(rejection) => return Err(format!("{rejection} after\n{}", log.join("\n"))),
            };
        }
        Err(format!(
            "no progress after\n{}",
            log[..8].iter().chain(log.last()).join("\n")
        ))
    }

    /// Lets the time between two commands pass.
    fn pause(&mut self) {
        if let Some(kept) = self.cluster.changes.kept_entries.take() {
            self.journal.truncate(kept);
            (self.cluster.changes.has_lost_journal, self.kill_before) = (true, None);
        }
        self.advance(15_000);
    }

    /// Fails if the dry run passes, but the real run fails although the cluster does not change.
    fn check_dry_run(&self, goal: Goal) -> Result<(), String> {
        let mut real = self.clone();
        (real.changes, real.interrupt_after) = (Vec::new(), None);
        real.advance(60_000);
        let has_dry_run = goal != Goal::Migrate || real.position().is_at_confirmation;
        if has_dry_run && real.dry().run(goal) == Ok(Some(Ending::Checked)) {
            let ending = real.run(goal);
            if matches!(ending, Err(_) | Ok(Some(Ending::Failed { .. }))) {
                return Err(format!(
                    "the dry run of {goal:?} passed, but: {}\n{ending:?}",
                    real.transcript()
                ));
            }
        }
        Ok(())
    }
}

#[test]
fn each_change_during_dual_write_allows_each_goal() {
    for (change, goal) in iproduct!(CHANGES, GOALS) {
        let mut driver = Driver::paused(&scenario(Method::Online));
        driver.changes.push((0, change));
        driver.maybe_change_cluster();
        assert!(driver.changes.is_empty());

        let ending = driver
            .operate(goal)
            .unwrap_or_else(|error| panic!("{change:?}: {error}"));

        match goal {
            Goal::Migrate => assert!(
                matches!(driver.operate(REVERT), Ok(Some(Ending::Reverted { .. }))),
                "{change:?}"
            ),
            _ => assert_eq!(ending, Some(Ending::RolledBack), "{change:?}"),
        }
    }
}

#[test]
fn original_files_on_all_brokers_allow_each_goal() {
    for goal in GOALS {
        let mut driver = Driver::paused(&scenario(Method::Online));
        driver.changes = vec![(0, Change::FileRestored); 4];
        driver.maybe_change_cluster();
        assert!(driver.changes.is_empty());

        assert!(driver.operate(goal).unwrap().is_some(), "{goal:?}");
    }
}

#[test]
fn printed_commands_reach_the_goal_after_several_changes() {
    let run = |seed: u64| {
        let mut rng = fastrand::Rng::with_seed(seed);
        let (method, actions) = if seed.is_multiple_of(4) {
            (Method::Offline, 14)
        } else {
            (Method::Online, 45)
        };
        let mut scenario = scenario(method);
        super::upgrades::randomize(&mut scenario.manifest, &mut rng);
        let mut driver = Driver::new(&scenario, seed);
        let changes = (0..=seed % 3)
            .map(|_| (rng.usize(..actions), rng.choice(CHANGES).unwrap()))
            .collect_vec();
        driver.changes.clone_from(&changes);
        let goal = if rng.bool() { Goal::Migrate } else { Goal::RollBack };
        driver.kills.push(rng.usize(..actions * 15));
        driver.run(Goal::Migrate).unwrap();
        driver.kills.clear();
        driver
            .operate(goal)
            .map_err(|error| format!("seed {seed}, {method}, {changes:?}: {error}"))
    };

    let (endings, errors): (Vec<_>, Vec<_>) = seeds(30).chain(RARE_SEEDS).map(run).partition_result();

    assert!(
        errors.is_empty(),
        "{} failures:\n{}",
        errors.len(),
        errors.join("\n\n")
    );
    assert!(endings.iter().flatten().count() * 10 > endings.len() * 9);
}

#[test]
fn controllers_that_are_all_down_are_started_first() {
    let [offline, online] = METHODS.map(scenario);
    for (mut driver, goal) in [
        (Driver::paused(&online), Goal::Migrate),
        (Driver::paused(&online), Goal::RollBack),
        (Driver::paused(&offline), Goal::Migrate),
        (migrated(&online), Goal::Migrate),
    ] {
        for id in super::CONTROLLERS {
            driver.cluster.kill(NodeId(id));
        }
        assert!(
            driver
                .dry()
                .fail(goal)
                .0
                .contains("a majority of the controllers")
        );
        assert!(matches!(
            driver.finish(goal),
            Ending::Migrated { .. } | Ending::RolledBack
        ));
    }
}

#[test]
fn progress_is_not_guessed_without_a_journal_and_a_quorum() {
    let mut driver = Driver::paused(&scenario(Method::Online));
    driver.journal.clear();
    for id in super::CONTROLLERS {
        driver.cluster.kill(NodeId(id));
    }
    driver.advance(0);
    for goal in GOALS {
        assert!(
            matches!(driver.finish(goal), Ending::Failed { remedies, .. } if remedies == [Remedy::StartControllers])
        );
    }
}

#[test]
fn repair_first_starts_the_broker_that_failed_last() {
    let mut driver = migrated(&Scenario::unclean(&super::CONTROLLERS, &[1, 2, 3]));
    for id in 1..=3 {
        driver.cluster.kill(NodeId(id));
        driver.advance(10_000);
    }
    driver.effects.clear();
    driver.assert_migrates();
    assert!(driver.transcript().starts_with("stop 3, Join, start 3"));
}

#[test]
fn rollback_that_has_changed_nothing_can_be_abandoned() {
    for (method, fault) in [
        (Method::Offline, Fault::FailBefore),
        (Method::Online, Fault::FailBefore),
        (Method::Online, Fault::FailAfter),
    ] {
        let mut driver = Driver::paused(&Scenario::standard(method));
        driver.faults.insert(driver.actions, fault);
        driver.fail(Goal::RollBack);
        driver.assert_migrates();
    }
}

#[test]
fn start_that_ran_no_broker_can_be_reversed() {
    let mut scenario = scenario(Method::Offline);
    (scenario.manifest, scenario.topics) = (manifest(Method::Offline, 1, &[3000]), vec![Topic::new(&[1], 1)]);
    for (base, goal, stage, reverse, expected) in [
        (
            Driver::paused(&scenario),
            Goal::Migrate,
            Stage::Final,
            Goal::RollBack,
            Ending::RolledBack,
        ),
        (
            migrated(&scenario),
            REVERT,
            Stage::Original,
            Goal::UndoRevert,
            Ending::RevertUndone,
        ),
    ] {
        let (mut failed, mut booting) = (base.clone(), base);
        failed.cluster.broken = Some((NodeId(1), stage));
        failed.fail(goal);
        assert_eq!(failed.finish(reverse), expected);

        booting.cluster.recovery_ms.insert(NodeId(1), 60_000);
        booting.fail(goal);
        assert_eq!(booting.fail(reverse), ("a broker has run".to_owned(), false));
        assert!(booting.operate(goal).unwrap().is_some());
    }
}

#[test]
fn executor_that_keeps_starting_the_old_release_ends_the_run() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Online));
    driver.mutant.effects = Some(|mut effect| {
        if let Effect::Execute(Action::Start(launches)) = &mut effect {
            launches[0].program = kraft_bridge_plan::Program::KafkaOld;
        }
        vec![effect]
    });
    assert!(
        driver
            .fail(Goal::Migrate)
            .0
            .contains("node 1 again ran with another file or release")
    );
}
