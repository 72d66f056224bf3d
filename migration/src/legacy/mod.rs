//! The legacy model: a ZooKeeper-mode cluster as its znodes describe it, decoded and checked.
//!
//! Same noun, same file: whoever looks for ACLs finds their payloads, with decoding and encoding, in `acls.rs`.

pub(crate) mod acls;
mod brokers;
mod cluster;
pub(crate) mod configs;
mod consumers;
mod decoder;
mod entity_znodes;
mod foreign;
mod json;
mod notes;
pub(crate) mod producer_ids;
pub(crate) mod quotas;
pub(crate) mod scram;
pub(crate) mod tokens;
pub(crate) mod topics;

pub mod password_encoder;
pub(crate) mod paths;
#[cfg(test)]
mod tests;

pub use acls::{Acl, AclOperation, AclPermission, Acls, PatternType, ResourcePattern, ResourceType};
pub use brokers::{Broker, Endpoint};
pub use cluster::{ControllerZnode, LegacyCluster, MigrationZnode, PendingReassignment};
pub use configs::ConfigMap;
pub use consumers::ConsumerOffset;
pub use decoder::Decoder;
pub(crate) use decoder::is_foreign;
pub(crate) use entity_znodes::IGNORED_QUOTA;
pub use producer_ids::ProducerIdBlock;
pub use quotas::{QuotaEntity, QuotaName};
pub use scram::{ScramCredential, ScramMechanism};
pub use tokens::DelegationToken;
pub use topics::{Partition, PartitionState, Reassigned, Topic};
