//! Tests for elections and replication, on nodes with in-memory logs.

mod apis;
mod auto_update;
mod failover;
mod fetch_snapshot;
mod follower;
mod golden;
mod membership;
mod membership_random;
mod older_peers;
mod upgrade;
mod vote;

use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_protocol::control::{ControlRecord, KRaftVersion};
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, FetchPartition, FetchRequest, FetchTopic, QuorumTopic, VotePartition,
    VoteRequest, VoteTopic,
};
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, OffsetAndEpoch, Timestamp};

use super::testing::TestQuorum;
use super::testing_setup::{config, dynamic_voters, inbound, replica};
use super::{AppendError, CallId, Input, Raft, RaftConfig, RecoveredState, RoleName, Timeouts, VoterHistory};
use crate::log::{Log, LogConfig, LogOutline, MemoryDisk};
use crate::node::{Node, Outgoing};

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn single_voter_becomes_leader_and_commits_immediately() {
    let mut cluster = TestQuorum::new(&[1], &[]);
    cluster.run(Duration::ZERO);

    assert_eq!(cluster.node(1).raft().role(), RoleName::Leader);
    assert_eq!(cluster.node(1).raft().high_watermark(), Offset(1));
    cluster.append(1, Epoch(1), "a");
    assert_eq!(cluster.node(1).raft().high_watermark(), Offset(2));
}

#[test]
fn three_voters_elect_a_leader_and_replicate() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[4]);
    let leader = cluster.elect();
    let epoch = cluster.node(leader).raft().epoch();

    cluster.append(leader, epoch, "a");
    cluster.append(leader, epoch, "b");
    cluster.run(SECOND);

    for id in 1..=4 {
        assert_eq!(cluster.log_bytes(id), cluster.log_bytes(leader), "node {id}");
        assert_eq!(cluster.node(id).raft().high_watermark(), Offset(3), "node {id}");
    }
    assert_eq!(epoch, Epoch(1));
}

#[test]
fn high_watermark_reaches_observers_first_and_voters_later() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[4]);
    let leader = cluster.elect();
    cluster.run(SECOND);
    let known = |cluster: &TestQuorum, id| cluster.node(id).raft().high_watermark();
    let (follower, before) = (leader % 3 + 1, known(&cluster, leader));

    cluster.append(leader, Epoch(1), "a");
    cluster.run(Duration::ZERO);
    let committed = known(&cluster, leader);
    assert_eq!(committed, Offset(before.0 + 1));
    assert_eq!(known(&cluster, 4), committed);
    assert_eq!(known(&cluster, follower), before);

    cluster.append(leader, Epoch(1), "b");
    cluster.run(Duration::ZERO);
    assert_eq!(known(&cluster, follower), committed);

    cluster.run(Duration::from_millis(5));
    assert_eq!(known(&cluster, follower), known(&cluster, leader));
}

#[test]
fn failover_takes_under_500_ms_and_keeps_committed_records() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[]);
    let first = cluster.elect();
    cluster.append(first, Epoch(1), "a");
    cluster.run(SECOND);
    cluster.crash(first);

    cluster.run(SECOND / 2);
    let second = cluster.leader().expect("a leader was elected");
    let epoch = cluster.node(second).raft().epoch();
    cluster.append(second, epoch, "b");
    cluster.run(SECOND);
    assert_eq!(cluster.node(second).raft().high_watermark(), Offset(4));

    cluster.start(first);
    cluster.run(SECOND);
    assert_eq!(cluster.log_bytes(first), cluster.log_bytes(second));
    assert_eq!(
        cluster.node(second).raft().epoch(),
        epoch,
        "a restarted node does not trigger an election"
    );
}

#[test]
fn uncommitted_records_of_isolated_leader_are_truncated() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[]);
    let first = cluster.elect();
    cluster.run(SECOND);
    cluster.isolated.insert(first);
    cluster.append(first, Epoch(1), "lost");
    let second = cluster.elect();
    let epoch = cluster.node(second).raft().epoch();
    cluster.append(second, epoch, "kept");
    cluster.run(5 * SECOND);
    assert_ne!(
        cluster.node(first).raft().role(),
        RoleName::Leader,
        "the isolated leader has resigned"
    );

    cluster.isolated.clear();
    cluster.run(2 * SECOND);

    assert_eq!(cluster.log_bytes(first), cluster.log_bytes(second));
    assert_eq!(cluster.node(second).raft().epoch(), epoch);
}

#[test]
fn high_watermark_is_unknown_after_restart_until_fetch() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[]);
    let follower = cluster.elect() % 3 + 1;
    cluster.run(SECOND);
    cluster.crash(follower);
    cluster.isolated.insert(follower);
    cluster.start(follower);
    cluster.run(SECOND);
    assert!(!cluster.node(follower).raft().is_high_watermark_known());

    cluster.isolated.clear();
    cluster.run(5 * SECOND);
    assert!(cluster.node(follower).raft().is_high_watermark_known());
}

