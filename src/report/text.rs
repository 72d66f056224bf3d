//! The text report: verdict, scope, differences (most severe first) and next step.

use std::collections::BTreeMap;
use std::fmt;

use kraft_bridge_migration::diff::{Difference, Kind};
use kraft_bridge_migration::finding::Severity;
use kraft_bridge_migration::parity::summary::{LINE_MAX, line, verdict};
use kraft_bridge_migration::parity::{KraftSide, Notice, ParityReport, Totals, ZookeeperSide, summary};
use kraft_bridge_protocol::text::{Escaped, counted, grouped};

use super::next::next;
use crate::report::age::age;

/// Maximum number of differences printed; the rest are counted.
const DIFFERENCES_MAX: usize = 50;
/// Maximum number of notices printed; the rest are counted.
const NOTICES_MAX: usize = 20;

/// Formats a report as text.
pub(crate) struct ReportText<'a>(pub(crate) &'a ParityReport);

impl fmt::Display for ReportText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let report = self.0;
        write!(f, "{}", ReportSummary(report))?;
        if let Some(data) = &report.data {
            write_notices(f, "data", &data.problems)?;
            write_notices(f, "data, ignored", &data.ignored)?;
        }
        write_totals(f, report)?;
        write_differences(f, report)?;
        if !(report.explained.is_empty() && report.ignored.is_empty()) {
            writeln!(f)?;
        }
        write_explained(f, report)?;
        write_ignored(f, &report.ignored)?;
        write_notices(f, "not compared", &report.not_compared)?;
        write_notices(f, "note", &report.notices)?;
        writeln!(f, "\nnext: {}", next(report))
    }
}

/// Formats the verdict and the scope of the comparison.
pub(crate) struct ReportSummary<'a>(pub(crate) &'a ParityReport);

impl fmt::Display for ReportSummary<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let report = self.0;
        writeln!(f, "{}", verdict(report))?;
        write_zookeeper(f, &report.zookeeper, &report.time)?;
        write_kraft(f, &report.kraft)?;
        if let Some(check) = &report.data {
            writeln!(f, "data: {}", summary::scope(check))?;
        }
        writeln!(f, "compared at {}{}", Escaped(&report.time), settled(report))
    }
}

/// Describes the differences that were resolved by rereading; empty if nothing was reread.
fn settled(report: &ParityReport) -> String {
    let settling = report.settling;
    if settling.rounds == 0 {
        return String::new();
    }
    let rounds = counted(u64::from(settling.rounds), "time", "times");
    let settled = counted(settling.settled, "difference", "differences");
    format!("; differences were reread {rounds}, and {settled} settled")
}

fn write_zookeeper(f: &mut fmt::Formatter<'_>, side: &ZookeeperSide, time: &str) -> fmt::Result {
    writeln!(f, "ZooKeeper: {}", Escaped(&side.source))?;
    let znodes = counted(side.znodes, "znode", "znodes");
    write!(f, "    zxid {} to {}, {znodes}", side.first_zxid, side.last_zxid)?;
    if let Some(last_modified) = &side.last_modified {
        write!(f, ", last modified {}", Escaped(last_modified))?;
        age(last_modified, time).map_or(Ok(()), |age| write!(f, " ({age})"))?;
    }
    writeln!(f)?;
    if let Some(migration) = &side.migration {
        writeln!(
            f,
            "    migrated up to offset {} of epoch {}",
            migration.kraft_metadata_offset, migration.kraft_metadata_epoch
        )?;
    }
    write_identity(f, side.cluster_id.as_deref(), &side.digest)
}

fn write_kraft(f: &mut fmt::Formatter<'_>, side: &KraftSide) -> fmt::Result {
    writeln!(f, "KRaft: {}", Escaped(&side.target))?;
    let records = counted(side.records, "record", "records");
    write!(
        f,
        "    end offset {}, epoch {}, {records}",
        side.end_offset, side.epoch
    )?;
    if let Some(version) = &side.metadata_version {
        write!(f, ", metadata.version {}", Escaped(version))?;
    }
    if let Some(state) = &side.migration_state {
        write!(f, ", migration state {}", Escaped(state))?;
    }
    writeln!(f)?;
    write_identity(f, side.cluster_id.as_deref(), &side.digest)
}

fn write_identity(f: &mut fmt::Formatter<'_>, cluster_id: Option<&str>, digest: &str) -> fmt::Result {
    let cluster_id = cluster_id.unwrap_or("none");
    writeln!(
        f,
        "    cluster id {}, digest {}",
        Escaped(cluster_id),
        Escaped(digest)
    )
}

