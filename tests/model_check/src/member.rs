//! A node: the production Raft state machine on a simulated disk.

use std::time::Duration;

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse};
use kraft_bridge_protocol::wire::LogBytes;
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, Timestamp, Uuid};
use kraft_bridge_raft::quorum::{
    AppendId, CallId, Effect, FatalError, Input, Listener, Raft, RaftConfig, RaftResponse, RecoveredState,
    ReplicaKey, RequestFailure, RequestId, RoleName, Timeouts, Timer, Voter, VoterHistory, VoterSet,
};

use crate::bounds::{Bounds, InjectedBug};
use crate::disk::Disk;
use crate::network::{self, Content, Message, RequestSlot};

/// The fixed time at which every step runs.
const NOW: Now = Now {
    elapsed: Duration::from_secs(1),
    wall: Timestamp(0),
};

/// The name of each node's only listener.
const LISTENER: &str = "CONTROLLER";

/// An event at a node.
#[derive(Clone, Debug, PartialEq, Hash)]
pub enum Event {
    /// A message arrives.
    Arrival(Message),
    /// A timer fires.
    Timer(Timer),
    /// The node stops waiting for a response.
    RequestFailed(RequestSlot, RequestFailure),
    /// The node's connection to the leader breaks.
    Disconnected,
    /// The client stops waiting for a response.
    CallCancelled(CallId),
    /// A flush completes.
    Flushed,
    /// A client appends a record.
    Append(u8),
    /// The node receives a request to resign.
    Resign,
    /// The node crashes and restarts.
    Crash {
        /// Whether unflushed batches survive.
        survives: bool,
    },
}

/// An externally visible output of a node.
#[derive(Debug)]
pub enum NodeOutput {
    /// The node sends a request.
    Send {
        /// The id that correlates the response.
        id: RequestId,
        /// Index of the destination node.
        to: usize,
        /// The request.
        request: AnyRequest,
    },
    /// The node sends a response.
    Respond {
        /// The call that is completed.
        call: CallId,
        /// The response.
        response: AnyResponse,
    },
    /// The high watermark advanced to this offset.
    Committed(Offset),
    /// The node hit a fatal error.
    Failed(FatalError),
}

/// A node.
#[derive(Clone, Debug, Hash)]
pub struct Member {
    /// The Raft state machine.
    pub raft: Raft,
    /// The node's disk.
    pub disk: Disk,
}

impl Member {
    /// Starts a node from its disk.
    pub fn start(bounds: &Bounds, index: usize, disk: Disk) -> (Member, Vec<NodeOutput>) {
        let config = config(bounds, index);
        let recovered = RecoveredState {
            log: disk.outline(),
            high_watermark: Offset(0),
            voters: VoterHistory::new(config.voters.clone()),
            quorum_state: disk.quorum_state.clone(),
        };
        let (raft, effects) = Raft::start(config, recovered, NOW);
        let mut member = Member { raft, disk };
        let outputs = member.execute(bounds, effects);
        (member, outputs)
    }

    /// Handles an event and returns the node's outputs.
    pub fn handle(&mut self, bounds: &Bounds, event: &Event) -> Vec<NodeOutput> {
        let epoch = self.raft.epoch();
        let input = match event {
            Event::Arrival(message) => input(message),
            Event::Timer(timer) => {
                self.raft.expire_timer(*timer);
                Input::Tick
            }
            Event::RequestFailed(name, reason) => Input::Response {
                id: name.id(),
                outcome: Err(*reason),
            },
            Event::Disconnected => {
                let leader = self.raft.leader().expect("a follower has a leader");
                let endpoint = endpoint(usize::try_from(leader.0).expect("node ids are not negative"));
                Input::ConnectionLost { endpoint }
            }
            Event::CallCancelled(call) => Input::ClientDisconnected { call: *call },
            Event::Flushed => Input::Flushed {
                durable_end: self.disk.finish_flush().expect("a flush is in progress"),
            },
            Event::Append(payload) => Input::Append {
                id: AppendId(0),
                epoch,
                batch: [[*payload]].into_iter().collect(),
            },
            Event::Resign => Input::Resign { epoch },
            Event::Crash { survives } => {
                let index = usize::try_from(self.raft.replica().id.0).expect("node ids are not negative");
                let (member, outputs) = Member::start(bounds, index, self.disk.after_crash(*survives));
                *self = member;
                return outputs;
            }
        };
        let mut outputs = self.step(bounds, input);
        while self.can_retry_now(bounds) {
            self.raft.expire_timer(Timer::Retry);
            outputs.extend(self.step(bounds, Input::Tick));
        }
        outputs
    }

    /// Returns true if a retry can fire immediately. Its timing matters only during leader discovery, when
    /// the node queries another server in the meantime.
    fn can_retry_now(&self, bounds: &Bounds) -> bool {
        let is_discovering = self.raft.role() == RoleName::Unattached && bounds.lookups > 0;
        !is_discovering && self.raft.timers().contains(&Timer::Retry)
    }

