//! A broker's current file, and the broker that it belongs to.

use std::collections::BTreeMap;
use std::fs;
use std::path::{self, Path, PathBuf};

use kraft_bridge_config::keys::{
    ADVERTISED_HOST_NAME, ADVERTISED_LISTENERS, ADVERTISED_PORT, BROKER_ID, NODE_ID, PRINCIPAL_BUILDER_CLASS,
    SASL_MECHANISM_INTER_BROKER_PROTOCOL, ZOOKEEPER_CONNECT,
};
use kraft_bridge_config::legacy::{advertised_endpoints, listener_protocols, with_old_addresses};
use kraft_bridge_config::providers::references;
use kraft_bridge_config::{ConfigError, Properties, SaslMechanism, View, inter_broker_name};
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_files::PathError;
use kraft_bridge_metadata::records::SecurityProtocol;
use kraft_bridge_migration::legacy::{self, LegacyCluster};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;

use super::{GenerateError, translate};
use crate::check::definitions::Key;
use crate::check::{Mode, is_critical, warning_if};
use crate::confirmed::may_be_reference;
use crate::document::Document;
use crate::{ConfirmedResources, Host, RunningConfig, zookeeper};

/// The configuration file of a broker.
#[derive(Clone, Debug)]
pub struct BrokerFile {
    /// The file as it was passed.
    pub(super) given: Document,
    /// The file with the values that the broker runs with.
    pub(super) document: Document,
    /// The differences between the two, and the values that are unknown.
    pub(super) findings: Vec<Finding>,
    jaas_file: Option<PathBuf>,
    /// The id of the broker that the file was read from, if that is known.
    known_id: Option<NodeId>,
    /// The configuration with resolved references. Its values are compared, but never written.
    pub(super) resolved: Properties,
}

/// A broker, with the settings that it runs with.
#[derive(Clone, Debug)]
pub(super) struct Broker {
    pub(super) id: NodeId,
    pub(super) file: BrokerFile,
    /// The dynamic configs that a KRaft broker needs in its file.
    pub(super) dynamic: BTreeMap<String, String>,
    /// The file with those dynamic configs, and with unresolved references.
    pub(super) written: Properties,
    /// The file with those dynamic configs, and with resolved references.
    pub(super) resolved: Properties,
    /// The name of each listener's security protocol, by listener name.
    pub(super) protocols: BTreeMap<String, &'static str>,
    /// The name of the inter-broker listener.
    pub(super) listener: String,
    /// The advertised address of that listener.
    pub(super) endpoint: Endpoint,
}

impl BrokerFile {
    /// Reads a properties file or an environment file, and the files that it refers to. `jaas_file` is the
    /// broker's JAAS file; by default, the one in `KAFKA_OPTS`.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if the file is unreadable or malformed.
    pub fn load(path: &Path, jaas_file: Option<&Path>, view: &View) -> Result<BrokerFile, ConfigError> {
        let content = fs::read(path).map_err(PathError::at(path))?;
        let path = path::absolute(path).map_err(PathError::at(path))?;
        Ok(BrokerFile::new(
            Document::parse(&path, &content)?,
            jaas_file,
            view,
        ))
    }

    pub(super) fn new(document: Document, jaas_file: Option<&Path>, view: &View) -> BrokerFile {
        let resolved = document.values().resolved(view).with_jaas_file(jaas_file);
        BrokerFile {
            given: document.clone(),
            document,
            findings: Vec::new(),
            jaas_file: jaas_file.map(Path::to_owned),
            known_id: None,
            resolved,
        }
    }

    /// Names the broker that the file was read from. Brokers with generated ids can have equal files.
    #[must_use]
    pub fn with_id(mut self, id: NodeId) -> BrokerFile {
        self.known_id = Some(id);
        self
    }

    /// Returns the settings, with unresolved references.
    pub fn values(&self) -> &Properties {
        self.document.values()
    }

    /// Returns the settings, with the references resolved in the broker's view.
    pub fn resolved(&self) -> &Properties {
        &self.resolved
    }

