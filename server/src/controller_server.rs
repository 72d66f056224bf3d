//! A node with all that belongs to it, from its start to its end.

use std::sync::{Arc, PoisonError};
use std::time::Duration;
use std::{io, thread};

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_migration::config::OnlineMigration;
use kraft_bridge_migration::online::driver::Terms;
use kraft_bridge_migration::zk::{ConnectOptions, Outage};
use kraft_bridge_network::client::Peers;
use kraft_bridge_network::clock::{Clock, wall};
use kraft_bridge_network::listener::Server;
use kraft_bridge_protocol::{Epoch, NodeId, Now, Uuid};
use kraft_bridge_raft::log::Directory;
use kraft_bridge_raft::node::{self, Node, NodeError};
use kraft_bridge_raft::storage::{Lock, file_names};
use tokio::runtime::{Builder, Handle};
use tokio::sync::{Mutex, oneshot, watch};

use crate::ServeError;
use crate::apis::{Admission, Answering};
use crate::controller::event_loop::Controlling;
use crate::controller::registration::Registration;
use crate::controller::{event_loop, registration};
use crate::http::{Migration, Shown};
use crate::loader::{Image, Replayer, ReplayingError};
use crate::metrics::{Figures, QueueTimes, Standing};
use crate::migration::{Comparing, Migrating, Orders, Parity, Progress, Telling};
use crate::raft::{Driver, Event, Events, Outgoing, Status, Told, queue};
use crate::startup::{Identity, bootstrap, settings, supported_keys};
use crate::workers::Workers;

/// A node that runs. Dropping it closes its listeners; only [`Running::stop`] lets it hand over first.
pub struct Running {
    own: NodeId,
    events: Events,
    status: watch::Receiver<Status>,
    leads: watch::Receiver<Option<Epoch>>,
    driving: Driving,
    replaying: Ended<Result<(), ReplayingError>>,
    /// Threads that use the caller's runtime; dropping the node joins them.
    workers: Workers,
    image: Image,
    times: QueueTimes,
    migration: Orders,
    _servers: Vec<Server>,
    _lock: Lock,
}

