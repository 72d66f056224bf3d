//! A broker's listeners and log directories, which clients, peers and its data depend on.

use std::collections::BTreeSet;

use itertools::Itertools;
use kraft_bridge_config::keys::{
    ADVERTISED_LISTENERS, CONTROL_PLANE_LISTENER_NAME, CONTROLLER_LISTENER_NAMES, CONTROLLER_QUORUM_VOTERS,
    LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS, LOG_DIRS,
};
use kraft_bridge_config::legacy::{DEFAULT_LISTENER, with_old_addresses};
use kraft_bridge_config::{Properties, inter_broker_name, log_dirs, protocol_for_listener_name};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::properties::list_elements;

use super::context::{Context, Scope};
use super::file::{File, Mode};
use super::registration;
use crate::Host;

const INTER_BROKER: [&str; 2] = ["inter.broker.listener.name", "security.inter.broker.protocol"];

/// Listener names in upper case, each with its `host:port`.
pub(super) type Addresses = BTreeSet<(String, String)>;

/// Parses a value of `listeners` or `advertised.listeners`.
pub(super) fn parse(value: &str) -> Addresses {
    let entries = list_elements(value).map(|entry| entry.split_once("://").unwrap_or((entry, "")));
    entries
        .map(|(name, address)| (name.to_uppercase(), address.to_owned()))
        .collect()
}

/// Returns the host in `host:port`, without brackets.
pub(super) fn host(address: &str) -> &str {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.trim_matches(['[', ']'])
}

/// Returns the address that a combined node binds to be reached at `endpoint`. If the broker only advertises that
/// host, as behind NAT, this has the host that the advertised listener binds.
pub(crate) fn bound_address(file: &Properties, endpoint: &Endpoint) -> Endpoint {
    let excluded = names(file, CONTROLLER_LISTENER_NAMES);
    let [bound, advertised] = [LISTENERS, ADVERTISED_LISTENERS]
        .map(|key| without(parse(file.get(key).unwrap_or_default()), &excluded));
    let has_host = |(_, address): &&(String, String)| host(address) == endpoint.host;
    let listener = bound.iter().chain(&advertised).find(has_host);
    let address = listener.and_then(|(listener, _)| bound.iter().find(|(name, _)| name == listener));
    Endpoint {
        host: address
            .map_or(&*endpoint.host, |(_, address)| host(address))
            .to_owned(),
        port: endpoint.port,
    }
}

/// Returns true if a listener binds a wildcard address.
pub(crate) fn binds_all_interfaces(file: &Properties, listener: &str) -> bool {
    let [bound, _] = configured(file, LISTENERS);
    bound
        .iter()
        .any(|(name, address)| name == listener && matches!(host(address), "" | "0.0.0.0" | "::"))
}

/// Returns the security protocol of a listener.
pub fn protocol(file: &Properties, listener: &str) -> &'static str {
    let map = file.get(LISTENER_SECURITY_PROTOCOL_MAP);
    let mut entries = list_elements(map.unwrap_or_default()).filter_map(|entry| entry.split_once(':'));
    let entry = entries.find(|(name, _)| name.trim().eq_ignore_ascii_case(listener));
    let protocol = entry.map_or(listener, |(_, protocol)| protocol.trim());
    // Only a controller listener can be absent from the map, and is then plaintext.
    protocol_for_listener_name(protocol).unwrap_or("PLAINTEXT")
}

/// Returns the names of the listeners that a node opens.
fn bound_names(file: &Properties) -> BTreeSet<String> {
    let bound = parse(file.non_empty(LISTENERS).unwrap_or(DEFAULT_LISTENER));
    bound.into_iter().map(|(name, _)| name).collect()
}

/// Returns the names of the listeners that serve clients and other brokers.
pub(super) fn broker_listeners(file: &Properties) -> BTreeSet<String> {
    &bound_names(file) - &names(file, CONTROLLER_LISTENER_NAMES)
}

fn names(properties: &Properties, key: &str) -> BTreeSet<String> {
    list_elements(properties.get(key).unwrap_or_default())
        .map(str::to_uppercase)
        .collect()
}

