//! Renders a parity report or a migration report as text, JSON or HTML, and signs it.
//!
//! ```text
//! report ─▶ ReportDocument ─┬─▶ text   for a terminal
//!   ▲             ▲         ├─▶ JSON   for scripts
//!   │         PrivateKey    └─▶ HTML   one page, with the JSON embedded
//!   └── ParsedReport ◀── signature check ◀── JSON or HTML
//! ```

mod age;
mod canonical;
mod document;
mod html;
pub(crate) mod migration;
mod next;
#[cfg(test)]
mod sample;
mod signature;
mod text;

use std::path::{Path, PathBuf};

use anyhow::Context;
pub(crate) use document::{ParsedReport, Report, ReportDocument};
pub(crate) use html::{embedded_json, is_page, page};
use kraft_bridge_files::atomic_file;
use kraft_bridge_migration::parity::ParityReport;
use kraft_bridge_terminal::Output;
pub(crate) use signature::{PrivateKey, PublicKey};

/// Signs reports and writes them to their destinations.
#[derive(Debug)]
pub(crate) struct ReportWriter {
    html: Option<PathBuf>,
    key: Option<PrivateKey>,
}

impl ReportWriter {
    /// Reads the key up front, so that a long comparison does not fail at the end on an invalid key.
    ///
    /// # Errors
    ///
    /// Fails if the key is invalid, or if `--sign` is given without `--json` or `--html`.
    pub(crate) fn new(
        html: Option<PathBuf>,
        sign: Option<&Path>,
        out: &Output,
    ) -> anyhow::Result<ReportWriter> {
        if sign.is_some() && html.is_none() && !out.is_json() {
            anyhow::bail!("--sign requires --json or --html FILE, because the text output has no signature");
        }
        let key = sign.map(PrivateKey::read).transpose()?;
        Ok(ReportWriter { html, key })
    }

    /// Signs the report, writes the HTML page and prints the report. Can be called repeatedly.
    ///
    /// # Errors
    ///
    /// Fails if the page or stdout cannot be written. An existing page is never left half written.
    pub(crate) fn write(&self, report: &ParityReport, out: &mut Output) -> anyhow::Result<()> {
        let document = ReportDocument::new(report, self.key.as_ref())?;
        if let Some(path) = &self.html {
            write_page(path, &document)?;
        }
        out.print(&document)
    }
}

/// Writes the HTML page of a report atomically.
///
/// # Errors
///
/// Fails if the file cannot be written.
pub(crate) fn write_page(path: &Path, document: &ReportDocument<'_>) -> anyhow::Result<()> {
    let page = page(document)?;
    atomic_file::replace(path, page.as_bytes()).context("cannot write the HTML report")
}

/// Writes the JSON of a report atomically.
///
/// # Errors
///
/// Fails if the file cannot be written.
pub(crate) fn write_json(path: &Path, document: &ReportDocument<'_>) -> anyhow::Result<()> {
    let json = serde_json::to_string_pretty(document)? + "\n";
    atomic_file::replace(path, json.as_bytes()).context("cannot write the JSON report")
}
