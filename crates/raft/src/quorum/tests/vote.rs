//! Tests for granting and persisting votes, including across restarts.

use std::time::Duration;

use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, BeginEpochPartition, BeginEpochTopic, BeginQuorumEpochRequest, QuorumTopic,
    VotePartition, VoteRequest, VoteTopic,
};
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, Timestamp};

use crate::log::LogOutline;
use crate::quorum::testing_setup::{config, inbound, replica, voter, voters};
use crate::quorum::{
    CallId, Effect, Input, Raft, RaftConfig, RaftResponse, RecoveredState, VoterHistory, VoterSet,
};
use crate::storage::quorum_state::{QuorumState, QuorumStateFormat};

const START: Now = Now {
    elapsed: Duration::ZERO,
    wall: Timestamp(0),
};

fn start(config: RaftConfig, quorum_state: Option<QuorumState>) -> Raft {
    let recovered = RecoveredState {
        log: LogOutline::default(),
        high_watermark: Offset(0),
        voters: VoterHistory::new(config.voters.clone()),
        quorum_state,
    };
    Raft::start(config, recovered, START).0
}

fn request(raft: &mut Raft, elapsed: Duration, request: AnyRequest) -> Vec<Effect> {
    let call = CallId(1);
    raft.step(Now { elapsed, ..START }, inbound(call, request))
}

fn vote(candidate: i32, epoch: Epoch) -> AnyRequest {
    let partition = VotePartition {
        replica_epoch: epoch,
        replica_id: NodeId(candidate),
        replica_directory_id: replica(candidate).directory,
        ..Default::default()
    };
    AnyRequest::Vote(VoteRequest {
        topics: VoteTopic::metadata_log(partition),
        ..Default::default()
    })
}

fn begin(leader: i32, epoch: Epoch) -> AnyRequest {
    let partition = BeginEpochPartition {
        leader_id: NodeId(leader),
        leader_epoch: epoch,
        ..Default::default()
    };
    AnyRequest::BeginQuorumEpoch(BeginQuorumEpochRequest {
        topics: BeginEpochTopic::metadata_log(partition),
        ..Default::default()
    })
}

fn persisted(effects: &[Effect]) -> Option<QuorumState> {
    effects.iter().rev().find_map(|effect| match effect {
        Effect::PersistQuorumState(state) => Some(state.clone()),
        _ => None,
    })
}

fn is_granted(effects: &[Effect]) -> bool {
    effects.iter().any(|effect| match effect {
        Effect::Respond {
            response: RaftResponse::Complete(AnyResponse::Vote(response)),
            ..
        } => response.topics[0].partitions[0].vote_granted,
        _ => false,
    })
}

#[test]
fn vote_survives_restart_and_loss_of_the_leader() {
    let epoch = Epoch(5);
    let mut raft = start(config(1, &[1, 2, 3]), None);
    assert!(is_granted(&request(&mut raft, Duration::ZERO, vote(2, epoch))));
    let state = persisted(&request(&mut raft, Duration::ZERO, begin(2, epoch)));

    // The record that made it a voter has not reached its log yet.
    let mut raft = start(config(1, &[2, 3]), state);
    let later = Duration::from_secs(10);
    raft.step(
        Now {
            elapsed: later,
            ..START
        },
        Input::Tick,
    );

    assert!(
        !is_granted(&request(&mut raft, later, vote(3, epoch))),
        "at most one vote per epoch"
    );
    assert!(is_granted(&request(&mut raft, later, vote(3, Epoch(6)))));
}

/// Otherwise Apache Kafka, started on this directory, would request votes in that epoch again.
#[test]
fn defeated_candidate_persists_a_vote_for_the_winner() {
    let epoch = Epoch(5);
    let candidate_state = QuorumState {
        leader_epoch: epoch,
        leader: None,
        voted: Some(NodeId(1)),
        format: QuorumStateFormat::DynamicVoters {
            voted_directory: replica(1).directory,
        },
    };
    let mut raft = start(config(1, &[1, 2, 3]), Some(candidate_state));
    let state = persisted(&request(&mut raft, Duration::ZERO, begin(2, epoch))).unwrap();
    assert_eq!((state.leader, state.voted), (Some(NodeId(2)), Some(NodeId(2))));
}

#[test]
fn static_quorum_state_lists_the_voters() {
    let mut raft = start(config(1, &[1, 2, 3]), None);
    let state = persisted(&request(&mut raft, Duration::ZERO, vote(2, Epoch(1)))).unwrap();

    assert_eq!(state.voted, Some(NodeId(2)));
    assert_eq!(
        state.format,
        QuorumStateFormat::StaticVoters(voters(&[1, 2, 3]).ids().collect())
    );
}

/// Node 2 is permanently gone and node 3 has its address. No leader can be elected without node 3's vote.
#[test]
fn voters_sharing_an_endpoint_each_get_a_vote_request() {
    let addresses = [(1, 1), (2, 3), (3, 3)];
    let voters = VoterSet::new(addresses.map(|(id, address)| (NodeId(id), voter(address))));
    let mut raft = start(
        RaftConfig {
            voters,
            ..config(1, &[])
        },
        None,
    );

    let elapsed = Duration::from_secs(10);
    let effects = raft.step(Now { elapsed, ..START }, Input::Tick);

    let recipients = effects.iter().filter_map(|effect| match effect {
        Effect::Send {
            request: AnyRequest::Vote(request),
            ..
        } => request.voter_id,
        _ => None,
    });
    assert_eq!(recipients.collect::<Vec<_>>(), [NodeId(2), NodeId(3)]);
}
