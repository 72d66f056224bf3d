//! Online migrations with `apply`, under load.

use std::time::Duration;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Process};

use crate::plan::migration::{APPLY, Migration, assert_no_loss};

#[test]
#[ignore = "soak test"]
fn killed_apply_resumes_and_upgrades_after_finalization() {
    let options = HookedOptions {
        min_isr: 1,
        has_zookeeper_sasl: true,
        ..HookedOptions::new("2.8.2", 2)
    };
    let migration = Migration::start("plan-online-2.8", options, &[3000]);
    migration.plan("online", "--upgrade-after-finalize");
    let recording = migration.cluster.dir.join("plan/state/planned-activity.json");
    let of_plan = std::fs::read(&recording).ok();
    migration.rehearse();
    assert_ne!(Some(std::fs::read(&recording).unwrap()), of_plan);
    let load = migration.cluster.clients.start_load().unwrap();

    kill_apply_in_dual_write(&migration);
    migration.run(APPLY, 1);
    migration.run("status plan --wait dual-write --timeout 1m", 0);
    migration.run("verify plan", 0);
    migration.run("rollback plan", 0);
    migration.run("finalize plan", 0);
    migration.assert_running(&[1, 2], Some("kafka-bridge"));
    migration.assert_running(&[3000], Some("kraft-bridge"));

    migration.run("finalize plan --apply --yes", 0);
    assert_no_loss(load);
    migration.assert_complete();
    assert_one_node_at_a_time(&migration.history());
    let expected = [
        "kafka-old broker-1.properties",
        "kafka-bridge upgrade.properties",
        "kafka-bridge migration.properties",
        "kafka-bridge kraft.properties",
        "kafka-new server.properties",
    ];
    assert_eq!(migration.starts_of(1), expected);
}

/// Starts `apply`, checks that it locks the plan, and kills it.
fn kill_apply_in_dual_write(migration: &Migration) {
    let cluster = &migration.cluster;
    let command = cluster.command(APPLY);
    let mut first = Process::start("apply", command, &cluster.dir.join("apply.out")).unwrap();
    let mut wait_for_stops = |count: usize| {
        let stops = || {
            migration
                .history()
                .into_iter()
                .filter(|line| line.starts_with("stop"))
                .count()
        };
        first
            .wait_until(Duration::from_secs(600), |_| Ok(stops() >= count))
            .unwrap();
    };
    wait_for_stops(1);
    let rejection = migration.run(&format!("{APPLY} --yes"), 2);
    assert!(rejection.contains("locked"), "{rejection}");
    migration.run("status plan", 0);
    // In dual write, while the second broker is being stopped for its restart in KRaft mode.
    wait_for_stops(6);
    println!("{}", first.output().unwrap());
    first.kill().unwrap();
    migration.run("status plan", 0);
}

/// Asserts that each node that was stopped was started again before anything else happened.
fn assert_one_node_at_a_time(history: &[String]) {
    for pair in history.windows(2) {
        if let ["stop", id, _] = pair[0].split(' ').collect::<Vec<_>>()[..] {
            assert!(pair[1].starts_with(&format!("start {id} ")), "{history:#?}");
        }
    }
}

#[test]
#[ignore = "soak test"]
fn cluster_without_topics_rolls_back_and_migrates() {
    let options = HookedOptions {
        is_populated: false,
        ..HookedOptions::new(KAFKA_3_9, 1)
    };
    let migration = Migration::start("plan-no-topics", options, &[3000]);
    migration.plan("online", "--dynamic-quorum");
    migration.run(APPLY, 1);
    migration.run("rollback plan --apply", 0);

    migration.apply();

    migration.assert_running(&[1, 3000], Some("kafka-new"));
    migration.run("verify plan", 0);
}
