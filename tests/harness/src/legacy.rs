//! A cluster in ZooKeeper mode.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};

use crate::brokers::{Broker, Brokers, TOKEN_KEY, release};
use crate::clock::{now, pause};
use crate::install::Product;
use crate::nodes::Nodes;
use crate::process::wait_for;
use crate::properties::Properties;
use crate::secured::SecuredEnsemble;
use crate::tools::{Call, Tool};
use crate::znodes::Znodes;
use crate::zookeeper::{Zookeeper, ZookeeperOptions};

/// Config key of the ZooKeeper connect string.
pub(crate) const CONNECT: &str = "zookeeper.connect";

/// Secret that encrypts dynamic passwords in ZooKeeper.
pub const ENCODER_SECRET: &str = "made-up-encoder-secret";

/// Timeout for the sessions of stopped brokers to expire: three times their session timeout.
const SESSION_EXPIRY_TIMEOUT: Duration = Duration::from_secs(60);

/// Timeout for the brokers to elect a controller.
const ELECTION_TIMEOUT: Duration = Duration::from_mins(2);

/// The shutdown mode of the brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shutdown {
    /// The default: each broker moves its leaderships and leaves the ISRs, so only the last one stays in
    /// them.
    Controlled,
    /// `controlled.shutdown.enable=false`, and simultaneous from ZooKeeper's view, so the ISRs stay complete.
    Abrupt,
}

/// Brokers and their ZooKeeper.
#[derive(Debug)]
pub struct LegacyCluster {
    /// The brokers, shared with the KRaft cluster that replaces this one.
    pub brokers: Brokers,
    /// The first ZooKeeper server, of the version bundled with Kafka. The chroot is `/kafka`.
    pub zookeeper: Zookeeper,
    /// The other servers.
    others: Vec<Zookeeper>,
    /// The brokers' `zookeeper.*` settings.
    zk_settings: Properties,
    shutdown: Shutdown,
    running: Nodes,
}

impl LegacyCluster {
    /// Starts ZooKeeper and three brokers that authenticate to each other with SCRAM.
    ///
    /// # Errors
    ///
    /// Fails if a server cannot be installed or does not start.
    pub fn start(version: &str, dir: &Path, shutdown: Shutdown) -> anyhow::Result<LegacyCluster> {
        let zookeeper = Zookeeper::start(Product::Kafka, version, dir, &ZookeeperOptions::default())?;
        let zk_settings = Properties::new().with(CONNECT, format!("{}/kafka", zookeeper.address));
        LegacyCluster::bootstrap(
            Brokers::new(dir, version)?,
            vec![zookeeper],
            zk_settings,
            shutdown,
        )
    }

    /// Like [`LegacyCluster::start`], but with three ZooKeeper servers.
    ///
    /// # Errors
    ///
    /// See [`LegacyCluster::start`].
    pub fn start_with_ensemble(
        version: &str,
        dir: &Path,
        shutdown: Shutdown,
    ) -> anyhow::Result<LegacyCluster> {
        let servers =
            Zookeeper::start_ensemble(Product::Kafka, version, dir, vec![ZookeeperOptions::default(); 3])?;
        let addresses: Vec<&str> = servers.iter().map(|server| &*server.address).collect();
        let zk_settings = Properties::new().with(CONNECT, format!("{}/kafka", addresses.join(",")));
        LegacyCluster::bootstrap(Brokers::new(dir, version)?, servers, zk_settings, shutdown)
    }

    /// Like [`LegacyCluster::start`], but with three ZooKeeper servers that use TLS, SASL and znode ACLs.
    ///
    /// # Errors
    ///
    /// See [`LegacyCluster::start`].
    pub fn start_secured(version: &str, dir: &Path, shutdown: Shutdown) -> anyhow::Result<LegacyCluster> {
        std::fs::create_dir_all(dir)?;
        let mut brokers = Brokers::new(dir, version)?;
        let SecuredEnsemble { servers, zk_settings } = SecuredEnsemble::start(&mut brokers)?;
        LegacyCluster::bootstrap(brokers, servers, zk_settings, shutdown)
    }

    /// Creates a cluster from running ZooKeeper `servers` and the brokers' `zookeeper.*` settings, without
    /// starting the brokers.
    pub fn new(
        brokers: Brokers,
        mut servers: Vec<Zookeeper>,
        zk_settings: Properties,
        shutdown: Shutdown,
    ) -> LegacyCluster {
        LegacyCluster {
            brokers,
            zookeeper: servers.remove(0),
            others: servers,
            zk_settings,
            shutdown,
            running: Nodes::default(),
        }
    }

