//! `kraft-bridge dump`: prints a file with one line per record, znode or transaction.
//!
//! ```text
//!  segment, snapshot ── batches ── records ───┐
//!  quorum-state, meta.properties ── identity ─┤
//!  capture file ── capture ───────────────────┼─▶ LineWriter: text, or JSON objects with a `kind`
//!  ZooKeeper snapshot, log ── zookeeper ──────┤
//!  live quorum ── quorum ── records ──────────┘
//! ```
//!
//! Files are streamed, with at most one batch, frame or znode in memory. A corrupt file is printed up to the
//! corruption, and then the command fails. Secrets print as `[redacted]`.

mod batches;
mod capture;
mod identity;
mod kind;
mod payload;
mod quorum;
mod records;
mod zookeeper;

use std::path::PathBuf;

use clap::Args;
use kind::FileKind;
use kraft_bridge_config::ClientConfig;

use super::Outcome;
use crate::admin::{LiveQuorum, QuorumUri, SCHEME};
use crate::output::{LineWriter, Output};

/// Placeholder for a secret.
const REDACTED: &str = "[redacted]";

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
            Some(uri) => self.dump_quorum(uri, &mut lines),
            None => self.dump_file(&mut lines),
        };
        // Flush the valid part before reporting an error.
        let flushed = lines.flush();
        if !lines.is_closed() {
            dumped?;
            flushed?;
        }
        Ok(Outcome::Done)
    }

    fn dump_quorum(&self, uri: &str, lines: &mut LineWriter) -> anyhow::Result<()> {
        let config = ClientConfig::load_or_default(self.command_config.as_deref())?;
        let cluster_id = self.cluster_id.as_deref();
        let uri: QuorumUri = uri.parse()?;
        let quorum = LiveQuorum::connect(&uri, &config, cluster_id)?;
        quorum::dump(quorum, &uri, self.follow, lines)
    }

    fn dump_file(&self, lines: &mut LineWriter) -> anyhow::Result<()> {
        let path = &self.path;
        match FileKind::detect(path)? {
            FileKind::Segment => batches::dump_segment(path, lines),
            FileKind::Snapshot => batches::dump_snapshot(path, lines),
            FileKind::QuorumState => identity::dump_quorum_state(path, lines),
            FileKind::MetaProperties => identity::dump_meta_properties(path, lines),
            FileKind::Capture => capture::dump(path, self.passphrase_file.as_deref(), lines),
            FileKind::ZookeeperSnapshot => zookeeper::dump_snapshot(path, lines),
            FileKind::ZookeeperLog => zookeeper::dump_log(path, lines),
        }
    }
}
