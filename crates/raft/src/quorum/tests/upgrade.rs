//! Tests for upgrading a live static quorum to a dynamic one.

use std::time::Duration;

use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode};
use kraft_bridge_protocol::{Epoch, NodeId, Offset};

use crate::quorum::membership::UpgradeError;
use crate::quorum::membership::upgrade::UpgradeBlocker;
use crate::quorum::testing::TestQuorum;
use crate::quorum::testing_setup::{add_voter, dynamic_voters};
use crate::quorum::{AppendId, Input};
use crate::storage::quorum_state::QuorumStateFormat;

const SECOND: Duration = Duration::from_secs(1);

/// Returns a static quorum whose voters have reported their entries, with its leader and epoch.
fn static_quorum() -> (TestQuorum, i32, Epoch) {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[4]);
    let leader = cluster.elect();
    cluster.run(5 * SECOND);
    let epoch = cluster.node(leader).raft().epoch();
    (cluster, leader, epoch)
}

fn upgrade(
    cluster: &mut TestQuorum,
    id: i32,
    epoch: Epoch,
    version: i16,
) -> Result<(Offset, Offset), UpgradeError> {
    let input = Input::UpgradeKRaftVersion {
        id: AppendId(0),
        epoch,
        version,
        validate_only: false,
    };
    cluster.step(id, input);
    cluster.upgraded.pop().expect("the upgrade has a result")
}

/// Returns the control records of a node's log with their offsets, grouped by batch.
fn controls(cluster: &TestQuorum, id: i32) -> Vec<Vec<(Offset, ControlRecord)>> {
    let bytes = cluster.log_bytes(id);
    let mut rest = &bytes[..];
    let mut batches = Vec::new();
    while !rest.is_empty() {
        let (batch, length) = Batch::decode(rest).unwrap();
        if batch.header.control {
            let records = batch.records().map(Result::unwrap);
            let decoded = records.map(|record| {
                (
                    record.offset,
                    ControlRecord::decode(record.key.unwrap(), record.value).unwrap(),
                )
            });
            batches.push(decoded.collect());
        }
        rest = &rest[length..];
    }
    batches
}

#[test]
fn upgrade_appends_version_and_voters_in_one_batch() {
    let (mut cluster, leader, epoch) = static_quorum();

    assert_eq!(
        upgrade(&mut cluster, leader, epoch, 1),
        Ok((Offset(1), Offset(3)))
    );
    cluster.run(SECOND);

    for id in 1..=4 {
        let batches = controls(&cluster, id);
        let [_, upgrade] = &batches[..] else {
            panic!("{batches:?}")
        };
        let [
            (Offset(1), ControlRecord::KRaftVersion(version)),
            (Offset(2), voters),
        ] = &upgrade[..]
        else {
            panic!("{upgrade:?}")
        };
        assert_eq!(version.kraft_version, 1);
        assert_eq!(*voters, dynamic_voters(&[1, 2, 3]).record());
        let state = cluster.node(id).log().quorum_state().unwrap();
        assert!(
            matches!(state.format, QuorumStateFormat::DynamicVoters { .. }),
            "node {id}: {state:?}"
        );
        assert_eq!(cluster.node(id).raft().high_watermark(), Offset(3), "node {id}");
    }
}

#[test]
fn voter_added_after_upgrade_survives_restart() {
    let (mut cluster, leader, epoch) = static_quorum();
    upgrade(&mut cluster, leader, epoch, 1).unwrap();
    cluster.run(SECOND);
    let call = cluster.send(leader, AnyRequest::AddRaftVoter(add_voter(4)));
    cluster.run(SECOND);
    let Some(AnyResponse::AddRaftVoter(response)) = cluster.take_response(call) else {
        panic!("no response")
    };
    assert_eq!(response.error_code, ErrorCode::None);

    for id in 1..=4 {
        cluster.crash(id);
        cluster.start(id);
    }
    cluster.elect();
    cluster.run(5 * SECOND);
    for id in 1..=4 {
        assert_eq!(
            *cluster.node(id).raft().voters().current(),
            dynamic_voters(&[1, 2, 3, 4]),
            "node {id}"
        );
    }
}

