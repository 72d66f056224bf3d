//! When a checkpoint that is being fetched is gone on with, and when not: one node, told what the others say.

use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, BeginEpochPartition, BeginEpochTopic, BeginQuorumEpochRequest, ErrorCode,
    FetchPartitionResponse, FetchResponse, FetchSnapshotRequest, FetchSnapshotResponse, FetchTopicResponse,
    LeaderIdAndEpoch, QuorumTopic, SnapshotPartition, SnapshotPartitionResponse, SnapshotTopic,
    SnapshotTopicResponse,
};
use kraft_bridge_protocol::wire::LogBytes;
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, OffsetAndEpoch, Timestamp};

use crate::log::{Disk as _, Log, LogConfig, MemoryDisk};
use crate::node::{Node, Outgoing};
use crate::quorum::testing::Cluster;
use crate::quorum::testing_setup::{asked, config};
use crate::quorum::{CallId, Input, NoAnswer, RequestId, RoleName};

const ID: OffsetAndEpoch = OffsetAndEpoch {
    epoch: Epoch(1),
    offset: Offset(5),
};
const LEADER: i32 = 2;
/// In which it leads.
const EPOCH: i32 = 3;

/// An empty follower of node 2, and the time.
struct Follower {
    node: Node,
    disk: MemoryDisk,
    elapsed: Duration,
}

impl Follower {
    fn new() -> Follower {
        Follower::on(MemoryDisk::default())
    }

    fn on(disk: MemoryDisk) -> Follower {
        let config = config(1, &[1, LEADER, 3]);
        let elapsed = Duration::ZERO;
        let started = Node::start(config, Arc::new(disk.clone()), LogConfig::default(), now(elapsed));
        let (node, _) = started.unwrap();
        Follower { node, disk, elapsed }
    }

    /// What it asks when this happens, of those requests that replicate.
    fn asks(&mut self, input: Input) -> Option<(RequestId, AnyRequest)> {
        self.elapsed += Duration::from_millis(30);
        let outgoing = self.node.step(now(self.elapsed), input).unwrap();
        outgoing.into_iter().find_map(|one| match one {
            Outgoing::Send { id, request, .. } => {
                Some((id, request)).filter(|(_, request)| replicates(request))
            }
            _ => None,
        })
    }

    fn is_led(&mut self, epoch: i32) -> (RequestId, AnyRequest) {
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
        self.asks(asked(call, request)).unwrap()
    }

    /// Node 2 leads, offers the checkpoint and sends its first ten bytes of a hundred; what is asked then.
    fn has_begun(&mut self) -> (RequestId, AnyRequest) {
        let (id, _) = self.is_led(EPOCH);
        let (id, request) = self.asks(answered(id, offer(ID))).unwrap();
        assert_eq!(position(&request), Some(0));
        self.asks(answered(id, piece(100))).unwrap()
    }

    /// The seconds at which it begins to fetch a checkpoint, if node 2 goes on offering the one that was damaged when it
    /// had come, and sends it as it is.
    fn begins_again(&mut self, mut asked: Option<(RequestId, AnyRequest)>, end: Duration) -> Vec<u64> {
        let mut begun = Vec::new();
        while self.elapsed < end {
            asked = match asked {
                None => self.asks(Input::Tick),
                Some((id, AnyRequest::FetchSnapshot(_))) => {
                    begun.push(self.elapsed.as_secs());
                    self.asks(answered(id, piece(10)))
                }
                Some((id, _)) => self.asks(answered(id, offer(ID))),
            };
        }
        begun
    }

