//! Text output of `preflight`.

use std::fmt;

use kraft_bridge_diagnostics::{Code, Severity};
use kraft_bridge_migration::preflight::{ClusterTotals, NotMigratedCounts, PreflightReport, RequiredBroker};
use kraft_bridge_observe::source::summary_text;
use kraft_bridge_protocol::text::{counted, grouped};
use kraft_bridge_terminal::{Column, Diagnostic, FindingsText, Terminal};

use crate::{PreflightOutput, ShadowStatus};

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
