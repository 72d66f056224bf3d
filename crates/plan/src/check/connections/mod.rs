//! Whether each listener would accept the nodes that connect to it: protocol, certificates, credentials, principal.

mod certificates;
mod migration;
mod principals;

use std::collections::BTreeSet;
use std::path::Path;

use itertools::Itertools;
use kraft_bridge_config::keys::{
    CONTROLLER_LISTENER_NAMES, LISTENER_SECURITY_PROTOCOL_MAP, SASL_ENABLED_MECHANISMS, SASL_JAAS_CONFIG,
    SASL_MECHANISM, SASL_MECHANISM_CONTROLLER_PROTOCOL, SECURITY_PROTOCOL, SSL_CLIENT_AUTH, jaas_key,
};
use kraft_bridge_config::{
    ClientAuth, ClientConfig, ConfigError, KafkaConfig, ListenerConfig, Properties, SaslCredentials,
    SaslMechanism, View,
};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::properties::list_elements;

use self::certificates::certificate_problem;
use self::migration::serve_errors;
use self::principals::unused_logins;
use super::addresses::protocol;
use super::context::{Context, Scope};
use super::file::{File, error_finding};
use super::stores::{self, Store, Stores};
use crate::Plan;

/// One side of a connection that a node or kraft-bridge opens.
struct Client<'a> {
    stores: Stores<'a>,
    /// The keys that set the protocol, the mechanism and the credentials.
    keys: [String; 3],
    protocol: String,
    mechanism: String,
    /// `None` if kraft-bridge cannot parse the settings.
    config: Option<ClientConfig>,
}

/// A controller listener.
struct Server<'a> {
    file: &'a File<'a>,
    stores: Stores<'a>,
    name: &'a str,
    protocol: &'static str,
    /// The host that clients connect to.
    host: Option<String>,
    /// `None` if kraft-bridge cannot parse the settings.
    config: Option<ListenerConfig>,
}

/// The results for all connections.
struct Connections<'a> {
    context: &'a Context<'a>,
    findings: Vec<Finding>,
    /// The principals of all clients.
    principals: BTreeSet<String>,
    /// True if the principal of some client is unknown.
    has_unknown_principal: bool,
}

