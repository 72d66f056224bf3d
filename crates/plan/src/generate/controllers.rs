//! The file of a node that is only a controller.

use itertools::Itertools;
use kraft_bridge_config::keys::{
    ADVERTISED_LISTENERS, CONTROL_PLANE_LISTENER_NAME, INTER_BROKER_LISTENER_NAME,
    KRAFT_BRIDGE_METRICS_ADDRESS, LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS, LOG_DIRS, NODE_ID,
    PROCESS_ROLES, SASL_MECHANISM_INTER_BROKER_PROTOCOL, ZOOKEEPER_CONNECT,
    ZOOKEEPER_METADATA_MIGRATION_ENABLE,
};
use kraft_bridge_config::{Properties, legacy_control_listener, listener_prefix};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::config::encoder_secrets;
use kraft_bridge_protocol::endpoint::{Endpoint, is_loopback};

use super::broker::{Broker, zookeeper_for_other_hosts};
use super::{Context, apache, clients};
use crate::check::addresses::{binds_all_interfaces, bound_address};
use crate::check::classes::missing_plugin_entries;
use crate::check::definitions::is_listed;
use crate::document::Document;
use crate::{Node, Program, Stage, zookeeper};

/// The keys for reading and writing ZooKeeper. One that ends in a dot is a prefix.
const ZOOKEEPER_KEYS: [&str; 3] = ["authorizer.zookeeper.url", "password.encoder.", "zookeeper."];

/// Returns a controller's file, with the form and the settings of `broker`.
pub(super) fn controller(context: &Context<'_>, broker: &Broker, node: &Node, stage: Stage) -> Document {
    let quorum = &context.quorum;
    let mut document = broker.file.document.blank();
    document.heading(format!("A controller of cluster {}", context.manifest.cluster_id));
    document.set(PROCESS_ROLES, "controller");
    document.set(NODE_ID, &node.id.to_string());
    set_cluster_id(&mut document, context);
    document.set(LOG_DIRS, &log_dir(context, node));
    quorum.add_addresses(&mut document, &context.manifest, node.id, stage);
    let endpoint = &context.options.controllers[&node.id];
    add_listener(&mut document, context, broker, node, endpoint);
    document.set(LISTENER_SECURITY_PROTOCOL_MAP, &quorum.listener.map_entry());

    document.heading("Security of the controller listener");
    quorum.accept_credentials(&mut document);
    quorum.add_credentials(&mut document);
    let file = context.with_old_defaults(broker);
    if quorum.listener.uses_tls() {
        for (key, value) in clients::tls_settings(&file, &broker.listener) {
            document.set(&key, &value);
        }
    }

    if context.manifest.migrates_with_apache() {
        apache::add_settings(&mut document, broker, stage);
    }
    let runs_kafka = context.manifest.controller_program(stage) != Program::KraftBridge;
    context.shared.add_to(&mut document, node.id, runs_kafka);
    quorum.add_super_users(&mut document, broker);
    quorum.disable_unused_acls(&mut document);
    if !runs_kafka {
        let mut address = context.options.metrics;
        address.set_port(context.metrics_ports[&node.id]);
        document.heading("The status page and the metrics, without authentication");
        document.set(KRAFT_BRIDGE_METRICS_ADDRESS, &address.to_string());
    }
    if stage == Stage::Migration {
        document.heading(
            "Only until the migration is finalized: the connections to ZooKeeper and to the brokers",
        );
        connect_to_zookeeper(&mut document, context, broker, node);
        if runs_kafka {
            // Kafka has one password encoder, and rejects a control plane listener in KRaft mode.
            connect_to_brokers(&mut document, broker, &broker.listener, &file);
        } else {
            add_encoder_secrets(&mut document, context.brokers);
            connect_to_brokers(
                &mut document,
                broker,
                &legacy_control_listener(&broker.resolved),
                &file,
            );
        }
    }
    if runs_kafka {
        add_plugin_settings(&mut document, &file);
    }
    clients::copy_providers(&mut document, &broker.written);
    document
}

