//! Reads the state of a live cluster for `apply` and `status`, in every phase of both methods.
//!
//! ```text
//!  ports ────────┐
//!  controllers ──┴─▶ metadata log ─▶ ZooKeeper ─▶ ZooKeeper-mode brokers ─▶ interpret ─▶ Observation
//! ```
//!
//! Connections stay open between observations, and new ones are opened in the background. The health never comes
//! from a broker's Metadata response, which can be stale and is filtered by ACLs.

mod apache;
mod attempt;
mod brokers;
mod interpret;
mod journal;
mod log;
pub mod once;
mod port;
mod quorum;
mod running_config;
mod zookeeper;

use std::collections::BTreeMap;
use std::iter::repeat;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use kraft_bridge_admin::QuorumUri;
use kraft_bridge_config::{ClientConfig, Properties, zookeeper_credentials};
use kraft_bridge_health::{ClusterHealth, Phase, StaticConfig};
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::legacy;
use kraft_bridge_migration::translate::ids;
use kraft_bridge_network::client::ConnectionSettings;
use kraft_bridge_network::clock::{Clock, pause};
use kraft_bridge_plan::sequencer::{MigrationState, Observation, Scope};
use kraft_bridge_plan::{Manifest, Node, Plan, Stage, quoted};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_terminal::error_message;
use kraft_bridge_tunnel::Route;
use tokio::runtime::{Builder, Runtime};

use self::brokers::BrokerProbes;
pub use self::brokers::probe_release;
use self::interpret::Metadata;
pub use self::journal::{current_journal, describe_nodes, missing_entry, unapplied_settings};
use self::log::MetadataLog;
use self::port::Port;
pub use self::quorum::NO_LEADER;
use self::quorum::{Leader, Quorum};
pub use self::running_config::{RunningConfigs, running_configs};
use self::zookeeper::Zookeeper;

/// The start of the problem for an unreachable node, which its id follows.
pub const UNREACHABLE: &str = "cannot connect to node";
/// The number of observations after which the partitions count as unknown.
const OBSERVATIONS_MAX: usize = 5;
/// Time that the first observation waits for each new connection.
const FIRST_WAIT: Duration = Duration::from_secs(5);
/// Time that later observations wait for a new connection.
const WAIT: Duration = Duration::from_secs(1);
/// The timeout for [`Scope::Nodes`], which is polled during the downtime of an offline migration.
const NODES_WAIT: Duration = Duration::from_millis(100);

/// Time in which an Apache Kafka controller must have written a committed record to ZooKeeper.
const WRITE_WAIT: Duration = Duration::from_secs(3);

/// A read-only client of a whole cluster. It must not be used or dropped inside an async runtime.
pub struct Observer {
    quorum: Quorum,
    route: Route,
    log: MetadataLog,
    /// `None` if only the controllers' addresses are known.
    planned: Option<Planned>,
    is_first: bool,
    /// True once the phase has been `finalized`, which only a revert ends.
    is_finalized: bool,
    /// The metadata of the last observation, if the log is the source of truth.
    image: Option<MetadataImage>,
    /// The registrations in ZooKeeper at the last observation.
    zookeeper_brokers: BTreeMap<NodeId, legacy::Broker>,
    runtime: Runtime,
}

/// The parts of the cluster that only a plan gives access to.
struct Planned {
    manifest: Manifest,
    config: StaticConfig,
    ports: Vec<Port>,
    zookeeper: Zookeeper,
    brokers: BrokerProbes,
}

impl Observer {
    /// Creates an observer of a plan's cluster, without connecting.
    ///
    /// # Errors
    ///
    /// Fails if one of the plan's files, a key store or a trust store is invalid.
    pub fn new(plan: &Plan) -> anyhow::Result<Observer> {
        Observer::for_stage(plan, Stage::Original)
    }

