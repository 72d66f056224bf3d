//! `kraft-bridge tool dump`

use std::path::PathBuf;

use clap::Args;
use kraft_bridge_admin::SCHEME;
use kraft_bridge_config::View;
use kraft_bridge_terminal::Output;

use super::Outcome;
use crate::workflows::dump::{dump_file, dump_quorum};
use crate::workflows::quorum::Quorum;

/// Print a Kafka or ZooKeeper metadata file, or a live log.
///
/// Detects these file types by name and content: metadata log segments and snapshots, bootstrap.checkpoint,
/// quorum-state, meta.properties, captures, and ZooKeeper snapshots and transaction logs. Secrets are
/// redacted. A corrupt file is printed up to the corruption, and then the command fails. For a live quorum,
/// prints the latest snapshot and the committed records after it, and changes nothing.
#[derive(Debug, Args)]
pub(crate) struct Dump {
    /// The file, or controller listeners as kafka://host1:9093,host2:9093.
    path: PathBuf,
    /// Kafka client properties file, for a quorum that requires TLS or SASL.
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// Fail unless the live quorum has this cluster id.
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    cluster_id: Option<String>,
    /// Keep printing the records that a live quorum commits, until interrupted.
    #[arg(long)]
    follow: bool,
    /// File whose first line is the passphrase of an encrypted capture.
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

impl Dump {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let uri = self.path.to_str().filter(|text| text.starts_with(SCHEME));
        let mut lines = out.lines();
        let dumped = match uri {
            Some(uri) => dump_quorum(
                &Quorum {
                    view: View::LOCAL,
                    uri: uri.parse()?,
                    command_config: self.command_config,
                },
                self.cluster_id.as_deref(),
                self.follow,
                &mut lines,
            ),
            None => dump_file(&self.path, self.passphrase_file.as_deref(), &mut lines),
        };
        // Flush the valid part before reporting an error.
        let flushed = lines.flush();
        if !lines.is_closed() {
            dumped?;
            flushed?;
        }
        Ok(Outcome::Done)
    }
}
