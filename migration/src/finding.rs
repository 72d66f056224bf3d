//! Findings: problems detected in the source cluster, each with its consequence or remedy.

use std::fmt;

/// Severity of a finding, ordered from least to most severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// Informational; nothing is lost.
    Info,
    /// Something is not migrated or is changed by the migration; the operator should review it.
    Warning,
    /// Cannot be migrated as is: `migrate` fails until it is fixed or explicitly accepted.
    Blocker,
}

/// A problem in the source cluster, with its location and its consequence or remedy.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub struct Finding {
    /// Severity of the finding.
    pub severity: Severity,
    /// Path of the affected znode or file.
    pub path: String,
    /// Stable kebab-case identifier of the kind of finding, such as `topic-without-id`.
    pub code: &'static str,
    /// Description of the problem, with the relevant values. Never contains a secret.
    pub problem: String,
    /// How the migration handles the problem, or the fix that the operator must apply.
    pub action: String,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let severity = match self.severity {
            Severity::Info => "info",
            Severity::Warning => "warning",
            Severity::Blocker => "BLOCKER",
        };
        write!(
            f,
            "{severity}: {} [{}] {} → {}",
            self.path, self.code, self.problem, self.action
        )
    }
}