    /// Checks that this file can supply a plan's client properties, which are resolved like the file of the `first` node.
    ///
    /// # Errors
    ///
    /// [`GenerateError`] if a reference would then yield a value that only the first node has, other than for the
    /// setting in which that node uses it.
    pub fn require_own_references(&self, first: &BrokerFile) -> Result<(), GenerateError> {
        let (own, borrowed) = (self.values(), self.values().resolved(first.resolved.view()));
        let is_shared = |key: &str, value: &str| {
            let mut settings = first.values().with_prefix("");
            settings.any(|(other, known)| {
                Key::parse(other).name == Key::parse(key).name && references(known).eq(references(value))
            })
        };
        let is_foreign = |(key, value): &(&str, &str)| {
            ![Some(*value), self.resolved.get(key)].contains(&borrowed.get(key)) && !is_shared(key, value)
        };
        let Some((key, _)) = own
            .with_prefix("")
            .filter(|(key, _)| is_for_clients(key))
            .find(is_foreign)
        else {
            return Ok(());
        };
        Err(self.error(format!(
            "the config provider in {key} has another value on the first broker, whose files this host connects with; \
             set the value directly, or adopt the migration with --broker-config (docs/guides/begun-by-hand.md)"
        )))
    }

    /// Returns true if the file is for migration mode or KRaft mode.
    pub fn uses_controllers(&self) -> bool {
        Mode::new(&self.resolved).uses_controllers
    }

    /// Returns the advertised and the bound address of each listener.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if a listener is malformed.
    pub fn listeners(&self) -> Result<Vec<(Endpoint, Endpoint)>, ConfigError> {
        let mut document = self.document.clone();
        document.remove(|key| [ADVERTISED_LISTENERS, ADVERTISED_HOST_NAME, ADVERTISED_PORT].contains(&key));
        let advertised = endpoints(&self.resolved)?;
        let bound = endpoints(&document.values().resolved(self.resolved.view()))?.into_iter();
        Ok(bound
            .map(|(name, bound)| (advertised.get(&name).unwrap_or(&bound).clone(), bound))
            .collect())
    }

    /// Returns the advertised host of the inter-broker listener, if the file has one.
    pub fn advertised_host(&self) -> Option<String> {
        let endpoint = endpoints(&self.resolved)
            .ok()?
            .remove(&inter_broker_name(&self.resolved))?;
        Some(endpoint.host).filter(|host| !matches!(host.as_str(), "" | "0.0.0.0" | "::"))
    }

    /// Returns the same given file with other settings.
    pub(super) fn with_document(&self, document: Document) -> BrokerFile {
        BrokerFile {
            given: self.given.clone(),
            known_id: self.known_id,
            ..BrokerFile::new(document, self.jaas_file.as_deref(), self.resolved.view())
        }
    }

    /// Returns the broker that a file of any stage belongs to.
    pub(super) fn id(&self, cluster: &LegacyCluster) -> Result<NodeId, GenerateError> {
        if !Mode::new(&self.resolved).is_broker {
            return Err(self.error("this is a controller's file; pass only those of brokers".to_owned()));
        }
        let id = self.configured_id()?.or(self
            .resolved
            .parsed(NODE_ID, "a number")?
            .filter(|id| *id >= 0)
            .map(NodeId));
        id.map_or_else(|| self.registered_id(&Vec::from_iter(&cluster.brokers)), Ok)
    }

    /// Takes the values of the running broker, or reports why they are unknown.
    pub(super) fn with_running(self, id: NodeId, running: Result<RunningConfig, String>) -> BrokerFile {
        let mut document = self.document.clone();
        let mut findings = Vec::new();
        let unknown = match running {
            Ok(running) => {
                let own = ConfirmedResources::new(self.resolved.view(), [self.given.values()]);
                findings = own.findings(id, &running, document.values());
                findings.extend(own.filter(&running).update(&mut document, id));
                let missing = running
                    .hidden_keys()
                    .filter(|key| self.resolved.get(key).is_none());
                findings.extend(missing.map(|key| self.missing_value(id, key)));
                let problem =
                    format!("broker {id} does not reveal passwords, super users or plugin settings");
                (!running.is_complete()).then_some((problem, Severity::Info))
            }
            Err(reason) => Some((
                format!("the settings of broker {id} are unknown: {reason}"),
                Severity::Warning,
            )),
        };
        findings.extend(unknown.map(|(problem, severity)| {
            let finding = Code::SettingsNotChecked.at_file(self.path(), problem);
            let impact = "the plan has the file's values, and `apply` compares them on the broker's host";
            finding.with_severity(severity).with_advice(impact, "")
        }));
        BrokerFile {
            findings,
            ..self.with_document(document)
        }
    }