impl Running {
    /// Starts a node as its configuration says, on the present runtime. While it leads it migrates a cluster from
    /// ZooKeeper, if it is told how.
    ///
    /// # Errors
    ///
    /// [`ServeError`] says what to do.
    pub async fn start(
        config: &KafkaConfig,
        keeps_leadership: bool,
        migration: Option<OnlineMigration>,
    ) -> Result<Running, ServeError> {
        supported_keys::check_roles(config)?;
        if keeps_leadership {
            supported_keys::check(&config.properties)?;
        }
        let without_effect = supported_keys::without_effect(&config.properties);
        if !without_effect.is_empty() {
            tracing::warn!(
                keys = without_effect.join(", "),
                "keys of the file that change nothing here"
            );
        }
        if let Some(principal) = config.powerless_principal()? {
            tracing::warn!(
                principal,
                "this controller's own principal is none of super.users: once most controllers were stopped at the same time, \
                 none is elected any more. Let controllers log in to each other, and name them there"
            );
        }
        if config
            .authorizer()?
            .is_some_and(|authorizer| authorizer.trusts_anybody())
        {
            tracing::warn!(
                "super.users names User:ANONYMOUS: whoever reaches a listener that asks for no login may do everything"
            );
        }
        let dir = &config.metadata_log_dir;
        let identity = Identity::read(dir, config.node_id)?;
        let lock = Lock::take(dir)?.ok_or_else(|| ServeError::InUse { path: dir.clone() })?;
        let (events, received) = queue();
        let (peers, lost) = Peers::new(&config.peers()?)?;
        let peers = Arc::new(peers);
        let (node, first) = start_node(config, &identity, keeps_leadership)?;
        // To open the log may take longer than a leader is waited for.
        let clock = Clock::start();
        // On one thread with the connections to its peers, a node that follows is woken once for what it fetched.
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let outgoing = Outgoing::new(Arc::clone(&peers), lost, runtime.handle().clone(), events.clone());
        let (driver, told) = Driver::new(node, clock, first, outgoing, &events);
        let driving = start_thread("node", move || runtime.block_on(driver.run(received)))?;

        let checkpoints = settings::checkpoints(&config.properties)?;
        let replayer = Replayer::new(events.clone(), told.clone(), config.authorizer()?, checkpoints);
        let Told { status, leads } = told;
        let (image, replayed) = (replayer.image(), replayer.replayed());
        let (decisions, asked) = event_loop::queue(clock);
        let times = QueueTimes::default();
        let mut settings = settings::controller(config, &identity)?;
        if let Some(migration) = &migration {
            settings.migration_enabled = true;
            settings.forgets_acls = migration.forgets_acls;
            settings.encodes_passwords = migration.password_encoder.is_some();
            settings.inter_broker_listener = config.brokers()?.0;
        }
        let (progress, told) = watch::channel(Progress::default());
        let orders = Orders {
            own: config.node_id,
            cluster_id: identity.cluster_id.clone(),
            image: Arc::clone(&image),
            status: status.clone(),
            decisions: decisions.clone(),
            replayed: replayed.clone(),
            progress: migration.is_some().then_some(told),
            outage: Outage::default(),
        };
        let handler = Arc::new(Answering {
            own: config.node_id,
            decisions: decisions.clone(),
            cluster_id: identity.cluster_id.clone(),
            file: settings::file(config),
            token_secret: settings.token_secret.clone(),
            events: events.clone(),
            image: Arc::clone(&image),
            status: status.clone(),
            migration: orders.clone(),
            updating_features: Mutex::default(),
            admission: Admission::default(),
        });
        let runtime = Builder::new_current_thread().enable_time().build()?;
        let replaying = start_thread("replaying", move || runtime.block_on(replayer.run()))?;
        let registration = Registration {
            request: registration::request(config, incarnation_id()?, migration.is_some())?,
            peers,
            image: Arc::clone(&image),
            events: events.clone(),
            decisions: decisions.clone(),
            status: status.clone(),
        };
        tokio::spawn(registration.run());
        let controlling = Controlling {
            keeps: keeps_leadership,
            settings,
            bootstrap: bootstrap::read(dir)?,
            clock,
            heartbeat_patience: settings::heartbeat_patience(&config.properties)?,
            times: times.clone(),
            image: Arc::clone(&image),
            events: events.clone(),
            status: status.clone(),
            leads: leads.clone(),
            runtime: Handle::current(),
        };
        let runtime = Builder::new_current_thread().enable_time().build()?;
        let mut workers = Workers::new();
        workers.spawn("controlling", move |_, stop| {
            runtime.block_on(stop.cancels(controlling.run(asked)));
        })?;
        if let Some(migration) = migration {
            let (parity, compared) = watch::channel(Parity::default());
            let comparing = Comparing {
                cluster_id: identity.cluster_id.clone(),
                zookeeper: migration.zookeeper.clone(),
                password_encoder: migration.password_encoder.clone(),
                image: Arc::clone(&image),
                progress: progress.subscribe(),
                parity,
            };
            let migrating = Migrating {
                terms: Terms {
                    own: config.node_id,
                    cluster_id: identity.cluster_id.clone(),
                    password_encoder: migration.password_encoder,
                    forgets_acls: migration.forgets_acls,
                    inter_broker_listener: Some(config.inter_broker_listener()?),
                    consent: migration.consent,
                },
                zookeeper: ConnectOptions {
                    outage: orders.outage.clone(),
                    ..migration.zookeeper
                },
                sets_acls: migration.sets_acls,
                image: Arc::clone(&image),
                events: events.clone(),
                decisions,
                clock,
                telling: Telling::start(config)?,
                status: status.clone(),
                leads: leads.clone(),
                replayed,
                progress,
                parity: compared,
            };
            workers.spawn("migration", move |runtime, stop| {
                runtime.block_on(stop.cancels(migrating.run()));
            })?;
            // Brokers can do without it: nothing but the end of the migration waits for what it finds. A comparison only reads,
            // and can take minutes, so the thread has its own runtime and is not joined.
            drop(start_thread("comparing", comparing.into_task()?)?);
        }
        let mut servers = Vec::new();
        for listener in config.controller_listeners()? {
            servers.push(Server::bind(listener, Arc::clone(&handler)).await?);
        }
        let addresses: Vec<_> = servers.iter().map(Server::address).collect();
        tracing::info!(node = %config.node_id, cluster = identity.cluster_id, ?addresses, "serving");
        Ok(Running {
            own: config.node_id,
            events,
            status,
            leads,
            driving,
            replaying,
            workers,
            image,
            times,
            migration: orders,
            _servers: servers,
            _lock: lock,
        })
    }

