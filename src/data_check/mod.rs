//! The data check: verifies that the messages and group offsets at shutdown survived an offline migration.
//!
//! ```text
//!  log directories ─record-offsets─▶ BrokerOffsets ─┐
//!                                                   ├─▶ Baseline ─┐
//!  ZooKeeper (ISRs, leader epochs) ─────────────────┘             ├─compare─▶ DataCheck in the report
//!  live brokers ─fetch─▶ LiveCluster ─────────────────────────────┘
//! ```
//!
//! A high watermark alone proves nothing, because producers refill a partition that was emptied. The check
//! therefore
//! requests the offset at which ZooKeeper's last leader epoch ends in the leader's log (KIP-101). Every
//! record below
//! that offset was written before the migration. Record contents are not read.

mod baseline;
mod compare;
mod fetch;
mod groups;
mod live;
mod partitions;
mod recording;
#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, ensure};
pub(crate) use baseline::{Baseline, PartitionBaseline};
use clap::Args;
use kraft_bridge_config::{ClientConfig, HostPort};
use kraft_bridge_migration::diff::Relation;
use kraft_bridge_migration::finding::Severity;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::parity::{CompareOptions, Notice, ParityReport};
use kraft_bridge_network::clock::pause;
use kraft_bridge_protocol::endpoint::Endpoint;
use recording::Recordings;
pub(crate) use recording::{BrokerOffsets, FORMAT_VERSION, GroupOffsets, ReplicaOffsets};

use crate::admin::BrokerClient;
use crate::clock;

/// The topic that stores committed offsets.
pub(crate) const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// Interval between attempts while brokers elect leaders and catch up.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Options of `verify` for the data check.
#[derive(Debug, Args)]
#[command(next_help_heading = "Data check")]
pub(crate) struct DataCheckArgs {
    /// Also check messages and consumer group offsets against the files written by `record-offsets`, or a
    /// directory of them.
    #[arg(long, value_name = "PATH", num_args = 1.., requires = "bootstrap_server", conflicts_with = "watch")]
    offsets: Vec<PathBuf>,
    /// Brokers to connect to. The principal needs Describe on all topics and groups, and DescribeConfigs on
    /// topics.
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', value_parser = endpoint, requires = "offsets")]
    bootstrap_server: Vec<Endpoint>,
    /// Kafka client properties for the brokers [default: --command-config].
    #[arg(long, value_name = "FILE", requires = "offsets")]
    broker_command_config: Option<PathBuf>,
}

/// A data check whose input files have been read.
pub(crate) struct DataChecker {
    recordings: Recordings,
    bootstrap: Vec<Endpoint>,
    client: BrokerClient,
}

impl DataCheckArgs {
    /// Reads the recordings and the client configuration; returns `None` if no data check was requested.
    ///
    /// # Errors
    ///
    /// Fails if one of the files is missing or invalid.
    pub(crate) fn prepare(&self, command_config: Option<&PathBuf>) -> anyhow::Result<Option<DataChecker>> {
        if self.offsets.is_empty() {
            return Ok(None);
        }
        let config = self.broker_command_config.as_ref().or(command_config);
        let config = ClientConfig::load_or_default(config.map(PathBuf::as_path))?;
        Ok(Some(DataChecker {
            recordings: Recordings::read(&self.offsets)?,
            bootstrap: self.bootstrap_server.clone(),
            client: BrokerClient::new(&config)?,
        }))
    }
}

impl DataChecker {
    /// Checks the live brokers and adds the result to `report`. Retries for `settle` while the result may
    /// improve.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds, or if the brokers or the recordings belong to another cluster than
    /// `source`.
    pub(crate) fn run(
        mut self,
        source: &LegacyCluster,
        options: &CompareOptions,
        settle: Duration,
        report: &mut ParityReport,
    ) -> anyhow::Result<()> {
        ensure!(
            report.relation == Relation::Copied,
            "--offsets checks an offline migration, but this cluster is in an online migration; omit the \
             option"
        );
        self.recordings.check_cluster(source.cluster_id.as_deref())?;
        let baseline = Baseline::new(source, &self.recordings.brokers);
        let mut waited = Duration::ZERO;
        let mut result = loop {
            let live = fetch::fetch(&mut self.client, &self.bootstrap, &baseline)
                .context("the data check cannot use --bootstrap-server")?;
            let result = compare::compare(&baseline, &live, &options.ignore, clock::now()?);
            if !result.may_improve || waited >= settle {
                break result;
            }
            pause(RETRY_INTERVAL);
            waited += RETRY_INTERVAL;
        };
        let servers: Vec<String> = self.bootstrap.iter().map(Endpoint::to_string).collect();
        result.check.bootstrap_servers = servers.join(",");
        result.check.recordings = self.recordings.evidence;
        report.add_data_check(result.check, result.gaps, result.notices);
        Ok(())
    }
}

/// Returns the notice for a report without a data check.
pub(crate) fn not_requested() -> Notice {
    Notice {
        severity: Severity::Info,
        path: "--offsets".to_owned(),
        code: "messages-not-checked".to_owned(),
        problem: "messages were not checked".to_owned(),
        action: "this report covers metadata only".to_owned(),
    }
}

fn endpoint(text: &str) -> Result<Endpoint, &'static str> {
    let HostPort { host, port } = text.trim().parse().map_err(|_| "expected host:port")?;
    Ok(Endpoint { host, port })
}
