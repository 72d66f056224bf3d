//! The result of each check. A check passes only if it has left a record of that.

use derive_more::Display;
use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Notice, Severity};
use kraft_bridge_migration::parity::{ParityReport, Totals, summary};
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::Goal;
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::text::{Escaped, counted};
use kraft_bridge_terminal::Diagnostic;
use serde::{Deserialize, Serialize};

use super::{DataResult, Evidence, MigrationReport};

const METADATA: &str = "metadata";
const DATA: &str = "data";
const ZERO_TIMEOUT: &str = "zero-timeout-";
const ZOOKEEPER: &str = "Applications: ZooKeeper and controllers";
/// The checks of applications: the name, the section in the table of codes, and the prefix of the codes.
const APPLICATIONS: [(&str, &str, &str); 4] = [
    ("client compatibility", "Applications: compatibility", ""),
    ("client activity", "Applications: activity", ""),
    ("other ZooKeeper sessions", ZOOKEEPER, "zookeeper-"),
    ("requests with timeout 0", ZOOKEEPER, ZERO_TIMEOUT),
];

/// The status of a check, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display)]
#[serde(rename_all = "kebab-case")]
#[display(rename_all = "lowercase")]
pub(crate) enum Status {
    Passed,
    /// The check found no problem, but a part of it did not run.
    #[display("partly checked")]
    Partial,
    #[display("not checked")]
    NotChecked,
    /// The check found a warning or an accepted blocker.
    #[display("needs review")]
    Review,
    Failed,
}

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Check {
    pub(crate) name: String,
    pub(crate) status: Status,
    pub(crate) text: String,
    /// `None` if the time is not recorded.
    pub(crate) time: Option<Timestamp>,
}

impl MigrationReport {
    /// Returns true if the data check has failed, or if a restart has caused a loss that this check does not cover.
    pub(crate) fn has_failed_data_check(&self) -> bool {
        let has = |code| self.findings.iter().any(|it| it.is(code));
        // The lost records can be newer than the baseline.
        has(Code::RecordsLost)
            || match self.data_check() {
                Some(check) => check.status == Status::Failed,
                None => has(Code::SegmentLost) || has(Code::RecordsDeleted),
            }
    }

    fn data_check(&self) -> Option<&Check> {
        let has_run = |it: &&Check| it.name == DATA && it.status != Status::NotChecked;
        self.checks.iter().find(has_run)
    }

    /// Returns the summary of a run that has reached `result`, whatever its data check has found.
    pub(crate) fn with_data_check(&self, result: &str, has_stopped_clients: bool) -> Diagnostic {
        let diagnostic = if self.has_failed_data_check() {
            Diagnostic::error(format!("{result}, but the data check found problems")).line(
                "next",
                "repair the losses that the report lists before any broker restarts",
            )
        } else if has_stopped_clients {
            Diagnostic::warning(format!(
                "{result}, but clients have stopped; see the warnings above"
            ))
        } else {
            Diagnostic::ok(result)
        };
        self.with_data_line(diagnostic)
    }

    /// Adds the result of the data check to a summary for the terminal.
    pub(crate) fn with_data_line(&self, diagnostic: Diagnostic) -> Diagnostic {
        match self.data_check() {
            Some(check) => diagnostic.line(DATA, Escaped(&check.text)),
            None => diagnostic.line("not checked", DATA),
        }
    }

    /// Adds the results of the checks to a summary for the terminal.
    pub(crate) fn with_checks(&self, mut diagnostic: Diagnostic) -> Diagnostic {
        let (mut applications, mut missing) = (Vec::new(), Vec::new());
        for check in &self.checks {
            match (check.name.as_str(), check.status) {
                (name, Status::NotChecked) => missing.push(Escaped(name).to_string()),
                (METADATA, _) => diagnostic = diagnostic.line(METADATA, Escaped(&check.text)),
                (DATA, _) => diagnostic = diagnostic.line(DATA, Escaped(&check.text)),
                (name, status) => applications.push(format!("{}: {status}", Escaped(name))),
            }
        }
        if self.not_checked.iter().any(|it| it.is(Code::CopyNotChecked)) {
            missing.push("Apache Kafka's copy of the metadata".to_owned());
        }
        missing.push("record contents; the report has the full list".to_owned());
        diagnostic
            .lines(
                "applications",
                (!applications.is_empty()).then(|| applications.join("; ")),
            )
            .line("not checked", missing.join(", "))
    }
}

pub(super) fn is_inconclusive(notice: &Notice) -> bool {
    Code::from_name(&notice.code).is_some_and(|code| code.info().is_inconclusive)
}

fn is_in(section: &str, notice: &Notice) -> bool {
    Code::from_name(&notice.code).is_some_and(|code| code.info().section == section)
}

pub(super) fn is_about_applications(notice: &Notice) -> bool {
    APPLICATIONS.iter().any(|(_, section, _)| is_in(section, notice))
}

