//! Collects the findings for the preflight report.

use std::collections::BTreeSet;

use kraft_bridge_diagnostics::{Code, Finding, Severity};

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

    /// Reports a finding with its code's severity, impact and fix.
    pub(super) fn add(&mut self, code: Code, path: impl Into<String>, problem: impl Into<String>) {
        self.push(code.at(path, problem));
    }

    /// Reports a finding.
    pub(super) fn push(&mut self, finding: Finding) {
        self.all.push(finding);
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
