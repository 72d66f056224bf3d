//! The online migration with Apache Kafka's controllers, and the adoption of one that was begun by hand.

mod by_hand;
mod plugins;

use std::fs;

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{HookedOptions, Tool, Tools};

use self::by_hand::ByHand;
use self::plugins::Probe;
use super::assert_contains;
use crate::plan::migration::{APPLY, Migration, assert_no_loss};

const CONTROLLERS: [i32; 3] = [3000, 3001, 3002];
const ROLLBACK: &str = "rollback plan --apply --hook ./hook --timeout 4m";
const RESCUE: &str = "--controllers kraft-bridge";

#[test]
#[ignore = "soak test"]
fn opa_and_plugins_are_enforced_in_rollback_and_migration() {
    let mut migration = plugins::start_cluster("plan-apache-opa", "3.6.2");
    let _server = plugins::use_opa(&mut migration);
    let arguments = migration.cluster.plan_arguments("online", &CONTROLLERS).unwrap();
    assert_contains(
        &migration.run(&format!("{arguments} --source-release 3.6.2 --dynamic-quorum"), 0),
        "by Apache Kafka 3.9, because",
    );
    plugins::rehearse(&mut migration);
    let (load, mut probe) = (
        migration.cluster.clients.start_plain_load().unwrap(),
        Probe::start(&migration),
    );

    migration.reach_confirmation("");
    probe.assert_enforced();
    migration.run("verify plan", 0);
    assert_contains(
        &migration.run(&format!("plan --refresh plan {RESCUE}"), 2),
        "cannot continue this migration",
    );
    migration.admin(Tool::Topics, "--create --topic busy-in-dual-write");
    migration.run("rollback plan", 0);
    migration.run(ROLLBACK, 0);
    migration.assert_running(&CONTROLLERS, None);
    probe.assert_enforced();

    let before = migration.starts_of(1).len();
    migration.apply();
    probe.assert_enforced();
    assert_no_loss(load);
    assert_eq!(migration.starts_of(1).len(), before + 2);
    assert!(
        migration
            .history()
            .iter()
            .all(|line| !line.contains("kraft-bridge"))
    );
    assert_contains(&migration.admin(Tool::Topics, "--list"), "busy-in-dual-write");
    assert_contains(&migration.assert_complete(), "directoryId");

    migration.run("revert plan --apply --yes --hook ./hook --timeout 4m", 0);
    probe.assert_enforced();
}

#[test]
#[ignore = "soak test"]
fn migration_begun_by_hand_is_adopted_in_each_phase() {
    let migration = plugins::start_cluster("plan-apache-adopted", KAFKA_3_9);
    let cluster = &migration.cluster;
    cluster.hook.use_host_files().unwrap();
    let (load, mut probe) = (
        cluster.clients.start_plain_load().unwrap(),
        Probe::start(&migration),
    );

    let first = ByHand::begin(&migration, "SASL_SSL");
    first.restart_in_migration_mode(1);
    assert_contains(&first.adopt("shadow", ""), "broker 2");
    assert_contains(&migration.run(&format!("{APPLY} --limit 2"), 1), "paused at step");
    probe.assert_enforced();
    assert_contains(&migration.run(ROLLBACK, 0), "info[data-checked]");
    probe.assert_enforced();

    let second = ByHand::begin(&migration, "SSL");
    for id in cluster.broker_ids() {
        second.restart_in_migration_mode(id);
    }
    assert_contains(
        &second.adopt("dual-write", "--upgrade-after-finalize"),
        "brokers 1, 2 do not run in KRaft mode",
    );
    migration.reach_confirmation("");
    probe.assert_enforced();

    second.finalize();
    second.adopt(
        "finalized",
        &format!("--from zk://{}", cluster.brokers[0].zookeeper),
    );
    assert_contains(&migration.try_run(ROLLBACK).1, "cannot be rolled back");
    migration.apply();
    probe.assert_enforced();
    assert_no_loss(load);
    migration.assert_finalized();
}

#[test]
#[ignore = "soak test"]
fn writer_that_fails_is_rolled_back_restarted_and_replaced() {
    let options = HookedOptions {
        has_zookeeper_sasl: true,
        ..HookedOptions::new(KAFKA_3_9, 1)
    };
    let migration = Migration::start("plan-apache-writer", options, &CONTROLLERS);
    let (znodes, takeover) = (&migration.cluster.znodes, format!("{APPLY} --until Record"));
    migration.plan("online", "--controllers apache");

    assert_contains(&migration.run(&takeover, 1), "paused at step");
    let launcher = deny_writes(&migration);
    assert_contains(&migration.try_run("verify plan").1, "writer-stuck");
    migration.run("status plan --wait parity --timeout 5s", 1);
    add_acl_at_controller(
        &migration,
        "--allow-principal User:late --operation Read --topic orders",
    );
    assert!(!migration.admin(Tool::Acls, "--list").contains("User:late"));
    migration.run(ROLLBACK, 0);
    assert_contains(&migration.admin(Tool::Acls, "--list"), "User:late");
    assert!(
        !znodes
            .children("/kafka")
            .unwrap()
            .contains(&"migration".to_owned())
    );

    migration.write_script("programs/kafka-bridge", &launcher);
    assert_contains(&migration.run(&takeover, 1), "paused at step");
    znodes
        .replace("/kafka/config/topics/orders", "604800000", "604800001")
        .unwrap();
    let discard = format!("{takeover} --accept direct-write");
    assert_contains(&migration.run(&discard, 1), "restarting controller");
    assert_contains(&znodes.get("/kafka/config/topics/orders").unwrap(), "604800000");
    migration.admin(
        Tool::Configs,
        "--alter --topic audit --add-config segment.bytes=4096",
    );
    assert_contains(&migration.run("status plan", 0), "segment.bytes");
    assert_contains(&migration.run(APPLY, 1), "error[topic-config-rejected]");
    migration.admin(
        Tool::Configs,
        "--alter --topic audit --delete-config segment.bytes",
    );

    deny_writes(&migration);
    let (orders, apply) = (
        "/kafka/config/topics/orders",
        "apply plan --hook ./hook --timeout 1m",
    );
    znodes.replace(orders, "604800000", "604800002").unwrap();
    let before = migration.history();
    assert_contains(&migration.run(apply, 1), "error[direct-write]");
    assert_eq!(migration.history(), before);
    znodes.replace(orders, "604800002", "604800000").unwrap();
    assert_contains(
        &migration.run(&format!("{apply} --accept direct-write"), 1),
        RESCUE,
    );
    migration.run(&format!("plan --refresh plan {RESCUE}"), 0);
    migration.apply();
    migration.assert_complete();
}