/// Returns the results of all checks, including those without a record.
pub(super) fn all(evidence: &Evidence) -> Vec<Check> {
    let missing = match evidence.position.goal {
        Goal::Migrate => "this attempt has no record of the check".to_owned(),
        goal => format!("results from before the {} no longer apply", goal.noun()),
    };
    let check = |name: &str, time, result: Option<(Status, String)>| {
        let (status, text) = result.unwrap_or_else(|| (Status::NotChecked, missing.clone()));
        Check {
            name: name.to_owned(),
            status,
            text,
            time,
        }
    };
    let (parity, is_complete) = (evidence.parity.as_ref(), evidence.position.next.is_none());
    let reverted = evidence.timeline.revert_verified;
    let mut checks = vec![
        check(
            METADATA,
            parity.map(|it| it.0),
            parity.map(|it| metadata(&it.1, is_complete)),
        ),
        match &evidence.data {
            Some(result) => check(DATA, Some(result.time), Some(data(result, &evidence.findings))),
            None => check(
                DATA,
                reverted,
                reverted.map(|_| reverted_data(&evidence.findings)),
            ),
        },
    ];
    checks.extend(APPLICATIONS.map(|(name, section, prefix)| {
        let findings = evidence
            .findings
            .iter()
            .filter(|it| is_in(section, it) && it.code.starts_with(prefix));
        let needs_dual_write = prefix == ZERO_TIMEOUT && evidence.manifest.method == Method::Offline;
        let reason = "they are counted only during dual write; `plan --request-log` can show them";
        check(
            name,
            None,
            worst(findings).or(needs_dual_write.then(|| (Status::NotChecked, reason.to_owned()))),
        )
    }));
    checks
}

fn metadata(report: &ParityReport, is_complete: bool) -> (Status, String) {
    let sum = |field: fn(&Totals) -> u64| report.totals.values().map(field).sum::<u64>();
    let count = sum(Totals::unexplained);
    let differences = counted(count, "difference", "differences");
    match count {
        0 if report.not_compared.is_empty() => (Status::Passed, "ZooKeeper and KRaft were equal".to_owned()),
        0 => incomplete(report.not_compared.len()),
        _ if !is_complete => (
            Status::Failed,
            format!("{differences} between ZooKeeper and KRaft"),
        ),
        // A migration completes only with differences that the running cluster can have caused.
        _ => (
            Status::Review,
            format!("{differences}, found after the brokers had started in KRaft mode"),
        ),
    }
}

fn data(result: &DataResult, findings: &[Notice]) -> (Status, String) {
    // The steps that record the data report their gaps as findings.
    let notices = result
        .notices
        .iter()
        .chain(findings)
        .filter(|it| is_in("Data check", it) || it.is(Code::StateMissing));
    let gaps = notices
        .filter(|it| is_inconclusive(it))
        .chain(&result.gaps)
        .sorted()
        .dedup()
        .count();
    let is_warning = |it: &Notice| is_in("Data check", it) && status(it) == Status::Review;
    match result.check.problems.len() {
        count @ 1.. => (
            Status::Failed,
            format!("the check found {}", counted(count, "problem", "problems")),
        ),
        _ if !result.check.ignored.is_empty() => (
            Status::Review,
            "the check found problems that were accepted".to_owned(),
        ),
        _ if result.notices.iter().any(is_warning) => (
            Status::Review,
            "the check found no loss, but has warnings".to_owned(),
        ),
        _ if gaps > 0 => incomplete(gaps),
        _ => (Status::Passed, summary::conclusion(Some(&result.check))),
    }
}

fn incomplete(gaps: usize) -> (Status, String) {
    let gaps = counted(gaps, "item", "items");
    (
        Status::Partial,
        format!("{gaps} could not be compared; the rest has no problem"),
    )
}

/// Returns the result of a revert's data check, which leaves only findings.
fn reverted_data(findings: &[Notice]) -> (Status, String) {
    let text = "the revert compared the messages and group offsets";
    if findings.iter().all(|it| status(it) == Status::Passed) {
        (Status::Passed, text.to_owned())
    } else {
        (Status::Review, format!("{text}; see its findings"))
    }
}

fn status(finding: &Notice) -> Status {
    match finding.severity {
        _ if is_inconclusive(finding) => Status::NotChecked,
        Severity::Info => Status::Passed,
        Severity::Warning => Status::Review,
        Severity::Blocker => Status::Failed,
    }
}

/// Returns the status of the worst findings, and the first of their problems; `None` if there are no findings.
fn worst<'a>(findings: impl Iterator<Item = &'a Notice> + Clone) -> Option<(Status, String)> {
    const SHOWN_MAX: usize = 2;
    // A hint does not show that the check has run.
    let findings = findings.filter(|it| status(it) != Status::Passed || it.code.ends_with("-checked"));
    let passed = findings.clone().find(|it| status(it) == Status::Passed);
    let worst = findings.max_set_by_key(|it| status(it));
    let mut text = worst.iter().take(SHOWN_MAX).map(|it| &it.problem).join("; ");
    if worst.len() > SHOWN_MAX {
        text += &format!("; and {} more", worst.len() - SHOWN_MAX);
    }
    Some(match (status(worst.first()?), passed) {
        (Status::NotChecked, Some(passed)) => (Status::Partial, format!("{}, but {text}", passed.problem)),
        (status, _) => (status, text),
    })
}
