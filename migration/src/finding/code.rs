//! The columns of the table of finding codes, and lookups in it.

use std::cmp::Ordering;
use std::fmt;

use super::{Code, Finding, KEY_SEPARATOR, Severity};

/// The way in which `--accept` can override a blocker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Accept {
    /// By its code.
    ByCode,
    /// For one znode at a time, because the znode's content is then not migrated.
    PerZnode,
    /// Never, for the given reason.
    Never(&'static str),
}

/// The highest severity of a code's findings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// [`Severity::Blocker`], and how it can be overridden.
    Blocker(Accept),
    /// [`Severity::Warning`]
    Warning,
    /// [`Severity::Info`]
    Info,
}

/// One row of the table. Texts start in lower case and have no final period; commands are in backticks.
#[derive(Debug)]
pub struct CodeInfo {
    /// Heading in `docs/findings.md`.
    pub section: &'static str,
    /// Stable kebab-case name.
    pub name: &'static str,
    /// Severity, and for a blocker how it can be overridden.
    pub class: Class,
    /// One-line description without values.
    pub summary: &'static str,
    /// The consequence, or how the migration handles the problem.
    pub impact: &'static str,
    /// The action for the operator; empty if no action is needed.
    pub fix: &'static str,
    /// Special cases, shown only in `docs/findings.md`; may be empty.
    pub note: &'static str,
    /// True if the finding does not apply to an online migration.
    pub is_offline_only: bool,
    /// True if `preflight` counts each finding among the "other items" that are not migrated.
    pub is_omission: bool,
}

impl CodeInfo {
    /// The values of the optional columns.
    pub(super) const DEFAULT: CodeInfo = CodeInfo {
        section: "",
        name: "",
        class: Class::Info,
        summary: "",
        impact: "",
        fix: "",
        note: "",
        is_offline_only: false,
        is_omission: false,
    };
}

impl Code {
    /// Returns the stable name, such as `topic-without-id`.
    pub const fn name(self) -> &'static str {
        self.info().name
    }

    /// Returns the code with this name.
    pub fn from_name(name: &str) -> Option<Code> {
        Code::ALL.iter().copied().find(|code| code.name() == name)
    }

    /// Returns a finding at `path` that has no values to report: its problem is this code's summary.
    pub fn summary_at(self, path: impl Into<String>) -> Finding {
        self.at(path, self.info().summary)
    }

    /// Returns a finding about a configuration key in a file or znode. `--accept CODE@KEY` matches it.
    pub fn at_key(self, path: impl fmt::Display, key: &str, problem: impl Into<String>) -> Finding {
        self.at(format!("{path}{KEY_SEPARATOR}{key}"), problem)
    }

    /// Returns a finding at `path`, with this code's severity, impact and fix.
    pub fn at(self, path: impl Into<String>, problem: impl Into<String>) -> Finding {
        let info = self.info();
        Finding {
            severity: match info.class {
                Class::Blocker(_) => Severity::Blocker,
                Class::Warning => Severity::Warning,
                Class::Info => Severity::Info,
            },
            path: path.into(),
            code: self,
            problem: problem.into(),
            impact: info.impact.into(),
            fix: info.fix.into(),
        }
    }
}

/// Orders codes by name, so that output does not depend on the order of the table.
impl Ord for Code {
    fn cmp(&self, other: &Code) -> Ordering {
        self.name().cmp(other.name())
    }
}

impl PartialOrd for Code {
    fn partial_cmp(&self, other: &Code) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
