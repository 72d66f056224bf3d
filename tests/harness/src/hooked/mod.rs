//! A secured cluster in ZooKeeper mode whose nodes a hook script controls, for `kraft-bridge apply --hook`.
//!
//! ```text
//! broker-ID.properties    each broker's file, or broker-ID.env
//! hook, programs/         the hook and its launchers
//! run/ID.out              the output of each node
//! plan/                   the output of `kraft-bridge plan`
//! ```

mod busy;
mod clients;
pub mod config;
mod frameworks;
mod groups;
mod hook;
mod traffic;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

pub use busy::Busy;
pub use clients::{Clients, has_quota_api};
pub use config::BrokerConfig;
pub use frameworks::Frameworks;
pub use groups::{Groups, Protocols};
pub use hook::{Hook, write_script};
pub use traffic::Traffic;

use crate::brokers::scram_jaas_entry;
use crate::install::{Product, kafka_home};
use crate::process::free_port;
use crate::properties::Properties;
use crate::versions::KAFKA_NEWEST;
use crate::znodes::Znodes;
use crate::zookeeper::{Zookeeper, ZookeeperOptions};

const HOST: &str = "127.0.0.1";
/// The brokers' JAAS file, if ZooKeeper requires SASL.
const JAAS_FILE: &str = "jaas.conf";

/// The shape of a [`HookedCluster`].
#[derive(Clone, Debug)]
pub struct HookedOptions {
    /// The brokers' Kafka version.
    pub version: &'static str,
    /// Number of brokers. Their ids start at 1.
    pub brokers: usize,
    /// Number of racks, and the default replication factor. The brokers are assigned to them in turn.
    pub racks: usize,
    /// `min.insync.replicas`.
    pub min_isr: usize,
    /// Whether the brokers are configured by container environment files.
    pub has_environment_files: bool,
    /// Whether the brokers authenticate to ZooKeeper and protect their znodes with ACLs.
    pub has_zookeeper_sasl: bool,
    /// Whether topics, groups and ACLs are created.
    pub is_populated: bool,
    /// The version of a standalone ZooKeeper, or `None` for the one that is bundled with Kafka.
    pub zookeeper_version: Option<&'static str>,
    /// Additional lines of the ZooKeeper server's configuration file.
    pub zookeeper_config: Vec<String>,
    /// Additional settings of every broker; see [`BrokerConfig::additional`].
    pub additional: Properties,
    /// Additional JVM arguments of the program `kafka-old`.
    pub old_jvm_arguments: Vec<String>,
    /// Variables that only the nodes' programs have, each as `NAME=value`.
    pub service_variables: Vec<String>,
    /// The class path of the plugins, for every release.
    pub class_path: Option<String>,
}

impl HookedOptions {
    /// Returns the options for one broker per rack, with properties files and `min.insync.replicas=2`, or 1 for a
    /// single broker.
    pub fn new(version: &'static str, brokers: usize) -> HookedOptions {
        HookedOptions {
            version,
            brokers,
            racks: brokers,
            min_isr: brokers.min(2),
            has_environment_files: false,
            has_zookeeper_sasl: false,
            is_populated: true,
            zookeeper_version: None,
            zookeeper_config: Vec::new(),
            additional: Properties::new(),
            old_jvm_arguments: Vec::new(),
            service_variables: Vec::new(),
            class_path: None,
        }
    }

    /// Makes the brokers replicate over `SASL_SSL`, so that the controllers use TLS too.
    #[must_use]
    pub fn with_inter_broker_tls(mut self) -> HookedOptions {
        let jaas = scram_jaas_entry("broker", "broker-password", "");
        self.additional = self
            .additional
            .with("inter.broker.listener.name", "EXTERNAL")
            .with("listener.name.external.scram-sha-512.sasl.jaas.config", jaas);
        self
    }
}

/// A running, populated cluster. All of its processes are killed when it is dropped.
#[derive(Debug)]
pub struct HookedCluster {
    /// The directory of all files, and the working directory of [`HookedCluster::command`].
    pub dir: PathBuf,
    /// The brokers' settings.
    pub brokers: Vec<BrokerConfig>,
    /// The hook that started the brokers.
    pub hook: Hook,
    /// The cluster's users.
    pub clients: Clients,
    /// The only ZooKeeper server. The chroot is `/kafka`.
    pub zookeeper: Zookeeper,
    /// A client of that server, without the chroot, with the brokers' credentials.
    pub znodes: Znodes,
    /// The options that the cluster was started with.
    pub options: HookedOptions,
    kraft_bridge: PathBuf,
}

