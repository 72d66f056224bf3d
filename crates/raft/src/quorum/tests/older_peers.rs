//! Tests for a follower whose leader runs an older Kafka version.

use std::time::Duration;

use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, FetchPartitionResponse, FetchResponse, FetchTopicResponse,
    LeaderIdAndEpoch, QuorumTopic, UpdateRaftVoterResponse,
};
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, Timestamp};

use crate::log::LogOutline;
use crate::quorum::testing_setup::config;
use crate::quorum::{Effect, Input, Raft, RecoveredState, RequestFailure, RequestId, VoterHistory};
use crate::storage::quorum_state::{QuorumState, QuorumStateFormat};

const EPOCH: Epoch = Epoch(1);

/// A follower and its leader's response to UpdateRaftVoter.
struct Follower {
    raft: Raft,
    update: Result<AnyResponse, RequestFailure>,
    updates: usize,
    /// The pending fetch.
    fetch: Option<RequestId>,
}

impl Follower {
    /// Starts node 1 as a follower of node 2.
    fn start(update: Result<AnyResponse, RequestFailure>) -> Follower {
        let config = config(1, &[1, 2, 3]);
        let state = QuorumState {
            leader_epoch: EPOCH,
            leader: Some(NodeId(2)),
            voted: None,
            format: QuorumStateFormat::StaticVoters(Vec::new()),
        };
        let recovered = RecoveredState {
            log: LogOutline::default(),
            high_watermark: Offset(0),
            voters: VoterHistory::new(config.voters.clone()),
            quorum_state: Some(state),
        };
        let (raft, effects) = Raft::start(config, recovered, at(0));
        let mut follower = Follower {
            raft,
            update,
            updates: 0,
            fetch: None,
        };
        follower.execute(0, effects);
        follower
    }

    fn step(&mut self, millis: u64, input: Input) {
        let effects = self.raft.step(at(millis), input);
        self.execute(millis, effects);
    }

    fn execute(&mut self, millis: u64, effects: Vec<Effect>) {
        for effect in effects {
            let Effect::Send { id, request, .. } = effect else {
                continue;
            };
            match request {
                AnyRequest::UpdateRaftVoter(_) => {
                    self.updates += 1;
                    let outcome = self.update.clone();
                    self.step(millis, Input::Response { id, outcome });
                }
                AnyRequest::Fetch(_) => self.fetch = Some(id),
                other => panic!("{other:?}"),
            }
        }
    }
}

fn at(millis: u64) -> Now {
    Now {
        elapsed: Duration::from_millis(millis),
        wall: Timestamp(0),
    }
}

/// Builds an empty Fetch response from the leader.
fn empty_fetch_response() -> AnyResponse {
    let partition = FetchPartitionResponse {
        current_leader: LeaderIdAndEpoch {
            leader_id: Some(NodeId(2)),
            leader_epoch: EPOCH,
            ..Default::default()
        },
        ..Default::default()
    };
    AnyResponse::Fetch(FetchResponse {
        responses: FetchTopicResponse::metadata_log(partition),
        ..Default::default()
    })
}

#[test]
fn unsupported_update_voter_is_sent_only_once() {
    let from_kafka_3_9 = AnyResponse::UpdateRaftVoter(UpdateRaftVoterResponse {
        error_code: ErrorCode::UnsupportedVersion,
        ..Default::default()
    });
    for update in [Ok(from_kafka_3_9), Err(RequestFailure::Unsupported)] {
        let mut follower = Follower::start(update.clone());
        for millis in (0..30_000).step_by(500) {
            let fetch = follower.fetch.take();
            follower.step(millis, Input::Tick);
            if let Some(id) = fetch {
                let outcome = Ok(empty_fetch_response());
                follower.step(millis, Input::Response { id, outcome });
            }
        }
        assert_eq!(follower.updates, 1, "{update:?}");
        assert_eq!(follower.raft.leader(), Some(NodeId(2)));
    }
}
