//! Runs the online migration's [`MigrationDriver`] on its own thread.
//!
//! ```text
//!  committed image ─┐            ┌─ initial copy ─▶ controller ─▶ log
//!  leadership ──────┼─▶ driver ─▶┼─ multi requests ─▶ ZooKeeper
//!  ZooKeeper cache ─┘            └─ Propagator ─▶ brokers in ZooKeeper mode
//! ```

mod api;
mod confirmation;
mod host;
mod parity_monitor;
mod propagator;
mod rollback;

use std::time::Duration;

pub(super) use api::{MigrationApi, MigrationTaskProgress};
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::online::driver::{
    DriverConfig, MigrationDriver, MigrationHost, UnsafeStateError,
};
use kraft_bridge_migration::zk::ConnectOptions;
use kraft_bridge_network::clock::Clock;
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch};
pub(super) use parity_monitor::{ParityMonitor, ParityState};
pub(super) use propagator::Propagator;
use tokio::sync::watch;
use tokio::task::yield_now;
use tokio::time::timeout;

use crate::controller::event_loop::ControllerHandle;
use crate::loader::SharedImage;
use crate::raft::RaftStatus;
use crate::raft::driver::RaftHandle;

/// Rate limit for background reads of ZooKeeper. It is a fraction of a server's capacity, so other clients
/// are not affected.
const BACKGROUND_ZNODES_PER_SECOND: u32 = 10_000;

/// The task that migrates the cluster while this node is the leader.
pub(super) struct MigrationTask {
    pub(super) config: DriverConfig,
    /// The brokers' ensemble.
    pub(super) zookeeper: ConnectOptions,
    /// Whether new znodes are writable only by the controller's ZooKeeper user.
    pub(super) sets_acls: bool,
    pub(super) image: SharedImage,
    pub(super) raft: RaftHandle,
    pub(super) controller: ControllerHandle,
    pub(super) clock: Clock,
    /// Sends control requests to brokers in ZooKeeper mode.
    pub(super) propagator: Propagator,
    pub(super) status: watch::Receiver<RaftStatus>,
    /// The epoch in which this node is the leader, if any.
    pub(super) leader_epoch: watch::Receiver<Option<Epoch>>,
    /// End of the replayed records.
    pub(super) replayed: watch::Receiver<Option<OffsetAndEpoch>>,
    pub(super) progress: watch::Sender<MigrationTaskProgress>,
    /// Results from the parity monitor.
    pub(super) parity: watch::Receiver<ParityState>,
}

impl MigrationTask {
    /// Runs until the node stops. Cancelling it is safe: the next active controller resumes from the log and
    /// ZooKeeper.
    pub(super) async fn run(self) {
        let mut inputs = DriverInputs {
            node_id: self.config.node_id,
            status: self.status.clone(),
            leader_epoch: self.leader_epoch.clone(),
            replayed: self.replayed.clone(),
        };
        let mut driver = MigrationDriver::new(self);
        let mut has_resigned = false;
        while inputs.leader_epoch.has_changed().is_ok() {
            let active_epoch = inputs.active_epoch();
            let driver_progress = driver.advance(active_epoch).await;
            let poll_interval = driver_progress.poll_interval;
            let host = driver.host();
            if driver_progress.unsafe_state == Some(UnsafeStateError::OtherCluster)
                && let Some(epoch) = active_epoch
                && host.is_in_dual_write()
                && !has_resigned
            {
                // Another controller may have the correct `zookeeper.connect`, and ZooKeeper-mode brokers
                // wait for one that does. Resign only once, so that the quorum keeps a leader if none does.
                has_resigned = true;
                host.raft.resign(epoch).await;
            }
            host.progress.send_replace(MigrationTaskProgress {
                driver: driver_progress,
                pending_ack: host.propagator.pending_ack(),
                parity: host.parity.borrow().clone(),
            });
            inputs.wait(poll_interval).await;
        }
    }

    /// Returns whether the initial copy is complete and the cluster is in dual write.
    fn is_in_dual_write(&self) -> bool {
        let state = self.with_image(|image, _| image.features.migration_state);
        state.flatten() == Some(ZkMigrationState::Migration)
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
