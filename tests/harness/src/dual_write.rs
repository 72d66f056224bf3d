//! An online migration: a cluster in ZooKeeper mode beside KRaft controllers that write to both, Kafka's own or another
//! program's.
//!
//! ```text
//!  LegacyCluster ─ provision ─▶ brokers in migration mode ─ move_broker ─▶ brokers in KRaft mode ─ finalize ─▶ KRaft
//!  (filled)                     controller writes to both                 controller writes to both
//!                ◀─ leave_migration ─┘  ◀─────────── move_broker_back ─┘
//! ```
//!
//! `provision` is `prepare`, `enlist_broker` for each and `wait_for_dual_write`.
//!
//! Source: KIP-866, and the procedure of Kafka's documentation, "ZooKeeper to KRaft Migration".

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};

use crate::brokers::{Broker, login, release};
use crate::clock::{now, pause};
use crate::fill::fill;
use crate::kafka::Kafka;
use crate::kraft::{KraftCluster, PROTOCOLS, Voters};
use crate::legacy::{ENCODER_SECRET, LegacyCluster, Shutdown};
use crate::properties::Properties;
use crate::tools::{Tool, Tools};

/// The last release that knows both modes; its tools know all that do.
pub const RELEASE: &str = "3.9.2";

/// Longest time until the controller has copied everything, and until ZooKeeper has what was committed.
const MIGRATION_MAX: Duration = Duration::from_secs(120);

