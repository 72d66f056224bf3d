//! Clusters that change during their migration. The operator runs the printed commands, and edits no file of the plan.
//!
//! Broker starts take most of the time, so each cluster goes through several events.

mod brokers;
mod controllers;
mod operator;
mod plans;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Load};

use self::operator::{EXECUTOR, assert_blocked};
use crate::plan::migration::{APPLY, Migration, assert_no_loss};

/// Starts a cluster with traffic, and migrates it up to the last point of rollback.
fn paused(name: &str, options: HookedOptions, method: &str, controllers: &[i32]) -> (Migration, Load) {
    let migration = Migration::start(name, options, controllers);
    migration.cluster.hook.use_host_files().unwrap();
    migration.plan(method, "");
    let load = migration.cluster.clients.start_load().unwrap();
    migration.reach_confirmation("");
    (migration, load)
}

/// Runs `rollback` or `revert` after its dry run, and checks the cluster in ZooKeeper mode.
fn return_to_zookeeper(migration: &Migration, command: &str, options: &str) {
    let cluster = &migration.cluster;
    migration.run(&format!("{command} plan {EXECUTOR}"), 0);
    migration.run(&format!("{command} plan {EXECUTOR} --apply {options}"), 0);
    migration.assert_running(&cluster.broker_ids(), Some("kafka-old"));
    migration.assert_running(&migration.controllers, None);
    cluster.clients.check_unchanged().unwrap();
}

#[test]
#[ignore = "soak test"]
fn changed_cluster_rolls_back_without_its_plan() {
    let options = HookedOptions::new(KAFKA_3_9, 3);
    let (mut migration, load) = paused("changes-rollback", options, "online", &[3000]);

    brokers::add_in_kraft_mode(&mut migration);
    brokers::lose_and_unregister(&mut migration);
    brokers::replace_host(&mut migration);
    plans::lose_state(&migration, "rollback");
    plans::lose_and_adopt(&migration, "--source-release 3.9");

    return_to_zookeeper(&migration, "rollback", "");
    assert_no_loss(load);
}

#[test]
#[ignore = "soak test"]
fn changed_cluster_migrates_and_reverts_without_its_plan() {
    let options = HookedOptions::new(KAFKA_3_9, 3);
    let (mut migration, load) = paused("changes-revert", options, "online", &[3000]);

    brokers::add_in_zookeeper_mode(&mut migration);
    brokers::lose_with_replicas(&mut migration);
    brokers::restore_old_file(&migration);
    plans::lose_state(&migration, "finalize");
    plans::lose_and_adopt(&migration, "--source-release 3.9");
    migration.apply();
    migration.assert_complete();

    plans::lose_state(&migration, "revert");
    let zookeeper = &migration.cluster.brokers[0].zookeeper;
    plans::lose_and_adopt(
        &migration,
        &format!("--from zk://{zookeeper} --source-release 3.9"),
    );
    return_to_zookeeper(&migration, "revert", "--yes");
    assert_no_loss(load);
}

#[test]
#[ignore = "soak test"]
fn cluster_migrates_with_a_new_password_and_controller_host() {
    let options = HookedOptions::new(KAFKA_3_9, 3).with_inter_broker_tls();
    let (migration, load) = paused("changes-tls", options, "online", &[3000, 3001, 3002]);

    controllers::change_store_password(&migration);
    controllers::replace_host(&migration, 3002);

    migration.apply();
    assert_no_loss(load);
    migration.assert_complete();
}

#[test]
#[ignore = "soak test"]
fn outage_is_reversed_after_a_failed_start_or_lost_state() {
    let options = HookedOptions::new(KAFKA_3_9, 1);
    let (migration, load) = paused("changes-offline", options, "offline", &[3000]);
    let fail_to_start = |arguments: &str| {
        migration.cluster.hook.set_failing(1, &["start"]).unwrap();
        assert!(migration.run(arguments, 1).contains("hook start 1"));
        migration.assert_running(&[1], None);
        migration.cluster.hook.set_failing(1, &[]).unwrap();
    };

    fail_to_start(&format!("{APPLY} --yes"));
    return_to_zookeeper(&migration, "rollback", "");

    migration.reach_confirmation("");
    // The state had the only record of the settings that the stopped broker ran with.
    plans::lose_state(&migration, "rollback --accept settings-not-checked");
    assert!(migration.run(APPLY, 1).contains("the journal records no outage"));
    assert!(assert_blocked(&migration, "rollback").contains("--accept settings-not-checked`"));
    return_to_zookeeper(&migration, "rollback --accept settings-not-checked", "");
    migration.apply();

    fail_to_start(&format!("revert plan {EXECUTOR} --apply --yes"));
    migration.run(&format!("revert plan {EXECUTOR} --undo"), 0);
    migration.assert_running(&[1, 3000], Some("kafka-new"));
    migration.cluster.clients.check_unchanged().unwrap();
    assert_no_loss(load);
}
