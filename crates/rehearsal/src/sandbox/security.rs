//! Adds the listeners for the checks, and replaces authentication that needs another system.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use kraft_bridge_config::keys::{
    CONTROLLER_LISTENER_NAMES, LISTENER_SECURITY_PROTOCOL_MAP, PRINCIPAL_BUILDER_CLASS,
    SASL_ENABLED_MECHANISMS, SASL_MECHANISM_CONTROLLER_PROTOCOL, SASL_MECHANISM_INTER_BROKER_PROTOCOL,
    SSL_ENDPOINT_IDENTIFICATION_ALGORITHM, SUPER_USERS,
};
use kraft_bridge_config::{
    ClientConfig, PasswordCredentials, SaslCredentials, SaslMechanism, listener_prefix,
};

use super::principals::{DEFAULT_BUILDER, principal_builders};
use super::{BROKER_ADMIN, CONTROLLER_ADMIN, Sandbox};
use crate::nodes::{PlannedNode, Settings};

/// The super user that the rehearsal adds.
pub(crate) const ADMIN_USER: &str = "kraft-bridge-rehearsal";

/// Mechanisms that need a KDC or an identity provider.
const EXTERNAL_MECHANISMS: [&str; 2] = ["GSSAPI", "OAUTHBEARER"];

impl Sandbox {
    /// Returns the settings with which the checks authenticate as `user` on an added listener.
    pub(crate) fn client(&self, user: &str) -> ClientConfig {
        ClientConfig {
            credentials: Some(SaslCredentials::Password(PasswordCredentials {
                mechanism: SaslMechanism::Plain,
                user: user.to_owned(),
                password: self.password.clone(),
            })),
            ..ClientConfig::default()
        }
    }

    /// Rewrites the security settings of a node's file. The added listeners also accept `users`.
    pub(super) fn rewrite_security(
        &self,
        node: &PlannedNode,
        users: &BTreeSet<String>,
        settings: &mut Settings,
        omitted: &mut BTreeSet<String>,
    ) {
        if settings
            .get(LISTENER_SECURITY_PROTOCOL_MAP)
            .is_none_or(String::is_empty)
        {
            settings.insert(
                LISTENER_SECURITY_PROTOCOL_MAP.to_owned(),
                default_protocol_map(node) + &added_protocols(node),
            );
        }
        for listener in external_listeners(node) {
            omitted.insert(format!(
                "Kerberos or OAUTHBEARER on listener {listener}, because it needs another system"
            ));
            self.remove_external_mechanisms(node, &listener, settings);
        }
        for (listener, builder) in added_listeners(node) {
            self.use_plain(&listener, &builder, users, settings);
        }
        if node.config.roles.controller {
            append(settings, CONTROLLER_LISTENER_NAMES, ",", CONTROLLER_ADMIN);
        }
        append(settings, SUPER_USERS, ";", &format!("User:{ADMIN_USER}"));
        if !self.verifies_host_names {
            settings.retain(|key, _| !key.ends_with(SSL_ENDPOINT_IDENTIFICATION_ALGORITHM));
            settings.insert(SSL_ENDPOINT_IDENTIFICATION_ALGORITHM.to_owned(), String::new());
            if settings.keys().any(|key| key.contains("ssl.keystore.")) {
                omitted.insert(
                    "Kafka's verification of host names, because nodes have IP addresses or share a key store path; \
                     the check `listeners` verifies the certificates instead"
                        .to_owned(),
                );
            }
        }
    }

    /// Removes the dynamic configs that would undo [`Sandbox::rewrite_security`].
    pub(super) fn rewrite_dynamic_security(&self, started: &[&PlannedNode], configs: &mut Settings) {
        for listener in started.iter().flat_map(|node| external_listeners(node)) {
            remove_sasl_keys(&listener, configs);
            configs.retain(|key, _| {
                key != SASL_ENABLED_MECHANISMS && key != SASL_MECHANISM_INTER_BROKER_PROTOCOL
            });
        }
        configs.retain(|key, _| {
            self.verifies_host_names || !key.ends_with(SSL_ENDPOINT_IDENTIFICATION_ALGORITHM)
        });
    }

    /// Keeps a listener's other mechanisms, or switches it to PLAIN if nodes would have none to connect with.
    fn remove_external_mechanisms(&self, node: &PlannedNode, listener: &str, settings: &mut Settings) {
        let mut remaining = mechanisms(node, listener);
        remaining.retain(|mechanism| !is_external(mechanism));
        let outgoing = outgoing_key(node, listener);
        let outgoing =
            outgoing.filter(|key| settings.get(*key).is_none_or(|mechanism| is_external(mechanism)));
        if let Some(key) = outgoing {
            settings.insert(key.to_owned(), "PLAIN".to_owned());
        }
        if outgoing.is_some() || remaining.is_empty() {
            self.use_plain(listener, DEFAULT_BUILDER, &BTreeSet::new(), settings);
        } else {
            settings.insert(
                listener_prefix(listener) + SASL_ENABLED_MECHANISMS,
                remaining.join(","),
            );
        }
    }

