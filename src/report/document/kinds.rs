//! The kinds of report that a document can contain.

use kraft_bridge_migration::parity::ParityReport;
use serde::Serialize;

use crate::report::migration::MigrationReport;
use crate::report::text::short_text;

/// A report that was read from a file. It is displayed as a summary.
#[derive(Debug, Serialize, derive_more::Display)]
#[serde(untagged)]
pub(crate) enum Report {
    #[display("{}", short_text(_0))]
    Parity(Box<ParityReport>),
    Migration(Box<MigrationReport>),
}

/// A borrowed report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, derive_more::From)]
#[serde(untagged)]
pub(crate) enum ReportRef<'a> {
    Parity(&'a ParityReport),
    Migration(&'a MigrationReport),
}

impl Report {
    /// Borrows the report.
    pub(crate) fn view(&self) -> ReportRef<'_> {
        match self {
            Report::Parity(report) => ReportRef::Parity(report),
            Report::Migration(report) => ReportRef::Migration(report),
        }
    }
}

impl<'a> ReportRef<'a> {
    /// Returns the version of the kraft-bridge that wrote the report.
    pub(crate) fn tool_version(self) -> &'a str {
        match self {
            ReportRef::Parity(report) => &report.tool_version,
            ReportRef::Migration(report) => &report.tool_version,
        }
    }
}
