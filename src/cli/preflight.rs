//! `kraft-bridge preflight`

mod shadow;
mod standbys;

use std::cmp::Reverse;
use std::fmt;
use std::path::PathBuf;

use clap::Args;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::capture::Summary;
use kraft_bridge_migration::preflight::{MustReturn, NotCarried, Preflight as Look, Report, Totals};
use kraft_bridge_migration::translate::target::Target;
use serde::Serialize;

use self::shadow::Shadow;
use super::Outcome;
use super::accept::{Acceptance, accept};
use super::capture::SummaryText;
use super::findings::{FindingsText, blockers};
use super::source::{Captured, SourceArgs};
use crate::admin::QuorumUri;
use crate::output::Output;

/// Look at a cluster and say what stands in the way of migrating it, what is not carried, and which brokers must return.
///
/// Exit status 0: no blockers; 1: blockers. Running brokers are not a blocker here, but they are for `migrate`.
///
/// With --with the cluster is one that is to be migrated while it runs: its brokers are not in the way, the release is that of the
/// controllers' log, and they say what they wait for.
#[derive(Debug, Args)]
pub(crate) struct Preflight {
    #[command(flatten)]
    source: SourceArgs,
    /// The oldest Kafka that will run in the new cluster; cannot be lowered afterwards.
    #[arg(long, value_name = "RELEASE", default_value_t = Release::NEWEST)]
    release_version: Release,
    /// Controllers that keep a copy of the cluster in step, to take it over while it runs: kafka://host:9093,host2:9093.
    #[arg(long, value_name = "QUORUM", conflicts_with = "release_version")]
    with: Option<QuorumUri>,
    /// Kafka's client properties, for a quorum that wants TLS or a login.
    #[arg(long, value_name = "FILE", requires = "with")]
    command_config: Option<PathBuf>,
    /// Treat blockers with this code (the word in brackets) as warnings, everywhere or at one znode; can be repeated.
    #[arg(long, value_name = "CODE[@ZNODE]")]
    accept: Vec<Acceptance>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Answer {
    source: Summary,
    release: &'static str,
    metadata_version: &'static str,
    blockers: usize,
    /// Blockers that `--accept` turned into warnings.
    accepted: usize,
    #[serde(flatten)]
    report: Report,
    #[serde(skip_serializing_if = "Option::is_none")]
    shadow: Option<Shadow>,
}

impl Preflight {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let captured = self.source.read()?;
        let shadow = self.shadow(&captured)?;
        let target = Target {
            release: shadow
                .as_ref()
                .map_or(self.release_version, |shadow| shadow.release),
            min_insync_replicas: captured
                .legacy_broker
                .as_ref()
                .map(|broker| broker.min_insync_replicas),
        };
        let mut report = match shadow {
            Some(_) => report(&captured, &target).without_stopping(),
            None => report(&captured, &target).before_stopping(),
        };
        let found = blockers(&report.findings);
        accept(&mut report.findings, &self.accept);
        report.findings.sort_by_key(|finding| Reverse(finding.severity));
        let blockers = blockers(&report.findings);
        let is_clear = blockers == 0 && shadow.as_ref().is_none_or(|shadow| shadow.is_ready);
        out.answer(&Answer {
            source: captured.summary,
            release: target.release.name(),
            metadata_version: target.metadata_version().name(),
            blockers,
            accepted: found - blockers,
            report,
            shadow,
        })?;
        Ok(if is_clear { Outcome::Done } else { Outcome::Found })
    }

    fn shadow(&self, captured: &Captured) -> anyhow::Result<Option<Shadow>> {
        let Some(quorum) = &self.with else { return Ok(None) };
        let config = ClientConfig::load_or_default(self.command_config.as_deref())?;
        Shadow::ask(quorum, &config, &captured.cluster).map(Some)
    }
}

