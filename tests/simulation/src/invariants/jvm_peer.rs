//! No kraft-bridge response is fatal to a JVM controller that sent the request.
//!
//! | response | is fatal to a JVM controller if |
//! |---|---|
//! | any | the partition error is INVALID_REQUEST, or the leader is the requester or is unreachable |
//! | Fetch | the high watermark decreases, the logs diverge below it, or the snapshot is not ahead of the log |
//! | FetchSnapshot | the snapshot or position differs from the request, or an error includes a snapshot id |
//! | Vote | it contradicts an earlier response in the same epoch |
//!
//! Source: behavior of Kafka 3.9 and 4.3.

use std::collections::BTreeMap;

use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, BeginQuorumEpochResponse, EndQuorumEpochResponse, ErrorCode,
    FetchPartitionResponse, LeaderIdAndEpoch, SnapshotPartition, SnapshotPartitionResponse,
};
use kraft_bridge_protocol::{Epoch, NodeId, Offset};
use kraft_bridge_raft::quorum::{Raft, RoleName};

use super::{CheckContext, Invariant, Observation};

/// The candidate's host and incarnation, the epoch, and the responding host.
type Ballot = (usize, u32, Epoch, usize);

/// The vote responses that each candidate received.
#[derive(Debug, Default)]
pub(super) struct SafeForJvmPeers {
    ballots: BTreeMap<Ballot, bool>,
}

/// The fields that all quorum responses have.
struct Common {
    error: ErrorCode,
    epoch: Epoch,
    leader: Option<NodeId>,
    has_endpoint: bool,
}

impl Invariant for SafeForJvmPeers {
    fn description(&self) -> &'static str {
        "no response is fatal to a JVM controller"
    }

    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String> {
        let Observation::ResponseReceived {
            from,
            request,
            response,
        } = event
        else {
            return Ok(());
        };
        let raft = context.raft();
        let Some(common) = common(response) else {
            return Ok(());
        };
        // A former JVM leader that lost its directory fails regardless of the response.
        if context.host().wiped.is_empty() {
            check_common(raft, &common)?;
        }
        if common.epoch != raft.epoch() {
            return Ok(());
        }
        match (request, response) {
            (_, AnyResponse::Fetch(response)) if common.error == ErrorCode::None => {
                check_fetch(raft, &response.responses[0].partitions[0])
            }
            (AnyRequest::FetchSnapshot(request), AnyResponse::FetchSnapshot(response)) => {
                check_snapshot_chunk(
                    &request.topics[0].partitions[0],
                    &response.topics[0].partitions[0],
                )
            }
            (AnyRequest::Vote(request), AnyResponse::Vote(response)) => {
                let requested = &request.topics[0].partitions[0];
                if common.error != ErrorCode::None
                    || requested.pre_vote
                    || requested.replica_epoch != common.epoch
                {
                    return Ok(());
                }
                let granted = response.topics[0].partitions[0].vote_granted;
                let ballot = (context.index, context.host().incarnation, common.epoch, *from);
                if *self.ballots.entry(ballot).or_insert(granted) == granted {
                    Ok(())
                } else {
                    Err(format!(
                        "host{from} both grants and rejects a vote in epoch {}",
                        common.epoch
                    ))
                }
            }
            _ => Ok(()),
        }
    }
}

