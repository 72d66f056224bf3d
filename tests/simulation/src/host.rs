//! A simulated host: a disk, clocks and an optional running process.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_protocol::control::VoterEndpoint;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::AnyRequest;
use kraft_bridge_protocol::{Epoch, NodeId, Offset, Uuid};
use kraft_bridge_raft::log::{DiskFault, Log, LogOutline, MemoryDisk};
use kraft_bridge_raft::node::{Node, NodeError, Outgoing};
use kraft_bridge_raft::quorum::{
    CallId, LeaderAndEpoch, Listener, RaftConfig, ReplicaKey, RequestId, RoleName, Voter, VoterSet,
};

use crate::clock::Clock;
use crate::controller::SimController;
use crate::release::Release;
use crate::replica::Replica;
use crate::scenario::Scenario;

/// The cluster id.
pub const CLUSTER_ID: &str = "simulated";
/// The name of each host's only listener.
pub const LISTENER: &str = "CONTROLLER";
/// The listener's port.
const PORT: u16 = 9093;

/// A host.
#[derive(Debug)]
pub struct Host {
    /// Index of the host.
    pub index: usize,
    /// The directory id of its disk.
    pub directory: Uuid,
    /// The Kafka release that the host emulates.
    pub release: Release,
    /// The host's clocks.
    pub clock: Clock,
    /// The host's disk.
    pub disk: MemoryDisk,
    /// Simulation time until which the host is paused.
    pub paused_until: Duration,
    /// Number of starts. Messages for an earlier incarnation are not delivered to a later one.
    pub incarnation: u32,
    /// The process, if it is running.
    pub process: Option<Process>,
    /// The durable state, as last reported by the process or recovered at startup.
    pub durable: DurableState,
    /// The durable state of wiped disks, which counted towards earlier commits.
    pub wiped: Vec<DurableState>,
    armed: Option<u64>,
}

/// The durable state of a disk.
#[derive(Clone, Debug)]
pub struct DurableState {
    /// The replica that owns the disk.
    pub key: ReplicaKey,
    /// The log. Records from `durable_end` on may be lost.
    pub log: LogOutline,
    /// Records below this offset are durable.
    pub durable_end: Offset,
}

/// A running process.
#[derive(Debug)]
pub struct Process {
    /// The node.
    pub node: Node,
    /// The replicated state machine.
    pub replica: Replica,
    /// Inbound requests that await a response.
    pub calls: BTreeMap<CallId, PendingCall>,
    /// Outbound requests that await a response.
    pub outstanding: BTreeMap<RequestId, OutstandingRequest>,
    /// Abandoned outbound requests, whose responses may still arrive.
    pub abandoned: BTreeMap<RequestId, OutstandingRequest>,
    /// The leader and epoch that the node last reported.
    pub known_leader: Option<LeaderAndEpoch>,
    /// Accepted appends that await the high watermark, as (append id, epoch, base offset, end offset).
    pub accepted: Vec<(u64, Epoch, Offset, Offset)>,
    /// The controller, while it is active.
    pub(crate) controller: Option<SimController>,
    /// Whether a snapshot is being written.
    pub is_snapshotting: bool,
    /// Whether a graceful shutdown is in progress.
    pub is_shutting_down: bool,
}

/// An inbound request that awaits a response.
#[derive(Clone, Debug)]
pub struct PendingCall {
    /// The request.
    pub request: AnyRequest,
    /// The requesting node, or `None` for an operator.
    pub peer: Option<Peer>,
}

/// The node that sent an inbound request.
#[derive(Clone, Copy, Debug)]
pub struct Peer {
    /// Index of the requesting host.
    pub from: usize,
    /// Incarnation of the requesting process.
    pub incarnation: u32,
    /// The requester's id for the request.
    pub id: RequestId,
    /// Version of the request.
    pub version: i16,
    /// The connection on which the request arrived.
    pub connection: u32,
}

/// An outbound request that awaits a response.
#[derive(Clone, Debug)]
pub struct OutstandingRequest {
    /// Index of the destination host.
    pub to: usize,
    /// The request.
    pub request: AnyRequest,
}

impl Process {
    /// Returns the outstanding requests to another host.
    pub fn requests_to(&self, to: usize) -> impl Iterator<Item = RequestId> {
        let requests = self.outstanding.iter();
        requests
            .filter(move |(_, requests)| requests.to == to)
            .map(|(id, _)| *id)
    }

    /// Returns the pending calls from another host.
    pub fn calls_from(&self, from: usize) -> impl Iterator<Item = CallId> {
        let calls = self.calls.iter();
        calls
            .filter(move |(_, pending)| pending.peer.is_some_and(|peer| peer.from == from))
            .map(|(call, _)| *call)
    }
}

impl Host {
    /// Creates a host with an empty disk.
    pub fn new(index: usize, release: Release) -> Host {
        let directory = directory(index, 0);
        Host {
            index,
            directory,
            release,
            clock: Clock::default(),
            disk: MemoryDisk::default(),
            paused_until: Duration::ZERO,
            incarnation: 0,
            process: None,
            durable: DurableState {
                key: ReplicaKey {
                    id: id(index),
                    directory,
                },
                log: LogOutline::default(),
                durable_end: Offset(0),
            },
            wiped: Vec::new(),
            armed: None,
        }
    }

    /// Returns the node's id and directory id.
    pub fn key(&self) -> ReplicaKey {
        ReplicaKey {
            id: id(self.index),
            directory: self.directory,
        }
    }

    /// Returns the node, if it is running.
    pub fn node(&self) -> Option<&Node> {
        Some(&self.process.as_ref()?.node)
    }

    /// Returns the controller, if it is active.
    pub(crate) fn controller(&self) -> Option<&SimController> {
        self.process.as_ref()?.controller.as_ref()
    }

