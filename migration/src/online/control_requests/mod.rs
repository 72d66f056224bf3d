//! What brokers that are still in ZooKeeper mode are told, while a cluster is migrated online.
//!
//! ```text
//!  ClaimedImage ─ tell ─▶ LegacyBrokers ─ due ─▶ Errand: requests, in order ─▶ broker
//!                               ▲                                                 │
//!                               └──────────────── answered ◀──────────────────────┘
//! ```
//!
//! Such a broker does not read the metadata log. Whoever is the controller tells it which replicas it hosts (LeaderAndIsr),
//! which it does no more (StopReplica), and what to answer clients that ask for metadata (UpdateMetadata). A broker is told
//! everything once, and then what has changed between what it knows and what is so now, however much lies between: there
//! is no queue that could grow. Whenever it is not certain what a broker knows, it is told everything again.
//!
//! | to be told | requests, in order |
//! |---|---|
//! | who the controller is, before the log has the copy | UpdateMetadata without partitions |
//! | everything | StopReplica for what it may have still, UpdateMetadata with all partitions, with all ids of topics, LeaderAndIsr with all |
//! | a change | StopReplica, UpdateMetadata with what is deleted, with what is new or different, LeaderAndIsr |
//!
//! A request that does not apply to a broker is left out of a change. The order is not Kafka's in all, which leaves
//! behind topics without ids and partitions that are no more, and may delete a new replica in place of the old one.
//!
//! Source: KIP-866; Kafka 3.9's `MigrationPropagator`, `ZkMetadataCache` and `ReplicaManager`.

mod brokers;
mod contents;
mod former;
mod full;
mod incremental;
mod probe;
pub mod refusal;
#[cfg(test)]
mod tests;

use std::sync::Arc;

pub use brokers::{Errand, ErrandId, LegacyBrokers, Outcome};
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::{NodeId, OffsetAndEpoch};
pub use probe::{Trial, Unheeded, objection, trials};
pub use refusal::refusal;

/// The standing of a controller in ZooKeeper.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The node that leads the quorum.
    pub controller_id: NodeId,
    /// What it set `/controller_epoch` to. Brokers refuse who comes with a lower one.
    pub controller_epoch: i32,
}

/// What is so, and who may say so. Before the log has taken the copy, only the latter counts: as long as brokers know of a
/// controller in ZooKeeper mode, they change configs in ZooKeeper by themselves or have it change them (KAFKA-16539).
#[derive(Clone, Debug)]
pub struct ClaimedImage {
    /// What is committed.
    pub image: Arc<MetadataImage>,
    /// Where its records end.
    pub end: OffsetAndEpoch,
    /// Under which it is told.
    pub claim: Claim,
    /// What controllers before may have told brokers: what was committed when that node began to lead, but for topics that ZooKeeper
    /// did not have yet.
    pub inherited: Arc<MetadataImage>,
}