fn write_totals(f: &mut fmt::Formatter<'_>, report: &ParityReport) -> fmt::Result {
    const HEADINGS: [&str; 7] = [
        "ZooKeeper",
        "KRaft",
        "missing",
        "different",
        "only in KRaft",
        "explained",
        "ignored",
    ];
    if !report.totals.is_empty() {
        write!(f, "\n{:<20}", "")?;
        HEADINGS
            .iter()
            .try_for_each(|heading| write!(f, "  {heading:>9}"))?;
        writeln!(f)?;
    }
    for (kind, totals) in &report.totals {
        write!(f, "{:<20}", kind.title())?;
        for (heading, count) in HEADINGS.iter().zip(columns(totals)) {
            let count = if count == 0 {
                "-".to_owned()
            } else {
                grouped(count)
            };
            write!(f, "  {count:>width$}", width = heading.len().max(9))?;
        }
        writeln!(f)?;
    }
    if !report.excluded.is_empty() {
        let titles: Vec<_> = report.excluded.iter().copied().map(Kind::title).collect();
        writeln!(f, "excluded: {}", titles.join(", "))?;
    }
    Ok(())
}

fn columns(totals: &Totals) -> [u64; 7] {
    let Totals {
        zookeeper,
        kraft,
        missing_in_kraft,
        only_in_kraft,
        different,
        explained,
        ignored,
    } = *totals;
    [
        zookeeper,
        kraft,
        missing_in_kraft,
        different,
        only_in_kraft,
        explained,
        ignored,
    ]
}

fn write_differences(f: &mut fmt::Formatter<'_>, report: &ParityReport) -> fmt::Result {
    if !report.differences.is_empty() {
        writeln!(f)?;
    }
    let mut shown = 0;
    for difference in report.differences.iter().take(DIFFERENCES_MAX) {
        writeln!(f, "{}", line(difference))?;
        shown += 1;
    }
    let more = report
        .totals
        .values()
        .map(Totals::unexplained)
        .sum::<u64>()
        .saturating_sub(shown);
    if more > 0 {
        writeln!(f, "… and {} more; see --json or --html", grouped(more))?;
    }
    Ok(())
}

/// Writes the count, the reason and an example for each rule that explains differences.
fn write_explained(f: &mut fmt::Formatter<'_>, report: &ParityReport) -> fmt::Result {
    for (rule, differences) in by_rule(&report.explained) {
        let Some(rule_use) = report.rules.get(rule) else {
            continue;
        };
        writeln!(
            f,
            "explained by {}: {}  {}",
            Escaped(rule),
            grouped(rule_use.differences),
            Escaped(&rule_use.text)
        )?;
        if let Some(example) = differences.first() {
            writeln!(f, "    for example {}", line(example))?;
        }
    }
    Ok(())
}

/// Groups differences by their rule.
pub(super) fn by_rule(differences: &[Difference]) -> BTreeMap<&str, Vec<&Difference>> {
    let mut rules: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for difference in differences {
        let rule = difference.rule.as_deref().unwrap_or("no rule");
        rules.entry(rule).or_default().push(difference);
    }
    rules
}

fn counts(differences: &[&Difference]) -> String {
    grouped(u64::try_from(differences.len()).unwrap_or(u64::MAX))
}

fn write_ignored(f: &mut fmt::Formatter<'_>, ignored: &[Difference]) -> fmt::Result {
    for (rule, differences) in by_rule(ignored) {
        writeln!(f, "ignored by {}: {}", Escaped(rule), counts(&differences))?;
    }
    Ok(())
}

fn write_notices(f: &mut fmt::Formatter<'_>, heading: &str, notices: &[Notice]) -> fmt::Result {
    if !notices.is_empty() {
        writeln!(f)?;
    }
    for notice in notices.iter().take(NOTICES_MAX) {
        let text = format!(
            "{heading}: {}{} [{}] {} → {}",
            severity(notice.severity),
            notice.path,
            notice.code,
            notice.problem,
            notice.action
        );
        writeln!(f, "{}", Escaped(&text).truncated(LINE_MAX))?;
    }
    let more = notices.len().saturating_sub(NOTICES_MAX);
    if more > 0 {
        writeln!(f, "{heading}: … and {more} more; see --json or --html")?;
    }
    Ok(())
}

fn severity(severity: Severity) -> &'static str {
    match severity {
        Severity::Info => "",
        Severity::Warning => "warning: ",
        Severity::Blocker => "BLOCKER: ",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::sample;

    #[test]
    fn text_report_matches_fixture() {
        sample::assert_fixture("small.txt", &ReportText(&sample::small()).to_string());
        sample::assert_fixture("empty.txt", &ReportText(&sample::empty()).to_string());
    }

    #[test]
    fn control_characters_in_names_are_escaped() {
        let text = ReportText(&sample::small()).to_string();
        let harmful = |character: char| character.is_control() && character != '\n';
        assert!(!text.contains(harmful) && !text.contains('\u{202e}'), "{text}");
        assert!(!text.lines().any(|line| line.starts_with("&amp;")), "{text}");
    }

    #[test]
    fn differences_beyond_the_limit_are_counted() {
        let mut report = sample::small();
        report.data = None;
        report.differences = vec![report.differences[0].clone(); 1_254];
        report.totals = BTreeMap::from([(
            Kind::Topics,
            Totals {
                missing_in_kraft: 1_254,
                ..Totals::default()
            },
        )]);
        let text = ReportText(&report).to_string();
        assert_eq!(text.matches("missing in KRaft;").count(), DIFFERENCES_MAX);
        assert!(
            text.contains("\n… and 1,204 more; see --json or --html\n"),
            "{text}"
        );
    }
}
