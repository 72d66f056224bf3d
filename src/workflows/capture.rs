//! Saves a cluster's znodes to a file.

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use kraft_bridge_migration::capture::CaptureSummary;
use kraft_bridge_migration::capture::file::{CaptureFileWriter, SecretsMode};
use kraft_bridge_observe::source::{Source, summary_text};
use kraft_bridge_protocol::text::counted;
use kraft_bridge_terminal::progress::Progress;
use kraft_bridge_terminal::{Diagnostic, Terminal};
use serde::Serialize;

/// Maximum number of unreadable znodes in the text output.
const LISTED_ZNODES_MAX: usize = 10;

/// The result of [`capture`].
#[derive(Serialize)]
pub(crate) struct CaptureOutput {
    file: PathBuf,
    bytes: u64,
    secrets: &'static str,
    /// The znodes that could not be read. If there are any, the file cannot be migrated.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) unreadable: BTreeSet<String>,
    #[serde(flatten)]
    summary: CaptureSummary,
}

/// Reads `source` into the new file `file`.
///
/// # Errors
///
/// Fails if the source cannot be read, or if the file exists or cannot be written.
pub(crate) fn capture(
    source: &Source,
    file: &Path,
    secrets: SecretsMode<'_>,
) -> anyhow::Result<CaptureOutput> {
    let label = match secrets {
        SecretsMode::Encrypted { .. } => "encrypted",
        SecretsMode::Redacted => "redacted",
        SecretsMode::Included => "included",
    };
    let mut capture = source.open()?;
    let mut writer = CaptureFileWriter::create(file, secrets)?;
    let mut progress = Progress::new(&mut writer);
    let summary = progress.read_all(capture.as_mut())?;
    let unreadable = progress.unreadable;
    writer.finish(&summary)?;
    Ok(CaptureOutput {
        file: file.to_owned(),
        bytes: file.metadata().with_context(|| file.display().to_string())?.len(),
        secrets: label,
        unreadable,
        summary,
    })
}

impl fmt::Display for CaptureOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Terminal::stdout().paragraph(&summary_text(&self.summary)))?;
        let (file, bytes) = (self.file.display(), counted(self.bytes, "byte", "bytes"));
        if self.unreadable.is_empty() {
            return Diagnostic::ok(format!("wrote {file} ({bytes}, secrets {})", self.secrets)).fmt(f);
        }
        let znodes = counted(self.unreadable.len(), "znode", "znodes");
        Diagnostic::error(format!(
            "{file} ({bytes}) is incomplete: {znodes} could not be read"
        ))
        .lines("unreadable", self.unreadable.iter().take(LISTED_ZNODES_MAX))
        .line(
            "fix",
            "capture again with the brokers' credentials (--zookeeper-jaas), or from a data directory",
        )
        .fmt(f)
    }
}