    fn bootstrap(
        brokers: Brokers,
        servers: Vec<Zookeeper>,
        zk_settings: Properties,
        shutdown: Shutdown,
    ) -> anyhow::Result<LegacyCluster> {
        let mut cluster = LegacyCluster::new(brokers, servers, zk_settings, shutdown);
        Znodes::new(&cluster.zookeeper.address).create("/kafka", "")?;
        // Inter-broker authentication needs these users before the first broker starts.
        let users = ["admin", "broker"].map(|user| cluster.scram_user_by_zookeeper(user));
        cluster.brokers.tools()?.run(&users)?;
        cluster.start_brokers()?;
        Ok(cluster)
    }

    /// Returns all ZooKeeper servers.
    pub fn servers(&mut self) -> impl Iterator<Item = &mut Zookeeper> {
        std::iter::once(&mut self.zookeeper).chain(&mut self.others)
    }

    /// Returns the value of `zookeeper.connect`: `host:port/kafka`.
    pub fn connect(&self) -> String {
        self.zk_settings.get(CONNECT).unwrap_or_default().to_owned()
    }

    /// Returns the brokers' `zookeeper.*` settings.
    pub(crate) fn zk_settings(&self) -> &Properties {
        &self.zk_settings
    }

    /// Returns the plaintext connect string of the first server, for tools.
    fn unsecured(&self) -> String {
        format!("{}/kafka", self.zookeeper.address).replace("127.0.0.1", self.brokers.security.host)
    }

    /// Stops ZooKeeper. No broker may depend on it any longer.
    ///
    /// # Errors
    ///
    /// Fails if a server does not stop.
    pub(crate) fn stop_zookeeper(self) -> anyhow::Result<()> {
        self.zookeeper.stop()?;
        self.others.into_iter().try_for_each(Zookeeper::stop)
    }

    /// Starts all brokers.
    ///
    /// # Errors
    ///
    /// Fails if a broker does not start.
    pub fn start_brokers(&mut self) -> anyhow::Result<()> {
        let mut configs = Vec::new();
        for broker in &self.brokers.members {
            let config = config_file(&self.brokers, broker);
            self.settings(broker).write(&config)?;
            configs.push((broker.id, config));
        }
        self.running
            .start(&self.brokers.version, configs, &self.brokers.jvm_arguments())
    }

    /// Starts one broker with these settings.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not start.
    pub(crate) fn start_broker(&mut self, broker: &Broker, settings: &Properties) -> anyhow::Result<()> {
        let config = config_file(&self.brokers, broker);
        settings.write(&config)?;
        let configs = [(broker.id, config)];
        self.running
            .start(&self.brokers.version, configs, &self.brokers.jvm_arguments())
    }

    /// Stops one broker.
    ///
    /// # Errors
    ///
    /// Fails if the broker is not running or does not stop.
    pub(crate) fn stop_broker(&mut self, broker: &Broker) -> anyhow::Result<()> {
        self.running.remove(broker.id)?.stop().map(drop)
    }

    /// Returns the log of one broker.
    ///
    /// # Errors
    ///
    /// Fails if the broker is not running or its log cannot be read.
    pub fn output(&mut self, broker: &Broker) -> anyhow::Result<String> {
        let node = self.running.get_mut(broker.id);
        node.with_context(|| format!("broker {} is not running", broker.id))?
            .output()
    }

    /// Returns the brokers in the order of a rolling restart, in which the controller is last.
    ///
    /// # Errors
    ///
    /// Fails if no controller is elected.
    pub fn restart_order(&self) -> anyhow::Result<Vec<Broker>> {
        let mut znode = String::new();
        wait_for(ELECTION_TIMEOUT, || {
            znode = self
                .znodes()
                .get("/controller")
                .map_err(|error| format!("{error:#}"))?;
            Ok(())
        })?;
        let controller: serde_json::Value = serde_json::from_str(&znode)?;
        let mut brokers = self.brokers.members.clone();
        brokers.sort_by_key(|broker| controller["brokerid"] == broker.id);
        Ok(brokers)
    }

