//! `kraft-bridge serve`

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;
use kraft_bridge_migration::online::driver::Overrides;
use kraft_bridge_protocol::NodeId;

use super::Outcome;
use crate::workflows::serve::serve;

/// Run a KRaft controller, as a voter or an observer.
///
/// With zookeeper.metadata.migration.enable=true it performs an online migration: it takes over a
/// ZooKeeper-mode cluster while the brokers keep running, and writes every change to both KRaft and ZooKeeper
/// until the migration is finalized.
///
/// Runs until SIGTERM or SIGINT; a leader resigns before it exits. Logs to stderr, by default only warnings
/// and errors; set RUST_LOG=info to also log elections and the progress of a migration.
#[derive(Debug, Args)]
pub(crate) struct Serve {
    /// Controller configuration file, in Apache Kafka's format.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Resign whenever elected leader. The quorum then needs an Apache Kafka controller, or a node without
    /// this option.
    #[arg(long)]
    resign_when_elected: bool,
    /// Serve a migration status page at / and Prometheus metrics at /metrics on this address. Overrides
    /// kraft.bridge.metrics.address in the configuration file.
    #[arg(long, value_name = "ADDRESS:PORT")]
    metrics: Option<SocketAddr>,
    /// The brokers' JAAS file, whose Client section authenticates to ZooKeeper. Its KafkaServer section
    /// applies to Kerberos listeners without sasl.jaas.config.
    #[arg(long, value_name = "FILE")]
    zookeeper_jaas: Option<PathBuf>,
    /// Start the online migration without waiting for this broker, which is permanently removed but still has
    /// replicas assigned; can be repeated.
    #[arg(long, value_name = "ID")]
    decommissioned: Vec<i32>,
    /// Allow a newly active controller to delete more than 10% of the topics, ACLs or configs from ZooKeeper.
    /// Use it only if the metadata log is correct and the deletions are intended.
    #[arg(long)]
    allow_mass_delete: bool,
}

impl Serve {
    pub(super) fn run(&self) -> anyhow::Result<Outcome> {
        let overrides = Overrides {
            decommissioned: self.decommissioned.iter().copied().map(NodeId).collect(),
            allow_mass_delete: self.allow_mass_delete,
        };
        let (jaas, can_lead) = (self.zookeeper_jaas.as_deref(), !self.resign_when_elected);
        serve(&self.config, jaas, overrides, can_lead, self.metrics)?;
        Ok(Outcome::Done)
    }
}
