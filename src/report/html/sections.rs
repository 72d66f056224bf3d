//! The page's sections other than the list: header, totals, sources, explanations, notices and evidence.

use kraft_bridge_diagnostics::Severity;
use kraft_bridge_migration::diff::{Kind, Relation};
use kraft_bridge_migration::parity::summary::verdict;
use kraft_bridge_migration::parity::{
    DataCheck, Notice, ParityReport, SCHEMA_VERSION, Totals, Verdict, summary,
};
use kraft_bridge_protocol::text::{Escaped, counted, grouped};
use maud::{Markup, html};

use crate::report::ReportDocument;
use crate::report::age::age;
use crate::report::next::next;
use crate::report::text::by_rule;

/// Width of a bar in SVG units.
const BAR_WIDTH: u64 = 1000;
/// Maximum number of notices rendered. The embedded data contains all.
const NOTICES_MAX: usize = 200;

/// Renders the verdict and the next step.
pub(super) fn header(report: &ParityReport) -> Markup {
    let (class, headline) = match report.verdict {
        Verdict::Equal => ("equal", "ZooKeeper and KRaft have the same metadata"),
        Verdict::Inconclusive => ("inconclusive", "The comparison is inconclusive"),
        Verdict::Different if report.differences.is_empty() => ("different", "The data check found problems"),
        Verdict::Different => ("different", "ZooKeeper and KRaft differ"),
    };
    html! {
        header class=(class) {
            p .eyebrow { "Parity report · " time { (Escaped(&report.time)) } }
            h1 { (headline) }
            p .verdict { (verdict(report)) "." }
            p .next { strong { "Next: " } (next(report)) }
        }
    }
}

/// Renders the compared sources side by side.
pub(super) fn sources(report: &ParityReport) -> Markup {
    let relation = match report.relation {
        Relation::Copied => "the metadata was copied from ZooKeeper, and KRaft now runs independently",
        Relation::Shadow => "ZooKeeper is the source of truth, and the metadata log contains a copy",
        Relation::DualWrite => "dual write; the active controller writes every change to ZooKeeper and KRaft",
    };
    let content = html! {
        div .sides { (zookeeper(report)) (kraft(report)) }
        p .caption {
            "Migration phase: " (relation) "."
            @if report.settling.rounds > 0 {
                " Differences were reread " (counted(report.settling.rounds, "time", "times")) ", and "
                (counted(report.settling.settled, "difference", "differences")) " settled."
            }
        }
    };
    section("Sources", "sources", content)
}

fn zookeeper(report: &ParityReport) -> Markup {
    let side = &report.zookeeper;
    html! {
        section .side aria-label="ZooKeeper" {
            h3 { "ZooKeeper" }
            p .source { code { (Escaped(&side.source)) } }
            dl {
                (fact("Cluster id", side.cluster_id.as_deref().unwrap_or("none")))
                (fact("Transactions", &format!("{} to {}", side.first_zxid, side.last_zxid)))
                (fact("Znodes", &grouped(side.znodes)))
                @if let Some(last_modified) = &side.last_modified {
                    (fact("Last modified", last_modified))
                    @if let Some(age) = age(last_modified, &report.time) { (fact("Znode age", &age)) }
                }
                @if let Some(migration) = &side.migration {
                    (fact("Migrated up to", &format!(
                        "offset {}, epoch {}", migration.kraft_metadata_offset, migration.kraft_metadata_epoch
                    )))
                }
                (fact("Digest", &side.digest))
            }
        }
    }
}

fn kraft(report: &ParityReport) -> Markup {
    let side = &report.kraft;
    html! {
        section .side aria-label="KRaft" {
            h3 { "KRaft" }
            p .source { code { (Escaped(&side.target)) } }
            dl {
                (fact("Cluster id", side.cluster_id.as_deref().unwrap_or("none")))
                (fact("Log", &format!("end offset {}, epoch {}", side.end_offset, side.epoch)))
                (fact("Records", &grouped(side.records)))
                @if let Some(version) = &side.metadata_version { (fact("metadata.version", version)) }
                @if let Some(state) = &side.migration_state { (fact("Migration state", state)) }
                (fact("Digest", &side.digest))
            }
        }
    }
}

/// Renders an entry of a description list.
pub(super) fn fact(name: &str, value: &str) -> Markup {
    html! { div { dt { (name) } dd { (Escaped(value)) } } }
}

/// Renders the scope of the data check, and the problems that it ignored.
pub(super) fn data(check: &DataCheck) -> Markup {
    html! {
        section #data aria-labelledby="data-heading" {
            h2 #data-heading { "Data check" }
            p { "The check " (summary::scope(check)) "." }
            dl {
                @for recording in &check.recordings {
                    (fact(&format!("Broker {}", recording.broker_id), &format!("{}, {}", recording.time, recording.digest)))
                }
            }
        }
        (notices("Ignored in the data check", "data-ignored", &check.ignored))
    }
}

/// Renders the totals per kind, each with a bar for its differences.
pub(super) fn kinds(report: &ParityReport) -> Markup {
    let max = report.totals.values().map(differing).max().unwrap_or(0);
    let content = html! {
        @if report.totals.is_empty() {
            p { "No metadata was compared." }
        } @else {
            table {
                thead { tr {
                    th scope="col" { "Kind" } th scope="col" { "ZooKeeper" } th scope="col" { "KRaft" }
                    th scope="col" .bar { span .visually-hidden { "Share" } }
                    th scope="col" { "Missing" } th scope="col" { "Different" } th scope="col" { "Only in KRaft" }
                    th scope="col" { "Explained" } th scope="col" { "Ignored" }
                } }
                tbody { @for (&kind, totals) in &report.totals { (kind_row(kind, totals, max)) } }
            }
        }
        @if !report.excluded.is_empty() {
            p .caption { "Excluded by --only: "
                (report.excluded.iter().copied().map(Kind::title).collect::<Vec<_>>().join(", ")) "." }
        }
    };
    section("Compared metadata", "kinds", content)
}