/// Adds the controller listener, which the other nodes reach at `endpoint`. It binds all interfaces if the
/// inter-broker listener of `broker` does: on its own host, a name often resolves to a loopback address.
pub(super) fn add_listener(
    document: &mut Document,
    context: &Context<'_>,
    broker: &Broker,
    node: &Node,
    endpoint: &Endpoint,
) {
    // Older releases reject an advertised controller listener, as do container images on a dedicated controller.
    let can_advertise =
        context.options.release >= Release::V3_9 && (node.broker.is_some() || !document.is_environment());
    let mut bound = bound_address(document.values(), endpoint);
    if bound == *endpoint
        && binds_all_interfaces(&broker.resolved, &broker.listener)
        && !is_loopback(&endpoint.host)
        && !context.quorum.bound_to_host.contains(&node.id)
        && (can_advertise || !context.options.has_dynamic_quorum)
    {
        bound.host.clear();
    }
    let (name, values) = (&context.quorum.listener.name, document.values());
    let advertised = values.non_empty(ADVERTISED_LISTENERS);
    let implied = values
        .non_empty(LISTENERS)
        .filter(|_| advertised.is_none())
        .map(str::to_owned);
    document.push(LISTENERS, ',', &format!("{name}://{bound}"));
    if bound != *endpoint && can_advertise {
        for entry in implied.into_iter().chain([format!("{name}://{endpoint}")]) {
            document.push(ADVERTISED_LISTENERS, ',', &entry);
        }
    }
}

/// Sets the variable from which a container image takes the cluster id.
pub(super) fn set_cluster_id(document: &mut Document, context: &Context<'_>) {
    if document.is_environment() {
        document.set_variable("CLUSTER_ID", &context.manifest.cluster_id);
    }
}

/// Returns the directory of a dedicated controller's metadata log.
fn log_dir(context: &Context<'_>, node: &Node) -> String {
    let (options, id) = (context.options, node.id.to_string());
    let host = &options.controllers[&node.id].host;
    let on_host = options.controllers.values().filter(|other| other.host == *host);
    let directory = &options.controller_log_dir;
    if directory.contains("{id}") || on_host.count() == 1 {
        directory.replace("{id}", &id)
    } else {
        format!("{}/{id}", directory.trim_end_matches('/'))
    }
}

/// Copies the security providers, and the keys that the document's plugins may read. `file` has the broker's settings.
fn add_plugin_settings(document: &mut Document, file: &Properties) {
    document.heading("The brokers' settings for plugins");
    let key = "security.providers";
    if let Some(providers) = file.non_empty(key) {
        document.set(key, providers);
    }
    for (key, value) in missing_plugin_entries(document.values(), file) {
        document.set(key, value);
    }
}

fn connect_to_zookeeper(document: &mut Document, context: &Context<'_>, broker: &Broker, node: &Node) {
    document.set(ZOOKEEPER_METADATA_MIGRATION_ENABLE, "true");
    for (key, value) in broker.written.with_prefix("") {
        if is_listed(&ZOOKEEPER_KEYS, key) && key != ZOOKEEPER_METADATA_MIGRATION_ENABLE {
            document.set(key, value);
        }
    }
    for (key, value) in zookeeper::added_tls(broker.file.given.values(), &broker.written) {
        document.set(key, value);
    }
    let is_elsewhere = *node.host != broker.endpoint.host && !is_loopback(&node.host);
    if is_elsewhere && zookeeper::has_loopback(broker.zookeeper_connect()) {
        document.set(ZOOKEEPER_CONNECT, &zookeeper_for_other_hosts(context.brokers));
    }
}

/// Lists the secret of each broker, unless all have the same.
fn add_encoder_secrets(document: &mut Document, brokers: &[Broker]) {
    let is_shared = |key: &String| brokers.iter().map(|it| it.written.non_empty(key)).all_equal();
    if !encoder_secrets::keys(None).iter().all(is_shared) {
        for (key, value) in brokers
            .iter()
            .flat_map(|it| encoder_secrets::entries(it.id, &it.written))
        {
            document.set(&key, value);
        }
    }
}

/// Copies the settings with which a controller in ZooKeeper mode sends control requests. `file` has the
/// broker's settings.
fn connect_to_brokers(document: &mut Document, broker: &Broker, listener: &str, file: &Properties) {
    let mut add_listener = |key, name: &str| {
        document.set(key, name);
        document.push(
            LISTENER_SECURITY_PROTOCOL_MAP,
            ',',
            &format!("{name}:{}", broker.protocol(name)),
        );
    };
    add_listener(INTER_BROKER_LISTENER_NAME, &broker.listener);
    if listener != broker.listener {
        add_listener(CONTROL_PLANE_LISTENER_NAME, listener);
    }
    let (prefix, protocol) = (listener_prefix(listener), broker.protocol(listener));
    if protocol.ends_with("SSL") {
        for (key, value) in clients::tls_settings(file, listener) {
            if document.values().get(&key) != Some(&value) {
                document.set(&format!("{prefix}{key}"), &value);
            }
        }
    }
    if protocol.starts_with("SASL") {
        document.set(SASL_MECHANISM_INTER_BROKER_PROTOCOL, broker.mechanism());
        for (key, value) in clients::sasl_settings(broker, file, listener) {
            document.set(
                &format!("{prefix}{}.{key}", broker.mechanism().to_lowercase()),
                &value,
            );
        }
    }
}
