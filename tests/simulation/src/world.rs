//! The simulation world: hosts, a network, a workload and a single event queue.
//!
//! ```text
//!  queue ─▶ event ─▶ a node steps ─▶ invariants ─▶ its outgoing ─▶ queue
//!    ▲                                                  │
//!    └── faults, workload                               └─▶ ledger: committed, acknowledged
//! ```
//!
//! Virtual time jumps to the next event. Simultaneous events run in the order in which they were queued.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use kraft_bridge_controller::ControllerConfig;
use kraft_bridge_raft::log::{Flush, FlushResult};
use kraft_bridge_raft::node::Outgoing;
use kraft_bridge_raft::quorum::{CallId, Input, RequestFailure, RequestId, VoterSet};

use crate::cluster::{Cluster, ClusterEvent};
use crate::faults::{Fault, Repair};
use crate::history::History;
use crate::host::{DurableState, Host, host_at, voter};
use crate::invariants::{CheckContext, Invariants, Observation, Violation};
use crate::ledger::Ledger;
use crate::network::Network;
use crate::random::Random;
use crate::replica;
use crate::scenario::Scenario;
use crate::snapshots::PendingSnapshot;

/// Maximum number of steps without time advancing before a busy loop is reported.
const STEPS_IN_PLACE_MAX: u32 = 10_000;

/// A scheduled event.
#[derive(Debug)]
pub enum Event {
    /// A request arrives.
    Request(InFlightFrame),
    /// A response arrives.
    Response(InFlightFrame),
    /// A host detects that one of its requests failed.
    RequestFailed {
        /// Index of the requesting host.
        index: usize,
        /// The process incarnation.
        incarnation: u32,
        /// The request id.
        id: RequestId,
        /// The cause of the failure.
        reason: RequestFailure,
    },
    /// A host detects that its connection to another host broke.
    ConnectionLost {
        /// Index of the host.
        index: usize,
        /// The process incarnation.
        incarnation: u32,
        /// Index of the other host.
        to: usize,
    },
    /// A host detects that the client of a pending call disconnected.
    CallCancelled {
        /// Index of the host.
        index: usize,
        /// The process incarnation.
        incarnation: u32,
        /// The call.
        call: CallId,
    },
    /// A flush completes.
    Flush {
        /// Index of the host.
        index: usize,
        /// The process incarnation.
        incarnation: u32,
        /// The flush.
        flush: PendingFlush,
    },
    /// A host starts a snapshot if it needs one.
    Snapshot(usize),
    /// A snapshot write completes.
    SnapshotWritten(PendingSnapshot),
    /// The workload appends.
    Append,
    /// An operator changes the voters.
    Operate,
    /// A broker or client event.
    Cluster(ClusterEvent),
    /// A fault is injected.
    Fault(Fault),
    /// A fault is repaired.
    Repair(Repair),
}

/// A request or response frame in flight.
#[derive(Clone, Debug)]
pub struct InFlightFrame {
    /// Index of the requesting host.
    pub requester: usize,
    /// Incarnation of the requesting process.
    pub incarnation: u32,
    /// The requester's id for the request.
    pub id: RequestId,
    /// Index of the responding host.
    pub server: usize,
    /// Version of the request and response.
    pub version: i16,
    /// The connection that carries the frame.
    pub connection: u32,
    /// The encoded frame.
    pub frame: Bytes,
}

/// A flush that is waiting for the disk.
#[derive(Debug)]
pub enum PendingFlush {
    /// The flush has not been performed yet.
    NotStarted(Flush),
    /// The flush has been performed but not reported yet.
    Unreported(FlushResult),
}

/// Event counters for a run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Statistics {
    /// Leaders elected.
    pub elections: u64,
    /// Processes terminated.
    pub crashes: u64,
    /// Logs replaced by a snapshot.
    pub resets: u64,
    /// Log truncations.
    pub truncations: u64,
    /// Appends that were acknowledged.
    pub acknowledged: u64,
    /// Voter sets that were committed.
    pub voter_changes: u64,
    /// Metadata records that were committed.
    pub metadata_records: u64,
    /// Records acknowledged to producers.
    pub produced: u64,
    /// ZooKeeper write requests that migrating controllers applied.
    pub zk_writes: u64,
}

