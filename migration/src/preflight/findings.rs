//! Collects the findings for the preflight report.

use std::collections::BTreeSet;

use crate::finding::{Finding, Severity};

/// Collector of preflight findings.
#[derive(Debug)]
pub(super) struct Findings {
    all: Vec<Finding>,
    /// Paths that already had a blocker before the checks ran.
    unknown: BTreeSet<String>,
}

impl Findings {
    /// Creates a collector that starts with the given findings.
    pub(super) fn new(known: &[Finding]) -> Findings {
        let blockers = known
            .iter()
            .filter(|finding| finding.severity == Severity::Blocker);
        Findings {
            all: known.to_vec(),
            unknown: blockers.map(|finding| finding.path.clone()).collect(),
        }
    }

    /// Returns whether a znode could not be decoded, so that its content is unknown rather than absent.
    pub(super) fn is_unknown(&self, path: &str) -> bool {
        self.unknown.contains(path)
    }

    /// Reports a problem that blocks the migration.
    pub(super) fn blocker(
        &mut self,
        code: &'static str,
        path: impl Into<String>,
        problem: String,
        action: &str,
    ) {
        self.add(Severity::Blocker, code, path, problem, action);
    }

    /// Reports something that is not migrated, or is changed by the migration.
    pub(super) fn warning(
        &mut self,
        code: &'static str,
        path: impl Into<String>,
        problem: String,
        action: &str,
    ) {
        self.add(Severity::Warning, code, path, problem, action);
    }

    /// Reports an informational finding.
    pub(super) fn info(
        &mut self,
        code: &'static str,
        path: impl Into<String>,
        problem: String,
        action: &str,
    ) {
        self.add(Severity::Info, code, path, problem, action);
    }

    /// Reports a finding with the given severity.
    pub(super) fn add(
        &mut self,
        severity: Severity,
        code: &'static str,
        path: impl Into<String>,
        problem: String,
        action: &str,
    ) {
        self.all.push(Finding {
            severity,
            path: path.into(),
            code,
            problem,
            action: action.to_owned(),
        });
    }

    /// Returns the findings, most severe first, then by code and path.
    pub(super) fn sorted(mut self) -> Vec<Finding> {
        self.all.sort_by(|a, b| {
            let by_kind = (b.severity, a.code, &a.path).cmp(&(a.severity, b.code, &b.path));
            by_kind.then_with(|| a.problem.cmp(&b.problem))
        });
        self.all
    }
}

/// Formats the first few items of a list: `a, b, c and 7 more`.
pub(super) fn short_list<T: ToString>(all: &[T]) -> String {
    const LISTED_MAX: usize = 5;
    let listed: Vec<String> = all.iter().take(LISTED_MAX).map(T::to_string).collect();
    let listed = listed.join(", ");
    match all.len().saturating_sub(LISTED_MAX) {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}
