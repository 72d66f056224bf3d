//! Short descriptions of requests and responses, for traces.

use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, FetchPartitionResponse, LeaderIdAndEpoch, QuorumEpochTopic,
};
use kraft_bridge_protocol::{Epoch, NodeId};

/// Describes a request.
pub(crate) fn describe_request(request: &AnyRequest) -> String {
    match request {
        AnyRequest::Fetch(request) => {
            let partition = &request.topics[0].partitions[0];
            format!(
                "Fetch in epoch {} from {} of epoch {}, high watermark {}",
                partition.current_leader_epoch,
                partition.fetch_offset,
                partition.last_fetched_epoch,
                partition.high_watermark
            )
        }
        AnyRequest::FetchSnapshot(request) => {
            let partition = &request.topics[0].partitions[0];
            let id = &partition.snapshot_id;
            format!(
                "FetchSnapshot in epoch {} of {}-{} from byte {}",
                partition.current_leader_epoch, id.end_offset, id.epoch, partition.position
            )
        }
        AnyRequest::Vote(request) => {
            let partition = &request.topics[0].partitions[0];
            let kind = if partition.pre_vote { "pre-vote" } else { "Vote" };
            format!(
                "{kind} for {} in epoch {}, log {} of epoch {}",
                partition.replica_id,
                partition.replica_epoch,
                partition.last_offset,
                partition.last_offset_epoch
            )
        }
        AnyRequest::BeginQuorumEpoch(request) => {
            let partition = &request.topics[0].partitions[0];
            format!(
                "BeginQuorumEpoch: leader {}, epoch {}",
                partition.leader_id, partition.leader_epoch
            )
        }
        AnyRequest::EndQuorumEpoch(request) => {
            let partition = &request.topics[0].partitions[0];
            let successors = &partition.preferred_successors;
            format!(
                "EndQuorumEpoch: {} ends epoch {}, {successors:?}",
                partition.leader_id, partition.leader_epoch
            )
        }
        other => format!("{other:?}"),
    }
}

/// Describes a response.
pub(crate) fn describe_response(response: &AnyResponse) -> String {
    match response {
        AnyResponse::Fetch(response) => match response.responses.first() {
            Some(topic) => describe_fetch(&topic.partitions[0]),
            None => format!("{:?}", response.error_code),
        },
        AnyResponse::FetchSnapshot(response) => match response.topics.first() {
            Some(topic) => {
                let chunk = &topic.partitions[0];
                let (id, bytes) = (&chunk.snapshot_id, chunk.unaligned_records.0.len());
                format!(
                    "{}{bytes} bytes at {} of {} of {}-{}",
                    describe_current_leader(chunk.error_code, &chunk.current_leader),
                    chunk.position,
                    chunk.size,
                    id.end_offset,
                    id.epoch
                )
            }
            None => format!("{:?}", response.error_code),
        },
        AnyResponse::Vote(response) => match response.topics.first() {
            Some(topic) => {
                let partition = &topic.partitions[0];
                let granted = if partition.vote_granted { "yes" } else { "no" };
                describe_leader(partition.error_code, partition.leader_id, partition.leader_epoch) + granted
            }
            None => format!("{:?}", response.error_code),
        },
        AnyResponse::BeginQuorumEpoch(response) => describe_epoch(response.error_code, &response.topics),
        AnyResponse::EndQuorumEpoch(response) => describe_epoch(response.error_code, &response.topics),
        other => format!("{other:?}"),
    }
}

fn describe_fetch(partition: &FetchPartitionResponse) -> String {
    let content = match (partition.snapshot_id.id(), &partition.diverging_epoch) {
        (Some(id), _) => format!("redirect to snapshot {}-{}", id.offset, id.epoch),
        (None, diverging) if diverging.epoch >= Epoch(0) => {
            format!("epoch {} ends at {}", diverging.epoch, diverging.end_offset)
        }
        _ => format!(
            "{} bytes",
            partition.records.as_ref().map_or(0, |records| records.0.len())
        ),
    };
    let leader = describe_current_leader(partition.error_code, &partition.current_leader);
    format!("{leader}{content}, high watermark {}", partition.high_watermark)
}

fn describe_epoch(error: ErrorCode, topics: &[QuorumEpochTopic]) -> String {
    match topics.first().and_then(|topic| topic.partitions.first()) {
        Some(partition) => describe_leader(partition.error_code, partition.leader_id, partition.leader_epoch),
        None => format!("{error:?}"),
    }
}

fn describe_current_leader(error: ErrorCode, leader: &LeaderIdAndEpoch) -> String {
    describe_leader(error, leader.leader_id, leader.leader_epoch)
}

fn describe_leader(error: ErrorCode, leader: Option<NodeId>, epoch: Epoch) -> String {
    let leader = leader.map_or("none".to_owned(), |leader| leader.to_string());
    let error = match error {
        ErrorCode::None => String::new(),
        error => format!("{error:?}, "),
    };
    format!("{error}leader {leader}, epoch {epoch}: ")
}
