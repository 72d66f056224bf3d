//! Starts, supervises and stops all components of a controller.

use std::sync::{Arc, PoisonError};
use std::time::Duration;
use std::{io, thread};

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_controller::ControllerConfig;
use kraft_bridge_migration::config::OnlineMigrationConfig;
use kraft_bridge_migration::online::driver::DriverConfig;
use kraft_bridge_migration::zk::{ConnectOptions, Outage};
use kraft_bridge_network::client::PeerPool;
use kraft_bridge_network::clock::{Clock, wall};
use kraft_bridge_network::listener::SocketServer;
use kraft_bridge_protocol::{Epoch, NodeId, Now, Uuid};
use kraft_bridge_raft::log::Directory;
use kraft_bridge_raft::node::{self, Node, NodeError};
use kraft_bridge_raft::storage::{DirLock, file_names};
use tokio::runtime::{Builder, Handle};
use tokio::sync::{Mutex, oneshot, watch};

use crate::ServeError;
use crate::apis::{ControllerApis, FetchGate};
use crate::controller::event_loop::ControllerEventLoop;
use crate::controller::registration::RegistrationTask;
use crate::controller::{event_loop, registration};
use crate::http::{MigrationPreview, StatusResponse};
use crate::loader::{LoaderError, MetadataLoader, SharedImage};
use crate::metrics::{Metrics, QueueTimes, QuorumMetrics};
use crate::migration::{
    MigrationApi, MigrationTask, MigrationTaskProgress, ParityMonitor, ParityState, Propagator,
};
use crate::raft::{RaftChannel, RaftDriver, RaftEvent, RaftHandle, RaftStatus, RaftWatch, queue};
use crate::startup::{DirectoryIdentity, bootstrap, settings, supported_keys};
use crate::workers::Workers;

