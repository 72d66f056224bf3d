//! Changes to a broker's file that keep its behaviour in a newer release and in KRaft mode.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::keys::{
    ADVERTISED_LISTENERS, AUTHORIZER_CLASS_NAME, BROKER_ID, BROKER_ID_GENERATION_ENABLE, CONFIG_PROVIDERS,
    CONTROL_PLANE_LISTENER_NAME, INTER_BROKER_LISTENER_NAME, INTER_BROKER_PROTOCOL_VERSION,
    LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS, LOG_DIR, LOG_DIRS, PRINCIPAL_BUILDER_CLASS,
    PRODUCER_ID_EXPIRATION_MS, SECURITY_INTER_BROKER_PROTOCOL, TRANSACTIONAL_ID_EXPIRATION_MS,
};
use kraft_bridge_config::legacy::{
    DEFAULT_LISTENER, is_reserved_id, listener_protocols, listeners_for_old_keys,
};
use kraft_bridge_config::{Properties, inter_broker_name, protocol_for_listener_name};
use kraft_bridge_metadata::authorizer::STANDARD_AUTHORIZER;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::preflight::ZOOKEEPER_AUTHORIZERS;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_protocol::NodeId;

use super::broker::{Broker, BrokerFile};
use super::clients::provider_names;
use super::releases::BrokerRelease;
use crate::check::definitions::{JMX_REPORTER, LAST_SOURCE, is_listed};
use crate::check::retains_more;
use crate::check::threads::THREADS;
use crate::confirmed::may_be_reference;
use crate::document::Document;
use crate::running::is_opaque;

pub(super) const MESSAGE_FORMAT: &str = "log.message.format.version";
const OLD_PRINCIPAL_BUILDER: &str = "org.apache.kafka.common.security.auth.DefaultPrincipalBuilder";

/// Keys that Kafka 3.0 removed.
const REMOVED_IN_3: [&str; 6] = [
    "advertised.host.name",
    "advertised.port",
    "host.name",
    "port",
    "quota.consumer.default",
    "quota.producer.default",
];
/// Keys that Kafka 4.0 removed, other than those of ZooKeeper mode.
const REMOVED_IN_4: [&str; 5] = [
    "auto.include.jmx.reporter",
    "leader.imbalance.per.broker.percentage",
    "log.message.downconversion.enable",
    "log.message.timestamp.difference.max.ms",
    "offsets.commit.required.acks",
];
/// Keys of ZooKeeper mode. One that ends in a dot is a prefix.
pub(super) const ZOOKEEPER_ONLY: [&str; 8] = [
    "authorizer.zookeeper.",
    BROKER_ID_GENERATION_ENABLE,
    CONTROL_PLANE_LISTENER_NAME,
    INTER_BROKER_PROTOCOL_VERSION,
    MESSAGE_FORMAT,
    "password.encoder.",
    "reserved.broker.max.id",
    "zookeeper.",
];
/// Keys with a new name, which every release from 3.6 on knows.
const RENAMED: [(&str, &str); 3] = [
    ("delegation.token.master.key", "delegation.token.secret.key"),
    ("metrics.jmx.blacklist", "metrics.jmx.exclude"),
    ("metrics.jmx.whitelist", "metrics.jmx.include"),
];
/// Defaults that affect data or access: the key, the release that changed it, and the default before.
///
/// `unclean.leader.election.enable` is left at its new default, because the old one loses data when the brokers
/// start one after the other.
const CHANGED_DEFAULTS: [(&str, KafkaVersion, &str); 3] = [
    ("log.cleaner.enable", KafkaVersion(0, 9, 0), "false"),
    ("delete.topic.enable", KafkaVersion(1, 0, 0), "false"),
    ("ssl.endpoint.identification.algorithm", KafkaVersion(2, 0, 0), ""),
];
/// Dynamic configs, besides thread counts and those of a listener, that a KRaft broker needs before it has read the
/// metadata log.
const NEEDED_AT_STARTUP: [&str; 3] = [ADVERTISED_LISTENERS, LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS];

/// Returns a broker's file for Kafka 3.x in ZooKeeper mode.
pub(super) fn for_kafka_3(broker: &Broker, release: BrokerRelease) -> Document {
    let mut document = broker.file.document.clone();
    replace_removed_in_3(&mut document, &broker.file, release.earliest);
    allow_id(&mut document, broker);
    if release.is_known {
        keep_defaults(
            &mut document,
            &broker.protocols,
            release.earliest,
            ZkRelease::NEWEST.into(),
        );
    }
    document
}

/// Disables the generation of ids if Kafka would otherwise reject the one in `document`. The operator may have copied a
/// generated id into the file, and Kafka 0.8 has no reserved ids.
pub(super) fn allow_id(document: &mut Document, broker: &Broker) {
    let has_id = document.values().get(BROKER_ID).is_some_and(|id| id != "-1");
    if has_id && is_reserved_id(&broker.resolved, broker.id) {
        document.heading("Kafka otherwise rejects an id from the range of the generated ones");
        document.set(BROKER_ID_GENERATION_ENABLE, "false");
    }
}

