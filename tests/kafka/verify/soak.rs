//! Tests `verify` through all of Kafka's own migration: a minute of changes in dual write, brokers that move
//! to KRaft mode one by one, and finalization. Slow, so run separately:
//!
//! ```text
//! ./test soak verify
//! ```

use std::time::Duration;

use kraft_bridge_harness::{DualWrite, wait_for};

use crate::fresh_dir;
use crate::verify::support::{DUAL_WRITE, assert_verify_equal, ensemble, quorum, report, verify};
use crate::verify::{by_hand, by_tools};

#[test]
#[ignore = "soak test"]
fn verify_is_accurate_until_kafka_finalizes() {
    let mut cluster = DualWrite::start(&fresh_dir("verify-finalized")).unwrap();
    by_tools::assert_no_false_differences(&cluster, Duration::from_secs(60), 1);
    by_tools::assert_tool_changes_reach_zookeeper(&cluster);

    for (seed, broker) in (2..).zip(cluster.legacy.brokers.members.clone()) {
        cluster.move_broker(&broker).unwrap();
        assert_verify_equal(&cluster, DUAL_WRITE);
        by_tools::assert_no_false_differences(&cluster, Duration::from_secs(20), seed);
    }

    // Brokers in KRaft mode no longer use ZooKeeper, but the controller still writes to it.
    by_hand::assert_edits_are_reported(&cluster);
    by_hand::assert_undecodable_znode_is_inconclusive(&cluster);
    by_hand::assert_stale_quota_is_reported(&cluster);

    cluster.finalize().unwrap();
    // The log records the finalization once a controller has been elected.
    let finalized = wait_for(Duration::from_secs(30), || {
        let mut verify = verify(&cluster, &ensemble(&cluster), &quorum(&cluster));
        let relation = report(&verify.output().unwrap())["relation"].take();
        (relation == "copied").then_some(()).ok_or(relation.to_string())
    });
    finalized.unwrap();
    assert_verify_equal(&cluster, "copied");
}

#[test]
#[ignore = "soak test"]
fn verify_reports_rollback_and_later_zookeeper_changes() {
    let cluster = DualWrite::start(&fresh_dir("rolled-back")).unwrap();
    let directory = cluster.controller_dir().display().to_string();
    let mut verify = verify(&cluster, &ensemble(&cluster), &directory);

    let legacy = cluster.roll_back().unwrap();
    let output = verify.output().unwrap();

    let report = report(&output);
    assert_eq!(output.status.code(), Some(1));
    assert_eq!(report["verdict"], "different");
    let notices = report["notices"].as_array().unwrap();
    let has_notice = notices
        .iter()
        .any(|notice| notice["code"] == "migration-rolled-back");
    assert!(has_notice, "{notices:#?}");
    for difference in report["differences"].as_array().unwrap() {
        assert_eq!(difference["kind"], "partitions", "{difference}");
    }
    drop(legacy);
}