/// A running controller. Dropping it closes the listeners; [`ControllerServer::stop`] resigns leadership
/// first.
pub struct ControllerServer {
    node_id: NodeId,
    raft: RaftHandle,
    status: watch::Receiver<RaftStatus>,
    leader_epoch: watch::Receiver<Option<Epoch>>,
    driver_exit: DriverExit,
    loader_exit: ThreadExit<Result<(), LoaderError>>,
    /// Threads that use the caller's runtime; dropping the node joins them.
    workers: Workers,
    image: SharedImage,
    times: QueueTimes,
    migration: MigrationApi,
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
    pub async fn start(
        config: &KafkaConfig,
        keeps_leadership: bool,
        migration: Option<OnlineMigrationConfig>,
    ) -> Result<ControllerServer, ServeError> {
        supported_keys::check_roles(config)?;
        if keeps_leadership {
            supported_keys::check_policies(&config.properties)?;
        }
        let ignored = supported_keys::ignored_keys(&config.properties);
        if !ignored.is_empty() {
            tracing::warn!(
                keys = ignored.join(", "),
                "Ignoring configuration keys that have no effect on this controller"
            );
        }
        if let Some(principal) = config.unprivileged_principal()? {
            tracing::warn!(
                principal,
                "This controller's principal is not in super.users, so no leader can be elected after a \
                 majority of controllers restarts; configure authentication between the controllers and add \
                 their principals to super.users"
            );
        }
        if config
            .authorizer()?
            .is_some_and(|authorizer| authorizer.anonymous_is_super_user())
        {
            tracing::warn!(
                "super.users contains User:ANONYMOUS, so any client of a listener without authentication \
                 has full access"
            );
        }
        let dir = &config.metadata_log_dir;
        let identity = DirectoryIdentity::read(dir, config.node_id)?;
        let lock = DirLock::try_acquire(dir)?.ok_or_else(|| ServeError::InUse { path: dir.clone() })?;
        let (raft, raft_events) = queue();
        let (peers, lost) = PeerPool::new(&config.quorum_client()?)?;
        let peers = Arc::new(peers);
        let (node, initial) = start_node(config, &identity, keeps_leadership)?;
        // Start the clock only now: opening the log may take longer than the fetch timeout.
        let clock = Clock::start();
        // Sharing a thread with the peer connections means that a follower wakes up only once per fetch.
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let channel = RaftChannel::new(Arc::clone(&peers), lost, runtime.handle().clone(), raft.clone());
        let (driver, watchers) = RaftDriver::new(node, clock, initial, channel, &raft);
        let driver_exit = start_thread("node", move || runtime.block_on(driver.run(raft_events)))?;

        let snapshots = settings::snapshots(&config.properties)?;
        let loader = MetadataLoader::new(raft.clone(), watchers.clone(), config.authorizer()?, snapshots);
        let RaftWatch { status, leader_epoch } = watchers;
        let (image, replayed) = (loader.image(), loader.replayed());
        let (controller, controller_events) = event_loop::queue(clock);
        let times = QueueTimes::default();
        let mut settings = settings::controller(config, &identity)?;
        if let Some(migration) = &migration {
            settings.migration_enabled = true;
            settings.lacks_authorizer = migration.lacks_authorizer;
            settings.encodes_passwords = migration.password_encoder.is_some();
            settings.inter_broker_listener = config.broker_client()?.0;
        }
        let (progress, watchers) = watch::channel(MigrationTaskProgress::default());
        let migration_api = MigrationApi {
            node_id: config.node_id,
            cluster_id: identity.cluster_id.clone(),
            image: Arc::clone(&image),
            status: status.clone(),
            controller: controller.clone(),
            replayed: replayed.clone(),
            progress: migration.is_some().then_some(watchers),
            outage: Outage::default(),
        };
        let handler = Arc::new(ControllerApis {
            node_id: config.node_id,
            controller: controller.clone(),
            cluster_id: identity.cluster_id.clone(),
            static_config: settings::static_config(config),
            token_secret: settings.token_secret.clone(),
            raft: raft.clone(),
            image: Arc::clone(&image),
            status: status.clone(),
            replayed: replayed.clone(),
            migration: migration_api.clone(),
            updating_features: Mutex::default(),
            fetch_gate: FetchGate::default(),
        });
        let runtime = Builder::new_current_thread().enable_time().build()?;
        let loader_exit = start_thread("replaying", move || runtime.block_on(loader.run()))?;
        let registration = RegistrationTask {
            request: registration::request(config, incarnation_id()?, migration.is_some())?,
            peers,
            image: Arc::clone(&image),
            raft: raft.clone(),
            controller: controller.clone(),
            status: status.clone(),
        };
        tokio::spawn(registration.run());
        let event_loop = ControllerEventLoop {
            keeps_leadership: keeps_leadership,
            config: ControllerConfig {
                settings,
                bootstrap: bootstrap::read(dir)?,
            },
            clock,
            heartbeat_timeout: settings::heartbeat_timeout(&config.properties)?,
            times: times.clone(),
            image: Arc::clone(&image),
            raft: raft.clone(),
            status: status.clone(),
            leader_epoch: leader_epoch.clone(),
            replayed: replayed.clone(),
            runtime: Handle::current(),
        };
        let runtime = Builder::new_current_thread().enable_time().build()?;
        let mut workers = Workers::new();
        workers.spawn("controlling", move |_, stop| {
            runtime.block_on(stop.run_until_stopped(event_loop.run(controller_events)));
        })?;
        if let Some(migration) = migration {
            let (parity, parity_rx) = watch::channel(ParityState::default());
            let parity_monitor = ParityMonitor {
                cluster_id: identity.cluster_id.clone(),
                zookeeper: migration.zookeeper.clone(),
                password_encoder: migration.password_encoder.clone(),
                image: Arc::clone(&image),
                progress: progress.subscribe(),
                parity,
            };
            let migration_task = MigrationTask {
                config: DriverConfig {
                    node_id: config.node_id,
                    cluster_id: identity.cluster_id.clone(),
                    password_encoder: migration.password_encoder,
                    lacks_authorizer: migration.lacks_authorizer,
                    inter_broker_listener: Some(config.inter_broker_listener()?),
                    overrides: migration.overrides,
                },
                zookeeper: ConnectOptions {
                    outage: migration_api.outage.clone(),
                    ..migration.zookeeper
                },
                sets_acls: migration.sets_acls,
                image: Arc::clone(&image),
                raft: raft.clone(),
                controller,
                clock,
                propagator: Propagator::start(config)?,
                status: status.clone(),
                leader_epoch: leader_epoch.clone(),
                replayed,
                progress,
                parity: parity_rx,
            };
            workers.spawn("migration", move |runtime, stop| {
                runtime.block_on(stop.run_until_stopped(migration_task.run()));
            })?;
            // Only finalization depends on the parity check. A comparison is read-only and can take minutes,
            // so the thread has its own runtime and is not joined.
            drop(start_thread("comparing", parity_monitor.into_task()?)?);
        }
        let mut servers = Vec::new();
        for listener in config.controller_listeners()? {
            servers.push(SocketServer::bind(listener, Arc::clone(&handler)).await?);
        }
        let addresses: Vec<_> = servers.iter().map(SocketServer::address).collect();
        tracing::info!(node = %config.node_id, cluster = identity.cluster_id, ?addresses, "Controller started");
        Ok(ControllerServer {
            node_id: config.node_id,
            raft,
            status,
            leader_epoch,
            driver_exit,
            loader_exit,
            workers,
            image,
            times,
            migration: migration_api,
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
    pub async fn stop(self) -> Result<(), ServeError> {
        // If the node has already stopped, its result is returned below.
        drop(self.raft.0.send(RaftEvent::ShutDown).await);
        Ok(self.driver_exit.await.map_err(|_| ServeError::ThreadPanicked)??)
    }

    /// Waits until the node is the leader and has committed its first record. Returns the epoch, or `None` if
    /// the node stops first.
    pub fn wait_for_leadership(&self) -> impl Future<Output = Option<Epoch>> + Send + use<> {
        let mut leader_epoch = self.leader_epoch.clone();
        async move { *leader_epoch.wait_for(Option::is_some).await.ok()? }
    }

    /// Returns a function that collects the current metrics.
    pub(crate) fn metrics_source(&self) -> impl Fn() -> Metrics + Clone + Send + Sync + use<> {
        let (node_id, status, image) = (self.node_id, self.status.clone(), Arc::clone(&self.image));
        let (times, migration) = (self.times.clone(), self.migration.clone());
        move || {
            // Read this before the status, so that it cannot exceed the high watermark.
            let zk_end = migration.zookeeper_offset();
            let status = *status.borrow();
            // Clone the image so that the lock is not held while counting.
            let (end, image) = {
                let loaded = image.read().unwrap_or_else(PoisonError::into_inner);
                (loaded.end, loaded.replay.image().clone())
            };
            let quorum = QuorumMetrics {
                is_active: status.leader_epoch(node_id).is_some(),
                leader: status.leader.leader,
                epoch: status.leader.epoch,
                high_watermark: status.high_watermark,
                applied_end: end.map(|end| end.offset),
                zk_end,
            };
            Metrics::collect(&quorum, &image, &times)
        }
    }

    /// Returns a function that reports the current quorum and migration status.
    pub(crate) fn status_source(&self) -> impl Fn() -> StatusResponse + Clone + Send + Sync + use<> {
        let (node_id, status, migration) = (self.node_id, self.status.clone(), self.migration.clone());
        move || {
            let status = *status.borrow();
            StatusResponse {
                node: node_id,
                leader: status.leader.leader,
                epoch: status.leader.epoch,
                high_watermark: status.high_watermark,
                migration: MigrationPreview::from_response(migration.describe()),
            }
        }
    }

    /// Returns a handle for appending records while the node is the leader.
    pub fn appender(&self) -> RaftHandle {
        self.raft.clone()
    }
}

/// Generates a random ID for this incarnation of the node.
fn incarnation_id() -> io::Result<Uuid> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(io::Error::other)?;
    Ok(Uuid::version_4(bytes))
}

/// Receives a thread's result. Closes without a value if the thread panics.
type ThreadExit<T> = oneshot::Receiver<T>;
type DriverExit = ThreadExit<Result<(), NodeError>>;

/// Runs long blocking work on its own thread, so that it does not delay the listeners.
fn start_thread<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<ThreadExit<T>> {
    let (sender, receiver) = oneshot::channel();
    thread::Builder::new().name(name.to_owned()).spawn(move || {
        // The receiver may have been dropped.
        drop(sender.send(work()));
    })?;
    Ok(receiver)
}

/// Opens the log directory and starts the Raft node. Returns it with its initial effects.
fn start_node(
    config: &KafkaConfig,
    identity: &DirectoryIdentity,
    keeps_leadership: bool,
) -> Result<(Node, Vec<node::Outgoing>), ServeError> {
    let mut seed = [0; 8];
    getrandom::fill(&mut seed).map_err(io::Error::other)?;
    let raft = settings::raft(config, identity, keeps_leadership, u64::from_le_bytes(seed))?;
    let log_config = settings::log(&config.properties)?;
    let disk = Directory::open(&config.metadata_log_dir.join(file_names::METADATA_PARTITION))?;
    let now = Now {
        elapsed: Duration::ZERO,
        wall: wall(),
    };
    Ok(Node::start(raft, Arc::new(disk), log_config, now)?)
}
