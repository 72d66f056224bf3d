//! Broker identities, ports, data directories and settings that are the same in ZooKeeper and KRaft mode.

use std::path::{Path, PathBuf};

use crate::keystore;
use crate::process::free_port;
use crate::properties::Properties;
use crate::security::Security;
use crate::tools::{Tools, WITNESS};

/// The key that signs delegation tokens.
pub const TOKEN_KEY: &str = "made-up-token-key";
/// Password of the keystore that brokers start with.
pub const STATIC_PASSWORD: &str = "static-keystore-password";
/// Password of the keystore that is set later by a dynamic config.
pub const DYNAMIC_PASSWORD: &str = "dynamic-keystore-password";

/// A broker's id, ports and log directories.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broker {
    /// `broker.id`, later `node.id`.
    pub id: i32,
    /// Port of the SASL listener, for clients and other brokers.
    pub port: u16,
    /// Port of the TLS listener.
    pub secure_port: u16,
    /// `log.dirs`.
    pub log_dirs: Vec<PathBuf>,
}

/// Brokers that share a root directory.
#[derive(Clone, Debug)]
pub struct Brokers {
    /// Root directory of the cluster's files.
    pub dir: PathBuf,
    /// Kafka version in ZooKeeper mode.
    pub version: String,
    /// The brokers in order, by default 1, 2 and 3.
    pub members: Vec<Broker>,
    /// Whether the brokers authenticate to ZooKeeper.
    pub zk_sasl: bool,
    /// The security settings of the brokers and their controllers.
    pub security: Security,
}

impl Brokers {
    /// Allocates ports and creates the keystores and client configuration files.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written or `keytool` is missing.
    pub fn new(dir: &Path, version: &str) -> anyhow::Result<Brokers> {
        let members = (1..=3)
            .map(|id| {
                let log_dirs = disks(version).iter();
                Ok(Broker {
                    id,
                    port: free_port()?,
                    secure_port: free_port()?,
                    log_dirs: log_dirs
                        .map(|disk| dir.join(format!("broker-{id}-{disk}")))
                        .collect(),
                })
            })
            .collect::<anyhow::Result<_>>()?;
        let brokers = Brokers {
            dir: dir.to_owned(),
            version: version.to_owned(),
            members,
            zk_sasl: false,
            security: Security::default(),
        };
        keystore::create(&dir.join("static.p12"), STATIC_PASSWORD)?;
        keystore::create(&dir.join("dynamic.p12"), DYNAMIC_PASSWORD)?;
        keystore::create_truststore(&dir.join("trust.p12"), &dir.join("dynamic.p12"), DYNAMIC_PASSWORD)?;
        std::fs::write(brokers.jaas_file(), jaas("broker", "KafkaServer"))?;
        for user in ["admin", "alice"] {
            brokers
                .client(&format!("{user}-password"), user, "")
                .write(&brokers.client_file(user))?;
        }
        brokers.tls_client().write(&brokers.client_file("tls"))?;
        Ok(brokers)
    }

