//! Tests for adding and removing voters in a live quorum.

use std::time::Duration;

use kraft_bridge_protocol::Uuid;
use kraft_bridge_protocol::control::VoterEndpoint;
use kraft_bridge_protocol::rpc::{
    AddRaftVoterRequest, AnyRequest, AnyResponse, ErrorCode, RemoveRaftVoterRequest,
};

use crate::quorum::testing::TestQuorum;
use crate::quorum::testing_setup::{add_voter, api_versions, remove_voter};
use crate::quorum::{CallId, RoleName, VoterSet};

const SECOND: Duration = Duration::from_secs(1);

/// Returns the error code of a voter change, or `None` if there is no response yet.
fn outcome(cluster: &mut TestQuorum, call: CallId) -> Option<ErrorCode> {
    match cluster.take_response(call)? {
        AnyResponse::AddRaftVoter(response) => Some(response.error_code),
        AnyResponse::RemoveRaftVoter(response) => Some(response.error_code),
        other => panic!("{other:?}"),
    }
}

fn try_add(cluster: &mut TestQuorum, leader: i32, request: AddRaftVoterRequest) -> Option<ErrorCode> {
    let call = cluster.send(leader, AnyRequest::AddRaftVoter(request));
    cluster.run(SECOND);
    outcome(cluster, call)
}

fn try_remove(cluster: &mut TestQuorum, leader: i32, request: RemoveRaftVoterRequest) -> Option<ErrorCode> {
    let call = cluster.send(leader, AnyRequest::RemoveRaftVoter(request));
    cluster.run(SECOND);
    outcome(cluster, call)
}

fn voters_at(cluster: &TestQuorum, id: i32) -> Vec<i32> {
    let voters: &VoterSet = cluster.node(id).raft().voters().current();
    voters.ids().map(|id| id.0).collect()
}

/// Returns a dynamic quorum whose leader has committed in its epoch, and that leader.
fn running_quorum(voter_ids: &[i32], observer_ids: &[i32]) -> (TestQuorum, i32) {
    let mut cluster = TestQuorum::dynamic(voter_ids, observer_ids);
    let leader = cluster.elect();
    cluster.run(SECOND);
    (cluster, leader)
}

#[test]
fn bootstrap_voters_are_replicated_to_observers() {
    let (cluster, _) = running_quorum(&[1, 2, 3], &[4]);

    assert_eq!(voters_at(&cluster, 4), [1, 2, 3]);
    assert!(!cluster.node(4).raft().is_voter());
}

#[test]
fn added_voter_counts_toward_the_majority() {
    let (mut cluster, leader) = running_quorum(&[1], &[2]);

    assert_eq!(try_add(&mut cluster, leader, add_voter(2)), Some(ErrorCode::None));

    assert!(cluster.node(2).raft().is_voter());
    assert_eq!(voters_at(&cluster, 1), [1, 2]);
    let before = cluster.node(1).raft().high_watermark();
    cluster.isolated.insert(2);
    let epoch = cluster.node(1).raft().epoch();
    cluster.append(1, epoch, "a");
    cluster.run(SECOND);
    assert_eq!(
        cluster.node(1).raft().high_watermark(),
        before,
        "one of two voters is not a majority"
    );
}

#[test]
fn removed_voter_keeps_following_and_starts_no_election() {
    let (mut cluster, leader) = running_quorum(&[1, 2, 3], &[]);
    let removed = leader % 3 + 1;

    assert_eq!(
        try_remove(&mut cluster, leader, remove_voter(removed)),
        Some(ErrorCode::None)
    );
    let epoch = cluster.node(leader).raft().epoch();
    cluster.append(leader, epoch, "a");
    cluster.run(SECOND);
    assert_eq!(cluster.log_bytes(removed), cluster.log_bytes(leader));

    let rest: Vec<i32> = (1..=3).filter(|id| *id != removed).collect();
    cluster.isolated.extend(rest);
    cluster.run(10 * SECOND);
    assert_eq!(cluster.node(removed).raft().role(), RoleName::Unattached);
    assert_eq!(cluster.node(removed).raft().epoch(), epoch);
}

