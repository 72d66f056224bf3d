//! How soon there is another leader when one is killed: each of the others notices it by its broken connection.

use std::time::Duration;

use crate::log::MemoryDisk;
use crate::quorum::testing::Cluster;
use crate::quorum::testing_setup::{config, endpoint};
use crate::quorum::{Input, RaftConfig};

/// Longest that anybody should be without a leader.
const SOON: Duration = Duration::from_millis(400);
/// Longer than a follower waits that has lost its leader.
const A_WHILE: Duration = Duration::from_millis(60);
const A_SECOND: Duration = Duration::from_secs(1);

/// Three voters with a leader that all follow.
fn settled(seed: u64) -> (Cluster, i32) {
    let mut cluster = Cluster::new(&[], &[]);
    for id in 1..=3 {
        let own_seed = 3 * seed + u64::try_from(id).unwrap();
        let config = RaftConfig {
            seed: own_seed,
            ..config(id, &[1, 2, 3])
        };
        cluster.add(config, MemoryDisk::default());
    }
    let leader = cluster.elect();
    cluster.run(3 * A_SECOND);
    assert_eq!(cluster.leader(), Some(leader));
    (cluster, leader)
}

#[test]
fn two_that_stand_at_the_same_moment_and_split_the_votes_do_not_wait_for_the_dead() {
    for seed in 0..50 {
        let (mut cluster, leader) = settled(seed);
        cluster.crash(leader);
        cluster.run(Duration::ZERO);
        cluster.stall(A_WHILE);
        cluster.run(SOON);

        assert!(cluster.leader().is_some(), "seed {seed}");
    }
}

#[test]
fn whoever_asked_before_the_other_had_noticed_asks_again_soon() {
    for seed in 0..50 {
        let (mut cluster, leader) = settled(seed);
        let (ahead, behind) = (leader % 3 + 1, (leader + 1) % 3 + 1);
        let epoch = cluster.node(leader).raft().epoch();
        cluster.append(leader, epoch, "a");
        cluster.lose_messages_to(behind);
        cluster.run(Duration::ZERO);
        cluster.crash(leader);
        cluster.run(A_WHILE);
        let endpoint = endpoint(leader);
        cluster.step(behind, Input::ConnectionLost { endpoint });
        cluster.run(SOON);

        assert_eq!(cluster.leader(), Some(ahead), "seed {seed}");
    }
}
