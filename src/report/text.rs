//! The text report: differences and other problems, totals, scope, notes, verdict and next step.

use std::collections::BTreeMap;
use std::fmt;

use itertools::Itertools;
use kraft_bridge_migration::diff::{Difference, Kind};
use kraft_bridge_migration::parity::summary::line;
use kraft_bridge_migration::parity::{
    KraftSide, Notice, ParityReport, Totals, Verdict, ZookeeperSide, summary,
};
use kraft_bridge_protocol::text::{counted, grouped};
use kraft_bridge_terminal::Column::{Left, Right};
use kraft_bridge_terminal::{Diagnostic, FindingsText, Level, Terminal, or_dash, or_none};

use super::next::next;
use crate::report::age::age;

/// Maximum number of differences printed; the rest are counted.
const DIFFERENCES_MAX: usize = 50;

/// Formats a report as text.
pub(crate) struct ReportText<'a>(pub(crate) &'a ParityReport);

impl fmt::Display for ReportText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let report = self.0;
        write_differences(f, report)?;
        let data = report.data.iter();
        let problems = data.clone().flat_map(|data| &data.problems);
        write!(f, "{}", FindingsText::from_notices(problems))?;
        write_notices(f, "not compared:", &report.not_compared)?;
        write_totals(f, report)?;
        writeln!(f, "{}", scope(report))?;
        write_notices(
            f,
            "ignored in the data check:",
            data.flat_map(|data| &data.ignored),
        )?;
        write_notices(f, "notes:", &report.notices)?;
        write_explained(f, report)?;
        write_ignored(f, &report.ignored)?;
        write!(f, "{}", conclusion(report).line("next", next(report)))
    }
}

/// Formats the verdict and the scope of the comparison.
pub(super) fn short_text(report: &ParityReport) -> String {
    format!("{}{}", conclusion(report), scope(report))
}

fn conclusion(report: &ParityReport) -> Diagnostic {
    let level = if report.verdict == Verdict::Equal {
        Level::Ok
    } else {
        Level::Error
    };
    Diagnostic::new(level, summary::outcome(report)).title(report.verdict)
}

/// Describes what was compared, and when.
fn scope(report: &ParityReport) -> String {
    let mut fields = Vec::from(zookeeper_fields(&report.zookeeper, &report.time));
    fields.extend(kraft_fields(&report.kraft));
    fields.extend(report.data.as_ref().map(|check| ("data:", summary::scope(check))));
    fields.push(("compared at:", format!("{}{}", report.time, settled(report))));
    Terminal::stdout().fields(fields)
}

/// Describes the differences that were resolved by rereading; empty if nothing was reread.
fn settled(report: &ParityReport) -> String {
    let settling = report.settling;
    if settling.rounds == 0 {
        return String::new();
    }
    let rounds = counted(settling.rounds, "time", "times");
    let settled = counted(settling.settled, "difference", "differences");
    format!("; differences were reread {rounds}, and {settled} settled")
}