impl HookedCluster {
    /// Starts ZooKeeper and the brokers in `dir`, and populates them. `kraft_bridge` is the path of the binary.
    ///
    /// # Errors
    ///
    /// Fails if a server cannot be installed or does not start, or if a tool fails.
    pub fn start(dir: &Path, kraft_bridge: &Path, options: HookedOptions) -> anyhow::Result<HookedCluster> {
        fs::create_dir_all(dir)?;
        config::create_stores(dir)?;
        let mut zk_options = ZookeeperOptions {
            config: options.zookeeper_config.clone(),
            ..ZookeeperOptions::default()
        };
        let mut jvm_arguments = Vec::new();
        let mut additional = options.additional.clone();
        if options.has_zookeeper_sasl {
            jvm_arguments.push(write_jaas(dir)?);
            zk_options.jvm_arguments.clone_from(&jvm_arguments);
            let provider = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider";
            zk_options.config.push(provider.to_owned());
            additional = additional.with("zookeeper.set.acl", true);
        }
        let zookeeper = match options.zookeeper_version {
            Some(version) => Zookeeper::start(Product::Zookeeper, version, dir, &zk_options)?,
            None => Zookeeper::start(Product::Kafka, options.version, dir, &zk_options)?,
        };
        let mut brokers = Vec::new();
        let racks = (1..).take(options.racks).cycle();
        for (id, rack) in (1..).zip(racks).take(options.brokers) {
            brokers.push(BrokerConfig {
                id,
                rack,
                host: HOST.to_owned(),
                internal_port: free_port()?,
                external_port: free_port()?,
                log_dir: dir.join(format!("data/broker-{id}")),
                stores: dir.to_owned(),
                zookeeper: format!("{}/kafka", zookeeper.address),
                replicas: options.racks,
                min_isr: options.min_isr,
                additional: additional.clone(),
            });
        }
        let sasl = format!("-Dzookeeper.sasl.client={}", options.has_zookeeper_sasl);
        let client_arguments = [&jvm_arguments[..], &[sasl]].concat();
        let mut cluster = HookedCluster {
            dir: dir.to_owned(),
            hook: Hook::install(dir, &options, kraft_bridge, &jvm_arguments)?,
            clients: Clients::create(dir, &brokers)?,
            kraft_bridge: kraft_bridge.to_owned(),
            znodes: Znodes::new(&zookeeper.address).with_jvm_arguments(&client_arguments),
            brokers,
            zookeeper,
            options,
        };
        cluster.start_brokers()?;
        if cluster.options.is_populated {
            cluster.clients.populate(cluster.options.version)?;
        }
        Ok(cluster)
    }

    /// Starts the old brokers and waits for them.
    ///
    /// # Errors
    ///
    /// Fails if a broker does not start.
    pub fn start_brokers(&self) -> anyhow::Result<()> {
        for broker in &self.brokers {
            let file = self.dir.join(self.file_name(broker));
            if self.options.has_environment_files {
                fs::write(&file, broker.environment())?;
            } else {
                fs::write(&file, broker.properties())?;
            }
            self.hook.start(broker.id, "kafka-old", &file)?;
        }
        let mut ids = self.broker_ids().into_iter();
        ids.try_for_each(|id| self.hook.wait_until_started(id))
    }

    /// Returns the brokers' ids.
    pub fn broker_ids(&self) -> Vec<i32> {
        self.brokers.iter().map(|broker| broker.id).collect()
    }

    /// Returns the name of a broker's configuration file in [`HookedCluster::dir`].
    pub fn file_name(&self, broker: &BrokerConfig) -> String {
        if self.options.has_environment_files {
            format!("broker-{}.env", broker.id)
        } else {
            format!("broker-{}.properties", broker.id)
        }
    }

    /// Returns a `kraft-bridge` command with whitespace-separated arguments, which runs in the cluster's directory.
    pub fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(&self.kraft_bridge);
        command.args(arguments.split_whitespace()).current_dir(&self.dir);
        command.envs(self.options.class_path.iter().map(|path| ("CLASSPATH", path)));
        // The test traffic is frequent enough for that.
        command.env("KRAFT_BRIDGE_WATCH", "6s");
        // Two brokers would take five minutes per restart.
        if self.options.racks == 2 {
            command.env("KRAFT_BRIDGE_INTERVAL", "0s");
        }
        command
    }

    /// Returns the arguments that write a plan to the directory `plan`. A controller with a broker's id is a
    /// combined node.
    ///
    /// # Errors
    ///
    /// Fails if no port is free.
    pub fn plan_arguments(&self, method: &str, controllers: &[i32]) -> anyhow::Result<String> {
        let mut arguments = format!("plan --method {method}");
        for broker in &self.brokers {
            arguments += &format!(" --broker-config {}", self.file_name(broker));
        }
        for id in controllers {
            arguments += &format!(" --controller {id}@{HOST}:{}", free_port()?);
        }
        if controllers.iter().any(|id| !self.broker_ids().contains(id)) {
            arguments += &format!(" --controller-log-dir {}/data/controller", self.dir.display());
        }
        if self.options.has_zookeeper_sasl {
            arguments += &format!(" --zookeeper-jaas {JAAS_FILE}");
        }
        Ok(arguments + " --output plan")
    }

    /// Returns the arguments that rehearse the plan with the newest Kafka release.
    ///
    /// # Errors
    ///
    /// Fails if that release cannot be installed.
    pub fn rehearse_arguments(&self) -> anyhow::Result<String> {
        let home = kafka_home(KAFKA_NEWEST)?;
        Ok(format!("rehearse plan --kafka-home {}", home.display()))
    }
}

/// Writes the JAAS file of ZooKeeper and its clients, and returns the JVM argument that selects it.
///
/// # Errors
///
/// Fails if the file cannot be written.
pub fn write_jaas(dir: &Path) -> anyhow::Result<String> {
    let module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
    let file = dir.join(JAAS_FILE);
    let sections = format!(
        "Server {{\n  {module} user_kafka=\"made-up-secret\" user_other=\"made-up-secret\";\n}};\n\
         Client {{\n  {module} username=\"kafka\" password=\"made-up-secret\";\n}};\n"
    );
    fs::write(&file, sections)?;
    Ok(format!("-Djava.security.auth.login.config={}", file.display()))
}
