//! The nodes of a plan, and the choice of those to start.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::bail;
use itertools::Itertools;
use kraft_bridge_config::keys::{ADVERTISED_LISTENERS, LISTENERS};
use kraft_bridge_config::providers::{Provider, references};
use kraft_bridge_config::{KafkaConfig, Properties};
use kraft_bridge_migration::legacy::LegacyCluster;
pub(super) use kraft_bridge_node::kafka::{Settings, encode, is_kafka_key, is_store};
use kraft_bridge_plan::{Plan, Stage};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;

use crate::copies::{relocate_dynamic, relocate_settings};

/// Up to this many brokers, all are started.
const SMALL_CLUSTER: usize = 3;
/// Maximum number of brokers to start, unless more are combined nodes.
const BROKERS_MAX: usize = 8;
/// Endings of the keys whose values identify a broker, and do not make its configuration distinct.
const IDENTITY_KEYS: [&str; 8] = [
    "node.id",
    "broker.id",
    "broker.rack",
    "log.dir",
    "log.dirs",
    "keystore.location",
    "ssl.keystore.key",
    "ssl.keystore.certificate.chain",
];

/// A node with its final configuration.
pub(super) struct PlannedNode {
    /// The host that it runs on.
    pub(super) host: String,
    /// The plan's file.
    pub(super) config: KafkaConfig,
    /// Its dynamic configs, including the cluster-wide ones.
    pub(super) dynamic: Settings,
}

impl PlannedNode {
    pub(super) fn id(&self) -> NodeId {
        self.config.node_id
    }

    /// Returns the path of the plan's file.
    pub(super) fn file(&self) -> &Path {
        self.config.properties.path()
    }

    /// Returns the settings in effect: the file's, overridden by the dynamic configs.
    pub(super) fn effective(&self) -> Settings {
        let mut settings = settings(&self.config.properties);
        settings.extend(self.dynamic.clone());
        settings
    }

    /// Returns the configuration in effect.
    pub(super) fn effective_config(&self) -> anyhow::Result<KafkaConfig> {
        let dynamic = self
            .dynamic
            .iter()
            .map(|(key, value)| (key.as_str(), value.as_str()));
        Ok(KafkaConfig::decode(
            self.config.properties.with_overrides(dynamic),
        )?)
    }

    /// Returns the SASL listeners that the node opens or connects to.
    pub(super) fn sasl_listeners(&self) -> Vec<String> {
        let listeners = &self.config.listeners;
        let opened = listeners.listeners.iter().map(|listener| &listener.name);
        let names = opened.chain(listeners.controller_names.first()).unique();
        names.filter(|name| listeners.uses_sasl(name)).cloned().collect()
    }

    /// Fails unless the node's key stores and trust stores are on this host, with their passwords.
    pub(super) fn require_stores(&self) -> anyhow::Result<()> {
        let file = &self.config.properties;
        let is_built_in =
            |(name, _): (&str, &str)| file.provider(name).is_some_and(|it| it != Provider::Custom);
        let is_missing =
            |(key, value): &(&str, &str)| key.contains("ssl.") && references(value).any(is_built_in);
        if let Some((key, _)) = file.with_prefix("").find(is_missing) {
            let fix = if file.view().is_local() {
                "export the variable or copy the file that it refers to"
            } else {
                "provide the variable or the file on the broker, and run `kraft-bridge plan --refresh`"
            };
            bail!(
                "{}: {key}: its config provider has no value on this host, so node {} cannot be started; {fix}",
                self.file().display(),
                self.id()
            );
        }
        if let Some((key, path)) = self.missing_store() {
            bail!(
                "{}: {key}: {path} is not on this host, so node {} cannot be started; run the rehearsal on a host \
                 that has the store, or copy it to this path",
                self.file().display(),
                self.id()
            );
        }
        Ok(())
    }

    fn missing_store(&self) -> Option<(String, String)> {
        // A config provider's reference is left to Kafka.
        let is_missing = |path: &str| !path.is_empty() && !path.contains("${") && !Path::new(path).exists();
        let mut settings = self.effective().into_iter();
        settings.find(|(key, path)| is_store(key) && is_missing(path))
    }

    /// Returns the settings without the values that differ on every broker.
    fn signature(&self) -> Settings {
        let mut settings = self.effective();
        for (key, value) in &mut settings {
            if key == LISTENERS || key == ADVERTISED_LISTENERS {
                *value = value
                    .split(',')
                    .filter_map(|entry| entry.split("://").next())
                    .join(",");
            } else if IDENTITY_KEYS.iter().any(|ending| key.ends_with(ending)) {
                value.clear();
            }
        }
        settings
    }
}

/// Returns the keys and values of a file.
pub(super) fn settings(properties: &Properties) -> Settings {
    let entries = properties.with_prefix("");
    entries
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
}