    /// Returns true if the node considers itself the leader.
    pub fn is_leader(&self) -> bool {
        self.node()
            .is_some_and(|node| node.raft().role() == RoleName::Leader)
    }

    /// Starts a process on the current disk. The host must not be running.
    ///
    /// # Errors
    ///
    /// Returns [`NodeError`] if the node fails to start.
    pub fn start(
        &mut self,
        scenario: &Scenario,
        sim_time: Duration,
        seed: u64,
    ) -> Result<Vec<Outgoing>, NodeError> {
        self.incarnation += 1;
        let config = self.config(scenario, seed);
        let now = self.clock.now(sim_time);
        let log = Log::open(Arc::new(self.disk.clone()), scenario.log)?;
        let (node, outgoing) = Node::start(config, log, now)?;
        self.process = Some(Process {
            node,
            replica: Replica::default(),
            calls: BTreeMap::new(),
            outstanding: BTreeMap::new(),
            abandoned: BTreeMap::new(),
            known_leader: None,
            accepted: Vec::new(),
            controller: None,
            is_snapshotting: false,
            is_shutting_down: false,
        });
        Ok(outgoing)
    }

    fn config(&self, scenario: &Scenario, seed: u64) -> RaftConfig {
        let hosts = 0..scenario.releases.len();
        RaftConfig {
            cluster_id: CLUSTER_ID.to_owned(),
            replica: self.key(),
            listeners: listeners(self.index),
            voters: if scenario.is_dynamic {
                VoterSet::default()
            } else {
                VoterSet::new((0..scenario.voters).map(|index| (id(index), voter(index, Uuid::ZERO))))
            },
            bootstrap_servers: if scenario.is_dynamic || scenario.upgrades {
                hosts.map(endpoint).collect()
            } else {
                Vec::new()
            },
            timeouts: scenario.timeouts,
            fetch_bytes_max: scenario.fetch_bytes_max,
            snapshot_bytes_max: scenario.snapshot_bytes_max,
            uncommitted_bytes_max: scenario.uncommitted_bytes_max,
            auto_join: scenario.auto_join,
            first_epoch: Epoch(0),
            seed,
        }
    }

    /// Records the node's current durable state.
    pub fn record_durable_state(&mut self) {
        let key = self.key();
        if let Some(process) = &self.process {
            let raft = process.node.raft();
            self.durable = DurableState {
                key,
                log: raft.log().clone(),
                durable_end: raft.durable_end(),
            };
        }
    }

    /// Schedules a disk fault after `steps` more operations, unless the disk has already failed.
    pub fn arm(&mut self, steps: u64, fault: DiskFault) {
        if self.has_failed() {
            return;
        }
        let step = self.disk.steps() + steps;
        self.disk.fail_at(step, fault);
        self.armed = Some(step);
    }

    /// Clears any disk fault.
    pub fn disarm(&mut self) {
        self.disk.fail_at(u64::MAX, DiskFault::Full);
        self.armed = None;
    }

    /// Returns true if the disk has failed, in which case the node is allowed to stop.
    pub fn has_failed(&self) -> bool {
        self.armed.is_some_and(|step| self.disk.steps() > step)
    }

    /// Replaces the disk with an empty one that has a new directory id.
    pub fn wipe(&mut self) {
        self.record_durable_state();
        self.wiped.push(self.durable.clone());
        self.disk = MemoryDisk::default();
        self.armed = None;
        self.directory = directory(self.index, self.wiped.len());
        self.durable = DurableState {
            key: self.key(),
            log: LogOutline::default(),
            durable_end: Offset(0),
        };
    }

    /// Returns the simulation time of the next node or controller timer.
    pub fn next_deadline(&self) -> Option<Duration> {
        let process = self.process.as_ref()?;
        let controller = process.controller.as_ref().map(SimController::deadline);
        let deadline = process
            .node
            .raft()
            .deadline()
            .into_iter()
            .chain(controller)
            .min()?;
        Some(self.clock.to_sim_time(deadline).max(self.paused_until))
    }
}

/// Returns the node id of a host.
pub fn id(index: usize) -> NodeId {
    NodeId(i32::try_from(index + 1).expect("there are few hosts"))
}

fn directory(index: usize, wiped: usize) -> Uuid {
    let [index, wiped] =
        [index + 1, wiped + 1].map(|number| u8::try_from(number).expect("the number is small"));
    let mut bytes = [0x40; 16];
    (bytes[0], bytes[15]) = (index, wiped);
    Uuid(bytes)
}

/// Returns a host's endpoint.
pub fn endpoint(index: usize) -> Endpoint {
    Endpoint {
        host: format!("host{index}"),
        port: PORT,
    }
}

/// Returns the index of the host at an endpoint.
pub fn host_at(endpoint: &Endpoint) -> usize {
    let index = endpoint
        .host
        .strip_prefix("host")
        .and_then(|index| index.parse().ok());
    index.expect("nodes only know simulated hosts")
}

fn listeners(index: usize) -> Vec<Listener> {
    vec![Listener {
        name: LISTENER.to_owned(),
        endpoint: endpoint(index),
    }]
}

/// Returns a host's listeners in their wire representation.
pub fn endpoints(index: usize) -> Vec<VoterEndpoint> {
    let named = listeners(index).into_iter().map(|listener| VoterEndpoint {
        name: listener.name,
        host: listener.endpoint.host,
        port: listener.endpoint.port,
        ..Default::default()
    });
    named.collect()
}

/// Returns a host's voter entry.
pub fn voter(index: usize, directory: Uuid) -> Voter {
    Voter {
        directory,
        listeners: listeners(index),
        kraft_versions: match directory {
            Uuid::ZERO => (0, 0),
            _ => (0, 1),
        },
    }
}
