//! A node: the machine that serves, on a disk that the model makes up.

use std::time::Duration;

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse};
use kraft_bridge_protocol::wire::LogBytes;
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, Timestamp, Uuid};
use kraft_bridge_raft::quorum::{
    Answer, AppendId, CallId, Effect, Fault, Found, Input, Listener, NoAnswer, Raft, RaftConfig, ReplicaKey,
    RequestId, RoleName, Timeouts, Timer, Voter, VoterHistory, VoterSet,
};

use crate::bounds::{Bounds, Flaw};
use crate::disk::Disk;
use crate::network::{self, Content, Message, Name};

/// The one moment at which everything happens.
const NOW: Now = Now {
    elapsed: Duration::from_secs(1),
    wall: Timestamp(0),
};

/// The one listener of each node.
const LISTENER: &str = "CONTROLLER";

/// What can happen to a node.
#[derive(Clone, Debug, PartialEq, Hash)]
pub enum Event {
    /// A message arrives.
    Arrival(Message),
    /// A timer fires.
    Timer(Timer),
    /// It waits no longer for the answer to a request.
    GivesUp(Name, NoAnswer),
    /// Its connection to the leader breaks.
    Disconnected,
    /// Whoever asked waits no longer for the answer.
    CallerGone(CallId),
    /// A flush ends.
    Flushed,
    /// A client appends a record.
    Append(u8),
    /// It is told not to lead.
    Resign,
    /// It crashes and starts again.
    Crash {
        /// Whether what it had not flushed is there.
        survives: bool,
    },
}

/// What a node says to the world.
#[derive(Debug)]
pub enum Said {
    /// It asks another node.
    Send {
        /// Names the answer.
        id: RequestId,
        /// The other node.
        to: usize,
        /// What it asks.
        request: AnyRequest,
    },
    /// It answers.
    Answer {
        /// Whom.
        call: CallId,
        /// What.
        response: AnyResponse,
    },
    /// It knows all below to be committed.
    Committed(Offset),
    /// It cannot go on.
    Failed(Fault),
}

/// A node.
#[derive(Clone, Debug, Hash)]
pub struct Member {
    /// The machine.
    pub raft: Raft,
    /// Its files.
    pub disk: Disk,
}

impl Member {
    /// Starts a node on its files.
    pub fn start(bounds: &Bounds, at: usize, disk: Disk) -> (Member, Vec<Said>) {
        let config = config(bounds, at);
        let found = Found {
            log: disk.outline(),
            high_watermark: Offset(0),
            voters: VoterHistory::new(config.voters.clone()),
            quorum_state: disk.quorum_state.clone(),
        };
        let (raft, effects) = Raft::start(config, found, NOW);
        let mut member = Member { raft, disk };
        let said = member.carry_out(bounds, effects);
        (member, said)
    }

    /// Lets something happen to it, and returns what it says.
    pub fn meet(&mut self, bounds: &Bounds, event: &Event) -> Vec<Said> {
        let epoch = self.raft.epoch();
        let input = match event {
            Event::Arrival(message) => input(message),
            Event::Timer(timer) => {
                self.raft.make_due(*timer);
                Input::Tick
            }
            Event::GivesUp(name, why) => Input::Response {
                id: name.id(),
                outcome: Err(*why),
            },
            Event::Disconnected => {
                let leader = self.raft.leader().expect("followers have one");
                let endpoint = endpoint(usize::try_from(leader.0).expect("nodes count from 0"));
                Input::ConnectionLost { endpoint }
            }
            Event::CallerGone(call) => Input::CallerGone { call: *call },
            Event::Flushed => Input::Flushed {
                durable_end: self.disk.finish_flush().expect("a flush goes on"),
            },
            Event::Append(payload) => Input::Append {
                id: AppendId(0),
                epoch,
                batch: [[*payload]].into_iter().collect(),
            },
            Event::Resign => Input::Resign { epoch },
            Event::Crash { survives } => {
                let at = usize::try_from(self.raft.replica().id.0).expect("nodes count from 0");
                let (member, said) = Member::start(bounds, at, self.disk.after_crash(*survives));
                *self = member;
                return said;
            }
        };
        let mut said = self.step(bounds, input);
        while self.may_ask_again(bounds) {
            self.raft.make_due(Timer::Retry);
            said.extend(self.step(bounds, Input::Tick));
        }
        said
    }

    /// Whether it waits for nothing but the time to ask again somebody who failed to answer. It says the same whenever that
    /// is, unless it looks for a leader: then it asks another one meanwhile.
    fn may_ask_again(&self, bounds: &Bounds) -> bool {
        let looks_up = self.raft.role() == RoleName::Unattached && bounds.lookups > 0;
        !looks_up && self.raft.timers().contains(&Timer::Retry)
    }

