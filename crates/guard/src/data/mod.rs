//! The data check: verifies that the messages and group offsets survived a migration or a revert.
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
//! Every record below that offset was written before the migration. It reads no records.
//! After a revert, the metadata log takes the place of ZooKeeper. An online migration records its baseline
//! from the running brokers (`online`).
//!
//! `replicas` covers the offsets of the followers, `segments` the files of every replica, and `remote` tiered storage.
//! `peers` reads a few batches from each replica and from another one. `coordinators` finds those that have failed to load.
//! `restart` compares one broker before and after a restart, and `judge` decides which differences stop a run. A run calls
//! `check` around each restart, and `steps` for the whole cluster.

pub(crate) mod baseline;
mod check;
mod compare;
mod coordinators;
mod crash;
pub(crate) mod fetch;
mod followers;
mod group_writes;
mod groups;
pub(crate) mod judge;
pub(crate) mod live;
mod online;
mod partitions;
pub(crate) mod peers;
mod purged;
mod read;
mod recording;
mod remote;
pub(crate) mod replicas;
mod restart;
mod revert;
mod segments;
mod steps;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::mem;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, ensure};
pub use baseline::{Baseline, PartitionBaseline};
pub use check::{check_damage, check_log_starts, check_replicas, record_replicas, with_damage};
use compare::Comparison;
pub use coordinators::coordinator_problems;
pub use crash::check_crash;
use itertools::Itertools;
pub use judge::findings;
use kraft_bridge_admin::BrokerClient;
use kraft_bridge_config::{ClientConfig, View};
use kraft_bridge_diagnostics::{Acceptance, Code};
use kraft_bridge_migration::diff::Relation;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::parity::{CompareOptions, IgnoreList, Notice, ParityReport};
use kraft_bridge_migration::translate::ids;
use kraft_bridge_network::clock::{Clock, pause, wall};
use kraft_bridge_plan::Plan;
use kraft_bridge_protocol::endpoint::Endpoint;
pub use online::OnlineRecording;
pub(crate) use read::SETTLE_TIMEOUT;
pub use read::{checker, listing};
use recording::Recordings;
pub use restart::record::{BrokerRecord, ReplicaRecord};
pub(crate) use restart::restoration_findings;
pub use restart::{ReplicaChanges, Restart};
pub use revert::{check_reverted, reverted_topics};
pub use segments::{Listing, Listings};
pub(crate) use steps::record_purges;
pub use steps::{
    DataResult, check_cluster, check_stopped, list_segments, options, record_adopted_cluster, record_cluster,
    store_stopped,
};

/// Interval between attempts while brokers elect leaders and catch up.
pub(crate) const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// Time for a coordinator that reports that it is loading. Its partitions can have gigabytes.
const COORDINATOR_TIMEOUT: Duration = Duration::from_mins(5);
/// Time for a restarted broker to lead its partitions, and to load the metadata of tiered storage.
const LOAD_TIMEOUT: Duration = Duration::from_secs(60);

/// Inputs of the check of messages and consumer group offsets after a migration or a revert.
#[derive(Clone, Debug)]
pub struct DataCheckOptions {
    /// The files written by `kraft-bridge step record-offsets`, or directories of them.
    pub offsets: Vec<PathBuf>,
    /// Brokers of the migrated cluster.
    pub bootstrap_servers: Vec<Endpoint>,
    /// Kafka client properties file, for brokers that require TLS or SASL.
    pub command_config: Option<PathBuf>,
    /// The inputs that only a plan has; otherwise the default.
    pub plan: PlanInputs,
}

/// The recordings of `apply`, and the findings that its plan accepts.
#[derive(Clone, Debug, Default)]
pub struct PlanInputs {
    /// The offsets before the first restart; `None` if the check uses those of stopped brokers.
    pub online: Option<OnlineRecording>,
    /// The recorded segment files.
    pub listings: Listings,
    /// The topics whose oldest records were already being deleted in ZooKeeper mode.
    pub purged: BTreeSet<String>,
    /// True if the metadata was verified before the brokers started, so that clients can explain a deletion.
    pub allows_changes: bool,
    /// The blockers that count as warnings.
    pub accepted: Vec<Acceptance>,
    /// The brokers' files and network.
    pub view: View,
}

/// A data check whose input files have been read.
pub struct DataChecker {
    recordings: Recordings,
    plan: PlanInputs,
    pub(crate) bootstrap: Vec<Endpoint>,
    pub(crate) client: BrokerClient,
}

