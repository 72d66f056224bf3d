//! `kraft-bridge serve`

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;
use kraft_bridge_config::{KafkaConfig, zookeeper_login};
use kraft_bridge_migration::config::OnlineMigration;
use kraft_bridge_migration::online::driver::Consent;
use kraft_bridge_protocol::NodeId;

use super::Outcome;
use crate::output::Output;

/// Run a controller node: a voter of the quorum, which decides for brokers while it leads, or an observer that
/// replicates its metadata.
///
/// With zookeeper.metadata.migration.enable=true it takes over a cluster in ZooKeeper mode while its brokers run, and
/// writes every change to both stores until the migration is ended.
///
/// Runs until SIGTERM or SIGINT, after which a leader hands over first. Logs to stderr what RUST_LOG asks for.
#[derive(Debug, Args)]
pub(crate) struct Serve {
    /// The configuration file, as stock Kafka reads it.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Hand leadership over to another voter whenever elected: the quorum needs a stock controller then, or a node
    /// without this option.
    #[arg(long)]
    hand_over: bool,
    /// Serve there a page that shows how a migration stands, at /, and metrics for Prometheus, at /metrics.
    #[arg(long, value_name = "ADDRESS:PORT")]
    metrics: Option<SocketAddr>,
    /// The brokers' JAAS file, for the login of its Client section, if ZooKeeper wants one.
    #[arg(long, value_name = "FILE")]
    zookeeper_jaas: Option<PathBuf>,
    /// Do not wait for this broker before a running cluster is taken over: it is gone for good, although partitions have
    /// replicas there. May be given several times.
    #[arg(long, value_name = "ID")]
    decommissioned: Vec<i32>,
    /// Let a controller that takes over delete more than a tenth of the topics, ACLs or configs from ZooKeeper, because the
    /// log is right and they are to go.
    #[arg(long)]
    allow_deleting: bool,
}

impl Serve {
    pub(super) fn run(&self, _out: &mut Output) -> anyhow::Result<Outcome> {
        let config = KafkaConfig::load(&self.config)?;
        config.require_metadata_log_dir()?;
        let login = self.zookeeper_jaas.as_deref().map(zookeeper_login).transpose()?;
        let consent = Consent {
            decommissioned: self.decommissioned.iter().copied().map(NodeId).collect(),
            deleting: self.allow_deleting,
        };
        let migration = OnlineMigration::from_config(&config, login)?;
        let migration = migration.map(|migration| OnlineMigration { consent, ..migration });
        kraft_bridge_server::serve(&config, !self.hand_over, migration, self.metrics)?;
        Ok(Outcome::Done)
    }
}
