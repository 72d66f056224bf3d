//! The slow tests of reverts: `./test soak revert`.

use std::fs;

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{HookedOptions, Tools};

use super::checks;
use super::scenario::{REVERT, Scenario, options};
use crate::PROGRAM;
use crate::plan::migration::Migration;

/// Runs node tasks, and fails after the one that has reverted the directories of broker 1.
const FAILING_NODE_HOOK: &str = r#"#!/bin/sh
"@PROGRAM@" run-task || exit
if grep -qx version=0 "$(dirname "$0")/data/broker-1/a/meta.properties"; then
  touch "$0.failed"
  exit 1
fi
"#;

fn interrupt_revert(scenario: &Scenario) {
    let migration = &scenario.migration;
    migration.write_script(
        "failing-node-hook",
        &FAILING_NODE_HOOK.replace("@PROGRAM@", PROGRAM),
    );
    scenario.run("--apply --yes --node-hook ./failing-node-hook", 1);
    fs::remove_file(migration.cluster.dir.join("failing-node-hook.failed")).unwrap();
    migration.assert_running(&[1, 2, 3000], None);
}

/// Starts a node without the plan, as configuration management would.
fn start(migration: &Migration, id: i32, program: &str, file: &str) {
    let config = migration
        .cluster
        .dir
        .join(format!("plan/nodes/{id}/{file}.properties"));
    migration.cluster.hook.start(id, program, &config).unwrap();
}

#[test]
#[ignore = "soak test"]
fn undo_is_possible_until_a_broker_has_run_in_zookeeper_mode() {
    let scenario = Scenario::start("revert-restarted", options(KAFKA_3_9, 2), "offline", &[3000]);
    let (migration, cluster) = (&scenario.migration, &scenario.migration.cluster);
    let before = checks::describe(cluster, KAFKA_NEWEST);

    interrupt_revert(&scenario);
    start(migration, 3000, "kafka-new", "server");
    start(migration, 1, "kafka-new", "server");
    cluster.hook.wait_until_started(1).unwrap_err();
    assert!(cluster.hook.output(1).unwrap().contains("cluster ID not found"));
    cluster.hook.wait_until_started(3000).unwrap();
    assert!(scenario.run("--apply --yes", 1).contains("undo the revert"));
    scenario.run("--undo --yes", 0);
    scenario.assert_unchanged(&before, KAFKA_NEWEST);

    interrupt_revert(&scenario);
    let other = || fs::read(cluster.brokers[1].log_dir.join("a/meta.properties")).unwrap();
    let reverted = other();
    start(migration, 1, "kafka-old", "original");
    cluster.hook.wait_until_started(1).unwrap();
    cluster.hook.stop(&[1]).unwrap();
    assert!(scenario.run("--undo --yes", 1).contains("by hand"));
    assert_eq!(other(), reverted);
    start(migration, 1, "kafka-old", "original");
    start(migration, 2, "kafka-old", "original");
    for id in [1, 2] {
        cluster.hook.wait_until_started(id).unwrap();
    }
    scenario.assert_unchanged(&before, KAFKA_3_9);
    assert!(String::from_utf8(other()).unwrap().contains("cluster.id"));
}

#[test]
#[ignore = "soak test"]
fn combined_nodes_are_reverted_to_3_9_and_an_emptied_chroot() {
    let scenario = Scenario::start("revert-3.9", options(KAFKA_3_9, 3), "offline", &[1, 2, 3]);
    scenario.migration.cluster.znodes.delete("/kafka").unwrap();
    scenario.revert_and_migrate_again();
}

#[test]
#[ignore = "soak test"]
fn interrupted_revert_to_1_1_is_undone_and_repeated() {
    let mut options = options("1.1.1", 2);
    options.zookeeper_version = Some("3.4.14");
    let authorizer = "kafka.security.auth.SimpleAclAuthorizer";
    options.additional = options.additional.with("authorizer.class.name", authorizer);
    let scenario = Scenario::start("revert-1.1", options, "offline", &[3000]);
    let before = checks::describe(&scenario.migration.cluster, KAFKA_NEWEST);

    let migration = &scenario.migration;
    interrupt_revert(&scenario);

    scenario.run("--undo --yes", 0);
    migration.assert_running(&[1, 2, 3000], Some("kafka-new"));
    scenario.assert_unchanged(&before, KAFKA_NEWEST);

    scenario.revert_and_migrate_again();
}

#[test]
#[ignore = "soak test"]
fn finalized_online_migration_is_reverted() {
    let options = HookedOptions {
        has_zookeeper_sasl: true,
        ..options(KAFKA_3_9, 2)
    };
    let scenario = Scenario::start("revert-online", options, "online", &[3000]);
    scenario.revert_and_migrate_again();
}

/// Kafka 2.8 cannot load the offset commits of Kafka 4, and then serves no offsets without returning an error.
#[test]
#[ignore = "soak test"]
fn coordinator_that_serves_no_offsets_fails_the_revert() {
    let migration = Migration::start("revert-unconverted", HookedOptions::new("2.8.2", 1), &[3000]);
    let cluster = &migration.cluster;
    migration.plan("offline", "");
    migration.apply();
    let commit = cluster.clients.witness("admin", "resume billing orders");
    Tools::new(KAFKA_NEWEST).unwrap().run(&[commit]).unwrap();

    // The old broker's launcher restores the segments from before the conversion.
    let (launcher, mut restore) = (cluster.dir.join("programs/kafka-old"), String::new());
    for partition in 0..5 {
        let name = format!("__consumer_offsets-{partition}/{:020}.log", 0);
        let segment = cluster.brokers[0].log_dir.join(name);
        let copy = cluster.dir.join(format!("unconverted-{partition}"));
        fs::copy(&segment, &copy).unwrap();
        restore += &format!("cp '{}' '{}'\n", copy.display(), segment.display());
    }
    let script = fs::read_to_string(&launcher).unwrap();
    fs::write(&launcher, script.replacen("exec ", &(restore + "exec "), 1)).unwrap();

    let output = migration.run(&format!("{REVERT} --apply --yes"), 1);
    assert!(output.contains("group-offsets-missing"), "{output}");
    assert!(cluster.hook.output(1).unwrap().contains("Error loading offsets"));
}
