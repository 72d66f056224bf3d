//! Generates every node's configuration files from the brokers' current ones.
//!
//! ```text
//! BrokerFile… + LegacyCluster ─identify─▶ Generator ─┬─▶ broker_client       to query the brokers' releases
//!                                    Options, random ┴─▶ Generated           manifest, files, findings
//! ```
//!
//! `docs/reference/convert-configuration.md` lists the changes.

mod adopt;
mod apache;
mod broker;
mod clients;
mod controllers;
mod findings;
mod metrics;
mod order;
mod original;
mod quorum;
mod refresh;
mod releases;
mod revert;
mod shared;
mod stages;
#[cfg(test)]
mod tests;
mod translate;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use kraft_bridge_config::environment::USE_CONTAINER;
use kraft_bridge_config::{ConfigError, Properties};
use kraft_bridge_diagnostics::{Acceptance, Finding};
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_health::StaticConfig;
use kraft_bridge_metadata::release::{MetadataVersion, Release};
use kraft_bridge_migration::config::encoder_secrets;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::legacy::password_encoder::PasswordEncoder;
use kraft_bridge_migration::translate::ids;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;

pub use self::adopt::{Adoption, Origin};
use self::broker::Broker;
pub use self::broker::BrokerFile;
pub use self::clients::take_trust;
pub use self::metrics::DEFAULT_METRICS;
pub use self::order::{Order, TESTED_PAIRS};
pub use self::quorum::USER_PREFIX;
use self::quorum::{Listener, Quorum};
pub use self::refresh::{Changes, Draft, log_dir_pattern};
use self::releases::Releases;
pub use self::releases::{MIGRATION_MIN, ReportedVersions};
pub use self::revert::revert_config;
use self::shared::SharedSettings;
use crate::directory::{BROKER_CLIENT, CONTROLLER_CLIENT};
use crate::document::Document;
use crate::{ConfirmedResources, ControllerKind, Cost, Manifest, Method, Node, RunningConfig, Stage, lists};

/// The default of [`Options::controller_log_dir`].
pub const DEFAULT_CONTROLLER_LOG_DIR: &str = "/var/lib/kafka-controller";

/// The choices of the operator. Each field is an option of `kraft-bridge plan`.
#[derive(Clone, Debug)]
pub struct Options {
    /// The id and the listener of each controller. A broker's id makes that broker a combined node.
    pub controllers: BTreeMap<NodeId, Endpoint>,
    /// The directory of a controller's metadata log, in which `{id}` stands for its id.
    pub controller_log_dir: String,
    /// The migration method.
    pub method: Method,
    /// The Kafka release that runs at the end.
    pub release: Release,
    /// True if the cluster ends with its voters in the metadata log (KIP-853).
    pub has_dynamic_quorum: bool,
    /// The controllers of an online migration; `None` to choose them by the plugins.
    pub controller_kind: Option<ControllerKind>,
    /// True if the cluster ends on kraft-bridge controllers.
    pub keeps_controllers: bool,
    /// See [`Manifest::can_hand_over`].
    pub can_hand_over: bool,
    /// True if the brokers of an online migration must not be upgraded to the target release during dual write.
    pub upgrades_after_finalize: bool,
    /// The address of a kraft-bridge controller's status page and metrics, unless another node has its port.
    pub metrics: SocketAddr,
    /// True if the operator supplied client properties for the brokers.
    pub has_command_config: bool,
    /// Blockers that the operator accepted.
    pub accepted: Vec<Acceptance>,
}

/// The content of a plan directory.
#[derive(Debug)]
pub struct Generated {
    /// The content of `plan.json`.
    pub manifest: Manifest,
    /// A file for each of [`Manifest::stages`] of each node.
    pub configs: BTreeMap<(NodeId, Stage), Document>,
    /// Each broker's file as it was passed.
    pub given: BTreeMap<NodeId, Document>,
    /// Client properties for the inter-broker listener, with the first broker's credentials.
    pub broker_client: Document,
    /// Client properties for the controller listener.
    pub controller_client: Document,
    /// The port on which each node is expected to export its metrics.
    pub metrics_ports: BTreeMap<NodeId, u16>,
    /// The restarts, and the topics that they affect.
    pub cost: Cost,
    /// The time at which the brokers reach the target release; `None` for an offline migration.
    pub order: Option<Order>,
    /// The setting for which Apache Kafka's controllers were chosen; `None` if the operator chose them, or they are not used.
    pub required_plugin: Option<String>,
    /// Problems that do not prevent generating the files.
    pub findings: Vec<Finding>,
}