    fn step(&mut self, bounds: &Bounds, input: Input) -> Vec<Said> {
        let effects = self.raft.step(NOW, input);
        self.carry_out(bounds, effects)
    }

    fn carry_out(&mut self, bounds: &Bounds, effects: Vec<Effect>) -> Vec<Said> {
        let mut said = Vec::new();
        for effect in effects {
            self.carry_out_one(bounds, effect, &mut said);
        }
        if !bounds.slow_flushes
            && let Some(durable_end) = self.disk.finish_flush()
        {
            said.extend(self.step(bounds, Input::Flushed { durable_end }));
        }
        said
    }

    fn carry_out_one(&mut self, bounds: &Bounds, effect: Effect, said: &mut Vec<Said>) {
        match effect {
            Effect::PersistQuorumState(mut state) => {
                if bounds.flaw == Some(Flaw::ForgetsVotes) {
                    state.voted = None;
                }
                self.disk.quorum_state = Some(state);
            }
            Effect::Append(bytes) => self.disk.append(&bytes),
            Effect::Flush if bounds.flaw == Some(Flaw::CountsUnflushed) => {
                let durable_end = self.disk.end();
                said.extend(self.step(bounds, Input::Flushed { durable_end }));
            }
            Effect::Flush => self.disk.flushing = Some(self.disk.end()),
            Effect::Truncate(end) => {
                let end = self.disk.truncate(end);
                said.extend(self.step(bounds, Input::Truncated { end }));
            }
            Effect::Send { id, to, request } => said.push(Said::Send {
                id,
                to: index(&to),
                request,
            }),
            Effect::Answer { call, answer } => {
                let response = self.complete(answer);
                said.push(Said::Answer { call, response });
            }
            Effect::HighWatermark(end) => said.push(Said::Committed(end)),
            Effect::Fail(fault) => said.push(Said::Failed(fault)),
            Effect::Forget(_) | Effect::LeaderChanged(_) | Effect::Appended { .. } => {}
            Effect::BeginCheckpoint(_)
            | Effect::WriteCheckpoint(_)
            | Effect::InstallCheckpoint(_)
            | Effect::KRaftVersionUpgraded { .. } => {
                unreachable!("logs without checkpoints, and static voters")
            }
        }
    }

    fn complete(&self, answer: Answer) -> AnyResponse {
        match answer {
            Answer::Whole(response) => response,
            Answer::Fetch(mut response, range) => {
                if let Some(range) = range {
                    let records = self.disk.read(range.from, range.end);
                    response.responses[0].partitions[0].records = Some(LogBytes(records.into()));
                }
                AnyResponse::Fetch(response)
            }
            Answer::FetchSnapshot { .. } => unreachable!("logs without checkpoints"),
        }
    }
}

fn input(message: &Message) -> Input {
    match message.content() {
        Content::Request(request) => Input::Request {
            call: network::call(message.from(), message.id),
            listener: LISTENER.to_owned(),
            request: request.clone(),
        },
        Content::Response(outcome) => Input::Response {
            id: message.id.expect("answers are to requests that wait").id(),
            outcome: outcome.clone(),
        },
    }
}

/// Which node is reached there.
///
/// # Panics
///
/// When none is: nodes know no others.
pub fn index(endpoint: &Endpoint) -> usize {
    usize::from(endpoint.port)
}

/// Where a node is reached.
///
/// # Panics
///
/// When there are more nodes than ports.
pub fn endpoint(at: usize) -> Endpoint {
    Endpoint {
        host: String::new(),
        port: u16::try_from(at).expect("a few nodes"),
    }
}

/// Its id.
///
/// # Panics
///
/// When there are more nodes than ids.
pub fn node_id(at: usize) -> NodeId {
    NodeId(i32::try_from(at).expect("a few nodes"))
}

fn config(bounds: &Bounds, at: usize) -> RaftConfig {
    let listeners = |at| {
        vec![Listener {
            name: LISTENER.to_owned(),
            endpoint: endpoint(at),
        }]
    };
    let voter = |at| Voter {
        directory: Uuid::ZERO,
        listeners: listeners(at),
        kraft_versions: (0, 0),
    };
    RaftConfig {
        cluster_id: "c".to_owned(),
        replica: ReplicaKey {
            id: node_id(at),
            directory: Uuid([u8::try_from(at + 1).expect("a few nodes"); 16]),
        },
        listeners: listeners(at),
        voters: VoterSet::new((0..bounds.voters).map(|at| (node_id(at), voter(at)))),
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