/// What an operator must know of a cluster before it is migrated to this target.
pub(crate) fn report(captured: &Captured, target: &Target) -> Report {
    let broker = captured.legacy_broker.as_ref();
    let broker = broker.map(|broker| broker.facts(&captured.summary));
    let look = Look {
        cluster: &captured.cluster,
        summary: &captured.summary,
        findings: &captured.findings,
        target,
        broker: broker.as_ref(),
        youngest: captured.youngest,
    };
    look.report()
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Report {
            findings,
            must_return,
            totals,
            not_carried,
        } = &self.report;
        writeln!(f, "{}", SummaryText(&self.source))?;
        write!(f, "{}", FindingsText(findings))?;
        write!(f, "{}", MustReturnText(must_return))?;
        writeln!(f, "in the cluster: {}", TotalsText(totals))?;
        writeln!(f, "not carried: {}", NotCarriedText(not_carried))?;
        if let Some(shadow) = &self.shadow {
            return shadow.conclude(f, self.blockers);
        }
        let (release, level) = (self.release, self.metadata_version);
        if self.blockers > 0 {
            return writeln!(
                f,
                "blockers for Kafka {release}: {}; next: fix them, then run preflight again",
                self.blockers
            );
        }
        let target = format!("Kafka {release} (metadata.version {level})");
        let is_running = findings.iter().any(|finding| finding.code == "brokers-running");
        let (verdict, flags) = match (self.accepted, is_running) {
            (0, false) => ("nothing stands in the way of", ""),
            (0, true) => ("no blockers for", ""),
            _ => ("only accepted blockers for", " with the same --accept"),
        };
        if is_running {
            writeln!(
                f,
                "{verdict} {target}, but brokers are still running; next: stop them, then migrate{flags}"
            )
        } else {
            writeln!(f, "{verdict} {target}; next: migrate{flags}")
        }
    }
}

/// The brokers that must return, as a table; nothing if there are none.
struct MustReturnText<'a>(&'a [MustReturn]);

impl fmt::Display for MustReturnText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return Ok(());
        }
        writeln!(
            f,
            "start first, since each of these alone holds partitions in sync:"
        )?;
        writeln!(f, "{:>8} {:>10} {:>15}", "broker", "partitions", "with followers")?;
        for MustReturn {
            broker,
            partitions,
            replicated,
            examples,
        } in self.0
        {
            let more = if u64::try_from(examples.len()).is_ok_and(|shown| shown < *partitions) {
                ", …"
            } else {
                ""
            };
            let examples = examples.join(", ");
            // Ids print as numbers of no width of their own.
            let broker = broker.to_string();
            writeln!(
                f,
                "{broker:>8} {partitions:>10} {replicated:>15}  {examples}{more}"
            )?;
        }
        Ok(())
    }
}

struct TotalsText<'a>(&'a Totals);

impl fmt::Display for TotalsText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let totals = self.0;
        counts(
            f,
            &[
                (totals.running_brokers, "running brokers"),
                (totals.topics, "topics"),
                (totals.partitions, "partitions"),
                (totals.topic_configs, "topic configs"),
                (totals.broker_configs, "broker configs"),
                (totals.quotas, "quotas"),
                (totals.acls, "ACLs"),
                (totals.scram_credentials, "SCRAM credentials"),
                (totals.delegation_tokens, "delegation tokens"),
            ],
        )
    }
}

struct NotCarriedText<'a>(&'a NotCarried);

impl fmt::Display for NotCarriedText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let not_carried = self.0;
        counts(
            f,
            &[
                (not_carried.topics, "topics"),
                (not_carried.partitions, "partitions"),
                (not_carried.topic_configs, "topic configs"),
                (not_carried.broker_configs, "broker configs"),
                (not_carried.delegation_tokens, "delegation tokens"),
                (not_carried.consumer_offsets, "offsets of old consumers"),
                (not_carried.requests, "requests"),
                (not_carried.features, "features"),
                (not_carried.other, "other items"),
            ],
        )
    }
}

/// What there is any of, with its count.
fn counts(f: &mut fmt::Formatter<'_>, counts: &[(usize, &str)]) -> fmt::Result {
    let counts = counts.iter().filter(|(count, _)| *count > 0);
    let counts: Vec<String> = counts.map(|(count, noun)| format!("{noun} {count}")).collect();
    if counts.is_empty() {
        f.write_str("nothing")
    } else {
        f.write_str(&counts.join(", "))
    }
}
