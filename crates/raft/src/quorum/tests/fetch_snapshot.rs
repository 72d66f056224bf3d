//! Tests for resuming and abandoning snapshot downloads, mostly on one follower with scripted responses.

use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
use kraft_bridge_protocol::control::{ControlRecord, KRaftVersion};
use kraft_bridge_protocol::features::KRAFT_VERSIONS;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, BeginEpochPartition, BeginEpochTopic, BeginQuorumEpochRequest, ErrorCode,
    FetchPartitionResponse, FetchResponse, FetchSnapshotRequest, FetchSnapshotResponse, FetchTopicResponse,
    LeaderIdAndEpoch, QuorumTopic, SnapshotPartition, SnapshotPartitionResponse, SnapshotTopic,
    SnapshotTopicResponse,
};
use kraft_bridge_protocol::wire::LogBytes;
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, OffsetAndEpoch, Timestamp};

use crate::log::{Disk as _, Log, LogConfig, MemoryDisk};
use crate::node::{Node, NodeError, Outgoing};
use crate::quorum::testing::TestQuorum;
use crate::quorum::testing_setup::{config, inbound};
use crate::quorum::{CallId, Input, RequestFailure, RequestId, RoleName};

const ID: OffsetAndEpoch = OffsetAndEpoch {
    epoch: Epoch(1),
    offset: Offset(5),
};
const LEADER: i32 = 2;
/// The leader's epoch.
const EPOCH: i32 = 3;

/// A follower of node 2 and its clock.
struct Follower {
    node: Node,
    disk: MemoryDisk,
    elapsed: Duration,
}

impl Follower {
    fn new() -> Follower {
        Follower::with_disk(MemoryDisk::default())
    }

    fn with_disk(disk: MemoryDisk) -> Follower {
        let config = config(1, &[1, LEADER, 3]);
        let elapsed = Duration::ZERO;
        let started = Node::start(
            config,
            Log::open(Arc::new(disk.clone()), LogConfig::default()).unwrap(),
            now(elapsed),
        );
        let (node, _) = started.unwrap();
        Follower { node, disk, elapsed }
    }

    /// Handles an input and returns the resulting Fetch or FetchSnapshot request, if any.
    fn step(&mut self, input: Input) -> Option<(RequestId, AnyRequest)> {
        self.elapsed += Duration::from_millis(30);
        let outgoing = self.node.step(now(self.elapsed), input).unwrap();
        outgoing.into_iter().find_map(|action| match action {
            Outgoing::Send { id, request, .. } => {
                Some((id, request)).filter(|(_, request)| is_fetch(request))
            }
            _ => None,
        })
    }

    fn begin_epoch(&mut self, epoch: i32) -> (RequestId, AnyRequest) {
        let partition = BeginEpochPartition {
            leader_id: NodeId(LEADER),
            leader_epoch: Epoch(epoch),
            ..Default::default()
        };
        let request = BeginQuorumEpochRequest {
            topics: BeginEpochTopic::metadata_log(partition),
            ..Default::default()
        };
        let (call, request) = (CallId(0), AnyRequest::BeginQuorumEpoch(request));
        self.step(inbound(call, request)).unwrap()
    }

    /// Follows node 2 and receives the first 10 of 100 snapshot bytes. Returns the next request.
    fn start_download(&mut self) -> (RequestId, AnyRequest) {
        let (id, _) = self.begin_epoch(EPOCH);
        let (id, request) = self.step(response(id, snapshot_offer(ID))).unwrap();
        assert_eq!(position(&request), Some(0));
        self.step(response(id, first_chunk(100))).unwrap()
    }

    /// Serves the same corrupt snapshot until `end` and returns the second at which each download starts.
    fn download_start_times(
        &mut self,
        mut pending: Option<(RequestId, AnyRequest)>,
        end: Duration,
    ) -> Vec<u64> {
        let mut starts = Vec::new();
        while self.elapsed < end {
            pending = match pending {
                None => self.step(Input::Tick),
                Some((id, AnyRequest::FetchSnapshot(_))) => {
                    starts.push(self.elapsed.as_secs());
                    self.step(response(id, first_chunk(10)))
                }
                Some((id, _)) => self.step(response(id, snapshot_offer(ID))),
            };
        }
        starts
    }

    /// Returns the number of partial snapshot files.
    fn partial_files(&self) -> usize {
        let files = self.disk.list().unwrap();
        files.iter().filter(|name| name.ends_with(".part")).count()
    }
}

fn now(elapsed: Duration) -> Now {
    Now {
        elapsed,
        wall: Timestamp(0),
    }
}

