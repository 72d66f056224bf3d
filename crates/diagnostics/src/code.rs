//! The columns of the table of finding codes, and lookups in it.

use std::cmp::Ordering;
use std::fmt;
use std::path::Path;

use itertools::Itertools;

use super::{Code, Finding, KEY_SEPARATOR, Severity};

/// The way in which `--accept` can override a blocker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Accept {
    /// By its code.
    ByCode,
    /// For one znode at a time, because the znode's content is then not migrated.
    PerZnode,
    /// Never. The reason completes "cannot be accepted, because": what would break, or what to use instead.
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

impl Class {
    /// Returns the severity that a finding of this class has by default.
    pub fn severity(self) -> Severity {
        match self {
            Class::Blocker(_) => Severity::Blocker,
            Class::Warning => Severity::Warning,
            Class::Info => Severity::Info,
        }
    }
}

/// The treatment of a finding about the cluster's metadata when a plan is checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InPlan {
    /// Reported as without a plan.
    Reported,
    /// Omitted, because it is expected or the plan's files already follow its advice.
    Expected,
    /// Omitted once `apply` has started.
    CausedByApply,
}

/// A line of `preflight PLAN` that counts findings about the plan's files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileCheck {
    /// Whether the plan matches the cluster.
    Cluster,
    /// Keys, values and classes.
    Keys,
    /// Effective settings.
    Settings,
    /// Ids, voters and addresses.
    Topology,
    /// Stores and config providers.
    Stores,
    /// Credentials and principals.
    Credentials,
}

/// One row of the table. Texts start in lower case and have no final period; commands are in backticks.
#[derive(Clone, Copy, Debug)]
pub struct CodeInfo {
    /// Heading in `docs/reference/findings.md`.
    pub section: &'static str,
    /// Stable kebab-case name.
    pub name: &'static str,
    /// Severity, and for a blocker how it can be overridden.
    pub class: Class,
    /// One-line description without values.
    pub summary: &'static str,
    /// The consequence, or how the migration handles the problem.
    pub impact: &'static str,
    /// Continuation of `impact` that only [`CodeInfo::explanation`] adds; may be empty.
    pub impact_detail: &'static str,
    /// The action for the operator, printed with each finding; may be empty.
    pub fix: &'static str,
    /// Continuation of `fix` that only [`CodeInfo::explanation`] adds. Both are empty only for an info that needs
    /// no action.
    pub fix_detail: &'static str,
    /// Special cases, shown only by `explain` and in `docs/reference/findings.md`; may be empty.
    pub note: &'static str,
    /// True if the finding does not apply to an online migration.
    pub is_offline_only: bool,
    /// True if `preflight` counts each finding among the "other items" that are not migrated.
    pub is_omission: bool,
    /// True if only a revert reports the code.
    pub is_revert: bool,
    /// True if the check has neither passed nor failed.
    pub is_inconclusive: bool,
    /// True if the finding is about the nodes as they run now. A plan keeps neither it nor its acceptance, which
    /// would cover later changes too.
    pub is_for_one_run: bool,
    /// True if, once the blocker is accepted, a broker must not start before other leaders are elected.
    pub needs_start_order: bool,
    /// True if the controllers may be unable to write to ZooKeeper at all, even to roll back.
    pub blocks_writes: bool,
    /// Whether the check of a plan omits the finding.
    pub in_plan: InPlan,
    /// The line that counts the finding if it is about a plan's files.
    pub file_check: FileCheck,
}

impl CodeInfo {
    /// The values of the optional columns.
    pub const DEFAULT: CodeInfo = CodeInfo {
        section: "",
        name: "",
        class: Class::Info,
        summary: "",
        impact: "",
        impact_detail: "",
        fix: "",
        fix_detail: "",
        note: "",
        is_offline_only: false,
        is_omission: false,
        is_revert: false,
        is_inconclusive: false,
        is_for_one_run: false,
        needs_start_order: false,
        blocks_writes: false,
        in_plan: InPlan::Reported,
        file_check: FileCheck::Credentials,
    };

    /// The values of the optional columns in the sections of a revert.
    pub(super) const REVERT: CodeInfo = CodeInfo {
        is_revert: true,
        ..CodeInfo::DEFAULT
    };

    /// Returns the label and the text of each line that explains the code, below its summary.
    pub fn explanation(&self) -> impl Iterator<Item = (&'static str, String)> {
        let name = self.name;
        let severity = match self.class {
            Class::Blocker(Accept::ByCode) => format!("blocker; override with `--accept {name}`"),
            Class::Blocker(Accept::PerZnode) => {
                format!("blocker; skip one znode with `--accept {name}@PATH`")
            }
            Class::Blocker(Accept::Never(reason)) => format!("blocker; cannot be accepted, because {reason}"),
            Class::Warning => "warning".to_owned(),
            Class::Info => "info".to_owned(),
        };
        let scope = if self.is_offline_only {
            "offline migration only"
        } else {
            ""
        };
        let lines = [
            ("severity", severity),
            ("scope", scope.to_owned()),
            ("impact", with_detail(self.impact, self.impact_detail)),
            ("fix", self.full_fix()),
            ("note", self.note.to_owned()),
        ];
        lines.into_iter().filter(|(_, text)| !text.is_empty())
    }

    /// Returns the fix with its detail. For an info without either, returns that no action is needed.
    pub(super) fn full_fix(&self) -> String {
        match (self.class, self.fix, self.fix_detail) {
            (Class::Info, "", "") => "no action is needed".to_owned(),
            (_, fix, detail) => with_detail(fix, detail),
        }
    }
}

fn with_detail(text: &str, detail: &str) -> String {
    [text, detail].iter().filter(|part| !part.is_empty()).join("; ")
}

impl Code {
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
        #[cfg(all(feature = "testing", not(test)))]
        crate::testing::record(self);
        let info = self.info();
        Finding {
            severity: info.class.severity(),
            path: path.into(),
            code: self,
            problem: problem.into(),
            impact: info.impact.into(),
            fix: info.fix.into(),
        }
    }

    /// Returns a finding about a file or directory.
    pub fn at_file(self, path: &Path, problem: impl Into<String>) -> Finding {
        self.at(path.display().to_string(), problem)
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
