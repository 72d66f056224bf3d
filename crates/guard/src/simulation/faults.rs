//! Kills and faults at every point, followed by a resumed migration or by a rollback.

use std::num::NonZeroUsize;

use itertools::iproduct;
use kraft_bridge_health::Parallel;
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{Ending, Goal};

use super::driver::{Driver, Fault};
use super::runs::{GOALS, sample, seeds};
use super::{CONTROLLERS, Scenario};

pub(super) fn assert_completes(mut driver: Driver, recovery: Goal, case: &str) -> (Driver, Ending) {
    let (kills, faults) = (driver.kills.clone(), driver.faults.clone());
    let ending = driver.complete(recovery).unwrap_or_else(|violation| {
        let entries = driver
            .journal
            .iter()
            .map(|entry| serde_json::to_string(entry).unwrap());
        let journal = itertools::join(entries, "\n");
        panic!(
            "{journal}\n{violation:?} in {case}, recovery {recovery:?}, kills {kills:?}, faults {faults:?}"
        )
    });
    (driver, ending)
}

/// Interrupts a run of `base` at each effect and at each action, from those of `first` on.
fn interrupt_everywhere(base: &Driver, first: &Driver, recoveries: &[Goal]) {
    let (whole, _) = assert_completes(base.clone(), Goal::RollBack, "the run without faults");
    // A kill after an effect is a kill before the next one.
    for (index, &recovery) in sample(iproduct!(first.effects.len()..whole.effects.len(), recoveries)) {
        let mut driver = base.clone();
        driver.kills.push(index);
        assert_completes(driver, recovery, "a kill");
    }
    for (index, fault, &recovery) in sample(iproduct!(first.actions..whole.actions, Fault::ALL, recoveries)) {
        let mut driver = base.clone();
        driver.faults.insert(index, fault);
        assert_completes(driver, recovery, "a fault");
    }
}

pub(super) fn interrupt_migration(scenario: &Scenario) {
    let driver = Driver::new(scenario, 1);
    interrupt_everywhere(&driver, &driver, &GOALS);
}

/// Interrupts the rollback that follows a declined confirmation.
pub(super) fn interrupt_rollback(scenario: &Scenario) {
    let mut base = Driver::new(scenario, 2);
    base.answer = false;
    let mut paused = base.clone();
    assert_eq!(paused.run(Goal::Migrate), Ok(Some(Ending::Paused)));
    interrupt_everywhere(&base, &paused, &[Goal::RollBack]);
}

#[test]
fn offline_migration_survives_every_interruption() {
    interrupt_migration(&Scenario::standard(Method::Offline));
    interrupt_migration(&Scenario::unclean(&CONTROLLERS, &[1, 2, 3]));
    interrupt_migration(&Scenario::unclean(&[1, 2, 3], &[1, 2]));
}

#[test]
fn offline_rollback_survives_every_interruption() {
    interrupt_rollback(&Scenario::standard(Method::Offline));
    interrupt_rollback(&Scenario::unclean(&CONTROLLERS, &[1, 2, 3]));
}

#[test]
fn online_migration_survives_every_interruption() {
    interrupt_migration(&Scenario::standard(Method::Online));
}

#[test]
fn online_rollback_survives_every_interruption() {
    interrupt_rollback(&Scenario::standard(Method::Online));
}

/// Runs a random cluster to a goal with several kills and faults. After a rollback, migrates it.
pub(super) fn run_random_cluster(seed: u64) -> Driver {
    let mut rng = fastrand::Rng::with_seed(seed);
    let scenario = Scenario::random(&mut rng);
    let mut driver = Driver::new(&scenario, seed);
    driver.cluster.hides_closed_ports = seed.is_multiple_of(4);
    if seed.is_multiple_of(3) && scenario.manifest.method == Method::Online {
        driver.pace.parallel = Parallel::Count(NonZeroUsize::MAX);
    }
    let scale = if scenario.manifest.method == Method::Online {
        3
    } else {
        1
    };
    for _ in 0..3 {
        driver.kills.push(rng.usize(..250 * scale));
        driver
            .faults
            .insert(rng.usize(..20 * scale), rng.choice(Fault::ALL).unwrap());
    }
    let case = format!("seed {seed}");
    let (driver, ending) = assert_completes(driver, rng.choice(GOALS).unwrap(), &case);
    if ending != Ending::RolledBack {
        return driver;
    }
    let (driver, ending) = assert_completes(driver, Goal::Migrate, &case);
    assert!(matches!(ending, Ending::Migrated { .. }), "{case}");
    driver
}

#[test]
fn random_clusters_survive_several_faults_and_another_attempt() {
    for seed in seeds(30) {
        run_random_cluster(seed);
    }
}
