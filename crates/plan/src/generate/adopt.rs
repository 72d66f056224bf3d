//! Generates the plan of a migration that has already begun, from the brokers' current files.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::keys::{
    CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, CONTROLLER_QUORUM_VOTERS, INTER_BROKER_PROTOCOL_VERSION, NODE_ID,
    SUPER_USERS, ZOOKEEPER_CONNECT, ZOOKEEPER_METADATA_MIGRATION_ENABLE,
};
use kraft_bridge_config::{Properties, View, super_users};
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::config::encoder_secrets;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::properties::list_elements;

use super::broker::Broker;
use super::quorum::{Listener, Quorum, USER_PREFIX};
use super::releases::{MIGRATION_MIN, Releases, configured_protocol, lowest_protocol};
use super::translate::ZOOKEEPER_ONLY;
use super::{BrokerFile, GenerateError, Generated, Generator, Options, clients, invalid, original};
use crate::check::Mode;
use crate::check::definitions::is_listed;
use crate::document::Document;
use crate::{ConfirmedResources, RunningConfig};

/// The brokers' current files, and the quorum that they belong to.
#[derive(Debug)]
pub struct Adoption<'a> {
    files: Vec<&'a BrokerFile>,
    /// The files of dedicated controllers, which are optional.
    controller_files: Vec<&'a BrokerFile>,
    /// The settings of a node that connects to the controllers.
    node: Properties,
    listener: Listener,
}

/// The cluster before its migration, as far as that can be established.
#[derive(Debug)]
pub struct Origin {
    /// The result of [`Adoption::zookeeper`].
    pub zookeeper: Document,
    /// The release that the brokers ran.
    pub release: KafkaVersion,
    /// False if `release` is an assumption.
    pub is_exact: bool,
    /// The release of the metadata version during dual write.
    pub protocol: KafkaVersion,
}

