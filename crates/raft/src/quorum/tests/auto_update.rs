//! Tests for UpdateRaftVoter and auto-join.

use std::time::Duration;

use kraft_bridge_protocol::control::KRaftVersionRange;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode, UpdateRaftVoterRequest};
use kraft_bridge_protocol::{Epoch, NodeId, Uuid};

use crate::log::MemoryDisk;
use crate::quorum::testing::TestQuorum;
use crate::quorum::testing_setup::{config, endpoint, replica, voter};
use crate::quorum::{Listener, RaftConfig, ReplicaKey, RoleName};
use crate::storage::quorum_state::QuorumStateFormat;

const SECOND: Duration = Duration::from_secs(1);

fn update(id: i32, epoch: Epoch) -> UpdateRaftVoterRequest {
    UpdateRaftVoterRequest {
        cluster_id: Some("cluster".to_owned()),
        current_leader_epoch: epoch,
        voter_id: NodeId(id),
        voter_directory_id: replica(id).directory,
        listeners: voter(id).listeners.iter().map(Listener::to_wire).collect(),
        kraft_version_feature: KRaftVersionRange {
            max_supported_version: 1,
            ..Default::default()
        },
        ..Default::default()
    }
}

fn try_update(cluster: &mut TestQuorum, leader: i32, request: UpdateRaftVoterRequest) -> ErrorCode {
    let call = cluster.send(leader, AnyRequest::UpdateRaftVoter(request));
    match cluster.take_response(call) {
        Some(AnyResponse::UpdateRaftVoter(response)) => {
            let current = response.current_leader;
            assert_eq!(current.leader_id, cluster.node(leader).raft().leader());
            assert_eq!(current.host.is_empty(), current.leader_id.is_none());
            response.error_code
        }
        other => panic!("{other:?}"),
    }
}

fn external_listener() -> Listener {
    Listener {
        name: "EXTERNAL".to_owned(),
        endpoint: Endpoint {
            host: "outside".to_owned(),
            port: 9094,
        },
    }
}

/// Returns the configuration of a node with auto-join enabled.
fn auto_join_config(id: i32, bootstrap_id: i32) -> RaftConfig {
    RaftConfig {
        auto_join: true,
        bootstrap_servers: vec![endpoint(bootstrap_id)],
        ..config(id, &[])
    }
}

#[test]
fn follower_with_new_listener_updates_its_entry() {
    let mut cluster = TestQuorum::dynamic(&[1, 2, 3], &[]);
    let leader = cluster.elect();
    cluster.run(SECOND);
    let moved = leader % 3 + 1;
    cluster.crash(moved);
    let listeners = &mut cluster.configs.get_mut(&moved).unwrap().listeners;
    listeners.push(external_listener());
    let expected = listeners.clone();
    cluster.start(moved);

    cluster.run(4 * SECOND);
    let end = cluster.node(leader).raft().log().end;
    cluster.run(20 * SECOND);

    for id in 1..=3 {
        let voters = cluster.node(id).raft().voters().current();
        assert_eq!(
            voters.get(NodeId(moved)).unwrap().listeners,
            expected,
            "node {id}"
        );
    }
    assert_eq!(cluster.leader(), Some(leader));
    assert_eq!(
        cluster.node(leader).raft().log().end,
        end,
        "the entry is written only once"
    );
}

#[test]
fn leader_with_new_listener_updates_entry_in_first_batch() {
    let mut cluster = TestQuorum::dynamic(&[1], &[]);
    cluster.run(SECOND);
    cluster.crash(1);
    cluster
        .configs
        .get_mut(&1)
        .unwrap()
        .listeners
        .insert(0, external_listener());
    cluster.start(1);
    cluster.run(5 * SECOND);

    let voters = cluster.node(1).raft().voters().current();
    assert_eq!(voters.get(NodeId(1)).unwrap().listeners.len(), 2);
}

#[test]
fn entry_comparison_ignores_listener_order() {
    let (mut left, mut right) = (voter(1), voter(1));
    left.listeners.push(external_listener());
    right.listeners.insert(0, external_listener());

    assert!(left.is_equivalent(&right));
    assert_eq!(left.endpoint("CONTROLLER"), Some(&endpoint(1)));
    assert_eq!(right.endpoint("controller"), Some(&endpoint(1)));
    assert!(!left.is_equivalent(&voter(1)));
}

