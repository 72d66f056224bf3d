//! Tests the message tables against bytes encoded by Kafka, and checks properties of all messages.

mod apis;
mod brokers;
mod control_requests;
mod fetch;
mod handshake;
mod online_migration;
mod properties;
mod quorum;
mod security;
mod topics;

use super::*;
use crate::control::VoterEndpoint;
use crate::wire::{Blob, Reader, WireError};
use crate::{BrokerEpoch, PartitionId};

/// One `message version bytes` line per frame, from the newest Kafka, or 3.9.2 for versions removed since.
const FRAMES: &str = concat!(
    include_str!("../../../../../fixtures/rpc/frames.hex"),
    include_str!("../../../../../fixtures/rpc/frames-3.9.2.hex")
);

const DIRECTORY: Uuid = Uuid([0, 0, 0, 0, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0, 0, 6]);
const TOPIC: Uuid = Uuid([0, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 8]);
const CORRELATION_ID: i32 = 7;

fn unhex(text: &str) -> Vec<u8> {
    (0..text.len())
        .step_by(2)
        .map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap())
        .collect()
}

/// Returns Kafka's encoding of a message at each version.
fn kafka_frames<M: Message>() -> Vec<(i16, Vec<u8>)> {
    let mut frames: Vec<_> = FRAMES
        .lines()
        .map(|line| line.split(' ').collect::<Vec<_>>())
        .filter(|words| words[0] == M::NAME)
        .map(|words| (words[1].parse().unwrap(), unhex(words[2])))
        .collect();
    frames.sort_by_key(|(version, _)| *version);
    let versions: Vec<i16> = frames.iter().map(|(version, _)| *version).collect();
    assert_eq!(versions, M::VERSIONS.collect::<Vec<_>>(), "{}", M::NAME);
    frames
}

/// Asserts that the request and response encode to and decode from Kafka's bytes at every version.
fn assert_matches_kafka<R>(request: impl Fn(i16) -> R, response: impl Fn(i16) -> R::Response)
where
    R: Request + PartialEq + std::fmt::Debug,
    R::Response: PartialEq + std::fmt::Debug,
{
    for (version, bytes) in kafka_frames::<R>() {
        let frame = request_frame(&request(version), version, CORRELATION_ID, Some("kraft-bridge")).unwrap();
        assert_eq!(frame[4..], bytes, "{} version {version}", R::NAME);
        assert_eq!(frame[..4], i32::try_from(bytes.len()).unwrap().to_be_bytes());
        let (header, decoded) = decode_request::<R>(&bytes).unwrap();
        assert_eq!(decoded, request(version));
        assert_eq!(header.api_version, version);
        assert_eq!(header.correlation_id, CORRELATION_ID);
        assert_eq!(header.client_id.as_deref(), Some("kraft-bridge"));
    }
    for (version, bytes) in kafka_frames::<R::Response>() {
        let frame = response_frame::<R>(&response(version), version, CORRELATION_ID).unwrap();
        assert_eq!(frame[4..], bytes, "{} version {version}", R::Response::NAME);
        let decoded = decode_response::<R>(&bytes.into(), version, CORRELATION_ID).unwrap();
        assert_eq!(decoded, response(version));
    }
}

fn decode_request<R: Request>(bytes: &[u8]) -> Result<(RequestHeader, R), WireError> {
    let mut reader = Reader::new(bytes);
    let header = RequestHeader::decode(&mut reader)?;
    let body = R::decode(header.api_version, &mut reader)?;
    reader.finish()?;
    Ok((header, body))
}

/// Returns `value` if `version` has the field, otherwise the default.
fn since<T: Default>(first: i16, version: i16, value: T) -> T {
    if version >= first { value } else { T::default() }
}

/// Returns the error message used in the response fixtures.
fn error_message() -> Option<String> {
    Some("no".to_owned())
}

fn leaders() -> Vec<LeaderEndpoint> {
    vec![LeaderEndpoint {
        node_id: NodeId(1),
        host: "c1".to_owned(),
        port: 9093,
        ..Default::default()
    }]
}

fn controller_listener(host: &str) -> Vec<VoterEndpoint> {
    vec![VoterEndpoint {
        name: "CONTROLLER".to_owned(),
        host: host.to_owned(),
        port: 9093,
        ..Default::default()
    }]
}

#[test]
fn response_with_many_small_elements_is_decoded() {
    use crate::rpc::{ElectLeadersRequest, ListGroupsRequest, MetadataRequest, OffsetFetchRequest};

    fn many<T: Clone + Default>(list: &mut Vec<T>, count: usize) -> &mut T {
        list.resize(count, T::default());
        &mut list[0]
    }
    fn check<R: crate::rpc::Request<Response: Default>>(fill: impl Fn(&mut R::Response)) {
        let (mut response, version) = (R::Response::default(), *R::VERSIONS.end());
        fill(&mut response);
        let frame = crate::rpc::response_frame::<R>(&response, version, 0).unwrap();
        crate::rpc::decode_response::<R>(&frame[4..].to_vec().into(), version, 0).unwrap();
    }
    const COUNT: usize = 200_000;
    check::<ListGroupsRequest>(|it| _ = many(&mut it.groups, COUNT));
    check::<MetadataRequest>(|it| _ = many(&mut many(&mut it.topics, 1).partitions, COUNT));
    check::<ElectLeadersRequest>(|it| {
        _ = many(
            &mut many(&mut it.replica_election_results, 1).partition_result,
            COUNT,
        )
    });
    check::<OffsetFetchRequest>(|it| {
        _ = many(
            &mut many(&mut many(&mut it.groups, 1).topics, 1).partitions,
            COUNT,
        )
    });
}