/// The reason that no files can be generated. Never contains a secret.
#[derive(Debug, thiserror::Error)]
pub enum GenerateError {
    /// A broker's file is unreadable or invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// A file of the plan is unreadable.
    #[error(transparent)]
    Io(#[from] FileError),
    /// A broker's file does not contain what the plan needs.
    #[error("{}: {problem}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The problem and its fix.
        problem: String,
    },
    /// The options do not fit each other or the cluster. Contains the problem and its fix.
    #[error("{0}")]
    Options(String),
}

/// A cluster whose configuration files have been matched to its brokers.
#[derive(Debug)]
pub struct Generator<'a> {
    cluster: &'a LegacyCluster,
    /// Ordered by id; never empty.
    brokers: Vec<Broker>,
}

/// The decisions that all files of a plan are derived from.
struct Context<'a> {
    options: &'a Options,
    brokers: &'a [Broker],
    manifest: Manifest,
    metrics_ports: BTreeMap<NodeId, u16>,
    quorum: Quorum,
    releases: Releases,
    shared: SharedSettings,
}

impl<'a> Generator<'a> {
    /// Determines the broker that each file belongs to.
    ///
    /// # Errors
    ///
    /// [`GenerateError`] if a file is invalid, or does not belong to exactly one broker.
    pub fn new(files: Vec<BrokerFile>, cluster: &'a LegacyCluster) -> Result<Generator<'a>, GenerateError> {
        let brokers = broker::identify(files, cluster)?;
        if brokers.is_empty() {
            return Err(invalid("a plan needs a broker; pass --broker-config"));
        }
        Ok(Generator { cluster, brokers })
    }

    /// Replaces the values in the files with those that the brokers run with. `running` returns a broker's
    /// settings, or why they are unknown.
    ///
    /// # Errors
    ///
    /// [`GenerateError`] if the resulting listeners are invalid.
    pub fn with_running(
        self,
        mut running: impl FnMut(NodeId) -> Result<RunningConfig, String>,
    ) -> Result<Generator<'a>, GenerateError> {
        let brokers = self
            .brokers
            .into_iter()
            .map(|Broker { id, file, .. }| Broker::new(id, file.with_running(id, running(id)), self.cluster));
        Ok(Generator {
            cluster: self.cluster,
            brokers: brokers.collect::<Result<_, _>>()?,
        })
    }

    /// Returns each broker's id and inter-broker listener.
    pub fn endpoints(&self) -> impl Iterator<Item = (NodeId, &Endpoint)> {
        self.brokers.iter().map(|broker| (broker.id, &broker.endpoint))
    }

    /// Returns the `zookeeper.connect` that the first broker runs with, and the one for a host without a broker.
    pub fn zookeeper_addresses(&self) -> (&str, String) {
        (
            self.brokers[0].zookeeper_connect(),
            broker::zookeeper_for_other_hosts(&self.brokers),
        )
    }

    /// Returns the encoder with each broker's secret; `None` if none is known.
    pub fn password_encoder(&self) -> Option<PasswordEncoder> {
        let files = self
            .brokers
            .iter()
            .map(|broker| (broker.id, broker.resolved.clone()));
        encoder_secrets::encoder(&encoder_secrets::list(files))
    }

    /// Returns [`Generated::broker_client`] without the defaults of the brokers' release, which it is for detecting.
    pub fn broker_client(&self) -> Document {
        let first = &self.brokers[0];
        let (client, _) = self.client(BROKER_CLIENT, &first.written, |file| {
            clients::for_brokers(first, file)
        });
        client
    }

    /// Returns the client properties that `derive` returns for `file`, which has the first broker's settings. Those
    /// that the operator has not confirmed are reported, and taken from the broker's given file.
    fn client(
        &self,
        name: &str,
        file: &Properties,
        derive: impl Fn(&Properties) -> Document,
    ) -> (Document, Vec<Finding>) {
        let first = &self.brokers[0].file;
        let given = self.brokers.iter().map(|broker| broker.file.given.values());
        let own = ConfirmedResources::new(first.resolved.view(), given);
        let mut client = derive(file);
        let findings = clients::keep_confirmed(&mut client, name, &derive(first.given.values()), &own);
        (client, findings)
    }