fn is_fetch(request: &AnyRequest) -> bool {
    matches!(request, AnyRequest::Fetch(_) | AnyRequest::FetchSnapshot(_))
}

/// Returns the requested position, or `None` if this is not a FetchSnapshot request.
fn position(request: &AnyRequest) -> Option<i64> {
    match request {
        AnyRequest::FetchSnapshot(request) => Some(request.topics[0].partitions[0].position),
        _ => None,
    }
}

fn response(id: RequestId, body: AnyResponse) -> Input {
    Input::Response {
        id,
        outcome: Ok(body),
    }
}

fn leader() -> LeaderIdAndEpoch {
    LeaderIdAndEpoch {
        leader_id: Some(NodeId(LEADER)),
        leader_epoch: Epoch(EPOCH),
        ..Default::default()
    }
}

fn snapshot_offer(id: OffsetAndEpoch) -> AnyResponse {
    let partition = FetchPartitionResponse {
        current_leader: leader(),
        snapshot_id: id.into(),
        ..Default::default()
    };
    AnyResponse::Fetch(FetchResponse {
        responses: FetchTopicResponse::metadata_log(partition),
        ..Default::default()
    })
}

/// Builds a response with the first 10 bytes of a snapshot of `size` bytes.
fn first_chunk(size: i64) -> AnyResponse {
    snapshot_response(SnapshotPartitionResponse {
        snapshot_id: ID.into(),
        current_leader: leader(),
        size,
        unaligned_records: LogBytes(vec![0; 10].into()),
        ..Default::default()
    })
}

/// Builds the response for a snapshot that the leader has deleted.
fn not_found() -> AnyResponse {
    snapshot_response(SnapshotPartitionResponse {
        error_code: ErrorCode::SnapshotNotFound,
        current_leader: leader(),
        ..Default::default()
    })
}

fn snapshot_response(partition: SnapshotPartitionResponse) -> AnyResponse {
    AnyResponse::FetchSnapshot(FetchSnapshotResponse {
        topics: SnapshotTopicResponse::metadata_log(partition),
        ..Default::default()
    })
}

#[test]
fn download_resumes_after_a_lost_response() {
    let mut follower = Follower::new();
    let (id, request) = follower.start_download();
    assert_eq!(position(&request), Some(10));

    let outcome = Err(RequestFailure::TimedOut);
    let mut pending = follower.step(Input::Response { id, outcome });
    // The follower first tries another server once, in case the leader has changed.
    while pending
        .as_ref()
        .is_none_or(|(_, request)| position(request).is_none())
    {
        pending = match pending {
            Some((id, _)) => follower.step(Input::Response {
                id,
                outcome: Err(RequestFailure::TimedOut),
            }),
            None => follower.step(Input::Tick),
        };
    }

    assert_eq!(pending.and_then(|(_, request)| position(&request)), Some(10));
}

#[test]
fn download_is_abandoned_in_a_later_epoch() {
    let mut follower = Follower::new();
    follower.start_download();

    let (_, request) = follower.begin_epoch(EPOCH + 1);

    assert!(matches!(request, AnyRequest::Fetch(_)), "{request:?}");
}

#[test]
fn abandoned_download_is_deleted_when_the_next_starts() {
    let mut follower = Follower::new();
    let (mut id, _) = follower.start_download();
    for _ in 0..3 {
        assert!(follower.step(response(id, not_found())).is_none());
        let (fetch, _) = follower.step(Input::Tick).unwrap();
        let (first, _) = follower.step(response(fetch, snapshot_offer(ID))).unwrap();
        (id, _) = follower.step(response(first, first_chunk(100))).unwrap();
    }
    assert_eq!(follower.partial_files(), 1);
}

#[test]
fn corrupt_download_is_deleted() {
    let mut follower = Follower::new();
    let (id, _) = follower.begin_epoch(EPOCH);
    let (id, _) = follower.step(response(id, snapshot_offer(ID))).unwrap();
    assert_eq!(follower.partial_files(), 1);

    let (_, request) = follower.step(response(id, first_chunk(10))).unwrap();

    assert!(matches!(request, AnyRequest::Fetch(_)), "{request:?}");
    assert_eq!(follower.partial_files(), 0);
}

#[test]
fn corrupt_snapshot_is_retried_with_exponential_backoff() {
    let mut follower = Follower::new();
    let pending = follower.begin_epoch(EPOCH);

    let starts = follower.download_start_times(Some(pending), Duration::from_secs(300));

    assert_eq!(starts, [0, 2, 6, 14, 31, 63, 127, 255]);
    assert_eq!(follower.node.raft().role(), RoleName::Follower);
}

