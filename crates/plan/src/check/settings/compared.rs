//! The settings that two configurations must share, and the listeners for which each is compared.

use itertools::Itertools;
use kraft_bridge_config::keys::{
    AUTHORIZER_CLASS_NAME, BROKER_SESSION_TIMEOUT_MS, CONTROLLER_QUORUM_VOTERS,
    INITIAL_BROKER_REGISTRATION_TIMEOUT_MS, INTER_BROKER_PROTOCOL_VERSION, KRAFT_BRIDGE_METRICS_ADDRESS,
    PRINCIPAL_BUILDER_CLASS, SASL_ENABLED_MECHANISMS, SASL_JAAS_CONFIG, SASL_MECHANISM_CONTROLLER_PROTOCOL,
    SASL_MECHANISM_INTER_BROKER_PROTOCOL, SSL_CLIENT_AUTH, SUPER_USERS,
};
use kraft_bridge_config::legacy::OLD_ADDRESSES;
use kraft_bridge_config::{Properties, listener_prefix};
use kraft_bridge_metadata::version::release_line;
use kraft_bridge_migration::config::ALLOW_EVERYONE;
use kraft_bridge_protocol::properties::list_elements;

use crate::check::addresses;
use crate::check::context::{Context, Scope};
use crate::check::definitions::{self, is_listed};
use crate::check::file::{File, Mode};
use crate::controller_keys::{BOTH_ROLES, CONTROLLERS_ONLY, POLICIES};

/// Keys that the migration must change, or that another check compares. A final dot makes
/// an entry a prefix.
#[rustfmt::skip]
pub(super) const NOT_COMPARED: [&str; 26] = [
    "broker.id", "broker.id.generation.enable", "node.id", "process.roles", "reserved.broker.max.id",
    "controller.quorum.auto.join.enable", "controller.quorum.bootstrap.servers", CONTROLLER_QUORUM_VOTERS,
    "config.providers", "config.providers.", "zookeeper.metadata.migration.enable",
    INTER_BROKER_PROTOCOL_VERSION, "log.message.format.version", "auto.include.jmx.reporter",
    "listeners", "advertised.listeners", "listener.security.protocol.map", "log.dir", "log.dirs",
    "control.plane.listener.name", "inter.broker.listener.name", "security.inter.broker.protocol",
    AUTHORIZER_CLASS_NAME, ALLOW_EVERYONE, SUPER_USERS, KRAFT_BRIDGE_METRICS_ADDRESS,
];
/// Keys that only matter while a node connects to KRaft controllers.
#[rustfmt::skip]
pub(super) const KRAFT_ONLY: [&str; 8] = [
    "broker.heartbeat.interval.ms", BROKER_SESSION_TIMEOUT_MS, INITIAL_BROKER_REGISTRATION_TIMEOUT_MS,
    "controller.listener.names", "controller.quorum.", SASL_MECHANISM_CONTROLLER_PROTOCOL, "metadata.",
    "early.start.listeners",
];
/// Keys that only matter while a node connects to ZooKeeper.
pub(super) const ZOOKEEPER_ONLY: [&str; 3] = ["authorizer.zookeeper.", "password.encoder.", "zookeeper."];
/// Keys that differ between brokers.
const PER_BROKER: [&str; 4] = [
    "broker.rack",
    "sasl.jaas.config",
    "ssl.key.password",
    "ssl.keystore.",
];

/// Returns true if a setting must be the same in `file` as in `old`.
pub(super) fn is_compared(file: &File<'_>, old: &Properties, name: &str, context: &Context<'_>) -> bool {
    let modes = [Mode::new(old), Mode::new(&file.properties)];
    let [was, now] = [old, &file.properties].map(|file| file.get(name));
    let is_controller_key = is_listed(&CONTROLLERS_ONLY, name) || is_listed(&POLICIES, name);
    match name {
        // A dynamic quorum has no such key.
        CONTROLLER_QUORUM_VOTERS => modes.iter().all(|mode| mode.uses_controllers) && was.and(now).is_some(),
        // The migration raises it, and it must never be lowered.
        INTER_BROKER_PROTOCOL_VERSION => now
            .and_then(release_line)
            .is_some_and(|now| Some(now) < was.and_then(release_line)),
        _ if is_listed(&NOT_COMPARED, name) || OLD_ADDRESSES.contains(&name) => false,
        _ if is_listed(&KRAFT_ONLY, name) => modes.iter().all(|mode| mode.uses_controllers),
        _ if is_listed(&ZOOKEEPER_ONLY, name) => modes[0].uses_zookeeper && file.uses_zookeeper(),
        // A migrating controller also connects to the brokers, and has no plugins yet.
        SASL_MECHANISM_INTER_BROKER_PROTOCOL => file.is_broker,
        _ if !file.is_broker && modes[0].uses_zookeeper && !old.keys().any(|key| key.ends_with(name)) => {
            CONTROLLERS_ONLY.contains(&name) || BOTH_ROLES.contains(&name)
        }
        // A KRaft broker ignores it, and may omit it.
        _ if is_controller_key => [was, now]
            .iter()
            .zip(modes)
            .all(|(value, mode)| value.is_some() || mode.is_controller || mode.uses_zookeeper),
        _ => {
            context.scope == Scope::Restart || file.own_original().is_some() || !is_listed(&PER_BROKER, name)
        }
    }
}

pub(super) fn is_per_listener(name: &str) -> bool {
    name.starts_with("ssl.") || name == PRINCIPAL_BUILDER_CLASS || definitions::is_per_mechanism(name)
}

/// Returns the key prefixes of a config for each listener and mechanism that uses it.
pub(super) fn scopes(file: &File<'_>, old: &Properties, name: &str) -> Vec<Vec<String>> {
    if !is_per_listener(name) {
        return vec![vec![String::new()]];
    }
    let (mut scopes, own) = (Vec::new(), addresses::broker_listeners(&file.properties));
    for listener in addresses::compared_listeners(&file.properties, old) {
        let protocol = addresses::protocol(&file.properties, &listener);
        let (prefix, is_sasl) = (listener_prefix(&listener), protocol.starts_with("SASL"));
        let mut prefixes = vec![prefix.clone(), String::new()];
        if definitions::is_per_mechanism(name) {
            let key = SASL_ENABLED_MECHANISMS;
            let enabled =
                [&file.properties, old].map(|file| file.get(&format!("{prefix}{key}")).or(file.get(key)));
            let mechanisms = enabled
                .into_iter()
                .flat_map(|enabled| list_elements(enabled.unwrap_or("GSSAPI")))
                .chain(
                    file.properties
                        .get(SASL_MECHANISM_CONTROLLER_PROTOCOL)
                        .filter(|_| !own.contains(&listener)),
                );
            // Brokers read a JAAS config only with both prefixes.
            prefixes.retain(|_| name != SASL_JAAS_CONFIG);
            for mechanism in mechanisms.filter(|_| is_sasl).dedup() {
                scopes.push(
                    [
                        vec![format!("{prefix}{}.", mechanism.to_lowercase())],
                        prefixes.clone(),
                    ]
                    .concat(),
                );
            }
        } else if protocol.ends_with("SSL") || !name.starts_with("ssl.") {
            // A SASL listener reads this key only with its own prefix.
            prefixes.retain(|prefix| !(is_sasl && name == SSL_CLIENT_AUTH && prefix.is_empty()));
            scopes.push(prefixes);
        }
    }
    scopes
}
