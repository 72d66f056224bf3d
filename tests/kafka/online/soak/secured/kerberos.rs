//! A cluster with Kerberos on ZooKeeper and on every listener, configured by static JAAS files.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use kraft_bridge_harness::{Brokers, Kdc, Keytab, LegacyCluster, Product, Properties, Shutdown, Zookeeper};

use super::setup::{self, CONTROLLER_JAAS, CREDENTIAL_LIFETIME, Issuer, USERS};

const SERVICE_NAME: &str = "sasl.kerberos.service.name";
/// Time for which servers accept an expired ticket.
const CLOCK_SKEW: Duration = Duration::from_secs(20);

/// The KDC, and the principals that only the controller uses, so that the logs show which tickets are its own.
pub(super) struct Realm {
    kdc: Kdc,
    broker_client: Keytab,
    zookeeper_client: Keytab,
    zookeeper_log: PathBuf,
}

impl Realm {
    /// Starts the KDC and ZooKeeper, and configures the brokers.
    pub(super) fn start() -> (Realm, LegacyCluster) {
        let mut brokers = setup::brokers("GSSAPI", "User:admin;User:kafka");
        let kdc = Kdc::start(&brokers.dir.join("kdc"), Duration::from_hours(1), CLOCK_SKEW).unwrap();
        // A JVM has no credentials for a moment whenever it renews them, so only the controller's expire.
        let [broker_client, zookeeper_client] = ["kafka/controller", "zkclient/controller"].map(|name| {
            let keytab = kdc.add_principal(name).unwrap();
            let lifetime = CREDENTIAL_LIFETIME.saturating_sub(CLOCK_SKEW);
            kdc.limit_tickets(&keytab, lifetime).unwrap();
            keytab
        });
        let realm = Realm {
            kdc,
            broker_client,
            zookeeper_client,
            zookeeper_log: brokers.dir.join("zookeeper.out"),
        };
        realm.configure(&mut brokers);
        let zookeeper = realm.start_zookeeper(&brokers);
        let connect = format!("{}/kafka", zookeeper.address).replace("127.0.0.1", "localhost");
        let zk_settings = Properties::new()
            .with("zookeeper.connect", connect)
            .with("zookeeper.set.acl", true);
        let cluster = LegacyCluster::new(brokers, vec![zookeeper], zk_settings, Shutdown::Controlled);
        (realm, cluster)
    }

    fn configure(&self, brokers: &mut Brokers) {
        let principal = |name| self.kdc.add_principal(name).unwrap();
        let server = principal("kafka/localhost").jaas_section("KafkaServer");
        let broker = server.clone() + &principal("zkclient/broker").jaas_section("Client");
        std::fs::write(brokers.jaas_file(), broker).unwrap();
        let controller = server
            + &self.broker_client.jaas_section("clients.KafkaServer")
            + &self.zookeeper_client.jaas_section("Client");
        std::fs::write(brokers.dir.join(CONTROLLER_JAAS), controller).unwrap();
        for user in USERS {
            let sasl = Properties::new()
                .with(SERVICE_NAME, "kafka")
                .with("sasl.jaas.config", principal(user).login_module());
            setup::write_client(brokers, user, sasl);
        }
        brokers.zk_sasl = true;
        brokers.security.jvm_arguments = [brokers.jvm_arguments(), vec![self.kdc.jvm_option()]].concat();
        for node in [&mut brokers.security.broker, &mut brokers.security.controller] {
            *node = node.clone().with(SERVICE_NAME, "kafka");
        }
    }

    /// Starts a server that requires Kerberos, and gives the principals `zkclient/HOST` the same identity.
    fn start_zookeeper(&self, brokers: &Brokers) -> Zookeeper {
        let service = self.kdc.add_principal("zookeeper/localhost").unwrap();
        let mut options = self.kdc.zookeeper_options(&service, true).unwrap();
        let keys = ["Host", "Realm"].map(|part| format!("kerberos.remove{part}FromPrincipal=true"));
        options.config.extend(keys);
        Zookeeper::start(Product::Kafka, &brokers.version, &brokers.dir, &options).unwrap()
    }
}

impl Issuer for Realm {
    const ZNODE_ACLS: [&str; 2] = ["sasl:zkclient:cdrwa world:anyone:r", "sasl:zkclient:cdrwa"];

    fn renewals(&self, _controller_log: &str) -> BTreeMap<&'static str, usize> {
        let tickets = |keytab| self.kdc.issued_tickets(keytab).unwrap();
        let log = std::fs::read_to_string(&self.zookeeper_log).unwrap();
        let authenticated = format!("authenticationID={}", self.zookeeper_client.principal);
        BTreeMap::from([
            ("tickets for the brokers", tickets(&self.broker_client)),
            ("tickets for ZooKeeper", tickets(&self.zookeeper_client)),
            ("connections to ZooKeeper", log.matches(&authenticated).count()),
        ])
    }
}