#[test]
fn later_epoch_is_truncated_before_fetching_snapshot() {
    let disk = MemoryDisk::default();
    let mut log = Log::open(Arc::new(disk.clone()), LogConfig::default()).unwrap();
    for epoch in [1, 1, 2] {
        let mut record = BatchBuilder::default();
        record.push(None, b"a record");
        log.append(&mut record, Epoch(epoch), Timestamp(0), false)
            .unwrap();
    }
    log.flush().unwrap();
    let mut follower = Follower::with_disk(disk);
    let (id, _) = follower.begin_epoch(EPOCH);

    let (id, request) = follower.step(response(id, snapshot_offer(ID))).unwrap();

    let AnyRequest::Fetch(fetch) = request else {
        panic!("{request:?}")
    };
    let from = &fetch.topics[0].partitions[0];
    assert_eq!(
        (from.fetch_offset, from.last_fetched_epoch),
        (Offset(2), Epoch(1))
    );
    let (_, request) = follower.step(response(id, snapshot_offer(ID))).unwrap();
    assert_eq!(position(&request), Some(0));
}

#[test]
fn new_snapshot_is_fetched_without_backoff() {
    let mut follower = Follower::new();
    let (id, _) = follower.begin_epoch(EPOCH);
    let (id, _) = follower.step(response(id, snapshot_offer(ID))).unwrap();
    let (id, _) = follower.step(response(id, first_chunk(10))).unwrap();

    let newer = OffsetAndEpoch {
        offset: Offset(9),
        ..ID
    };
    let (_, request) = follower.step(response(id, snapshot_offer(newer))).unwrap();

    assert_eq!(position(&request), Some(0));
}

#[test]
fn leader_suspects_snapshot_refetched_after_completion() {
    let mut cluster = TestQuorum::new(&[1], &[]);
    cluster.run(Duration::ZERO);
    cluster.append(1, Epoch(1), "a");
    cluster.run(Duration::ZERO);
    let latest = cluster.take_snapshot(1);
    // A repeated first chunk is not suspect: its response may have timed out.
    let requests = [(2, 0, 10), (2, 0, 10), (2, 10, 1 << 20), (3, 0, 10), (2, 0, 10)];
    let suspect = requests.map(|(replica, position, max_bytes)| {
        let partition = SnapshotPartition {
            current_leader_epoch: Epoch(1),
            snapshot_id: latest.into(),
            position,
            ..Default::default()
        };
        let request = FetchSnapshotRequest {
            replica_id: Some(NodeId(replica)),
            max_bytes,
            topics: SnapshotTopic::metadata_log(partition),
            ..Default::default()
        };
        cluster.send(1, AnyRequest::FetchSnapshot(request));
        cluster.node(1).raft().is_snapshot_suspect()
    });
    assert_eq!(suspect, [false, false, false, false, true]);

    cluster.append(1, Epoch(1), "b");
    cluster.run(Duration::ZERO);
    cluster.take_snapshot(1);
    assert!(!cluster.node(1).raft().is_snapshot_suspect());
}

#[test]
fn newer_kraft_version_stops_the_follower_and_its_next_start() {
    let mut follower = Follower::new();
    let (id, _) = follower.begin_epoch(EPOCH);
    let version = KRaftVersion {
        kraft_version: KRAFT_VERSIONS.1 + 1,
        ..Default::default()
    };
    let (key, value) = ControlRecord::KRaftVersion(version).encode();
    let mut batch = BatchBuilder::default();
    batch.push(Some(&key), &value);
    let records = batch.finish(BatchHeader {
        base_offset: Offset(0),
        epoch: Epoch(EPOCH),
        timestamp: Timestamp(0),
        control: true,
    });
    let partition = FetchPartitionResponse {
        records: Some(LogBytes(records.into())),
        current_leader: LeaderIdAndEpoch {
            leader_id: Some(NodeId(LEADER)),
            leader_epoch: Epoch(EPOCH),
            ..Default::default()
        },
        ..Default::default()
    };
    let outcome = Ok(AnyResponse::Fetch(FetchResponse {
        responses: FetchTopicResponse::metadata_log(partition),
        ..Default::default()
    }));
    let now = now(follower.elapsed);

    let fetched = follower.node.step(now, Input::Response { id, outcome });
    assert!(matches!(fetched, Err(NodeError::Unsupported(_))), "{fetched:?}");

    let restarted = Node::start(
        config(1, &[1]),
        Log::open(Arc::new(follower.disk), LogConfig::default()).unwrap(),
        now,
    );
    assert!(
        matches!(restarted, Err(NodeError::Unsupported(_))),
        "{restarted:?}"
    );
}