    /// Creates an observer that takes the settings of ZooKeeper mode from the brokers' files of `stage`.
    ///
    /// # Errors
    ///
    /// Same as [`Observer::new`].
    pub fn for_stage(plan: &Plan, stage: Stage) -> anyhow::Result<Observer> {
        let create = || {
            let controllers = endpoints(&plan.manifest, |node| &node.controller);
            let config = ClientConfig::load(&plan.controller_client(), &plan.view)?;
            let quorum = Quorum::new(controllers.values().cloned().collect(), controllers, &config)?;
            Observer::with(quorum, config, Some(Planned::new(plan, stage)?))
        };
        create().with_context(|| format!(
            "cannot connect with the plan's files (if a password has changed, run `kraft-bridge plan --refresh {}`)",
            quoted(&plan.path)
        ))
    }

    /// Creates an observer that reads only from the controllers. It has no health while ZooKeeper is the source
    /// of truth, and assumes Kafka's defaults for static configs.
    ///
    /// # Errors
    ///
    /// Fails if a key store or a trust store is invalid.
    pub fn for_quorum(uri: &QuorumUri, config: ClientConfig) -> anyhow::Result<Observer> {
        let quorum = Quorum::new(uri.servers.clone(), BTreeMap::new(), &config)?;
        Observer::with(quorum, config, None)
    }

    fn with(quorum: Quorum, config: ClientConfig, planned: Option<Planned>) -> anyhow::Result<Observer> {
        // The worker keeps the ZooKeeper session alive between observations.
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let cluster_id = planned
            .as_ref()
            .map(|planned| planned.manifest.cluster_id.clone());
        Ok(Observer {
            quorum,
            route: config.route.clone(),
            log: MetadataLog::new(config, cluster_id),
            planned,
            is_first: true,
            is_finalized: false,
            image: None,
            zookeeper_brokers: BTreeMap::new(),
            runtime: runtime.context("cannot start the async runtime")?,
        })
    }

    /// Makes each observation request a new parity check if the last one has failed.
    #[must_use]
    pub fn awaiting_parity(mut self) -> Observer {
        self.quorum.request.awaits_parity = true;
        self
    }

    /// Returns the replication settings in the plan's files, or Kafka's defaults without a plan.
    pub fn static_config(&self) -> StaticConfig {
        self.planned
            .as_ref()
            .map(|planned| planned.config)
            .unwrap_or_default()
    }

    /// Reads the cluster's current state. Whatever cannot be read is `None`, with the reason in `problems`.
    pub fn observe(&mut self, scope: Scope) -> Observation {
        let is_first = std::mem::take(&mut self.is_first);
        let wait = match scope {
            _ if is_first => FIRST_WAIT,
            Scope::Nodes => NODES_WAIT,
            Scope::Partitions => WAIT,
        };
        let (mut seen, mut metadata) = (Observation::default(), Metadata::default());
        // Replacing a relay takes longer than the reads wait.
        if let Err(error) = self.runtime.block_on(self.route.opened()) {
            seen.problems.push(error.to_string());
        }
        let leader = self.read_nodes(wait, &mut seen);
        if let Some(leader) = &leader {
            self.read_quorum(leader, &mut seen, &mut metadata);
        }
        self.is_finalized |= seen.phase == Some(Phase::Finalized);
        if self.is_finalized {
            seen.phase = Some(Phase::Finalized);
        }
        // ZooKeeper may be gone after finalizing, but an open session still shows a broker that was started in
        // ZooKeeper mode by mistake. A broker that runs without being live may be one.
        if let Some(planned) = &mut self.planned
            && (!self.is_finalized
                || planned.zookeeper.is_open()
                || (is_first && planned.has_fenced_broker(&seen, &metadata)))
        {
            let read = planned.read_zookeeper(scope, wait, &mut seen, &mut metadata);
            self.runtime.block_on(read);
        }
        let is_broker_listening = self
            .planned
            .as_mut()
            .is_some_and(|planned| self.runtime.block_on(planned.find_silent(&metadata, &mut seen)));
        if let (None, None, Some(cluster)) = (&leader, seen.phase, &metadata.zookeeper) {
            let abandoned = cluster.abandoned_migration();
            seen.problems
                .extend(abandoned.map(|it| format!("{}; {}", it.problem, it.fix)));
            match interpret::phase_in_zookeeper(cluster, is_broker_listening) {
                Ok(phase) => seen.phase = Some(phase),
                Err(reason) => seen.problems.push(format!("the phase is unknown: {reason}")),
            }
        }
        if let Some(leader) = leader.filter(|leader| leader.migration.is_none()) {
            seen.migration = self.apache_migration(&leader, &metadata, &mut seen.problems);
        }
        seen.is_unclaimed = metadata
            .zookeeper
            .iter()
            .any(|it| apache::is_unclaimed(it, is_broker_listening));
        let config = self.static_config();
        seen.health = seen.phase.and_then(|phase| metadata.health(phase, scope, config));
        seen.zookeeper_processes = metadata.zookeeper_processes();
        let is_in_log = matches!(seen.phase, Some(Phase::DualWrite | Phase::Finalized));
        let image = metadata.image.as_ref().filter(|_| is_in_log);
        seen.registered_brokers = image.map(|image| image.brokers.keys().copied().collect());
        if self.planned.is_none() && seen.health.is_none() && seen.phase.is_some() && metadata.image.is_some()
        {
            let problem =
                "ZooKeeper has the state of brokers and replicas in this phase; pass the plan directory";
            seen.problems.push(problem.to_owned());
        }
        self.image = metadata.image.filter(|_| is_in_log);
        self.zookeeper_brokers = metadata
            .zookeeper
            .iter()
            .flat_map(|cluster| cluster.brokers.clone())
            .collect();
        seen
    }

