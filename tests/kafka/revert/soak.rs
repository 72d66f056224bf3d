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
    migration.write_script(
        "failing-node-hook",
        &FAILING_NODE_HOOK.replace("@PROGRAM@", PROGRAM),
    );
    scenario.run("--apply --yes --node-hook ./failing-node-hook", 1);
    assert!(migration.cluster.dir.join("failing-node-hook.failed").exists());
    migration.assert_running(&[1, 2, 3000], None);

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
