//! The simulated host of the production migration driver: a clock, a log replica and a ZooKeeper client.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_migration::capture::CaptureError;
use kraft_bridge_migration::diff::Scope;
use kraft_bridge_migration::online::control_requests::{ClaimedImage, LegacyBrokers, ProbeError};
use kraft_bridge_migration::online::driver::{
    ControllerCommand, DriverConfig, MigrationDriver, MigrationHost, MigrationProgress, MigrationStepError,
    Overrides,
};
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, OffsetAndEpoch};

use super::brokers::LISTENER;
use super::client::{Client, Watcher};
use super::ensemble::{Ensemble, WriterId};
use super::log::{Log, Replica};
use super::slot::Slot;
use crate::clock::Clock;
use crate::host::{self, CLUSTER_ID};
use crate::random::Random;

/// Minimum time between two driver steps.
const STEP_INTERVAL_MIN: Duration = Duration::from_micros(1);
/// Maximum time to wait for brokers to acknowledge their control requests before they elect their own
/// controller.
const ACK_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of a controller command: the end offset of its records, once they are committed.
pub(super) type CommandResult = Slot<Result<Offset, MigrationStepError>>;

/// A process's Raft status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct NodeStatus {
    /// The epoch in which the node is the leader, once all earlier epochs are replayed.
    pub(super) leader_epoch: Option<Epoch>,
    pub(super) replayed: Offset,
}

/// The state shared between a driver and the simulation.
pub(super) struct SharedState {
    replica: Replica,
    /// See [`NodeStatus::leader_epoch`].
    leader_epoch: Option<Epoch>,
    now: Now,
    random: Random,
    voters: Vec<NodeId>,
    /// The epoch in which the driver considers itself the leader.
    driver_epoch: Option<Epoch>,
    pub(super) progress: MigrationProgress,
    /// The driver's next deadline on its host's clock. A commit or leader change wakes it earlier.
    deadline: Option<Duration>,
    pub(super) command: Option<(Epoch, ControllerCommand, CommandResult)>,
    /// The control request state of the ZooKeeper-mode brokers.
    pub(super) brokers: LegacyBrokers,
}

impl SharedState {
    pub(super) fn update(&mut self, status: NodeStatus, log: &Log) {
        self.leader_epoch = status.leader_epoch;
        self.replica.replay_to(log, status.replayed);
    }

    fn position(&self) -> (Option<OffsetAndEpoch>, Option<Epoch>) {
        (self.replica.end(), self.leader_epoch)
    }
}

/// The driver's environment.
pub(super) struct SimHost {
    config: DriverConfig,
    ensemble: Rc<RefCell<Ensemble>>,
    shared: Rc<RefCell<SharedState>>,
}

impl SimHost {
    fn writer_id(&self) -> WriterId {
        WriterId {
            node: self.config.node_id,
            epoch: self.shared.borrow().driver_epoch.unwrap_or(Epoch(0)),
        }
    }
}

impl MigrationHost for SimHost {
    type Watcher = Watcher;
    type Ensemble = Client;

    fn config(&self) -> &DriverConfig {
        &self.config
    }

    async fn open_watcher(&self) -> Result<Watcher, CaptureError> {
        let client = Client::open(Rc::clone(&self.ensemble), self.writer_id()).await?;
        Ok(Watcher::new(client))
    }

    async fn connect(&self) -> Result<Client, CaptureError> {
        Client::open(Rc::clone(&self.ensemble), self.writer_id()).await
    }

    fn with_image<T>(&self, read: impl FnOnce(&MetadataImage, OffsetAndEpoch) -> T) -> Option<T> {
        let shared = self.shared.borrow();
        shared.replica.last().map(|last| read(&last.image, last.end))
    }

    async fn image_at(
        &self,
        then: OffsetAndEpoch,
        _: (&MetadataImage, OffsetAndEpoch),
    ) -> Option<MetadataImage> {
        self.shared.borrow().replica.image_at(then).cloned()
    }

    fn committed(&self, touched: &mut BTreeSet<Scope>) -> Option<(MetadataImage, OffsetAndEpoch)> {
        let mut shared = self.shared.borrow_mut();
        let replica = &mut shared.replica;
        touched.append(replica.touched.get_or_insert_default());
        replica.last().map(|last| (last.image.clone(), last.end))
    }

    async fn wait_for_commit(&self, known: Option<OffsetAndEpoch>) {
        poll_fn(|_| {
            let shared = self.shared.borrow();
            if shared.replica.end() > known || shared.leader_epoch.is_none() {
                Poll::Ready(())
            } else {
                Poll::Pending
            }
        })
        .await;
    }

    fn stop_tracking(&self) {
        self.shared.borrow_mut().replica.touched = None;
    }