    fn missing_value(&self, id: NodeId, key: &str) -> Finding {
        let problem = format!("broker {id} runs with a hidden value for {key}, which the file does not set");
        let finding = Code::RestartChangesSetting.at_key(self.path().display(), key, problem).with_advice(
            "the broker would restart without it",
            "copy the value from the broker's command line or its own file into this file, and plan again",
        );
        let uses_tls = listener_protocols(&self.resolved)
            .is_ok_and(|all| all.values().any(|name| name.ends_with("SSL")));
        let is_unused = key.starts_with("ssl.") && !uses_tls;
        warning_if(is_unused || !is_critical(key), finding)
    }

    pub(super) fn path(&self) -> &Path {
        self.resolved.path()
    }

    pub(super) fn error(&self, problem: String) -> GenerateError {
        let path = self.path().to_owned();
        GenerateError::File { path, problem }
    }

    pub(super) fn duplicate_error(&self, other: &BrokerFile, id: NodeId) -> GenerateError {
        let other = other.path().display();
        self.error(format!(
            "{other} also belongs to broker {id}; pass each broker's file once"
        ))
    }

    /// Returns `broker.id`; `None` if the broker generated an id that is not known.
    fn configured_id(&self) -> Result<Option<NodeId>, ConfigError> {
        let id = self.resolved.parsed(BROKER_ID, "a number")?;
        Ok(id.filter(|id| *id >= 0).map(NodeId).or(self.known_id))
    }

    /// Returns the id of the only broker among `candidates` whose registration has this file's listeners.
    fn registered_id(&self, candidates: &[(&NodeId, &legacy::Broker)]) -> Result<NodeId, GenerateError> {
        let own = endpoints(&self.resolved)?;
        let has_listeners = |broker: &legacy::Broker| {
            own.iter().all(|(name, own)| {
                let other = broker.endpoints.get(name);
                other.is_some_and(|other| {
                    other.port == own.port && (own.host.is_empty() || other.host == own.host)
                })
            })
        };
        let matching: Vec<_> = candidates
            .iter()
            .filter(|(_, broker)| has_listeners(broker))
            .collect();
        match matching[..] {
            [(id, _)] => Ok(**id),
            _ => Err(self.error(format!(
                "broker.id is not set, and {} running brokers have this file's listeners; copy broker.id from \
                 the broker's meta.properties into the file",
                matching.len()
            ))),
        }
    }
}

impl Broker {
    /// Returns the key and the class of a principal builder that is not Kafka's. That of all listeners is preferred.
    pub(super) fn custom_principal_builder(&self) -> Option<(&str, &str)> {
        let is_custom = |class: &str| !class.is_empty() && !class.starts_with("org.apache.kafka.");
        let settings = self.written.with_prefix("");
        settings
            .filter(|(key, class)| key.ends_with(PRINCIPAL_BUILDER_CLASS) && is_custom(class))
            .min_by_key(|(key, _)| key.len())
    }

    pub(super) fn new(
        id: NodeId,
        file: BrokerFile,
        cluster: &LegacyCluster,
    ) -> Result<Broker, GenerateError> {
        let dynamic = translate::static_dynamic_configs(cluster, id, &file.resolved);
        Broker::at(id, file, cluster, dynamic, None)
    }

    /// Creates a broker with these `dynamic` configs, which has the address `known` unless it is registered.
    pub(super) fn at(
        id: NodeId,
        file: BrokerFile,
        cluster: &LegacyCluster,
        dynamic: BTreeMap<String, String>,
        known: Option<&Endpoint>,
    ) -> Result<Broker, GenerateError> {
        let overrides = || dynamic.iter().map(|(key, value)| (key.as_str(), value.as_str()));
        let resolved = file.resolved.with_overrides(overrides());
        let listener = inter_broker_name(&resolved);
        let registered = cluster.brokers.get(&id).and_then(|broker| {
            // If the listeners are not in the file, one without security can still serve DescribeConfigs.
            let is_plain = |other: &&legacy::Endpoint| other.security_protocol == SecurityProtocol::Plaintext;
            let mut all = broker.endpoints.values();
            broker
                .endpoints
                .get(&listener)
                .or(all.clone().find(is_plain))
                .or(all.next())
        });
        let registered = registered.map(legacy::Endpoint::address);
        let configured = endpoints(&resolved)?.remove(&listener);
        let protocols = listener_protocols(&resolved)?;
        let endpoint = registered
            .or(known.cloned())
            .or(configured)
            .filter(|endpoint| !endpoint.host.is_empty());
        let Some(endpoint) = endpoint.filter(|_| protocols.contains_key(&listener)) else {
            return Err(file.error(format!(
                "the address of broker {id}'s inter-broker listener {listener} is unknown; start the broker, \
                 and check listeners and advertised.listeners"
            )));
        };
        Ok(Broker {
            id,
            written: file.document.values().with_overrides(overrides()),
            resolved,
            file,
            dynamic,
            protocols,
            listener,
            endpoint,
        })
    }