    /// Generates all files. `random` must come from a secure source; it determines the controller listener's
    /// credentials.
    ///
    /// # Errors
    ///
    /// [`GenerateError`] if the options do not fit the cluster, or an environment file cannot express a setting.
    pub fn generate(
        &self,
        options: &Options,
        reported: &BTreeMap<NodeId, ReportedVersions>,
        random: [u8; 32],
    ) -> Result<Generated, GenerateError> {
        let generated = apache::choose(options, |options| {
            let releases = Releases::new(&self.brokers, self.cluster, reported, options)?;
            let quorum = Quorum::new(self, options, Listener::new(&self.brokers, random), &[]);
            self.build(options, releases, quorum)
        })?;
        Ok(self.with_cost(generated))
    }

    /// Generates everything but the cost, which takes a pass over all partitions.
    fn build(
        &self,
        options: &Options,
        releases: Releases,
        quorum: Quorum,
    ) -> Result<Generated, GenerateError> {
        self.check(options)?;
        apache::check(options)?;
        self.brokers.iter().try_for_each(Broker::require_log_dirs)?;
        let order = self.order(options, &releases);
        let manifest = self.manifest(options, &releases, &quorum, order.as_ref())?;
        let context = Context {
            options,
            brokers: &self.brokers,
            metrics_ports: metrics::ports(&manifest, &self.brokers, options.metrics)?,
            manifest,
            quorum,
            shared: SharedSettings::new(&self.brokers, self.cluster, &releases),
            releases,
        };
        let mut configs = BTreeMap::new();
        for node in &context.manifest.nodes {
            let broker = self.template(node.id, &node.host);
            for stage in context.manifest.stages(node) {
                let mut document = match node.broker {
                    Some(_) => stages::broker(&context, broker, node, stage),
                    None => controllers::controller(&context, broker, node, stage),
                };
                if stage != Stage::Original {
                    lists::remove_empty(&mut document);
                }
                if let Some(key) = document.ineffective_key() {
                    return Err(broker.file.error(format!(
                        "node {} needs {key}, which no variable can set; {USE_CONTAINER}",
                        node.id
                    )));
                }
                configs.insert((node.id, stage), document);
            }
        }
        let first = &self.brokers[0];
        let file = context.with_old_defaults(first);
        let (broker_client, for_brokers) =
            self.client(BROKER_CLIENT, &file, |file| clients::for_brokers(first, file));
        let (controller_client, for_controllers) = self.client(CONTROLLER_CLIENT, &file, |file| {
            clients::for_controllers(first, file, &context.quorum.listener)
        });
        let mut findings = findings::all(self, &context, &configs);
        findings.extend(for_brokers.into_iter().filter(|_| !options.has_command_config));
        findings.extend(for_controllers);
        Ok(Generated {
            findings,
            broker_client,
            controller_client,
            given: self
                .brokers
                .iter()
                .map(|broker| (broker.id, broker.file.given.clone()))
                .collect(),
            cost: Cost::default(),
            required_plugin: None,
            order,
            metrics_ports: context.metrics_ports,
            manifest: context.manifest,
            configs,
        })
    }

    fn with_cost(&self, mut generated: Generated) -> Generated {
        let manifest = &generated.manifest;
        let files = Vec::from_iter(self.brokers.iter().map(|broker| broker.resolved.clone()));
        // The checks of the plan report a value that is invalid or unresolved.
        let config = StaticConfig::decode(&files, &manifest.source_release).unwrap_or_default();
        generated.cost = Cost::new(manifest, || self.cluster.health(config));
        generated
    }

    fn broker(&self, id: NodeId) -> Option<&Broker> {
        self.brokers.iter().find(|broker| broker.id == id)
    }

    /// Returns the broker whose settings a node gets: the node itself, else one on its host, else the first.
    fn template(&self, id: NodeId, host: &str) -> &Broker {
        let on_host = || self.brokers.iter().find(|broker| broker.endpoint.host == host);
        self.broker(id).or_else(on_host).unwrap_or(&self.brokers[0])
    }