    /// Returns the brokers and the partitions. Observes the cluster again if an observation falls into an election.
    ///
    /// # Errors
    ///
    /// Fails if several observations lack the partitions.
    pub fn observe_partitions(&mut self) -> anyhow::Result<ClusterHealth> {
        let mut problems = Vec::new();
        for _ in 0..OBSERVATIONS_MAX {
            let observation = self.observe(Scope::Partitions);
            match observation.health {
                Some(health) if health.partitions.is_some() => return Ok(health),
                _ => problems = observation.problems,
            }
        }
        anyhow::bail!("cannot read the partitions: {}", problems.join("; "))
    }

    /// Returns the dynamic configs that applied to `broker` at the last observation, including the cluster's defaults
    /// and passwords; `None` unless the metadata log was read and is the source of truth.
    pub fn dynamic_configs(&self, broker: NodeId) -> Option<BTreeMap<String, String>> {
        let configs = &self.image.as_ref()?.configs;
        let scopes = ["", &broker.to_string()].map(|name| configs.get(ConfigResource::Broker, name));
        let entries = scopes.into_iter().flatten().flatten();
        Some(entries.map(|(key, value)| (key.clone(), value.clone())).collect())
    }

    /// Returns the advertised listeners of `broker` by name, at the last observation; `None` if it had no registration.
    pub fn listeners(&self, broker: NodeId) -> Option<BTreeMap<String, legacy::Endpoint>> {
        if let Some(registration) = self.zookeeper_brokers.get(&broker) {
            return Some(registration.endpoints.clone());
        }
        let endpoints = self.image.as_ref()?.brokers.get(&broker)?.end_points.iter();
        let by_name = endpoints.map(|endpoint| {
            let listener = legacy::Endpoint {
                host: endpoint.host.clone(),
                port: endpoint.port,
                security_protocol: endpoint.security_protocol,
            };
            (endpoint.name.clone(), listener)
        });
        Some(by_name.collect())
    }

    /// Derives the state of a migration with Apache Kafka's controllers. Waits for a write that is merely pending.
    fn apache_migration(
        &mut self,
        leader: &Leader,
        metadata: &Metadata,
        problems: &mut Vec<String>,
    ) -> Option<MigrationState> {
        let (image, zookeeper) = (metadata.image.as_ref()?, &mut self.planned.as_mut()?.zookeeper);
        let (mut state, clock) = (
            apache::migration_state(&leader.status, image, metadata.zookeeper.as_ref()?)?,
            Clock::start(),
        );
        while state.needs_comparison && state.stuck.is_some() && clock.elapsed() < WRITE_WAIT {
            pause(NODES_WAIT);
            let cluster = self
                .runtime
                .block_on(zookeeper.read(Scope::Nodes, WAIT, problems))?;
            state = apache::migration_state(&leader.status, image, &cluster)?;
        }
        Some(state)
    }

