//! A cluster with OAUTHBEARER and re-authentication on every listener. ZooKeeper has no authentication.

use std::collections::BTreeMap;

use kraft_bridge_harness::{
    IdentityProvider, LegacyCluster, Product, Properties, Shutdown, Zookeeper, ZookeeperOptions,
};

use super::setup::{self, CREDENTIAL_LIFETIME, Issuer, USERS};

/// Starts the identity provider and ZooKeeper, and configures the brokers.
pub(super) fn start() -> (IdentityProvider, LegacyCluster) {
    let provider = IdentityProvider::start(CREDENTIAL_LIFETIME).unwrap();
    let mut brokers = setup::brokers("OAUTHBEARER", "User:admin;User:broker;User:controller");
    for user in USERS {
        setup::write_client(&brokers, user, provider.client_properties(user));
    }
    let add = |settings: &mut Properties, listener, user| {
        let added = provider.listener_properties(listener, user);
        *settings = settings
            .clone()
            .and(added)
            .with("connections.max.reauth.ms", 10_000);
    };
    let security = &mut brokers.security;
    add(&mut security.broker, "CLIENTS", "broker");
    add(&mut security.broker, "CONTROLLER", "broker");
    add(&mut security.controller, "CONTROLLER", "controller");
    add(&mut security.inter_broker, "CLIENTS", "controller");
    security.jvm_arguments.push(provider.jvm_argument());

    let options = ZookeeperOptions::default();
    let zookeeper = Zookeeper::start(Product::Kafka, &brokers.version, &brokers.dir, &options).unwrap();
    let zk_settings = Properties::new().with("zookeeper.connect", format!("{}/kafka", zookeeper.address));
    let cluster = LegacyCluster::new(brokers, vec![zookeeper], zk_settings, Shutdown::Controlled);
    (provider, cluster)
}

impl Issuer for IdentityProvider {
    const ZNODE_ACLS: [&str; 2] = ["world:anyone:cdrwa"; 2];

    fn renewals(&self, controller_log: &str) -> BTreeMap<&'static str, usize> {
        let reauthentications = controller_log.matches("Client re-authenticated").count();
        BTreeMap::from([
            ("tokens of the controller", self.tokens_issued_to("controller")),
            ("tokens of the brokers", self.tokens_issued_to("broker")),
            ("re-authentications of the brokers", reauthentications),
        ])
    }
}
