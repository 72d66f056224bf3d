//! The parts of a secured cluster that do not depend on the SASL mechanism.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{Brokers, Properties, Security, keystore};

use crate::fresh_dir;

pub(super) const STORE_PASSWORD: &str = "made-up-store-password";
pub(super) const KEY_PASSWORD: &str = "made-up-key-password";
/// Time after which no server accepts a ticket or token of the controller.
pub(super) const CREDENTIAL_LIFETIME: Duration = Duration::from_secs(30);
/// The controller's JAAS file in the cluster's directory, if ZooKeeper requires SASL.
pub(super) const CONTROLLER_JAAS: &str = "controller-jaas.conf";
/// The clients. Only `admin` is a super user.
pub(super) const USERS: [&str; 2] = ["admin", "alice"];

/// The issuer of a cluster's credentials.
pub(super) trait Issuer {
    /// The ACL of a znode without secrets, and that of a znode with secrets.
    const ZNODE_ACLS: [&str; 2];

    /// Counts the events that must recur for the controller to outlive its credentials.
    fn renewals(&self, controller_log: &str) -> BTreeMap<&'static str, usize>;
}

/// Returns two brokers whose listeners, and those of their controllers, use `mechanism` over TLS. The caller
/// adds the credentials.
pub(super) fn brokers(mechanism: &str, super_users: &str) -> Brokers {
    let dir = fresh_dir(&format!("secured-{mechanism}"));
    std::fs::create_dir(&dir).unwrap();
    let mut brokers = Brokers::new(&dir, KAFKA_3_9).unwrap();
    brokers.members.truncate(2);
    let key_store = dir.join("node.jks");
    keystore::create_for_localhost(&key_store, STORE_PASSWORD, KEY_PASSWORD).unwrap();
    keystore::create_truststore(&dir.join("trust.jks"), &key_store, STORE_PASSWORD).unwrap();
    let node = trust_store(&brokers)
        .with("ssl.keystore.location", key_store.display())
        .with("ssl.keystore.password", STORE_PASSWORD)
        .with("ssl.key.password", KEY_PASSWORD)
        .with("sasl.enabled.mechanisms", mechanism)
        .with("sasl.mechanism.controller.protocol", mechanism)
        .with("super.users", super_users);
    let inter_broker = Properties::new().with("sasl.mechanism.inter.broker.protocol", mechanism);
    let broker = node.clone().and(inter_broker.clone());
    brokers.security = Security {
        host: "localhost",
        broker_protocol: "SASL_SSL",
        controller_protocol: "SASL_SSL",
        has_tls_listener: false,
        broker: broker.with("offsets.topic.replication.factor", 2),
        controller: node,
        inter_broker,
        jvm_arguments: Vec::new(),
    };
    brokers
}

/// Writes the properties file of a client with these SASL settings.
pub(super) fn write_client(brokers: &Brokers, user: &str, sasl: Properties) {
    let client = trust_store(brokers)
        .with("bootstrap.servers", brokers.bootstrap_servers())
        // A client that last saw only one broker would stall while that broker restarts.
        .with("metadata.max.age.ms", 1000)
        .with("security.protocol", "SASL_SSL");
    client.and(sasl).write(&brokers.client_file(user)).unwrap();
}

fn trust_store(brokers: &Brokers) -> Properties {
    Properties::new()
        .with("ssl.truststore.location", brokers.dir.join("trust.jks").display())
        .with("ssl.truststore.password", STORE_PASSWORD)
}
