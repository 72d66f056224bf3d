//! The kinds of report that a document can contain.

use std::fmt;

use kraft_bridge_migration::parity::ParityReport;
use serde::Serialize;

use crate::report::migration::MigrationReport;
use crate::report::text::short_text;

/// A report that was read from a file. It is displayed as a summary.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum Report {
    Parity(Box<ParityReport>),
    Migration(Box<MigrationReport>),
}

/// A borrowed report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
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

impl<'a> From<&'a ParityReport> for ReportRef<'a> {
    fn from(report: &'a ParityReport) -> ReportRef<'a> {
        ReportRef::Parity(report)
    }
}

impl<'a> From<&'a MigrationReport> for ReportRef<'a> {
    fn from(report: &'a MigrationReport) -> ReportRef<'a> {
        ReportRef::Migration(report)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Report::Parity(report) => f.write_str(&short_text(report)),
            Report::Migration(report) => report.fmt(f),
        }
    }
}
