//! What a quorum does, on nodes that keep their logs in memory.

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

use super::testing::Cluster;
use super::testing_setup::{asked, config, dynamic_voters, replica};
use super::{CallId, Found, Input, NotAppended, Raft, RaftConfig, RoleName, Timeouts, VoterHistory};
use crate::log::{LogConfig, LogOutline, MemoryDisk};
use crate::node::{Node, Outgoing};

const A_SECOND: Duration = Duration::from_secs(1);

#[test]
fn one_voter_alone_leads_and_commits_at_once() {
    let mut cluster = Cluster::new(&[1], &[]);
    cluster.run(Duration::ZERO);

    assert_eq!(cluster.node(1).raft().role(), RoleName::Leader);
    assert_eq!(cluster.node(1).raft().high_watermark(), Offset(1));
    cluster.append(1, Epoch(1), "a");
    assert_eq!(cluster.node(1).raft().high_watermark(), Offset(2));
}

#[test]
fn three_voters_elect_one_and_hold_the_same_log() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[4]);
    let leader = cluster.elect();
    let epoch = cluster.node(leader).raft().epoch();

    cluster.append(leader, epoch, "a");
    cluster.append(leader, epoch, "b");
    cluster.run(A_SECOND);

    for id in 1..=4 {
        assert_eq!(cluster.bytes(id), cluster.bytes(leader), "node {id}");
        assert_eq!(cluster.node(id).raft().high_watermark(), Offset(3), "node {id}");
    }
    assert_eq!(epoch, Epoch(1));
}

#[test]
fn observers_learn_at_once_what_is_committed_and_voters_with_the_next_records_or_a_moment_later() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[4]);
    let leader = cluster.elect();
    cluster.run(A_SECOND);
    let known = |cluster: &Cluster, id| cluster.node(id).raft().high_watermark();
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
fn when_a_leader_crashes_another_takes_over_within_half_a_second_and_keeps_what_was_committed() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    let first = cluster.elect();
    cluster.append(first, Epoch(1), "a");
    cluster.run(A_SECOND);
    cluster.crash(first);

    cluster.run(A_SECOND / 2);
    let second = cluster.leader().expect("somebody leads");
    let epoch = cluster.node(second).raft().epoch();
    cluster.append(second, epoch, "b");
    cluster.run(A_SECOND);
    assert_eq!(cluster.node(second).raft().high_watermark(), Offset(4));

    cluster.start(first);
    cluster.run(A_SECOND);
    assert_eq!(cluster.bytes(first), cluster.bytes(second));
    assert_eq!(
        cluster.node(second).raft().epoch(),
        epoch,
        "a node that comes back deposes nobody"
    );
}

#[test]
fn what_a_leader_without_majority_appended_gives_way_to_what_the_majority_committed() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    let first = cluster.elect();
    cluster.run(A_SECOND);
    cluster.cut.insert(first);
    cluster.append(first, Epoch(1), "lost");
    let second = cluster.elect();
    let epoch = cluster.node(second).raft().epoch();
    cluster.append(second, epoch, "kept");
    cluster.run(5 * A_SECOND);
    assert_ne!(
        cluster.node(first).raft().role(),
        RoleName::Leader,
        "it noticed that nobody fetches"
    );

    cluster.cut.clear();
    cluster.run(2 * A_SECOND);

    assert_eq!(cluster.bytes(first), cluster.bytes(second));
    assert_eq!(cluster.node(second).raft().epoch(), epoch);
}

#[test]
fn a_follower_that_restarts_does_not_know_how_much_is_committed_until_a_leader_says_so() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    let follower = cluster.elect() % 3 + 1;
    cluster.run(A_SECOND);
    cluster.crash(follower);
    cluster.cut.insert(follower);
    cluster.start(follower);
    cluster.run(A_SECOND);
    assert!(!cluster.node(follower).raft().is_high_watermark_told());

    cluster.cut.clear();
    cluster.run(5 * A_SECOND);
    assert!(cluster.node(follower).raft().is_high_watermark_told());
}

