//! Errors from replaying a record.

use kraft_bridge_protocol::{BrokerEpoch, NodeId, PartitionId, Uuid};

/// A record that refers to unknown metadata or conflicts with the image.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplayError {
    /// No topic has this id.
    #[error("record refers to unknown topic id {id}")]
    UnknownTopic {
        /// Topic id.
        id: Uuid,
    },
    /// No topic has this name.
    #[error("record refers to unknown topic {name:?}")]
    UnknownTopicName {
        /// Topic name.
        name: String,
    },
    /// The topic has no such partition.
    #[error("record changes unknown partition {partition} of topic {id}")]
    UnknownPartition {
        /// Topic id.
        id: Uuid,
        /// Partition.
        partition: PartitionId,
    },
    /// A topic with this name or id already exists.
    #[error("cannot create topic {name:?} with id {id}: the name or id already exists")]
    TopicExists {
        /// Topic name.
        name: String,
        /// Topic id.
        id: Uuid,
    },
    /// The number of log directories does not match the number of replicas.
    #[error("partition {partition} of topic {id} has {replicas} replicas and {directories} log directories")]
    Directories {
        /// Topic id.
        id: Uuid,
        /// Partition.
        partition: PartitionId,
        /// Number of replicas.
        replicas: usize,
        /// Number of log directories.
        directories: usize,
    },
    /// The broker is not registered with this epoch.
    #[error("record refers to broker {broker}, which is not registered with epoch {epoch}")]
    UnknownBroker {
        /// Broker.
        broker: NodeId,
        /// Epoch.
        epoch: BrokerEpoch,
    },
    /// The controller is not registered.
    #[error("record unregisters controller {controller}, which is not registered")]
    UnknownController {
        /// Controller.
        controller: NodeId,
    },
    /// No ACL has this id.
    #[error("record removes unknown ACL {id}")]
    UnknownAcl {
        /// ACL id.
        id: Uuid,
    },
    /// A quota for an entity type that no Kafka release supports.
    #[error("unsupported quota entity type: {entity}")]
    QuotaEntity {
        /// The entity types in the record.
        entity: String,
    },
    /// A transaction began inside another one.
    #[error("metadata transaction begins while another is open")]
    NestedTransaction,
    /// A transaction ended or was aborted while none was open.
    #[error("metadata transaction ends without having begun")]
    NoTransaction,
}
