//! Collects the findings for one znode while it is decoded.

use crate::finding::{Finding, Severity};

/// Maximum number of findings listed per znode. Further findings are only counted.
const FINDINGS_MAX: usize = 100;

/// Collector of the findings for one znode.
#[derive(Debug)]
pub(super) struct FindingSink<'a> {
    path: &'a str,
    findings: &'a mut Vec<Finding>,
    /// Number of findings that were counted but not listed.
    omitted: u64,
}

impl<'a> FindingSink<'a> {
    pub(super) fn new(path: &'a str, findings: &'a mut Vec<Finding>) -> FindingSink<'a> {
        FindingSink {
            path,
            findings,
            omitted: 0,
        }
    }

    /// Returns the path of the znode.
    pub(super) fn path(&self) -> &'a str {
        self.path
    }

    /// Reports a problem that blocks the migration.
    pub(super) fn blocker(&mut self, code: &'static str, problem: impl Into<String>, action: &str) {
        self.push(Severity::Blocker, code, problem.into(), action);
    }

    /// Reports something that is not migrated, or is changed by the migration.
    pub(super) fn warning(&mut self, code: &'static str, problem: impl Into<String>, action: &str) {
        self.push(Severity::Warning, code, problem.into(), action);
    }

    /// Reports an informational finding.
    pub(super) fn info(&mut self, code: &'static str, problem: impl Into<String>, action: &str) {
        self.push(Severity::Info, code, problem.into(), action);
    }

    /// Reports a payload that Kafka could neither have written nor read.
    pub(super) fn undecodable(&mut self, problem: impl std::fmt::Display) {
        self.blocker(
            "undecodable",
            format!("malformed payload: {problem}"),
            "repair the znode, then run preflight again. Delete it only if its content is not needed: \
             without it, a topic's messages are not served, configs such as retention revert to their \
             defaults, and DENY ACLs no longer apply",
        );
    }

    /// Adds findings that were created elsewhere.
    pub(super) fn extend(&mut self, findings: Vec<Finding>) {
        for Finding {
            severity,
            code,
            problem,
            action,
            ..
        } in findings
        {
            self.push(severity, code, problem, &action);
        }
    }

    fn push(&mut self, severity: Severity, code: &'static str, problem: String, action: &str) {
        if self.findings.len() >= FINDINGS_MAX {
            return self.count_omitted(severity, action);
        }
        self.findings.push(Finding {
            severity,
            path: self.path.to_owned(),
            code,
            problem,
            action: action.to_owned(),
        });
    }

    /// Counts an unlisted finding in a final summary finding, which has the highest severity among them.
    fn count_omitted(&mut self, severity: Severity, action: &str) {
        self.omitted += 1;
        let before = self.findings.pop_if(|_| self.omitted > 1);
        let before = before.map(|finding| (finding.severity, finding.action));
        let (severity, action) = before
            .filter(|(worst, _)| *worst >= severity)
            .unwrap_or_else(|| (severity, action.to_owned()));
        self.findings.push(Finding {
            severity,
            path: self.path.to_owned(),
            code: "more-findings",
            problem: format!("{} more findings for this znode are not listed", self.omitted),
            action,
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn findings_beyond_limit_are_summarized() {
        let mut findings = Vec::new();
        let mut sink = FindingSink::new("/config/topics/orders", &mut findings);
        for _ in 0..100 {
            sink.info("odd", "odd", "carried");
        }
        sink.warning("odd", "odd", "not migrated");
        sink.blocker("odd", "odd", "refused");
        sink.info("odd", "odd", "carried");
        let last = findings.last().unwrap();
        assert_eq!((findings.len(), last.severity), (101, Severity::Blocker));
        assert_eq!(
            last.to_string(),
            "BLOCKER: /config/topics/orders [more-findings] 3 more findings for this znode are not listed → \
             refused"
        );
    }
}
