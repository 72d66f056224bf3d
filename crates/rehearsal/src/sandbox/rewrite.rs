//! Rewrites static configs, dynamic configs and JVM options for the sandbox.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use itertools::Itertools;
use kraft_bridge_config::View;
use kraft_bridge_config::keys::{
    ADVERTISED_LISTENERS, CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, CONTROLLER_QUORUM_VOTERS,
    KRAFT_BRIDGE_METRICS_ADDRESS, LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS, LOG_DIRS, SASL_JAAS_CONFIG,
};
use kraft_bridge_config::legacy::DEFAULT_LISTENER;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_node::kafka::allowed::{file_property, is_value_option};
use kraft_bridge_node::kafka::variables::{OPTIONS, joined_options};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;

use super::addresses::{LOOPBACK, NO_CONTROLLER, is_literal, listeners, redirect};
use super::security::{added_listeners, added_protocols};
use super::{CONTROLLER_ADMIN, DIRECTORY_KEYS, Sandbox, SandboxNode};
use crate::copies;
use crate::nodes::{PlannedNode, Settings, is_store, settings};

/// Keys that are removed, and why. Their defaults disable the feature.
const DISABLED: [(&str, &str); 5] = [
    ("metric.reporters", "reporters connect to other systems"),
    ("kafka.metrics.reporters", "reporters write to other systems"),
    (
        "remote.log.storage.system.enable",
        "remote storage contains production data",
    ),
    ("max.connections.per.ip", "all connections come from one address"),
    ("max.connections.per.ip.overrides", "it names other hosts"),
];
/// The log cleaner allocates this buffer at startup, and a production size does not fit into the heap.
const CLEANER_BUFFER: (&str, &str) = ("log.cleaner.dedupe.buffer.size", "16777216");
/// Prefixes of the system properties that open ports, connect to other hosts, or select files to write.
const NOT_ISOLATED: [&str; 6] = [
    "-Dcom.sun.management.",
    "-Djava.rmi.",
    "-Djava.security.krb5.",
    "-Djava.util.logging.",
    "-Dlog4j",
    "-Dkafka.logs.dir",
];

