//! `kraft-bridge verify`

mod watch;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use clap::Args;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_migration::diff::Kind;
use kraft_bridge_migration::legacy::Decoder;
use kraft_bridge_migration::parity::{
    CompareOptions, IgnoreList, Notice, ParityReport, Verdict, Verification, ZkMetadata,
};
use watch::Watch;

use super::Outcome;
use super::source::{SourceArgs, SourceLocation};
use crate::admin::QuorumUri;
use crate::data_check::{self, DataCheckArgs, DataChecker};
use crate::output::Output;
use crate::output::progress::Progress;
use crate::report::ReportArgs;
use crate::verify::{KraftMetadata, LogFiles, LogSource};
use crate::{admin, clock};

/// Compare the metadata in ZooKeeper and KRaft field by field; with --offsets, also check messages and
/// groups.
///
/// Exit status: 0 if they are equal or all differences are explained, 1 if they differ, 2 if they could not
/// be compared.
#[derive(Debug, Args)]
pub(crate) struct Verify {
    #[command(flatten)]
    source: SourceArgs,
    /// The KRaft metadata: a live quorum (kafka://host:9093,host2:9093), a metadata log directory, a snapshot
    /// or segment file, a controller's configuration file, or a directory created by `migrate --output`.
    #[arg(long, alias = "with", value_name = "TARGET")]
    target: String,
    /// Kafka client properties file, for a quorum that requires TLS or SASL.
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// Compare only these kinds of entities.
    #[arg(long, value_name = "KINDS", value_delimiter = ',')]
    only: Vec<Kind>,
    /// File of known differences to ignore, with a kind and an entity pattern on each line.
    #[arg(long, value_name = "FILE")]
    ignore: Option<PathBuf>,
    /// How long a difference must persist to be confirmed, if ZooKeeper or KRaft is live.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10s")]
    settle: Duration,
    /// Compare repeatedly and print the result of each pass.
    #[arg(long)]
    watch: bool,
    /// Time between passes.
    #[arg(long, alias = "every", value_name = "DURATION", value_parser = duration, default_value = "30s", requires = "watch")]
    interval: Duration,
    /// Stop after this number of passes.
    #[arg(long, value_name = "N", requires = "watch", value_parser = clap::value_parser!(u64).range(1..))]
    passes: Option<u64>,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    data: DataCheckArgs,
}

