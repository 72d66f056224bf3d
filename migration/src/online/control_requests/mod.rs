//! Control requests for brokers that are still in ZooKeeper mode during an online migration.
//!
//! ```text
//!  ClaimedImage ─ publish ─▶ LegacyBrokers ─ poll ─▶ ControlRequestBatch ─▶ broker
//!                                  ▲                                          │
//!                                  └────────────── handle_outcome ◀───────────┘
//! ```
//!
//! These brokers do not read the metadata log. The active controller sends them the replicas they host
//! (LeaderAndIsr), the replicas to delete (StopReplica), and the metadata they serve to clients
//! (UpdateMetadata). A broker first gets a full update. After that it gets the difference between its last
//! acknowledged image and the current one, so there is no queue that could grow. Whenever a broker's state is
//! uncertain, it gets another full update.
//!
//! | update | requests, in order |
//! |---|---|
//! | controller id only, before the copy | UpdateMetadata without partitions |
//! | full | StopReplica (former replicas), UpdateMetadata (all partitions, then all topic ids), full LeaderAndIsr |
//! | incremental | StopReplica, UpdateMetadata (deletions, then new and changed partitions), LeaderAndIsr |
//!
//! An incremental update omits requests that do not apply to the broker. The order differs in part from
//! Kafka's, which leaves topics without ids and deleted partitions behind, and can delete a new replica
//! instead of the old one.
//!
//! Source: KIP-866; Kafka 3.9's `MigrationPropagator`, `ZkMetadataCache` and `ReplicaManager`.

mod brokers;
mod contents;
mod former;
mod full;
mod incremental;
mod probe;
mod response;
#[cfg(test)]
mod tests;

use std::sync::Arc;

pub use brokers::{BatchOutcome, ControlRequestBatch, LegacyBrokers, RequestBatchId};
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::{NodeId, OffsetAndEpoch};
pub use probe::{BrokerProbe, ProbeError, broker_probes, probe_error_code};
pub use response::first_error;

/// A controller's claim of ZooKeeper controller leadership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    /// Id of the active controller.
    pub controller_id: NodeId,
    /// The value written to `/controller_epoch`. Brokers reject requests with a lower epoch.
    pub controller_epoch: i32,
}

/// A committed image and the leadership claim under which it is sent. Before the copy only the claim matters:
/// while brokers know a ZooKeeper-mode controller, they change configs in ZooKeeper directly or through that
/// controller (KAFKA-16539).
#[derive(Clone, Debug)]
pub struct ClaimedImage {
    /// The committed metadata.
    pub image: Arc<MetadataImage>,
    /// End offset and epoch of the image.
    pub end: OffsetAndEpoch,
    /// The claim under which requests are sent.
    pub claim: Claim,
    /// Metadata that previous controllers may have sent to brokers: the committed image when this node became
    /// leader, without the topics that were not in ZooKeeper yet.
    pub inherited: Arc<MetadataImage>,
}