fn common(response: &AnyResponse) -> Option<Common> {
    let (error, epoch, leader, has_endpoint) = match response {
        AnyResponse::Fetch(response) => {
            let partition = &response.responses.first()?.partitions[0];
            let LeaderIdAndEpoch {
                leader_epoch,
                leader_id,
                ..
            } = partition.current_leader;
            let has_endpoint = !response.node_endpoints.is_empty();
            (partition.error_code, leader_epoch, leader_id, has_endpoint)
        }
        AnyResponse::FetchSnapshot(response) => {
            let partition = &response.topics.first()?.partitions[0];
            let LeaderIdAndEpoch {
                leader_epoch,
                leader_id,
                ..
            } = partition.current_leader;
            let has_endpoint = !response.node_endpoints.is_empty();
            (partition.error_code, leader_epoch, leader_id, has_endpoint)
        }
        AnyResponse::Vote(response) => {
            let partition = &response.topics.first()?.partitions[0];
            let has_endpoint = !response.node_endpoints.is_empty();
            (
                partition.error_code,
                partition.leader_epoch,
                partition.leader_id,
                has_endpoint,
            )
        }
        AnyResponse::BeginQuorumEpoch(BeginQuorumEpochResponse {
            topics,
            node_endpoints,
            ..
        })
        | AnyResponse::EndQuorumEpoch(EndQuorumEpochResponse {
            topics,
            node_endpoints,
            ..
        }) => {
            let partition = &topics.first()?.partitions[0];
            let has_endpoint = !node_endpoints.is_empty();
            (
                partition.error_code,
                partition.leader_epoch,
                partition.leader_id,
                has_endpoint,
            )
        }
        _ => return None,
    };
    Some(Common {
        error,
        epoch,
        leader,
        has_endpoint,
    })
}

fn check_common(raft: &Raft, common: &Common) -> Result<(), String> {
    let Common {
        error,
        epoch,
        leader,
        has_endpoint,
    } = *common;
    if epoch < raft.epoch() || error == ErrorCode::UnknownLeaderEpoch {
        return Ok(());
    }
    if error == ErrorCode::InvalidRequest {
        return Err("a request is rejected with INVALID_REQUEST".to_owned());
    }
    let Some(leader) = leader else {
        return Ok(());
    };
    let node_id = raft.replica().id;
    let is_own_epoch = epoch == raft.epoch() && matches!(raft.role(), RoleName::Leader | RoleName::Resigned);
    if leader == node_id && !is_own_epoch {
        return Err(format!(
            "is reported as the leader of epoch {epoch}, but is {:?} in epoch {}",
            raft.role(),
            raft.epoch()
        ));
    }
    let is_new_leader = epoch > raft.epoch() || raft.leader().is_none();
    if is_new_leader && leader != node_id && !has_endpoint && raft.voters().current().get(leader).is_none() {
        return Err(format!(
            "{leader} is reported as the leader of epoch {epoch} without an endpoint"
        ));
    }
    Ok(())
}

fn check_fetch(raft: &Raft, partition: &FetchPartitionResponse) -> Result<(), String> {
    let known = raft.high_watermark();
    let reported = partition.high_watermark;
    if raft.role() != RoleName::Follower {
        return Ok(());
    }
    if reported >= Offset(0) && reported < known && reported < raft.log().end {
        return Err(format!("the high watermark decreases from {known} to {reported}"));
    }
    let diverging = &partition.diverging_epoch;
    if diverging.epoch >= Epoch(0) && diverging.end_offset < known {
        return Err(format!(
            "the logs diverge at {}, below the high watermark {known}",
            diverging.end_offset
        ));
    }
    match partition.snapshot_id.id() {
        Some(id) if id <= raft.log().end() => Err(format!(
            "snapshot {id:?} is offered to a log that ends at {:?}",
            raft.log().end()
        )),
        _ => Ok(()),
    }
}

fn check_snapshot_chunk(
    requested: &SnapshotPartition,
    partition: &SnapshotPartitionResponse,
) -> Result<(), String> {
    let snapshot_id = partition.snapshot_id.id();
    let matches_request =
        snapshot_id == requested.snapshot_id.id() && partition.position == requested.position;
    match partition.error_code {
        ErrorCode::None if !matches_request => Err(format!(
            "the response to {requested:?} contains a different chunk of {snapshot_id:?}"
        )),
        ErrorCode::None => Ok(()),
        _ if snapshot_id.is_some() => Err(format!("an error response includes snapshot {snapshot_id:?}")),
        _ => Ok(()),
    }
}