#[test]
fn only_the_leader_appends_and_only_in_its_epoch() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    let leader = cluster.elect();
    let follower = leader % 3 + 1;

    cluster.append(follower, Epoch(1), "a");
    cluster.append(leader, Epoch(0), "a");

    for outcome in &cluster.appended {
        assert_eq!(*outcome, Err(NotAppended::NotLeader));
    }
    assert_eq!(cluster.appended.len(), 2);
}

#[test]
fn a_leader_that_is_fetched_from_in_a_later_epoch_leads_beyond_it() {
    for voters in [&[1][..], &[1, 2, 3]] {
        let mut cluster = Cluster::new(voters, &[4]);
        let leader = cluster.elect();
        cluster.run(A_SECOND);
        // A voter no more, which does not know it: it asks only those that were voters with it.
        let partition = VotePartition {
            replica_epoch: Epoch(9),
            replica_id: NodeId(5),
            ..Default::default()
        };
        let vote = VoteRequest {
            topics: VoteTopic::metadata_log(partition),
            ..Default::default()
        };
        cluster.ask(4, AnyRequest::Vote(vote));
        assert_eq!(cluster.node(4).raft().epoch(), Epoch(9));

        cluster.run(A_SECOND);

        let leader = cluster.leader().unwrap_or(leader);
        let epoch = cluster.node(leader).raft().epoch();
        assert!(epoch > Epoch(9), "{epoch}");
        cluster.append(leader, epoch, "a");
        cluster.run(A_SECOND);
        assert_eq!(cluster.bytes(4), cluster.bytes(leader));
    }
}

#[test]
fn nobody_ever_follows_the_only_voter_while_its_directory_is_one_that_was_made_anew() {
    for starts in 1..4 {
        let mut cluster = Cluster::new(&[1], &[2]);
        for _ in 1..starts {
            cluster.run(A_SECOND);
            cluster.crash(1);
            cluster.start(1);
        }
        cluster.run(A_SECOND);
        let leader = cluster.node(1).raft().epoch();
        for _ in 0..100 {
            cluster.append(1, leader, "a");
        }
        cluster.run(A_SECOND);
        let (before, lost) = (cluster.bytes(2), cluster.disk(1));

        cluster.crash(1);
        cluster.add(config(1, &[1]), MemoryDisk::default());
        for _ in 0..10 {
            cluster.run(5 * A_SECOND);
            assert_eq!(cluster.leader(), Some(1));
            assert!(cluster.bytes(2) == before, "started {starts} times before");
            for id in [1, 2] {
                cluster.crash(id);
                cluster.start(id);
            }
        }

        cluster.crash(1);
        cluster.add(config(1, &[1]), lost);
        cluster.run(5 * A_SECOND);
        assert!(
            cluster.bytes(2).len() > before.len(),
            "it follows what was restored"
        );
        assert!(cluster.bytes(2) == cluster.bytes(1));
    }
}

#[test]
fn an_only_voter_that_lost_its_log_is_not_followed_because_it_has_as_many_records_again() {
    let mut cluster = Cluster::new(&[1], &[2]);
    cluster.run(A_SECOND);
    cluster.append(1, Epoch(1), "a");
    cluster.run(A_SECOND);
    let before = cluster.bytes(2);
    cluster.crash(1);
    cluster.add(config(1, &[1]), MemoryDisk::default());
    cluster.run(A_SECOND);

    for _ in 0..9 {
        cluster.append(1, Epoch(1), "b");
    }
    cluster.run(A_SECOND);

    assert_eq!(cluster.bytes(2), before);

    // Whoever gives up what it had is led, also past where that ended.
    cluster.crash(2);
    cluster.add(config(2, &[1]), MemoryDisk::default());
    for _ in 0..3 {
        cluster.run(A_SECOND);
        assert_eq!(cluster.bytes(2), cluster.bytes(1));
        cluster.append(1, Epoch(1), "c");
    }
}

