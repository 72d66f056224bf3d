//! The controller listener: its addresses, its security and the principals that need full access.
//!
//! A new secured listener always uses PLAIN with generated credentials. SCRAM credentials are in the metadata log,
//! which controllers can read only after they have authenticated to each other. The other mechanisms need
//! principals that are issued outside Kafka, and that the configuration files do not reveal.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::keys::{
    AUTHORIZER_CLASS_NAME, CONTROLLER_LISTENER_NAMES, CONTROLLER_QUORUM_BOOTSTRAP_SERVERS,
    CONTROLLER_QUORUM_VOTERS, SASL_MECHANISM_CONTROLLER_PROTOCOL, SSL_ENDPOINT_IDENTIFICATION_ALGORITHM,
    SUPER_USERS, jaas_key,
};
use kraft_bridge_config::{Properties, SaslMechanism, listener_prefix, login_module_option, super_users};
use kraft_bridge_diagnostics::Code;
use kraft_bridge_migration::legacy::{Acl, AclOperation, AclPermission, LegacyCluster, ResourceType};
use kraft_bridge_protocol::{NodeId, Secret};

use super::broker::Broker;
use super::original::{controller_listeners, is_quorum_key};
use super::{Generator, Options, clients};
use crate::check::addresses::protocol;
use crate::document::Document;
use crate::{Manifest, Method, Stage};

/// The start of the name of the generated user.
pub const USER_PREFIX: &str = "kraft-node-";

/// The name and the credentials of the controller listener.
#[derive(Clone, Debug)]
pub(super) struct Listener {
    /// A name that no broker uses.
    pub(super) name: String,
    /// The name of the security protocol.
    pub(super) protocol: &'static str,
    /// Empty if an existing listener does not use PLAIN.
    pub(super) user: String,
    password: Secret<String>,
    /// A node's keys for a secured listener that was set up by hand; `None` for any other.
    pub(super) adopted: Option<Secret<BTreeMap<String, String>>>,
    /// True if the operator has accepted that the certificates do not name the controllers.
    pub(super) skips_host_names: bool,
}

/// The controller listener and its authorization.
pub(super) struct Quorum {
    pub(super) listener: Listener,
    /// The controllers of an existing plan that do not bind all interfaces, whatever the brokers do.
    pub(super) bound_to_host: Vec<NodeId>,
    has_authorizer: bool,
    has_acls: bool,
    /// The principals that must be super users, if there is an authorizer.
    principals: Vec<String>,
}

impl Listener {
    pub(super) fn new(brokers: &[Broker], random: [u8; 32]) -> Listener {
        // A random name cannot belong to an existing user, who would become a super user.
        let (name, password) = random.split_at(8);
        Listener {
            name: unused_listener_name(brokers),
            adopted: None,
            skips_host_names: false,
            protocol: match brokers[0].protocol(&brokers[0].listener) {
                "PLAINTEXT" if !has_authorizer(brokers) => "PLAINTEXT",
                "PLAINTEXT" | "SASL_PLAINTEXT" => "SASL_PLAINTEXT",
                _ => "SASL_SSL",
            },
            user: format!("{USER_PREFIX}{:02x}", name.iter().format("")),
            password: Secret(format!("{:02x}", password.iter().format(""))),
        }
    }

    /// Returns the listener that a node with this file connects to.
    pub(super) fn from_file(file: &Properties) -> Listener {
        let name = controller_listeners(file)
            .next()
            .unwrap_or_default()
            .to_uppercase();
        let module = file.get(&jaas_key(&name, SaslMechanism::Plain.name()));
        let option = |key| {
            module
                .and_then(|text| login_module_option(text, key))
                .unwrap_or_default()
        };
        let (protocol, user) = (protocol(file, &name), option("username"));
        let own = file.with_prefix("").filter(|(key, _)| is_quorum_key(file, key));
        Listener {
            protocol,
            skips_host_names: false,
            adopted: (protocol != "PLAINTEXT" && !user.starts_with(USER_PREFIX))
                .then(|| Secret(clients::owned(own))),
            user,
            password: Secret(option("password")),
            name,
        }
    }

    pub(super) fn mechanism(&self) -> &str {
        match &self.adopted {
            Some(Secret(settings)) => settings
                .get(SASL_MECHANISM_CONTROLLER_PROTOCOL)
                .map_or(SaslMechanism::DEFAULT.name(), String::as_str),
            None => SaslMechanism::Plain.name(),
        }
    }

    pub(super) fn uses_tls(&self) -> bool {
        self.protocol.ends_with("SSL")
    }

    pub(super) fn uses_sasl(&self) -> bool {
        self.protocol.starts_with("SASL")
    }

    /// Returns the listener's entry in `listener.security.protocol.map`.
    pub(super) fn map_entry(&self) -> String {
        format!("{}:{}", self.name, self.protocol)
    }

    /// Returns the key whose empty value turns off host name verification for this listener only.
    pub(super) fn host_name_key(&self) -> String {
        listener_prefix(&self.name) + SSL_ENDPOINT_IDENTIFICATION_ALGORITHM
    }

    /// Returns the login module of a client, with `more` options.
    pub(super) fn login_module(&self, more: &str) -> String {
        let (class, user, password) = (SaslMechanism::Plain.login_module(), &self.user, &self.password.0);
        format!("{class} required username=\"{user}\" password=\"{password}\"{more};")
    }
}

