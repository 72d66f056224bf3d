//! The legacy model: a ZooKeeper-mode cluster, decoded from its znodes and validated.
//!
//! Each kind of metadata has one file with its types, decoder and encoder; for example, ACLs are in
//! `acls.rs`.

pub(crate) mod acls;
mod brokers;
mod cluster;
pub(crate) mod configs;
mod consumers;
mod decoder;
mod deletions;
pub(crate) mod direct_writes;
mod entity_znodes;
mod finding_sink;
mod foreign;
mod health;
pub(crate) mod json;
mod origin;
pub(crate) mod producer_ids;
pub(crate) mod quotas;
pub(crate) mod scram;
pub(crate) mod tokens;
mod tool_traces;
pub(crate) mod topics;

pub mod password_encoder;
pub(crate) mod paths;
#[cfg(test)]
mod tests;

pub use acls::{Acl, AclOperation, AclPermission, AclSet, Acls, PatternType, ResourcePattern, ResourceType};
pub use brokers::{Broker, Endpoint};
pub use cluster::{ControllerZnode, LegacyCluster, MigrationZnode, PendingReassignment};
pub use configs::ConfigMap;
pub use consumers::ConsumerOffset;
pub use decoder::Decoder;
pub(crate) use decoder::{is_foreign, put};
pub use deletions::DeleteTopicEnable;
pub use direct_writes::{DIRECT_WRITES, DirectWrites};
pub use origin::Origin;
pub use producer_ids::ProducerIdBlock;
pub use quotas::{QuotaEntity, QuotaName};
pub use scram::{ScramCredential, ScramMechanism};
pub use tokens::DelegationToken;
pub use topics::{Partition, PartitionState, Topic, collect_brokers};