/// Reads the final configuration of every node.
///
/// # Errors
///
/// Fails if a file is unreadable or invalid.
pub(super) fn load(plan: &Plan, cluster: &mut LegacyCluster) -> anyhow::Result<Vec<PlannedNode>> {
    if let Some((defaults, first)) = cluster
        .broker_configs
        .get_mut(&None)
        .zip(plan.manifest.brokers().next())
    {
        relocate_dynamic(defaults, &plan.load_config(first, Stage::Final)?);
    }
    let nodes = plan.manifest.nodes.iter().map(|node| {
        let file = plan.load_config(node, Stage::Final)?;
        let mut values = settings(&file);
        relocate_settings(&mut values, file.view());
        if let Some(own) = cluster.broker_configs.get_mut(&Some(node.id)) {
            relocate_dynamic(own, &file);
        }
        let moved = values.iter().map(|(key, value)| (key.as_str(), value.as_str()));
        let scopes = [None, Some(node.id)]
            .into_iter()
            .filter(|_| node.broker.is_some());
        let dynamic = scopes.filter_map(|scope| cluster.broker_configs.get(&scope));
        Ok(PlannedNode {
            host: node.host.to_string(),
            config: KafkaConfig::decode(
                file.with_overrides(moved.filter(|(key, value)| file.get(key) != Some(value))),
            )?,
            dynamic: dynamic.flat_map(Clone::clone).collect(),
        })
    });
    nodes.collect()
}

/// Returns the nodes to start: all controllers, and in a large cluster one broker per distinct configuration. Adds
/// the other brokers to `omitted`.
pub(super) fn select<'a>(nodes: &'a [PlannedNode], omitted: &mut BTreeSet<String>) -> Vec<&'a PlannedNode> {
    let is_small = nodes.iter().filter(|node| node.config.roles.broker).count() <= SMALL_CLUSTER;
    let (mut started, mut brokers): (Vec<_>, Vec<_>) =
        nodes.iter().partition(|node| node.config.roles.controller);
    let mut signatures: BTreeSet<Settings> = started.iter().map(|node| node.signature()).collect();
    // A broker whose stores are on this host represents the others.
    brokers.sort_by_cached_key(|broker| broker.missing_store().is_some());
    let (mut represented, mut excess) = (BTreeSet::new(), BTreeSet::new());
    for broker in brokers {
        let is_distinct = !signatures.contains(&broker.signature());
        if !is_distinct && (!is_small || broker.missing_store().is_some()) {
            represented.insert(broker.id());
        } else if started.iter().filter(|node| node.config.roles.broker).count() >= BROKERS_MAX {
            excess.insert(broker.id());
        } else {
            signatures.insert(broker.signature());
            started.push(broker);
        }
    }
    for (ids, reason) in [
        (
            represented,
            "differ from a started one only in id, rack, addresses, directories and key store",
        ),
        (
            excess,
            "have distinct configurations, but exceed the number of brokers to start",
        ),
    ] {
        if !ids.is_empty() {
            omitted.insert(format!("brokers that {reason}: {}", short_list(ids)));
        }
    }
    started.sort_by_key(|node| node.id());
    started
}

#[cfg(test)]
pub(super) mod testing {
    use super::*;

    /// Returns a node whose file has these lines after those that every node needs.
    pub(crate) fn node(id: i32, host: &str, lines: &str) -> PlannedNode {
        let text = format!(
            "node.id={id}\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.voters=100@c1:9093\nlog.dirs=/data/{id}\nlisteners=PLAINTEXT://{host}:9092\n{lines}"
        );
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        PlannedNode {
            host: host.to_owned(),
            config: KafkaConfig::decode(properties).unwrap(),
            dynamic: Settings::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::testing::node;
    use super::*;

    fn selected(count: i32, lines: impl Fn(i32) -> String) -> (Vec<i32>, String) {
        let nodes: Vec<_> = (1..=count)
            .map(|id| node(id, &format!("b{id}"), &lines(id)))
            .collect();
        let mut omitted = BTreeSet::new();
        let ids = select(&nodes, &mut omitted)
            .iter()
            .map(|node| node.id().0)
            .collect();
        (ids, omitted.iter().join("\n"))
    }

    #[test]
    fn small_cluster_starts_every_broker() {
        assert_eq!(selected(3, |_| String::new()), (vec![1, 2, 3], String::new()));
    }

    #[test]
    fn large_cluster_starts_one_broker_per_configuration() {
        let (ids, omitted) = selected(5, |id| {
            format!("broker.rack=r{id}\nnum.io.threads={}", 1 + id / 4)
        });
        assert_eq!(ids, [1, 4]);
        assert!(omitted.ends_with("key store: 2, 3, 5"), "{omitted}");

        let (ids, omitted) = selected(10, |id| format!("num.io.threads={id}"));
        assert_eq!(ids.len(), BROKERS_MAX);
        assert!(omitted.ends_with("to start: 9, 10"), "{omitted}");
    }

    #[test]
    fn broker_with_its_store_on_this_host_is_preferred() {
        let store = |id| {
            if id == 2 {
                "Cargo.toml"
            } else {
                "/none/keystore.jks"
            }
        };
        assert_eq!(
            selected(3, |id| format!("ssl.keystore.location={}", store(id))).0,
            [2]
        );

        let error = node(1, "b1", "ssl.keystore.location=/none/keystore.jks").require_stores();
        let expected = "server.properties: ssl.keystore.location: /none/keystore.jks is not on this host";
        assert!(error.unwrap_err().to_string().starts_with(expected));
    }
}
