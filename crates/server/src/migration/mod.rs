//! Runs the online migration's [`MigrationDriver`] on its own thread.
//!
//! ```text
//!  committed image ─┐            ┌─ initial copy ─▶ controller ─▶ log
//!  leadership ──────┼─▶ driver ─▶┼─ multi requests ─▶ ZooKeeper
//!  ZooKeeper cache ─┘            └─ Propagator ─▶ brokers in ZooKeeper mode
//! ```

mod api;
mod broker_access;
mod confirmation;
mod host;
mod monitor;
mod parity_monitor;
mod propagator;
mod rollback;
mod zero_timeouts;

use std::sync::Arc;
use std::time::Duration;

pub(super) use api::{MigrationApi, MigrationTaskProgress};
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::config::OnlineMigrationConfig;
use kraft_bridge_migration::online::driver::{
    DriverConfig, MigrationDriver, MigrationHost, UnsafeStateError,
};
use kraft_bridge_migration::zk::{ConnectOptions, Outage};
use kraft_bridge_network::clock::Clock;
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch};
pub(super) use monitor::{HealthMonitor, HealthView, History};
use parity_monitor::{ParityMonitor, ParityState};
use propagator::{ConnectionChecks, Propagator, VersionProbes};
use tokio::sync::watch;
use tokio::task::yield_now;
use tokio::time::timeout;

use crate::ServeError;
use crate::context::NodeContext;
use crate::controller::event_loop::ControllerHandle;
use crate::loader::SharedImage;
use crate::raft::RaftStatus;
use crate::raft::driver::RaftHandle;
use crate::workers::{Workers, start_thread};

/// Rate limit for background reads of ZooKeeper. It is a fraction of a server's capacity, so other clients
/// are not affected.
const BACKGROUND_ZNODES_PER_SECOND: u32 = 10_000;

/// Returns the migration API. With `migration`, also starts the migration task and the parity monitor, each
/// on its own thread.
pub(super) fn start(
    node: &NodeContext<'_>,
    migration: Option<OnlineMigrationConfig>,
    controller: ControllerHandle,
    health: HealthMonitor,
    workers: &mut Workers,
) -> Result<MigrationApi, ServeError> {
    let NodeContext { config, raft, .. } = node;
    let (progress, progress_rx) = watch::channel(MigrationTaskProgress::default());
    let api = MigrationApi {
        node_id: config.node_id,
        cluster_id: node.identity.cluster_id.clone(),
        image: Arc::clone(&node.image),
        status: raft.watch.status.clone(),
        controller: controller.clone(),
        replayed: node.replayed.clone(),
        progress: migration.is_some().then_some(progress_rx),
        outage: Outage::default(),
        zero_timeouts: Arc::default(),
        is_scraped: Arc::default(),
        parity_request: Arc::default(),
    };
    let Some(migration) = migration else {
        return Ok(api);
    };
    let (parity, parity_rx) = watch::channel(ParityState::default());
    let parity_monitor = ParityMonitor {
        cluster_id: api.cluster_id.clone(),
        zookeeper: migration.zookeeper.clone(),
        password_encoder: migration.password_encoder.clone(),
        image: Arc::clone(&node.image),
        progress: progress.subscribe(),
        parity,
        request: Arc::clone(&api.parity_request),
    };
    let task = MigrationTask {
        config: DriverConfig {
            node_id: config.node_id,
            cluster_id: api.cluster_id.clone(),
            password_encoder: migration.password_encoder,
            lacks_authorizer: migration.lacks_authorizer,
            inter_broker_listener: Some(config.inter_broker_listener()?),
            overrides: migration.overrides,
        },
        zookeeper: ConnectOptions {
            outage: api.outage.clone(),
            ..migration.zookeeper
        },
        sets_acls: migration.sets_acls,
        broker_principal: config.expected_broker_principal()?,
        image: Arc::clone(&node.image),
        raft: raft.handle.clone(),
        controller,
        clock: raft.clock,
        propagator: Propagator::start(config)?,
        status: raft.watch.status.clone(),
        leader_epoch: raft.watch.leader_epoch.clone(),
        replayed: node.replayed.clone(),
        progress,
        parity: parity_rx,
        health,
    };
    workers.spawn("migration", move |runtime, stop| {
        runtime.block_on(stop.run_until_stopped(task.run()));
    })?;
    // Only finalization depends on the parity check. A comparison is read-only and can take minutes, so the
    // thread has its own runtime and is not joined.
    drop(start_thread("parity", parity_monitor.into_task()?)?);
    Ok(api)
}