    /// Rolls the brokers to a newer version, calling `wait` after each. They keep the old inter-broker
    /// protocol until their next restart. The controller is last, as in docs/guides/manual-migration.md.
    ///
    /// # Errors
    ///
    /// Fails if no controller is elected, or if a broker does not stop or start.
    pub fn upgrade(&mut self, version: &str, wait: impl Fn(&Brokers)) -> anyhow::Result<()> {
        let order = self.restart_order()?;
        let old_protocol = release(&std::mem::replace(&mut self.brokers.version, version.to_owned()));
        for broker in order {
            let settings = self.settings(&broker);
            let settings = settings.with("inter.broker.protocol.version", &old_protocol);
            self.stop_broker(&broker)?;
            self.start_broker(&broker, &settings)?;
            wait(&self.brokers);
        }
        Ok(())
    }

    /// Stops all brokers at once and leaves ZooKeeper running.
    ///
    /// # Errors
    ///
    /// Fails if a broker does not stop.
    pub fn stop_brokers(&mut self) -> anyhow::Result<()> {
        match self.shutdown {
            Shutdown::Controlled => self.running.stop_all()?,
            Shutdown::Abrupt => {
                // Pause ZooKeeper until the slowest broker has exited, so that no controller sees one leave.
                self.zookeeper.pause()?;
                self.running.stop_all()?;
                self.zookeeper.resume()?;
            }
        }
        self.wait_until_deregistered(&self.brokers.members)
    }

    /// Kills a broker and waits for its session to expire, since it cannot register again until then.
    ///
    /// # Errors
    ///
    /// Fails if the broker is not running or ZooKeeper does not respond.
    pub(crate) fn kill_broker(&mut self, broker: &Broker) -> anyhow::Result<()> {
        self.running.remove(broker.id)?.kill()?;
        self.wait_until_deregistered(std::slice::from_ref(broker))
    }

    /// Waits until the brokers are deregistered, which takes until session expiry after an unclean exit.
    fn wait_until_deregistered(&self, brokers: &[Broker]) -> anyhow::Result<()> {
        let deadline = now() + SESSION_EXPIRY_TIMEOUT;
        loop {
            let registered = self.znodes().children("/brokers/ids")?;
            if !brokers
                .iter()
                .any(|broker| registered.contains(&broker.id.to_string()))
            {
                return Ok(());
            }
            ensure!(
                now() < deadline,
                "brokers are still registered {SESSION_EXPIRY_TIMEOUT:?} after they exited"
            );
            pause(Duration::from_millis(500));
        }
    }

    /// Returns a client for the znodes inside the cluster's chroot.
    pub fn znodes(&self) -> Znodes {
        Znodes::new(self.unsecured()).with_jvm_arguments(&self.brokers.security.jvm_arguments)
    }

    /// Returns the call that creates a SCRAM user directly in ZooKeeper, which works up to Kafka 3.9.
    pub(crate) fn scram_user_by_zookeeper(&self, user: &str) -> Call {
        let credential = format!("[iterations=4096,password={user}-password]");
        Call::new(
            Tool::Configs,
            &format!(
                "--zookeeper {} --alter --entity-type users --entity-name {user} --add-config \
                 SCRAM-SHA-256={credential},SCRAM-SHA-512={credential}",
                self.unsecured()
            ),
        )
    }

    /// Returns a broker's settings for ZooKeeper mode.
    pub(crate) fn settings(&self, broker: &Broker) -> Properties {
        let (authorizer, token_key) = if self.brokers.at_least(2, 8) {
            (
                "kafka.security.authorizer.AclAuthorizer",
                "delegation.token.secret.key",
            )
        } else {
            (
                "kafka.security.auth.SimpleAclAuthorizer",
                "delegation.token.master.key",
            )
        };
        self.brokers
            .settings(broker)
            .with("broker.id", broker.id)
            .and(self.zk_settings.clone())
            .with("authorizer.class.name", authorizer)
            .with(token_key, TOKEN_KEY)
            .with("password.encoder.secret", ENCODER_SECRET)
            .with(
                "controlled.shutdown.enable",
                self.shutdown == Shutdown::Controlled,
            )
    }
}

/// Returns a broker's `server.properties` for ZooKeeper mode.
pub(crate) fn config_file(brokers: &Brokers, broker: &Broker) -> PathBuf {
    brokers
        .dir
        .join(format!("zookeeper-mode-{}.properties", broker.id))
}
