//! Security settings of the old configuration that the new one drops, changes or overrides.

use std::collections::BTreeSet;

use kraft_bridge_config::{
    AUTHORIZER_CLASS, KafkaConfig, Properties, SaslMechanism, listener_prefix, super_users,
};
use kraft_bridge_migration::finding::Code;

use super::FileFindings;

/// Role of a setting, which decides how it is checked.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// Determines a client's principal. Dropping it from a broker's configuration is a blocker.
    Identity,
    /// Restricts the connections of a broker, or identifies the broker on them.
    Connection,
    /// Enforced by the controllers in KRaft mode.
    Policy,
}

use Kind::{Connection, Identity, Policy};

/// Each setting with Kafka's default, empty if there is none or if it depends on the JVM.
const SETTINGS: [(&str, Kind, &str); 21] = [
    ("alter.config.policy.class.name", Policy, ""),
    ("client.quota.callback.class", Connection, ""),
    ("connections.max.reauth.ms", Connection, "0"),
    ("create.topic.policy.class.name", Policy, ""),
    ("principal.builder.class", Identity, DEFAULT_PRINCIPAL_BUILDER),
    ("sasl.enabled.mechanisms", Connection, "GSSAPI"),
    ("sasl.kerberos.principal.to.local.rules", Identity, "DEFAULT"),
    ("sasl.kerberos.service.name", Connection, ""),
    ("sasl.oauthbearer.expected.audience", Identity, ""),
    ("sasl.oauthbearer.expected.issuer", Identity, ""),
    ("sasl.server.callback.handler.class", Identity, ""),
    ("ssl.cipher.suites", Connection, ""),
    ("ssl.client.auth", Connection, "none"),
    ("ssl.enabled.protocols", Connection, ""),
    ("ssl.endpoint.identification.algorithm", Connection, "https"),
    ("ssl.key.password", Connection, ""),
    ("ssl.keystore.location", Connection, ""),
    ("ssl.keystore.password", Connection, ""),
    ("ssl.principal.mapping.rules", Identity, "DEFAULT"),
    ("ssl.truststore.certificates", Connection, ""),
    ("ssl.truststore.location", Connection, ""),
];
/// The settings whose values are not case-sensitive.
const CASE_INSENSITIVE: [&str; 2] = ["ssl.client.auth", "ssl.endpoint.identification.algorithm"];
const SUPER_USERS: &str = "super.users";
const DEFAULT_PRINCIPAL_BUILDER: &str =
    "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder";
/// The default principal builder before Kafka 1.0, which 3.0 no longer has.
const OLD_PRINCIPAL_BUILDER: &str = "org.apache.kafka.common.security.auth.DefaultPrincipalBuilder";

pub(super) fn check(config: &KafkaConfig, old: &Properties, findings: &mut FileFindings) {
    let mut changed = BTreeSet::new();
    let mut dropped = BTreeSet::new();
    for key in old.keys() {
        let Some((name, kind, default)) = setting(config, key) else {
            continue;
        };
        let Some(was) = old
            .get(key)
            .filter(|was| !["", OLD_PRINCIPAL_BUILDER].contains(was))
        else {
            continue;
        };
        let file = &config.properties;
        let now = file.get(key).or_else(|| file.get(name)).unwrap_or(default);
        if now == was || CASE_INSENSITIVE.contains(&name) && now.eq_ignore_ascii_case(was) {
            continue;
        }
        if kind == Identity && (now.is_empty() || now == default) {
            dropped.insert(key.to_owned());
            findings.add(
                Code::AuthenticationSettingDropped,
                format!("{key} is set in {}, but not here", old.path().display()),
            );
        } else {
            changed.insert(key.to_owned());
        }
    }
    if config.roles.broker {
        changed.extend(changed_identities(config, old).difference(&dropped).cloned());
        changed.extend(loses_super_users(old, &config.properties).then(|| SUPER_USERS.to_owned()));
    }
    if !changed.is_empty() {
        findings.add(
            Code::SecuritySettingsChanged,
            format!(
                "security settings differ from those in {}: {}",
                old.path().display(),
                Vec::from_iter(changed).join(", ")
            ),
        );
    }
}

/// Returns the keys that change how a broker listener determines principals, including those that only the
/// new file sets.
fn changed_identities(config: &KafkaConfig, old: &Properties) -> BTreeSet<String> {
    let listeners = config.listeners.listeners.iter();
    let listeners = listeners.filter(|listener| !config.listeners.is_controller_listener(&listener.name));
    let mut changed = BTreeSet::new();
    for listener in listeners {
        let files = [old, &config.properties].map(|file| file.for_listener(&listener.name));
        let by_mechanism =
            SaslMechanism::ALL.map(|mechanism| files.each_ref().map(|file| file.for_mechanism(mechanism)));
        for [old, new] in by_mechanism.iter().chain([&files]) {
            for (name, _, default) in SETTINGS.into_iter().filter(|(_, kind, _)| *kind == Identity) {
                let [was, now] = [old, new].map(|file| {
                    file.get(name)
                        .filter(|value| !["", default, OLD_PRINCIPAL_BUILDER].contains(value))
                });
                if was != now {
                    // The more specific key is the one that was added or removed.
                    let keys = [old, new].map(|file| file.effective_key(name));
                    changed.extend(keys.into_iter().max_by_key(String::len));
                }
            }
        }
    }
    changed
}

/// Returns whether both files have an authorizer, and a super user of the old one is missing from the new one.
fn loses_super_users(old: &Properties, new: &Properties) -> bool {
    let has_authorizer = |file: &Properties| file.get(AUTHORIZER_CLASS).is_some_and(|name| !name.is_empty());
    let [was, now] = [old, new].map(|file| super_users(file.get(SUPER_USERS).unwrap_or_default()));
    has_authorizer(old) && has_authorizer(new) && !was.is_subset(&now)
}

/// Returns the setting that a key of the old file sets, if it applies to this node and to a listener that it
/// still has.
fn setting(config: &KafkaConfig, key: &str) -> Option<(&'static str, Kind, &'static str)> {
    let mut listeners = config.listeners.listeners.iter();
    let is_per_listener = listeners.any(|listener| key.starts_with(&listener_prefix(&listener.name)));
    SETTINGS.into_iter().find(|(name, kind, _)| {
        let applies = match kind {
            Policy => config.roles.controller,
            Identity | Connection => config.roles.broker,
        };
        applies && (key == *name || is_per_listener && key.ends_with(name))
    })
}
