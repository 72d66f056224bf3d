//! The revert of a KRaft cluster to ZooKeeper mode.
//!
//! ```text
//! controllers' logs ─export─▶ MetadataExport ─choose─▶ CommittedMetadata ─┬─▶ ZooKeeper: `revert_metadata`
//!                                                                         └─▶ brokers: `broker_dir`
//! ```

mod committed;
mod export;

pub(crate) use committed::CommittedMetadata;
pub(crate) use export::{MetadataExport, export_file};

// Pushed next:
//
// pub(crate) struct MetadataRevert {
//     pub(crate) exports: PathBuf,
//     pub(crate) old_configs: Vec<PathBuf>,
//     pub(crate) zookeeper_jaas: Option<PathBuf>,
//     pub(crate) release: ZkRelease,
//     pub(crate) accepted: Vec<Acceptance>,
//     pub(crate) backup: PathBuf,
//     pub(crate) mode: Mode, // DryRun, Apply, Undo
// }
// pub(crate) struct MetadataOutput { pub(crate) findings: Vec<Finding>, pub(crate) summary: TreeSummary, .. }
// Both MetadataOutput (summary, findings, verdict) and TreeSummary (only what is written) are Serialize + Display.
// pub(crate) fn revert_metadata(&MetadataRevert) -> anyhow::Result<MetadataOutput>
