//! A ZooKeeper ensemble that brokers reach by TLS and log in to (SASL DIGEST-MD5).

use std::path::Path;

use crate::brokers::Brokers;
use crate::install::Product;
use crate::keystore;
use crate::legacy::CONNECT;
use crate::process::free_port;
use crate::properties::Properties;
use crate::zookeeper::{Zookeeper, ZookeeperOptions};

const STORE_PASSWORD: &str = "zookeeper-keystore-password";
const LOGIN_MODULE: &str = "org.apache.zookeeper.server.auth.DigestLoginModule";

/// Three servers. Each has a port in clear besides, for the tools of the tests, which change only what belongs to nobody.
pub(crate) struct Secured {
    pub(crate) servers: Vec<Zookeeper>,
    /// `zookeeper.*` of the brokers.
    pub(crate) access: Properties,
}

impl Secured {
    /// Starts the servers, and gives these brokers a login.
    ///
    /// # Errors
    ///
    /// When keytool is missing, a file cannot be written or a server does not come up.
    pub(crate) fn start(brokers: &mut Brokers) -> anyhow::Result<Secured> {
        let dir = brokers.dir.clone();
        let (key_store, trust_store) = (dir.join("zookeeper.p12"), dir.join("zookeeper-trust.p12"));
        keystore::make(&key_store, STORE_PASSWORD)?;
        keystore::trust(&trust_store, &key_store, STORE_PASSWORD)?;
        let users = dir.join("zookeeper-jaas.conf");
        let password = "made-up-secret";
        std::fs::write(
            &users,
            format!("Server {{\n  {LOGIN_MODULE} required user_kafka=\"{password}\";\n}};\n"),
        )?;
        let login = format!(
            "Client {{\n  {LOGIN_MODULE} required username=\"kafka\" password=\"{password}\";\n}};\n"
        );
        let logins = std::fs::read_to_string(brokers.jaas_file())? + &login;
        std::fs::write(brokers.jaas_file(), logins)?;
        brokers.log_in = true;

        let ports = [free_port()?, free_port()?, free_port()?];
        let members = ports
            .map(|port| member(port, [&key_store, &trust_store], &users))
            .into();
        let servers = Zookeeper::start_ensemble(Product::Kafka, &brokers.version, &dir, members)?;
        let addresses = ports.map(|port| format!("127.0.0.1:{port}")).join(",");
        Ok(Secured {
            servers,
            access: Properties::new()
                .with(CONNECT, format!("{addresses}/kafka"))
                .with("zookeeper.set.acl", true)
                .with("zookeeper.ssl.client.enable", true)
                .with(
                    "zookeeper.clientCnxnSocket",
                    "org.apache.zookeeper.ClientCnxnSocketNetty",
                )
                .with("zookeeper.ssl.truststore.type", "PKCS12")
                .with("zookeeper.ssl.truststore.location", trust_store.display())
                .with("zookeeper.ssl.truststore.password", STORE_PASSWORD),
        })
    }
}

/// A server that takes TLS on this port, and the login of these users.
fn member(port: u16, [key_store, trust_store]: [&Path; 2], users: &Path) -> ZookeeperOptions {
    ZookeeperOptions {
        config: vec![
            "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory".to_owned(),
            format!("secureClientPort={port}"),
            "secureClientPortAddress=127.0.0.1".to_owned(),
            "ssl.clientAuth=none".to_owned(),
            "ssl.keyStore.type=PKCS12".to_owned(),
            format!("ssl.keyStore.location={}", key_store.display()),
            format!("ssl.keyStore.password={STORE_PASSWORD}"),
            "ssl.trustStore.type=PKCS12".to_owned(),
            format!("ssl.trustStore.location={}", trust_store.display()),
            format!("ssl.trustStore.password={STORE_PASSWORD}"),
            "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider".to_owned(),
        ],
        jvm_arguments: vec![format!("-Djava.security.auth.login.config={}", users.display())],
        port: None,
    }
}
