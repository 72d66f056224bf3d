//! `kraft-bridge capture`

use std::collections::BTreeSet;
use std::fmt;
use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use kraft_bridge_migration::capture::CaptureSummary;
use kraft_bridge_migration::capture::file::{CaptureFileWriter, SecretsMode};
use kraft_bridge_network::random_bytes;
use kraft_bridge_protocol::text::counted;
use serde::Serialize;

use super::Outcome;
use super::source::SourceArgs;
use crate::Source;
use crate::output::progress::Progress;
use crate::output::{Diagnostic, Output, Terminal};
use crate::workflows::source::passphrase;

/// Maximum number of unreadable znodes in the text output.
const LISTED_ZNODES_MAX: usize = 10;

/// Save a cluster's ZooKeeper metadata to a file.
///
/// Other commands accept the file as --from, on any host and without access to ZooKeeper. It contains
/// credentials unless you pass --without-secrets; protect them with --encrypt-with.
///
/// Exits with 1 if znodes could not be read. The file is written, but cannot be migrated.
#[derive(Debug, Args)]
pub(crate) struct Capture {
    /// File to create; must not exist.
    #[arg(long, value_name = "FILE")]
    output: PathBuf,
    /// Omit SCRAM credentials and passwords. Such a capture can be inspected but not migrated.
    #[arg(long, conflicts_with = "encrypt_with")]
    without_secrets: bool,
    /// Encrypt the capture with the passphrase on the first line of this file.
    #[arg(long, alias = "seal-with", value_name = "FILE")]
    encrypt_with: Option<PathBuf>,
    #[command(flatten)]
    source: SourceArgs,
}

#[derive(Serialize)]
struct CaptureOutput {
    file: PathBuf,
    bytes: u64,
    secrets: &'static str,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    unreadable: BTreeSet<String>,
    #[serde(flatten)]
    summary: CaptureSummary,
}

impl Capture {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let encrypt_with = self.encrypt_with.as_deref().map(passphrase).transpose()?;
        let (secrets, secrets_label) = match &encrypt_with {
            Some(passphrase) => {
                let salt = random_bytes()?;
                (SecretsMode::Encrypted { passphrase, salt }, "encrypted")
            }
            None if self.without_secrets => (SecretsMode::Redacted, "redacted"),
            None => (SecretsMode::Included, "included"),
        };
        let mut capture = Source::from(&self.source).open()?;
        let mut writer = CaptureFileWriter::create(&self.output, secrets)?;
        let mut progress = Progress::new(&mut writer);
        let summary = progress.read_all(capture.as_mut())?;
        let unreadable = progress.unreadable;
        let outcome = Outcome::from_success(unreadable.is_empty());
        writer.finish(&summary)?;
        let bytes = std::fs::metadata(&self.output)
            .with_context(|| self.output.display().to_string())?
            .len();
        out.print(&CaptureOutput {
            file: self.output,
            bytes,
            secrets: secrets_label,
            unreadable,
            summary,
        })?;
        Ok(outcome)
    }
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

/// Formats a capture summary as one line.
pub(super) fn summary_text(summary: &CaptureSummary) -> String {
    let (source, chroot) = (&summary.source, &summary.chroot);
    let (first_zxid, last_zxid) = (summary.first_zxid, summary.last_zxid);
    let znodes = counted(summary.znodes, "znode", "znodes");
    let bytes = counted(summary.data_bytes, "byte", "bytes");
    let consistency = if summary.consistent_cut {
        format!("consistent as of zxid {last_zxid}")
    } else if summary.is_consistency_unknown() {
        format!("up to zxid {last_zxid}, and not known to be consistent")
    } else {
        format!("NOT consistent: znodes were modified between zxid {first_zxid} and {last_zxid}")
    };
    let mut text = format!("read {znodes} ({bytes}) under {chroot} from {source}: {consistency}");
    if summary.reread > 0 {
        let reread = counted(summary.reread, "znode", "znodes");
        text += &format!("; reread {reread} that changed during the read");
    }
    text
}
