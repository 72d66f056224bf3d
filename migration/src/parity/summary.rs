//! Sentences that summarize a parity report, shared by the text and HTML output.

use kraft_bridge_protocol::text::{Escaped, counted, grouped};

use super::{DataCheck, ParityReport, Totals, Verdict};
use crate::diff::Difference;

/// Returns what an "equal" verdict establishes about messages.
pub fn conclusion(data: Option<&DataCheck>) -> String {
    let Some(data) = data else {
        return "messages were not checked".to_owned();
    };
    let mut text = "no committed record or group offset is missing".to_owned();
    if !data.ignored.is_empty() {
        text += " outside of what is ignored or accepted";
    }
    if data.partitions_trimmed > 0 {
        let partitions = counted(data.partitions_trimmed, "partition", "partitions");
        text += &format!(", except old records in {partitions} that expire or are purged");
    }
    if data.changed > 0 {
        let changed = counted(data.changed, "topic or group", "topics or groups");
        text += &format!(", except in {changed} that may have been deleted or reset");
    }
    if data.partitions_under_replicated > 0 {
        let partitions = counted(data.partitions_under_replicated, "partition is", "partitions are");
        text += &format!("; {partitions} under-replicated");
    }
    if data.listed_at.is_none() {
        text += "; only the two ends of each leader's log were checked";
    }
    text
}

/// Returns what the data check compared.
pub fn scope(data: &DataCheck) -> String {
    let baseline = match &data.recorded_at {
        Some(time) => format!("those at {}", Escaped(time)),
        None => format!(
            "the recordings of {}",
            counted(data.recordings.len(), "broker", "brokers")
        ),
    };
    let mut text = format!(
        "compared {} in {} and {} of {} at {} with {baseline}",
        counted(data.offsets, "offset", "offsets"),
        counted(data.partitions, "partition", "partitions"),
        counted(data.group_offsets, "committed offset", "committed offsets"),
        counted(data.groups, "group", "groups"),
        Escaped(&data.bootstrap_servers),
    );
    if let Some(time) = &data.listed_at {
        let replicas = counted(data.replicas, "replica", "replicas");
        text += &format!(
            "; compared the segment files of {replicas} as of {}",
            Escaped(time)
        );
    }
    if data.remote_reads > 0 {
        text += &format!(
            "; fetched {} from tiered storage",
            counted(data.remote_reads, "batch", "batches")
        );
    }
    text + "; record contents were not read"
}

/// Maximum number of characters per line, so that long values do not flood the terminal.
pub const LINE_MAX: usize = 500;

/// Returns the verdict and the most severe problem on one line.
pub fn one_line_summary(report: &ParityReport) -> String {
    let unknown = report.not_compared.first().map(|notice| &notice.problem);
    let unknown = unknown.map(|problem| Escaped(problem).truncated(LINE_MAX));
    let worst = report.differences.first().map(line).or(unknown);
    let worst = worst.map_or_else(String::new, |worst| format!(". First problem: {worst}"));
    format!("{}{worst}", verdict(report))
}

/// Returns the verdict as a sentence.
pub fn verdict(report: &ParityReport) -> String {
    format!("{}: {}", report.verdict, outcome(report))
}

/// Returns what the comparison found, without the name of the verdict.
pub fn outcome(report: &ParityReport) -> String {
    let sum = |field: fn(&Totals) -> u64| report.totals.values().map(field).sum::<u64>();
    let suffix = match (sum(|totals| totals.explained), sum(|totals| totals.ignored)) {
        (0, 0) => String::new(),
        (explained, 0) => format!("; {} explained", grouped(explained)),
        (0, ignored) => format!("; {} ignored", grouped(ignored)),
        (explained, ignored) => format!("; {} explained, {} ignored", grouped(explained), grouped(ignored)),
    };
    let found = match report.verdict {
        Verdict::Equal => {
            let metadata = if report.excluded.is_empty() {
                "metadata"
            } else {
                "the selected metadata"
            };
            format!("{metadata} is equal; {}", conclusion(report.data.as_ref()))
        }
        Verdict::Inconclusive => "some items could not be compared".to_owned(),
        Verdict::Different => {
            let problems = report.data.as_ref().map_or(0, |data| data.problems.len() as u64);
            let unexplained = sum(Totals::unexplained) + problems;
            counted(
                unexplained,
                "difference needs attention",
                "differences need attention",
            )
        }
    };
    found + &suffix
}

/// Formats a difference as one line of bounded length.
pub fn line(difference: &Difference) -> String {
    Escaped(&difference.to_string()).truncated(LINE_MAX)
}
