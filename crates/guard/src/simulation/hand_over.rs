//! The restarts that end a migration of containers.

use kraft_bridge_plan::sequencer::{Action, Ending, Goal, Operation, Setup};

use super::Scenario;
use super::driver::{Driver, Fault};
use super::runs::{METHODS, REVERT, migrated, seeds};

/// Returns a driver whose migration was completed by a build without the hand-over.
fn before_hand_over(scenario: &Scenario) -> Driver {
    let mut driver = migrated(scenario);
    driver.cluster.manifest.can_hand_over = true;
    driver.effects.clear();
    driver
}

#[test]
fn complete_migration_restarts_each_node_once_more() {
    for scenario in METHODS.map(Scenario::standard) {
        let mut driver = before_hand_over(&scenario);
        driver.assert_migrates();
        driver.assert_migrates();
        let transcript = driver.transcript();
        assert!(transcript.starts_with("CheckHandOver"), "{transcript}");
        assert_eq!(transcript.matches("start ").count(), 6, "{transcript}");
        driver.assert_reaches(REVERT);
    }
}

#[test]
fn paused_hand_over_repeats_no_earlier_check_and_can_be_omitted() {
    for mut scenario in METHODS.map(Scenario::standard) {
        scenario.manifest.can_hand_over = true;
        let mut driver = Driver::new(&scenario, 1);
        driver.pace.until = Some("confirm the hand-over".to_owned());
        assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
        (driver.pace.until, driver.answer) = (None, false);
        driver.effects.clear();
        assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
        assert!(driver.transcript().starts_with("CheckHandOver"));

        driver
            .cluster
            .manifest
            .accepted
            .push("hand-over-unavailable".parse().unwrap());
        driver.assert_migrates();
        assert!(driver.executed().all(Action::is_check));
    }
}

#[test]
fn abandoned_hand_over_restarts_no_further_node_and_can_be_repeated() {
    for scenario in METHODS.map(Scenario::standard) {
        let mut driver = before_hand_over(&scenario);
        driver.pace.until = Some("hand over the brokers".to_owned());
        assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
        driver.pace.until = None;
        for (accepted, starts) in [
            (vec!["hand-over-unavailable".parse().unwrap()], 0),
            (Vec::new(), 6),
        ] {
            driver.cluster.manifest.accepted = accepted;
            driver.effects.clear();
            driver.assert_migrates();
            driver.assert_migrates();
            assert_eq!(driver.transcript().matches("start ").count(), starts);
        }
    }
}

#[test]
fn resumed_run_keeps_the_activity_from_before_the_migration() {
    for mut scenario in METHODS.map(Scenario::standard) {
        scenario.manifest.can_hand_over = true;
        let mut driver = Driver::paused(&scenario);
        driver.assert_migrates();
        assert!(
            driver
                .executed()
                .all(|it| *it != Action::Cluster(Operation::RecordActivity))
        );
    }
}

#[test]
fn hand_over_survives_faults_in_any_topology() {
    for seed in seeds(20) {
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut scenario = Scenario::random(&mut rng);
        scenario.manifest.keeps_controllers = false;
        let mut driver = before_hand_over(&scenario);
        driver.kills.push(rng.usize(..200));
        driver
            .faults
            .insert(driver.actions + rng.usize(..12), rng.choice(Fault::ALL).unwrap());
        let ending = driver.complete(Goal::Migrate);
        assert!(
            matches!(ending, Ok(Ending::Migrated { .. })),
            "seed {seed}: {ending:?} after {}",
            driver.transcript()
        );
        for node in &scenario.manifest.nodes {
            assert!(
                driver.executed().any(
                    |it| matches!(it, Action::Start(all) if all.contains(&Setup::FINAL.launch(node.id)))
                ),
                "seed {seed}"
            );
        }
    }
}
