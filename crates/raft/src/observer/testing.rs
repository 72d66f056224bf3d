//! Response builders and helpers for the observer tests.

use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
use kraft_bridge_protocol::control::{ControlRecord, SnapshotFooter, SnapshotHeader};
use kraft_bridge_protocol::rpc::{
    FetchPartitionResponse, FetchResponse, FetchSnapshotResponse, FetchTopicResponse, LeaderIdAndEpoch,
    NodeEndpoint, SnapshotPartitionResponse, SnapshotTopicResponse,
};
use kraft_bridge_protocol::wire::LogBytes;
use kraft_bridge_protocol::{Epoch, NodeId, Timestamp};

use super::*;
use crate::storage::batch_reader::Entry;

pub(super) const NOW: Duration = Duration::from_secs(1_000);
pub(super) const TIMEOUT: Duration = Duration::from_secs(5);

pub(super) fn server(host: &str) -> Endpoint {
    Endpoint {
        host: host.to_owned(),
        port: 9093,
    }
}

pub(super) fn observer(servers: &[&str]) -> Observer {
    let mut observer = Observer::new(ObserverOptions {
        servers: servers.iter().map(|host| server(host)).collect(),
        cluster_id: Some("c".to_owned()),
        timeout: TIMEOUT,
    });
    observer.begin(NOW);
    observer
}

pub(super) fn at(epoch: i32, offset: i64) -> OffsetAndEpoch {
    OffsetAndEpoch {
        epoch: Epoch(epoch),
        offset: Offset(offset),
    }
}

/// Builds a batch of data records whose values are their offsets.
pub(super) fn batch(epoch: i32, offsets: std::ops::Range<i64>) -> Vec<u8> {
    let mut builder = BatchBuilder::default();
    let base_offset = Offset(offsets.start);
    for offset in offsets {
        builder.push(None, offset.to_string().as_bytes());
    }
    builder.finish(header(epoch, base_offset, false))
}

pub(super) fn header(epoch: i32, base_offset: Offset, control: bool) -> BatchHeader {
    BatchHeader {
        base_offset,
        epoch: Epoch(epoch),
        timestamp: Timestamp(0),
        control,
    }
}

/// Builds a snapshot with these values between header and footer.
pub(super) fn snapshot_bytes(values: &[&str]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::default();
    let (key, value) = ControlRecord::SnapshotHeader(SnapshotHeader::default()).encode();
    builder.push(Some(&key), &value);
    bytes.extend(builder.finish(header(1, Offset(0), true)));
    for (index, text) in values.iter().enumerate() {
        builder.push(None, text.as_bytes());
        bytes.extend(builder.finish(header(1, Offset(1 + i64::try_from(index).unwrap()), false)));
    }
    let (key, value) = ControlRecord::SnapshotFooter(SnapshotFooter::default()).encode();
    builder.push(Some(&key), &value);
    let last = Offset(1 + i64::try_from(values.len()).unwrap());
    bytes.extend(builder.finish(header(1, last, true)));
    bytes
}

pub(super) fn fetch_response(partition: FetchPartitionResponse) -> FetchResponse {
    FetchResponse {
        responses: FetchTopicResponse::metadata_log(partition),
        ..Default::default()
    }
}

pub(super) fn records(high_watermark: i64, batches: &[Vec<u8>]) -> FetchResponse {
    fetch_response(FetchPartitionResponse {
        high_watermark: Offset(high_watermark),
        records: Some(LogBytes(batches.concat().into())),
        ..Default::default()
    })
}

/// Builds the response of a non-leader. Node 1 has the host `c1`, and so on.
pub(super) fn redirect(error_code: ErrorCode, leader: Option<i32>, epoch: i32) -> FetchResponse {
    let mut response = fetch_response(FetchPartitionResponse {
        error_code,
        high_watermark: Offset(-1),
        current_leader: LeaderIdAndEpoch {
            leader_id: leader.map(NodeId),
            leader_epoch: Epoch(epoch),
            ..Default::default()
        },
        ..Default::default()
    });
    response.node_endpoints.extend(leader.map(|id| NodeEndpoint {
        node_id: NodeId(id),
        host: format!("c{id}"),
        port: 9093,
        ..Default::default()
    }));
    response
}

