//! Changes made with Kafka's own tools during dual write.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use kraft_bridge_harness::churn::with_cli_tools;
use kraft_bridge_harness::{Churn, DualWrite};
use serde_json::{Value, json};

use super::support::{ensemble, quorum, verify_with_settle};
use super::watching::VerifyWatch;

/// Settle time: the longest that a controller on a busy machine takes to write a change to ZooKeeper.
const SETTLE_TIME: &str = "15s";

/// Asserts that every pass is equal while random changes of every kind are made.
pub(crate) fn assert_no_false_differences(cluster: &DualWrite, duration: Duration, seed: u64) {
    let mut verify = verify_with_settle(SETTLE_TIME, cluster, &ensemble(cluster), &quorum(cluster));
    let mut watch = VerifyWatch::start(&mut verify);
    let is_done = AtomicBool::new(false);
    let passes = std::thread::scope(|scope| {
        let churn = scope.spawn(|| {
            let changes = Churn {
                duration,
                changes_min: 40,
                seed,
                ..Churn::default()
            }
            .run(&cluster.legacy.brokers);
            is_done.store(true, Ordering::SeqCst);
            changes
        });
        let mut passes = Vec::new();
        while !is_done.load(Ordering::SeqCst) || passes.len() < 4 {
            passes.push(watch.end_of_pass());
        }
        churn.join().unwrap().unwrap();
        passes
    });
    let unequal: Vec<_> = passes.iter().filter(|pass| pass["verdict"] != "equal").collect();
    assert!(unequal.is_empty(), "{unequal:#?}\n{:#}", watch.report);
    let ends: Vec<u64> = passes
        .iter()
        .map(|pass| pass["endOffset"].as_u64().unwrap())
        .collect();
    assert!(ends.first() < ends.last(), "the log was not followed: {ends:?}");
}

/// Asserts that one change of each kind by Kafka's command-line tools reaches ZooKeeper.
pub(crate) fn assert_tool_changes_reach_zookeeper(cluster: &DualWrite) {
    with_cli_tools(&cluster.legacy.brokers).unwrap();
    cluster.wait_until_synced().unwrap();

    let znodes = cluster.legacy.znodes();
    let controller = znodes.get("/controller").unwrap();
    assert!(
        !controller.contains("\"kraftControllerEpoch\":-1"),
        "{controller}"
    );
    let partitions = znodes.children("/brokers/topics/by-hand/partitions").unwrap();
    assert_eq!(partitions, ["0", "1", "2"]);
    let configs: Value = serde_json::from_str(&znodes.get("/config/topics/by-hand").unwrap()).unwrap();
    assert_eq!(
        configs,
        json!({"version": 1, "config": {"max.message.bytes": "2000000"}})
    );
    let user = znodes.get("/config/users/by-hand").unwrap();
    assert!(
        user.contains("SCRAM-SHA-512"),
        "setting the quota removed the credential"
    );
    assert!(
        user.contains(r#""producer_byte_rate":"1234""#),
        "the user's quota is missing"
    );
    let prefixes = znodes.children("/kafka-acl-extended/prefixed/Topic").unwrap();
    assert!(prefixes.contains(&"by-".to_owned()));
    let topics = znodes.children("/kafka-acl/Topic").unwrap();
    assert!(!topics.contains(&"by-hand".to_owned()));
}