impl Sandbox {
    /// Returns the configurations to start, and rewrites the dynamic configs in `cluster`. The checks can authenticate as
    /// `users`. Adds what was disabled to `omitted`.
    pub(crate) fn rewrite<'a>(
        &self,
        started: &[&'a PlannedNode],
        users: &BTreeSet<String>,
        cluster: &mut LegacyCluster,
        omitted: &mut BTreeSet<String>,
    ) -> Vec<SandboxNode<'a>> {
        cluster.broker_configs.retain(|scope, configs| {
            let node = started.iter().find(|node| Some(node.id()) == *scope);
            self.disable_external(configs, omitted);
            match node {
                Some(node) => self.relocate(node, configs),
                // Kafka ignores cluster-wide values of these keys.
                None => configs.retain(|key, _| !is_relocated(key)),
            }
            self.rewrite_dynamic_security(started, configs);
            node.is_some() || scope.is_none()
        });
        for configs in cluster.topic_configs.values_mut() {
            // A broker without remote storage does not start with such topics.
            configs.retain(|key, _| !key.starts_with("remote."));
        }
        let nodes = started.iter().map(|planned| {
            let mut settings = settings(&planned.config.properties);
            if settings.get(LISTENERS).is_none_or(String::is_empty) {
                settings.insert(LISTENERS.to_owned(), DEFAULT_LISTENER.to_owned());
            }
            let log_dirs = planned
                .config
                .log_dirs
                .iter()
                .map(|path| path.display())
                .join(",");
            settings.insert(LOG_DIRS.to_owned(), log_dirs);
            self.disable_external(&mut settings, omitted);
            self.relocate(planned, &mut settings);
            settings.insert(CLEANER_BUFFER.0.to_owned(), CLEANER_BUFFER.1.to_owned());
            self.rewrite_security(planned, users, &mut settings, omitted);
            SandboxNode { planned, settings }
        });
        nodes.collect()
    }

    /// Returns the options in `KAFKA_OPTS` that are on the allow list, and adds the names of the others to `omitted`.
    /// An operator who `trusts_plugins` has allowed any code, and so the system properties of that code too.
    pub(crate) fn jvm_options(
        &self,
        view: &View,
        trusts_plugins: bool,
        omitted: &mut BTreeSet<String>,
    ) -> Vec<String> {
        let (mut options, mut dropped) = (Vec::new(), Vec::new());
        for option in joined_options(view.variable(OPTIONS).unwrap_or_default().split_whitespace()) {
            let (name, value) = option.split_once('=').unwrap_or((&option, ""));
            let is_isolated = !NOT_ISOLATED.iter().any(|prefix| name.starts_with(prefix))
                && !redirect(name, &mut value.to_owned(), &self.names)
                && self.production_dir(value).is_none();
            match file_property(&option) {
                _ if !is_isolated => dropped.push(name.to_owned()),
                Some((_, path)) => options.push(format!("{name}={}", copies::location(path, view))),
                None if is_value_option(&option) => options.push(option),
                None if trusts_plugins && name.starts_with("-D") => {
                    options.push(copies::relocate_words(&option, view))
                }
                None => dropped.push(name.to_owned()),
            }
        }
        if !dropped.is_empty() {
            omitted.insert(format!(
                "these options in KAFKA_OPTS, of which --trust-plugins passes on a plugin's properties: {}",
                dropped.join(" ")
            ));
        }
        options
    }

    /// Returns the text of a node's JAAS file with the paths of the copies, and without the addresses of other systems.
    pub(crate) fn jaas_file(&self, text: &str, view: &View, omitted: &mut BTreeSet<String>) -> String {
        let mut text = copies::relocate_words(text, view);
        if redirect(SASL_JAAS_CONFIG, &mut text, &self.names) {
            omitted.insert("the address in the JAAS file, which was made unreachable".to_owned());
        }
        text
    }

    /// Removes or redirects the settings that name other systems or production directories.
    fn disable_external(&self, settings: &mut Settings, omitted: &mut BTreeSet<String>) {
        for (key, reason) in DISABLED {
            let is_enabled = |value: String| !value.is_empty() && !value.eq_ignore_ascii_case("false");
            if settings.remove(key).is_some_and(is_enabled) {
                omitted.insert(format!("{key}, because {reason}"));
            }
        }
        settings.remove(CLEANER_BUFFER.0);
        // Apache Kafka ignores this address, so its removal omits nothing.
        settings.remove(KRAFT_BRIDGE_METRICS_ADDRESS);
        // The value is a program, and Kerberos is not rehearsed.
        settings.retain(|key, _| !key.ends_with("sasl.kerberos.kinit.cmd"));
        settings.retain(|key, value| {
            if is_relocated(key) || is_store(key) {
                return true;
            }
            if redirect(key, value, &self.names) {
                omitted.insert(format!("the address in {key}, which was made unreachable"));
            }
            let is_in_production = self.production_dir(value).is_some();
            if is_in_production {
                omitted.insert(format!("{key}, because it names a file in a log directory"));
            }
            !is_in_production
        });
    }

    /// Moves a node's listeners, controllers and directories into the sandbox, and adds the listeners for the checks.
    fn relocate(&self, node: &PlannedNode, settings: &mut Settings) {
        let added = || added_listeners(node).into_keys();
        for (key, value) in settings.iter_mut().filter(|(_, value)| !value.is_empty()) {
            let elements = value
                .split(',')
                .map(str::trim)
                .filter(|element| !element.is_empty());
            *value = match key.as_str() {
                LISTENERS => self.listeners(node, value, added()),
                // Before Kafka 3.9, a controller listener must not be advertised.
                ADVERTISED_LISTENERS => {
                    self.listeners(node, value, added().filter(|name| name != CONTROLLER_ADMIN))
                }
                CONTROLLER_QUORUM_VOTERS | CONTROLLER_QUORUM_BOOTSTRAP_SERVERS => {
                    elements.map(|element| self.controller(element)).join(",")
                }
                key if DIRECTORY_KEYS.contains(&key) && value != "*" => {
                    elements.map(|path| self.directory(node.id(), path)).join(",")
                }
                _ => continue,
            };
        }
        if let Some(map) = settings
            .get_mut(LISTENER_SECURITY_PROTOCOL_MAP)
            .filter(|map| !map.is_empty())
        {
            map.push_str(&added_protocols(node));
        }
    }

    fn listeners(&self, node: &PlannedNode, value: &str, added: impl Iterator<Item = String>) -> String {
        let own = listeners(value).map(|(name, Endpoint { host, .. })| {
            let host = local(if host.is_empty() { &node.host } else { &host }).to_owned();
            (name, host)
        });
        let added = added.map(|name| (name, LOOPBACK.to_owned()));
        let all = own.chain(added).unique_by(|(name, _)| name.clone());
        all.map(|(name, host)| format!("{name}://{host}:{}", self.port(node.id(), &name)))
            .join(",")
    }

    /// Rewrites `ID@host:port` or `host:port`. An address at which no controller listens remains unreachable.
    fn controller(&self, element: &str) -> String {
        let (id, address) = element.split_at(element.find('@').map_or(0, |at| at + 1));
        let endpoint = address.parse().ok();
        match endpoint.and_then(|endpoint| self.controllers.get_key_value::<Endpoint>(&endpoint)) {
            Some((endpoint, port)) => format!("{id}{}:{port}", local(&endpoint.host)),
            None => format!("{id}{NO_CONTROLLER}:1"),
        }
    }

    /// Returns the replacement of a directory. Equal paths stay equal, and different ones different.
    fn directory(&self, node: NodeId, path: &str) -> String {
        let path: PathBuf = Path::new(path).components().collect();
        let name = path.to_string_lossy().replace('_', "__").replace('/', "_-");
        format!("{}/{node}/dir{name}", self.root.display())
    }
}

/// Returns true if [`Sandbox::relocate`] rewrites the key.
fn is_relocated(key: &str) -> bool {
    [
        LISTENERS,
        ADVERTISED_LISTENERS,
        CONTROLLER_QUORUM_VOTERS,
        CONTROLLER_QUORUM_BOOTSTRAP_SERVERS,
    ]
    .contains(&key)
        || DIRECTORY_KEYS.contains(&key)
}

/// Keeps a name, which certificates contain, and replaces an IP address.
fn local(host: &str) -> &str {
    if is_literal(host) { LOOPBACK } else { host }
}