/// The complete state of a simulation.
#[derive(Debug)]
pub struct World {
    /// The scenario parameters.
    pub scenario: Scenario,
    /// The source of all randomness.
    pub random: Random,
    /// The current simulation time.
    pub time: Duration,
    /// The hosts, with the initial voters first.
    pub hosts: Vec<Host>,
    /// The network between the hosts.
    pub network: Network,
    /// The committed records.
    pub ledger: Ledger,
    /// The invariant checkers.
    pub invariants: Invariants,
    /// The event history.
    pub history: History,
    /// Event counters.
    pub statistics: Statistics,
    /// The controller configuration, or `None` if the quorum replicates a key-value store.
    pub controller_config: Option<ControllerConfig>,
    /// Brokers and clients, if there are any.
    pub cluster: Option<Cluster>,
    /// Whether the fault injection phase is over.
    pub is_healed: bool,
    queue: BTreeMap<(Duration, u64), Event>,
    queued: u64,
    calls: u64,
    pub(crate) appends: u64,
    steps_in_place: u32,
}

impl World {
    /// Creates the world for a seed, without starting it.
    pub fn from_seed(has_brokers: bool, seed: u64, trace: bool) -> World {
        let mut random = Random::new(seed);
        let scenario = if !has_brokers {
            Scenario::generate(&mut random)
        } else {
            Scenario::generate_for_brokers(&mut random)
        };
        let cluster = has_brokers.then(|| Cluster::new(&mut random));
        let controller_config = cluster.as_ref().map(Cluster::controller_config);
        let mut world = World::new(scenario, controller_config, random, trace);
        world.cluster = cluster;
        world
            .history
            .record(Duration::ZERO, &seed, || format!("seed {seed}"));
        world
    }

    /// Creates a quorum without brokers or clients, and without starting it.
    pub fn new(
        scenario: Scenario,
        controller_config: Option<ControllerConfig>,
        random: Random,
        trace: bool,
    ) -> World {
        let hosts = hosts(&scenario);
        World {
            network: Network::new(scenario.network, hosts.len()),
            scenario,
            random,
            time: Duration::ZERO,
            hosts,
            ledger: Ledger::default(),
            invariants: Invariants::default(),
            history: History::new(trace),
            statistics: Statistics::default(),
            controller_config,
            cluster: None,
            is_healed: false,
            queue: BTreeMap::new(),
            queued: 0,
            calls: 0,
            appends: 0,
            steps_in_place: 0,
        }
    }

