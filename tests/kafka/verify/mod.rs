//! Tests `verify` against Kafka's own migration (3.9 in dual-write mode). It must report no difference while
//! Kafka's tools change the cluster, find every direct change to ZooKeeper, and fail clearly when it cannot
//! compare.
//!
//! All steps share one cluster. `./test soak verify` continues to finalization, with a
//! minute of changes.

mod bad_input;
mod by_hand;
pub(crate) mod by_tools;
mod simulated;
mod soak;
pub(crate) mod support;
pub(crate) mod watching;

use std::time::Duration;

use kraft_bridge_harness::DualWrite;
use support::{DUAL_WRITE, assert_verify_equal};

use crate::fresh_dir;

#[test]
fn verify_is_accurate_during_kafka_dual_write() {
    let mut cluster = DualWrite::start(&fresh_dir("verify")).unwrap();

    assert_verify_equal(&cluster, DUAL_WRITE);
    by_tools::assert_no_false_differences(&cluster, Duration::from_secs(20), 1);
    by_tools::assert_tool_changes_reach_zookeeper(&cluster);
    by_hand::assert_edits_are_reported(&cluster);
    by_hand::assert_undecodable_znode_is_inconclusive(&cluster);
    by_hand::assert_stale_quota_is_reported(&cluster);
    assert_verify_equal(&cluster, DUAL_WRITE);

    bad_input::assert_wrong_cluster_is_rejected(&cluster);
    bad_input::assert_stale_log_copy_is_reported(&cluster);
    bad_input::assert_watch_survives_session_loss(&cluster);
    bad_input::assert_zookeeper_loss_fails_the_pass(&cluster);
    bad_input::assert_leaderless_quorum_times_out(&mut cluster);
    assert_verify_equal(&cluster, DUAL_WRITE);
}