pub(super) fn snapshot_offer(id: OffsetAndEpoch) -> FetchResponse {
    fetch_response(FetchPartitionResponse {
        high_watermark: Offset(id.offset.0 + 2),
        snapshot_id: id.into(),
        ..Default::default()
    })
}

pub(super) fn chunk(
    id: OffsetAndEpoch,
    bytes: &[u8],
    range: std::ops::Range<usize>,
) -> FetchSnapshotResponse {
    snapshot_response(SnapshotPartitionResponse {
        snapshot_id: id.into(),
        size: i64::try_from(bytes.len()).unwrap(),
        position: i64::try_from(range.start).unwrap(),
        unaligned_records: LogBytes(bytes[range].to_vec().into()),
        ..Default::default()
    })
}

pub(super) fn snapshot_response(partition: SnapshotPartitionResponse) -> FetchSnapshotResponse {
    FetchSnapshotResponse {
        topics: vec![SnapshotTopicResponse {
            partitions: vec![partition],
            ..Default::default()
        }],
        ..Default::default()
    }
}

/// Handles a response and returns the delivered records: their values, or `-` for control records.
pub(super) fn feed(
    observer: &mut Observer,
    from: &str,
    response: &FetchResponse,
) -> Result<Vec<String>, ObserverError> {
    let mut delivered = Vec::new();
    observer.handle_fetch_response(NOW, &server(from), response, |_, entry| {
        delivered.push(text(entry));
        Ok::<_, ObserverError>(())
    })?;
    Ok(delivered)
}

pub(super) fn feed_chunk(
    observer: &mut Observer,
    from: &str,
    response: &FetchSnapshotResponse,
) -> Result<Vec<String>, ObserverError> {
    let mut delivered = Vec::new();
    observer.handle_snapshot_response(NOW, &server(from), response, |_, entry| {
        delivered.push(text(entry));
        Ok::<_, ObserverError>(())
    })?;
    Ok(delivered)
}

pub(super) fn text(entry: Entry<'_>) -> String {
    match entry {
        Entry::Data(value) => String::from_utf8(value.to_vec()).unwrap(),
        Entry::Control(_) => "-".to_owned(),
    }
}

/// Describes the next request: host, leader epoch, and the fetch offset and epoch or the snapshot position.
pub(super) fn next_request(observer: &mut Observer) -> String {
    match observer.next(NOW + Duration::from_millis(300)).unwrap() {
        ObserverStep::Send(server, ObserverRequest::Fetch(request)) => {
            let partition = &request.topics[0].partitions[0];
            format!(
                "{} at {}: {} after {}",
                server.host,
                partition.current_leader_epoch,
                partition.fetch_offset,
                partition.last_fetched_epoch
            )
        }
        ObserverStep::Send(server, ObserverRequest::FetchSnapshot(request)) => {
            let partition = &request.topics[0].partitions[0];
            format!(
                "{} at {}: snapshot {} from {}",
                server.host,
                partition.current_leader_epoch,
                partition.snapshot_id.end_offset,
                partition.position
            )
        }
        other => format!("{other:?}"),
    }
}

/// Returns an observer whose leader is c1 in epoch 3.
pub(super) fn following() -> Observer {
    let mut observer = observer(&["c1", "c2"]);
    let response = redirect(ErrorCode::FencedLeaderEpoch, Some(1), 3);
    feed(&mut observer, "c1", &response).unwrap();
    observer
}

pub(super) fn connection_reset() -> FetchFailure {
    FetchFailure {
        reason: "closed the connection".to_owned(),
        is_permanent: false,
    }
}
