//! Starts, supervises and stops all components of a controller.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_files::DirLock;
use kraft_bridge_health::Phase;
use kraft_bridge_migration::config::OnlineMigrationConfig;
use kraft_bridge_network::listener::SocketServer;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_raft::node::NodeError;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::context::NodeContext;
use crate::http::{MigrationPreview, StatusResponse};
use crate::loader::{LoaderExit, SharedImage};
use crate::metrics::{Metrics, QueueTimes, QuorumMetrics};
use crate::migration::{HealthMonitor, HealthView, MigrationApi};
use crate::raft::{RaftEvent, RaftHandle, RaftStatus};
use crate::startup::DirectoryIdentity;
use crate::workers::{ThreadExit, Workers};
use crate::{ServeError, apis, controller, http, loader, migration, raft, startup};

/// A running controller. Dropping it closes the listeners; [`ControllerServer::stop`] resigns leadership
/// first.
pub(crate) struct ControllerServer {
    node_id: NodeId,
    raft: RaftHandle,
    status: watch::Receiver<RaftStatus>,
    driver_exit: ThreadExit<Result<(), NodeError>>,
    loader_exit: LoaderExit,
    /// Threads that use the caller's runtime; dropping the node joins them.
    workers: Workers,
    image: SharedImage,
    times: QueueTimes,
    migration: MigrationApi,
    health: HealthMonitor,
    _servers: Vec<SocketServer>,
    _lock: DirLock,
}

impl ControllerServer {
    /// Starts a controller on the current runtime. If `migration` is set, it runs the online migration while
    /// it is the leader.
    ///
    /// # Errors
    ///
    /// [`ServeError`] if the configuration or directory is invalid, or a component fails to start.
    pub(crate) async fn start(
        config: &KafkaConfig,
        keeps_leadership: bool,
        migration: Option<OnlineMigrationConfig>,
    ) -> Result<ControllerServer, ServeError> {
        startup::check_config(config, keeps_leadership)?;
        let dir = &config.metadata_log_dir;
        let identity = DirectoryIdentity::read(dir, config.node_id)?;
        let lock = DirLock::try_acquire(dir)?.ok_or_else(|| ServeError::InUse { path: dir.clone() })?;
        let bootstrap = startup::bootstrap::read(dir)?;
        startup::check_tokens(config, migration.is_some()).await?;
        let (raft, driver_exit) =
            raft::start(config, &identity, keeps_leadership, loader::check_feature_levels)?;
        let (image, replayed, loader_exit) = loader::start(config, &raft)?;
        let node = NodeContext {
            config,
            identity,
            raft,
            image,
            replayed,
        };
        let (mut workers, times) = (Workers::new(), QueueTimes::default());
        let controller = controller::start(
            &node,
            bootstrap,
            keeps_leadership,
            migration.as_ref(),
            times.clone(),
            &mut workers,
        )?;
        let health = HealthMonitor::new(
            node.raft.clock,
            startup::settings::replication(&config.properties)?,
        );
        let migration = migration::start(&node, migration, controller.clone(), health.clone(), &mut workers)?;
        let servers = apis::start(&node, controller, migration.clone()).await?;
        let addresses: Vec<_> = servers.iter().map(SocketServer::address).collect();
        tracing::info!(node = %config.node_id, cluster = node.identity.cluster_id, ?addresses, "Controller started");
        Ok(ControllerServer {
            node_id: config.node_id,
            raft: node.raft.handle,
            status: node.raft.watch.status,
            driver_exit,
            loader_exit,
            workers,
            image: node.image,
            times,
            migration,
            health,
            _servers: servers,
            _lock: lock,
        })
    }

    /// Waits until a component exits.
    ///
    /// # Errors
    ///
    /// [`ServeError`] with the cause.
    pub(crate) async fn wait(&mut self) -> Result<(), ServeError> {
        tokio::select! {
            driver_result = &mut self.driver_exit => Ok(driver_result.map_err(|_| ServeError::ThreadPanicked)??),
            loader_result = &mut self.loader_exit => Ok(loader_result.map_err(|_| ServeError::ThreadPanicked)??),
            () = self.workers.panicked() => Err(ServeError::ThreadPanicked),
        }
    }

    /// Resigns leadership and shuts the node down.
    ///
    /// # Errors
    ///
    /// [`ServeError`] if the shutdown was not clean.
    pub(crate) async fn stop(self) -> Result<(), ServeError> {
        // If the node has already stopped, its result is returned below.
        self.raft.send(RaftEvent::ShutDown).await;
        Ok(self.driver_exit.await.map_err(|_| ServeError::ThreadPanicked)??)
    }

    /// Serves the HTTP endpoints, and samples the cluster's health for them, until the returned set is
    /// dropped.
    ///
    /// # Errors
    ///
    /// [`ServeError::HttpBind`] if the address cannot be bound.
    pub(crate) async fn serve_http(&self, address: SocketAddr) -> Result<JoinSet<()>, ServeError> {
        let health = self.health.clone();
        let history = move || health.history();
        let mut tasks = http::serve(address, self.metrics_source(), self.status_source(), history).await?;
        tasks.spawn(self.health.clone().run(self.migration.clone()));
        Ok(tasks)
    }

    /// Returns a function that collects the current metrics.
    fn metrics_source(&self) -> impl Fn() -> Metrics + Clone + Send + Sync + use<> {
        let (node_id, status, image) = (self.node_id, self.status.clone(), Arc::clone(&self.image));
        let (times, migration, health) = (self.times.clone(), self.migration.clone(), self.health.clone());
        move || {
            migration.is_scraped.store(true, Ordering::Relaxed);
            // Read this before the status, so that it cannot exceed the high watermark.
            let zk_end = migration.zookeeper_offset();
            let status = *status.borrow();
            // Clone the image so that the lock is not held while counting.
            let (end, image, unclean_elections) = {
                let loaded = image.read();
                (
                    loaded.end,
                    loaded.replay.image().clone(),
                    loaded.unclean_elections,
                )
            };
            let quorum = QuorumMetrics {
                is_active: status.leader_epoch(node_id).is_some(),
                leader: status.leader.leader,
                epoch: status.leader.epoch,
                high_watermark: status.high_watermark,
                applied_end: end.map(|end| end.offset),
                zk_end,
            };
            let mut metrics = Metrics::collect(&quorum, &image, &times);
            let (phase, response) = (Phase::from_migration(migration.phase()), migration.describe());
            let health = health.view(quorum.epoch, &response);
            metrics.add_unclean_elections(unclean_elections);
            metrics.add_zero_timeouts(migration.zero_timeouts.total());
            metrics.add_status(phase, &response, health.as_ref().and_then(HealthView::current));
            metrics
        }
    }

    /// Returns a function that reports the current quorum and migration status.
    fn status_source(&self) -> impl Fn() -> StatusResponse + Clone + Send + Sync + use<> {
        let (node_id, status, migration) = (self.node_id, self.status.clone(), self.migration.clone());
        let health = self.health.clone();
        move || {
            let (status, response) = (*status.borrow(), migration.describe());
            StatusResponse {
                cluster_id: migration.cluster_id.clone(),
                phase: Phase::from_migration(migration.phase()),
                health: health.view(status.leader.epoch, &response),
                node: node_id,
                leader: status.leader.leader,
                epoch: status.leader.epoch,
                high_watermark: status.high_watermark,
                migration: MigrationPreview::from_response(response),
            }
        }
    }
}
