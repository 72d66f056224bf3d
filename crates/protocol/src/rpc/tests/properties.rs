//! Properties that hold for all messages.

use bytes::Bytes;
use proptest::prelude::*;

use super::*;
use crate::wire::{LogBytes, WireErrorKind};

/// Returns every supported (API key, version) pair.
fn every_version() -> Vec<(i16, i16)> {
    let known = APIS.iter().filter_map(Api::versions);
    let versions =
        |api: ApiVersion| (api.min_version..=api.max_version).map(move |version| (api.api_key, version));
    known.flat_map(versions).collect()
}

fn request(api_key: i16, api_version: i16, bytes: &[u8]) -> Result<AnyRequest, WireError> {
    let header = RequestHeader {
        api_key,
        api_version,
        correlation_id: CORRELATION_ID,
        client_id: None,
    };
    AnyRequest::decode(&header, &mut Reader::new(bytes))
}

fn response(api_key: i16, version: i16, bytes: &[u8]) -> Result<AnyResponse, WireError> {
    AnyResponse::decode(api_key, version, &mut Reader::new(bytes))
}

/// Checks that the bytes round-trip if they decode as a request.
fn check_request_round_trip(api_key: i16, version: i16, bytes: &[u8]) -> Result<(), TestCaseError> {
    // The first decode normalizes nulls and booleans, so compare values rather than bytes.
    if let Ok(decoded) = request(api_key, version, bytes) {
        let frame = decoded.frame(version, CORRELATION_ID, None).unwrap();
        let mut reader = Reader::new(&frame[4..]);
        let header = RequestHeader::decode(&mut reader).unwrap();
        prop_assert_eq!((header.api_key, header.api_version), (api_key, version));
        prop_assert_eq!(AnyRequest::decode(&header, &mut reader).unwrap(), decoded);
    }
    Ok(())
}

/// Checks that the bytes round-trip if they decode as a response.
fn check_response_round_trip(api_key: i16, version: i16, bytes: &[u8]) -> Result<(), TestCaseError> {
    if let Ok(decoded) = response(api_key, version, bytes) {
        let frame = decoded.frame(version, CORRELATION_ID).unwrap();
        let is_flexible = version >= Api::from_key(api_key).unwrap().flexible_since && api_key != 18;
        let body = &frame[if is_flexible { 9 } else { 8 }..];
        prop_assert_eq!(response(api_key, version, body).unwrap(), decoded);
    }
    Ok(())
}

/// Patches `bytes` until `read` accepts them. Returns `None` if 200 patches are not enough.
fn repair<T>(mut bytes: Vec<u8>, read: impl Fn(&[u8]) -> Result<T, WireError>) -> Option<Vec<u8>> {
    for _ in 0..200 {
        let Err(error) = read(&bytes) else {
            return Some(bytes);
        };
        let end = error.position;
        match error.problem {
            WireErrorKind::Trailing(excess) => bytes.truncate(bytes.len() - excess),
            // Replace the null length with the length of an empty value.
            WireErrorKind::Null { .. } => bytes[end - 1] = u8::from(bytes[end - 1] == 0),
            // Zero an out-of-range number, an excessive length or an unexpected tag count.
            _ => bytes[end.checked_sub(4)?..end].fill(0),
        }
    }
    None
}

/// Generates mostly small bytes, which tend to form valid lengths, codes and strings.
fn small_bytes() -> impl Strategy<Value = Vec<u8>> {
    let byte = prop_oneof![4 => Just(0u8), 4 => Just(1), 2 => Just(2), 1 => 3u8..128];
    proptest::collection::vec(byte, 4000)
}

#[test]
fn unknown_versions_and_apis_are_rejected() {
    assert!(
        request(52, 3, &[0; 100])
            .unwrap_err()
            .to_string()
            .contains("VoteRequest version 3 is unknown")
    );
    assert!(
        request(6, 7, &[0; 100])
            .unwrap_err()
            .to_string()
            .contains("UpdateMetadataRequest version 7 is unknown")
    );
    assert!(
        request(3, 0, &[0; 100])
            .unwrap_err()
            .to_string()
            .contains("api_key is 3")
    );
    assert!(
        response(41, 1, &[0; 100])
            .unwrap_err()
            .to_string()
            .contains("api_key is 41")
    );
}

