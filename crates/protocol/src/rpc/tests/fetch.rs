//! Tests for Fetch and FetchSnapshot, and for fields that a version does not have.

use bytes::Bytes;

use super::*;
use crate::wire::LogBytes;

#[test]
fn fetch_matches_kafka() {
    assert_matches_kafka(fetch_request, fetch_response);
}

fn fetch_request(version: i16) -> FetchRequest {
    let partition = FetchPartition {
        current_leader_epoch: Epoch(5),
        fetch_offset: Offset(100),
        last_fetched_epoch: Epoch(4),
        partition_max_bytes: 9,
        replica_directory_id: if version >= 17 { DIRECTORY } else { Uuid::default() },
        high_watermark: Offset(if version >= 18 { 98 } else { i64::MAX }),
        ..Default::default()
    };
    FetchRequest {
        cluster_id: Some("c".to_owned()),
        replica_id: (version < 15).then_some(NodeId(2)),
        replica_state: match version {
            0..15 => ReplicaState::default(),
            _ => ReplicaState {
                replica_id: Some(NodeId(2)),
                replica_epoch: 33,
                ..Default::default()
            },
        },
        max_wait_ms: 500,
        min_bytes: 1,
        max_bytes: 1 << 20,
        isolation_level: 1,
        session_id: 11,
        session_epoch: 12,
        topics: vec![FetchTopic {
            topic_id: METADATA_TOPIC_ID,
            partitions: vec![partition],
            ..Default::default()
        }],
        forgotten_topics_data: vec![ForgottenTopic {
            topic_id: DIRECTORY,
            partitions: vec![PartitionId(3), PartitionId(4)],
            ..Default::default()
        }],
        rack_id: "r".to_owned(),
        ..Default::default()
    }
}

fn fetch_response(version: i16) -> FetchResponse {
    let full = FetchPartitionResponse {
        error_code: ErrorCode::NotLeaderOrFollower,
        high_watermark: Offset(99),
        last_stable_offset: Offset(98),
        log_start_offset: Offset(7),
        diverging_epoch: EpochEndOffset {
            epoch: Epoch(3),
            end_offset: Offset(50),
            ..Default::default()
        },
        current_leader: LeaderIdAndEpoch {
            leader_id: Some(NodeId(1)),
            leader_epoch: Epoch(5),
            ..Default::default()
        },
        snapshot_id: SNAPSHOT.into(),
        aborted_transactions: Some(vec![AbortedTransaction {
            producer_id: crate::ProducerId(8),
            first_offset: Offset(9),
            ..Default::default()
        }]),
        preferred_read_replica: Some(NodeId(6)),
        records: Some(LogBytes(vec![1, 2, 3].into())),
        ..Default::default()
    };
    let minimal = FetchPartitionResponse {
        partition_index: PartitionId(1),
        high_watermark: Offset(-1),
        aborted_transactions: None,
        ..Default::default()
    };
    FetchResponse {
        throttle_time_ms: 1,
        error_code: ErrorCode::InvalidRequest,
        session_id: 11,
        responses: vec![FetchTopicResponse {
            topic_id: METADATA_TOPIC_ID,
            partitions: vec![full, minimal],
            ..Default::default()
        }],
        node_endpoints: match version {
            0..16 => Vec::new(),
            _ => vec![NodeEndpoint {
                node_id: NodeId(1),
                host: "c1".to_owned(),
                port: 9093,
                rack: Some("r".to_owned()),
                ..Default::default()
            }],
        },
        ..Default::default()
    }
}

const SNAPSHOT: OffsetAndEpoch = OffsetAndEpoch {
    epoch: Epoch(4),
    offset: Offset(60),
};

#[test]
fn fetch_snapshot_matches_kafka() {
    assert_matches_kafka(fetch_snapshot_request, fetch_snapshot_response);
}