#[test]
fn append_requires_leadership_of_the_given_epoch() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[]);
    let leader = cluster.elect();
    let follower = leader % 3 + 1;

    cluster.append(follower, Epoch(1), "a");
    cluster.append(leader, Epoch(0), "a");

    for outcome in &cluster.appended {
        assert_eq!(*outcome, Err(AppendError::NotLeader));
    }
    assert_eq!(cluster.appended.len(), 2);
}

#[test]
fn fetch_with_higher_epoch_triggers_election_above_it() {
    for voters in [&[1][..], &[1, 2, 3]] {
        let mut cluster = TestQuorum::new(voters, &[4]);
        let leader = cluster.elect();
        cluster.run(SECOND);
        // A removed voter that has not seen its removal sends votes only to its former peers.
        let partition = VotePartition {
            replica_epoch: Epoch(9),
            replica_id: NodeId(5),
            ..Default::default()
        };
        let vote = VoteRequest {
            topics: VoteTopic::metadata_log(partition),
            ..Default::default()
        };
        cluster.send(4, AnyRequest::Vote(vote));
        assert_eq!(cluster.node(4).raft().epoch(), Epoch(9));

        cluster.run(SECOND);

        let leader = cluster.leader().unwrap_or(leader);
        let epoch = cluster.node(leader).raft().epoch();
        assert!(epoch > Epoch(9), "{epoch}");
        cluster.append(leader, epoch, "a");
        cluster.run(SECOND);
        assert_eq!(cluster.log_bytes(4), cluster.log_bytes(leader));
    }
}

#[test]
fn observer_never_follows_reformatted_sole_voter() {
    for starts in 1..4 {
        let mut cluster = TestQuorum::new(&[1], &[2]);
        for _ in 1..starts {
            cluster.run(SECOND);
            cluster.crash(1);
            cluster.start(1);
        }
        cluster.run(SECOND);
        let leader = cluster.node(1).raft().epoch();
        for _ in 0..100 {
            cluster.append(1, leader, "a");
        }
        cluster.run(SECOND);
        let (before, lost) = (cluster.log_bytes(2), cluster.disk(1));

        cluster.crash(1);
        cluster.add(config(1, &[1]), MemoryDisk::default());
        for _ in 0..10 {
            cluster.run(5 * SECOND);
            assert_eq!(cluster.leader(), Some(1));
            assert!(cluster.log_bytes(2) == before, "after {starts} starts");
            for id in [1, 2] {
                cluster.crash(id);
                cluster.start(id);
            }
        }

        cluster.crash(1);
        cluster.add(config(1, &[1]), lost);
        cluster.run(5 * SECOND);
        assert!(
            cluster.log_bytes(2).len() > before.len(),
            "the observer follows the restored log"
        );
        assert!(cluster.log_bytes(2) == cluster.log_bytes(1));
    }
}

#[test]
fn reformatted_sole_voter_is_not_followed_after_log_regrows() {
    let mut cluster = TestQuorum::new(&[1], &[2]);
    cluster.run(SECOND);
    cluster.append(1, Epoch(1), "a");
    cluster.run(SECOND);
    let before = cluster.log_bytes(2);
    cluster.crash(1);
    cluster.add(config(1, &[1]), MemoryDisk::default());
    cluster.run(SECOND);

    for _ in 0..9 {
        cluster.append(1, Epoch(1), "b");
    }
    cluster.run(SECOND);

    assert_eq!(cluster.log_bytes(2), before);

    // A replica that discards its log can follow again, also past its former log end.
    cluster.crash(2);
    cluster.add(config(2, &[1]), MemoryDisk::default());
    for _ in 0..3 {
        cluster.run(SECOND);
        assert_eq!(cluster.log_bytes(2), cluster.log_bytes(1));
        cluster.append(1, Epoch(1), "c");
    }
}

/// Apache Kafka's observers retry immediately, and restoring the lost directory may take hours.
#[test]
fn error_for_replica_ahead_of_leader_is_delayed() {
    for epoch in [1, 5] {
        let mut cluster = TestQuorum::new(&[1], &[]);
        cluster.run(SECOND);
        let partition = FetchPartition {
            current_leader_epoch: Epoch(epoch),
            last_fetched_epoch: Epoch(epoch),
            fetch_offset: Offset(100),
            ..Default::default()
        };
        let request = FetchRequest {
            replica_id: Some(NodeId(2)),
            max_wait_ms: 500,
            topics: FetchTopic::metadata_log(partition),
            ..Default::default()
        };
        let call = cluster.send(1, AnyRequest::Fetch(request));
        cluster.run(Duration::from_millis(499));
        assert_eq!(cluster.take_response(call), None);
        cluster.run(Duration::from_millis(2));
        let Some(AnyResponse::Fetch(response)) = cluster.take_response(call) else {
            panic!("no response")
        };
        assert_ne!(response.responses[0].partitions[0].error_code, ErrorCode::None);
    }
}

