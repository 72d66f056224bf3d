//! All participants of a migration, on one virtual clock.
//!
//! ```text
//!      ┌─ control requests ─▶ brokers in ZooKeeper mode
//!  DriverTask ──── requests ─▶ Ensemble ◀─ operators, the ZooKeeper-mode controller
//!    ▲   │ copy                                        │ each applied write
//!    │   ▼                                             ▼
//!    │  quorum: controller, raft, disks ─ commits ─▶ Log ─▶ invariants
//!    └──────── the prefix that its process replayed ───┘
//! ```

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use kraft_bridge_migration::zk::{MultiOp, MultiOutcome};
use kraft_bridge_protocol::NodeId;

use super::brokers::Broker;
use super::cluster::{self, ClusterSize, broker};
use super::control_requests::InFlightBatch;
use super::driver_host::DriverTask;
use super::ensemble::{DelayedWrites, Ensemble, ProcessedWrite, RequestOutcome, WriterId};
use super::fault_schedule::FaultSchedule;
use super::invariants::Invariants;
use super::log::Log;
use super::quorum::controller_config;
use super::workload::{WorkloadAction, WorkloadPlan};
use crate::invariants::Violation;
use crate::lifecycle::Termination;
use crate::random::Random;
use crate::scenario::Scenario;
use crate::world::World as Quorum;

/// An upper bound on the number of events in a migration.
const STEPS_MAX: u64 = 200_000;

/// A scheduled event.
pub(super) enum Event {
    /// The next request of a connection arrives.
    Request(u64, WriterId),
    /// Writes from a broken connection arrive.
    DelayedWrites(DelayedWrites),
    /// A driver is polled.
    Wake(usize),
    /// A driver is notified of new commits and leadership changes.
    Notify(usize),
    /// A broker sends a heartbeat or registration.
    Heartbeat(usize),
    /// A batch of control requests advances by one request.
    ControlRequest(Box<InFlightBatch>),
    /// A workload action.
    Workload(WorkloadAction),
}

/// The complete state of a migration simulation.
pub(super) struct World {
    /// The quorum, which also owns the clock and the history.
    pub(super) quorum: Quorum,
    pub(super) queue: BTreeMap<(Duration, u64), Event>,
    scheduled: u64,
    steps: u64,
    pub(super) random: Random,
    pub(super) faults: FaultSchedule,
    pub(super) ensemble: Rc<RefCell<Ensemble>>,
    pub(super) log: Log,
    /// The driver of each host; `None` while the host is down.
    pub(super) nodes: Vec<Option<DriverTask>>,
    pub(super) brokers: Vec<Broker>,
    pub(super) invariants: Invariants,
    pub(super) plan: Option<WorkloadPlan>,
}

impl World {
    /// Creates a ZooKeeper-mode cluster and a quorum that has not been started.
    pub(super) fn new(
        size: ClusterSize,
        scenario: Scenario,
        mut random: Random,
        faults: FaultSchedule,
        trace: bool,
    ) -> World {
        let tree = cluster::znodes(size, &mut random);
        let quorum = Quorum::new(
            scenario,
            Some(controller_config()),
            Random::new(random.number()),
            trace,
        );
        let mut world = World {
            nodes: quorum.hosts.iter().map(|_| None).collect(),
            quorum,
            queue: BTreeMap::new(),
            scheduled: 0,
            steps: 0,
            random,
            faults,
            ensemble: Rc::new(RefCell::new(Ensemble::new(tree))),
            log: Log::default(),
            brokers: (0..size.brokers)
                .map(|index| Broker::new(broker(index)))
                .collect(),
            invariants: Invariants::default(),
            plan: None,
        };
        for index in 0..world.brokers.len() {
            world.schedule(Duration::ZERO, Event::Heartbeat(index));
        }
        world
    }

    pub(super) fn time(&self) -> Duration {
        self.quorum.time
    }

    /// Schedules an event after a delay.
    pub(super) fn schedule(&mut self, delay: Duration, event: Event) {
        self.scheduled += 1;
        self.queue.insert((self.time() + delay, self.scheduled), event);
    }

    pub(super) fn schedule_soon(&mut self, event: Event) {
        let delay = self.faults.delay(&mut self.random);
        self.schedule(delay, event);
    }

    pub(super) fn record(&mut self, label: &'static str, text: impl FnOnce() -> String) {
        let time = self.time();
        self.quorum
            .history
            .record(time, label, || format!("{label}: {}", text()));
    }