    /// Probes the ports and the controllers. Returns the leader.
    fn read_nodes(&mut self, wait: Duration, seen: &mut Observation) -> Option<Leader> {
        self.runtime.block_on(async {
            let ports = self.planned.iter_mut().flat_map(|planned| &mut planned.ports);
            ports.for_each(|port| port.start(wait));
            let leader = self.quorum.find_leader(wait).await;
            let leader = leader.map_err(|problem| seen.problems.push(problem)).ok();
            if let Some(planned) = &mut self.planned {
                planned.read_ports(seen).await;
            }
            leader
        })
    }

    fn read_quorum(&mut self, leader: &Leader, seen: &mut Observation, metadata: &mut Metadata) {
        let manifest = self.planned.as_ref().map(|planned| &planned.manifest);
        let expected = manifest.map(|manifest| &manifest.cluster_id);
        seen.cluster_id.clone_from(&leader.status.cluster_id);
        if let (Some(found), Some(expected)) = (&seen.cluster_id, expected)
            && found != expected
        {
            let server = &leader.endpoint;
            let problem =
                format!("{server} is a controller of cluster {found}, but the plan is for {expected}");
            return seen.problems.push(problem);
        }
        seen.controllers = Some(self.quorum.voters(leader));
        let migration = self.quorum.migration(leader);
        let migration = migration
            .map_err(|problem| seen.problems.push(problem))
            .unwrap_or_default();
        seen.migration = migration.map(interpret::migration_state);
        match self.log.read(leader) {
            Ok(image) => {
                metadata.image = Some(image);
                // The controller has checked the id in the fetch requests.
                seen.cluster_id = seen.cluster_id.take().or(expected.cloned());
            }
            Err(error) => seen.problems.push(error_message(&error.into())),
        }
        let method = manifest.map(|manifest| manifest.method);
        seen.phase = interpret::phase_in_quorum(method, migration, metadata.image.as_ref());
    }
}

impl Drop for Observer {
    fn drop(&mut self) {
        if let Some(planned) = &mut self.planned {
            self.runtime.block_on(planned.zookeeper.close());
        }
    }
}

impl Planned {
    fn new(plan: &Plan, stage: Stage) -> anyhow::Result<Planned> {
        let manifest = plan.manifest.clone();
        let first = manifest.brokers().next().context("the plan has no broker")?;
        let old = ZkBrokerConfig::load(&plan.config(first, stage), &plan.view_of(first))?;
        let old = old.with_client(&plan.zookeeper_client());
        let (mut options, _) = old.connections()?;
        if let Some(file) = plan.existing_zookeeper_jaas() {
            options.credentials = Some(zookeeper_credentials(&file, &plan.view)?);
        }
        let load = |node| plan.load_config(node, stage);
        let files: Vec<Properties> = manifest.brokers().map(load).collect::<Result<_, _>>()?;
        let brokers = endpoints(&manifest, |node| &node.broker);
        let connect =
            |file: PathBuf| anyhow::Ok(ConnectionSettings::new(&ClientConfig::load(&file, &plan.view)?)?);
        let settings = connect(plan.broker_client())?;
        let ports = endpoints(&manifest, |node| &node.controller)
            .into_iter()
            .zip(repeat(connect(plan.controller_client())?))
            .chain(brokers.clone().into_iter().zip(repeat(settings.clone())));
        Ok(Planned {
            config: StaticConfig::decode(&files, &manifest.source_release)?,
            ports: ports
                .map(|((id, endpoint), settings)| Port::new(id, endpoint, settings))
                .collect(),
            zookeeper: Zookeeper::new(options, old.delete_topic_enable),
            brokers: BrokerProbes::new(settings, brokers),
            manifest,
        })
    }

