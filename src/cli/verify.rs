//! `kraft-bridge verify`

mod watch;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use clap::Args;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_migration::diff::Kind;
use kraft_bridge_migration::legacy::Decoder;
use kraft_bridge_migration::parity::{Ignore, Notice, Report, Terms, Verdict, Verification, Zookeeper};
use watch::Watch;

use super::Outcome;
use super::source::{Place, SourceArgs};
use crate::admin::QuorumUri;
use crate::data_check::{self, DataCheckArgs, DataChecker};
use crate::output::Output;
use crate::output::progress::Progress;
use crate::report::ReportArgs;
use crate::verify::{Kraft, Source, Target};
use crate::{admin, clock};

/// Compare the metadata in ZooKeeper and KRaft field by field; with --offsets, also check messages and groups.
///
/// Exit status 0: equal, or different for explained reasons only; 1: different; 2: could not be compared.
#[derive(Debug, Args)]
pub(crate) struct Verify {
    #[command(flatten)]
    source: SourceArgs,
    /// The KRaft side: kafka://host:9093,host2:9093 (a quorum that runs), a metadata log directory, one checkpoint or
    /// segment, a controller's configuration file, or what `migrate --output` made.
    #[arg(long, value_name = "TARGET")]
    with: String,
    /// Kafka's client properties, for a quorum that wants TLS or a login.
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// Compare these kinds only.
    #[arg(long, value_name = "KINDS", value_delimiter = ',')]
    only: Vec<Kind>,
    /// A file with differences that are known: a kind and a pattern of the entity in each line.
    #[arg(long, value_name = "FILE")]
    ignore: Option<PathBuf>,
    /// How long a difference must stay before it is believed, while one of the sides runs.
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "10s")]
    settle: Duration,
    /// Go on comparing, and say at each pass how it ended.
    #[arg(long)]
    watch: bool,
    /// Time between two passes.
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "30s", requires = "watch")]
    every: Duration,
    /// End after so many passes.
    #[arg(long, value_name = "N", requires = "watch", value_parser = clap::value_parser!(u64).range(1..))]
    passes: Option<u64>,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    data: DataCheckArgs,
}

impl Verify {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let terms = self.terms()?;
        let delivery = self.report.clone().prepare(out)?;
        if self.watch {
            return Watch {
                every: self.every,
                passes: self.passes,
            }
            .run(&self, terms, &delivery, out);
        }
        let data = self.data.prepare(self.command_config.as_ref())?;
        let mut verification = self.open()?;
        let report = self.compare(&mut verification, &terms, data);
        verification.close();
        let report = report?;
        delivery.deliver(&report, out)?;
        outcome(report.verdict, &report.not_compared)
    }

    /// Compares the metadata, and then the data if that was requested.
    fn compare(
        &self,
        verification: &mut Verification<Kraft>,
        terms: &Terms,
        data: Option<DataChecker>,
    ) -> anyhow::Result<Report> {
        let belief = verification.pass(terms)?;
        let mut report = verification.report(terms, &belief);
        match data {
            Some(data) => data.run(verification.source(), terms, self.settle, &mut report)?,
            None => report.notices.push(data_check::not_requested()),
        }
        Ok(report)
    }

    /// Reads both sides.
    ///
    /// # Errors
    ///
    /// When one of them can't be read to its end.
    fn open(&self) -> anyhow::Result<Verification<Kraft>> {
        let zookeeper = self.zookeeper()?;
        let cluster_id = zookeeper.observed().cluster.cluster_id.clone();
        let kraft = Kraft::open(self.target(cluster_id.as_deref())?, cluster_id.as_deref())?;
        Ok(Verification::new(zookeeper, kraft, self.settle))
    }

    fn zookeeper(&self) -> anyhow::Result<Zookeeper> {
        let (place, legacy_broker) = self.source.locate()?;
        let encoder = legacy_broker
            .as_ref()
            .and_then(|broker| broker.password_encoder.clone());
        let decoder = Decoder::new().opening_passwords(encoder);
        Ok(match place {
            Place::Still(mut capture) => {
                let read = Zookeeper::still(decoder, clock::now()?, |sink| {
                    Progress::reading(sink).follow(capture.as_mut())
                })?;
                let asked =
                    legacy_broker.filter(|_| self.compares(Kind::Acls) || self.compares(Kind::AclDecisions));
                match asked.and_then(|broker| broker.acls_elsewhere(read.observed().summary)) {
                    Some(store) => read.without_acls(&store),
                    None => read,
                }
            }
            Place::Live { cluster, acls } => {
                Zookeeper::live(decoder, *cluster, acls.map(|acls| *acls), |live, sink| {
                    Progress::reading(sink).follow(live)
                })?
            }
        })
    }

    fn compares(&self, kind: Kind) -> bool {
        // What a whole topic has is missing with it.
        let is_of_topics = |only: &Kind| matches!(only, Kind::Partitions | Kind::TopicConfigs);
        self.only.is_empty()
            || self.only.contains(&kind)
            || kind == Kind::Topics && self.only.iter().any(is_of_topics)
    }

    fn target(&self, cluster_id: Option<&str>) -> anyhow::Result<Source> {
        if !self.with.starts_with(admin::SCHEME) {
            return Ok(Source::Files(Target::of(Path::new(&self.with))?));
        }
        let uri: QuorumUri = self.with.parse()?;
        let config = ClientConfig::load_or_default(self.command_config.as_deref())?;
        Ok(Source::quorum(&uri, &config, cluster_id)?)
    }

    fn terms(&self) -> anyhow::Result<Terms> {
        let kinds = Kind::ALL.iter().copied();
        let kinds = kinds.filter(|kind| self.compares(*kind)).collect();
        let ignore = match &self.ignore {
            Some(path) => {
                let text = std::fs::read_to_string(path).with_context(|| path.display().to_string())?;
                Ignore::decode(path, &text)?
            }
            None => Ignore::default(),
        };
        let decisions = self.source.decision_options()?;
        Ok(Terms {
            kinds,
            ignore,
            decisions,
            min_insync_replicas: self.source.min_insync_replicas()?,
            ..terms()?
        })
    }
}

/// The terms of a comparison of everything that is made now.
///
/// # Errors
///
/// When the system gives neither time nor random bytes.
pub(super) fn terms() -> anyhow::Result<Terms> {
    let mut salt = [0; 32];
    getrandom::fill(&mut salt).context("the system gives no random bytes")?;
    Ok(Terms::whole(clock::report_time()?, salt))
}

/// How the command ends.
///
/// # Errors
///
/// When nothing is established.
fn outcome(verdict: Verdict, not_compared: &[Notice]) -> anyhow::Result<Outcome> {
    match verdict {
        Verdict::Equal => Ok(Outcome::Done),
        Verdict::Different => Ok(Outcome::Found),
        Verdict::NotEstablished => {
            anyhow::bail!(
                "{} things could not be compared: nothing is established",
                not_compared.len()
            )
        }
    }
}

/// `30s`, `5m`, `1h30m`.
fn duration(text: &str) -> Result<Duration, String> {
    let parsed: Result<jiff::SignedDuration, _> = text.parse();
    parsed
        .ok()
        .and_then(|duration| duration.try_into().ok())
        .ok_or_else(|| format!("{text:?} is no time of the form 30s, 5m or 1h30m"))
}
