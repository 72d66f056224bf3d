//! The settings with which a broker connects to other brokers, and the client properties derived from them.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::keys::{
    CONFIG_PROVIDERS, SASL_JAAS_CONFIG, SASL_MECHANISM, SECURITY_PROTOCOL, SSL_CLIENT_AUTH,
    SSL_ENDPOINT_IDENTIFICATION_ALGORITHM,
};
use kraft_bridge_config::legacy::jaas_file_credentials;
use kraft_bridge_config::providers::has_reference;
use kraft_bridge_config::{ClientConfig, Properties, legacy_control_listener, listener_prefix};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::properties::list_elements;

use super::broker::Broker;
use super::quorum::Listener;
use crate::check::definitions::is_listed;
use crate::document::Document;
use crate::{ConfirmedResources, lists};

const KEY_STORE_KEYS: [&str; 2] = ["ssl.key.password", "ssl.keystore."];
/// The `sasl.*` keys that only a listener uses. One that ends in a dot is a prefix.
const LISTENER_SASL_KEYS: [&str; 6] = [
    "sasl.enabled.mechanisms",
    "sasl.kerberos.principal.to.local.rules",
    "sasl.mechanism.",
    "sasl.oauthbearer.expected.",
    "sasl.oauthbearer.jwks.",
    "sasl.server.",
];
/// The `sasl.*` keys that a broker reads only with a listener prefix and a mechanism prefix.
const MECHANISM_KEYS: [&str; 3] = [
    SASL_JAAS_CONFIG,
    "sasl.login.callback.handler.class",
    "sasl.login.class",
];

/// The groups of client settings that only work together. One that ends in a dot is a prefix.
const GROUPS: [&[&str]; 4] = [
    &KEY_STORE_KEYS,
    &["ssl.truststore."],
    &["sasl."],
    &[CONFIG_PROVIDERS, "config.providers."],
];

type Settings = BTreeMap<String, String>;

/// Returns client properties for the inter-broker listener. `file` has the broker's settings.
pub(super) fn for_brokers(broker: &Broker, file: &Properties) -> Document {
    let (listener, protocol) = (&broker.listener, broker.protocol(&broker.listener));
    let mut settings = Settings::new();
    if protocol.ends_with("SSL") {
        // A SASL listener requests certificates only if the key has its prefix.
        let client_auth = match protocol {
            "SSL" => broker
                .resolved
                .for_listener(listener)
                .effective_key(SSL_CLIENT_AUTH),
            _ => listener_prefix(listener) + SSL_CLIENT_AUTH,
        };
        let client_auth = broker.resolved.non_empty(&client_auth);
        let needs_key = client_auth.is_some_and(|value| !value.eq_ignore_ascii_case("none"));
        settings.extend(tls_settings(file, listener));
        settings.retain(|key, _| needs_key || !is_listed(&KEY_STORE_KEYS, key));
    }
    if protocol.starts_with("SASL") {
        settings.insert(SASL_MECHANISM.to_owned(), broker.mechanism().to_owned());
        settings.extend(sasl_settings(broker, file, listener));
    }
    client(file, protocol, &settings)
}

/// Returns client properties for the controller listener. `file` has the broker's settings.
pub(super) fn for_controllers(broker: &Broker, file: &Properties, listener: &Listener) -> Document {
    let mut settings = Settings::new();
    let adopted = listener
        .adopted
        .iter()
        .flat_map(|it| &it.0)
        .map(|(key, value)| (key.as_str(), value.as_str()));
    let own = Properties::default().with_overrides(adopted.clone());
    if listener.uses_tls() {
        settings.extend(tls_settings(file, &broker.listener));
        settings.extend(tls_settings(&own, &listener.name));
        settings.retain(|key, _| listener.adopted.is_some() || !is_listed(&KEY_STORE_KEYS, key));
    }
    if listener.skips_host_names {
        settings.insert(SSL_ENDPOINT_IDENTIFICATION_ALGORITHM.to_owned(), String::new());
    }
    if listener.uses_sasl() {
        settings.insert(SASL_MECHANISM.to_owned(), listener.mechanism().to_owned());
        if listener.user.is_empty() {
            settings.extend(login_settings(
                broker,
                &file.with_overrides(adopted),
                &listener.name,
                listener.mechanism(),
            ));
        } else {
            settings.insert(SASL_JAAS_CONFIG.to_owned(), listener.login_module(""));
        }
    }
    client(file, listener.protocol, &settings)
}

/// Gives the controllers' client the TLS settings of `given`, the operator's client for the brokers, if it has any.
/// The controllers have the brokers' certificates, and the brokers' trust store may be unusable on the operator's host.
pub fn take_trust(client: &mut Document, given: &Properties) {
    let uses_tls = |file: &Properties| {
        file.get(SECURITY_PROTOCOL)
            .is_some_and(|name| name.to_uppercase().ends_with("SSL"))
    };
    if !uses_tls(client.values()) || !(uses_tls(given) || given.keys().any(is_tls_key)) {
        return;
    }
    let has_key = |file: &Properties| file.keys().any(|key| is_listed(&KEY_STORE_KEYS, key));
    let takes_key = has_key(client.values()) && has_key(given);
    let is_taken = |key: &str| {
        is_tls_key(key)
            && (takes_key || !is_listed(&KEY_STORE_KEYS, key))
            && key != SSL_ENDPOINT_IDENTIFICATION_ALGORITHM
    };
    let old = client.values().clone();
    client.remove(|key| is_taken(key) || key.starts_with(CONFIG_PROVIDERS));
    copy_providers(client, &old);
    client.heading("From --command-config");
    for (key, value) in given.with_prefix("").filter(|(key, _)| is_taken(key)) {
        client.set(key, value);
    }
    copy_providers(client, given);
}

