//! Collects the findings for one znode while it is decoded.

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::text::counted;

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

    /// Reports a finding at this znode.
    pub(super) fn add(&mut self, code: Code, problem: impl Into<String>) {
        self.push(code.at(self.path, problem));
    }

    /// Reports a payload that Kafka could neither have written nor read.
    pub(super) fn undecodable(&mut self, problem: impl std::fmt::Display) {
        self.add(Code::Undecodable, format!("malformed payload: {problem}"));
    }

    /// Adds a finding. Beyond the limit, counts it in a final one, which has the severity and the fix of the
    /// most severe among them.
    fn push(&mut self, finding: Finding) {
        if self.findings.len() < FINDINGS_MAX {
            return self.findings.push(finding);
        }
        self.omitted += 1;
        let before = self.findings.pop_if(|_| self.omitted > 1);
        let worst = before.filter(|before| before.severity >= finding.severity);
        let more = counted(self.omitted, "more finding is", "more findings are");
        let worst = worst.unwrap_or(finding);
        self.findings.push(Finding {
            severity: worst.severity,
            impact: worst.impact,
            fix: worst.fix,
            ..Code::MoreFindings.at(self.path, format!("{more} not listed for this znode"))
        });
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_diagnostics::Severity;

    use super::*;

    #[test]
    fn findings_beyond_limit_are_summarized() {
        let mut findings = Vec::new();
        let mut sink = FindingSink::new("/config/topics/orders", &mut findings);
        for _ in 0..100 {
            sink.add(Code::DuplicateAcl, "listed");
        }
        sink.add(Code::UnknownQuota, "a warning");
        sink.add(Code::QuotaNotANumber, "a blocker");
        sink.add(Code::DuplicateAcl, "an info");
        let last = findings.last().unwrap();
        assert_eq!((findings.len(), last.severity), (101, Severity::Blocker));
        assert_eq!(last.code, Code::MoreFindings);
        assert_eq!(last.problem, "3 more findings are not listed for this znode");
        assert_eq!(last.fix, Code::QuotaNotANumber.info().fix);
    }
}
