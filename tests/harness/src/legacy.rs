//! A cluster in ZooKeeper mode.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};

use crate::brokers::{Broker, Brokers, TOKEN_KEY, release};
use crate::clock::{now, pause};
use crate::install::Product;
use crate::kafka::{Kafka, start_all, stop_all};
use crate::properties::Properties;
use crate::secured::Secured;
use crate::tools::{Call, Tool};
use crate::znodes::Znodes;
use crate::zookeeper::{Zookeeper, ZookeeperOptions};

/// Where ZooKeeper is.
pub(crate) const CONNECT: &str = "zookeeper.connect";

/// The secret that dynamic passwords are encrypted with in ZooKeeper.
pub const ENCODER_SECRET: &str = "made-up-encoder-secret";

/// Longest time until the sessions of brokers that have ended are over: three times what brokers ask for.
const SESSIONS_MAX: Duration = Duration::from_secs(60);

/// How brokers leave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shutdown {
    /// As they do by default: each hands over its leaderships and leaves the ISRs, so that the last one is alone in them.
    Controlled,
    /// `controlled.shutdown.enable=false`, and all in one moment as ZooKeeper sees it: ISRs stay whole.
    Abrupt,
}

/// Three brokers and their ZooKeeper.
#[derive(Debug)]
pub struct LegacyCluster {
    /// What it shares with its KRaft successor.
    pub brokers: Brokers,
    /// The server, or the first of several, of the version that Kafka's release brings; the chroot is `/kafka`.
    pub zookeeper: Zookeeper,
    /// The other servers.
    others: Vec<Zookeeper>,
    /// `zookeeper.*` of the brokers.
    access: Properties,
    shutdown: Shutdown,
    running: BTreeMap<i32, Kafka>,
}

impl LegacyCluster {
    /// Starts ZooKeeper and three brokers that log in to each other with SCRAM.
    ///
    /// # Errors
    ///
    /// When something cannot be installed or does not come up.
    pub fn start(version: &str, dir: &Path, shutdown: Shutdown) -> anyhow::Result<LegacyCluster> {
        let zookeeper = Zookeeper::start(Product::Kafka, version, dir, &ZookeeperOptions::default())?;
        let access = Properties::new().with(CONNECT, format!("{}/kafka", zookeeper.address));
        LegacyCluster::begin(Brokers::new(dir, version)?, vec![zookeeper], access, shutdown)
    }

    /// The same with three ZooKeeper servers.
    ///
    /// # Errors
    ///
    /// As [`LegacyCluster::start`].
    pub fn start_with_ensemble(
        version: &str,
        dir: &Path,
        shutdown: Shutdown,
    ) -> anyhow::Result<LegacyCluster> {
        let servers =
            Zookeeper::start_ensemble(Product::Kafka, version, dir, vec![ZookeeperOptions::default(); 3])?;
        let addresses: Vec<&str> = servers.iter().map(|server| &*server.address).collect();
        let access = Properties::new().with(CONNECT, format!("{}/kafka", addresses.join(",")));
        LegacyCluster::begin(Brokers::new(dir, version)?, servers, access, shutdown)
    }

    /// The same with three ZooKeeper servers that brokers reach by TLS and log in to, and znodes that belong to that login.
    ///
    /// # Errors
    ///
    /// As [`LegacyCluster::start`].
    pub fn start_secured(version: &str, dir: &Path, shutdown: Shutdown) -> anyhow::Result<LegacyCluster> {
        std::fs::create_dir_all(dir)?;
        let mut brokers = Brokers::new(dir, version)?;
        let Secured { servers, access } = Secured::start(&mut brokers)?;
        LegacyCluster::begin(brokers, servers, access, shutdown)
    }

    fn begin(
        brokers: Brokers,
        mut servers: Vec<Zookeeper>,
        access: Properties,
        shutdown: Shutdown,
    ) -> anyhow::Result<LegacyCluster> {
        let mut cluster = LegacyCluster {
            brokers,
            zookeeper: servers.remove(0),
            others: servers,
            access,
            shutdown,
            running: BTreeMap::new(),
        };
        Znodes::of(&cluster.zookeeper.address).create("/kafka", "")?;
        // Brokers log in to each other: these users must be there before the first one starts.
        let users = ["admin", "broker"].map(|user| cluster.scram_user_by_zookeeper(user));
        cluster.brokers.tools()?.run(&users)?;
        cluster.start_brokers()?;
        Ok(cluster)
    }

    /// All ZooKeeper servers.
    pub fn servers(&mut self) -> impl Iterator<Item = &mut Zookeeper> {
        std::iter::once(&mut self.zookeeper).chain(&mut self.others)
    }

    /// `host:port/kafka`, as in `zookeeper.connect`.
    pub fn connect(&self) -> String {
        self.access.get(CONNECT).unwrap_or_default().to_owned()
    }

    /// `zookeeper.*` of the brokers.
    pub(crate) fn access(&self) -> &Properties {
        &self.access
    }

    /// Where tools without a login reach the first server.
    fn unsecured(&self) -> String {
        format!("{}/kafka", self.zookeeper.address)
    }