    fn check(&self, options: &Options) -> Result<(), GenerateError> {
        let combined = options.controllers.keys().find(|id| self.broker(**id).is_some());
        let needs_kraft_bridge = options.method == Method::Online || options.keeps_controllers;
        if let Some(id) = combined.filter(|_| needs_kraft_bridge) {
            return Err(invalid(format!(
                "--controller {id} has the id of a broker, but a kraft-bridge controller cannot be a broker \
                 too; choose another id, or use --method offline without --keep-controllers"
            )));
        }
        if options.has_dynamic_quorum && options.release.metadata_version() < MetadataVersion::DYNAMIC_VOTERS
        {
            return Err(invalid(format!(
                "Kafka {} has no dynamic quorum; omit --dynamic-quorum, or raise --release-version",
                options.release
            )));
        }
        // The start scripts always run `kafka-storage format`, which then fails even on a formatted directory.
        if options.has_dynamic_quorum && !options.keeps_controllers {
            let controllers = options.controllers.iter();
            let mut files = controllers.map(|(id, endpoint)| &self.template(*id, &endpoint.host).file);
            if let Some(file) = files.find(|file| file.document.is_environment()) {
                return Err(file.error(String::from(
                    "the Apache and Confluent images cannot start a controller of a dynamic quorum from an \
                     environment file; omit --dynamic-quorum, or run `kraft-bridge plan` with --compose FILE or \
                     --statefulset NAME"
                )));
            }
        }
        Ok(())
    }

    /// Returns the brokers and controllers, ordered by id.
    fn nodes(&self, options: &Options) -> Result<Vec<Node>, GenerateError> {
        let mut nodes = BTreeMap::new();
        for (&id, endpoint) in &options.controllers {
            let host = endpoint.host.parse();
            let node = Node {
                id,
                host: host.map_err(|error| invalid(format!("{error}; pass --controller {id}@HOST:PORT")))?,
                form: self.template(id, &endpoint.host).file.document.form(),
                broker: None,
                controller: Some(endpoint.clone()),
                original: None,
            };
            nodes.insert(id, node);
        }
        for broker in &self.brokers {
            let node = Node {
                id: broker.id,
                host: broker.host()?,
                form: broker.file.document.form(),
                broker: Some(broker.endpoint.clone()),
                controller: options.controllers.get(&broker.id).cloned(),
                original: Some(broker.file.path().to_owned()),
            };
            nodes.insert(broker.id, node);
        }
        Ok(nodes.into_values().collect())
    }

    fn manifest(
        &self,
        options: &Options,
        releases: &Releases,
        quorum: &Quorum,
        order: Option<&Order>,
    ) -> Result<Manifest, GenerateError> {
        let cluster_id = ids::cluster_id(self.cluster).ok_or_else(|| {
            invalid("ZooKeeper has no readable /cluster/id; check the chroot in zookeeper.connect")
        })?;
        // Docker, Compose and shells have no quoting in common, and the images pass the id through a shell.
        let is_plain = cluster_id
            .chars()
            .all(|it| it.is_alphanumeric() || "%+,-./:=@_".contains(it));
        if !is_plain && self.brokers.iter().any(|it| it.file.document.is_environment()) {
            return Err(invalid(format!(
                "an environment file cannot set the cluster id {cluster_id:?}; {USE_CONTAINER}"
            )));
        }
        Ok(Manifest {
            format: Manifest::FORMAT,
            cluster_id,
            method: options.method,
            release: options.release,
            source_release: releases.oldest().to_string(),
            is_source_release_exact: releases.is_exact(),
            upgrade: releases.upgrade,
            raises_protocol: releases.raises_protocol,
            upgrades_in_dual_write: matches!(order, Some(Order::SameRelease | Order::InDualWrite)),
            controller_kind: options.controller_kind.unwrap_or_default(),
            keeps_controllers: options.keeps_controllers,
            can_hand_over: options.can_hand_over,
            has_dynamic_quorum: options.has_dynamic_quorum,
            node_principals: quorum.added_principals(&self.brokers),
            accepted: options.accepted.clone(),
            nodes: self.nodes(options)?,
            removed_brokers: Vec::new(),
            zookeeper: None,
        })
    }
}

impl Context<'_> {
    /// Returns the settings that a broker runs with, including the defaults that newer releases changed.
    fn with_old_defaults(&self, broker: &Broker) -> Properties {
        let mut document = translate::for_kafka_3(broker, self.releases.brokers[&broker.id]);
        translate::add_dynamic_configs(&mut document, broker);
        document.values().clone()
    }
}

fn invalid(problem: impl Into<String>) -> GenerateError {
    GenerateError::Options(problem.into())
}
