//! A test cluster with in-memory disks and a network that delivers instantly unless a node is isolated.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ApiVersionsResponse, Handler};
use kraft_bridge_protocol::{Epoch, Now, Offset, OffsetAndEpoch, Timestamp};

use super::membership::UpgradeError;
use super::testing_setup::formatted;
pub(super) use super::testing_setup::{api_versions, config, endpoint, inbound};
use super::{
    AppendError, AppendId, CallId, Input, LeaderAndEpoch, RaftConfig, RequestFailure, RequestId, RoleName,
};
use crate::log::{CrashOutcome, Log, LogConfig, MemoryDisk};
use crate::node::{Node, Outgoing};
use crate::storage::snapshot_writer::{SnapshotMetadata, SnapshotWriter};

enum Message {
    Request {
        from: i32,
        id: RequestId,
        request: AnyRequest,
    },
    Response {
        id: RequestId,
        outcome: Result<AnyResponse, RequestFailure>,
    },
}

/// A set of test nodes, by id.
pub(super) struct TestQuorum {
    pub(super) configs: BTreeMap<i32, RaftConfig>,
    disks: BTreeMap<i32, MemoryDisk>,
    nodes: BTreeMap<i32, Node>,
    network: VecDeque<(i32, Message)>,
    calls: BTreeMap<(i32, CallId), (i32, RequestId)>,
    /// Responses to requests sent with [`TestQuorum::send`].
    responses: BTreeMap<CallId, AnyResponse>,
    next_call: u64,
    /// All requests delivered so far.
    pub(super) sent: Vec<AnyRequest>,
    /// The ApiVersions response of every node.
    pub(super) versions: ApiVersionsResponse,
    /// True to simulate leaders that respond to AddRaftVoter only after the commit.
    pub(super) acks_on_commit: bool,
    /// Nodes that are partitioned from all others.
    pub(super) isolated: BTreeSet<i32>,
    elapsed: Duration,
    pub(super) leader_changes: Vec<(i32, LeaderAndEpoch)>,
    pub(super) appended: Vec<Result<(Offset, Offset), AppendError>>,
    pub(super) upgraded: Vec<Result<(Offset, Offset), UpgradeError>>,
}

impl TestQuorum {
    /// Creates a static quorum with these voters and observers.
    pub(super) fn new(voter_ids: &[i32], observer_ids: &[i32]) -> TestQuorum {
        let mut cluster = TestQuorum::empty();
        for id in voter_ids.iter().chain(observer_ids) {
            cluster.add(config(*id, voter_ids), MemoryDisk::default());
        }
        cluster
    }

    /// Creates a dynamic quorum with these voters and observers.
    pub(super) fn dynamic(voter_ids: &[i32], observer_ids: &[i32]) -> TestQuorum {
        let mut cluster = TestQuorum::empty();
        for id in voter_ids.iter().chain(observer_ids) {
            let disk = if voter_ids.contains(id) {
                formatted(voter_ids)
            } else {
                MemoryDisk::default()
            };
            let bootstrap_servers = voter_ids.iter().map(|id| endpoint(*id)).collect();
            let config = RaftConfig {
                bootstrap_servers,
                ..config(*id, &[])
            };
            cluster.add(config, disk);
        }
        cluster
    }

    /// Adds and starts a node.
    pub(super) fn add(&mut self, config: RaftConfig, disk: MemoryDisk) {
        let id = config.replica.id.0;
        self.configs.insert(id, config);
        self.disks.insert(id, disk);
        self.start(id);
    }

    fn empty() -> TestQuorum {
        TestQuorum {
            configs: BTreeMap::new(),
            disks: BTreeMap::new(),
            nodes: BTreeMap::new(),
            network: VecDeque::new(),
            calls: BTreeMap::new(),
            responses: BTreeMap::new(),
            next_call: 0,
            sent: Vec::new(),
            versions: api_versions(0, 1),
            acks_on_commit: false,
            isolated: BTreeSet::new(),
            elapsed: Duration::ZERO,
            leader_changes: Vec::new(),
            appended: Vec::new(),
            upgraded: Vec::new(),
        }
    }

