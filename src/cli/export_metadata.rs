//! `kraft-bridge step export-metadata`

use std::fmt;
use std::path::PathBuf;

use clap::Args;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_node::revert::MetadataExport;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_terminal::{Diagnostic, Output};
use serde::Serialize;

use super::Outcome;

/// Save a controller's metadata for a revert.
///
/// Run it on every controller's host, and collect the files in one directory for `revert-metadata` and
/// `revert-broker`. It does not modify the log directory. The file contains secrets.
///
/// The export of a running controller is valid only for dry runs.
#[derive(Debug, Args)]
pub(crate) struct ExportMetadata {
    /// The configuration file of a controller or a combined node.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Directory in which to write controller-ID.metadata.json. An earlier file of this controller is replaced.
    #[arg(long, value_name = "DIR")]
    output: PathBuf,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ExportOutput {
    controller_id: NodeId,
    file: PathBuf,
    end_offset: i64,
    is_live: bool,
}

impl ExportMetadata {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let export = MetadataExport::read(&KafkaConfig::load(&self.config)?)?;
        out.print(&ExportOutput {
            controller_id: export.controller,
            file: export.write_into(&self.output)?,
            end_offset: export.end().offset.0,
            is_live: export.is_live,
        })?;
        Ok(Outcome::Done)
    }
}

impl fmt::Display for ExportOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (controller, offset) = (self.controller_id, self.end_offset);
        let mut diagnostic = Diagnostic::ok(format!(
            "controller {controller}: exported the metadata up to offset {offset} to {}",
            self.file.display()
        ));
        if self.is_live {
            diagnostic = diagnostic.line(
                "note",
                "the controller is running, so the file is valid only for dry runs",
            );
        }
        diagnostic.fmt(f)
    }
}
