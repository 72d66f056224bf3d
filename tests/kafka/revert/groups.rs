//! Reverts clusters whose groups use every protocol of Kafka 4, and migrates them again: `./test soak revert::groups`.

use std::fs;
use std::time::Duration;

use kraft_bridge_harness::hooked::{Groups, Protocols};
use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{HookedOptions, Load, Properties, Tool, Tools, wait_for};

use super::scenario::REVERT;
use crate::plan::migration::{APPLY, Migration, assert_no_loss};

const ACCEPT_GROUPS: &str = "--accept revert-group-running --accept revert-share-group";
/// The brokers were started with files of the first plan, which the second one has replaced.
const ACCEPT_SETTINGS: &str = "--accept settings-not-checked";
/// The warning of Kafka 3.9 about a record of Kafka 4.
const SKIPPED_RECORD: &str = "Unknown message key";
/// The error of Kafka 4 about a partition of `__consumer_offsets`.
const FAILED_LOAD: &str = "Failed to load metadata";

/// Starts a cluster with one partition of `__consumer_offsets`.
fn start(name: &str, brokers: usize) -> Migration {
    let additional = Properties::new()
        .with("offsets.topic.num.partitions", 1)
        .with("log.cleaner.backoff.ms", 1000)
        .with("share.coordinator.state.topic.num.partitions", 2)
        .with("share.coordinator.state.topic.replication.factor", brokers)
        .with("share.coordinator.state.topic.min.isr", 1);
    let options = HookedOptions {
        min_isr: 1,
        additional,
        ..HookedOptions::new(KAFKA_3_9, brokers)
    };
    Migration::start(name, options, &[3000])
}

/// Starts such a cluster, and migrates it.
fn migrate(name: &str, brokers: usize) -> Migration {
    let migration = start(name, brokers);
    migration.plan("offline", "");
    migration.apply();
    migration
}

/// Changes the group `idle` to the consumer protocol after its last commit.
fn upgrade_idle_group(migration: &Migration) {
    let clients = &migration.cluster.clients;
    let settings = clients.settings("admin").with("group.protocol", "consumer");
    settings.write(&clients.file("modern")).unwrap();
    let calls = [
        clients.witness("admin", "resume idle orders"),
        clients.witness("modern", "join idle orders"),
    ];
    Tools::new(KAFKA_NEWEST).unwrap().run(&calls).unwrap();
}

/// Reverts the cluster while the groups run.
fn revert_running_groups(migration: &Migration) {
    upgrade_idle_group(migration);
    let _groups = Groups::start(&migration.cluster, Protocols::First).unwrap();
    let output = migration.run(REVERT, 1);
    assert!(output.contains("error[revert-group-running]") && !output.contains("group/plain"));

    let output = migration.run(&format!("{REVERT} --apply --yes {ACCEPT_GROUPS}"), 0);
    let words = output.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("these groups: dynamic, pattern, queue, static, streams"));
}

/// Replaces the plan, and keeps the earlier one as `kept`.
fn plan_again(migration: &Migration, method: &str, kept: &str) {
    let dir = &migration.cluster.dir;
    fs::rename(dir.join("plan"), dir.join(kept)).unwrap();
    migration.plan(method, "");
}

fn has_logged(migration: &Migration, text: &str) -> bool {
    let mut brokers = migration.cluster.broker_ids().into_iter();
    brokers.any(|id| migration.cluster.hook.output(id).unwrap().contains(text))
}

/// Waits until each broker's log cleaner has removed the replaced records, and then their tombstones.
fn compact(migration: &Migration) {
    let configs = "segment.ms=2000,min.cleanable.dirty.ratio=0,delete.retention.ms=0";
    migration.admin(
        Tool::Configs,
        &format!("--alter --topic __consumer_offsets --add-config {configs}"),
    );
    for broker in &migration.cluster.brokers {
        let checkpoint = || fs::read_to_string(broker.log_dir.join("cleaner-offset-checkpoint")).unwrap();
        for _ in 0..3 {
            let before = checkpoint();
            let has_cleaned = || {
                (checkpoint() != before)
                    .then_some(())
                    .ok_or_else(|| before.clone())
            };
            wait_for(Duration::from_mins(2), has_cleaned).unwrap();
        }
    }
}

/// Restarts one broker after another, so that each loads the groups.
fn restart(migration: &Migration) {
    let cluster = &migration.cluster;
    for id in cluster.broker_ids() {
        cluster.hook.stop(&[id]).unwrap();
        let config = cluster.dir.join(format!("plan/nodes/{id}/server.properties"));
        cluster.hook.start(id, "kafka-new", &config).unwrap();
        cluster.hook.wait_until_started(id).unwrap();
        cluster.clients.wait_until_in_sync().unwrap();
    }
}

/// Uses every protocol again, compacts, and restarts. Asserts that each group has received every record of `load`.
fn assert_groups_survive(migration: &Migration, load: Load) {
    let mut groups = Groups::start(&migration.cluster, Protocols::Again).unwrap();
    compact(migration);
    restart(migration);

    groups.wait_for_progress().unwrap();
    assert!(!has_logged(migration, FAILED_LOAD));
    assert!(
        migration
            .admin(Tool::Groups, "--describe --group idle")
            .contains("orders")
    );
    assert!(!migration.run("status plan", 0).contains("coordinator"));
    let result = load.finish().unwrap();
    result.assert_no_loss();
    groups.wait_for_values(&result.acknowledged).unwrap();
    println!("each group has received {} records", result.acknowledged.len());
}