#[test]
fn removed_leader_resigns_after_the_commit() {
    let (mut cluster, first) = running_quorum(&[1, 2, 3], &[]);
    let epoch = cluster.node(first).raft().epoch();

    let call = cluster.send(first, AnyRequest::RemoveRaftVoter(remove_voter(first)));
    assert_eq!(cluster.node(first).raft().role(), RoleName::Leader);
    cluster.run(SECOND / 4);

    assert_eq!(outcome(&mut cluster, call), Some(ErrorCode::None));
    let second = cluster.leader().expect("a successor is elected immediately");
    assert_ne!(second, first);
    assert_eq!(cluster.node(second).raft().epoch().0, epoch.0 + 1);
    cluster.run(3 * SECOND);
    assert_eq!(
        cluster.leader(),
        Some(second),
        "the removed leader does not trigger an election"
    );
    assert_eq!(
        cluster.log_bytes(first),
        cluster.log_bytes(second),
        "the removed leader follows"
    );
}

#[test]
fn leader_completes_its_own_removal_after_a_crash() {
    let (mut cluster, first) = running_quorum(&[1, 2], &[]);
    let second = 3 - first;
    cluster.isolated.insert(second);
    cluster.send(first, AnyRequest::RemoveRaftVoter(remove_voter(first)));
    cluster.run(SECOND / 10);

    cluster.crash(first);
    cluster.isolated.clear();
    cluster.start(first);
    cluster.run(10 * SECOND);

    assert_eq!(
        cluster.leader(),
        Some(second),
        "the remaining voter is the leader, although only the removed one had the record"
    );
    assert_eq!(voters_at(&cluster, second), [second]);
    assert_eq!(cluster.log_bytes(first), cluster.log_bytes(second));
}

#[test]
fn removed_leader_does_not_count_itself() {
    let (mut cluster, leader) = running_quorum(&[1, 2, 3], &[]);
    let others: Vec<i32> = (1..=3).filter(|id| *id != leader).collect();
    cluster.isolated.insert(others[0]);

    let call = cluster.send(leader, AnyRequest::RemoveRaftVoter(remove_voter(leader)));
    cluster.run(SECOND);

    assert_eq!(
        outcome(&mut cluster, call),
        None,
        "one of the two remaining voters is not a majority"
    );
    assert_eq!(cluster.node(leader).raft().role(), RoleName::Leader);
    cluster.isolated.clear();
    cluster.run(SECOND / 2);
    assert_eq!(outcome(&mut cluster, call), Some(ErrorCode::None));
}

#[test]
fn invalid_voter_changes_return_the_expected_error() {
    let (mut cluster, leader) = running_quorum(&[1, 2, 3], &[4]);
    let follower = leader % 3 + 1;
    let no_directory = AddRaftVoterRequest {
        voter_directory_id: Uuid::ZERO,
        ..add_voter(4)
    };
    let wrong_listener = AddRaftVoterRequest {
        listeners: vec![VoterEndpoint {
            name: "EXTERNAL".to_owned(),
            host: "node4".to_owned(),
            port: 9094,
            ..Default::default()
        }],
        ..add_voter(4)
    };
    let wrong_cluster = AddRaftVoterRequest {
        cluster_id: Some("another".to_owned()),
        ..add_voter(4)
    };
    for (target, request, error) in [
        (leader, wrong_cluster, ErrorCode::InconsistentClusterId),
        (follower, add_voter(4), ErrorCode::NotLeaderOrFollower),
        (leader, no_directory, ErrorCode::InvalidRequest),
        (leader, wrong_listener, ErrorCode::InvalidRequest),
        (leader, add_voter(follower), ErrorCode::DuplicateVoter),
        (leader, add_voter(5), ErrorCode::RequestTimedOut),
    ] {
        assert_eq!(
            try_add(&mut cluster, target, request.clone()),
            Some(error),
            "{request:?}"
        );
    }
    let other_directory = RemoveRaftVoterRequest {
        voter_directory_id: Uuid([9; 16]),
        ..remove_voter(follower)
    };
    for request in [remove_voter(4), other_directory] {
        assert_eq!(
            try_remove(&mut cluster, leader, request.clone()),
            Some(ErrorCode::VoterNotFound),
            "{request:?}"
        );
    }
    assert_eq!(voters_at(&cluster, leader), [1, 2, 3]);
}

#[test]
fn last_voter_cannot_be_removed() {
    let (mut cluster, leader) = running_quorum(&[1], &[]);

    assert_eq!(
        try_remove(&mut cluster, leader, remove_voter(1)),
        Some(ErrorCode::VoterNotFound)
    );
}

#[test]
fn static_quorum_rejects_voter_changes() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[4]);
    let leader = cluster.elect();
    cluster.run(SECOND);

    assert_eq!(
        try_add(&mut cluster, leader, add_voter(4)),
        Some(ErrorCode::UnsupportedVersion)
    );
    assert_eq!(
        try_remove(&mut cluster, leader, remove_voter(2)),
        Some(ErrorCode::UnsupportedVersion)
    );
}

