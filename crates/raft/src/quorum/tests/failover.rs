//! Tests for the failover time when the leader is killed and the followers' connections break.

use std::time::Duration;

use crate::log::MemoryDisk;
use crate::quorum::testing::TestQuorum;
use crate::quorum::testing_setup::{config, endpoint};
use crate::quorum::{Input, RaftConfig};

/// Maximum acceptable time without a leader.
const FAILOVER_MAX: Duration = Duration::from_millis(400);
/// Longer than a follower's election delay after losing its leader.
const DETECTION_DELAY: Duration = Duration::from_millis(60);
const SECOND: Duration = Duration::from_secs(1);

/// Returns a stable cluster of three voters, and its leader.
fn stable_cluster(seed: u64) -> (TestQuorum, i32) {
    let mut cluster = TestQuorum::new(&[], &[]);
    for id in 1..=3 {
        let node_seed = 3 * seed + u64::try_from(id).unwrap();
        let config = RaftConfig {
            seed: node_seed,
            ..config(id, &[1, 2, 3])
        };
        cluster.add(config, MemoryDisk::default());
    }
    let leader = cluster.elect();
    cluster.run(3 * SECOND);
    assert_eq!(cluster.leader(), Some(leader));
    (cluster, leader)
}

#[test]
fn split_vote_does_not_wait_for_the_dead_leader() {
    for seed in 0..50 {
        let (mut cluster, leader) = stable_cluster(seed);
        cluster.crash(leader);
        cluster.run(Duration::ZERO);
        cluster.stall(DETECTION_DELAY);
        cluster.run(FAILOVER_MAX);

        assert!(cluster.leader().is_some(), "seed {seed}");
    }
}

#[test]
fn pre_vote_rejected_as_too_early_is_retried_quickly() {
    for seed in 0..50 {
        let (mut cluster, leader) = stable_cluster(seed);
        let (ahead, behind) = (leader % 3 + 1, (leader + 1) % 3 + 1);
        let epoch = cluster.node(leader).raft().epoch();
        cluster.append(leader, epoch, "a");
        cluster.drop_messages_to(behind);
        cluster.run(Duration::ZERO);
        cluster.crash(leader);
        cluster.run(DETECTION_DELAY);
        let endpoint = endpoint(leader);
        cluster.step(behind, Input::ConnectionLost { endpoint });
        cluster.run(FAILOVER_MAX);

        assert_eq!(cluster.leader(), Some(ahead), "seed {seed}");
    }
}
