//! Drives an online migration: a ZooKeeper-mode cluster with KRaft controllers (Apache Kafka or another
//! program) in dual-write mode.
//!
//! ```text
//!  LegacyCluster ─ provision ─▶ brokers in migration mode ─ move_broker ─▶ brokers in KRaft mode ─ finalize ─▶ KRaft
//!  (populated)                  dual write                                 dual write
//!                ◀─ leave_migration ─┘  ◀─────────── move_broker_back ─┘
//! ```
//!
//! `provision` runs `prepare`, then `enable_migration` for each broker, then `wait_for_dual_write`.
//!
//! Source: KIP-866 and Kafka's documentation, "ZooKeeper to KRaft Migration".

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};

use crate::brokers::{Broker, release};
use crate::clock::{now, pause};
use crate::fill::fill;
use crate::kafka;
use crate::kraft::KraftCluster;
use crate::legacy::{ENCODER_SECRET, LegacyCluster, Shutdown};
use crate::properties::Properties;
use crate::quorum::Voters;
use crate::tools::{Tool, Tools};
use crate::versions::KAFKA_3_9;

/// Last Kafka release that supports both modes. Its tools work with every release that does.
pub const RELEASE: &str = KAFKA_3_9;

/// Timeout for the initial copy, and for ZooKeeper to catch up with the log.
const MIGRATION_TIMEOUT: Duration = Duration::from_secs(120);

/// The controllers that migrate a cluster.
#[derive(Clone, Copy, Debug)]
pub struct Migrator {
    /// Number of controllers.
    pub count: i32,
    /// A function that returns kraft-bridge's command for a configuration file, or `None` for Apache Kafka.
    pub program: Option<fn(&Path) -> Command>,
    /// Message that the active controller logs when dual write starts.
    pub dual_write_message: &'static str,
    /// Additional settings of the controllers during the migration.
    pub settings: &'static [(&'static str, &'static str)],
}

impl Migrator {
    /// A single Apache Kafka controller.
    pub const KAFKA: Migrator = Migrator {
        count: 1,
        program: None,
        dual_write_message: "to DUAL_WRITE state",
        settings: &[],
    };
}

/// ZooKeeper, brokers and their KRaft controllers during a migration.
#[derive(Debug)]
pub struct DualWrite {
    /// ZooKeeper and the brokers that are still in ZooKeeper mode.
    pub legacy: LegacyCluster,
    /// The controllers and the brokers that are already in KRaft mode.
    pub kraft: KraftCluster,
    migrator: Migrator,
}

impl DualWrite {
    /// Starts and populates a cluster in `dir`, and migrates it to dual write with Kafka's controller.
    ///
    /// # Errors
    ///
    /// Fails if any step fails.
    pub fn start(dir: &Path) -> anyhow::Result<DualWrite> {
        DualWrite::start_with(dir, Migrator::KAFKA)
    }

    /// Like [`DualWrite::start`], but with the given controllers.
    ///
    /// # Errors
    ///
    /// Fails if any step fails.
    pub fn start_with(dir: &Path, migrator: Migrator) -> anyhow::Result<DualWrite> {
        std::fs::create_dir_all(dir)?;
        let legacy = LegacyCluster::start(RELEASE, dir, Shutdown::Controlled)?;
        fill(&legacy)?;
        DualWrite::provision(legacy, migrator)
    }

    /// Starts controllers for a live cluster, rolls its brokers into migration mode and waits for dual write.
    ///
    /// # Errors
    ///
    /// Fails if any step fails.
    pub fn provision(legacy: LegacyCluster, migrator: Migrator) -> anyhow::Result<DualWrite> {
        let mut cluster = DualWrite::prepare(legacy, migrator)?;
        for broker in cluster.legacy.brokers.members.clone() {
            cluster.enable_migration(&broker)?;
        }
        cluster.wait_for_dual_write()?;
        cluster.wait_until_synced()?;
        Ok(cluster)
    }

    /// Starts controllers next to a live ZooKeeper-mode cluster, without changing the cluster.
    ///
    /// # Errors
    ///
    /// Fails if a controller does not start.
    pub fn prepare(legacy: LegacyCluster, migrator: Migrator) -> anyhow::Result<DualWrite> {
        let mut cluster = DualWrite::configure(legacy, migrator)?;
        cluster.start_new_quorum()?;
        Ok(cluster)
    }