/// The task that migrates the cluster while this node is the leader.
struct MigrationTask {
    config: DriverConfig,
    /// The brokers' ensemble.
    zookeeper: ConnectOptions,
    /// Whether new znodes are writable only by the controller's ZooKeeper user.
    sets_acls: bool,
    /// The principal that brokers are expected to connect as, if it is known.
    broker_principal: Option<String>,
    image: SharedImage,
    raft: RaftHandle,
    controller: ControllerHandle,
    clock: Clock,
    /// Sends control requests to brokers in ZooKeeper mode.
    propagator: Propagator,
    status: watch::Receiver<RaftStatus>,
    /// The epoch in which this node is the leader, if any.
    leader_epoch: watch::Receiver<Option<Epoch>>,
    /// End of the replayed records.
    replayed: watch::Receiver<Option<OffsetAndEpoch>>,
    progress: watch::Sender<MigrationTaskProgress>,
    /// Results from the parity monitor.
    parity: watch::Receiver<ParityState>,
    health: HealthMonitor,
}

impl MigrationTask {
    /// Runs until the node stops. Cancelling it is safe: the next active controller resumes from the log and
    /// ZooKeeper.
    async fn run(self) {
        let mut inputs = DriverInputs {
            node_id: self.config.node_id,
            status: self.status.clone(),
            leader_epoch: self.leader_epoch.clone(),
            replayed: self.replayed.clone(),
        };
        let mut connections = ConnectionChecks::new(&self.propagator);
        let mut versions = VersionProbes::new(&self.propagator);
        let mut driver = MigrationDriver::new(self);
        let mut has_resigned = false;
        while inputs.leader_epoch.has_changed().is_ok() {
            let active_epoch = inputs.active_epoch();
            let mut driver_progress = driver.advance(active_epoch).await;
            let host = driver.host();
            let principal = host
                .broker_principal
                .as_deref()
                .filter(|_| driver_progress.is_shadowing);
            let denied = principal.and_then(|principal| broker_access::check(&host.image.read(), principal));
            let unreachable = connections.check(&driver_progress.broker_endpoints).await;
            for blocker in denied.into_iter().chain(unreachable) {
                driver_progress.is_shadowing = false;
                driver_progress.blockers.insert(0, blocker);
            }
            let poll_interval = driver_progress.poll_interval;
            if driver_progress.unsafe_state == Some(UnsafeStateError::OtherCluster)
                && let Some(epoch) = active_epoch
                && host.migration_state() == Some(ZkMigrationState::Migration)
                && !has_resigned
            {
                // Another controller may have the correct `zookeeper.connect`, and ZooKeeper-mode brokers
                // wait for one that does. Resign only once, so that the quorum keeps a leader if none does.
                has_resigned = true;
                host.raft.resign(epoch).await;
            }
            if host.health.is_running() {
                let image = host.image.read();
                let known = versions.update(&driver_progress.broker_endpoints, image.replay.image());
                host.health.set_versions(known);
            }
            host.progress.send_replace(MigrationTaskProgress {
                driver: driver_progress,
                pending_ack: host.propagator.pending_ack(),
                parity: host.parity.borrow().clone(),
            });
            // Sample only while the driver is idle, so that the takeover is not delayed.
            if let (Some(epoch), Some(zookeeper)) = (active_epoch, driver.unclaimed_zookeeper())
                && !poll_interval.is_zero()
                && host.migration_state() == Some(ZkMigrationState::PreMigration)
            {
                let image = host.image.read().replay.image().clone();
                host.health.sample_zookeeper(epoch, zookeeper, &image);
            }
            inputs.wait(poll_interval).await;
        }
    }
}

/// The state changes that wake the driver.
struct DriverInputs {
    node_id: NodeId,
    /// Read but never awaited: it changes with every commit, and commits matter only once replayed.
    status: watch::Receiver<RaftStatus>,
    leader_epoch: watch::Receiver<Option<Epoch>>,
    replayed: watch::Receiver<Option<OffsetAndEpoch>>,
}

impl DriverInputs {
    /// Returns the epoch if this node is the leader and has replayed all earlier epochs.
    fn active_epoch(&mut self) -> Option<Epoch> {
        self.leader_epoch.mark_unchanged();
        let status = *self.status.borrow();
        let replayed = *self.replayed.borrow_and_update();
        let start = status.leader.epoch_start?;
        let is_replayed = replayed.is_some_and(|end| end.offset > start);
        status.leader_epoch(self.node_id).filter(|_| is_replayed)
    }

    /// Waits until the timeout expires, leadership changes or, on the leader, new records are replayed.
    async fn wait(&mut self, poll_interval: Duration) {
        if poll_interval.is_zero() {
            // Allows the thread to be stopped between steps that never wait.
            return yield_now().await;
        }
        let is_leader = self.leader_epoch.borrow().is_some();
        let changed = async {
            tokio::select! {
                _ = self.leader_epoch.changed() => {}
                _ = self.replayed.changed(), if is_leader => {}
            }
        };
        // The driver re-evaluates its state after a change or a timeout alike.
        drop(timeout(poll_interval, changed).await);
    }
}