#[test]
fn slightly_longer_replica_is_tolerated_if_peers_were_possible() {
    for (end, is_ahead) in [(0, true), (5, false)] {
        let id = |offset| OffsetAndEpoch {
            epoch: Epoch(1),
            offset: Offset(offset),
        };
        // The log lists one voter, but a later snapshot may omit removed ones.
        let mut voters = VoterHistory::default();
        let version = KRaftVersion {
            kraft_version: 1,
            ..Default::default()
        };
        for control in [
            ControlRecord::KRaftVersion(version),
            dynamic_voters(&[1]).record(),
        ] {
            voters.replay(Offset(end - 1), &control);
        }
        let recovered = RecoveredState {
            log: LogOutline {
                start: Offset(end),
                end: Offset(end),
                oldest_snapshot: Some(id(end)),
                latest_snapshot: Some(id(end)),
                ..LogOutline::default()
            },
            high_watermark: Offset(end),
            voters,
            quorum_state: None,
        };
        let now = Now {
            elapsed: Duration::ZERO,
            wall: Timestamp(0),
        };

        let (raft, _) = Raft::start(config(1, &[]), recovered, now);

        assert_eq!(raft.role(), RoleName::Leader);
        assert_eq!(raft.is_replica_ahead(replica(2), id(end + 9)), is_ahead);
    }
}

#[test]
fn observer_does_not_follow_fully_reformatted_quorum() {
    let voters = [1, 2, 3];
    let mut cluster = TestQuorum::new(&voters, &[4]);
    let leader = cluster.elect();
    for _ in 0..1100 {
        cluster.append(leader, Epoch(1), "a");
    }
    cluster.run(SECOND);
    let before = cluster.log_bytes(4);

    voters.iter().for_each(|id| cluster.crash(*id));
    for id in voters {
        cluster.add(config(id, &voters), MemoryDisk::default());
    }
    for _ in 0..5 {
        cluster.run(5 * SECOND);
        let leader = cluster.leader().expect("a leader was elected");
        assert!(cluster.log_bytes(4) == before);
        for id in [leader, 4] {
            cluster.crash(id);
            cluster.start(id);
        }
    }
}

#[test]
fn sole_voter_serves_only_flushed_records() {
    let now = Now {
        elapsed: Duration::ZERO,
        wall: Timestamp(0),
    };
    let disk = Arc::new(MemoryDisk::default());
    let (mut node, first) = Node::start(
        config(1, &[1]),
        Log::open(disk, LogConfig::default()).unwrap(),
        now,
    )
    .unwrap();
    let partition = FetchPartition {
        current_leader_epoch: Epoch(1),
        last_fetched_epoch: Epoch(0),
        ..Default::default()
    };
    let fetch = AnyRequest::Fetch(FetchRequest {
        replica_id: Some(NodeId(2)),
        topics: FetchTopic::metadata_log(partition),
        max_bytes: 1024,
        max_wait_ms: 500,
        ..Default::default()
    });
    let has_response = |outgoing: &[Outgoing]| {
        outgoing
            .iter()
            .any(|action| matches!(action, Outgoing::Respond { .. }))
    };

    let fetched = node.step(now, inbound(CallId(0), fetch)).unwrap();
    assert!(!has_response(&fetched), "the first record is not flushed yet");

    let flush = first.into_iter().find_map(|action| match action {
        Outgoing::Flush(flush) => Some(flush),
        _ => None,
    });
    let flushed = node.finish_flush(now, flush.unwrap().perform()).unwrap();
    assert!(has_response(&flushed));
}

/// This can happen if two nodes are misconfigured.
#[test]
fn two_resigning_voters_do_not_starve_the_third() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[]);
    for _ in 0..100 {
        if cluster.leader() == Some(3) {
            break;
        }
        if let Some(leader) = cluster.leader() {
            let epoch = cluster.node(leader).raft().epoch();
            cluster.step(leader, Input::Resign { epoch });
        }
        cluster.run(SECOND / 10);
    }
    assert_eq!(cluster.leader(), Some(3));
}

#[test]
fn succession_delay_lets_another_voter_win() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[]);
    for id in [1, 2] {
        let timeouts = Timeouts {
            succession_delay: 2 * SECOND,
            ..Timeouts::default()
        };
        let config = RaftConfig {
            timeouts,
            ..config(id, &[1, 2, 3])
        };
        cluster.add(config, MemoryDisk::default());
    }
    for _ in 0..5 {
        cluster.crash(3);
        let leader = cluster.elect();
        cluster.start(3);
        cluster.run(SECOND);

        let epoch = cluster.node(leader).raft().epoch();
        cluster.step(leader, Input::Resign { epoch });
        cluster.run(SECOND);

        assert_eq!(cluster.leader(), Some(3));
    }
}