fn zookeeper_fields(side: &ZookeeperSide, time: &str) -> [(&'static str, String); 4] {
    let znodes = counted(side.znodes, "znode", "znodes");
    let mut state = format!("zxid {} to {}, {znodes}", side.first_zxid, side.last_zxid);
    if let Some(last_modified) = &side.last_modified {
        state += &format!(", last modified {last_modified}");
        state.extend(age(last_modified, time).map(|age| format!(" ({age})")));
    }
    if let Some(migration) = &side.migration {
        state += &format!(
            ", migrated up to offset {} of epoch {}",
            migration.kraft_metadata_offset, migration.kraft_metadata_epoch
        );
    }
    [
        ("ZooKeeper:", side.source.clone()),
        ("  state:", state),
        ("  cluster id:", or_none(side.cluster_id.as_ref())),
        ("  digest:", side.digest.clone()),
    ]
}

fn kraft_fields(side: &KraftSide) -> [(&'static str, String); 4] {
    let records = counted(side.records, "record", "records");
    let mut state = format!("end offset {}, epoch {}, {records}", side.end_offset, side.epoch);
    if let Some(version) = &side.metadata_version {
        state += &format!(", metadata.version {version}");
    }
    if let Some(name) = &side.migration_state {
        state += &format!(", migration state {name}");
    }
    [
        ("KRaft:", side.target.clone()),
        ("  state:", state),
        ("  cluster id:", or_none(side.cluster_id.as_ref())),
        ("  digest:", side.digest.clone()),
    ]
}

fn write_totals(f: &mut fmt::Formatter<'_>, report: &ParityReport) -> fmt::Result {
    let terminal = Terminal::stdout();
    let columns = [
        Left("KIND"),
        Right("ZK"),
        Right("KRAFT"),
        Right("MISSING"),
        Right("DIFFER"),
        Right("EXTRA"),
        Right("EXPLAINED"),
        Right("IGNORED"),
    ];
    let cell = |count: u64| or_dash((count > 0).then(|| grouped(count)));
    let rows = report.totals.iter().map(|(kind, totals)| {
        [
            kind.title().to_owned(),
            cell(totals.zookeeper),
            cell(totals.kraft),
            cell(totals.missing_in_kraft),
            cell(totals.different),
            cell(totals.only_in_kraft),
            cell(totals.explained),
            cell(totals.ignored),
        ]
    });
    if !report.totals.is_empty() {
        writeln!(f, "{}", terminal.table(columns, rows))?;
    }
    if !report.excluded.is_empty() {
        let titles = report.excluded.iter().copied().map(Kind::title).join(", ");
        writeln!(f, "{}", terminal.paragraph(&format!("excluded: {titles}")))?;
    }
    Ok(())
}

/// Writes one diagnostic per kind with unexplained differences.
fn write_differences(f: &mut fmt::Formatter<'_>, report: &ParityReport) -> fmt::Result {
    let shown = &report.differences[..report.differences.len().min(DIFFERENCES_MAX)];
    for kind in shown.iter().map(|difference| difference.kind).unique() {
        let count = report.totals.get(&kind).map_or(0, Totals::unexplained);
        let count = counted(count, "difference", "differences");
        let diagnostic = Diagnostic::error(format!("{}: {count}", kind.title()));
        let differences = shown.iter().filter(|difference| difference.kind == kind);
        writeln!(f, "{}", diagnostic.lines("at", differences.map(line)))?;
    }
    let all: u64 = report.totals.values().map(Totals::unexplained).sum();
    match all.saturating_sub(shown.len() as u64) {
        0 => Ok(()),
        more => writeln!(f, "… and {} more; see --json or --html\n", grouped(more)),
    }
}

/// Writes the count, the reason and an example for each rule that explains differences.
fn write_explained(f: &mut fmt::Formatter<'_>, report: &ParityReport) -> fmt::Result {
    for (rule, differences) in by_rule(&report.explained) {
        if let (Some(rule_use), Some(example)) = (report.rules.get(rule), differences.first()) {
            let count = counted(rule_use.differences, "difference is", "differences are");
            let diagnostic = Diagnostic::new(Level::Info, format!("{count} explained"))
                .code(rule)
                .line("reason", &rule_use.text)
                .line("example", line(example));
            writeln!(f, "{diagnostic}")?;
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

fn write_ignored(f: &mut fmt::Formatter<'_>, ignored: &[Difference]) -> fmt::Result {
    for (rule, differences) in by_rule(ignored) {
        let count = counted(differences.len(), "difference is", "differences are");
        let diagnostic = Diagnostic::new(Level::Info, format!("{count} ignored"));
        writeln!(f, "{}", diagnostic.line("rule", rule))?;
    }
    Ok(())
}

/// Writes notices below a heading, if there are any.
fn write_notices<'a>(
    f: &mut fmt::Formatter<'_>,
    heading: &str,
    notices: impl IntoIterator<Item = &'a Notice>,
) -> fmt::Result {
    match FindingsText::from_notices(notices).to_string().as_str() {
        "" => Ok(()),
        text => write!(f, "{heading}\n{text}"),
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
    fn report_starts_with_the_differences() {
        let text = ReportText(&sample::small()).to_string();
        assert!(text.starts_with("error: Topics: 2 differences\n"), "{text}");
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