    /// Writes the configuration files for a migration, without formatting or starting the controllers.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn configure(legacy: LegacyCluster, migrator: Migrator) -> anyhow::Result<DualWrite> {
        let version = &legacy.brokers.version;
        let kraft = KraftCluster::configure(version, &legacy.brokers, migrator.count, Voters::Static)?;
        let cluster = DualWrite {
            legacy,
            kraft,
            migrator,
        };
        let mut settings = cluster.migration_settings();
        for (key, value) in migrator.settings {
            settings = settings.with(*key, value);
        }
        cluster.write_controller_configs(&settings)?;
        Ok(cluster)
    }

    /// Wipes and formats the controllers' directories, then starts the controllers. All must be stopped.
    ///
    /// # Errors
    ///
    /// Fails if a directory cannot be formatted or a controller does not start.
    pub fn start_new_quorum(&mut self) -> anyhow::Result<()> {
        let cluster_id = self.legacy.znodes().cluster_id()?;
        for controller in &self.kraft.controllers {
            if controller.log_dir.exists() {
                // Left over from a previous attempt.
                std::fs::remove_dir_all(&controller.log_dir)?;
            }
            let config = controller.config_file.display();
            let release = release(&self.legacy.brokers.version);
            let format = format!("format --release-version {release} --cluster-id={cluster_id} -c {config}");
            Tools::new(RELEASE)?.call(Tool::Storage, &format)?;
        }
        self.start_controllers()
    }

    /// Restarts one broker in migration mode.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not stop or start.
    pub fn enable_migration(&mut self, broker: &Broker) -> anyhow::Result<()> {
        let settings = self.migrating_broker(broker);
        self.legacy.stop_broker(broker)?;
        self.legacy.start_broker(broker, &settings)
    }

    /// Kills a broker in migration mode and restarts it once its ZooKeeper session has expired.
    ///
    /// # Errors
    ///
    /// Fails if the broker is not running or does not start.
    pub fn kill_and_restart_broker(&mut self, broker: &Broker) -> anyhow::Result<()> {
        let settings = self.migrating_broker(broker);
        self.legacy.kill_broker(broker)?;
        self.legacy.start_broker(broker, &settings)
    }

    /// Waits until the initial copy is done and dual write starts. All brokers must be in migration mode.
    ///
    /// # Errors
    ///
    /// Times out after two minutes.
    pub fn wait_for_dual_write(&mut self) -> anyhow::Result<()> {
        self.kraft
            .wait_for_controller_log(self.migrator.dual_write_message, MIGRATION_TIMEOUT)
    }

    fn start_controllers(&mut self) -> anyhow::Result<()> {
        match self.migrator.program {
            Some(program) => self.kraft.start_controllers_with(program),
            None => self.kraft.start_controllers(),
        }
    }

    /// Returns the first controller's log directory, which contains `__cluster_metadata-0`.
    pub fn controller_dir(&self) -> &Path {
        &self.kraft.controllers[0].log_dir
    }

    /// Returns a broker's `server.properties` for migration mode.
    pub fn old_config(&self, broker: &Broker) -> PathBuf {
        crate::legacy::config_file(&self.legacy.brokers, broker)
    }

    /// Waits until ZooKeeper has every record that was committed at the time of the call.
    ///
    /// # Errors
    ///
    /// Times out after two minutes if dual write is stuck. Fails before Kafka 3.7, whose controllers the
    /// tools cannot reach.
    pub fn wait_until_synced(&self) -> anyhow::Result<()> {
        let status = Tools::new(RELEASE)?.call(
            Tool::MetadataQuorum,
            &format!(
                "--bootstrap-controller {} describe --status",
                self.kraft.controller_addresses()
            ),
        )?;
        let committed = number_after(&status, "HighWatermark:")? - 1;
        let znodes = self.legacy.znodes();
        let deadline = now() + MIGRATION_TIMEOUT;
        loop {
            let written = number_after(&znodes.get("/migration")?, "\"kraft_metadata_offset\":")?;
            if written >= committed {
                return Ok(());
            }
            ensure!(
                now() < deadline,
                "offset {committed} is committed, but ZooKeeper is still at {written}"
            );
            pause(Duration::from_millis(100));
        }
    }

    /// Restarts one broker in KRaft mode.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not stop or start.
    pub fn move_broker(&mut self, broker: &Broker) -> anyhow::Result<()> {
        self.legacy.stop_broker(broker)?;
        self.kraft.start_brokers(&[broker.id])
    }

    /// Restarts a broker in KRaft mode before dual write has started. Once it logs `logged`, waits for
    /// `duration` and restarts it in migration mode.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not stop, log the message, or start.
    pub fn move_broker_too_early(
        &mut self,
        broker: &Broker,
        logged: &str,
        duration: Duration,
    ) -> anyhow::Result<()> {
        self.legacy.stop_broker(broker)?;
        let brokers = &self.legacy.brokers;
        let config = self.kraft.config_file(broker);
        let command = kafka::command(&brokers.version, &config, &brokers.jvm_arguments())?;
        let mut early = kafka::spawn(command, &config)?;
        early.wait_until_logged(logged)?;
        pause(duration);
        early.kill()?;
        let settings = self.migrating_broker(broker);
        self.legacy.start_broker(broker, &settings)
    }

    /// Restarts a KRaft-mode broker in migration mode.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not stop or start.
    pub fn move_broker_back(&mut self, broker: &Broker) -> anyhow::Result<()> {
        let settings = self.migrating_broker(broker);
        self.kraft.stop_broker(broker.id)?;
        self.legacy.start_broker(broker, &settings)
    }

    /// Finalizes by restarting the controllers without ZooKeeper settings. All brokers must be in KRaft mode.
    ///
    /// # Errors
    ///
    /// Fails if a controller does not stop or start.
    pub fn finalize(&mut self) -> anyhow::Result<()> {
        self.kraft.stop_controllers()?;
        self.remove_zk_settings()?;
        self.start_controllers()
    }

    /// Stops ZooKeeper after finalization and removes it from the controllers' configuration files, effective
    /// at their next start.
    ///
    /// # Errors
    ///
    /// Fails if a server does not stop or a file cannot be written.
    pub fn without_zookeeper(self) -> anyhow::Result<KraftCluster> {
        self.remove_zk_settings()?;
        self.legacy.stop_zookeeper()?;
        Ok(self.kraft)
    }

    /// Rewrites the controllers' configuration files without ZooKeeper settings.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn remove_zk_settings(&self) -> anyhow::Result<()> {
        self.write_controller_configs(&Properties::new())
    }

    /// Rolls back to ZooKeeper mode with Kafka's manual procedure. All brokers must be in migration mode.
    ///
    /// # Errors
    ///
    /// Fails if a node does not stop or start.
    pub fn roll_back(mut self) -> anyhow::Result<LegacyCluster> {
        self.kraft.stop_controllers()?;
        let znodes = self.legacy.znodes();
        znodes.delete("/migration")?;
        znodes.delete("/controller")?;
        // Wait between restarts: a broker's shutdown can block until a ZooKeeper controller is elected.
        self.leave_migration(Duration::from_secs(10))?;
        Ok(self.legacy)
    }

    /// Restarts the brokers one by one without migration settings, pausing before each.
    ///
    /// # Errors
    ///
    /// Fails if a broker does not stop or start.
    pub fn leave_migration(&mut self, interval: Duration) -> anyhow::Result<()> {
        for broker in self.legacy.brokers.members.clone() {
            pause(interval);
            self.disable_migration(&broker)?;
        }
        Ok(())
    }

    /// Restarts one broker without migration settings.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not stop or start.
    pub fn disable_migration(&mut self, broker: &Broker) -> anyhow::Result<()> {
        let settings = self.legacy.settings(broker);
        self.legacy.stop_broker(broker)?;
        self.legacy.start_broker(broker, &settings)
    }

    /// Returns the additional settings that a node needs during the migration.
    fn migration_settings(&self) -> Properties {
        let security = &self.legacy.brokers.security;
        Properties::new()
            .with("zookeeper.metadata.migration.enable", true)
            .and(self.legacy.zk_settings().clone())
            .with("password.encoder.secret", ENCODER_SECRET)
            .with("inter.broker.listener.name", "CLIENTS")
            .and(security.inter_broker.clone())
            .with("listener.security.protocol.map", security.protocol_map())
    }

    fn write_controller_configs(&self, extra: &Properties) -> anyhow::Result<()> {
        self.kraft.controllers.iter().try_for_each(|controller| {
            let settings = self.kraft.controller_settings(controller);
            settings.and(extra.clone()).write(&controller.config_file)
        })
    }

    fn migrating_broker(&self, broker: &Broker) -> Properties {
        // The ZooKeeper-mode authorizer overrides the KRaft one.
        let settings = self.kraft.quorum_settings().and(self.legacy.settings(broker));
        let settings = settings.and(self.migration_settings());
        settings.and(self.legacy.brokers.security.broker.clone())
    }
}

/// Parses the number that follows `prefix`.
fn number_after(text: &str, prefix: &str) -> anyhow::Result<i64> {
    let rest = text
        .split(prefix)
        .nth(1)
        .with_context(|| format!("no {prefix} in: {text}"))?;
    let digits: String = rest
        .trim_start()
        .chars()
        .take_while(|character| character.is_ascii_digit() || *character == '-')
        .collect();
    digits
        .parse()
        .with_context(|| format!("no number after {prefix} in: {text}"))
}
