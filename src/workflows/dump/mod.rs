//! Prints a file with one line per record, znode or transaction.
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

use std::path::Path;

use kind::FileKind;
use kraft_bridge_terminal::LineWriter;
pub(crate) use quorum::dump_quorum;

/// Placeholder for a secret.
const REDACTED: &str = "[redacted]";

/// Prints a file of any supported type.
///
/// # Errors
///
/// Fails if the file is unreadable, corrupt or of another type.
pub(crate) fn dump_file(
    path: &Path,
    passphrase_file: Option<&Path>,
    lines: &mut LineWriter,
) -> anyhow::Result<()> {
    match FileKind::detect(path)? {
        FileKind::Segment => batches::dump_segment(path, lines),
        FileKind::Snapshot => batches::dump_snapshot(path, lines),
        FileKind::QuorumState => identity::dump_quorum_state(path, lines),
        FileKind::MetaProperties => identity::dump_meta_properties(path, lines),
        FileKind::Capture => capture::dump(path, passphrase_file, lines),
        FileKind::ZookeeperSnapshot => zookeeper::dump_snapshot(path, lines),
        FileKind::ZookeeperLog => zookeeper::dump_log(path, lines),
    }
}
