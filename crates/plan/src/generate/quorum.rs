//! The controller listener: its addresses, its security and the principals that need full access.
//!
//! A secured listener always uses PLAIN with generated credentials. SCRAM credentials are in the metadata log,
//! which controllers can read only after they have authenticated to each other. The other mechanisms need
//! principals that are issued outside Kafka, and that the configuration files do not reveal.

use itertools::Itertools;
use kraft_bridge_config::environment::Image;
use kraft_bridge_config::keys::{
    AUTHORIZER_CLASS_NAME, CONTROLLER_LISTENER_NAMES, CONTROLLER_QUORUM_BOOTSTRAP_SERVERS,
    CONTROLLER_QUORUM_VOTERS, SASL_MECHANISM_CONTROLLER_PROTOCOL, SUPER_USERS, jaas_key,
};
use kraft_bridge_config::{SaslMechanism, listener_prefix, super_users};
use kraft_bridge_migration::legacy::{Acl, AclOperation, AclPermission, LegacyCluster, ResourceType};
use kraft_bridge_protocol::Secret;

use super::broker::Broker;
use super::{Generator, Options, clients};
use crate::document::Document;
use crate::{Method, Stage};

/// The settings of the controller listener.
pub(super) struct Quorum {
    /// A name that no broker uses.
    pub(super) listener: String,
    /// The name of the security protocol.
    pub(super) protocol: &'static str,
    user: String,
    password: Secret<String>,
    has_authorizer: bool,
    has_acls: bool,
    /// The principals that must be super users, if there is an authorizer.
    principals: Vec<String>,
}

impl Quorum {
    pub(super) fn new(generator: &Generator<'_>, options: &Options, random: [u8; 32]) -> Quorum {
        let (brokers, cluster) = (&generator.brokers, generator.cluster);
        let has_authorizer = brokers
            .iter()
            .any(|broker| broker.resolved.non_empty(AUTHORIZER_CLASS_NAME).is_some());
        let protocol = match brokers[0].protocol(&brokers[0].listener) {
            "PLAINTEXT" if !has_authorizer => "PLAINTEXT",
            "PLAINTEXT" | "SASL_PLAINTEXT" => "SASL_PLAINTEXT",
            _ => "SASL_SSL",
        };
        // A random name cannot belong to an existing user, who would become a super user.
        let (name, password) = random.split_at(8);
        let user = format!("kraft-node-{:02x}", name.iter().format(""));
        let mut principals = vec![format!("User:{user}")];
        if options.method == Method::Online {
            // The controllers send control requests with a broker's credentials, but from other hosts.
            let templates = options
                .controllers
                .iter()
                .map(|(id, endpoint)| generator.template(*id, &endpoint.host));
            let own = templates.filter_map(clients::control_principal).sorted().dedup();
            principals.extend(own.filter(|principal| !has_cluster_action(cluster, principal)));
        }
        Quorum {
            listener: unused_listener_name(brokers),
            protocol,
            user,
            password: Secret(format!("{:02x}", password.iter().format(""))),
            has_authorizer,
            has_acls: !cluster.acls.is_empty(),
            principals,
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

    pub(super) fn uses_tls(&self) -> bool {
        self.protocol.ends_with("SSL")
    }

    pub(super) fn uses_sasl(&self) -> bool {
        self.protocol.starts_with("SASL")
    }

    /// Returns the listener's entry in `listener.security.protocol.map`.
    pub(super) fn map_entry(&self) -> String {
        format!("{}:{}", self.listener, self.protocol)
    }

    /// Sets the listener's name and the controllers' addresses.
    pub(super) fn add_addresses(&self, document: &mut Document, options: &Options, stage: Stage) {
        // An online migration starts with `kraft.version` 0, which needs static voters.
        if options.has_dynamic_quorum && stage == Stage::Final {
            document.remove(|key| key == CONTROLLER_QUORUM_VOTERS);
            let servers = options.controllers.values().join(",");
            document.set(CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &servers);
        } else {
            let mut voters = options
                .controllers
                .iter()
                .map(|(id, endpoint)| format!("{id}@{endpoint}"));
            document.set(CONTROLLER_QUORUM_VOTERS, &voters.join(","));
        }
        document.set(CONTROLLER_LISTENER_NAMES, &self.listener);
    }

    /// Returns the login module of a client, with `more` options.
    pub(super) fn login_module(&self, more: &str) -> String {
        let (class, user, password) = (SaslMechanism::Plain.login_module(), &self.user, &self.password.0);
        format!("{class} required username=\"{user}\" password=\"{password}\"{more};")
    }

    /// Sets the credentials with which a node connects to the controllers.
    pub(super) fn add_credentials(&self, document: &mut Document) {
        if !self.uses_sasl() {
            return;
        }
        document.set(SASL_MECHANISM_CONTROLLER_PROTOCOL, SaslMechanism::Plain.name());
        if document.image() == Some(Image::Bitnami) {
            // The image builds the login module from these.
            document.set_variable("KAFKA_CONTROLLER_USER", &self.user);
            document.set_variable("KAFKA_CONTROLLER_PASSWORD", &self.password.0);
        }
        let accepted = format!(" user_{}=\"{}\"", self.user, self.password.0);
        let key = jaas_key(&self.listener, SaslMechanism::Plain.name());
        document.set(&key, &self.login_module(&accepted));
    }

    /// Enables PLAIN on a controller's listener, whatever `sasl.enabled.mechanisms` is.
    pub(super) fn accept_credentials(&self, document: &mut Document) {
        if self.uses_sasl() {
            let key = format!("{}sasl.enabled.mechanisms", listener_prefix(&self.listener));
            document.set(&key, SaslMechanism::Plain.name());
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
