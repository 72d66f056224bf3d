//! The revert of a KRaft cluster to ZooKeeper mode.
//!
//! ```text
//! controllers' logs ─export─▶ MetadataExport ─choose─▶ CommittedMetadata ─┬─▶ ZooKeeper: `revert_metadata`
//!                                                                         └─▶ brokers: the `log-dir` crate
//! ```

mod last_election;
mod metadata;
mod output;

pub(crate) use metadata::{MetadataRevert, Mode, revert_metadata};
pub(crate) use output::{MetadataOutput, TreeSummary};