/// Kafka's own asks anew as soon as it is answered, and it may be hours until somebody brings the lost directory back.
#[test]
fn who_has_what_the_leader_lacks_is_not_refused_before_it_has_waited() {
    for epoch in [1, 5] {
        let mut cluster = Cluster::new(&[1], &[]);
        cluster.run(A_SECOND);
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
        let call = cluster.ask(1, AnyRequest::Fetch(request));
        cluster.run(Duration::from_millis(499));
        assert_eq!(cluster.answer(call), None);
        cluster.run(Duration::from_millis(2));
        let Some(AnyResponse::Fetch(refused)) = cluster.answer(call) else {
            panic!("not answered")
        };
        assert_ne!(refused.responses[0].partitions[0].error_code, ErrorCode::None);
    }
}

#[test]
fn who_may_have_had_peers_does_not_take_a_few_records_more_for_those_of_a_lost_log() {
    for (end, lacks) in [(0, true), (5, false)] {
        let id = |offset| OffsetAndEpoch {
            epoch: Epoch(1),
            offset: Offset(offset),
        };
        // The log lists one voter. Who has written a checkpoint since the start may have left out others.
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
        let found = Found {
            log: LogOutline {
                start: Offset(end),
                end: Offset(end),
                oldest_checkpoint: Some(id(end)),
                newest_checkpoint: Some(id(end)),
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

        let (raft, _) = Raft::start(config(1, &[]), found, now);

        assert_eq!(raft.role(), RoleName::Leader);
        assert_eq!(raft.lacks(replica(2), id(end + 9)), lacks);
    }
}

#[test]
fn observers_do_not_follow_voters_whose_directories_were_all_made_anew() {
    let voters = [1, 2, 3];
    let mut cluster = Cluster::new(&voters, &[4]);
    let leader = cluster.elect();
    for _ in 0..1100 {
        cluster.append(leader, Epoch(1), "a");
    }
    cluster.run(A_SECOND);
    let before = cluster.bytes(4);

    voters.iter().for_each(|id| cluster.crash(*id));
    for id in voters {
        cluster.add(config(id, &voters), MemoryDisk::default());
    }
    for _ in 0..5 {
        cluster.run(5 * A_SECOND);
        let leader = cluster.leader().expect("somebody leads");
        assert!(cluster.bytes(4) == before);
        for id in [leader, 4] {
            cluster.crash(id);
            cluster.start(id);
        }
    }
}

#[test]
fn nobody_is_given_what_a_power_cut_could_take_from_the_only_voter() {
    let now = Now {
        elapsed: Duration::ZERO,
        wall: Timestamp(0),
    };
    let disk = Arc::new(MemoryDisk::default());
    let (mut node, first) = Node::start(config(1, &[1]), disk, LogConfig::default(), now).unwrap();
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
    let answers = |outgoing: &[Outgoing]| outgoing.iter().any(|one| matches!(one, Outgoing::Answer { .. }));

    let asked = node.step(now, asked(CallId(0), fetch)).unwrap();
    assert!(!answers(&asked), "its first record is not on its disk yet");

    let flush = first.into_iter().find_map(|one| match one {
        Outgoing::Flush(flush) => Some(flush),
        _ => None,
    });
    let flushed = node.flushed(now, flush.unwrap().perform()).unwrap();
    assert!(answers(&flushed));
}

/// Their files are wrong, say.
#[test]
fn of_two_that_cannot_lead_neither_keeps_the_third_from_it() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    for _ in 0..100 {
        if cluster.leader() == Some(3) {
            break;
        }
        if let Some(leader) = cluster.leader() {
            let epoch = cluster.node(leader).raft().epoch();
            cluster.step(leader, Input::Resign { epoch });
        }
        cluster.run(A_SECOND / 10);
    }
    assert_eq!(cluster.leader(), Some(3));
}

#[test]
fn who_would_resign_in_turn_lets_another_succeed() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    for id in [1, 2] {
        let timeouts = Timeouts {
            succession_delay: 2 * A_SECOND,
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
        cluster.run(A_SECOND);

        let epoch = cluster.node(leader).raft().epoch();
        cluster.step(leader, Input::Resign { epoch });
        cluster.run(A_SECOND);

        assert_eq!(cluster.leader(), Some(3));
    }
}