#[test]
#[ignore = "soak test"]
fn groups_of_every_protocol_survive_a_second_migration() {
    let migration = migrate("revert-groups", 2);
    let load = migration.cluster.clients.start_plain_load().unwrap();
    revert_running_groups(&migration);

    let mut classic = Groups::start(&migration.cluster, Protocols::Classic).unwrap();
    assert!(!has_logged(&migration, SKIPPED_RECORD));
    plan_again(&migration, "online", "first-plan");
    let output = migration.run(&format!("{APPLY} --yes {ACCEPT_SETTINGS}"), 0);
    assert!(!output.contains("group-leftovers"));
    classic.wait_for_progress().unwrap();
    drop(classic);

    assert_groups_survive(&migration, load);
}

#[test]
#[ignore = "soak test"]
fn leftovers_block_an_online_migration_and_are_removed_offline() {
    let migration = migrate("revert-leftovers", 1);
    let cluster = &migration.cluster;
    let load = cluster.clients.start_plain_load().unwrap();
    // Version 0.3.0 kept the original segments, which the old broker's launcher therefore restores.
    let restore = format!(
        r#"(cd '{}' && for file in .kraft-bridge-aside.revert.__[cs][oh]*.log; do
  name=${{file#*revert.}} && [ ! -f "$file" ] || mv "$file" "${{name%%.*}}/${{name#*.}}"
done)
exec "#,
        cluster.brokers[0].log_dir.display()
    );
    let launcher = cluster.dir.join("programs/kafka-old");
    fs::write(
        &launcher,
        fs::read_to_string(&launcher)
            .unwrap()
            .replacen("exec ", &restore, 1),
    )
    .unwrap();
    revert_running_groups(&migration);

    let mut classic = Groups::start(cluster, Protocols::Classic).unwrap();
    assert!(has_logged(&migration, SKIPPED_RECORD));
    plan_again(&migration, "online", "first-plan");
    assert!(
        migration
            .run(&format!("{APPLY} --yes {ACCEPT_SETTINGS}"), 1)
            .contains("error[group-leftovers]")
    );
    plan_again(&migration, "offline", "blocked-plan");
    let output = migration.run(&format!("{APPLY} --yes {ACCEPT_SETTINGS}"), 0);
    assert!(output.contains("warning[group-leftovers-removed]") && !output.contains("replica-copied"));
    classic.wait_for_progress().unwrap();
    drop(classic);

    assert_groups_survive(&migration, load);
}

#[test]
#[ignore = "soak test"]
fn coordinator_that_fails_to_load_is_reported_and_reverted() {
    let migration = migrate("revert-failed-load", 1);
    let clients = &migration.cluster.clients;
    let run = |command| {
        Tools::new(WITNESS)
            .unwrap()
            .run(&[clients.workload("admin", command)])
            .unwrap()
    };
    let offsets = run("offsets billing");
    run("conflict billing");
    restart(&migration);

    assert!(
        migration
            .run("status plan", 0)
            .contains("failed to load __consumer_offsets-0")
    );
    assert!(has_logged(&migration, FAILED_LOAD));

    migration.run(&format!("{REVERT} --apply --yes"), 0);
    assert_eq!(run("offsets billing"), offsets);
}

#[test]
#[ignore = "soak test"]
fn static_member_that_has_closed_is_no_blocker() {
    let migration = migrate("revert-closed-member", 1);
    let clients = &migration.cluster.clients;
    let settings = clients.settings("admin").with("group.protocol", "consumer");
    settings
        .with("group.instance.id", "instance")
        .write(&clients.file("static"))
        .unwrap();
    let consume = clients.witness("static", "resume closed orders");
    Tools::new(KAFKA_NEWEST).unwrap().run(&[consume]).unwrap();

    assert!(
        migration
            .run(REVERT, 0)
            .contains("warning[revert-group-protocol]")
    );
    assert!(
        migration
            .admin(Tool::Groups, "--describe --group closed --members")
            .contains("instance")
    );
}

#[test]
#[ignore = "soak test"]
fn rollback_from_kafka_4_leaves_no_record_that_the_old_release_skips() {
    let migration = start("rollback-groups", 1);
    let clients = &migration.cluster.clients;
    let load = clients.start_plain_load().unwrap();
    migration.plan("online", "");
    migration.reach_confirmation("");
    migration.assert_running(&[1], Some("kafka-new"));

    let settings = clients.settings("admin").with("group.protocol", "consumer");
    settings.write(&clients.file("modern")).unwrap();
    let assert_rejected = |call, reason: &str| {
        let error = Tools::new(KAFKA_NEWEST).unwrap().run(&[call]).unwrap_err();
        assert!(format!("{error:#}").contains(reason), "{error:#}");
    };
    assert_rejected(
        clients.witness("modern", "join modern orders"),
        "UnsupportedVersion",
    );
    for feature in ["group", "share", "streams", "transaction"] {
        let upgrade = format!("upgrade --feature {feature}.version=1");
        assert_rejected(
            clients.admin(Tool::Features, &upgrade),
            "while a ZK migration is in progress",
        );
    }
    drop(Groups::start(&migration.cluster, Protocols::Classic).unwrap());
    migration.run("rollback plan --apply", 0);

    drop(Groups::start(&migration.cluster, Protocols::Classic).unwrap());
    assert!(!has_logged(&migration, SKIPPED_RECORD));
    assert_no_loss(load);
}