    /// Returns the host of the inter-broker listener.
    pub(super) fn host(&self) -> Result<Host, GenerateError> {
        self.endpoint.host.parse().map_err(|error| {
            self.file.error(format!(
                "broker {0}: {error}; start the broker with a valid advertised.listeners, and check the znode \
                 /brokers/ids/{0}",
                self.id
            ))
        })
    }

    /// Fails if the log directory would be the default of a container image.
    pub(super) fn require_log_dirs(&self) -> Result<(), GenerateError> {
        if !self.file.document.is_environment() || translate::has_log_dirs(&self.resolved) {
            return Ok(());
        }
        Err(self.file.error(
            "the log directory is not set, and its default depends on the container image; set \
             KAFKA_LOG_DIRS to the directory that the broker uses"
                .to_owned(),
        ))
    }

    /// Returns the name of a listener's security protocol.
    pub(super) fn protocol(&self, listener: &str) -> &'static str {
        self.protocols.get(listener).copied().unwrap_or("PLAINTEXT")
    }

    /// Returns the `zookeeper.connect` that the broker runs with.
    pub(super) fn zookeeper_connect(&self) -> &str {
        self.resolved.get(ZOOKEEPER_CONNECT).unwrap_or_default()
    }

    /// Returns the SASL mechanism between brokers.
    pub(super) fn mechanism(&self) -> &str {
        mechanism(&self.resolved)
    }
}

/// Returns the `zookeeper.connect` for a host without a broker. It prefers an address that the operator has put into a
/// broker's file to one that is derived from `localhost`.
pub(super) fn zookeeper_for_other_hosts(brokers: &[Broker]) -> String {
    let values = brokers.iter().map(|broker| {
        let given = broker.file.given.values().get(ZOOKEEPER_CONNECT);
        let given = given.filter(|connect| !may_be_reference(connect));
        (
            broker.endpoint.host.as_str(),
            given.unwrap_or(broker.zookeeper_connect()),
        )
    });
    zookeeper::for_other_hosts(&Vec::from_iter(values))
}

/// Returns true if a plan that adopts a migration can connect with a setting.
fn is_for_clients(key: &str) -> bool {
    let name = Key::parse(key).name;
    [
        "controller.",
        "sasl.",
        "ssl.",
        "zookeeper.",
        "authorizer.zookeeper.",
        "password.encoder.",
    ]
    .iter()
    .any(|prefix| name.starts_with(prefix))
}

/// Returns the brokers that the files belong to, ordered by id.
pub(super) fn identify(
    files: Vec<BrokerFile>,
    cluster: &LegacyCluster,
) -> Result<Vec<Broker>, GenerateError> {
    let configured: Vec<_> = files
        .iter()
        .map(BrokerFile::configured_id)
        .collect::<Result<_, _>>()?;
    let candidates = cluster
        .brokers
        .iter()
        .filter(|(id, _)| !configured.contains(&Some(**id)));
    let candidates: Vec<_> = candidates.collect();
    let mut brokers = BTreeMap::<NodeId, Broker>::new();
    for (file, id) in files.into_iter().zip(&configured) {
        let id = id.map_or_else(|| file.registered_id(&candidates), Ok)?;
        if let Some(other) = brokers.get(&id) {
            return Err(file.duplicate_error(&other.file, id));
        }
        brokers.insert(id, Broker::new(id, file, cluster)?);
    }
    Ok(brokers.into_values().collect())
}

/// Returns the advertised addresses, including those that `host.name` and `port` set.
pub(super) fn endpoints(file: &Properties) -> Result<BTreeMap<String, Endpoint>, ConfigError> {
    if translate::may_use_old_addresses(file) {
        advertised_endpoints(&with_old_addresses(file))
    } else {
        advertised_endpoints(file)
    }
}

fn mechanism(file: &Properties) -> &str {
    file.non_empty(SASL_MECHANISM_INTER_BROKER_PROTOCOL)
        .unwrap_or(SaslMechanism::DEFAULT.name())
}