fn kind_row(kind: Kind, totals: &Totals, max: u64) -> Markup {
    let count = |heading: &str, count: u64| {
        html! { td data-heading=(heading) class=[(count == 0).then_some("zero")] {
            @if count == 0 { "–" } @else { (grouped(count)) }
        } }
    };
    html! {
        tr {
            th scope="row" { a href="#differences" data-kind=(kind) { (kind.title()) } }
            (count("ZooKeeper", totals.zookeeper))
            (count("KRaft", totals.kraft))
            td .bar { (bar(totals, max)) }
            (count("Missing", totals.missing_in_kraft))
            (count("Different", totals.different))
            (count("Only in KRaft", totals.only_in_kraft))
            (count("Explained", totals.explained))
            (count("Ignored", totals.ignored))
        }
    }
}

/// Returns the number of differences, including explained and ignored ones.
fn differing(totals: &Totals) -> u64 {
    totals.unexplained() + totals.explained + totals.ignored
}

/// Renders a bar, scaled to the kind with the most differences.
fn bar(totals: &Totals, max: u64) -> Markup {
    let parts = [
        ("missing-in-kraft", totals.missing_in_kraft),
        ("different", totals.different),
        ("only-in-kraft", totals.only_in_kraft),
        ("known", totals.explained + totals.ignored),
    ];
    let width = |count: u64| u128::from(count) * u128::from(BAR_WIDTH) / u128::from(max.max(1));
    let rects = parts.iter().scan(0, |end, &(class, count)| {
        let begin = *end;
        *end += width(count);
        // Use a minimum width, so that any non-zero count is visible.
        Some((class, begin, if count == 0 { 0 } else { width(count).max(4) }))
    });
    html! {
        svg viewBox={ "0 0 " (BAR_WIDTH) " 8" } preserveAspectRatio="none" aria-hidden="true" {
            rect .track width=(BAR_WIDTH) height="8" {}
            @for (class, x, width) in rects {
                @if width > 0 { rect class=(class) x=(x) width=(width) height="8" {} }
            }
        }
    }
}

/// Renders each rule that explains differences, with one example.
pub(super) fn explained(report: &ParityReport) -> Markup {
    if report.explained.is_empty() {
        return html! {};
    }
    let content = html! {
        p { "These differences have a known cause and need no action." }
        dl .rules {
            @for (rule, differences) in by_rule(&report.explained) {
                div {
                    dt { code { (Escaped(rule)) } " " @if let Some(rule) = report.rules.get(rule) { span .count { (grouped(rule.differences)) } } }
                    dd {
                        @if let Some(rule) = report.rules.get(rule) { p { (Escaped(&rule.text)) } }
                        @if let Some(example) = differences.first() {
                            p .caption { "Example: " (Escaped(&example.to_string()).truncated(400)) }
                        }
                    }
                }
            }
        }
    };
    section("Explained", "explained", content)
}

/// Renders a list of notices under a heading; nothing if there are none.
pub(super) fn notices(heading: &str, id: &str, notices: &[Notice]) -> Markup {
    if notices.is_empty() {
        return html! {};
    }
    section(heading, id, notice_list(notices))
}

/// Renders content under a heading.
pub(super) fn section(heading: &str, id: &str, content: Markup) -> Markup {
    html! {
        section id=(id) aria-labelledby={ (id) "-heading" } {
            h2 id={ (id) "-heading" } { (heading) }
            (content)
        }
    }
}

/// Renders the first notices as a list.
pub(super) fn notice_list(notices: &[Notice]) -> Markup {
    html! {
        ul .notices {
            @for notice in notices.iter().take(NOTICES_MAX) {
                li class=(severity(notice.severity)) {
                    p { code { (Escaped(&notice.path)) } " " span .count { (Escaped(&notice.code)) } }
                    p { (Escaped(&notice.problem)) }
                    p .caption { (Escaped(&notice.action)) }
                }
            }
        }
        @if notices.len() > NOTICES_MAX {
            p .caption { "… and " (notices.len() - NOTICES_MAX) " more, in the report's data." }
        }
    }
}

const fn severity(severity: Severity) -> &'static str {
    match severity {
        Severity::Info => "info",
        Severity::Warning => "warning",
        Severity::Blocker => "blocker",
    }
}

/// Renders the signer, and how to verify the report.
pub(super) fn evidence(document: &ReportDocument<'_>) -> Markup {
    let report = document.report();
    html! {
        footer {
            h2 { "Evidence" }
            @match document.signature().map(|it| it.signer()) {
                Some(Ok(signer)) => {
                    p { "Signed with Ed25519. To check this file: " code { "kraft-bridge verify-report FILE --key PUBLIC.pem" } }
                    dl { (fact("Fingerprint of the key (SHA-256)", &signer.fingerprint())) }
                }
                Some(Err(error)) => p { (error.to_string()) }
                None => p { "Not signed: the integrity of this page cannot be verified." }
            }
            p .caption {
                "kraft-bridge " (Escaped(report.tool_version())) ", schema version " (SCHEMA_VERSION) ". Secrets were "
                "compared and are not shown."
            }
        }
    }
}