#[test]
#[ignore = "soak test"]
fn changes_in_the_takeover_and_in_a_rollback_by_hand_are_reported() {
    let migration = Migration::start("plan-apache-by-hand", HookedOptions::new(KAFKA_3_9, 1), &[3000]);
    let (cluster, takeover) = (
        &migration.cluster,
        "apply plan --hook ./hook --timeout 1m --until Record",
    );
    let launcher = fs::read_to_string(cluster.dir.join("programs/kafka-bridge")).unwrap();
    migration.write_script("programs/kafka-new", &launcher);
    migration.plan("online", "--controllers apache --release-version 3.9");
    migration.run(&format!("{APPLY} --until Compare"), 1);
    migration.admin(
        Tool::Configs,
        "--alter --topic audit --add-config retention.ms=987654321",
    );
    let output = migration.run(takeover, 1);
    assert_contains(&output, "warning[changed-in-takeover]");
    assert_contains(&output, "987654321");

    let (planned, own) = (
        cluster.dir.join("plan/nodes/3000/migration.properties"),
        cluster.dir.join("own.properties"),
    );
    fs::write(
        &own,
        fs::read_to_string(planned)
            .unwrap()
            .replace("num.partitions=4", ""),
    )
    .unwrap();
    cluster.hook.stop(&[3000]).unwrap();
    cluster.hook.start(3000, "kafka-bridge", &own).unwrap();
    cluster.hook.wait_until_started(3000).unwrap();
    assert_contains(&migration.run("preflight plan", 0), "runs with no num.partitions");
    let repair = format!("{takeover} --accept restart-changes-setting@num.partitions");
    assert_contains(&migration.run(&repair, 1), "paused at step");
    cluster.clients.check_unchanged().unwrap();

    cluster.hook.stop(&[3000]).unwrap();
    cluster
        .znodes
        .replace("/kafka/config/topics/audit", "987654321", "123456789")
        .unwrap();
    cluster.znodes.delete("/kafka/controller").unwrap();
    assert_contains(&migration.run(takeover, 1), "rolled back without this plan");
    assert_contains(&migration.run(ROLLBACK, 1), "error[rollback-loses-metadata]");
    migration.run(&format!("{ROLLBACK} --accept rollback-loses-metadata"), 0);
    assert_eq!(migration.starts_of(3000).len(), 3);
    cluster.clients.wait_until_in_sync().unwrap();

    assert_contains(&migration.run(takeover, 1), "paused at step");
    delete_and_restore_marker(&migration);
    migration.apply();
    assert_contains(&migration.run("status plan", 0), "finalized");
    migration.run("verify plan", 0);
    cluster.clients.check_unchanged().unwrap();
}

/// Deletes `/migration`, and follows the advice of `status`.
fn delete_and_restore_marker(migration: &Migration) {
    let znodes = &migration.cluster.znodes;
    znodes.delete("/kafka/migration").unwrap();
    let status = migration.try_run("status plan").1;
    let (_, advice) = status.split_once("create /migration '").unwrap();
    znodes
        .create("/kafka/migration", advice.split('\'').next().unwrap())
        .unwrap();
}

/// Restarts the controllers with another identity, so that ZooKeeper denies their writes. Returns the earlier launcher.
fn deny_writes(migration: &Migration) -> String {
    let (hook, dir) = (&migration.cluster.hook, &migration.cluster.dir);
    let jaas = fs::read_to_string(dir.join("jaas.conf")).unwrap();
    fs::write(dir.join("other.conf"), jaas.replace("\"kafka\"", "\"other\"")).unwrap();
    let launcher = fs::read_to_string(dir.join("programs/kafka-bridge")).unwrap();
    migration.write_script(
        "programs/kafka-bridge",
        &launcher.replace("jaas.conf", "other.conf"),
    );
    for id in CONTROLLERS {
        hook.stop(&[id]).unwrap();
        hook.start(
            id,
            "kafka-bridge",
            &dir.join(format!("plan/nodes/{id}/migration.properties")),
        )
        .unwrap();
        hook.wait_until_started(id).unwrap();
    }
    launcher
}

/// The brokers learn of the active controller only from its writer, so they cannot forward this request.
fn add_acl_at_controller(migration: &Migration, rule: &str) {
    let plan = kraft_bridge_plan::Plan::load(&migration.cluster.dir.join("plan")).unwrap();
    let (servers, client) = (
        itertools::join(plan.manifest.voters().values(), ","),
        plan.controller_client(),
    );
    let arguments = format!(
        "--bootstrap-controller {servers} --command-config {} --add {rule}",
        client.display()
    );
    Tools::new(KAFKA_NEWEST)
        .unwrap()
        .call(Tool::Acls, &arguments)
        .unwrap();
}
