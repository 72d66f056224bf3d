//! Dumps a capture file: one line per znode, then the summary.

use std::fmt;
use std::path::Path;

use kraft_bridge_migration::capture::{Capture, CaptureFile, CaptureSummary};
use kraft_bridge_migration::znode::{SinkError, Znode, ZnodeSink};
use kraft_bridge_observe::source::{passphrase, summary_text};
use serde::Serialize;

use super::LineWriter;
use super::payload::{Payload, ZnodeLine};

pub(super) fn dump(
    path: &Path,
    passphrase_file: Option<&Path>,
    lines: &mut LineWriter,
) -> anyhow::Result<()> {
    let passphrase = passphrase_file.map(passphrase).transpose()?;
    let mut capture = CaptureFile::open(path, passphrase.as_deref())?;
    let summary = capture.read(&mut Printer(lines))?;
    lines.line(&SummaryLine {
        lacks_secrets: capture.is_redacted(),
        summary,
    })?;
    Ok(())
}

struct Printer<'a>(&'a mut LineWriter);

impl Printer<'_> {
    fn line(&mut self, line: &(impl Serialize + fmt::Display)) -> Result<(), SinkError> {
        self.0.line(line).map_err(|error| SinkError(Box::new(error)))
    }
}

impl ZnodeSink for Printer<'_> {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.line(&ZnodeLine {
            position: None,
            path: znode.path,
            payload: Payload::new(znode.path, znode.data),
            stat: znode.stat,
        })
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.line(&StatusLine::Gone { path })
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.line(&StatusLine::Unreadable { path, reason })
    }
}

#[derive(Serialize, derive_more::Display)]
#[serde(tag = "kind", rename_all = "camelCase")]
enum StatusLine<'a> {
    #[display("{path} deleted, with its children")]
    Gone { path: &'a str },
    #[display("{path} unreadable: {reason}")]
    Unreadable { path: &'a str, reason: &'a str },
}

#[derive(Serialize, derive_more::Display)]
#[serde(tag = "kind", rename = "summary", rename_all = "camelCase")]
#[display("{}{}", summary_text(summary), if *lacks_secrets { "; secrets were redacted" } else { "" })]
struct SummaryLine {
    lacks_secrets: bool,
    #[serde(flatten)]
    summary: CaptureSummary,
}
