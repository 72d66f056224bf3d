//! Prepares a broker's log directories for KRaft mode, and undoes the preparation.
//!
//! ```text
//! LegacyCluster ─▶ ExpectedState ─┐
//!                                 ├─plan─▶ PreparePlan ─apply─▶ files, and an undo Journal
//! directories ─scan─▶ LogDir ─────┘                             │
//!                       └─────────────────undo◀─────────────────┘
//! ```
//!
//! | in a log directory | state in ZooKeeper mode | required in KRaft mode |
//! |---|---|---|
//! | `meta.properties` | version 0, `broker.id`; absent in Kafka 0.8.2 | version 1, `node.id`, `directory.id` |
//! | `<topic>-<n>/partition.metadata` | absent before inter-broker protocol 2.8 | the topic id; without it the replica is a stray (KAFKA-16814) |
//! | `.kafka_cleanshutdown` | empty, or broker epoch −1 | unchanged: with another epoch the broker loses its ELR membership (KIP-966) |
//! | `<topic>-<n>/leader-epoch-checkpoint` | with old message formats, epochs that differ between replicas | absent for those replicas |
//! | `<topic>-<n>.<id>-stray` | absent | absent: restored if the broker was started unprepared |
//! | records of consumer, share and streams groups | left by a revert of version 0.3.0 | absent: [`coordinator::Leftovers`] removes them |
//! | `__cluster_metadata-0` | absent | absent: an existing one is left over from an earlier attempt |
//!
//! Only `scan` and `apply` access files; `plan` and `undo` work on the scan results. Each step is atomic, and
//! the journal is on disk before the first one, so after a crash a second `--apply` completes the work and
//! `--undo` reverts it. Kafka treats every *directory* in a log directory as a partition and fails to start
//! if it cannot parse the name, so all backups are plain files.
//!
//! [`revert`] returns the directories of a broker that has run in KRaft mode to ZooKeeper mode.
//!
//! Source: KIP-631, KIP-516, KIP-858, KIP-966.

mod apply;
mod commits;
pub mod coordinator;
mod error;
mod expected;
mod group_log;
mod groups;
mod journal;
pub mod listing;
pub mod log_ends;
mod offsets;
mod offsets_file;
mod old_batches;
pub mod old_formats;
pub mod ownership;
mod plan;
mod producers;
mod readers;
mod recording;
mod records;
pub mod recovery;
mod replica_name;
pub mod revert;
mod samples;
mod scan;
mod segments;
mod step;
#[cfg(test)]
mod test_disk;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod transactions;
mod undo;
mod voter;

pub use apply::{Access, Disk, FileOps, Fill, apply};
pub use error::BrokerDirError;
pub use expected::{ExpectedReplica, ExpectedState, ExpectedTopic, ReplicaSync};
pub use groups::groups_with_offset_records;
pub use journal::{FILE_NAME as JOURNAL, Journal, JournalError, aside_name};
use kraft_bridge_protocol::NodeId;
pub use offsets::epoch_end_offset;
pub use offsets_file::{
    BrokerOffsets, GroupOffsets, OFFSETS_SUFFIX, OFFSETS_VERSION, ReplicaOffsets, offsets_file,
};
pub use plan::{DirectoryPlan, PreparePlan, ran_in_kraft_mode};
pub use recording::require_zookeeper_mode;
pub use records::RecordError;
pub use replica_name::{ReplicaKind, ReplicaName};
pub use samples::SegmentSamples;
pub use scan::{
    HIGH_WATERMARKS, JournalState, LogDir, MetadataPartition, ReplicaDir, ScanError, lock, log_dir_paths,
    log_dirs, probe_locks, scan_all,
};
pub use segments::Segments;
pub use step::{FileChange, FileContent, FileStep};
pub use transactions::read_logs;
pub use undo::{UndoDirectory, UndoError, UndoPlan, UndoStep};
pub use voter::{ListedVoters, ReadVotersError, VoterMismatchError, voter_directory_id};

/// The topic that stores committed offsets.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The broker that owns the log directories.
#[derive(Clone, Copy, Debug)]
pub struct BrokerNode {
    /// `node.id`, formerly `broker.id`.
    pub id: NodeId,
    /// True for a combined node, whose `__cluster_metadata-0` may have been written by `migrate`.
    pub is_controller: bool,
}
