//! The result of a rehearsal, as text and JSON.

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};

use kraft_bridge_protocol::text::counted;
use kraft_bridge_terminal::{Diagnostic, Level};
use serde::Serialize;

/// The result of a rehearsal. `Display` renders what follows the checks.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    pub(super) kafka_version: String,
    pub(super) checks: Vec<Check>,
    /// Nodes, metadata and settings that were left out or replaced.
    pub(super) not_rehearsed: BTreeSet<String>,
    /// The directory of Kafka's logs; `None` unless a check failed.
    pub(super) logs: Option<PathBuf>,
}

/// The result of one check.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Check {
    pub(super) name: &'static str,
    pub(super) status: Status,
    pub(super) message: String,
    /// The file of the plan to edit; `None` unless the check failed.
    pub(super) file: Option<PathBuf>,
    /// The relevant lines of Kafka's log.
    pub(super) log: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Status {
    Passed,
    Failed,
    NotChecked,
}

impl Check {
    pub(super) fn new(name: &'static str, status: Status, message: impl Into<String>) -> Check {
        Check {
            name,
            status,
            message: message.into(),
            file: None,
            log: Vec::new(),
        }
    }

    /// Creates a failed check whose cause is probably in `file`.
    pub(super) fn failed(name: &'static str, message: impl Into<String>, file: &Path) -> Check {
        Check::for_file(name, Status::Failed, message, file)
    }

    /// Creates a check that names `file` if it failed.
    pub(super) fn for_file(
        name: &'static str,
        status: Status,
        message: impl Into<String>,
        file: &Path,
    ) -> Check {
        Check {
            file: (status == Status::Failed).then(|| file.to_owned()),
            ..Check::new(name, status, message)
        }
    }
}

impl Report {
    /// Returns true if no check failed.
    pub fn is_success(&self) -> bool {
        self.count(Status::Failed) == 0
    }

    fn count(&self, status: Status) -> usize {
        self.checks.iter().filter(|check| check.status == status).count()
    }
}

impl fmt::Display for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let diagnostic = match self.status {
            Status::Passed => Diagnostic::ok(&self.message),
            Status::Failed => Diagnostic::error(&self.message),
            Status::NotChecked => Diagnostic::warning(&self.message).title("not checked"),
        };
        let file = self.file.iter().map(|file| file.display());
        let diagnostic = diagnostic.code(self.name).lines("log", &self.log);
        diagnostic.lines("edit", file).fmt(f)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for omitted in &self.not_rehearsed {
            Diagnostic::new(Level::Info, omitted)
                .title("not rehearsed")
                .fmt(f)?;
        }
        let checks = |status| counted(self.count(status), "check", "checks");
        let version = &self.kafka_version;
        let result = if self.is_success() {
            let skipped = match self.count(Status::NotChecked) {
                0 => String::new(),
                count => format!(", and {count} could not be run"),
            };
            let passed = checks(Status::Passed);
            Diagnostic::ok(format!(
                "{passed} passed on Kafka {version}{skipped}; the cluster was not changed"
            ))
        } else {
            let failed = checks(Status::Failed);
            Diagnostic::error(format!(
                "{failed} failed on Kafka {version}; the cluster was not changed"
            ))
        };
        let logs = self.logs.iter().map(|logs| logs.display());
        write!(f, "\n{}", result.lines("logs", logs))
    }
}
