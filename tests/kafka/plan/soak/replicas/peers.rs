//! Damage that only a read from the replica and from its peers reveals.

use std::fs;

use kraft_bridge_harness::hooked::config::{KEY_PASSWORD, STORE_PASSWORD};
use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::{Tools, keystore};

use super::{assert_finding, contents, damage, delete_segment, restart, start, witness};
use crate::plan::migration::{APPLY, Migration};

/// The index still lists that batch, so the follower cannot append it again.
const TEAR_LAST_BATCH: &str = "truncate -s -100 $(ls torn-0/*.log | tail -n 1)";

/// Follows the advice for the replicas of `topics` on broker 1, up to the next start.
fn move_away(migration: &Migration, topics: &[&str]) {
    let cluster = &migration.cluster;
    cluster.hook.stop(&[1]).unwrap();
    for topic in topics {
        let replica = cluster.dir.join(format!("data/broker-1/{topic}-0"));
        fs::rename(replica, cluster.dir.join(topic)).unwrap();
    }
}

/// Returns the records as a consumer reads them from broker 1.
fn contents_of_broker_1(migration: &Migration) -> Vec<String> {
    migration.cluster.clients.wait_until_in_sync().unwrap();
    migration.cluster.hook.stop(&[2]).unwrap();
    contents(migration)
}

#[test]
#[ignore = "soak test"]
fn segment_that_a_follower_lacks_before_the_plan_blocks_the_first_stop() {
    let topics = [("oldest", "2,1"), ("middle", "2,1")];
    let migration = start("plan-replicas-earlier-loss", 2, "2,1", &topics);
    let before = contents(&migration);
    damage(
        &migration,
        1,
        &(delete_segment("oldest", 1) + &delete_segment("middle", 2)),
    );
    restart(&migration, 1, "kafka-old", "broker-1.properties");
    migration.plan("online", "");

    let output = migration.run(APPLY, 1);
    assert_finding(&output, "error[segment-lost]", "oldest-0/1");
    assert_finding(&output, "error[segment-lost]", "middle-0/1");
    assert_eq!(migration.starts_of(1).len() + migration.starts_of(2).len(), 3);

    move_away(&migration, &["oldest", "middle"]);
    restart(&migration, 1, "kafka-old", "broker-1.properties");
    migration.reach_confirmation("");
    assert_eq!(contents_of_broker_1(&migration), before);
}

#[test]
#[ignore = "soak test"]
fn replica_that_returns_damaged_gets_no_leadership() {
    let topics = ["torn", "flipped", "aborted"];
    let migration = start(
        "plan-replicas-damaged",
        2,
        "1,2",
        &topics.map(|topic| (topic, "1,2")),
    );
    // The index does not list the second of two small batches.
    let small = "produce torn 1 200 1";
    witness(&migration, &[small, small, "transactions aborted 10"]);
    restart(&migration, 1, "kafka-old", "broker-1.properties");
    let before = contents(&migration);
    migration.plan("online", "");
    let newest = |topic: &str| format!("$(ls {topic}-0/*.log | tail -n 1)");
    let script = [
        format!("truncate -s -100 {}", newest("torn")),
        format!(
            "f={}; truncate -s -100 $f; truncate -s +100 $f",
            newest("flipped")
        ),
        "rm aborted-0/*.txnindex".to_owned(),
    ];
    damage(&migration, 1, &script.join("\n"));

    for _ in 0..2 {
        let output = migration.run(APPLY, 1);
        for topic in topics {
            assert_finding(&output, "error[", &format!("{topic}-0/1"));
        }
        assert_eq!(migration.starts_of(2).len(), 1);
        assert_eq!(contents(&migration), before);
    }

    move_away(&migration, &topics);
    migration.reach_confirmation("");
    assert_eq!(contents_of_broker_1(&migration), before);
}

#[test]
#[ignore = "soak test"]
fn torn_replica_that_cannot_catch_up_is_repaired_by_the_advice() {
    let migration = start("plan-replicas-failed-fetcher", 2, "1,2", &[("torn", "1,2")]);
    restart(&migration, 1, "kafka-old", "broker-1.properties");
    let before = contents(&migration);
    migration.plan("online", "");
    damage(&migration, 1, TEAR_LAST_BATCH);

    let output = migration.run("apply plan --hook ./hook --timeout 40s", 1);
    assert_finding(&output, "marked as failed", "torn-0");
    let log = migration.cluster.hook.output(1).unwrap();
    assert!(log.contains("Partition torn-0 marked as failed"));

    move_away(&migration, &["torn"]);
    migration.reach_confirmation("");
    assert_eq!(contents_of_broker_1(&migration), before);
}

#[test]
#[ignore = "soak test"]
fn lost_segment_of_a_preferred_leader_stops_the_broker_despite_other_faults() {
    let topics = [("middle", "1,2"), ("torn", "1,2")];
    let migration = start("plan-replicas-several-faults", 2, "1,2", &topics);
    restart(&migration, 1, "kafka-old", "broker-1.properties");
    let before = contents(&migration);
    migration.plan("online", "");
    let store = migration.cluster.dir.join("keystore.jks");
    let trusted = fs::read(&store).unwrap();
    fs::remove_file(&store).unwrap();
    keystore::create_for_localhost(&store, STORE_PASSWORD, KEY_PASSWORD).unwrap();
    damage(&migration, 1, &(delete_segment("middle", 2) + TEAR_LAST_BATCH));
    let assert_stops = || {
        let output = migration.run(APPLY, 1);
        assert_finding(&output, "error[segment-lost]", "middle-0/1");
        migration.assert_running(&[1], None);
        output.contains("error[listener-changed]")
    };

    assert!(!assert_stops(), "the broker never catches up");
    move_away(&migration, &["torn"]);
    assert!(assert_stops(), "its listener fails");
    fs::write(&store, trusted).unwrap();
    assert!(!assert_stops());

    move_away(&migration, &["middle"]);
    assert!(!migration.run(&format!("{APPLY} --limit 1"), 1).contains("error["));
    assert_eq!(contents_of_broker_1(&migration), before);
}

#[test]
#[ignore = "soak test"]
fn replica_without_valid_side_files_gets_no_leadership() {
    let migration = start(
        "plan-replicas-side-files",
        2,
        "1,2",
        &[("open", "1,2"), ("time", "1,2")],
    );
    restart(&migration, 1, "kafka-old", "broker-1.properties");
    let clients = &migration.cluster.clients;
    let abandon = clients.workload("admin", "abandon open billing");
    Tools::new(WITNESS).unwrap().run(&[abandon]).unwrap();
    let before = contents(&migration);
    migration.plan("online", "");
    damage(
        &migration,
        1,
        "rm open-0/*.snapshot; truncate -s +1200 $(ls time-0/*.timeindex | tail -n 1)",
    );

    let output = migration.run(APPLY, 1);
    assert_finding(&output, "error[replica-differs]", "open-0/1");
    assert_finding(&output, "error[replica-differs]", "time-0/1");
    assert_eq!(contents(&migration), before);

    move_away(&migration, &["open", "time"]);
    assert!(!migration.run(&format!("{APPLY} --limit 1"), 1).contains("error["));
    assert_eq!(contents_of_broker_1(&migration), before);
}