/// Replaces the settings of `client` that the operator has not confirmed with those of `fallback`, and reports them
/// for the file with this `name`.
pub(super) fn keep_confirmed(
    client: &mut Document,
    name: &str,
    fallback: &Document,
    own: &ConfirmedResources,
) -> Vec<Finding> {
    let (wanted, fallback) = (client.values().clone(), fallback.values());
    let own = own.clone().with_settings(fallback.with_prefix(""));
    let rejected = wanted
        .with_prefix("")
        .filter(|(key, value)| !own.allows(key, value));
    let rejected = rejected.map(|(key, _)| key).collect_vec();
    if rejected.is_empty() {
        return Vec::new();
    }
    let groups = GROUPS
        .iter()
        .filter(|group| rejected.iter().any(|key| is_listed(group, key)));
    let replaced = groups
        .flat_map(|group| group.iter())
        .chain(&rejected)
        .copied()
        .collect_vec();
    for key in wanted
        .keys()
        .chain(fallback.keys())
        .filter(|key| is_listed(&replaced, key))
    {
        client.assign(key, fallback.get(key));
    }
    copy_providers(client, fallback);
    let finding = |key: &str| {
        let problem = format!("the cluster has a value for {key} that your files do not have");
        Code::SettingNotConfirmed.at_key(name, key, problem).with_advice(
            "the nodes' files have it, but this host connects without it",
            "none if this host can connect. Otherwise, set the value in this file of the plan",
        )
    };
    // A provider without a reference has no effect.
    let used = rejected
        .into_iter()
        .filter(|key| !key.starts_with(CONFIG_PROVIDERS));
    used.map(finding).collect()
}

fn client(file: &Properties, protocol: &str, settings: &Settings) -> Document {
    let mut document = Document::properties();
    document.set(SECURITY_PROTOCOL, protocol);
    for (key, value) in settings {
        document.set(key, value);
    }
    copy_providers(&mut document, file);
    lists::remove_empty(&mut document);
    document
}

/// Returns whether an unprefixed key configures TLS, other than the authentication of clients.
pub(super) fn is_tls_key(key: &str) -> bool {
    key.starts_with("ssl.") && ![SSL_CLIENT_AUTH, "ssl.principal.mapping.rules"].contains(&key)
}

/// Returns a listener's TLS settings, without prefixes.
pub(super) fn tls_settings(file: &Properties, listener: &str) -> Settings {
    let prefix = listener_prefix(listener);
    let settings = file.with_prefix("").chain(file.with_prefix(&prefix));
    owned(settings.filter(|(key, _)| is_tls_key(key)))
}

/// Returns the settings with which a broker authenticates to `listener`, without prefixes.
pub(super) fn sasl_settings(broker: &Broker, file: &Properties, listener: &str) -> Settings {
    login_settings(broker, file, listener, broker.mechanism())
}

fn login_settings(broker: &Broker, file: &Properties, listener: &str, mechanism: &str) -> Settings {
    let login = jaas_file_credentials(&broker.file.resolved, listener, mechanism).ok();
    let prefix = listener_prefix(listener);
    let mechanism_prefix = format!("{prefix}{}.", mechanism.to_lowercase());
    let general = file.with_prefix("").chain(file.with_prefix(&prefix));
    let general = general.filter(|(key, _)| !MECHANISM_KEYS.contains(key));
    let login = login.as_ref().map(|login| (SASL_JAAS_CONFIG, login.0.as_str()));
    // Later values override earlier ones.
    let settings = general.chain(login).chain(file.with_prefix(&mechanism_prefix));
    owned(settings.filter(|(key, _)| key.starts_with("sasl.") && !is_listed(&LISTENER_SASL_KEYS, key)))
}

/// Returns the principal of a broker's control requests, if its SASL credentials determine it.
pub(super) fn control_principal(broker: &Broker) -> Option<String> {
    let listener = legacy_control_listener(&broker.resolved);
    if !broker.protocol(&listener).starts_with("SASL") {
        return None;
    }
    let settings = sasl_settings(broker, &broker.resolved, &listener);
    let settings = settings.iter().map(|(key, value)| (key.as_str(), value.as_str()));
    let protocol = [
        (SECURITY_PROTOCOL, "SASL_PLAINTEXT"),
        (SASL_MECHANISM, broker.mechanism()),
    ];
    let empty = Properties::default().resolved(broker.resolved.view());
    let client = ClientConfig::decode(&empty.with_overrides(settings.chain(protocol)));
    client
        .ok()?
        .principal()
        .ok()
        .filter(|principal| !principal.contains("${"))
}

/// Adds the config providers of `file` if the document refers to one.
pub(super) fn copy_providers(document: &mut Document, file: &Properties) {
    if document
        .values()
        .with_prefix("")
        .any(|(_, value)| has_reference(value))
    {
        document.heading("Config providers");
        for (rest, value) in file.with_prefix(CONFIG_PROVIDERS) {
            match rest {
                "" => document.set(CONFIG_PROVIDERS, &provider_names(document.values(), value)),
                _ => document.set(&format!("{CONFIG_PROVIDERS}{rest}"), value),
            }
        }
    }
}

/// Returns the value of `config.providers` that has those of `file` and the `added` ones.
pub(super) fn provider_names(file: &Properties, added: &str) -> String {
    let own = list_elements(file.get(CONFIG_PROVIDERS).unwrap_or_default());
    own.chain(list_elements(added)).unique().join(",")
}

pub(super) fn owned<'a>(settings: impl Iterator<Item = (&'a str, &'a str)>) -> Settings {
    let mut owned = Settings::new();
    for (key, value) in settings {
        owned.insert(key.to_owned(), value.to_owned());
    }
    owned
}