    fn step(&mut self, bounds: &Bounds, input: Input) -> Vec<NodeOutput> {
        let effects = self.raft.step(NOW, input);
        self.execute(bounds, effects)
    }

    fn execute(&mut self, bounds: &Bounds, effects: Vec<Effect>) -> Vec<NodeOutput> {
        let mut outputs = Vec::new();
        for effect in effects {
            self.execute_one(bounds, effect, &mut outputs);
        }
        if !bounds.slow_flushes
            && let Some(durable_end) = self.disk.finish_flush()
        {
            outputs.extend(self.step(bounds, Input::Flushed { durable_end }));
        }
        outputs
    }

    fn execute_one(&mut self, bounds: &Bounds, effect: Effect, outputs: &mut Vec<NodeOutput>) {
        match effect {
            Effect::PersistQuorumState(mut state) => {
                if bounds.injected_bug == Some(InjectedBug::ForgetsVotes) {
                    state.voted = None;
                }
                self.disk.quorum_state = Some(state);
            }
            Effect::Append(bytes) => self.disk.append(&bytes),
            Effect::Flush if bounds.injected_bug == Some(InjectedBug::CountsUnflushed) => {
                let durable_end = self.disk.end();
                outputs.extend(self.step(bounds, Input::Flushed { durable_end }));
            }
            Effect::Flush => self.disk.flushing = Some(self.disk.end()),
            Effect::Truncate(end) => {
                let end = self.disk.truncate(end);
                outputs.extend(self.step(bounds, Input::Truncated { end }));
            }
            Effect::Send { id, to, request } => outputs.push(NodeOutput::Send {
                id,
                to: node_index(&to),
                request,
            }),
            Effect::Respond { call, response } => {
                let response = self.complete(response);
                outputs.push(NodeOutput::Respond { call, response });
            }
            Effect::HighWatermark(end) => outputs.push(NodeOutput::Committed(end)),
            Effect::Fail(fault) => outputs.push(NodeOutput::Failed(fault)),
            Effect::Cancel(_) | Effect::LeaderChanged(_) | Effect::Appended { .. } => {}
            Effect::BeginSnapshot(_)
            | Effect::WriteSnapshot(_)
            | Effect::InstallSnapshot(_)
            | Effect::KRaftVersionUpgraded { .. } => {
                unreachable!("the model has no snapshots or voter changes")
            }
        }
    }

    fn complete(&self, pending: RaftResponse) -> AnyResponse {
        match pending {
            RaftResponse::Complete(response) => response,
            RaftResponse::Fetch(mut response, range) => {
                if let Some(range) = range {
                    let records = self.disk.read(range.from, range.end);
                    response.responses[0].partitions[0].records = Some(LogBytes(records.into()));
                }
                AnyResponse::Fetch(response)
            }
            RaftResponse::FetchSnapshot { .. } => unreachable!("the model has no snapshots"),
        }
    }
}

fn input(message: &Message) -> Input {
    match message.content() {
        Content::Request(request) => Input::Request {
            call: network::call_id(message.from(), message.id),
            listener: LISTENER.to_owned(),
            request: request.clone(),
        },
        Content::Response(outcome) => Input::Response {
            id: message.id.expect("a response always has a request id").id(),
            outcome: outcome.clone(),
        },
    }
}

/// Returns the index of the node at `endpoint`.
///
/// # Panics
///
/// Never panics for the model's own endpoints, which are the only ones that nodes know.
pub fn node_index(endpoint: &Endpoint) -> usize {
    usize::from(endpoint.port)
}

/// Returns a node's endpoint.
///
/// # Panics
///
/// Panics if the index does not fit in a port number.
pub fn endpoint(index: usize) -> Endpoint {
    Endpoint {
        host: String::new(),
        port: u16::try_from(index).expect("the model has few nodes"),
    }
}

/// Returns a node's id.
///
/// # Panics
///
/// Panics if the index does not fit in a node id.
pub fn node_id(index: usize) -> NodeId {
    NodeId(i32::try_from(index).expect("the model has few nodes"))
}

fn config(bounds: &Bounds, index: usize) -> RaftConfig {
    let listeners = |index| {
        vec![Listener {
            name: LISTENER.to_owned(),
            endpoint: endpoint(index),
        }]
    };
    let voter = |index| Voter {
        directory: Uuid::ZERO,
        listeners: listeners(index),
        kraft_versions: (0, 0),
    };
    RaftConfig {
        cluster_id: "c".to_owned(),
        replica: ReplicaKey {
            id: node_id(index),
            directory: Uuid([u8::try_from(index + 1).expect("the model has few nodes"); 16]),
        },
        listeners: listeners(index),
        voters: VoterSet::new((0..bounds.voters).map(|index| (node_id(index), voter(index)))),
        bootstrap_servers: Vec::new(),
        timeouts: Timeouts::default(),
        fetch_bytes_max: 1 << 20,
        snapshot_bytes_max: 1 << 20,
        uncommitted_bytes_max: 1 << 20,
        auto_join: false,
        first_epoch: Epoch(0),
        seed: 0,
    }
}