    /// Runs the simulation for a duration. Quorum events run before simultaneous migration events.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub(super) fn run_for(&mut self, duration: Duration) -> Result<(), Violation> {
        let end = self.time() + duration;
        loop {
            self.follow_quorum()?;
            let next = self.queue.first_key_value().map(|((time, _), _)| *time);
            let next = next.filter(|next| *next <= end);
            if self.quorum.run_next(next.unwrap_or(end))? {
                continue;
            }
            match next.and_then(|_| self.queue.pop_first()) {
                Some((_, event)) => self.handle_event(event)?,
                None => return Ok(()),
            }
        }
    }

    fn handle_event(&mut self, event: Event) -> Result<(), Violation> {
        self.steps += 1;
        if self.steps > STEPS_MAX {
            let problem = format!("the migration did not finish within {STEPS_MAX} steps");
            return Err(Violation::new("no livelock", problem));
        }
        match event {
            Event::Request(connection, writer) => self.serve(connection, writer),
            Event::DelayedWrites(delayed) => self.apply_delayed_write(delayed),
            Event::Wake(index) => self.poll(index),
            Event::Notify(index) => self.notify_driver(index),
            Event::Heartbeat(index) => self.send_heartbeat(index),
            Event::ControlRequest(in_flight) => self.deliver_control_request(in_flight),
            Event::Workload(action) => self.perform(action),
        }
    }

    fn serve(&mut self, connection: u64, writer: WriterId) -> Result<(), Violation> {
        let Some(is_write) = self.ensemble.borrow().is_next_a_write(connection) else {
            return Ok(());
        };
        let (outcome, crashes) = self
            .faults
            .zk_request_outcome(is_write, self.time(), &mut self.random);
        if outcome != RequestOutcome::Delivered {
            self.record("connection breaks", || format!("{writer:?}, {outcome:?}"));
        }
        let processed = self.ensemble.borrow_mut().serve(connection, outcome);
        if let Some(processed) = processed {
            self.check(&processed)?;
        }
        let index = self.index(writer.node);
        if crashes {
            self.quorum.terminate(index, Termination::PowerCut);
        }
        self.schedule_delayed_writes();
        self.poll(index)
    }

    /// Schedules or drops the writes from broken connections.
    pub(super) fn schedule_delayed_writes(&mut self) {
        let delayed = std::mem::take(&mut self.ensemble.borrow_mut().delayed);
        for delayed in delayed {
            if let Some(delay) = self.faults.late_delay(&mut self.random) {
                self.schedule(delay, Event::DelayedWrites(delayed));
            }
        }
    }

    fn apply_delayed_write(&mut self, mut delayed: DelayedWrites) -> Result<(), Violation> {
        let Some(writes) = delayed.requests.pop_front() else {
            return Ok(());
        };
        let outcome = self.ensemble.borrow_mut().write(&writes);
        self.record("a late request arrives", String::new);
        let writer = delayed.writer;
        self.check(&ProcessedWrite {
            writer,
            writes,
            outcome,
        })?;
        self.schedule(Duration::from_micros(1), Event::DelayedWrites(delayed));
        Ok(())
    }

    fn check(&mut self, processed: &ProcessedWrite) -> Result<(), Violation> {
        let ProcessedWrite {
            writer,
            writes,
            outcome,
        } = processed;
        self.record("a controller writes", || {
            let descriptions: Vec<String> = writes.iter().map(describe_write).collect();
            format!("{writer:?}: {outcome:?}: {}", descriptions.join("; "))
        });
        if *outcome != MultiOutcome::Applied {
            return Ok(());
        }
        self.quorum.statistics.zk_writes += 1;
        let ensemble = self.ensemble.borrow();
        self.invariants
            .check_write(*writer, writes, &ensemble.tree, &self.log)
    }

    /// Applies an unfenced external write. It has no effect if it conflicts with the tree.
    pub(super) fn write_externally(&mut self, writes: &[MultiOp<'_>]) {
        let outcome = self.ensemble.borrow_mut().write(writes);
        self.record("external write", || format!("{writes:?}: {outcome:?}"));
    }

    fn index(&self, node: NodeId) -> usize {
        let found = self.quorum.hosts.iter().position(|host| host.key().id == node);
        found.expect("the node is a simulated host")
    }

    /// Polls a driver unless its process is paused, and handles its commands and requests.
    pub(super) fn poll(&mut self, index: usize) -> Result<(), Violation> {
        let (host, time) = (&self.quorum.hosts[index], self.time());
        let Some(node) = self.nodes[index].as_mut().filter(|_| host.process.is_some()) else {
            return Ok(());
        };
        if host.paused_until > time {
            self.schedule(host.paused_until - time, Event::Wake(index));
            return Ok(());
        }
        let alarm = node.poll(&host.clock, time);
        let command = node.shared.borrow_mut().command.take();
        if let Some(alarm) = alarm {
            self.schedule(alarm.saturating_sub(time), Event::Wake(index));
        }
        if let Some((epoch, command, result)) = command {
            self.execute_command(index, epoch, command, result)?;
            self.schedule(Duration::from_micros(1), Event::Wake(index));
        }
        self.send_control_requests(index);
        let unscheduled = std::mem::take(&mut self.ensemble.borrow_mut().unscheduled);
        for (connection, writer) in unscheduled {
            self.schedule_soon(Event::Request(connection, writer));
        }
        Ok(())
    }
}

/// Describes a write for the trace.
fn describe_write(write: &MultiOp<'_>) -> String {
    match write {
        MultiOp::Check(path, version) => format!("{path} is at version {version}"),
        MultiOp::Replace(path, _, data) => format!("{path}={}", String::from_utf8_lossy(data)),
        MultiOp::Planned(operation) => operation.to_string(),
    }
}
