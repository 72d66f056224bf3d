//! A follower that falls behind the leader's log start offset fetches a snapshot, in both directions.
//!
//! Slow, because both Kafka and kraft-bridge apply retention once per minute.

use std::fs;
use std::time::Duration;

use kraft_bridge_harness::{Voters, pause};

use crate::mixed_quorum::broker::Broker;
use crate::mixed_quorum::faults::VOTERS;
use crate::mixed_quorum::leaders::make_leader;
use crate::mixed_quorum::logs::LogBytes;
use crate::mixed_quorum::quorum::{Case, Quorum, Release};
use crate::mixed_quorum::teardown::stop_and_verify;

const BRIDGE: i32 = 1;
/// Timeout for retention to delete the start of the log.
const RETENTION_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) fn lagging_follower_fetches_snapshot(release: Release, voters: Voters) {
    let case = Case::new(release, voters, 1)
        .keep_leadership()
        .with("metadata.log.max.record.bytes.between.snapshots", 1_000)
        .with("metadata.max.retention.bytes", 2_000);
    let mut quorum = Quorum::start(case);
    let broker = Broker::start(&quorum);
    broker.smoke_test(&quorum, "before");
    for (leader, follower) in [(2, BRIDGE), (BRIDGE, 3)] {
        make_leader(&mut quorum, leader);
        fall_behind(&mut quorum, leader, follower);
    }
    make_leader(&mut quorum, 3);
    broker.smoke_test(&quorum, "after");
    stop_and_verify(&mut quorum, Some(broker));
}

fn fall_behind(quorum: &mut Quorum, leader: i32, follower: i32) {
    quorum.member_mut(follower).stop();
    let end = LogBytes::read(&log(quorum, follower)).end();
    wait_for_log_start_after(quorum, leader, end);
    let current_leader = quorum.leader();
    assert_eq!(current_leader, leader);
    quorum.start_member(follower);
    quorum.wait_until_caught_up(&VOTERS);
    let start = LogBytes::read(&log(quorum, follower)).start();
    assert!(start > end, "the log starts at {start}, expected after {end}");
}

/// Waits until the oldest snapshot, which marks the log start after retention, is past `offset`.
fn wait_for_log_start_after(quorum: &Quorum, id: i32, offset: i64) {
    for _ in 0..RETENTION_TIMEOUT.as_secs() {
        let entries = fs::read_dir(log(quorum, id)).unwrap();
        let names = entries.map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned());
        let ends = names.filter(|name| name.ends_with(".checkpoint")).map(|name| {
            let (end, _) = name.split_once('-').unwrap();
            end.parse::<i64>().unwrap()
        });
        if ends.min().is_some_and(|oldest| oldest > offset) {
            return;
        }
        pause(POLL_INTERVAL);
    }
    panic!("node {id} still has records before offset {offset} after {RETENTION_TIMEOUT:?}");
}

fn log(quorum: &Quorum, id: i32) -> std::path::PathBuf {
    quorum.member(id).dir.join("__cluster_metadata-0")
}