/// Returns the names of the listeners of `new` whose settings are compared with `old`. The controller listener is
/// among them if both files use it.
pub(super) fn compared_listeners(new: &Properties, old: &Properties) -> BTreeSet<String> {
    let mut listeners = broker_listeners(new);
    if Mode::new(old).uses_controllers && Mode::new(new).uses_controllers {
        listeners.extend(names(new, CONTROLLER_LISTENER_NAMES));
    }
    listeners
}

/// Returns a broker's dynamic configs that define its listeners.
pub(super) fn dynamic_listeners(
    cluster: &LegacyCluster,
    id: NodeId,
) -> impl Iterator<Item = (&str, &str)> + Clone {
    let keys = [LISTENERS, ADVERTISED_LISTENERS, LISTENER_SECURITY_PROTOCOL_MAP].into_iter();
    keys.filter_map(move |key| Some((key, cluster.broker_config(id, key)?)))
}

pub(super) fn findings(file: &File<'_>, context: &Context<'_>) -> Vec<Finding> {
    let mut findings = undefined_listeners(file);
    findings.extend(
        [LISTENERS, ADVERTISED_LISTENERS]
            .into_iter()
            .filter_map(|key| invalid_host(file, key)),
    );
    if let Some(old) = file.own_original().filter(|_| file.is_broker) {
        findings.extend(changes(file, &old.properties, context));
    }
    findings
}

/// Reports the listeners and log directories that differ from those in `old`.
pub(super) fn changes(file: &File<'_>, old: &Properties, context: &Context<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    let dynamic = dynamic_listeners(context.cluster, file.id);
    let old = &old.with_overrides(dynamic.clone());
    // In KRaft mode, a broker opens its listeners before it reads its dynamic configs.
    let new = &file
        .properties
        .with_overrides(dynamic.filter(|_| file.is_zookeeper_mode()));
    let mut changed = |key: &str, was: String, now: String| {
        if was != now {
            findings.push(file.at(
                Code::SettingChanged,
                key,
                format!("{key} would change from {was} to {now}"),
            ));
        }
    };
    let excluded = replaced_listeners(old, new);
    for key in [LISTENERS, ADVERTISED_LISTENERS] {
        let [was, [before_3, since_3]] =
            [old, new].map(|file| configured(file, key).map(|all| without(all, &excluded)));
        let now = if file.line < (3, 0) { before_3 } else { since_3 };
        let follows_listeners =
            key == ADVERTISED_LISTENERS && old.non_empty(key).or(new.non_empty(key)).is_none();
        // Static voters have a controller's address, and the images' entrypoints reject that key for a controller.
        let is_implied =
            |it: &Properties| it.non_empty(key).is_none() && it.non_empty(CONTROLLER_QUORUM_VOTERS).is_some();
        let is_optional =
            key == ADVERTISED_LISTENERS && !file.is_broker && (is_implied(old) || is_implied(new));
        if !follows_listeners
            && !is_optional
            && !was.contains(&now)
            && !is_registered(file, context, key, &now)
        {
            changed(key, text(&was[0]), text(&now));
        }
    }
    for name in &compared_listeners(old, new) & &compared_listeners(new, old) {
        let [was, now] = [old, new].map(|file| protocol(file, &name));
        changed(
            LISTENER_SECURITY_PROTOCOL_MAP,
            format!("{name}:{was}"),
            format!("{name}:{now}"),
        );
    }
    let key = INTER_BROKER
        .into_iter()
        .find(|key| new.get(key).or(old.get(key)).is_some());
    if file.is_broker {
        changed(
            key.unwrap_or(INTER_BROKER[0]),
            inter_broker_name(old),
            inter_broker_name(new),
        );
    }
    // `prepare-broker` reads the directories themselves, which may have been moved.
    if let (Scope::Plan | Scope::Restart, Ok(was), Ok(now)) = (context.scope, log_dirs(old), log_dirs(new))
        && BTreeSet::from_iter(&was) != BTreeSet::from_iter(&now)
    {
        let [was, now] = [was, now].map(|dirs| dirs.iter().map(|dir| dir.display()).join(","));
        changed(LOG_DIRS, was, now);
    }
    findings
}

/// Returns the addresses that a node may have for `key`. Since Kafka 3.0, the second applies.
pub(super) fn configured(old: &Properties, key: &str) -> [Addresses; 2] {
    [&with_old_addresses(old), old].map(|file| {
        let value = file.non_empty(key).or(file.non_empty(LISTENERS));
        parse(value.unwrap_or(DEFAULT_LISTENER))
    })
}

