//! The slow tests of reverts: `./test soak revert`.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{HookedOptions, cluster_lock};

use super::checks;
use super::scenario::{Scenario, options};
use crate::PROGRAM;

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
    let _guard = cluster_lock();
    let scenario = Scenario::start("revert-3.9", options(KAFKA_3_9, 3), "offline", &[1, 2, 3]);
    scenario.migration.cluster.znodes.delete("/kafka").unwrap();
    scenario.revert_and_migrate_again();
}

#[test]
#[ignore = "soak test"]
fn interrupted_revert_to_1_1_is_undone_and_repeated() {
    let _guard = cluster_lock();
    let mut options = options("1.1.1", 2);
    options.zookeeper_version = Some("3.4.14");
    let authorizer = "kafka.security.auth.SimpleAclAuthorizer";
    options.additional = options.additional.with("authorizer.class.name", authorizer);
    let scenario = Scenario::start("revert-1.1", options, "offline", &[3000]);
    let before = checks::describe(&scenario.migration.cluster, KAFKA_NEWEST);

    let hook = scenario.migration.cluster.dir.join("failing-node-hook");
    fs::write(&hook, FAILING_NODE_HOOK.replace("@PROGRAM@", PROGRAM)).unwrap();
    fs::set_permissions(&hook, fs::Permissions::from_mode(0o755)).unwrap();
    scenario.run("--apply --yes --node-hook ./failing-node-hook", 1);
    assert!(hook.with_extension("failed").exists());
    scenario.migration.assert_running(&[1, 2, 3000], None);

    scenario.run("--undo --yes", 0);
    scenario
        .migration
        .assert_running(&[1, 2, 3000], Some("kafka-new"));
    scenario.assert_unchanged(&before, KAFKA_NEWEST);

    scenario.revert_and_migrate_again();
}

#[test]
#[ignore = "soak test"]
fn finalized_online_migration_is_reverted() {
    let _guard = cluster_lock();
    let options = HookedOptions {
        has_zookeeper_sasl: true,
        ..options(KAFKA_3_9, 2)
    };
    let scenario = Scenario::start("revert-online", options, "online", &[3000]);
    scenario.revert_and_migrate_again();
}