    async fn execute(&self, epoch: Epoch, order: ControllerCommand) -> Result<(), MigrationStepError> {
        let slot = Slot::empty();
        self.shared.borrow_mut().command = Some((epoch, order, slot.clone()));
        let committed = slot.filled().await?;
        poll_fn(|_| {
            let shared = self.shared.borrow();
            let is_replayed = shared.replica.end().is_some_and(|end| end.offset >= committed);
            if is_replayed || shared.leader_epoch.is_none() {
                Poll::Ready(())
            } else {
                Poll::Pending
            }
        })
        .await;
        Ok(())
    }

    async fn wait_for_acks(&self, end: OffsetAndEpoch) {
        let is_known = |(_, offset): (NodeId, Option<Offset>)| offset >= Some(end.offset);
        wait(&self.shared, ACK_TIMEOUT, |shared| {
            shared.brokers.acknowledged().all(is_known)
        })
        .await;
    }

    async fn voters(&self) -> Vec<NodeId> {
        self.shared.borrow().voters.clone()
    }

    fn now(&self) -> Now {
        self.shared.borrow().now
    }

    fn entropy(&self) -> io::Result<[u8; 32]> {
        let mut shared = self.shared.borrow_mut();
        let mut entropy = [0; 32];
        for part in entropy.chunks_exact_mut(8) {
            part.copy_from_slice(&shared.random.number().to_le_bytes());
        }
        Ok(entropy)
    }

    async fn probe_brokers(&self) -> Result<(), ProbeError> {
        Ok(())
    }

    fn propagate(&self, now: ClaimedImage) {
        self.shared.borrow_mut().brokers.publish(now);
    }

    fn stop_propagating(&self) {
        self.shared.borrow_mut().brokers.stop();
    }
}

/// The driver of a running process.
pub(super) struct DriverTask {
    /// The process incarnation.
    pub(super) incarnation: u32,
    pub(super) shared: Rc<RefCell<SharedState>>,
    /// The last status that was sent to the driver, which may not have received it yet.
    pub(super) last_status: Option<NodeStatus>,
    /// The simulation time of the scheduled wakeup.
    alarm: Option<Duration>,
    future: Pin<Box<dyn Future<Output = ()>>>,
}

impl DriverTask {
    /// Starts a driver with an empty replica, in a quorum with the given number of voters.
    pub(super) fn start(
        host: &host::Host,
        voters: usize,
        ensemble: &Rc<RefCell<Ensemble>>,
        random: Random,
    ) -> DriverTask {
        let shared = Rc::new(RefCell::new(SharedState {
            replica: Replica::default(),
            leader_epoch: None,
            now: host.clock.now(Duration::ZERO),
            random,
            voters: (0..voters).map(host::id).collect(),
            driver_epoch: None,
            progress: MigrationProgress::default(),
            deadline: None,
            command: None,
            brokers: LegacyBrokers::new(LISTENER.to_owned()),
        }));
        let config = DriverConfig {
            node_id: host.key().id,
            cluster_id: CLUSTER_ID.to_owned(),
            password_encoder: None,
            lacks_authorizer: false,
            inter_broker_listener: None,
            overrides: Overrides::default(),
        };
        let sim_host = SimHost {
            config,
            ensemble: Rc::clone(ensemble),
            shared: Rc::clone(&shared),
        };
        let future = Box::pin(drive(sim_host, Rc::clone(&shared)));
        DriverTask {
            incarnation: host.incarnation,
            shared,
            last_status: None,
            alarm: None,
            future,
        }
    }

    /// Polls the driver until it blocks. Returns its wakeup time, unless that is already scheduled.
    pub(super) fn poll(&mut self, clock: &Clock, time: Duration) -> Option<Duration> {
        self.shared.borrow_mut().now = clock.now(time);
        let mut context = Context::from_waker(Waker::noop());
        let polled = self.future.as_mut().poll(&mut context);
        debug_assert!(polled.is_pending(), "the driver never completes");
        let alarm = self
            .shared
            .borrow()
            .deadline
            .map(|deadline| clock.to_sim_time(deadline));
        alarm.filter(|_| std::mem::replace(&mut self.alarm, alarm) != alarm)
    }
}

/// Runs the driver loop as the production server does.
async fn drive(sim_host: SimHost, shared: Rc<RefCell<SharedState>>) {
    let mut driver = MigrationDriver::new(sim_host);
    loop {
        let (leader_epoch, position) = {
            let mut shared = shared.borrow_mut();
            shared.driver_epoch = shared.leader_epoch;
            (shared.driver_epoch, shared.position())
        };
        let progress = driver.advance(leader_epoch).await;
        let timeout = progress.poll_interval.max(STEP_INTERVAL_MIN);
        shared.borrow_mut().progress = progress;
        wait(&shared, timeout, |shared| shared.position() != position).await;
    }
}

/// Waits until a condition holds or the timeout expires.
async fn wait(shared: &RefCell<SharedState>, timeout: Duration, condition: impl Fn(&SharedState) -> bool) {
    let until = shared.borrow().now.elapsed + timeout;
    poll_fn(|_| {
        let mut shared = shared.borrow_mut();
        let is_ready = shared.now.elapsed >= until || condition(&shared);
        shared.deadline = (!is_ready).then_some(until);
        if is_ready { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}