/// Checks the connections of all nodes and of kraft-bridge to all controllers. While an online migration restarts
/// them one by one, the files of any two stages meet.
pub(super) fn of_plan(plan: &Plan, files: &[File<'_>], context: &Context<'_>) -> Vec<Finding> {
    let mut connections = Connections::new(context);
    let admin = connections.admin(&plan.controller_client(), &plan.view);
    let broker_admin = connections.admin(&plan.broker_client(), &plan.view);
    connections.check_controllers(files, admin);
    for file in files.iter().filter(|file| !file.is_broker) {
        if file.is_kraft_bridge {
            connections.findings.extend(serve_errors(file));
        }
        if file.uses_zookeeper() {
            connections.check_brokers(file, files, broker_admin.as_ref());
        }
    }
    connections
        .principals
        .extend(broker_admin.and_then(|admin| admin.config?.principal().ok()));
    connections.added_super_users(files);
    connections.findings
}

/// Checks the connections between controllers. Files without peers are not checked.
pub(super) fn of_controllers(files: &[File<'_>], context: &Context<'_>) -> Vec<Finding> {
    let mut connections = Connections::new(context);
    let mut configs = files.iter().filter_map(|file| file.config.as_ref());
    if context.scope == Scope::Host || configs.any(|config| config.quorum.has_peers()) {
        connections.check_controllers(files, None);
    }
    connections.findings
}

impl<'a> Connections<'a> {
    fn new(context: &'a Context<'a>) -> Connections<'a> {
        Connections {
            context,
            findings: Vec::new(),
            principals: BTreeSet::new(),
            has_unknown_principal: false,
        }
    }

    /// Returns the parsed settings, or reports why they are invalid or cannot be checked.
    fn parsed<T>(
        &mut self,
        properties: &Properties,
        needs_jvm: bool,
        result: Result<T, ConfigError>,
    ) -> Option<T> {
        let error = match result {
            Ok(settings) => return Some(settings),
            Err(error) => error,
        };
        let is_unchecked = match &error {
            // A Kerberos login can come from the JVM's JAAS file.
            ConfigError::Login { .. } => true,
            // Apache Kafka supports more than kraft-bridge does, so what the old brokers use may be valid.
            ConfigError::Invalid { key, .. } if needs_jvm => {
                let mut entries = properties
                    .with_prefix("")
                    .filter(|(other, _)| other.ends_with(key));
                entries.all(|(_, value)| self.context.had_value(key, value))
            }
            _ => false,
        };
        // The advice in the error is for a kraft-bridge controller.
        if needs_jvm
            && let ConfigError::Invalid { key, .. } = &error
            && key.ends_with(".class")
        {
            self.findings.push(Code::ConnectionNotChecked.at_key(
                properties.path().display(),
                key,
                "the connections depend on a Java class",
            ));
            return None;
        }
        if properties.is_about_reference(&error) {
            let mut finding = error_finding(Code::ConnectionNotChecked, properties.path(), &error);
            // The advice in the error is for values that kraft-bridge needs.
            finding.problem =
                "the credentials come from a config provider that only the node can read".to_owned();
            self.findings.push(finding);
            return None;
        }
        let is_invalid = self.context.scope == Scope::Plan && !is_unchecked;
        let code = if is_invalid {
            Code::CredentialsRejected
        } else {
            Code::ConnectionNotChecked
        };
        self.findings.push(error_finding(code, properties.path(), &error));
        None
    }

    /// Reads one of the plan's client properties files.
    fn admin(&mut self, path: &Path, view: &View) -> Option<Client<'a>> {
        let invalid = |error: &ConfigError| {
            self.findings
                .push(error_finding(Code::ConfigFileInvalid, path, error))
        };
        let properties = Properties::read(path)
            .inspect_err(invalid)
            .ok()?
            .resolved_for_client(view);
        let keys = [SECURITY_PROTOCOL, SASL_MECHANISM, SASL_JAAS_CONFIG];
        let config = match ClientConfig::decode(&properties) {
            Err(error) if properties.is_about_reference(&error) => {
                let fix = "edit this file, or plan again with a --command-config that works on this host";
                self.findings
                    .push(stores::required_here(path, &error).with_fix(fix));
                None
            }
            result => {
                self.findings
                    .extend(stores::references(&properties, None, self.context));
                self.parsed(&properties, false, result)
            }
        };
        let client = Client {
            protocol: properties.get(keys[0]).unwrap_or("PLAINTEXT").to_owned(),
            mechanism: properties
                .get(keys[1])
                .unwrap_or(SaslMechanism::DEFAULT.name())
                .to_owned(),
            keys: keys.map(str::to_owned),
            config,
            stores: Stores {
                properties,
                is_local: true,
                context: self.context,
            },
        };
        if client.protocol.ends_with("SSL") {
            self.findings.extend(client.stores.findings());
        }
        Some(client)
    }

    /// Describes a node's connections to `listener`.
    fn client(
        &mut self,
        file: &File<'_>,
        listener: &str,
        mechanism_key: &str,
        config: Result<ClientConfig, ConfigError>,
    ) -> Client<'a> {
        let mechanism = file
            .properties
            .get(mechanism_key)
            .unwrap_or(SaslMechanism::DEFAULT.name());
        Client {
            stores: stores::of_listener(file, listener, self.context),
            keys: [
                LISTENER_SECURITY_PROTOCOL_MAP.to_owned(),
                mechanism_key.to_owned(),
                jaas_key(listener, mechanism),
            ],
            protocol: protocol(&file.properties, listener).to_owned(),
            mechanism: mechanism.to_owned(),
            config: self.parsed(&file.properties, !file.is_kraft_bridge, config),
        }
    }

    fn server(&mut self, file: &'a File<'a>, config: &'a KafkaConfig) -> Server<'a> {
        let name = &config.listeners.controller_names[0];
        let listeners = self.parsed(
            &file.properties,
            !file.is_kraft_bridge,
            config.controller_listeners(),
        );
        let voter = config
            .quorum
            .voters
            .get(&config.node_id)
            .map(|voter| voter.host.clone());
        Server {
            file,
            stores: stores::of_listener(file, name, self.context),
            name,
            protocol: protocol(&file.properties, name),
            host: voter.or_else(|| Some(config.controller_endpoints().ok()?.into_iter().next()?.host)),
            config: listeners
                .into_iter()
                .flatten()
                .find(|listener| listener.name == *name),
        }
    }

    fn check_controllers(&mut self, files: &'a [File<'a>], admin: Option<Client<'a>>) {
        let nodes = files
            .iter()
            .filter_map(|file| Some((file, file.config.as_ref()?)));
        let controllers = nodes.clone().filter(|(file, _)| file.is_controller);
        let servers = controllers
            .map(|(file, config)| self.server(file, config))
            .collect_vec();
        let mut clients = Vec::from_iter(admin);
        for (file, config) in nodes.filter(|_| !servers.is_empty()) {
            let name = &config.listeners.controller_names[0];
            clients.push(self.client(
                file,
                name,
                SASL_MECHANISM_CONTROLLER_PROTOCOL,
                config.quorum_client(),
            ));
            if let Some(server) = servers.iter().find(|server| server.name != name) {
                let problem = format!(
                    "the controller listener is {name}, but {} in {}",
                    server.name,
                    server.path()
                );
                self.findings
                    .push(file.at(Code::TopologyMismatch, CONTROLLER_LISTENER_NAMES, problem));
            }
        }
        if self.context.scope == Scope::Plan {
            self.findings.extend(
                servers
                    .iter()
                    .filter_map(|server| unused_logins(server, &clients)),
            );
        }
        for client in &clients {
            // One cause per client is enough: the controllers' files are usually the same.
            let mut rejections = servers.iter().filter_map(|server| self.rejection(client, server));
            let rejection = rejections.next();
            self.findings.extend(rejection);
            for server in &servers {
                self.authorize(client, server);
            }
        }
    }

    /// Returns why a server and a client would not complete their handshake.
    fn rejection(&self, client: &Client<'_>, server: &Server<'_>) -> Option<Finding> {
        let enabled = server.stores.properties.get(SASL_ENABLED_MECHANISMS);
        if let Some(finding) = client.mismatch(server.file, server.name, enabled) {
            return Some(finding);
        }
        let (config, listener) = client.config.as_ref().zip(server.config.as_ref())?;
        if let Some((tls, server_tls)) = config.tls.as_ref().zip(listener.tls.as_ref()) {
            let host = server.host.as_deref().filter(|_| tls.verify_host_name);
            if let Some(finding) = certificate_problem(&server.stores, &client.stores, host) {
                return Some(finding);
            }
            if server_tls.client_auth == ClientAuth::Required && tls.identity.is_none() {
                let key = server.stores.properties.effective_key(SSL_CLIENT_AUTH);
                let problem = format!(
                    "no key store is set, but {key} in {} requires a certificate",
                    server.path()
                );
                return Some(client.at(Code::CredentialsRejected, Store::Key.path_key(), problem));
            }
            if server_tls.client_auth != ClientAuth::None
                && let Some(finding) = certificate_problem(&client.stores, &server.stores, None)
            {
                return Some(finding);
            }
        }
        let (SaslCredentials::Password(login), sasl) =
            config.credentials.as_ref().zip(listener.sasl.as_ref())?
        else {
            return None;
        };
        let (user, key) = (&login.user, jaas_key(server.name, SaslMechanism::Plain.name()));
        let problem = match (login.mechanism, sasl.plain_users.get(user)) {
            (SaslMechanism::Plain, None) => format!("{key} in {} has no user_{user}", server.path()),
            (SaslMechanism::Plain, Some(password)) if password.0 != login.password.0 => {
                format!(
                    "the password of {user} differs from user_{user} of {key} in {}",
                    server.path()
                )
            }
            _ => self.missing_scram_user(user, login.mechanism)?,
        };
        Some(client.at(Code::CredentialsRejected, &client.keys[2], problem))
    }

    fn missing_scram_user(&self, user: &str, mechanism: SaslMechanism) -> Option<String> {
        let mut credentials = self.context.cluster.scram.keys();
        let digest = |name: &str| name.ends_with("512");
        let is_known = credentials
            .any(|(name, stored)| name == user && digest(stored.name()) == digest(mechanism.name()));
        (mechanism.is_scram() && !is_known && self.context.scope == Scope::Plan)
            .then(|| format!("the cluster has no {} credential for {user}", mechanism.name()))
    }
}