impl DataCheckOptions {
    /// Returns the options for a plan's brokers, without recordings.
    pub fn for_plan(plan: &Plan) -> DataCheckOptions {
        DataCheckOptions {
            offsets: Vec::new(),
            bootstrap_servers: plan.manifest.bootstrap_servers(),
            command_config: Some(plan.broker_client()),
            plan: PlanInputs {
                allows_changes: true,
                accepted: plan.manifest.accepted.clone(),
                view: plan.view.clone(),
                ..PlanInputs::default()
            },
        }
    }

    /// Reads the recordings and the client configuration.
    ///
    /// # Errors
    ///
    /// Fails if one of the files is missing or invalid.
    pub fn prepare(&self) -> anyhow::Result<DataChecker> {
        let config = ClientConfig::load_or_default(self.command_config.as_deref(), &self.plan.view)?;
        Ok(DataChecker {
            recordings: Recordings::read(&self.offsets)?,
            plan: self.plan.clone(),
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
    pub fn run(
        mut self,
        source: &LegacyCluster,
        options: &CompareOptions,
        settle: Duration,
        report: &mut ParityReport,
    ) -> anyhow::Result<()> {
        let mut baseline = match self.plan.online.take() {
            Some(recording) => recording.into_baseline(),
            None => {
                ensure!(
                    report.relation == Relation::Copied,
                    "--offsets checks an offline migration, but this cluster is in an online migration; omit \
                     the option"
                );
                self.recordings
                    .check_cluster(ids::cluster_id(source).as_deref())?;
                Baseline::new(source, &self.recordings.brokers)
            }
        };
        match self.compare(&mut baseline, &options.ignore, |_| settle) {
            Ok(result) => report.add_data_check(result.check, result.gaps, result.notices),
            // The comparison of the metadata must remain possible while the brokers restart.
            Err(error) if baseline.online.is_some() => {
                let problem = format!("messages were not checked: {error}");
                report
                    .notices
                    .push(Code::DataNotChecked.at("brokers", problem).into());
            }
            Err(error) => return Err(error.context("the data check cannot use --bootstrap-server")),
        }
        Ok(())
    }

    /// Checks the brokers of an online migration or after a rollback, without ZooKeeper.
    ///
    /// # Errors
    ///
    /// Fails if there is no recording, or if no broker of its cluster responds.
    pub fn run_online(mut self, is_rolled_back: bool) -> anyhow::Result<Comparison> {
        let recording = self.plan.online.take().context("no offsets are recorded")?;
        let mut baseline = Baseline {
            is_revert: is_rolled_back,
            ..recording.into_baseline()
        };
        self.compare(&mut baseline, &IgnoreList::default(), |result| {
            if result.verdict_may_improve {
                LOAD_TIMEOUT
            } else {
                Duration::ZERO
            }
        })
    }

    /// Compares the live brokers with `baseline`. Retries while the result may improve, up to the time that
    /// `settle` returns for it.
    fn compare(
        mut self,
        baseline: &mut Baseline,
        ignore: &IgnoreList,
        settle: impl Fn(&Comparison) -> Duration,
    ) -> anyhow::Result<Comparison> {
        (baseline.listings, baseline.accepted) = (self.plan.listings, self.plan.accepted);
        baseline.purged = self.plan.purged;
        baseline.allows_changes = self.plan.allows_changes;
        let (started, mut is_first) = (Clock::start(), true);
        loop {
            let waited = started.elapsed();
            let live = fetch::fetch(&mut self.client, &self.bootstrap, baseline)?;
            let purged = purged::purged_before(baseline, &live);
            baseline.purged.extend(purged);
            let mut result = compare::compare(baseline, &live, ignore, wall());
            // A client may have deleted a topic or a group between two requests, or a broker may lack metadata.
            let is_unconfirmed = mem::take(&mut is_first)
                && baseline.allows_changes
                && (result.check.changed > 0 || !result.check.problems.is_empty());
            let is_loading = result.awaits_remote && waited < LOAD_TIMEOUT
                || live.is_loading_groups() && waited < COORDINATOR_TIMEOUT;
            if is_unconfirmed || is_loading || (result.may_improve && waited < settle(&result)) {
                pause(RETRY_INTERVAL);
                continue;
            }
            result.check.bootstrap_servers = self.bootstrap.iter().join(",");
            result.check.recordings = self.recordings.evidence;
            return Ok(result);
        }
    }
}

/// Returns the notice for a report without a data check.
pub fn not_requested() -> Notice {
    Code::MessagesNotChecked
        .at("--offsets", "messages were not checked")
        .into()
}
