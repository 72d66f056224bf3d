//! Findings: problems detected in a cluster, each with its impact and its fix.
//!
//! A check reports a [`Code`], a location and the values that it found. Everything that is the same for all
//! findings of a code is declared once, in `table/`, from which `docs/reference/findings.md` is generated.

mod accept;
mod blocker;
mod code;
mod table;
// This crate's own tests create findings without a check.
#[cfg(all(feature = "testing", not(test)))]
mod testing;
#[cfg(test)]
mod tests;

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

pub use self::accept::{Acceptance, AcceptanceError, accept, count_blockers, downgrade_blockers};
pub use self::blocker::{Blocker, join_messages, name_brokers};
pub use self::code::{Accept, Class, CodeInfo, FileCheck, InPlan};
pub use self::table::{BlockerCode, Code};

/// Separates a file or znode from a configuration key in [`Finding::path`].
const KEY_SEPARATOR: &str = ": ";
/// Separates the impact from the fix in [`Notice::action`].
const FIX_SEPARATOR: &str = ". Fix: ";

/// Severity of a finding, ordered from least to most severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// Informational; nothing is lost.
    Info,
    /// Something is not migrated or is changed by the migration; the operator should review it.
    Warning,
    /// Cannot be migrated as is: `migrate` fails until it is fixed or explicitly accepted.
    Blocker,
}

/// A problem with its location, impact and fix. Created by [`Code::at`] and serialized as a [`Notice`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, derive_more::Display)]
#[serde(into = "Notice", try_from = "Notice")]
#[display("{path} [{code}] {problem}; {}", self.action())]
pub struct Finding {
    /// Severity of the finding.
    pub severity: Severity,
    /// The affected znode or file, followed by the [key](Finding::key) if there is one.
    pub path: String,
    /// The kind of finding.
    pub code: Code,
    /// Description of the problem, with the relevant values. Never contains a secret.
    pub problem: String,
    /// The consequence of the problem, or how the migration handles it.
    pub impact: Cow<'static, str>,
    /// The action for the operator; empty if no action is needed.
    pub fix: Cow<'static, str>,
}

impl Finding {
    /// Replaces the code's severity.
    pub fn with_severity(self, severity: Severity) -> Finding {
        Finding { severity, ..self }
    }

    /// Replaces the code's general impact and fix with those of a special case.
    pub fn with_advice(self, impact: &'static str, fix: impl Into<Cow<'static, str>>) -> Finding {
        let impact = impact.into();
        Finding { impact, ..self }.with_fix(fix)
    }

    /// Replaces the code's general fix with that of a special case.
    pub fn with_fix(self, fix: impl Into<Cow<'static, str>>) -> Finding {
        let fix = fix.into();
        Finding { fix, ..self }
    }

    /// Replaces `from` with `to` in every text that can contain a path.
    pub fn replace_path(&mut self, from: &str, to: &str) {
        for text in [&mut self.path, &mut self.problem, self.fix.to_mut()] {
            *text = text.replace(from, to);
        }
    }

    /// Returns the configuration key of a finding that [`Code::at_key`] created. It is stored in the path, which is
    /// the only location in JSON.
    pub fn key(&self) -> Option<&str> {
        self.path.rsplit_once(KEY_SEPARATOR).map(|(_, key)| key)
    }

    /// Returns the impact and the fix as one text.
    pub fn action(&self) -> String {
        if self.fix.is_empty() {
            self.impact.to_string()
        } else {
            format!("{}{FIX_SEPARATOR}{}", self.impact, self.fix)
        }
    }
}

/// The JSON form of a finding. Signed reports keep this form, because another version may have written them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Notice {
    /// Severity of the notice.
    pub severity: Severity,
    /// The affected znode, file or record.
    pub path: String,
    /// Name of the code. Kept as written, because a report's signature covers it.
    pub code: String,
    /// Description of the problem. Never contains a secret.
    pub problem: String,
    /// The impact, followed by the fix if there is one.
    pub action: String,
}

impl Notice {
    /// Returns true if the notice has this code.
    pub fn is(&self, code: Code) -> bool {
        self.code == code.name()
    }

    /// Splits the action into the impact and the fix, which may be empty.
    pub fn advice(&self) -> (&str, &str) {
        self.action
            .split_once(FIX_SEPARATOR)
            .unwrap_or((&self.action, ""))
    }
}

impl From<Finding> for Notice {
    fn from(finding: Finding) -> Notice {
        Notice {
            action: finding.action(),
            severity: finding.severity,
            path: finding.path,
            code: finding.code.name().to_owned(),
            problem: finding.problem,
        }
    }
}

/// The name of a code that this build does not have.
#[derive(Debug, thiserror::Error)]
#[error("unknown finding code {0:?}")]
pub struct UnknownCode(String);

impl TryFrom<Notice> for Finding {
    type Error = UnknownCode;

    fn try_from(notice: Notice) -> Result<Finding, UnknownCode> {
        let (impact, fix) = notice.advice();
        Ok(Finding {
            impact: impact.to_owned().into(),
            fix: fix.to_owned().into(),
            code: Code::from_name(&notice.code).ok_or(UnknownCode(notice.code))?,
            severity: notice.severity,
            path: notice.path,
            problem: notice.problem,
        })
    }
}