    /// Waits until the node cannot go on.
    ///
    /// # Errors
    ///
    /// [`ServeError`], why it cannot.
    pub(crate) async fn ended(&mut self) -> Result<(), ServeError> {
        tokio::select! {
            driven = &mut self.driving => Ok(driven.map_err(|_| ServeError::Defect)??),
            replayed = &mut self.replaying => Ok(replayed.map_err(|_| ServeError::Defect)??),
            () = self.workers.panicked() => Err(ServeError::Defect),
        }
    }

    /// Hands over what the node leads, and ends it.
    ///
    /// # Errors
    ///
    /// [`ServeError`] if it could not be ended in order.
    pub async fn stop(self) -> Result<(), ServeError> {
        // A node that has stopped meanwhile says so itself.
        drop(self.events.0.send(Event::ShutDown).await);
        Ok(self.driving.await.map_err(|_| ServeError::Defect)??)
    }

    /// Waits until the node leads and has committed its first record; tells the epoch, or nothing if it stops before.
    pub fn leads(&self) -> impl Future<Output = Option<Epoch>> + Send + use<> {
        let mut leads = self.leads.clone();
        async move { *leads.wait_for(Option::is_some).await.ok()? }
    }

    /// What its metrics tell, at whatever moment that is asked for.
    pub(crate) fn figures(&self) -> impl Fn() -> Figures + Clone + Send + Sync + use<> {
        let (own, status, image) = (self.own, self.status.clone(), Arc::clone(&self.image));
        let (times, migration) = (self.times.clone(), self.migration.clone());
        move || {
            // Before the status: what is committed only grows.
            let written = migration.written();
            let status = *status.borrow();
            // Counting takes a while, and nobody else is to wait for it.
            let (end, image) = {
                let published = image.read().unwrap_or_else(PoisonError::into_inner);
                (published.end, published.replay.image().clone())
            };
            let standing = Standing {
                is_active: status.leads(own).is_some(),
                leader: status.leader.leader,
                epoch: status.leader.epoch,
                high_watermark: status.high_watermark,
                applied: end.map(|end| end.offset),
                written,
            };
            Figures::of(&standing, &image, &times)
        }
    }

    /// How it stands, and the migration with it, at whatever moment that is asked for.
    pub(crate) fn shown(&self) -> impl Fn() -> Shown + Clone + Send + Sync + use<> {
        let (own, status, migration) = (self.own, self.status.clone(), self.migration.clone());
        move || {
            let status = *status.borrow();
            Shown {
                node: own,
                leader: status.leader.leader,
                epoch: status.leader.epoch,
                high_watermark: status.high_watermark,
                migration: Migration::of(migration.tell()),
            }
        }
    }

    /// A way to append records while the node leads.
    pub fn appender(&self) -> Events {
        self.events.clone()
    }
}

/// Tells this run of the node from every other.
fn incarnation_id() -> io::Result<Uuid> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(io::Error::other)?;
    Ok(Uuid::version_4(bytes))
}

/// Tells how a thread ended; nothing if it panicked.
type Ended<T> = oneshot::Receiver<T>;
type Driving = Ended<Result<(), NodeError>>;

/// Starts what may work for long without a pause: on a thread of its own it keeps no listener from answering.
fn start_thread<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<Ended<T>> {
    let (ended, end) = oneshot::channel();
    thread::Builder::new().name(name.to_owned()).spawn(move || {
        // Whoever asked for the end may be gone.
        drop(ended.send(work()));
    })?;
    Ok(end)
}

/// Starts the node on its directory, with what must be done first.
fn start_node(
    config: &KafkaConfig,
    identity: &Identity,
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
