//! `kraft-bridge preflight`

use std::fmt;
use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::finding::{Code, Severity};
use kraft_bridge_migration::preflight::{ClusterTotals, NotMigratedCounts, PreflightReport, RequiredBroker};
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::sequencer::require_no_revert;
use kraft_bridge_protocol::text::{counted, grouped};

use super::Outcome;
use super::source::SourceArgs;
use crate::output::{Column, Diagnostic, FindingsText, Output, Terminal};
use crate::workflows::capture::summary_text;
use crate::workflows::plan_check::check_plan_with;
use crate::{Acceptance, MigrationMethod, PreflightOutput, QuorumUri, ShadowStatus, Source};

/// Check a cluster for migration blockers.
///
/// Also lists the data that will not be migrated, and the brokers that are the sole in-sync replica of a
/// partition. Running brokers are not a blocker here, but they are for `migrate`.
///
/// With PLAN, also checks every file of the plan against the others, the old files and the cluster. The source is
/// the plan's live cluster, unless --from is given.
///
/// With --target, checks for an online migration: running brokers are expected, the release is taken from the
/// controllers' metadata log, and the controllers report what they are waiting for.
///
/// Exit status: 0 if there are no blockers, 1 if there are.
#[derive(Debug, Args)]
#[command(mut_arg("from", |from| from.required(false).required_unless_present("plan")))]
pub(crate) struct Preflight {
    /// A directory that `plan` wrote.
    #[arg(value_name = "PLAN", conflicts_with_all = ["release_version", "target"])]
    plan: Option<PathBuf>,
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
    /// Treat blockers with this code (shown in brackets) as warnings, everywhere or at one znode or
    /// configuration key; can be repeated.
    #[arg(long, value_name = "CODE[@ZNODE]")]
    accept: Vec<Acceptance>,
    #[command(flatten)]
    source: Option<SourceArgs>,
}

impl Preflight {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let source = self.source.as_ref().map(Source::from);
        if let Some(directory) = &self.plan {
            let plan = Plan::load(directory)?;
            require_no_revert(&plan.manifest, &crate::journal::read(&plan)?)?;
            let source = source.unwrap_or_else(|| Source::for_plan(&plan));
            let report = check_plan_with(&plan, &source, &self.accept)?;
            out.print_with(&report, &report.conclusion())?;
            return Ok(Outcome::from_success(report.is_clear()));
        }
        let source = source.context("pass a plan directory or --from")?;
        let method = match self.target {
            Some(quorum) => MigrationMethod::Online {
                quorum,
                command_config: self.command_config,
            },
            None => MigrationMethod::Offline(self.release_version),
        };
        let output = crate::preflight(&source, &method, &self.accept)?;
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
        let terminal = Terminal::stdout();
        writeln!(f, "{}", terminal.paragraph(&summary_text(&self.source)))?;
        write!(f, "{}", FindingsText::new(findings))?;
        write_required_brokers(f, required_brokers)?;
        let counts = [
            ("in the cluster:", totals_text(totals)),
            ("not migrated:", not_migrated_text(not_migrated)),
        ];
        writeln!(f, "{}", terminal.fields(counts))?;
        match &self.shadow {
            Some(shadow) => write_online_conclusion(f, shadow, self.blockers),
            None => write!(f, "{}", self.conclusion()),
        }
    }
}

impl PreflightOutput {
    /// Returns the verdict and the next step of an offline migration.
    fn conclusion(&self) -> Diagnostic {
        let target = format!(
            "Kafka {} (metadata.version {})",
            self.release, self.metadata_version
        );
        if self.blockers > 0 {
            let blockers = counted(self.blockers, "blocker", "blockers");
            return Diagnostic::error(format!("{blockers} for {target}"))
                .line("next", "fix the errors above, then run preflight again");
        }
        let (blockers, flags) = match self.accepted {
            0 => ("no blockers".to_owned(), ""),
            accepted => (
                counted(accepted, "accepted blocker", "accepted blockers"),
                " with the same --accept",
            ),
        };
        let findings = &self.report.findings;
        let mut next = String::new();
        if findings.iter().any(|it| it.severity == Severity::Warning) {
            next += "review the warnings above, then ";
        }
        if findings.iter().any(|it| it.code == Code::BrokersRunning) {
            next += "follow MIGRATION.md for the offline or the online migration";
        } else {
            next += "run `kraft-bridge migrate`";
        }
        Diagnostic::ok(format!("{blockers} for {target}")).line("next", next + flags)
    }
}