#[test]
fn unreported_voter_blocks_upgrade_and_is_named() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[]);
    let leader = cluster.elect();
    let stopped = leader % 3 + 1;
    cluster.crash(stopped);
    cluster.run(5 * SECOND);
    let epoch = cluster.node(leader).raft().epoch();

    let error = upgrade(&mut cluster, leader, epoch, 1).unwrap_err();

    let blockers = vec![(NodeId(stopped), UpgradeBlocker::NotReported)];
    assert_eq!(error, UpgradeError::VotersNotReady { version: 1, blockers });
    assert!(
        error
            .to_string()
            .contains(&format!("voter {stopped} has not reported")),
        "{error}"
    );
    cluster.start(stopped);
    cluster.run(5 * SECOND);
    assert!(upgrade(&mut cluster, leader, epoch, 1).is_ok());
}

#[test]
fn upgrade_rejects_non_leader_unknown_level_and_downgrade() {
    let (mut cluster, leader, epoch) = static_quorum();
    let follower = leader % 3 + 1;
    let end = cluster.node(leader).raft().log().end;

    assert_eq!(
        upgrade(&mut cluster, follower, epoch, 1),
        Err(UpgradeError::NotLeader)
    );
    assert_eq!(
        upgrade(&mut cluster, leader, Epoch(0), 1),
        Err(UpgradeError::NotLeader)
    );
    assert_eq!(
        upgrade(&mut cluster, leader, epoch, 2),
        Err(UpgradeError::UnsupportedVersion { version: 2 })
    );
    assert_eq!(
        upgrade(&mut cluster, leader, epoch, 0),
        Ok((end, end)),
        "the level is already set"
    );
    upgrade(&mut cluster, leader, epoch, 1).unwrap();
    let downgrade = UpgradeError::Downgrade {
        current: 1,
        version: 0,
    };
    assert_eq!(upgrade(&mut cluster, leader, epoch, 0), Err(downgrade));
}

#[test]
fn validate_only_upgrade_appends_nothing() {
    let (mut cluster, leader, epoch) = static_quorum();
    let end = cluster.node(leader).raft().log().end;
    let input = Input::UpgradeKRaftVersion {
        id: AppendId(0),
        epoch,
        version: 1,
        validate_only: true,
    };
    cluster.step(leader, input);

    assert_eq!(cluster.upgraded, [Ok((end, end))]);
    assert_eq!(cluster.node(leader).raft().log().end, end);
}

#[test]
fn uncommitted_upgrade_is_reverted_by_truncation() {
    let (mut cluster, first, epoch) = static_quorum();
    cluster.isolated.insert(first);
    upgrade(&mut cluster, first, epoch, 1).unwrap();
    assert_eq!(cluster.node(first).raft().voters().kraft_version(), 1);
    cluster.elect();
    cluster.run(5 * SECOND);
    cluster.isolated.clear();
    cluster.run(5 * SECOND);

    let raft = cluster.node(first).raft();
    assert_eq!((raft.voters().kraft_version(), raft.is_voter()), (0, true));
    let state = cluster.node(first).log().quorum_state().unwrap();
    assert!(
        matches!(state.format, QuorumStateFormat::StaticVoters(_)),
        "{state:?}"
    );
}

/// Kafka 4.3 starts the log of a quorum formatted with initial voters in the same way.
#[test]
fn first_batch_has_leader_change_version_and_voters() {
    let mut cluster = TestQuorum::dynamic(&[1], &[]);
    cluster.run(SECOND);

    let batches = controls(&cluster, 1);
    let [first] = &batches[..] else {
        panic!("{batches:?}")
    };
    let [
        (Offset(0), ControlRecord::LeaderChange(change)),
        (Offset(1), ControlRecord::KRaftVersion(version)),
        (Offset(2), voters),
    ] = &first[..]
    else {
        panic!("{first:?}")
    };
    assert_eq!((change.version, change.leader_id), (0, NodeId(1)));
    assert_eq!(version.kraft_version, 1);
    assert_eq!(*voters, dynamic_voters(&[1]).record());
    assert_eq!(cluster.node(1).raft().high_watermark(), Offset(3));
}