    fn now(&self) -> Now {
        Now {
            elapsed: self.elapsed,
            wall: Timestamp(1_700_000_000_000 + i64::try_from(self.elapsed.as_millis()).unwrap()),
        }
    }

    pub(super) fn start(&mut self, id: i32) {
        let disk = Arc::new(self.disks[&id].clone());
        let config = self.configs[&id].clone();
        let (node, outgoing) =
            Node::start(config, Log::open(disk, LogConfig::default()).unwrap(), self.now()).unwrap();
        self.nodes.insert(id, node);
        self.execute(id, outgoing);
    }

    /// Stops a node as if by a power failure.
    pub(super) fn crash(&mut self, id: i32) {
        self.nodes.remove(&id);
        let disk = self.disks[&id].after_crash(CrashOutcome::Nothing);
        self.disks.insert(id, disk);
        let is_on_node = |(node_id, _): &(i32, CallId)| *node_id == id;
        let broken: Vec<_> = self.calls.keys().copied().filter(is_on_node).collect();
        for call in broken {
            let (from, id) = self.calls.remove(&call).unwrap();
            let outcome = Err(RequestFailure::Disconnected);
            self.network.push_back((from, Message::Response { id, outcome }));
        }
    }

    /// Returns a node's current disk, which remains usable if the node gets another one.
    pub(super) fn disk(&self, id: i32) -> MemoryDisk {
        self.disks[&id].clone()
    }

    pub(super) fn node(&self, id: i32) -> &Node {
        &self.nodes[&id]
    }

    pub(super) fn step(&mut self, id: i32, input: Input) {
        let now = self.now();
        let Some(node) = self.nodes.get_mut(&id) else {
            return;
        };
        let outgoing = node.step(now, input).unwrap();
        self.execute(id, outgoing);
    }

    fn execute(&mut self, id: i32, outgoing: Vec<Outgoing>) {
        for action in outgoing {
            match action {
                Outgoing::Flush(flush) => {
                    let flushed = flush.perform();
                    let now = self.now();
                    let outgoing = self
                        .nodes
                        .get_mut(&id)
                        .unwrap()
                        .finish_flush(now, flushed)
                        .unwrap();
                    self.execute(id, outgoing);
                }
                Outgoing::Send {
                    id: request_id,
                    to,
                    request,
                } => {
                    let to: i32 = to.host.strip_prefix("node").unwrap().parse().unwrap();
                    let message = Message::Request {
                        from: id,
                        id: request_id,
                        request,
                    };
                    self.network.push_back((to, message));
                }
                Outgoing::Respond { call, response } => {
                    let Some((to, request_id)) = self.calls.remove(&(id, call)) else {
                        self.responses.insert(call, response);
                        continue;
                    };
                    // An isolated requester sees a disconnect. A requester that waits for an isolated node
                    // sees nothing.
                    let outcome = if self.isolated.contains(&to) {
                        Err(RequestFailure::Disconnected)
                    } else {
                        Ok(response)
                    };
                    if !self.isolated.contains(&id) {
                        let id = request_id;
                        self.network.push_back((to, Message::Response { id, outcome }));
                    }
                }
                Outgoing::LeaderChanged(leader) => self.leader_changes.push((id, leader)),
                Outgoing::Appended { outcome, .. } => self.appended.push(outcome),
                Outgoing::KRaftVersionUpgraded { outcome, .. } => self.upgraded.push(outcome),
                Outgoing::Cancel(_) | Outgoing::HighWatermark(_) | Outgoing::Reset(_) => {}
            }
        }
    }