impl Quorum {
    /// `added` are the super users that an earlier version of the plan has added.
    pub(super) fn new(
        generator: &Generator<'_>,
        options: &Options,
        mut listener: Listener,
        added: &[String],
    ) -> Quorum {
        let (brokers, cluster) = (&generator.brokers, generator.cluster);
        let mut principals =
            Vec::from_iter((!listener.user.is_empty()).then(|| format!("User:{}", listener.user)));
        if options.method == Method::Online {
            // The controllers send control requests with a broker's credentials, but from other hosts.
            let templates = options
                .controllers
                .iter()
                .map(|(id, endpoint)| generator.template(*id, &endpoint.host));
            let own = templates.filter_map(clients::control_principal).sorted().dedup();
            principals.extend(own.filter(|principal| !has_cluster_action(cluster, principal)));
        }
        let mut accepted = options.accepted.iter();
        listener.skips_host_names =
            listener.uses_tls() && accepted.any(|it| it.code() == Code::ControllerNotInCertificate);
        Quorum {
            listener,
            bound_to_host: Vec::new(),
            has_authorizer: has_authorizer(brokers),
            has_acls: !cluster.acls.is_empty(),
            principals: principals.iter().chain(added).unique().cloned().collect(),
        }
    }

    /// Returns the principals that [`Quorum::add_super_users`] adds to some broker's file.
    pub(super) fn added_principals(&self, brokers: &[Broker]) -> Vec<String> {
        let lacks = |broker: &Broker, principal: &String| {
            !super_users(broker.written.get(SUPER_USERS).unwrap_or_default()).contains(principal)
        };
        let mut added = self.principals.clone();
        added
            .retain(|principal| self.has_authorizer && brokers.iter().any(|broker| lacks(broker, principal)));
        added
    }

    /// Sets the listener's name and the controllers' addresses.
    pub(super) fn add_addresses(
        &self,
        document: &mut Document,
        manifest: &Manifest,
        node: NodeId,
        stage: Stage,
    ) {
        if manifest.has_dynamic_quorum && stage == Stage::Final {
            document.remove(|key| key == CONTROLLER_QUORUM_VOTERS);
            document.set(
                CONTROLLER_QUORUM_BOOTSTRAP_SERVERS,
                &manifest.voters().values().join(","),
            );
        }
        if manifest.needs_static_voters(node, stage) {
            document.set(CONTROLLER_QUORUM_VOTERS, &manifest.voter_list());
        }
        document.set(CONTROLLER_LISTENER_NAMES, &self.listener.name);
    }

    /// Sets the credentials with which a node connects to the controllers.
    pub(super) fn add_credentials(&self, document: &mut Document) {
        if self.listener.skips_host_names {
            document.set(&self.listener.host_name_key(), "");
        }
        if let Some(Secret(settings)) = &self.listener.adopted {
            for (key, value) in settings {
                // The node has its own stores.
                if document.values().get(key).is_none() {
                    document.set(key, value);
                }
            }
            return;
        }
        if !self.listener.uses_sasl() {
            return;
        }
        document.set(SASL_MECHANISM_CONTROLLER_PROTOCOL, SaslMechanism::Plain.name());
        let accepted = format!(" user_{}=\"{}\"", self.listener.user, self.listener.password.0);
        let key = jaas_key(&self.listener.name, SaslMechanism::Plain.name());
        document.set(&key, &self.listener.login_module(&accepted));
    }

    /// Enables the mechanism on a controller's listener, whatever `sasl.enabled.mechanisms` is.
    pub(super) fn accept_credentials(&self, document: &mut Document) {
        if self.listener.uses_sasl() {
            let key = format!("{}sasl.enabled.mechanisms", listener_prefix(&self.listener.name));
            document.set(&key, self.listener.mechanism());
        }
    }

    /// Adds the nodes' principals to the super users of a document that has those of `broker`.
    pub(super) fn add_super_users(&self, document: &mut Document, broker: &Broker) {
        let lists =
            [document.values(), &broker.resolved].map(|file| file.get(SUPER_USERS).unwrap_or_default());
        let existing = super_users(&lists.join(";"));
        for principal in &self.principals {
            if self.has_authorizer && !existing.contains(principal) {
                document.push(SUPER_USERS, ';', principal);
            }
        }
    }

    /// Records that the cluster's ACLs are not enforced, if the brokers have no authorizer.
    pub(super) fn disable_unused_acls(&self, document: &mut Document) {
        if self.has_acls && !self.has_authorizer {
            document.heading("The cluster has ACLs, but the brokers did not enforce them");
            document.set(AUTHORIZER_CLASS_NAME, "");
        }
    }
}

fn has_authorizer(brokers: &[Broker]) -> bool {
    brokers
        .iter()
        .any(|broker| broker.resolved.non_empty(AUTHORIZER_CLASS_NAME).is_some())
}

/// Returns `CONTROLLER`, with a number if that is taken, as it often is by a control plane listener.
fn unused_listener_name(brokers: &[Broker]) -> String {
    let is_used = |name: &str| {
        let prefix = listener_prefix(name);
        let has_keys = |broker: &Broker| broker.written.with_prefix(&prefix).next().is_some();
        brokers
            .iter()
            .any(|broker| broker.protocols.contains_key(name) || has_keys(broker))
    };
    let (mut name, mut number) = ("CONTROLLER".to_owned(), 1);
    while is_used(&name) {
        number += 1;
        name = format!("CONTROLLER{number}");
    }
    name
}

/// Returns whether an ACL allows `principal` to send control requests from any host.
fn has_cluster_action(cluster: &LegacyCluster, principal: &str) -> bool {
    let on_cluster = cluster
        .acls
        .iter()
        .filter(|(pattern, _)| pattern.resource_type == ResourceType::Cluster);
    let allows = |acl: &Acl| {
        let is_action = matches!(acl.operation, AclOperation::ClusterAction | AclOperation::All);
        is_action && acl.permission == AclPermission::Allow && acl.principal == principal && acl.host == "*"
    };
    on_cluster.flat_map(|(_, acls)| acls).any(allows)
}
