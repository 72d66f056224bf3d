//! Formats findings as text: most severe first, with a few examples per code and a count of the rest.

use std::collections::BTreeMap;
use std::fmt;

use kraft_bridge_migration::finding::Finding;

/// Maximum number of findings printed per code.
const EXAMPLES_MAX: usize = 5;

/// Formats findings as text.
pub(crate) struct FindingsText<'a>(pub(crate) &'a [Finding]);

impl fmt::Display for FindingsText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut by_code: BTreeMap<_, Vec<&Finding>> = BTreeMap::new();
        for finding in self.0 {
            let severity = std::cmp::Reverse(finding.severity);
            by_code.entry((severity, finding.code)).or_default().push(finding);
        }
        for ((_, code), findings) in by_code {
            for finding in findings.iter().take(EXAMPLES_MAX) {
                writeln!(f, "{finding}")?;
            }
            if findings.len() > EXAMPLES_MAX {
                writeln!(
                    f,
                    "  … and {} more [{code}]; use --json to list them all",
                    findings.len() - EXAMPLES_MAX
                )?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_migration::finding::Code;

    use super::*;

    #[test]
    fn findings_are_sorted_by_severity_and_truncated_per_code() {
        let mut findings: Vec<_> = (0..7)
            .map(|topic| Code::TopicWithoutId.at(&format!("/t{topic}"), "problem"))
            .collect();
        findings.push(Code::NoClusterId.at("/cluster/id", "problem"));
        let text = FindingsText(&findings).to_string();
        assert!(text.starts_with("BLOCKER: /cluster/id"), "{text}");
        assert_eq!(text.lines().count(), 7);
        assert!(
            text.ends_with("and 2 more [topic-without-id]; use --json to list them all\n"),
            "{text}"
        );
    }
}