/// Replaces the keys and classes of `original` that Kafka 3.x has removed or renamed since `source`.
pub(super) fn replace_removed_in_3(document: &mut Document, original: &BrokerFile, source: KafkaVersion) {
    let file = original.document.values();
    replace_old_addresses(document, file, source);
    let is_removed_class =
        |key: &str| key.ends_with(PRINCIPAL_BUILDER_CLASS) && file.get(key) == Some(OLD_PRINCIPAL_BUILDER);
    document.remove(|key| REMOVED_IN_3.contains(&key) || is_removed_class(key));
    let [authorizer, removed_authorizer] = ZOOKEEPER_AUTHORIZERS;
    if original.resolved.get(AUTHORIZER_CLASS_NAME) == Some(removed_authorizer) {
        document.set(AUTHORIZER_CLASS_NAME, authorizer);
    }
    rename_protocols(document);
    for (old, new) in RENAMED {
        if let Some(value) = file.get(old) {
            document.replace(old, new, file.get(new).unwrap_or(value));
        }
    }
}

/// Sets the addresses that a broker has with `host.name`, `port` and their `advertised.` variants in `file`.
fn replace_old_addresses(document: &mut Document, file: &Properties, source: KafkaVersion) {
    let is_read = source < KafkaVersion(3, 0, 0) && may_use_old_addresses(file);
    let listeners = file.non_empty(LISTENERS).unwrap_or(DEFAULT_LISTENER);
    let replacements = listeners_for_old_keys(file);
    document.heading("Kafka 3.0 removed the keys that set these addresses");
    // A container image would derive the key from the advertised port.
    if document.is_environment() && !replacements.is_empty() {
        document.set(LISTENERS, listeners);
    }
    for (key, value) in replacements {
        document.set(key, if is_read { &value } else { listeners });
    }
}

/// Returns false if a broker could not run with the listener that `advertised.host.name` or `port` describes.
pub(super) fn may_use_old_addresses(file: &Properties) -> bool {
    inter_broker_name(file) == "PLAINTEXT"
}

/// Replaces the names of security protocols that only Kafka 2.x or Hortonworks Data Platform accepts.
fn rename_protocols(document: &mut Document) {
    let (file, key) = (document.values().clone(), SECURITY_INTER_BROKER_PROTOCOL);
    document.heading("Apache Kafka's names of the security protocols");
    if let Some(name) = file.get(key)
        && protocol_for_listener_name(name).is_some_and(|protocol| protocol != name)
    {
        document.replace(key, INTER_BROKER_LISTENER_NAME, &name.to_uppercase());
    }
    let mut values = [LISTENERS, LISTENER_SECURITY_PROTOCOL_MAP]
        .into_iter()
        .filter_map(|key| file.get(key));
    if values.any(|value| value.contains("PLAINTEXTSASL"))
        && let Ok(protocols) = listener_protocols(&file)
    {
        let mut entries = protocols
            .iter()
            .map(|(name, protocol)| format!("{name}:{protocol}"));
        document.set(LISTENER_SECURITY_PROTOCOL_MAP, &entries.join(","));
    }
}

/// Sets the defaults of `source` that differ in `target`. `protocols` has each listener's security protocol.
pub(super) fn keep_defaults(
    document: &mut Document,
    protocols: &BTreeMap<String, &str>,
    source: KafkaVersion,
    target: KafkaVersion,
) {
    let uses_tls = protocols.values().any(|protocol| protocol.ends_with("SSL"));
    for (key, changed, value) in CHANGED_DEFAULTS {
        let differs = source < changed && changed <= target;
        if differs && document.values().get(key).is_none() && (uses_tls || !key.starts_with("ssl.")) {
            document.heading(format!("The default before Kafka {changed}"));
            document.set(key, value);
        }
    }
    let (key, added) = (PRODUCER_ID_EXPIRATION_MS, KafkaVersion(3, 4, 0));
    if (KafkaVersion(0, 11, 0)..added).contains(&source)
        && added <= target
        && document.values().get(key).is_none()
    {
        let millis = document
            .values()
            .get(TRANSACTIONAL_ID_EXPIRATION_MS)
            .unwrap_or("604800000")
            .to_owned();
        document.heading(format!(
            "Before Kafka {added}, transactional.id.expiration.ms applied"
        ));
        document.set(key, &millis);
    }
}

/// Writes the broker's dynamic configs that must also be static.
pub(super) fn add_dynamic_configs(document: &mut Document, broker: &Broker) {
    document.heading("Dynamic configs that a KRaft broker needs at startup");
    for (key, value) in &broker.dynamic {
        document.set(key, value);
    }
}