impl Client<'_> {
    fn credentials(&self) -> Option<&SaslCredentials> {
        self.config.as_ref()?.credentials.as_ref()
    }

    fn at(&self, code: Code, key: &str, problem: impl Into<String>) -> Finding {
        code.at_key(self.stores.properties.path().display(), key, problem)
    }

    /// Compares the protocol and the mechanism with those of a listener of `server`, which has `enabled` mechanisms.
    fn mismatch(&self, server: &File<'_>, listener: &str, enabled: Option<&str>) -> Option<Finding> {
        let (path, mechanism) = (server.properties.path().display(), &self.mechanism);
        let expected = protocol(&server.properties, listener);
        if self.protocol != expected {
            let problem = format!(
                "the protocol is {}, but {LISTENER_SECURITY_PROTOCOL_MAP} in {path} has {listener}:{expected}",
                self.protocol
            );
            return Some(self.at(Code::CredentialsRejected, &self.keys[0], problem));
        }
        let is_enabled =
            list_elements(enabled.unwrap_or(SaslMechanism::DEFAULT.name())).any(|name| name == mechanism);
        let problem = format!(
            "the mechanism is {mechanism}, which is not in {SASL_ENABLED_MECHANISMS} of listener \
             {listener} in {path}"
        );
        (expected.starts_with("SASL") && !is_enabled)
            .then(|| self.at(Code::CredentialsRejected, &self.keys[1], problem))
    }
}

impl Server<'_> {
    fn path(&self) -> std::path::Display<'_> {
        self.file.properties.path().display()
    }
}