    /// Returns true if the ZooKeeper-mode version is at least `major.minor`.
    pub fn at_least(&self, major: u32, minor: u32) -> bool {
        let mut numbers = self.version.split('.').map_while(|number| number.parse().ok());
        (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0)) >= (major, minor)
    }

    /// Returns the cluster's own admin tools, or [`WITNESS`]'s for 3.x, where tool classes move between
    /// releases.
    ///
    /// # Errors
    ///
    /// See [`Tools::new`].
    pub fn tools(&self) -> anyhow::Result<Tools> {
        self.tools_of(if self.version.starts_with("3.") {
            WITNESS
        } else {
            &self.version
        })
    }

    /// Returns the tools of a release, with the JVM arguments that this cluster's clients need.
    ///
    /// # Errors
    ///
    /// See [`Tools::new`].
    pub fn tools_of(&self, version: &str) -> anyhow::Result<Tools> {
        let arguments = self.security.jvm_arguments.iter().cloned();
        Ok(arguments.fold(Tools::new(version)?, Tools::with_jvm_argument))
    }

    /// Returns the comma-separated `host:port` of the SASL listeners.
    pub fn bootstrap_servers(&self) -> String {
        let addresses: Vec<_> = self
            .members
            .iter()
            .map(|m| self.security.address(m.port))
            .collect();
        addresses.join(",")
    }

    /// Returns the properties file of a SASL client (`admin`, `alice`, `token`) or the TLS client (`tls`).
    pub fn client_file(&self, user: &str) -> PathBuf {
        self.dir.join(format!("client-{user}.properties"))
    }

    /// Returns the tool arguments for connecting to the brokers as `admin`.
    pub fn connection(&self) -> String {
        format!(
            "--bootstrap-server {} --command-config {}",
            self.bootstrap_servers(),
            self.client_file("admin").display()
        )
    }

    /// Returns the settings of a SCRAM client. `options` is appended to the JAAS entry.
    pub fn client(&self, password: &str, user: &str, options: &str) -> Properties {
        Properties::new()
            .with("bootstrap.servers", self.bootstrap_servers())
            .with("security.protocol", "SASL_PLAINTEXT")
            .with("sasl.mechanism", "SCRAM-SHA-512")
            .with("sasl.jaas.config", scram_jaas_entry(user, password, options))
    }

    /// Returns the settings of a client that trusts only the dynamically configured certificate.
    fn tls_client(&self) -> Properties {
        Properties::new()
            .with(
                "bootstrap.servers",
                format!("127.0.0.1:{}", self.members[0].secure_port),
            )
            .with("security.protocol", "SSL")
            .with("ssl.truststore.type", "PKCS12")
            .with("ssl.truststore.location", self.dir.join("trust.p12").display())
            .with("ssl.truststore.password", DYNAMIC_PASSWORD)
    }

    /// Returns the JAAS file for inter-broker and, if enabled, ZooKeeper authentication.
    pub fn jaas_file(&self) -> PathBuf {
        self.dir.join("jaas.conf")
    }

    /// Returns the JVM arguments of every node.
    pub fn jvm_arguments(&self) -> Vec<String> {
        let mut arguments = vec![
            format!("-Djava.security.auth.login.config={}", self.jaas_file().display()),
            format!("-Dzookeeper.sasl.client={}", self.zk_sasl),
        ];
        arguments.extend(self.security.jvm_arguments.iter().cloned());
        arguments
    }

    /// Returns the settings that a broker has in both modes.
    pub fn settings(&self, broker: &Broker) -> Properties {
        let log_dirs: Vec<_> = broker
            .log_dirs
            .iter()
            .map(|dir| dir.display().to_string())
            .collect();
        let listener = format!("CLIENTS://{}", self.security.address(broker.port));
        let protocol = format!("CLIENTS:{}", self.security.broker_protocol);
        let mut settings = Properties::new()
            .with("log.dirs", log_dirs.join(","))
            .with("inter.broker.listener.name", "CLIENTS")
            .with("auto.create.topics.enable", false)
            // Throttling applies per fetch, so small fetches keep a reassignment in progress for minutes.
            .with("replica.fetch.max.bytes", 65536)
            .with("group.initial.rebalance.delay.ms", 0)
            .with("offsets.topic.num.partitions", 10)
            .with("transaction.state.log.num.partitions", 5)
            .with("listeners", &listener)
            .with("listener.security.protocol.map", &protocol);
        if self.security.has_tls_listener && self.at_least(1, 1) {
            let key = |name: &str| format!("listener.name.secure.ssl.keystore.{name}");
            settings = settings
                .with(
                    "listeners",
                    format!("{listener},SECURE://127.0.0.1:{}", broker.secure_port),
                )
                .with("listener.security.protocol.map", format!("{protocol},SECURE:SSL"))
                .with(key("type"), "PKCS12")
                .with(key("location"), self.dir.join("static.p12").display())
                .with(key("password"), STATIC_PASSWORD)
                .with("listener.name.secure.ssl.key.password", STATIC_PASSWORD);
        }
        settings.and(self.security.broker.clone())
    }
}

/// Returns the major and minor version, such as `3.9`.
pub fn release(version: &str) -> String {
    let numbers: Vec<&str> = version.split('.').take(2).collect();
    numbers.join(".")
}

/// Names a broker's log directories: two, except for releases without JBOD support in migration mode.
fn disks(version: &str) -> &'static [&'static str] {
    if ["3.4.", "3.5.", "3.6."]
        .iter()
        .any(|prefix| version.starts_with(prefix))
    {
        &["a"]
    } else {
        &["a", "b"]
    }
}

/// Returns the JAAS entry for SCRAM authentication.
pub fn scram_jaas_entry(user: &str, password: &str, options: &str) -> String {
    let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
    format!("{module} required username=\"{user}\" password=\"{password}\"{options};")
}

fn jaas(user: &str, section: &str) -> String {
    format!(
        "{section} {{\n  {}\n}};\n",
        scram_jaas_entry(user, &format!("{user}-password"), "")
    )
}