#[test]
fn update_voter_request_is_validated() {
    let mut cluster = TestQuorum::dynamic(&[1, 2, 3], &[4]);
    let leader = cluster.elect();
    cluster.run(SECOND);
    let epoch = cluster.node(leader).raft().epoch();
    let follower = leader % 3 + 1;
    let range = |min, max| UpdateRaftVoterRequest {
        kraft_version_feature: KRaftVersionRange {
            min_supported_version: min,
            max_supported_version: max,
            ..Default::default()
        },
        ..update(follower, epoch)
    };
    let no_listeners = UpdateRaftVoterRequest {
        listeners: Vec::new(),
        ..update(follower, epoch)
    };
    for (request, error) in [
        (update(follower, Epoch(epoch.0 - 1)), ErrorCode::FencedLeaderEpoch),
        (
            update(follower, Epoch(epoch.0 + 1)),
            ErrorCode::UnknownLeaderEpoch,
        ),
        (no_listeners, ErrorCode::InvalidRequest),
        (range(-1, 1), ErrorCode::InvalidRequest),
        (range(1, 0), ErrorCode::InvalidRequest),
        (range(0, 0), ErrorCode::InvalidRequest),
        (update(4, epoch), ErrorCode::VoterNotFound),
        (update(follower, epoch), ErrorCode::None),
    ] {
        assert_eq!(
            try_update(&mut cluster, leader, request.clone()),
            error,
            "{request:?}"
        );
    }
    assert_eq!(
        try_update(&mut cluster, follower, update(follower, epoch)),
        ErrorCode::NotLeaderOrFollower
    );
}

#[test]
fn static_voter_reports_once_and_nothing_is_appended() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[]);
    let leader = cluster.elect();
    let end = cluster.node(leader).raft().log().end;
    cluster.run(30 * SECOND);

    let is_update = |request: &AnyRequest| matches!(request, AnyRequest::UpdateRaftVoter(_));
    assert_eq!(
        cluster.sent.iter().filter(|request| is_update(request)).count(),
        2
    );
    assert_eq!(cluster.node(leader).raft().log().end, end);
}

#[test]
fn auto_join_adds_the_controller_as_voter() {
    let mut cluster = TestQuorum::dynamic(&[1], &[]);
    cluster.elect();
    cluster.add(auto_join_config(2, 1), MemoryDisk::default());
    cluster.run(5 * SECOND);

    assert!(cluster.node(2).raft().is_voter());
    let is_add_voter = |request: &&AnyRequest| matches!(request, AnyRequest::AddRaftVoter(_));
    assert_eq!(cluster.sent.iter().filter(is_add_voter).count(), 1);
    assert!(
        !cluster
            .sent
            .iter()
            .any(|request| matches!(request, AnyRequest::AddRaftVoter(add) if add.ack_when_committed))
    );
}

#[test]
fn auto_join_works_with_leader_that_acks_on_commit() {
    let mut cluster = TestQuorum::dynamic(&[1], &[]);
    cluster.acks_on_commit = true;
    cluster.elect();
    cluster.add(auto_join_config(2, 1), MemoryDisk::default());
    cluster.run(5 * SECOND);

    assert!(cluster.node(2).raft().is_voter());
}

#[test]
fn auto_join_replaces_voter_with_lost_directory() {
    let mut cluster = TestQuorum::dynamic(&[1, 2, 3], &[]);
    let leader = cluster.elect();
    cluster.run(SECOND);
    let lost = leader % 3 + 1;
    cluster.crash(lost);
    let new = ReplicaKey {
        id: NodeId(lost),
        directory: Uuid([99; 16]),
    };
    let config = RaftConfig {
        replica: new,
        ..auto_join_config(lost, leader)
    };
    cluster.add(config, MemoryDisk::default());
    assert!(!cluster.node(lost).raft().is_voter());
    cluster.run(10 * SECOND);

    let voters = cluster.node(leader).raft().voters().current();
    assert_eq!(voters.len(), 3);
    assert!(voters.contains(new) && !voters.contains(replica(lost)));
    assert!(cluster.node(lost).raft().is_voter());
}

#[test]
fn node_without_auto_join_stays_an_observer() {
    let mut cluster = TestQuorum::dynamic(&[1], &[2]);
    cluster.run(10 * SECOND);

    assert!(!cluster.node(2).raft().is_voter());
    assert_eq!(cluster.node(2).raft().role(), RoleName::Follower);
}

#[test]
fn quorum_state_format_follows_kraft_version() {
    let mut cluster = TestQuorum::dynamic(&[1], &[]);
    cluster.elect();
    cluster.add(auto_join_config(2, 1), MemoryDisk::default());
    cluster.run(10 * SECOND);

    for id in [1, 2] {
        let state = cluster.node(id).log().quorum_state().unwrap();
        assert!(
            matches!(state.format, QuorumStateFormat::DynamicVoters { .. }),
            "node {id}: {state:?}"
        );
    }
}

#[test]
fn vote_requests_to_replaced_voter_back_off() {
    let mut cluster = TestQuorum::dynamic(&[1, 2, 3], &[]);
    cluster.elect();
    cluster.run(SECOND);
    cluster.crash(3);
    let config = RaftConfig {
        replica: ReplicaKey {
            id: NodeId(3),
            directory: Uuid([99; 16]),
        },
        bootstrap_servers: vec![endpoint(1), endpoint(2)],
        ..config(3, &[])
    };
    cluster.add(config, MemoryDisk::default());
    cluster.crash(1);
    let before = cluster.sent.len();
    cluster.run(10 * SECOND);

    let is_vote = |request: &&AnyRequest| matches!(request, AnyRequest::Vote(_));
    let votes = cluster.sent[before..].iter().filter(is_vote).count();
    assert!((1..=1000).contains(&votes), "{votes}");
    assert_eq!(
        cluster.leader(),
        None,
        "a replica with another directory must not vote"
    );
}