#[test]
fn only_one_voter_change_runs_at_a_time() {
    let (mut cluster, leader) = running_quorum(&[1, 2, 3], &[4, 5]);
    let others: Vec<i32> = (1..=3).filter(|id| *id != leader).collect();
    cluster.isolated.extend(others);
    let first = cluster.send(leader, AnyRequest::AddRaftVoter(add_voter(4)));

    let second = cluster.send(leader, AnyRequest::AddRaftVoter(add_voter(5)));
    assert_eq!(outcome(&mut cluster, second), Some(ErrorCode::RequestTimedOut));
    cluster.run(5 * SECOND / 2);
    assert_eq!(
        outcome(&mut cluster, first),
        Some(ErrorCode::RequestTimedOut),
        "the first change cannot be committed"
    );
    let third = cluster.send(leader, AnyRequest::AddRaftVoter(add_voter(5)));
    assert_eq!(
        outcome(&mut cluster, third),
        Some(ErrorCode::RequestTimedOut),
        "the first change is still uncommitted in the log"
    );
}

#[test]
fn add_voter_without_ack_responds_after_the_append() {
    let (mut cluster, leader) = running_quorum(&[1, 2, 3], &[4]);
    let others: Vec<i32> = (1..=3).filter(|id| *id != leader).collect();
    cluster.isolated.extend(others);
    let request = AddRaftVoterRequest {
        ack_when_committed: false,
        ..add_voter(4)
    };

    let call = cluster.send(leader, AnyRequest::AddRaftVoter(request));
    cluster.run(SECOND / 10);

    assert_eq!(outcome(&mut cluster, call), Some(ErrorCode::None));
    assert_eq!(
        voters_at(&cluster, 4),
        [1, 2, 3, 4],
        "the voter set takes effect before it is committed"
    );
    assert!(cluster.node(4).raft().is_voter());
}

#[test]
fn uncommitted_voter_set_is_reverted_by_truncation() {
    let (mut cluster, first) = running_quorum(&[1, 2, 3], &[4]);
    let others: Vec<i32> = (1..=3).filter(|id| *id != first).collect();
    cluster.isolated.extend(&others);
    let call = cluster.send(first, AnyRequest::AddRaftVoter(add_voter(4)));
    cluster.run(SECOND);
    assert!(cluster.node(4).raft().is_voter());

    cluster.isolated = [first, 4].into();
    let second = cluster.elect();
    cluster.run(SECOND);
    cluster.isolated.clear();
    cluster.run(3 * SECOND);

    assert_ne!(outcome(&mut cluster, call), Some(ErrorCode::None));
    assert_eq!(cluster.leader(), Some(second));
    for id in 1..=4 {
        assert_eq!(voters_at(&cluster, id), [1, 2, 3], "node {id}");
        assert_eq!(cluster.log_bytes(id), cluster.log_bytes(second), "node {id}");
    }
    assert_eq!(cluster.node(4).raft().role(), RoleName::Follower);
}

#[test]
fn pending_change_fails_on_loss_of_leadership() {
    let (mut cluster, leader) = running_quorum(&[1, 2, 3], &[4]);
    let others: Vec<i32> = (1..=3).filter(|id| *id != leader).collect();
    cluster.isolated.extend(others);
    let call = cluster.send(leader, AnyRequest::RemoveRaftVoter(remove_voter(leader % 3 + 1)));

    cluster.step(leader, crate::quorum::Input::ShutDown);

    assert_eq!(outcome(&mut cluster, call), Some(ErrorCode::NotLeaderOrFollower));
}

#[test]
fn node_without_current_kraft_version_is_rejected() {
    let (mut cluster, leader) = running_quorum(&[1], &[2]);
    for range in [(0, 0), (2, 3)] {
        cluster.versions = api_versions(range.0, range.1);
        assert_eq!(
            try_add(&mut cluster, leader, add_voter(2)),
            Some(ErrorCode::InvalidRequest),
            "{range:?}"
        );
    }
    cluster.versions.supported_features.clear();
    assert_eq!(
        try_add(&mut cluster, leader, add_voter(2)),
        Some(ErrorCode::InvalidRequest)
    );
    cluster.versions = api_versions(0, 1);
    cluster.versions.error_code = ErrorCode::UnsupportedVersion;
    assert_eq!(
        try_add(&mut cluster, leader, add_voter(2)),
        Some(ErrorCode::RequestTimedOut)
    );
}
