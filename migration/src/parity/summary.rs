//! Sentences about the data check, shared by the text and the page.

use kraft_bridge_protocol::text::{Visible, counted, grouped};

use super::{DataCheck, Report, Totals, Verdict};
use crate::diff::Difference;

/// Returns what an "equal" verdict establishes about messages.
pub(super) fn conclusion(data: Option<&DataCheck>) -> String {
    let Some(data) = data else {
        return "messages were not checked".to_owned();
    };
    let mut text = "no committed record or group offset is missing".to_owned();
    if !data.ignored.is_empty() {
        text += " outside of what --ignore matches";
    }
    if data.partitions_trimmed > 0 {
        let partitions = counted(data.partitions_trimmed, "partition", "partitions");
        text += &format!(", except old records in {partitions} that retention may delete");
    }
    if data.partitions_under_replicated > 0 {
        let partitions = counted(data.partitions_under_replicated, "partition is", "partitions are");
        text += &format!("; {partitions} under-replicated");
    }
    text
}

/// Returns what the data check compared.
pub fn scope(data: &DataCheck) -> String {
    format!(
        "compared {} in {} and {} of {} at {} with the recordings of {}; record contents were not read",
        counted(data.offsets, "offset", "offsets"),
        counted(data.partitions, "partition", "partitions"),
        counted(data.group_offsets, "committed offset", "committed offsets"),
        counted(data.groups, "group", "groups"),
        Visible(&data.bootstrap_servers),
        counted(data.recordings.len() as u64, "broker", "brokers"),
    )
}

/// Characters of one line; values of any length must not flood a terminal.
pub const LINE_MAX: usize = 500;

/// The verdict, and the worst of what is in the way of a better one.
pub fn in_one_line(report: &Report) -> String {
    let unknown = report.not_compared.first().map(|notice| &notice.problem);
    let unknown = unknown.map(|problem| Visible(problem).shortened(LINE_MAX));
    let worst = report.differences.first().map(line).or(unknown);
    let worst = worst.map_or_else(String::new, |worst| format!(". The first: {worst}"));
    format!("{}{worst}", verdict(report))
}

/// The verdict in a sentence.
pub fn verdict(report: &Report) -> String {
    let sum = |of: fn(&Totals) -> u64| report.totals.values().map(of).sum::<u64>();
    let besides = match (sum(|totals| totals.explained), sum(|totals| totals.ignored)) {
        (0, 0) => String::new(),
        (explained, 0) => format!("; {} explained", grouped(explained)),
        (0, ignored) => format!("; {} ignored", grouped(ignored)),
        (explained, ignored) => format!("; {} explained, {} ignored", grouped(explained), grouped(ignored)),
    };
    let found = match report.verdict {
        Verdict::Equal => {
            let metadata = if report.left_out.is_empty() {
                "metadata"
            } else {
                "the selected metadata"
            };
            format!("{metadata} is equal; {}", conclusion(report.data.as_ref()))
        }
        Verdict::NotEstablished => "something could not be compared".to_owned(),
        Verdict::Different => {
            let problems = report.data.as_ref().map_or(0, |data| data.problems.len() as u64);
            let unexplained = sum(Totals::unexplained) + problems;
            counted(
                unexplained,
                "difference needs an operator",
                "differences need an operator",
            )
        }
    };
    format!("{}: {found}{besides}", report.verdict)
}

pub fn line(difference: &Difference) -> String {
    Visible(&difference.to_string()).shortened(LINE_MAX)
}