/// What runs with a controller's configuration file, and what it logs once it has come up.
pub type Program = (fn(&Path) -> Command, &'static str);

/// The controllers that migrate a cluster.
#[derive(Clone, Copy, Debug)]
pub struct Migrator {
    /// How many there are.
    pub count: i32,
    /// What runs; Kafka's own if `None`.
    pub program: Option<Program>,
    /// What the active one logs once it writes to both sides.
    pub in_dual_write: &'static str,
}

impl Migrator {
    /// One controller of Kafka's.
    pub const KAFKA: Migrator = Migrator {
        count: 1,
        program: None,
        in_dual_write: "to DUAL_WRITE state",
    };
}

/// ZooKeeper, three brokers and their new controllers in the middle of a migration.
#[derive(Debug)]
pub struct DualWrite {
    /// ZooKeeper, and the brokers that still run in ZooKeeper mode.
    pub legacy: LegacyCluster,
    /// The controllers, and the brokers that run in KRaft mode already.
    pub kraft: KraftCluster,
    migrator: Migrator,
}

impl DualWrite {
    /// Starts a cluster below `dir`, fills it, and has Kafka's controller migrate it as far as dual write.
    ///
    /// # Errors
    ///
    /// When something does not work.
    pub fn start(dir: &Path) -> anyhow::Result<DualWrite> {
        DualWrite::start_by(dir, Migrator::KAFKA)
    }

    /// The same by other controllers.
    ///
    /// # Errors
    ///
    /// When something does not work.
    pub fn start_by(dir: &Path, migrator: Migrator) -> anyhow::Result<DualWrite> {
        std::fs::create_dir_all(dir)?;
        let legacy = LegacyCluster::start(RELEASE, dir, Shutdown::Controlled)?;
        fill(&legacy)?;
        DualWrite::provision(legacy, migrator)
    }

    /// Gives a running cluster in ZooKeeper mode controllers, restarts its brokers one by one in migration mode and
    /// waits for dual write.
    ///
    /// # Errors
    ///
    /// When something does not work.
    pub fn provision(legacy: LegacyCluster, migrator: Migrator) -> anyhow::Result<DualWrite> {
        let mut cluster = DualWrite::prepare(legacy, migrator)?;
        for broker in cluster.legacy.brokers.members.clone() {
            cluster.enlist_broker(&broker)?;
        }
        cluster.wait_for_dual_write()?;
        cluster.settle()?;
        Ok(cluster)
    }

    /// Starts controllers beside a running cluster in ZooKeeper mode, which goes on as it is.
    ///
    /// # Errors
    ///
    /// When one of them does not come up.
    pub fn prepare(legacy: LegacyCluster, migrator: Migrator) -> anyhow::Result<DualWrite> {
        let version = &legacy.brokers.version;
        let kraft = KraftCluster::configure(version, &legacy.brokers, migrator.count, Voters::Static)?;
        let mut cluster = DualWrite {
            legacy,
            kraft,
            migrator,
        };
        cluster.write_controller_configs(&cluster.migration_settings())?;
        cluster.start_new_quorum()?;
        Ok(cluster)
    }

    /// Formats the controllers' directories, whatever they hold, and starts the controllers. None of them may run.
    ///
    /// # Errors
    ///
    /// When a directory cannot be formatted, or one of them does not come up.
    pub fn start_new_quorum(&mut self) -> anyhow::Result<()> {
        let cluster_id = self.cluster_id()?;
        for controller in &self.kraft.controllers {
            if controller.log_dir.exists() {
                // Of an attempt before this one.
                std::fs::remove_dir_all(&controller.log_dir)?;
            }
            let config = controller.config_file.display();
            let release = release(&self.legacy.brokers.version);
            let format = format!("format --release-version {release} --cluster-id={cluster_id} -c {config}");
            Tools::of(RELEASE)?.call(Tool::Storage, &format)?;
        }
        self.start_controllers()
    }

    /// Restarts one broker in migration mode.
    ///
    /// # Errors
    ///
    /// When it does not end or come up.
    pub fn enlist_broker(&mut self, broker: &Broker) -> anyhow::Result<()> {
        let settings = self.migrating_broker(broker);
        self.legacy.stop_broker(broker)?;
        self.legacy.start_broker(broker, &settings)
    }

    /// Kills a broker that runs in migration mode, and starts it again as soon as ZooKeeper takes it for gone.
    ///
    /// # Errors
    ///
    /// When it does not run, or does not come up.
    pub fn revive_broker(&mut self, broker: &Broker) -> anyhow::Result<()> {
        let settings = self.migrating_broker(broker);
        self.legacy.kill_broker(broker)?;
        self.legacy.start_broker(broker, &settings)
    }

    /// Waits until everything is copied and the controllers write to both sides; all brokers must run in migration mode.
    ///
    /// # Errors
    ///
    /// When it takes more than two minutes.
    pub fn wait_for_dual_write(&mut self) -> anyhow::Result<()> {
        self.kraft
            .wait_until_a_controller_logs(self.migrator.in_dual_write, MIGRATION_MAX)
    }

    fn start_controllers(&mut self) -> anyhow::Result<()> {
        match self.migrator.program {
            Some((program, ready)) => self.kraft.start_controllers_by(program, ready),
            None => self.kraft.start_controllers(),
        }
    }

    /// The first controller's `log.dirs`, the one with `__cluster_metadata-0`.
    pub fn controller_dir(&self) -> &Path {
        &self.kraft.controllers[0].log_dir
    }

    /// The `server.properties` that a broker has in migration mode.
    pub fn old_config(&self, broker: &Broker) -> PathBuf {
        crate::legacy::config_file(&self.legacy.brokers, broker)
    }

    /// Waits until ZooKeeper has all that the quorum had committed when this was called.
    ///
    /// # Errors
    ///
    /// When it does not within two minutes: then dual write is stuck. And below 3.7, whose tools find no controllers.
    pub fn settle(&self) -> anyhow::Result<()> {
        let status = Tools::of(RELEASE)?.call(
            Tool::MetadataQuorum,
            &format!(
                "--bootstrap-controller {} describe --status",
                self.kraft.controller_addresses()
            ),
        )?;
        let committed = number_after(&status, "HighWatermark:")? - 1;
        let znodes = self.legacy.znodes();
        let deadline = now() + MIGRATION_MAX;
        loop {
            let written = number_after(&znodes.get("/migration")?, "\"kraft_metadata_offset\":")?;
            if written >= committed {
                return Ok(());
            }
            ensure!(
                now() < deadline,
                "offset {committed} is committed, ZooKeeper still has {written}"
            );
            pause(Duration::from_millis(100));
        }
    }

    /// Restarts one broker in KRaft mode; the others stay as they are.
    ///
    /// # Errors
    ///
    /// When it does not end or come up.
    pub fn move_broker(&mut self, broker: &Broker) -> anyhow::Result<()> {
        self.legacy.stop_broker(broker)?;
        self.kraft.start_brokers(&[broker.id])
    }

    /// Restarts a broker in KRaft mode before the cluster is taken over, which is too early. Once it has logged this and gone on for a
    /// while, it runs in migration mode again.
    ///
    /// # Errors
    ///
    /// When it does not end, log that, or come up.
    pub fn move_broker_too_early(
        &mut self,
        broker: &Broker,
        logged: &str,
        lasting: Duration,
    ) -> anyhow::Result<()> {
        self.legacy.stop_broker(broker)?;
        let brokers = &self.legacy.brokers;
        let config = self.kraft.config_file(broker);
        let mut early = Kafka::spawn(&brokers.version, &config, &brokers.jvm_arguments())?;
        early.wait_until_logged(logged)?;
        pause(lasting);
        early.kill()?;
        let settings = self.migrating_broker(broker);
        self.legacy.start_broker(broker, &settings)
    }

    /// Restarts a broker that runs in KRaft mode in migration mode.
    ///
    /// # Errors
    ///
    /// When it does not end or come up.
    pub fn move_broker_back(&mut self, broker: &Broker) -> anyhow::Result<()> {
        let settings = self.migrating_broker(broker);
        self.kraft.stop_broker(broker.id)?;
        self.legacy.start_broker(broker, &settings)
    }

    /// Ends the migration: the controllers restart and know nothing of ZooKeeper any more. All brokers must run in
    /// KRaft mode.
    ///
    /// # Errors
    ///
    /// When it does not end or come up.
    pub fn finalize(&mut self) -> anyhow::Result<()> {
        self.kraft.stop_controllers()?;
        self.forget_zookeeper()?;
        self.start_controllers()
    }

    /// Stops ZooKeeper for good, once the migration has been ended, and takes it out of the controllers' files, which they
    /// follow from their next start on.
    ///
    /// # Errors
    ///
    /// When a server does not end, or a file cannot be written.
    pub fn without_zookeeper(self) -> anyhow::Result<KraftCluster> {
        self.forget_zookeeper()?;
        self.legacy.stop_zookeeper()?;
        Ok(self.kraft)
    }

    /// Writes the controllers' files anew, without a word of ZooKeeper.
    ///
    /// # Errors
    ///
    /// When a file cannot be written.
    pub fn forget_zookeeper(&self) -> anyhow::Result<()> {
        self.write_controller_configs(&Properties::new())
    }

    /// Goes back to ZooKeeper mode by hand, as Kafka's documentation tells it, and returns the cluster. All brokers must
    /// run in migration mode.
    ///
    /// # Errors
    ///
    /// When a node does not end or come up.
    pub fn roll_back(mut self) -> anyhow::Result<LegacyCluster> {
        self.kraft.stop_controllers()?;
        self.depose_quorum()?;
        // A broker that is stopped right after the quorum went does not end: it waits for a controller to tell.
        self.leave_migration(Duration::from_secs(10))?;
        Ok(self.legacy)
    }

    /// Deletes by hand what the quorum has left in ZooKeeper, so that the brokers choose a controller among themselves.
    ///
    /// # Errors
    ///
    /// When ZooKeeper refuses.
    pub fn depose_quorum(&self) -> anyhow::Result<()> {
        let znodes = self.legacy.znodes();
        znodes.delete("/migration")?;
        znodes.delete("/controller")
    }

    /// Restarts the brokers one after the other without the settings of the migration, each after a pause.
    ///
    /// # Errors
    ///
    /// When one does not end or come up.
    pub fn leave_migration(&mut self, between: Duration) -> anyhow::Result<()> {
        for broker in self.legacy.brokers.members.clone() {
            pause(between);
            let settings = self.legacy.settings(&broker);
            self.legacy.stop_broker(&broker)?;
            self.legacy.start_broker(&broker, &settings)?;
        }
        Ok(())
    }

    /// The id that the brokers share, as ZooKeeper has it.
    fn cluster_id(&self) -> anyhow::Result<String> {
        let text = self.legacy.znodes().get("/cluster/id")?;
        let id = text
            .split("\"id\":\"")
            .nth(1)
            .and_then(|rest| rest.split('"').next());
        Ok(id
            .with_context(|| format!("/cluster/id holds no id: {text}"))?
            .to_owned())
    }

    /// What a node needs beside its other settings as long as the migration lasts.
    fn migration_settings(&self) -> Properties {
        Properties::new()
            .with("zookeeper.metadata.migration.enable", true)
            .and(self.legacy.access().clone())
            .with("password.encoder.secret", ENCODER_SECRET)
            .with("inter.broker.listener.name", "CLIENTS")
            .with("sasl.mechanism.inter.broker.protocol", "SCRAM-SHA-512")
            .with(
                "listener.name.clients.scram-sha-512.sasl.jaas.config",
                login("broker", "broker-password", ""),
            )
            .with("listener.security.protocol.map", PROTOCOLS)
    }

    fn write_controller_configs(&self, beside: &Properties) -> anyhow::Result<()> {
        self.kraft.controllers.iter().try_for_each(|controller| {
            let settings = self.kraft.controller_settings(controller);
            settings.and(beside.clone()).write(&controller.config_file)
        })
    }

    fn migrating_broker(&self, broker: &Broker) -> Properties {
        // The authorizer of ZooKeeper mode takes the place of the other.
        let settings = self.kraft.quorum_settings().and(self.legacy.settings(broker));
        settings.and(self.migration_settings())
    }
}

/// The number that follows these words.
fn number_after(text: &str, words: &str) -> anyhow::Result<i64> {
    let rest = text
        .split(words)
        .nth(1)
        .with_context(|| format!("no {words} in: {text}"))?;
    let digits: String = rest
        .trim_start()
        .chars()
        .take_while(|character| character.is_ascii_digit() || *character == '-')
        .collect();
    digits
        .parse()
        .with_context(|| format!("no number after {words} in: {text}"))
}