impl Verify {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let options = self.compare_options()?;
        let writer = self.report.clone().prepare(out)?;
        if self.watch {
            return Watch {
                interval: self.interval,
                passes: self.passes,
            }
            .run(&self, options, &writer, out);
        }
        let data = self.data.prepare(self.command_config.as_ref())?;
        let mut verification = self.open()?;
        let report = self.compare(&mut verification, &options, data);
        verification.close();
        let report = report?;
        writer.write(&report, out)?;
        outcome(report.verdict, &report.not_compared)
    }

    /// Compares the metadata, and then the data if that was requested.
    fn compare(
        &self,
        verification: &mut Verification<KraftMetadata>,
        options: &CompareOptions,
        data: Option<DataChecker>,
    ) -> anyhow::Result<ParityReport> {
        let confirmed = verification.pass(options)?;
        let mut report = verification.report(options, &confirmed);
        match data {
            Some(data) => data.run(verification.source(), options, self.settle, &mut report)?,
            None => report.notices.push(data_check::not_requested()),
        }
        Ok(report)
    }

    /// Reads ZooKeeper and the KRaft metadata.
    ///
    /// # Errors
    ///
    /// Fails if either cannot be fully read.
    fn open(&self) -> anyhow::Result<Verification<KraftMetadata>> {
        let zookeeper = self.zookeeper()?;
        let cluster_id = zookeeper.observed().cluster.cluster_id.clone();
        let kraft = KraftMetadata::open(self.log_source(cluster_id.as_deref())?, cluster_id.as_deref())?;
        Ok(Verification::new(zookeeper, kraft, self.settle))
    }

    fn zookeeper(&self) -> anyhow::Result<ZkMetadata> {
        let (location, legacy_broker) = self.source.locate()?;
        let encoder = legacy_broker
            .as_ref()
            .and_then(|broker| broker.password_encoder.clone());
        let decoder = Decoder::new().with_password_encoder(encoder);
        Ok(match location {
            SourceLocation::Files(mut capture) => {
                let loaded = ZkMetadata::from_files(decoder, clock::now()?, |sink| {
                    Progress::new(sink).read_all(capture.as_mut())
                })?;
                let acl_broker =
                    legacy_broker.filter(|_| self.compares(Kind::Acls) || self.compares(Kind::AclDecisions));
                match acl_broker.and_then(|broker| broker.uncaptured_acl_store(loaded.observed().summary)) {
                    Some(store) => loaded.without_acls(&store),
                    None => loaded,
                }
            }
            SourceLocation::Live { cluster, acls } => {
                ZkMetadata::connect(decoder, *cluster, acls.map(|acls| *acls), |live, sink| {
                    Progress::new(sink).read_all(live)
                })?
            }
        })
    }

    fn compares(&self, kind: Kind) -> bool {
        // A missing topic implies that its partitions and configs are missing too.
        let implies_topics = |only: &Kind| matches!(only, Kind::Partitions | Kind::TopicConfigs);
        self.only.is_empty()
            || self.only.contains(&kind)
            || kind == Kind::Topics && self.only.iter().any(implies_topics)
    }

    fn log_source(&self, cluster_id: Option<&str>) -> anyhow::Result<LogSource> {
        if !self.target.starts_with(admin::SCHEME) {
            return Ok(LogSource::Files(LogFiles::from_path(Path::new(&self.target))?));
        }
        let uri: QuorumUri = self.target.parse()?;
        let config = ClientConfig::load_or_default(self.command_config.as_deref())?;
        Ok(LogSource::quorum(&uri, &config, cluster_id)?)
    }

    fn compare_options(&self) -> anyhow::Result<CompareOptions> {
        let kinds = Kind::ALL.iter().copied();
        let kinds = kinds.filter(|kind| self.compares(*kind)).collect();
        let ignore = match &self.ignore {
            Some(path) => {
                let text = std::fs::read_to_string(path).with_context(|| path.display().to_string())?;
                IgnoreList::decode(path, &text)?
            }
            None => IgnoreList::default(),
        };
        let decisions = self.source.decision_options()?;
        Ok(CompareOptions {
            kinds,
            ignore,
            decisions,
            min_insync_replicas: self.source.min_insync_replicas()?,
            ..default_compare_options()?
        })
    }
}

/// Returns the options for a full comparison at the current time.
///
/// # Errors
///
/// Fails if the time or random bytes are unavailable.
pub(super) fn default_compare_options() -> anyhow::Result<CompareOptions> {
    let mut salt = [0; 32];
    getrandom::fill(&mut salt).context("cannot get random bytes from the operating system")?;
    Ok(CompareOptions::new(clock::report_time()?, salt))
}

/// Converts a verdict to the command's outcome.
///
/// # Errors
///
/// Fails if the comparison is inconclusive.
fn outcome(verdict: Verdict, not_compared: &[Notice]) -> anyhow::Result<Outcome> {
    match verdict {
        Verdict::Equal => Ok(Outcome::Done),
        Verdict::Different => Ok(Outcome::ProblemsFound),
        Verdict::NotEstablished => {
            anyhow::bail!(
                "the result is inconclusive: {} items could not be compared",
                not_compared.len()
            )
        }
    }
}

/// Parses a duration such as `30s`, `5m` or `1h30m`.
fn duration(text: &str) -> Result<Duration, String> {
    let parsed: Result<jiff::SignedDuration, _> = text.parse();
    parsed
        .ok()
        .and_then(|duration| duration.try_into().ok())
        .ok_or_else(|| format!("invalid duration {text:?}; expected a value such as 30s, 5m or 1h30m"))
}