impl<'a> Adoption<'a> {
    /// Takes the controller listener from the settings of a `node` that uses it.
    pub fn new(files: &'a [BrokerFile], node: Properties) -> Adoption<'a> {
        let listener = Listener::from_file(&node);
        let (files, controller_files) = files.iter().partition(|file| Mode::new(file.values()).is_broker);
        Adoption {
            controller_files,
            files,
            node,
            listener,
        }
    }

    /// Returns the configured addresses of the controllers, with their ids if the voters are static.
    pub fn controllers(&self, view: &View) -> Vec<(Option<NodeId>, Endpoint)> {
        let file = self.node.resolved(view);
        let list = file
            .non_empty(CONTROLLER_QUORUM_VOTERS)
            .or(file.get(CONTROLLER_QUORUM_BOOTSTRAP_SERVERS));
        let entries = list_elements(list.unwrap_or_default()).filter_map(|entry| {
            let (id, address) = entry.split_once('@').unwrap_or(("", entry));
            Some((id.parse().ok(), address.parse().ok()?))
        });
        entries.collect()
    }

    /// Returns true if a broker's file has the settings for the controller listener.
    pub fn has_migrating_broker(&self) -> bool {
        self.files.iter().any(|file| file.uses_controllers())
    }

    /// Returns true if the files are for a quorum that is dynamic, or will be at the end of the migration.
    pub fn has_dynamic_quorum(&self) -> bool {
        self.files
            .iter()
            .map(|file| file.values())
            .chain([&self.node])
            .any(|file| file.non_empty(CONTROLLER_QUORUM_BOOTSTRAP_SERVERS).is_some())
    }

    /// Returns the client properties for the controller at `endpoint`.
    ///
    /// # Errors
    ///
    /// [`GenerateError`] if the listeners in the first file are invalid.
    pub fn controller_client(&self, endpoint: &Endpoint) -> Result<Document, GenerateError> {
        let file = self
            .files
            .first()
            .copied()
            .ok_or_else(|| invalid("pass the brokers' files too"))?;
        // A client depends on neither the broker's id nor its address, which only the cluster may show.
        let cluster = LegacyCluster::default();
        let broker = Broker::at(NodeId(0), file.clone(), &cluster, BTreeMap::new(), Some(endpoint))?;
        Ok(clients::for_controllers(&broker, &broker.written, &self.listener))
    }

    /// Returns the settings in the files of dedicated controllers.
    pub fn controller_files(&self) -> Vec<Properties> {
        let files = self.controller_files.iter();
        files.map(|file| file.values().clone()).collect()
    }

    /// Takes the settings that the controllers have not reported from their files.
    pub fn complete(&self, running: &mut BTreeMap<NodeId, RunningConfig>) {
        for file in &self.controller_files {
            if let Some(id) = file.resolved.get(NODE_ID).and_then(|id| id.parse().ok()) {
                let config = RunningConfig::from_file(file.values());
                running
                    .entry(id)
                    .and_modify(|it| it.complete(&config))
                    .or_insert(config);
            }
        }
    }

    /// Takes the secrets that the running brokers have not reported from their files. On a listener that was set up by
    /// hand, each can have its own.
    pub fn complete_brokers(&self, cluster: &LegacyCluster, running: &mut BTreeMap<NodeId, RunningConfig>) {
        for file in self
            .files
            .iter()
            .filter(|file| file.uses_controllers() && self.listener.adopted.is_some())
        {
            if let Some(config) = file.id(cluster).ok().and_then(|id| running.get_mut(&id)) {
                config.complete(&RunningConfig::from_file(file.values()));
            }
        }
    }

    /// Returns the settings for ZooKeeper from a file, or else from a running controller and `connect`.
    ///
    /// # Errors
    ///
    /// [`GenerateError`] if they are incomplete.
    pub fn zookeeper(
        &self,
        controllers: &[&RunningConfig],
        connect: Option<&str>,
        view: &View,
    ) -> Result<Document, GenerateError> {
        let given = self.files.iter().chain(&self.controller_files);
        let own = ConfirmedResources::new(view, given.map(|file| file.values()));
        let controllers = controllers
            .iter()
            .map(|running| own.filter(running))
            .collect_vec();
        let files = self
            .files
            .iter()
            .map(|file| RunningConfig::from_file(file.values()));
        let mut all = files.chain(controllers.iter().cloned());
        let mut source = all
            .find(|it| it.properties().get(ZOOKEEPER_CONNECT).is_some())
            .unwrap_or_default();
        if connect.is_some() {
            source.assign(ZOOKEEPER_CONNECT, connect);
        }
        // A broker's file has only its own secret.
        let complete = controllers.iter().min_by_key(|it| it.hidden_keys().count());
        for file in complete.iter().map(|it| it.properties()) {
            for key in file
                .keys()
                .filter(|key| key.starts_with(encoder_secrets::PER_BROKER))
            {
                source.assign(key, file.get(key));
            }
        }
        let is_needed = |key: &str| is_listed(&ZOOKEEPER_ONLY, key) && !original::STAGE_KEYS.contains(&key);
        let hidden = source.hidden_keys().filter(|key| is_needed(key)).join(", ");
        if !hidden.is_empty() {
            return Err(invalid(format!(
                "a rollback needs {hidden}, which the controllers do not reveal or your files do not confirm; \
                 add a controller's file to --broker-config"
            )));
        }
        let mut document = Document::properties();
        for (key, value) in source
            .properties()
            .with_prefix("")
            .filter(|(key, _)| is_needed(key))
        {
            document.set(key, value);
        }
        if document.values().non_empty(ZOOKEEPER_CONNECT).is_none() {
            return Err(invalid(
                "no node has zookeeper.connect any more; pass --from zk://HOST:PORT/CHROOT with the ensemble that a \
                 revert would write to. It does not have to run now",
            ));
        }
        clients::copy_providers(&mut document, &source.properties());
        Ok(document)
    }

    /// Generates all files. [`Draft::refresh`](super::Draft::refresh) adds the settings of the running nodes.
    ///
    /// # Errors
    ///
    /// Same as [`Generator::new`] and [`Generator::generate`].
    pub fn generate(
        &self,
        cluster: &LegacyCluster,
        options: &Options,
        origin: &Origin,
    ) -> Result<Generated, GenerateError> {
        let protocol = self.protocol(origin);
        let name = protocol.protocol_name();
        let pinned = (origin.release.line() > protocol.line())
            .then_some((INTER_BROKER_PROTOCOL_VERSION, name.as_str()));
        let (zookeeper, principals) = (
            origin.zookeeper.values().with_overrides(pinned),
            self.added_principals(),
        );
        let mut files = Vec::new();
        for file in &self.files {
            let document = original::reconstruct(&file.document, file.id(cluster)?, &zookeeper, &principals);
            files.push(file.with_document(document));
        }
        let generator = Generator::new(files, cluster)?;
        let releases = Releases::decided(&generator.brokers, origin.release, origin.is_exact, protocol)
            .with_upgrade(options.method);
        let quorum = Quorum::new(&generator, options, self.listener.clone(), &principals);
        Ok(generator.with_cost(generator.build(options, releases, quorum)?))
    }

    /// Returns the `inter.broker.protocol.version` in the files for migration mode, if there are any.
    pub fn migration_protocol(&self) -> Option<KafkaVersion> {
        let migrating = self
            .files
            .iter()
            .filter(|file| file.resolved.is_true(ZOOKEEPER_METADATA_MIGRATION_ENABLE));
        let protocols = migrating.filter_map(|file| configured_protocol(&file.resolved));
        protocols.max().map(KafkaVersion::first_of_line)
    }

    /// Returns the protocol version of migration mode, which is below the metadata version for Kafka 3.4 and 3.5.
    fn protocol(&self, origin: &Origin) -> KafkaVersion {
        let own = origin.release.first_of_line();
        let is_usable = own >= lowest_protocol(self.files.iter().map(|file| &file.resolved), origin.release);
        let is_kept = is_usable && own < MIGRATION_MIN.first_of_line();
        self.migration_protocol()
            .unwrap_or(if is_kept { own } else { origin.protocol })
    }

    /// Returns the super users that the lost plan has added: its own user, and those that an old file lacks.
    fn added_principals(&self) -> Vec<String> {
        let [old, new] = [false, true].map(|is_new| {
            let file = self.files.iter().find(|file| file.uses_controllers() == is_new)?;
            Some(super_users(file.values().get(SUPER_USERS).unwrap_or_default()))
        });
        let is_added =
            |user: &String| user.contains(USER_PREFIX) || old.as_ref().is_some_and(|old| !old.contains(user));
        new.into_iter().flatten().filter(is_added).collect()
    }
}
