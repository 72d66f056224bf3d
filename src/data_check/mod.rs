//! The data check: verifies that the messages and group offsets at shutdown survived an offline migration
//! or a revert.
//!
//! ```text
//!  log directories ─record-offsets─▶ BrokerOffsets ─┐
//!                                                   ├─▶ Baseline ─┐
//!  ZooKeeper (ISRs, leader epochs) ─────────────────┘             ├─compare─▶ DataCheck in the report
//!  live brokers ─fetch─▶ LiveCluster ─────────────────────────────┘
//! ```
//!
//! A high watermark alone proves nothing, because producers refill a partition that was emptied. The check
//! therefore requests the offset at which ZooKeeper's last leader epoch ends in the leader's log (KIP-101).
//! Every record below that offset was written before the migration. Record contents are not read.
//! After a revert, the metadata log takes the place of ZooKeeper.

mod baseline;
mod compare;
mod fetch;
mod groups;
mod hanging;
mod live;
mod partitions;
mod recording;
mod revert;
#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, ensure};
pub(crate) use baseline::{Baseline, PartitionBaseline};
use compare::Comparison;
pub(crate) use hanging::find_hanging;
use kraft_bridge_admin::BrokerClient;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_diagnostics::Code;
use kraft_bridge_migration::diff::Relation;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::parity::{CompareOptions, IgnoreList, Notice, ParityReport};
use kraft_bridge_migration::translate::ids;
use kraft_bridge_network::clock::pause;
use kraft_bridge_protocol::endpoint::Endpoint;
use recording::Recordings;
pub(crate) use revert::{check_reverted, reverted_topics};

use crate::clock;

/// Interval between attempts while brokers elect leaders and catch up.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Inputs of the check of messages and consumer group offsets after an offline migration or a revert.
#[derive(Clone, Debug)]
pub struct DataCheckOptions {
    /// The files written by `kraft-bridge step record-offsets`, or directories of them.
    pub offsets: Vec<PathBuf>,
    /// Brokers of the migrated cluster.
    pub bootstrap_servers: Vec<Endpoint>,
    /// Kafka client properties file, for brokers that require TLS or SASL.
    pub command_config: Option<PathBuf>,
}

/// A data check whose input files have been read.
pub(crate) struct DataChecker {
    recordings: Recordings,
    bootstrap: Vec<Endpoint>,
    client: BrokerClient,
}

impl DataCheckOptions {
    /// Reads the recordings and the client configuration.
    ///
    /// # Errors
    ///
    /// Fails if one of the files is missing or invalid.
    pub(crate) fn prepare(&self) -> anyhow::Result<DataChecker> {
        let config = ClientConfig::load_or_default(self.command_config.as_deref())?;
        Ok(DataChecker {
            recordings: Recordings::read(&self.offsets)?,
            bootstrap: self.bootstrap_servers.clone(),
            client: BrokerClient::new(&config)?,
        })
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
        self.recordings
            .check_cluster(ids::cluster_id(source).as_deref())?;
        let baseline = Baseline::new(source, &self.recordings.brokers);
        let mut result = self
            .compare(&baseline, &options.ignore, |_| settle)
            .context("the data check cannot use --bootstrap-server")?;
        let servers: Vec<String> = self.bootstrap.iter().map(Endpoint::to_string).collect();
        result.check.bootstrap_servers = servers.join(",");
        result.check.recordings = self.recordings.evidence;
        report.add_data_check(result.check, result.gaps, result.notices);
        Ok(())
    }

    /// Compares the live brokers with `baseline`. Retries while the result may improve, up to the time that
    /// `settle` returns for it.
    fn compare(
        &mut self,
        baseline: &Baseline,
        ignore: &IgnoreList,
        settle: impl Fn(&Comparison) -> Duration,
    ) -> anyhow::Result<Comparison> {
        let mut waited = Duration::ZERO;
        loop {
            let live = fetch::fetch(&mut self.client, &self.bootstrap, baseline)?;
            let result = compare::compare(baseline, &live, ignore, clock::now()?);
            if !result.may_improve || waited >= settle(&result) {
                return Ok(result);
            }
            pause(RETRY_INTERVAL);
            waited += RETRY_INTERVAL;
        }
    }
}

/// Returns the notice for a report without a data check.
pub(crate) fn not_requested() -> Notice {
    Code::MessagesNotChecked
        .at("--offsets", "messages were not checked")
        .into()
}
