//! The revert of a KRaft cluster to ZooKeeper mode.
//!
//! ```text
//! controllers' logs ─export─▶ MetadataExport ─choose─▶ CommittedMetadata ─┬─▶ ZooKeeper: `revert_metadata`
//!                                                                         └─▶ brokers: the `log-dir` crate
//! ```

pub(crate) mod broker;
mod committed;
mod export;
mod last_election;
mod metadata;
mod output;
mod receipt;

pub(crate) use committed::CommittedMetadata;
pub(crate) use export::{MetadataExport, export_file};
pub(crate) use metadata::{MetadataRevert, Mode, revert_metadata};
pub(crate) use output::{MetadataOutput, TreeSummary};
pub(crate) use receipt::receipt_file;
