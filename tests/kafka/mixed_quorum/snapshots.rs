//! A node with an empty log fetches the leader's snapshot (FetchSnapshot), in both directions.

use std::fs;
use std::path::Path;
use std::time::Duration;

use kraft_bridge_harness::{Voters, pause};

use super::broker::Broker;
use super::faults::wipe_and_restart;
use super::leaders::make_leader;
use super::quorum::{Case, Quorum, Release};
use super::teardown::stop_and_verify;

const BRIDGE: i32 = 1;

/// Wipes a kraft-bridge node under a Kafka leader, then a Kafka node under a kraft-bridge leader.
pub(crate) fn wiped_node_fetches_snapshot(release: Release, voters: Voters) {
    let case = Case::new(release, voters, 1)
        .keep_leadership()
        .with("metadata.log.max.record.bytes.between.snapshots", 3_000);
    let mut quorum = Quorum::start(case);
    let broker = Broker::start(&quorum);
    broker.smoke_test(&quorum, "before");

    make_leader(&mut quorum, 2);
    wait_for_snapshot(&quorum, 2);
    wipe_and_restart(&mut quorum, BRIDGE);
    assert_snapshot_fetched(&quorum, 2, BRIDGE);

    make_leader(&mut quorum, BRIDGE);
    wait_for_snapshot(&quorum, BRIDGE);
    wipe_and_restart(&mut quorum, 3);
    assert_snapshot_fetched(&quorum, BRIDGE, 3);

    make_leader(&mut quorum, 3);
    broker.smoke_test(&quorum, "after");
    stop_and_verify(&mut quorum, Some(broker));
}

/// Waits until a node has written a snapshot. No-op records are enough to trigger one.
fn wait_for_snapshot(quorum: &Quorum, id: i32) {
    let log = quorum.member(id).dir.join("__cluster_metadata-0");
    for _ in 0..600 {
        // Ignore the empty snapshot that formatting writes.
        let initial_prefix = format!("{:020}-", 0);
        if file_names(&log, ".checkpoint")
            .iter()
            .any(|name| !name.starts_with(&initial_prefix))
        {
            return;
        }
        pause(Duration::from_millis(100));
    }
    panic!(
        "node {id} wrote no snapshot within a minute: {:?}",
        file_names(&log, "")
    );
}

/// Asserts that the follower's log starts after offset 0, with a snapshot identical to the leader's.
fn assert_snapshot_fetched(quorum: &Quorum, from: i32, to: i32) {
    let [leader_dir, follower_dir] = [from, to].map(|id| quorum.member(id).dir.join("__cluster_metadata-0"));
    let segments = file_names(&follower_dir, ".log");
    assert!(!segments.contains(&format!("{:020}.log", 0)), "{segments:?}");
    let first = file_names(&follower_dir, ".checkpoint").remove(0);
    assert_eq!(
        fs::read(follower_dir.join(&first)).unwrap(),
        fs::read(leader_dir.join(&first)).unwrap(),
        "{first}"
    );
}

fn file_names(dir: &Path, suffix: &str) -> Vec<String> {
    let entries = fs::read_dir(dir).unwrap();
    let names = entries.map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned());
    let mut names: Vec<String> = names.filter(|name| name.ends_with(suffix)).collect();
    names.sort();
    names
}