/// Writes what the controllers are waiting for, then the verdict and the next step of an online migration.
fn write_online_conclusion(
    f: &mut fmt::Formatter<'_>,
    shadow: &ShadowStatus,
    blockers: usize,
) -> fmt::Result {
    for reason in &shadow.waiting_for {
        let waiting = Diagnostic::warning(reason).title("controllers are waiting");
        writeln!(f, "{waiting}")?;
    }
    let conclusion = match (blockers, shadow.is_ready) {
        (0, true) => Diagnostic::ok("the controllers are waiting only for the brokers")
            .line("next", "run verify, then restart the brokers in migration mode"),
        (0, false) if shadow.waiting_for.is_empty() => {
            Diagnostic::error("the controllers are still reading ZooKeeper")
                .line("next", "run preflight again")
        }
        _ => Diagnostic::error("the controllers cannot start the migration")
            .line("next", "fix the problems above, then run preflight again"),
    };
    write!(f, "{conclusion}")
}

/// Writes the required brokers (sole in-sync replicas) as a table, if there are any.
fn write_required_brokers(f: &mut fmt::Formatter<'_>, brokers: &[RequiredBroker]) -> fmt::Result {
    if brokers.is_empty() {
        return Ok(());
    }
    let terminal = Terminal::stdout();
    let heading = "start these brokers first; each is the sole in-sync replica of some partitions:";
    let columns = [
        Column::Right("BROKER"),
        Column::Right("PARTITIONS"),
        Column::Right("WITH FOLLOWERS"),
        Column::Left("EXAMPLES"),
    ];
    let rows = brokers.iter().map(|required| {
        [
            required.broker.to_string(),
            grouped(required.partitions),
            grouped(required.replicated),
            required.examples.join(", "),
        ]
    });
    f.write_str(&terminal.paragraph(heading))?;
    writeln!(f, "{}", terminal.table(columns, rows))
}

fn totals_text(totals: &ClusterTotals) -> String {
    counts_text([
        (totals.running_brokers, "running broker"),
        (totals.topics, "topic"),
        (totals.partitions, "partition"),
        (totals.topic_configs, "topic config"),
        (totals.broker_configs, "broker config"),
        (totals.quotas, "quota"),
        (totals.acls, "ACL"),
        (totals.scram_credentials, "SCRAM credential"),
        (totals.delegation_tokens, "delegation token"),
    ])
}

fn not_migrated_text(counts: &NotMigratedCounts) -> String {
    counts_text([
        (counts.topics, "topic"),
        (counts.partitions, "partition"),
        (counts.topic_configs, "topic config"),
        (counts.broker_configs, "broker config"),
        (counts.delegation_tokens, "delegation token"),
        (counts.consumer_offsets, "ZooKeeper-based consumer offset"),
        (counts.requests, "admin request"),
        (counts.features, "feature"),
        (counts.other, "other item"),
    ])
}

/// Lists the non-zero counts with their nouns, whose plurals must end in -s.
fn counts_text(counts: [(usize, &str); 9]) -> String {
    let counts = counts.into_iter().filter(|(count, _)| *count > 0);
    let counts: Vec<String> = counts
        .map(|(count, noun)| counted(count, noun, &format!("{noun}s")))
        .collect();
    if counts.is_empty() {
        "nothing".to_owned()
    } else {
        counts.join(", ")
    }
}