    /// Makes a listener accept only PLAIN, for [`ADMIN_USER`] and `users`, with a principal builder.
    fn use_plain(&self, listener: &str, builder: &str, users: &BTreeSet<String>, settings: &mut Settings) {
        let password = &self.password.0;
        let users = users.iter().map(String::as_str).chain([ADMIN_USER]).map(|user| {
            let user = user.replace('\\', "\\\\").replace('"', "\\\"");
            format!(r#""user_{user}"="{password}""#)
        });
        let jaas = format!(
            r#"{} required username="{ADMIN_USER}" password="{password}" {};"#,
            SaslMechanism::Plain.login_module(),
            users.format(" ")
        );
        remove_sasl_keys(listener, settings);
        let prefix = listener_prefix(listener);
        for (key, value) in [
            (SASL_ENABLED_MECHANISMS, "PLAIN"),
            ("plain.sasl.jaas.config", &jaas),
            (PRINCIPAL_BUILDER_CLASS, builder),
        ] {
            settings.insert(format!("{prefix}{key}"), value.to_owned());
        }
    }
}

/// Returns the listeners that are added to a node, each with its principal builder.
pub(super) fn added_listeners(node: &PlannedNode) -> BTreeMap<String, String> {
    let roles = node.config.roles;
    let admin = [(roles.broker, BROKER_ADMIN), (roles.controller, CONTROLLER_ADMIN)];
    let admin = admin.into_iter().filter(|(has_role, _)| *has_role);
    let admin = admin.map(|(_, name)| (name.to_owned(), DEFAULT_BUILDER.to_owned()));
    let builders = principal_builders(node).into_iter();
    admin
        .chain(builders.map(|builder| (builder.added_listener, builder.class)))
        .collect()
}

/// Returns the entries of the added listeners for the end of a protocol map.
pub(super) fn added_protocols(node: &PlannedNode) -> String {
    let names = added_listeners(node).into_keys();
    names.map(|name| format!(",{name}:SASL_PLAINTEXT")).collect()
}

/// Returns the SASL listeners that a node opens or connects to with an external mechanism.
fn external_listeners(node: &PlannedNode) -> Vec<String> {
    let mut names = node.sasl_listeners();
    names.retain(|name| {
        mechanisms(node, name)
            .iter()
            .any(|mechanism| is_external(mechanism))
    });
    names
}

/// Returns the mechanisms that a node enables on a listener, or the one that it connects with if it does not open it.
fn mechanisms(node: &PlannedNode, listener: &str) -> Vec<String> {
    let settings = node.effective();
    let value = if node
        .config
        .listeners
        .listeners
        .iter()
        .any(|opened| opened.name == listener)
    {
        let own = settings.get(&(listener_prefix(listener) + SASL_ENABLED_MECHANISMS));
        own.or_else(|| settings.get(SASL_ENABLED_MECHANISMS))
    } else {
        settings.get(SASL_MECHANISM_CONTROLLER_PROTOCOL)
    };
    let value = value.map_or(SaslMechanism::DEFAULT.name(), String::as_str);
    value
        .split(',')
        .map(|mechanism| mechanism.trim().to_owned())
        .collect()
}

/// Returns the key of the mechanism with which a node connects to a listener; `None` if it never does.
fn outgoing_key(node: &PlannedNode, listener: &str) -> Option<&'static str> {
    let inter_broker = node.config.inter_broker_listener().ok();
    if node.config.listeners.controller_names[0] == listener {
        Some(SASL_MECHANISM_CONTROLLER_PROTOCOL)
    } else {
        inter_broker
            .filter(|found| found.name == listener)
            .map(|_| SASL_MECHANISM_INTER_BROKER_PROTOCOL)
    }
}

fn is_external(mechanism: &str) -> bool {
    EXTERNAL_MECHANISMS.contains(&mechanism)
}

fn remove_sasl_keys(listener: &str, settings: &mut Settings) {
    let prefix = listener_prefix(listener);
    settings.retain(|key, _| !key.strip_prefix(&prefix).is_some_and(|key| key.contains("sasl.")));
}

/// Returns Kafka's default map, which no longer applies once a listener is added.
fn default_protocol_map(node: &PlannedNode) -> String {
    let controllers = node.config.listeners.controller_names.iter();
    let controllers = controllers.map(|name| (name.as_str(), "PLAINTEXT"));
    let named = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"].map(|name| (name, name));
    let entries = named.into_iter().chain(controllers).unique_by(|(name, _)| *name);
    entries
        .map(|(name, protocol)| format!("{name}:{protocol}"))
        .join(",")
}

fn append(settings: &mut Settings, key: &str, separator: &str, element: &str) {
    let value = settings.entry(key.to_owned()).or_default();
    if !value.is_empty() {
        value.push_str(separator);
    }
    value.push_str(element);
}