    /// Stops ZooKeeper; no broker may need it any more.
    ///
    /// # Errors
    ///
    /// When a server does not end.
    pub(crate) fn stop_zookeeper(self) -> anyhow::Result<()> {
        self.zookeeper.stop()?;
        self.others.into_iter().try_for_each(Zookeeper::stop)
    }

    /// Starts all brokers.
    ///
    /// # Errors
    ///
    /// When one of them does not come up.
    pub fn start_brokers(&mut self) -> anyhow::Result<()> {
        let configs: Vec<PathBuf> = self
            .brokers
            .members
            .iter()
            .map(|m| config_file(&self.brokers, m))
            .collect();
        for (broker, config) in self.brokers.members.iter().zip(&configs) {
            self.settings(broker).write(config)?;
        }
        let configs = configs.iter().map(PathBuf::as_path);
        let started = start_all(&self.brokers.version, configs, &self.brokers.jvm_arguments())?;
        self.running = self.brokers.members.iter().map(|m| m.id).zip(started).collect();
        Ok(())
    }

    /// Starts one broker with these settings.
    ///
    /// # Errors
    ///
    /// When it does not come up.
    pub(crate) fn start_broker(&mut self, broker: &Broker, settings: &Properties) -> anyhow::Result<()> {
        let config = config_file(&self.brokers, broker);
        settings.write(&config)?;
        let mut started = Kafka::spawn(&self.brokers.version, &config, &self.brokers.jvm_arguments())?;
        started.wait_until_ready()?;
        self.running.insert(broker.id, started);
        Ok(())
    }

    /// Stops one broker.
    ///
    /// # Errors
    ///
    /// When it does not run, or does not end.
    pub(crate) fn stop_broker(&mut self, broker: &Broker) -> anyhow::Result<()> {
        self.take_broker(broker)?.stop()
    }

    /// Restarts the brokers by a newer version, one after the other, and waits as told after each. They speak with each other as the
    /// older one does until they are started again.
    ///
    /// # Errors
    ///
    /// When one of them does not end or come up.
    pub fn upgrade(&mut self, version: &str, wait: impl Fn(&Brokers)) -> anyhow::Result<()> {
        let spoken = release(&std::mem::replace(&mut self.brokers.version, version.to_owned()));
        for broker in self.brokers.members.clone() {
            let settings = self.settings(&broker);
            let settings = settings.with("inter.broker.protocol.version", &spoken);
            self.stop_broker(&broker)?;
            self.start_broker(&broker, &settings)?;
            wait(&self.brokers);
        }
        Ok(())
    }

    /// Stops all brokers at the same moment; ZooKeeper goes on.
    ///
    /// # Errors
    ///
    /// When one of them does not end.
    pub fn stop_brokers(&mut self) -> anyhow::Result<()> {
        let brokers = std::mem::take(&mut self.running).into_values().collect();
        match self.shutdown {
            Shutdown::Controlled => stop_all(brokers)?,
            Shutdown::Abrupt => {
                // The moment is as long as the slowest broker takes; no controller may see another one leave in it.
                self.zookeeper.pause()?;
                stop_all(brokers)?;
                self.zookeeper.resume()?;
            }
        }
        self.wait_until_gone(&self.brokers.members)
    }

    /// Kills one broker, and waits until its session is over: it cannot register before.
    ///
    /// # Errors
    ///
    /// When it does not run, or ZooKeeper does not answer.
    pub(crate) fn kill_broker(&mut self, broker: &Broker) -> anyhow::Result<()> {
        self.take_broker(broker)?.kill()?;
        self.wait_until_gone(std::slice::from_ref(broker))
    }

    fn take_broker(&mut self, broker: &Broker) -> anyhow::Result<Kafka> {
        let running = self.running.remove(&broker.id);
        running.with_context(|| format!("broker {} does not run in ZooKeeper mode", broker.id))
    }

    /// A broker that could not end its session stays listed until it expires.
    fn wait_until_gone(&self, brokers: &[Broker]) -> anyhow::Result<()> {
        let deadline = now() + SESSIONS_MAX;
        loop {
            let listed = self.znodes().children("/brokers/ids")?;
            if !brokers
                .iter()
                .any(|broker| listed.contains(&broker.id.to_string()))
            {
                return Ok(());
            }
            ensure!(
                now() < deadline,
                "brokers are listed {SESSIONS_MAX:?} after their ends"
            );
            pause(Duration::from_millis(500));
        }
    }

    /// The znodes of the cluster, inside the chroot.
    pub fn znodes(&self) -> Znodes {
        Znodes::of(self.unsecured())
    }

    /// The call that creates a SCRAM user straight in ZooKeeper, as every release up to 3.9 can.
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

    /// The settings of a broker in ZooKeeper mode.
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
            .and(self.access.clone())
            .with("authorizer.class.name", authorizer)
            .with(token_key, TOKEN_KEY)
            .with("password.encoder.secret", ENCODER_SECRET)
            .with(
                "controlled.shutdown.enable",
                self.shutdown == Shutdown::Controlled,
            )
    }
}

/// The `server.properties` of a broker in ZooKeeper mode.
pub(crate) fn config_file(brokers: &Brokers, broker: &Broker) -> PathBuf {
    brokers
        .dir
        .join(format!("zookeeper-mode-{}.properties", broker.id))
}
