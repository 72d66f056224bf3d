//! Text output shared by the commands of an online migration.

use kraft_bridge_migration::online::status::{Assessment, MigrationStatus, format_ids};
use kraft_bridge_protocol::text::{counted, span};
use kraft_bridge_terminal::{Diagnostic, FindingsText, Terminal, or_none};

/// Renders the findings, blockers and warnings, then the result with the next steps. The result is `success`, or
/// `failure` with the number of blockers.
pub(crate) fn render(terminal: Terminal, assessment: &Assessment, success: &str, failure: &str) -> String {
    let blockers = assessment.blockers.iter().map(|blocker| {
        Diagnostic::error(&blocker.message)
            .code(blocker.code.name())
            .lines("fix", blocker.fix.as_ref())
    });
    let warnings = assessment.warnings.iter().map(Diagnostic::warning);
    let is_inconclusive = assessment
        .findings
        .iter()
        .any(|it| it.code.info().is_inconclusive);
    let result = match assessment.blockers.len() {
        0 if is_inconclusive => Diagnostic::warning(format!("{success}. Review what was not checked")),
        0 => Diagnostic::ok(success),
        count => Diagnostic::error(format!("{failure}: {}", counted(count, "blocker", "blockers"))),
    };
    let result = result.lines("next", &assessment.next_steps);
    let all = blockers.chain(warnings).chain([result]);
    let all = Vec::from_iter(all.map(|diagnostic| diagnostic.render(terminal)));
    format!(
        "\n{}{}",
        FindingsText::for_run(&assessment.findings),
        all.join("\n")
    )
}

/// Returns the labels and values of a migration status.
pub(crate) fn status_fields(status: &MigrationStatus) -> Vec<(&'static str, String)> {
    let zookeeper = match status.zookeeper_offset.zip(status.zookeeper_lag) {
        Some((offset, lag)) => format!("{offset} (lag: {})", counted(lag, "record", "records")),
        None => "not being written".to_owned(),
    };
    let parity = match (status.parity_age_seconds, &status.parity_problem) {
        (None, _) => "never".to_owned(),
        (Some(seconds), None) => format!("{} ago", span(1000 * seconds)),
        (Some(seconds), Some(_)) => format!("{} ago, no longer valid", span(1000 * seconds)),
    };
    let mut fields = vec![
        ("phase", or_none(status.phase)),
        ("committed offset", status.committed_offset.to_string()),
        ("ZooKeeper offset", zookeeper),
        ("last parity check", parity),
        (
            "brokers in ZooKeeper mode",
            format_ids(&status.brokers_in_zookeeper_mode),
        ),
        ("brokers in KRaft mode", format_ids(&status.brokers_in_kraft_mode)),
    ];
    let unusual = [
        ("brokers pending ack", &status.brokers_pending_ack),
        ("fenced brokers", &status.fenced_brokers),
    ];
    let unusual = unusual.into_iter().filter(|(_, ids)| !ids.is_empty());
    fields.extend(unusual.map(|(label, ids)| (label, format_ids(ids))));
    fields
}

/// Renders each case at 80 columns, and compares the text with `fixtures/output/NAME.txt`.
#[cfg(test)]
pub(crate) fn assert_output<T>(name: &str, cases: &[(&str, T)], render: fn(&T, Terminal) -> String) {
    let terminal = Terminal {
        width: Some(80),
        color: false,
    };
    let cases = cases
        .iter()
        .map(|(title, case)| format!("--- {title}\n{}", render(case, terminal)));
    let text = cases.collect::<Vec<_>>().join("\n");
    // A command in backticks is never wrapped.
    let fits = |line: &str| line.chars().count() <= 80 || line.trim_start().starts_with('`');
    assert!(text.lines().all(fits), "{text}");
    kraft_bridge_harness::assert_snapshot(&format!("fixtures/output/{name}.txt"), &text);
}
