//! A ZooKeeper ensemble that brokers connect to with TLS and SASL DIGEST-MD5.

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

/// Three servers. Each also has a plaintext port for test tools, which only modify unprotected znodes.
pub(crate) struct SecuredEnsemble {
    pub(crate) servers: Vec<Zookeeper>,
    /// The brokers' `zookeeper.*` settings.
    pub(crate) zk_settings: Properties,
}

impl SecuredEnsemble {
    /// Starts the servers and adds ZooKeeper credentials to the brokers' JAAS file.
    ///
    /// # Errors
    ///
    /// Fails if `keytool` is missing, a file cannot be written or a server does not start.
    pub(crate) fn start(brokers: &mut Brokers) -> anyhow::Result<SecuredEnsemble> {
        let dir = brokers.dir.clone();
        let (key_store, trust_store) = (dir.join("zookeeper.p12"), dir.join("zookeeper-trust.p12"));
        keystore::create(&key_store, STORE_PASSWORD)?;
        keystore::create_truststore(&trust_store, &key_store, STORE_PASSWORD)?;
        let users = dir.join("zookeeper-jaas.conf");
        let password = "made-up-secret";
        std::fs::write(
            &users,
            format!("Server {{\n  {LOGIN_MODULE} required user_kafka=\"{password}\";\n}};\n"),
        )?;
        let client_entry = format!(
            "Client {{\n  {LOGIN_MODULE} required username=\"kafka\" password=\"{password}\";\n}};\n"
        );
        let jaas = std::fs::read_to_string(brokers.jaas_file())? + &client_entry;
        std::fs::write(brokers.jaas_file(), jaas)?;
        brokers.zk_sasl = true;

        let ports = [free_port()?, free_port()?, free_port()?];
        let members = ports
            .map(|port| member(port, [&key_store, &trust_store], &users))
            .into();
        let servers = Zookeeper::start_ensemble(Product::Kafka, &brokers.version, &dir, members)?;
        let addresses = ports.map(|port| format!("127.0.0.1:{port}")).join(",");
        Ok(SecuredEnsemble {
            servers,
            zk_settings: Properties::new()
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

/// Returns the options of a server with TLS on `port` and the SASL users in the JAAS file `users`.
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
