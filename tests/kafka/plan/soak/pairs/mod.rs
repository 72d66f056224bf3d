//! Each source release beside the newest release in dual write, the rollback from there, and then a complete
//! migration: `./test soak pairs`.
//!
//! Apache Kafka documents neither the mixed cluster nor its rollback, so `plan` relies on these tests.

mod scenario;
mod sources;

use kraft_bridge_harness::versions::KAFKA_3_9;

use self::scenario::Scenario;

/// Rolls back from the last point of rollback, and then migrates to the end.
fn roll_back_and_migrate(version: &'static str) {
    let scenario = Scenario::start(version);
    scenario.roll_back(scenario.upgrade(), "");
    scenario.migrate();
}

#[test]
#[ignore = "soak test"]
fn kafka_3_9_rolls_back_after_a_crash_and_migrates() {
    let scenario = Scenario::start(KAFKA_3_9);
    let traffic = scenario.upgrade();
    scenario.migration.cluster.hook.kill(2).unwrap();
    // The settings of a broker that is down are unknown.
    scenario.roll_back(traffic, "--accept settings-not-checked");
    scenario.migrate();
}

#[test]
#[ignore = "soak test"]
fn kafka_3_8_with_an_old_protocol_rolls_back_and_migrates() {
    roll_back_and_migrate("3.8.1");
}

#[test]
#[ignore = "soak test"]
fn kafka_3_7_with_two_log_dirs_rolls_back_and_migrates() {
    roll_back_and_migrate("3.7.2");
}

#[test]
#[ignore = "soak test"]
fn kafka_3_6_rolls_back_and_migrates() {
    roll_back_and_migrate("3.6.2");
}

#[test]
#[ignore = "soak test"]
fn kafka_3_5_rolls_back_and_migrates() {
    roll_back_and_migrate("3.5.2");
}

#[test]
#[ignore = "soak test"]
fn kafka_3_4_rolls_back_and_migrates() {
    roll_back_and_migrate("3.4.1");
}

#[test]
#[ignore = "soak test"]
fn kafka_2_8_rolls_back_and_migrates() {
    roll_back_and_migrate("2.8.2");
}
