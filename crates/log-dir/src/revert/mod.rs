//! Returns the log directories of a KRaft broker to ZooKeeper mode, and undoes that.
//!
//! | in a log directory | change |
//! |---|---|
//! | `meta.properties` | version 0, with `broker.id` and without `cluster.id` |
//! | replicas that the metadata does not assign to the broker, `-stray` and `-future` directories | set aside |
//! | `__cluster_metadata-0`, `bootstrap.checkpoint` and the journal of `prepare-broker` | set aside; a [`marker`] takes the place of the first |
//! | `remote-log-index-cache`, before 3.6 | set aside |
//! | `partition.metadata`, before 2.8 | set aside: these releases would not keep it up to date |
//! | segments of the coordinators' topics with records that the release does not use | converted; the originals and their indexes are set aside |
//! | `.kafka_cleanshutdown`, checkpoints, `-delete` directories, `.cleaned` and `.deleted` files | none |
//!
//! ```text
//!            apply ─▶             apply ─▶
//! Untouched ────────── InProgress ────────── Reverted
//!            ◀─ undo              ◀─ undo
//! ```
//!
//! `meta.properties` shows the [`Stage`] of a directory. While it is in progress, the file has a version that no
//! release accepts. Files change only while every directory is in progress. Kafka 3.7 and newer start without such a
//! directory, unless it holds the metadata log: that one is therefore the first to leave KRaft mode, and the last
//! to return.

mod apply;
mod changes;
mod identity;
mod journal;
pub mod marker;
mod metadata_log;
mod plan;
mod replicas;
mod space;
mod state;
#[cfg(test)]
mod tests;
mod undo;

use std::path::PathBuf;

use kraft_bridge_diagnostics::Acceptance;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_protocol::OffsetAndEpoch;

pub use self::plan::{DirectorySummary, RevertPlan};
pub use self::space::{Backups, size_text};
pub use self::state::{Stage, is_reverted, is_unfinished};
pub use self::undo::RevertUndo;
use super::BrokerNode;
use super::coordinator::Conversion;

/// The inputs of one broker's revert.
pub struct BrokerRevert<'a> {
    /// The broker to revert.
    pub node: BrokerNode,
    /// Its `log.dirs`.
    pub log_dirs: &'a [PathBuf],
    /// Id of the cluster.
    pub cluster_id: &'a str,
    /// The exported metadata.
    pub image: &'a MetadataImage,
    /// The end of the exported log.
    pub end: OffsetAndEpoch,
    /// True if a controller was running during its export.
    pub is_export_live: bool,
    /// The release that the broker will run.
    pub release: ZkRelease,
    /// The conversion of the coordinators' records.
    pub conversion: Conversion,
    /// The operator's overrides of blockers.
    pub accepted: &'a [Acceptance],
    /// True if the plan will not be applied, so that the cluster may be running.
    pub is_dry_run: bool,
}