/// Returns the listeners for controllers that come or go with a mode.
fn replaced_listeners(old: &Properties, new: &Properties) -> BTreeSet<String> {
    let mut replaced = BTreeSet::new();
    for (file, other) in [(old, new), (new, old)] {
        replaced.extend(names(file, CONTROL_PLANE_LISTENER_NAME));
        if Mode::new(file).is_controller && !Mode::new(other).is_controller {
            replaced.extend(names(file, CONTROLLER_LISTENER_NAMES));
        }
    }
    replaced
}

fn without(mut addresses: Addresses, names: &BTreeSet<String>) -> Addresses {
    addresses.retain(|(name, _)| !names.contains(name));
    addresses
}

/// Returns whether the running broker advertises exactly these addresses, for example its default host name.
fn is_registered(file: &File<'_>, context: &Context<'_>, key: &str, addresses: &Addresses) -> bool {
    let broker = context.cluster.brokers.get(&file.id);
    key == ADVERTISED_LISTENERS && broker.is_some_and(|broker| registration::addresses(broker) == *addresses)
}

pub(super) fn text(addresses: &Addresses) -> String {
    addresses
        .iter()
        .map(|(name, address)| format!("{name}://{address}"))
        .join(",")
}

/// Reports a host that Kafka cannot parse, such as a placeholder that the old container image replaced.
fn invalid_host(file: &File<'_>, key: &str) -> Option<Finding> {
    let value = file.properties.get(key).filter(|value| !value.contains("${"))?;
    let is_valid = |host: &str| host.is_empty() || host.parse::<Host>().is_ok();
    let (name, address) = parse(value)
        .into_iter()
        .find(|(_, address)| !is_valid(host(address)))?;
    let problem = format!("{key} has {name}://{address}; expected a host name or an IP address");
    Some(file.at(Code::InvalidValue, key, problem))
}

/// Reports keys that name a listener which the node does not have, or cannot use for the purpose.
fn undefined_listeners(file: &File<'_>) -> Vec<Finding> {
    let new = &file.properties;
    let bound = bound_names(new);
    let mut findings = Vec::new();
    let mut add = |key: &str, problem: String| findings.push(file.at(Code::InvalidValue, key, problem));
    for key in [ADVERTISED_LISTENERS, "early.start.listeners"] {
        let named = parse(new.get(key).unwrap_or_default());
        for (name, _) in named
            .iter()
            .filter(|(name, _)| !bound.contains(name) && !name.contains("${"))
        {
            add(key, format!("{key} names {name}, which is not in listeners"));
        }
    }
    if names(new, CONTROLLER_LISTENER_NAMES).contains(&inter_broker_name(new)) && file.is_broker {
        add(
            INTER_BROKER[0],
            "the inter-broker listener must not be a controller listener".to_owned(),
        );
    }
    if INTER_BROKER.iter().all(|key| new.non_empty(key).is_some()) {
        add(
            INTER_BROKER[1],
            format!("{} is also set; set only one of them", INTER_BROKER[0]),
        );
    }
    let key = CONTROL_PLANE_LISTENER_NAME;
    if new.non_empty(key).is_some()
        && file.is_broker
        && !file.is_zookeeper_mode()
        && !file.release.is_at_least_4()
    {
        add(key, format!("Kafka {} rejects {key} in KRaft mode", file.release));
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::super::testing::broker_findings;
    use super::*;

    #[test]
    fn old_address_keys_keep_their_references() {
        let old = Properties::default().with_overrides([("host.name", "${env:H}"), ("port", "${env:P}")]);
        assert_eq!(
            text(&configured(&old, LISTENERS)[0]),
            "PLAINTEXT://${env:H}:${env:P}"
        );
    }

    #[test]
    fn changed_address_is_reported_with_both_values() {
        let advertised = "advertised.listeners=INTERNAL://public:9092";
        assert_eq!(broker_findings(advertised, advertised), []);
        assert_eq!(broker_findings("", "advertised.listeners=internal://b1:9092"), []);
        assert_eq!(
            broker_findings(advertised, "")[0].problem,
            "advertised.listeners would change from INTERNAL://public:9092 to INTERNAL://b1:9092"
        );
    }
}