    /// Files of checkpoints that are not whole.
    fn unfinished(&self) -> usize {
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

fn replicates(request: &AnyRequest) -> bool {
    matches!(request, AnyRequest::Fetch(_) | AnyRequest::FetchSnapshot(_))
}

/// From which byte a checkpoint is asked for, if it is.
fn position(request: &AnyRequest) -> Option<i64> {
    match request {
        AnyRequest::FetchSnapshot(request) => Some(request.topics[0].partitions[0].position),
        _ => None,
    }
}

fn answered(id: RequestId, response: AnyResponse) -> Input {
    Input::Response {
        id,
        outcome: Ok(response),
    }
}

fn leader() -> LeaderIdAndEpoch {
    LeaderIdAndEpoch {
        leader_id: Some(NodeId(LEADER)),
        leader_epoch: Epoch(EPOCH),
        ..Default::default()
    }
}

fn offer(id: OffsetAndEpoch) -> AnyResponse {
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

/// The first ten bytes of a checkpoint that is so long.
fn piece(size: i64) -> AnyResponse {
    snapshot(SnapshotPartitionResponse {
        snapshot_id: ID.into(),
        current_leader: leader(),
        size,
        unaligned_records: LogBytes(vec![0; 10].into()),
        ..Default::default()
    })
}

/// The leader has removed the checkpoint.
fn gone() -> AnyResponse {
    snapshot(SnapshotPartitionResponse {
        error_code: ErrorCode::SnapshotNotFound,
        current_leader: leader(),
        ..Default::default()
    })
}

fn snapshot(partition: SnapshotPartitionResponse) -> AnyResponse {
    AnyResponse::FetchSnapshot(FetchSnapshotResponse {
        topics: SnapshotTopicResponse::metadata_log(partition),
        ..Default::default()
    })
}

#[test]
fn a_checkpoint_is_gone_on_with_after_an_answer_was_lost() {
    let mut follower = Follower::new();
    let (id, request) = follower.has_begun();
    assert_eq!(position(&request), Some(10));

    let outcome = Err(NoAnswer::TimedOut);
    let mut asked = follower.asks(Input::Response { id, outcome });
    // Another server is asked once whether it knows of another leader.
    while asked
        .as_ref()
        .is_none_or(|(_, request)| position(request).is_none())
    {
        asked = match asked {
            Some((id, _)) => follower.asks(Input::Response {
                id,
                outcome: Err(NoAnswer::TimedOut),
            }),
            None => follower.asks(Input::Tick),
        };
    }

    assert_eq!(asked.and_then(|(_, request)| position(&request)), Some(10));
}

#[test]
fn a_checkpoint_is_not_gone_on_with_in_a_later_epoch_for_which_the_log_may_have_grown() {
    let mut follower = Follower::new();
    follower.has_begun();

    let (_, request) = follower.is_led(EPOCH + 1);

    assert!(matches!(request, AnyRequest::Fetch(_)), "{request:?}");
}

#[test]
fn what_has_come_of_a_checkpoint_that_is_gone_takes_no_room_beside_the_next_one() {
    let mut follower = Follower::new();
    let (mut id, _) = follower.has_begun();
    for _ in 0..3 {
        assert!(follower.asks(answered(id, gone())).is_none());
        let (fetch, _) = follower.asks(Input::Tick).unwrap();
        let (begun, _) = follower.asks(answered(fetch, offer(ID))).unwrap();
        (id, _) = follower.asks(answered(begun, piece(100))).unwrap();
    }
    assert_eq!(follower.unfinished(), 1);
}

#[test]
fn a_checkpoint_that_is_not_sound_is_removed() {
    let mut follower = Follower::new();
    let (id, _) = follower.is_led(EPOCH);
    let (id, _) = follower.asks(answered(id, offer(ID))).unwrap();
    assert_eq!(follower.unfinished(), 1);

    let (_, request) = follower.asks(answered(id, piece(10))).unwrap();

    assert!(matches!(request, AnyRequest::Fetch(_)), "{request:?}");
    assert_eq!(follower.unfinished(), 0);
}

#[test]
fn a_checkpoint_that_is_damaged_at_the_leader_is_left_alone_for_longer_each_time() {
    let mut follower = Follower::new();
    let asked = follower.is_led(EPOCH);

    let begun = follower.begins_again(Some(asked), Duration::from_secs(300));

    assert_eq!(begun, [0, 2, 6, 14, 31, 63, 127, 255]);
    assert_eq!(follower.node.raft().role(), RoleName::Follower);
}

#[test]
fn records_that_no_other_leader_had_are_cut_before_an_earlier_epochs_checkpoint_is_fetched() {
    let disk = MemoryDisk::default();
    let mut log = Log::open(Arc::new(disk.clone()), LogConfig::default()).unwrap();
    for epoch in [1, 1, 2] {
        let mut record = BatchBuilder::default();
        record.push(None, b"a record");
        log.append(&mut record, Epoch(epoch), Timestamp(0), false)
            .unwrap();
    }
    log.flush().unwrap();
    let mut follower = Follower::on(disk);
    let (id, _) = follower.is_led(EPOCH);

    let (id, request) = follower.asks(answered(id, offer(ID))).unwrap();

    let AnyRequest::Fetch(fetch) = request else {
        panic!("{request:?}")
    };
    let from = &fetch.topics[0].partitions[0];
    assert_eq!(
        (from.fetch_offset, from.last_fetched_epoch),
        (Offset(2), Epoch(1))
    );
    let (_, request) = follower.asks(answered(id, offer(ID))).unwrap();
    assert_eq!(position(&request), Some(0));
}

#[test]
fn another_checkpoint_than_the_damaged_one_is_fetched_at_once() {
    let mut follower = Follower::new();
    let (id, _) = follower.is_led(EPOCH);
    let (id, _) = follower.asks(answered(id, offer(ID))).unwrap();
    let (id, _) = follower.asks(answered(id, piece(10))).unwrap();

    let newer = OffsetAndEpoch {
        offset: Offset(9),
        ..ID
    };
    let (_, request) = follower.asks(answered(id, offer(newer))).unwrap();

    assert_eq!(position(&request), Some(0));
}

#[test]
fn a_leader_doubts_a_checkpoint_that_a_replica_begins_again_once_it_was_given_all_of_it() {
    let mut cluster = Cluster::new(&[1], &[]);
    cluster.run(Duration::ZERO);
    cluster.append(1, Epoch(1), "a");
    cluster.run(Duration::ZERO);
    let newest = cluster.checkpoint(1);
    // The first answer may have been late.
    let asked = [(2, 0, 10), (2, 0, 10), (2, 10, 1 << 20), (3, 0, 10), (2, 0, 10)];
    let doubts = asked.map(|(replica, position, max_bytes)| {
        let partition = SnapshotPartition {
            current_leader_epoch: Epoch(1),
            snapshot_id: newest.into(),
            position,
            ..Default::default()
        };
        let request = FetchSnapshotRequest {
            replica_id: Some(NodeId(replica)),
            max_bytes,
            topics: SnapshotTopic::metadata_log(partition),
            ..Default::default()
        };
        cluster.ask(1, AnyRequest::FetchSnapshot(request));
        cluster.node(1).raft().is_checkpoint_doubted()
    });
    assert_eq!(doubts, [false, false, false, false, true]);

    cluster.append(1, Epoch(1), "b");
    cluster.run(Duration::ZERO);
    cluster.checkpoint(1);
    assert!(!cluster.node(1).raft().is_checkpoint_doubted());
}