    /// Delivers messages until the network is empty.
    fn deliver(&mut self) {
        while let Some((to, message)) = self.network.pop_front() {
            match message {
                Message::Request { from, id, request } => {
                    if self.isolated.contains(&to)
                        || self.isolated.contains(&from)
                        || !self.nodes.contains_key(&to)
                    {
                        let message = Message::Response {
                            id,
                            outcome: Err(RequestFailure::Disconnected),
                        };
                        self.network.push_back((from, message));
                        continue;
                    }
                    if matches!(request, AnyRequest::ApiVersions(_)) {
                        let outcome = Ok(AnyResponse::ApiVersions(self.versions.clone()));
                        self.network.push_back((from, Message::Response { id, outcome }));
                        continue;
                    }
                    if self.acks_on_commit
                        && matches!(&request, AnyRequest::AddRaftVoter(add) if !add.ack_when_committed)
                    {
                        let outcome = Err(RequestFailure::Unsupported);
                        self.network.push_back((from, Message::Response { id, outcome }));
                        continue;
                    }
                    assert_eq!(request.api().handler, Some(Handler::Raft), "{request:?}");
                    self.sent.push(request.clone());
                    self.next_call += 1;
                    let call = CallId(self.next_call);
                    self.calls.insert((to, call), (from, id));
                    self.step(to, inbound(call, request));
                }
                Message::Response { id, outcome } => self.step(to, Input::Response { id, outcome }),
            }
        }
    }

    /// Runs the cluster for `duration`.
    pub(super) fn run(&mut self, duration: Duration) {
        let end = self.elapsed + duration;
        loop {
            self.deliver();
            let next = self
                .nodes
                .values()
                .filter_map(|node| node.raft().deadline())
                .min();
            let Some(next) = next.filter(|next| *next <= end) else {
                break;
            };
            self.elapsed = self.elapsed.max(next);
            for id in self.nodes.keys().copied().collect::<Vec<_>>() {
                self.step(id, Input::Tick);
            }
        }
        self.elapsed = end;
    }

    /// Advances the clock without running any node.
    pub(super) fn stall(&mut self, duration: Duration) {
        self.elapsed += duration;
    }

    /// Drops the messages in flight to a node, without notifying it.
    pub(super) fn drop_messages_to(&mut self, id: i32) {
        self.network.retain(|(to, _)| *to != id);
    }

    /// Runs until a node that is not isolated is the leader, and returns its id.
    pub(super) fn elect(&mut self) -> i32 {
        for _ in 0..200 {
            self.run(Duration::from_millis(50));
            if let Some(leader) = self.leader() {
                return leader;
            }
        }
        panic!("no leader was elected");
    }

    pub(super) fn leader(&self) -> Option<i32> {
        let as_leader = |(id, node): (&i32, &Node)| {
            let is_leader = node.raft().role() == RoleName::Leader && !self.isolated.contains(id);
            is_leader.then_some((node.raft().epoch(), *id))
        };
        self.nodes.iter().filter_map(as_leader).max().map(|(_, id)| id)
    }

    pub(super) fn append(&mut self, id: i32, epoch: Epoch, payload: &str) {
        let input = Input::Append {
            id: AppendId(0),
            epoch,
            batch: [payload].into_iter().collect(),
        };
        self.step(id, input);
    }

    /// Sends a request as an admin client would. Get the response with [`TestQuorum::take_response`].
    pub(super) fn send(&mut self, id: i32, request: AnyRequest) -> CallId {
        self.next_call += 1;
        let call = CallId(self.next_call);
        self.step(id, inbound(call, request));
        call
    }

    /// Takes the response to `call`, if it has arrived.
    pub(super) fn take_response(&mut self, call: CallId) -> Option<AnyResponse> {
        self.responses.remove(&call)
    }

    /// Makes a node write a snapshot at its log end offset.
    pub(super) fn take_snapshot(&mut self, id: i32) -> OffsetAndEpoch {
        let now = self.now();
        let node = self.nodes.get_mut(&id).unwrap();
        let end = node.log().end();
        let mut file = node.begin_snapshot(end).unwrap();
        let header = SnapshotMetadata {
            epoch: end.epoch,
            timestamp: now.wall,
            last_contained_log_timestamp: now.wall,
            voters: None,
        };
        let writer = SnapshotWriter::new(&mut file, header).unwrap();
        writer.finish().unwrap();
        let outgoing = node.finish_snapshot(now, &file).unwrap();
        self.execute(id, outgoing);
        end
    }

    /// Returns the entire log of a node.
    pub(super) fn log_bytes(&self, id: i32) -> Vec<u8> {
        let log = self.nodes[&id].log();
        log.read(log.start_offset(), log.end().offset, usize::MAX)
            .unwrap()
    }
}