/// Removes the settings of ZooKeeper mode, replaces its authorizer, and makes the log directory explicit.
pub(super) fn leave_zookeeper_mode(document: &mut Document, broker: &Broker) {
    document.remove(|key| is_listed(&ZOOKEEPER_ONLY, key));
    let authorizer = broker.resolved.get(AUTHORIZER_CLASS_NAME);
    if authorizer.is_some_and(|class| ZOOKEEPER_AUTHORIZERS.contains(&class)) {
        document.set(AUTHORIZER_CLASS_NAME, STANDARD_AUTHORIZER);
    }
    // The default depends on the container image, and prepare-broker does not rely on Kafka's.
    document.heading("The directory that the broker has been using");
    match broker.written.non_empty(LOG_DIRS) {
        Some(directories) => document.set(LOG_DIRS, directories),
        None if has_log_dirs(&broker.written) => {}
        None => document.set(LOG_DIRS, "/tmp/kafka-logs"),
    }
}

/// Replaces what Kafka 4 removed or changed, if `release` is 4.0 or later.
pub(super) fn for_release(document: &mut Document, release: Release) {
    if !release.is_at_least_4() {
        return;
    }
    let file = document.values().clone();
    document.heading("Kafka 4.0 would accept other message timestamps than before");
    let difference = file.non_empty("log.message.timestamp.difference.max.ms");
    for (key, value) in [
        ("log.message.timestamp.before.max.ms", difference),
        (
            "log.message.timestamp.after.max.ms",
            difference.or(Some("9223372036854775807")),
        ),
    ] {
        if let Some(value) = value.filter(|_| file.get(key).is_none()) {
            document.set(key, value);
        }
    }
    // In Kafka 3.9, -1 stands for the size of the common pool.
    for pool in ["copier", "expiration"] {
        let key = format!("remote.log.manager.{pool}.thread.pool.size");
        if file.get(&key) == Some("-1") {
            document.set(
                &key,
                file.get("remote.log.manager.thread.pool.size").unwrap_or("10"),
            );
        }
    }
    // Kafka 3 adds the JMX reporter to the list, while Kafka 4 only has it as the default.
    let had_jmx = file
        .get("auto.include.jmx.reporter")
        .is_none_or(|value| !value.eq_ignore_ascii_case("false"));
    if had_jmx
        && file
            .get("metric.reporters")
            .is_some_and(|list| !list.contains(JMX_REPORTER))
    {
        document.push("metric.reporters", ',', JMX_REPORTER);
    }
    for (key, value) in file.with_prefix("") {
        if let Some(class) = value.strip_prefix("org.apache.kafka.common.security.oauthbearer.secured.") {
            document.set(
                key,
                &format!("org.apache.kafka.common.security.oauthbearer.{class}"),
            );
        }
    }
    document.remove(|key| REMOVED_IN_4.contains(&key));
}

/// The keys that limit retention, and that brokers accept as dynamic configs.
const DYNAMIC_RETENTION: [&str; 3] = ["log.cleanup.policy", "log.retention.bytes", "log.retention.ms"];

/// Returns a broker's dynamic configs that must also be static, unless `file` has the same value.
pub(super) fn static_dynamic_configs(
    cluster: &LegacyCluster,
    broker: NodeId,
    file: &Properties,
) -> BTreeMap<String, String> {
    let scopes = [None, Some(broker)].map(|scope| cluster.broker_configs.get(&scope));
    let configs = scopes.into_iter().flatten().flatten();
    let mut configs: BTreeMap<_, _> = configs
        .map(|(key, value)| (key.clone(), value.trim().to_owned()))
        .collect();
    // A dynamic config may refer to a provider that is a dynamic config too. The file's references still need theirs.
    if let Some(names) = configs.get_mut(CONFIG_PROVIDERS) {
        *names = provider_names(file, names);
    }
    configs.retain(|key, value| {
        let is_listener_setting = key.starts_with("listener.name.") && !key.contains(".max.connection");
        // This host connects to the listeners' addresses, so only the operator's file may have a reference in them.
        let is_resolved_here = file.view().is_local() && may_be_reference(value);
        let is_needed = is_listed(&NEEDED_AT_STARTUP, key) && !is_resolved_here
            || is_listed(&THREADS, key)
            || key.starts_with(CONFIG_PROVIDERS);
        // Any later start can drop all dynamic configs (KAFKA-20890), and must not delete messages then.
        let keeps_data = DYNAMIC_RETENTION.contains(&key.as_str())
            && !is_opaque(value)
            && retains_more(key, value, |key| file.get(key), LAST_SOURCE);
        // An equal value in the file may be a reference, which must not be replaced with its secret.
        (is_listener_setting || is_needed || keeps_data) && file.get(key) != Some(value)
    });
    configs
}

pub(super) fn has_log_dirs(file: &Properties) -> bool {
    file.non_empty(LOG_DIRS).or(file.non_empty(LOG_DIR)).is_some()
}