proptest! {
    #[test]
    fn arbitrary_bytes_round_trip_or_fail(version in -1i16..=19, bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
        for api in APIS {
            let api_key = i16::try_from(api.key).unwrap();
            check_request_round_trip(api_key, version, &bytes)?;
            check_response_round_trip(api_key, version, &bytes)?;
        }
        drop(RequestHeader::decode(&mut Reader::new(&bytes)));
    }

    #[test]
    fn corrupted_kafka_frame_round_trips_or_fails(
        frame: proptest::sample::Index,
        damage in proptest::collection::vec((any::<proptest::sample::Index>(), any::<u8>()), 0..4),
    ) {
        let frames: Vec<&str> = FRAMES.lines().collect();
        let words: Vec<&str> = frame.get(&frames).split(' ').collect();
        let (version, mut bytes) = (words[1].parse().unwrap(), unhex(words[2]));
        for (at, byte) in damage {
            let at = at.index(bytes.len());
            bytes[at] = byte;
        }
        if let Some(name) = words[0].strip_suffix("Response") {
            let api = APIS.iter().find(|api| api.name == name).unwrap();
            for header in [4, 5] {
                check_response_round_trip(i16::try_from(api.key).unwrap(), version, &bytes[header..])?;
            }
        } else {
            let mut reader = Reader::new(&bytes);
            if let Ok(header) = RequestHeader::decode(&mut reader) {
                check_request_round_trip(header.api_key, header.api_version, &bytes[reader.position()..])?;
            }
        }
    }

    #[test]
    fn requests_round_trip(
        (api_key, version) in proptest::sample::select(every_version()), bytes in small_bytes(),
    ) {
        let bytes = repair(bytes, |bytes| request(api_key, version, bytes));
        prop_assume!(bytes.is_some());
        check_request_round_trip(api_key, version, &bytes.unwrap())?;
    }

    #[test]
    fn responses_round_trip(
        (api_key, version) in proptest::sample::select(every_version()), bytes in small_bytes(),
    ) {
        let bytes = repair(bytes, |bytes| response(api_key, version, bytes));
        prop_assume!(bytes.is_some());
        check_response_round_trip(api_key, version, &bytes.unwrap())?;
    }

    #[test]
    fn fetch_request_round_trips(
        version in 13i16..=18, cluster_id: Option<String>, node in 0i32.., numbers: [i32; 5], offsets: [i64; 3],
        rack_id: String, partitions in 0usize..4,
    ) {
        let partition = |at: usize| FetchPartition {
            partition: PartitionId(numbers[at]),
            current_leader_epoch: Epoch(numbers[0]),
            fetch_offset: Offset(offsets[0]),
            log_start_offset: Offset(offsets[1]),
            high_watermark: Offset(if version >= 18 { offsets[2] } else { i64::MAX }),
            ..Default::default()
        };
        let request = FetchRequest {
            cluster_id,
            rack_id,
            replica_id: (version < 15).then_some(NodeId(node)),
            max_wait_ms: numbers[4],
            topics: vec![FetchTopic {
                topic_id: DIRECTORY,
                partitions: (0..partitions).map(partition).collect(),
                ..Default::default()
            }],
            ..Default::default()
        };
        let frame = request_frame(&request, version, CORRELATION_ID, None).unwrap();
        let (_, decoded) = decode_request::<FetchRequest>(&frame[4..]).unwrap();
        prop_assert_eq!(decoded, request);
    }

    #[test]
    fn fetch_snapshot_response_round_trips(
        version in 0i16..=1, size: i64, position: i64, leader in proptest::option::of(0i32..), epoch: i32,
        bytes in proptest::collection::vec(any::<u8>(), 0..300), error in proptest::sample::select(ErrorCode::ALL),
    ) {
        let partition = SnapshotPartitionResponse {
            error_code: error,
            current_leader: LeaderIdAndEpoch {
                leader_id: leader.map(NodeId),
                leader_epoch: Epoch(epoch),
                ..Default::default()
            },
            size,
            position,
            unaligned_records: LogBytes(bytes.into()),
            ..Default::default()
        };
        let response = FetchSnapshotResponse {
            topics: vec![SnapshotTopicResponse { partitions: vec![partition], ..Default::default() }],
            ..Default::default()
        };
        let frame = response_frame::<FetchSnapshotRequest>(&response, version, CORRELATION_ID).unwrap();
        let decoded = decode_response::<FetchSnapshotRequest>(&Bytes::from(frame).slice(4..), version, CORRELATION_ID).unwrap();
        prop_assert_eq!(decoded, response);
    }
}
