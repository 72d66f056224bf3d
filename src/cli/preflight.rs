//! `kraft-bridge preflight`

use std::fmt;
use std::path::PathBuf;

use clap::Args;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::finding::Code;
use kraft_bridge_migration::preflight::{ClusterTotals, NotMigratedCounts, PreflightReport, RequiredBroker};

use super::Outcome;
use super::capture::SummaryText;
use super::findings::FindingsText;
use super::source::SourceArgs;
use crate::output::Output;
use crate::{Acceptance, MigrationMethod, PreflightOutput, QuorumUri, Source};

/// Check a cluster for migration blockers.
///
/// Also lists the data that will not be migrated, and the brokers that are the sole in-sync replica of a
/// partition. Running brokers are not a blocker here, but they are for `migrate`.
///
/// With --target, checks for an online migration: running brokers are expected, the release is taken from the
/// controllers' metadata log, and the controllers report what they are waiting for.
///
/// Exit status: 0 if there are no blockers, 1 if there are.
#[derive(Debug, Args)]
pub(crate) struct Preflight {
    /// Oldest Kafka release that will run in the new cluster; cannot be lowered later.
    #[arg(long, value_name = "RELEASE", default_value_t = Release::NEWEST)]
    release_version: Release,
    /// Controllers of an online migration: kafka://host:9093,host2:9093.
    #[arg(
        long,
        alias = "with",
        value_name = "QUORUM",
        conflicts_with = "release_version"
    )]
    target: Option<QuorumUri>,
    /// Kafka client properties file, for a quorum that requires TLS or SASL.
    #[arg(long, value_name = "FILE", requires = "target")]
    command_config: Option<PathBuf>,
    /// Treat blockers with this code (shown in brackets) as warnings, everywhere or at one znode; can be
    /// repeated.
    #[arg(long, value_name = "CODE[@ZNODE]")]
    accept: Vec<Acceptance>,
    #[command(flatten)]
    source: SourceArgs,
}

impl Preflight {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let method = match self.target {
            Some(quorum) => MigrationMethod::Online {
                quorum,
                command_config: self.command_config,
            },
            None => MigrationMethod::Offline(self.release_version),
        };
        let output = crate::preflight(&Source::from(&self.source), &method, &self.accept)?;
        out.print(&output)?;
        Ok(Outcome::from_success(output.is_clear()))
    }
}

impl fmt::Display for PreflightOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let PreflightReport {
            findings,
            required_brokers,
            totals,
            not_migrated,
        } = &self.report;
        writeln!(f, "{}", SummaryText(&self.source))?;
        write!(f, "{}", FindingsText(findings))?;
        write!(f, "{}", RequiredBrokersText(required_brokers))?;
        writeln!(f, "in the cluster: {}", TotalsText(totals))?;
        writeln!(f, "not migrated: {}", NotMigratedText(not_migrated))?;
        if let Some(shadow) = &self.shadow {
            return shadow.write_conclusion(f, self.blockers);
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
        let is_running = findings
            .iter()
            .any(|finding| finding.code == Code::BrokersRunning);
        let (verdict, flags) = match (self.accepted, is_running) {
            (0, false) => ("no blockers for", ""),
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

/// Formats the required brokers (sole in-sync replicas) as a table; empty if there are none.
struct RequiredBrokersText<'a>(&'a [RequiredBroker]);

impl fmt::Display for RequiredBrokersText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return Ok(());
        }
        writeln!(
            f,
            "start these brokers first; each is the sole in-sync replica of some partitions:"
        )?;
        writeln!(f, "{:>8} {:>10} {:>15}", "broker", "partitions", "with followers")?;
        for RequiredBroker {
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
            // The id's `Display` ignores the width, so pad it as a string.
            let broker = broker.to_string();
            writeln!(
                f,
                "{broker:>8} {partitions:>10} {replicated:>15}  {examples}{more}"
            )?;
        }
        Ok(())
    }
}

struct TotalsText<'a>(&'a ClusterTotals);

impl fmt::Display for TotalsText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let totals = self.0;
        write_counts(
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

struct NotMigratedText<'a>(&'a NotMigratedCounts);

impl fmt::Display for NotMigratedText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let not_migrated = self.0;
        write_counts(
            f,
            &[
                (not_migrated.topics, "topics"),
                (not_migrated.partitions, "partitions"),
                (not_migrated.topic_configs, "topic configs"),
                (not_migrated.broker_configs, "broker configs"),
                (not_migrated.delegation_tokens, "delegation tokens"),
                (not_migrated.consumer_offsets, "ZooKeeper-based consumer offsets"),
                (not_migrated.requests, "requests"),
                (not_migrated.features, "features"),
                (not_migrated.other, "other items"),
            ],
        )
    }
}

/// Writes the non-zero counts with their labels.
fn write_counts(f: &mut fmt::Formatter<'_>, counts: &[(usize, &str)]) -> fmt::Result {
    let counts = counts.iter().filter(|(count, _)| *count > 0);
    let counts: Vec<String> = counts.map(|(count, noun)| format!("{noun} {count}")).collect();
    if counts.is_empty() {
        f.write_str("nothing")
    } else {
        f.write_str(&counts.join(", "))
    }
}