    fn has_fenced_broker(&self, seen: &Observation, metadata: &Metadata) -> bool {
        let live = metadata
            .health(Phase::Finalized, Scope::Nodes, self.config)
            .unwrap_or_default()
            .brokers;
        let mut brokers = self.manifest.brokers();
        brokers.any(|node| seen.listening.contains(&node.id) && !live.contains_key(&node.id))
    }

    /// Completes the probes of the ports.
    async fn read_ports(&mut self, seen: &mut Observation) {
        for port in &mut self.ports {
            match port.is_open().await {
                Ok(is_open) => seen.listening.extend(is_open.then_some(port.node)),
                Err(reason) => {
                    let problem = format!("{UNREACHABLE} {} at {}: {reason}", port.node, port.endpoint);
                    seen.problems.push(problem);
                    seen.unreachable.insert(port.node);
                }
            }
        }
        // A combined node has two ports.
        seen.unreachable.retain(|node| !seen.listening.contains(node));
    }

    /// Moves the nodes that respond on none of their open ports to `silent`. Returns whether any broker port responds.
    async fn find_silent(&mut self, metadata: &Metadata, seen: &mut Observation) -> bool {
        let is_broker = |port: &Port| {
            self.manifest
                .brokers()
                .any(|it| it.broker.as_ref() == Some(&port.endpoint))
        };
        let znode = |port: &Port| {
            metadata
                .zookeeper
                .as_ref()?
                .brokers
                .get(&port.node)
                .filter(|_| is_broker(port))
        };
        // The oldest releases log the request as an error.
        let is_old =
            |port: &Port| znode(port).is_some_and(|it| it.release_line_without_api_versions().is_some());
        let mut open = Vec::from_iter(self.ports.iter_mut().filter(|port| port.is_connected()));
        for port in open.iter_mut().filter(|port| !is_old(port)) {
            port.start_request(znode(port).is_some());
        }
        seen.silent = std::mem::take(&mut seen.listening);
        let mut is_broker_listening = false;
        for port in open {
            if is_old(port) || port.responds(znode(port).is_some()).await {
                seen.silent.remove(&port.node);
                seen.listening.insert(port.node);
                is_broker_listening |= is_broker(port);
            }
        }
        is_broker_listening
    }

    async fn read_zookeeper(
        &mut self,
        scope: Scope,
        wait: Duration,
        seen: &mut Observation,
        metadata: &mut Metadata,
    ) {
        let is_in_log = matches!(seen.phase, Some(Phase::DualWrite | Phase::Finalized));
        let first = if is_in_log { Scope::Nodes } else { scope };
        let mut cluster = self.zookeeper.read(first, wait, &mut seen.problems).await;
        // After a manual rollback, ZooKeeper is the source of truth although the log is in dual write.
        if first != scope
            && cluster
                .as_ref()
                .and_then(interpret::zookeeper_controller)
                .is_some()
        {
            cluster = self.zookeeper.read(scope, wait, &mut seen.problems).await;
        }
        let Some(cluster) = cluster else { return };
        // An id that differs from the plan's must be visible, wherever it was found.
        if seen
            .cluster_id
            .as_ref()
            .is_none_or(|id| *id == self.manifest.cluster_id)
        {
            seen.cluster_id = ids::cluster_id(&cluster).or(seen.cluster_id.take());
        }
        seen.zookeeper_brokers = Some(cluster.running_brokers().into_iter().collect());
        seen.zookeeper_controller = interpret::zookeeper_controller(&cluster);
        metadata.processes = self.brokers.read(&cluster, wait, &mut seen.problems).await;
        metadata.zookeeper = Some(cluster);
    }
}

fn endpoints(manifest: &Manifest, listener: fn(&Node) -> &Option<Endpoint>) -> BTreeMap<NodeId, Endpoint> {
    let nodes = manifest.nodes.iter();
    nodes
        .filter_map(|node| Some((node.id, listener(node).clone()?)))
        .collect()
}