    /// Formats and starts all hosts, and schedules the workload and faults.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub fn begin(&mut self) -> Result<(), Violation> {
        let text = format!("{:?}", self.scenario);
        self.history.record(self.time, "scenario", || text);
        if self.scenario.is_dynamic {
            let hosts = &self.hosts[..self.scenario.voters];
            let voters = VoterSet::new(
                hosts
                    .iter()
                    .map(|host| (host.key().id, voter(host.index, host.directory))),
            );
            hosts.iter().for_each(|host| replica::format(&host.disk, &voters));
        }
        for index in 0..self.hosts.len() {
            self.start(index)?;
            let delay = self.random.millis(0, self.scenario.snapshot_millis);
            self.schedule(delay, Event::Snapshot(index));
        }
        match self.controller_config {
            None => self.schedule(Duration::ZERO, Event::Append),
            Some(_) => self.begin_cluster(),
        }
        self.schedule(
            Duration::from_millis(self.scenario.operate_millis),
            Event::Operate,
        );
        self.schedule_fault();
        Ok(())
    }

    /// Stops all hosts and starts a new quorum on empty disks.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub fn recreate_quorum(&mut self) -> Result<(), Violation> {
        self.queue.clear();
        self.hosts = hosts(&self.scenario);
        self.network = Network::new(self.network.quality, self.hosts.len());
        (self.ledger, self.invariants) = Default::default();
        self.begin()
    }

    /// Schedules an event after a delay.
    pub fn schedule(&mut self, delay: Duration, event: Event) {
        self.queued += 1;
        self.queue.insert((self.time + delay, self.queued), event);
    }

    /// Runs the simulation until time `end`.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub fn run_until(&mut self, end: Duration) -> Result<(), Violation> {
        while self.run_next(end)? {}
        Ok(())
    }

    /// Runs the next event and returns true if it is due by `end`. Otherwise advances the time to `end`.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub fn run_next(&mut self, end: Duration) -> Result<bool, Violation> {
        let queued = self.queue.first_key_value().map(|((time, _), _)| *time);
        let deadlines = self
            .hosts
            .iter()
            .filter_map(|host| Some((host.next_deadline()?, host.index)));
        let timer = deadlines.min();
        let timer = timer.filter(|(time, _)| queued.is_none_or(|queued| *time < queued));
        let next = timer.map(|(time, _)| time).or(queued);
        let Some(next) = next.filter(|next| *next <= end) else {
            self.time = end;
            return Ok(false);
        };
        self.advance_time(next)?;
        match timer {
            Some((_, index)) => {
                self.record(index, "tick", || "timer fires".to_owned());
                self.step(index, Input::Tick)?;
                self.tick_controller(index)?;
            }
            None => {
                let (_, event) = self.queue.pop_first().expect("the queue is not empty");
                self.handle_event(event)?;
            }
        }
        Ok(true)
    }

    fn advance_time(&mut self, next: Duration) -> Result<(), Violation> {
        if next > self.time {
            self.time = next;
            self.steps_in_place = 0;
        }
        self.steps_in_place += 1;
        if self.steps_in_place > STEPS_IN_PLACE_MAX {
            let problem = format!(
                "timers and messages loop at {:?} without time advancing",
                self.time
            );
            return Err(Violation::new("busy loop", problem));
        }
        Ok(())
    }

    fn handle_event(&mut self, event: Event) -> Result<(), Violation> {
        if let Some(index) = event.host()
            && self.hosts[index].paused_until > self.time
        {
            let delay = self.hosts[index].paused_until - self.time;
            self.schedule(delay, event);
            return Ok(());
        }
        match event {
            Event::Request(message) => self.deliver_request(&message),
            Event::Response(message) => self.deliver_response(&message),
            Event::RequestFailed {
                index,
                incarnation,
                id,
                reason,
            } => self.deliver_request_failure(index, incarnation, id, reason),
            Event::ConnectionLost {
                index,
                incarnation,
                to,
            } => self.deliver_connection_lost(index, incarnation, to),
            Event::CallCancelled {
                index,
                incarnation,
                call,
            } => self.deliver_call_cancelled(index, incarnation, call),
            Event::Flush {
                index,
                incarnation,
                flush,
            } => self.finish_flush(index, incarnation, flush),
            Event::Snapshot(index) => self.begin_snapshot(index),
            Event::SnapshotWritten(pending) => self.finish_snapshot(pending),
            Event::Append => self.append(),
            Event::Operate => self.operate(),
            Event::Cluster(cluster_event) => self.handle_cluster_event(cluster_event),
            Event::Fault(fault) => self.inject_fault(fault),
            Event::Repair(repair) => self.repair(repair),
        }
    }

    /// Passes an input to a node, if it is running.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub fn step(&mut self, index: usize, input: Input) -> Result<(), Violation> {
        let host = &mut self.hosts[index];
        let now = host.clock.now(self.time);
        let Some(process) = &mut host.process else {
            return Ok(());
        };
        match process.node.step(now, input) {
            Ok(outgoing) => self.process_outgoing(index, outgoing),
            Err(error) => self.fail(index, &error),
        }
    }

    /// Checks a node after a step and executes its outputs.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub fn process_outgoing(&mut self, index: usize, outgoing: Vec<Outgoing>) -> Result<(), Violation> {
        let end = self.hosts[index].durable.log.end;
        self.hosts[index].record_durable_state();
        self.statistics.truncations += u64::from(self.hosts[index].durable.log.end < end);
        self.observe(index, &Observation::Stepped)?;
        for output in outgoing {
            match output {
                Outgoing::Flush(flush) => self.begin_flush(index, flush),
                Outgoing::Send { id, to, request } => self.send(index, id, host_at(&to), request)?,
                Outgoing::Cancel(id) => {
                    if let Some(process) = &mut self.hosts[index].process
                        && let Some(pending) = process.outstanding.remove(&id)
                    {
                        process.abandoned.insert(id, pending);
                    }
                }
                Outgoing::Respond { call, response } => self.respond(index, call, &response)?,
                Outgoing::HighWatermark(end) => self.publish(index, end)?,
                Outgoing::LeaderChanged(leader) => self.on_leader_change(index, leader),
                Outgoing::Reset(id) => self.reset(index, id)?,
                Outgoing::KRaftVersionUpgraded { outcome, .. } => {
                    self.record(index, "upgraded", || {
                        format!("upgrades kraft.version: {outcome:?}")
                    });
                }
                Outgoing::Appended { id, outcome } => self.on_append_result(index, id, outcome),
            }
        }
        self.update_controller(index)?;
        self.close_if_done(index)
    }

    /// Checks an observation against the invariants.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub fn observe(&mut self, index: usize, event: &Observation<'_>) -> Result<(), Violation> {
        let context = CheckContext {
            hosts: &self.hosts,
            index,
            ledger: &self.ledger,
            timeouts: self.scenario.timeouts,
            time: self.time,
        };
        self.invariants.observe(&context, event)
    }

    /// Records an event at a host in the history.
    pub fn record(&mut self, index: usize, key: &str, text: impl FnOnce() -> String) {
        let host = &self.hosts[index];
        let raft = host.node().map(kraft_bridge_raft::node::Node::raft);
        let state = raft.map(|raft| {
            (
                raft.role(),
                raft.epoch(),
                raft.log().end,
                raft.durable_end(),
                raft.high_watermark(),
            )
        });
        self.history.record(self.time, &(index, key, state), || {
            let state = state.map_or(
                "down".to_owned(),
                |(role, epoch, end, durable, high_watermark)| {
                    format!("{role:?} of {epoch}, {high_watermark}/{durable}/{end}")
                },
            );
            format!("host{index} [{state}] {}", text())
        });
    }

    /// Returns a new call id.
    pub fn next_call(&mut self) -> CallId {
        self.calls += 1;
        CallId(self.calls)
    }

    /// Returns a new append id.
    pub fn next_append(&mut self) -> u64 {
        self.appends += 1;
        self.appends
    }

    /// Returns the durable state of each host, including those that are down.
    pub fn durable_states(&self) -> impl Iterator<Item = &DurableState> {
        self.hosts.iter().map(|host| &host.durable)
    }
}

fn hosts(scenario: &Scenario) -> Vec<Host> {
    let releases = scenario.releases.iter().enumerate();
    releases
        .map(|(index, release)| Host::new(index, *release))
        .collect()
}

impl Event {
    /// Returns the host that handles the event. The event is delayed while that host is paused.
    fn host(&self) -> Option<usize> {
        match self {
            Event::Request(message) => Some(message.server),
            Event::Response(message) => Some(message.requester),
            Event::RequestFailed { index, .. }
            | Event::ConnectionLost { index, .. }
            | Event::CallCancelled { index, .. }
            | Event::Flush { index, .. }
            | Event::Snapshot(index) => Some(*index),
            Event::SnapshotWritten(pending) => Some(pending.index),
            Event::Cluster(cluster_event) => cluster_event.host(),
            Event::Append | Event::Operate | Event::Fault(_) | Event::Repair(_) => None,
        }
    }
}