fn fetch_snapshot_request(version: i16) -> FetchSnapshotRequest {
    FetchSnapshotRequest {
        cluster_id: Some("c".to_owned()),
        max_bytes: 1 << 20,
        topics: vec![SnapshotTopic {
            name: METADATA_TOPIC.to_owned(),
            partitions: vec![SnapshotPartition {
                current_leader_epoch: Epoch(5),
                snapshot_id: SNAPSHOT.into(),
                position: 1024,
                replica_directory_id: if version >= 1 { DIRECTORY } else { Uuid::default() },
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    }
}

fn fetch_snapshot_response(version: i16) -> FetchSnapshotResponse {
    let full = SnapshotPartitionResponse {
        snapshot_id: SNAPSHOT.into(),
        current_leader: LeaderIdAndEpoch {
            leader_epoch: Epoch(5),
            ..Default::default()
        },
        size: 2048,
        position: 1024,
        unaligned_records: LogBytes(vec![1, 2, 3].into()),
        ..Default::default()
    };
    let minimal = SnapshotPartitionResponse {
        index: PartitionId(1),
        error_code: ErrorCode::SnapshotNotFound,
        snapshot_id: SnapshotId {
            end_offset: Offset(0),
            epoch: Epoch(0),
            ..Default::default()
        },
        ..Default::default()
    };
    FetchSnapshotResponse {
        throttle_time_ms: 1,
        error_code: ErrorCode::InvalidRequest,
        topics: vec![SnapshotTopicResponse {
            name: METADATA_TOPIC.to_owned(),
            partitions: vec![full, minimal],
            ..Default::default()
        }],
        node_endpoints: match version {
            0 => Vec::new(),
            _ => vec![LeaderEndpoint {
                node_id: NodeId(1),
                host: "c1".to_owned(),
                port: 9093,
                ..Default::default()
            }],
        },
        ..Default::default()
    }
}

#[test]
fn non_ignorable_field_is_rejected_in_older_version() {
    let vote = VotePartition {
        pre_vote: true,
        ..Default::default()
    };
    let request = VoteRequest {
        topics: vec![VoteTopic {
            partitions: vec![vote],
            ..Default::default()
        }],
        ..Default::default()
    };
    let error = request_frame(&request, 1, 1, None).unwrap_err();
    assert_eq!(
        error.to_string(),
        "VotePartition version 1 has no field pre_vote, which is set"
    );
}

#[test]
fn ignorable_field_is_dropped_in_older_version() {
    let frame = request_frame(&fetch_request(18), 15, 1, None).unwrap();
    assert_eq!(frame, request_frame(&fetch_request(15), 15, 1, None).unwrap());
    let frame = response_frame::<FetchRequest>(&fetch_response(16), 15, 1).unwrap();
    assert_eq!(
        frame,
        response_frame::<FetchRequest>(&fetch_response(15), 15, 1).unwrap()
    );
}

#[test]
fn oversized_string_is_rejected_in_non_flexible_version() {
    let request = SaslHandshakeRequest {
        mechanism: "x".repeat(40_000),
        ..Default::default()
    };
    let error = request_frame(&request, 1, 1, None).unwrap_err();
    assert_eq!(error, crate::messages::EncodeError::TooLong { length: 40_000 });
}

#[test]
fn response_with_wrong_correlation_id_is_rejected() {
    let frame = response_frame::<FetchSnapshotRequest>(&FetchSnapshotResponse::default(), 1, 8).unwrap();
    let error = decode_response::<FetchSnapshotRequest>(&Bytes::from(frame).slice(4..), 1, 7).unwrap_err();
    assert_eq!(
        error,
        ResponseError::Correlation {
            expected: 7,
            found: 8
        }
    );
}

#[test]
fn replica_id_is_encoded_in_the_field_for_its_version() {
    let request = FetchRequest {
        replica_id: Some(NodeId(5)),
        replica_state: ReplicaState {
            replica_id: Some(NodeId(5)),
            ..Default::default()
        },
        ..Default::default()
    };
    for (version, old, new) in [(14, Some(NodeId(5)), None), (15, None, Some(NodeId(5)))] {
        let frame = request_frame(&request, version, 1, None).unwrap();
        let mut reader = Reader::for_frame(&frame[4..]);
        let header = RequestHeader::decode(&mut reader).unwrap();
        let AnyRequest::Fetch(decoded) = AnyRequest::decode(&header, &mut reader).unwrap() else {
            panic!("expected a Fetch request");
        };
        assert_eq!(
            (decoded.replica_id, decoded.replica_state.replica_id),
            (old, new),
            "version {version}"
        );
    }
}

#[test]
fn decoded_records_share_the_frame_buffer() {
    let partition = FetchPartitionResponse {
        records: Some(LogBytes(vec![7; 1000].into())),
        ..Default::default()
    };
    let response = FetchResponse {
        responses: FetchTopicResponse::metadata_log(partition),
        ..Default::default()
    };
    let frame = Bytes::from(response_frame::<FetchRequest>(&response, 17, 1).unwrap());
    let mut decoded = decode_response::<FetchRequest>(&frame.slice(4..), 17, 1).unwrap();
    let records = decoded
        .responses
        .remove(0)
        .partitions
        .remove(0)
        .records
        .unwrap()
        .0;
    assert_eq!(records, [7; 1000][..]);
    assert!(frame.as_ptr_range().contains(&records.as_ptr()));
}
