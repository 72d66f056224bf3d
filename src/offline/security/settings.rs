//! Security settings of the old configuration that the new one drops or changes.

use kraft_bridge_config::{KafkaConfig, Properties, listener_prefix};
use kraft_bridge_migration::finding::Code;

use super::FileFindings;

/// Role of a setting, which decides how it is checked.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// Determines a client's principal. Dropping it from a broker's configuration is a blocker.
    Identity,
    /// Restricts the connections of a broker.
    Connection,
    /// Enforced by the controllers in KRaft mode.
    Policy,
}

use Kind::{Connection, Identity, Policy};

/// Each setting with Kafka's default, empty if there is none or if it depends on the JVM.
const SETTINGS: [(&str, Kind, &str); 17] = [
    ("alter.config.policy.class.name", Policy, ""),
    ("client.quota.callback.class", Connection, ""),
    ("connections.max.reauth.ms", Connection, "0"),
    ("create.topic.policy.class.name", Policy, ""),
    ("principal.builder.class", Identity, DEFAULT_PRINCIPAL_BUILDER),
    ("sasl.enabled.mechanisms", Connection, "GSSAPI"),
    ("sasl.kerberos.principal.to.local.rules", Identity, "DEFAULT"),
    ("sasl.oauthbearer.expected.audience", Identity, ""),
    ("sasl.oauthbearer.expected.issuer", Identity, ""),
    ("sasl.server.callback.handler.class", Identity, ""),
    ("ssl.cipher.suites", Connection, ""),
    ("ssl.client.auth", Connection, "none"),
    ("ssl.enabled.protocols", Connection, ""),
    ("ssl.endpoint.identification.algorithm", Connection, "https"),
    ("ssl.principal.mapping.rules", Identity, "DEFAULT"),
    ("ssl.truststore.certificates", Connection, ""),
    ("ssl.truststore.location", Connection, ""),
];
const DEFAULT_PRINCIPAL_BUILDER: &str =
    "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder";
/// The default principal builder before Kafka 1.0, which 3.0 no longer has.
const OLD_PRINCIPAL_BUILDER: &str = "org.apache.kafka.common.security.auth.DefaultPrincipalBuilder";

pub(super) fn check(config: &KafkaConfig, old: &Properties, findings: &mut FileFindings) {
    let mut changed = Vec::new();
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
        if now.eq_ignore_ascii_case(was) {
            continue;
        }
        if kind == Identity && (now.is_empty() || now == default) {
            findings.add(
                Code::AuthenticationSettingDropped,
                format!("{key} is set in {}, but not here", old.path().display()),
            );
        } else {
            changed.push(key);
        }
    }
    if !changed.is_empty() {
        findings.add(
            Code::SecuritySettingsChanged,
            format!(
                "security settings differ from those in {}: {}",
                old.path().display(),
                changed.join(", ")
            ),
        );
    }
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
