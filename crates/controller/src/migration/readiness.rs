//! Preconditions for starting a migration from ZooKeeper.
//!
//! Source: KIP-866, KIP-919 (controllers report their readiness).

use std::collections::BTreeSet;

use kraft_bridge_metadata::image::{MetadataImage, ROLLBACK_FEATURE, supported_levels};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;

/// An unmet precondition of the migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum ReadinessError {
    /// A voter that has not registered.
    #[error("controller {0} has not registered; start it with zookeeper.metadata.migration.enable=true")]
    ControllerMissing(NodeId),
    /// A voter that could not continue the migration if it became the leader.
    #[error(
        "controller {0} is not ready to migrate; set zookeeper.metadata.migration.enable=true in its \
         configuration file and restart it"
    )]
    ControllerNotReady(NodeId),
    /// A voter that would copy the metadata again, on top of the existing copy, if it became the leader.
    #[error(
        "controller {0} is an Apache Kafka controller or an older kraft-bridge build, and migrates \
         differently; stop it and run `kraft-bridge serve` with its configuration file until the migration \
         is finalized"
    )]
    ControllerIncompatible(NodeId),
    /// A voter with the same id as a broker. Each would mistake the other for itself.
    #[error(
        "controller {0} has the same id as a broker; before restarting any broker, stop the controller, \
         give it an unused node.id, and reformat the directories of all controllers"
    )]
    NodeIdConflict(NodeId),
    /// No live broker is registered in ZooKeeper.
    #[error(
        "no broker is registered in ZooKeeper; start the brokers, and check zookeeper.connect and its chroot"
    )]
    NoBrokers,
    /// A live broker that does not have migration enabled.
    #[error(
        "broker {broker} is registered in ZooKeeper but not with the controllers; restart it with \
         zookeeper.metadata.migration.enable=true, controller.quorum.voters and controller.listener.names; \
         its inter.broker.protocol.version must be {level} to match the metadata log"
    )]
    BrokerNotMigrating {
        /// Id of the broker.
        broker: NodeId,
        /// The only metadata version that the broker can register with (KAFKA-14448).
        level: MetadataVersion,
    },
    /// A broker that is registered but fenced.
    #[error(
        "broker {0} is registered with the controllers but fenced; start it in ZooKeeper mode if it is \
         down, or wait until it has caught up with the metadata log; if it stays fenced, see the controller \
         log for the reason"
    )]
    BrokerFenced(NodeId),
    /// A broker that has replicas but is not running.
    #[error(
        "broker {0} has replicas but is not registered; start it or reassign its replicas; if it was \
         removed permanently, start the controllers with --decommissioned"
    )]
    BrokerMissing(NodeId),
}

impl ReadinessError {
    /// Returns true if the cause is a broker, which is expected for a while, and not the quorum.
    pub fn is_broker_related(self) -> bool {
        match self {
            ReadinessError::ControllerMissing(_)
            | ReadinessError::ControllerNotReady(_)
            | ReadinessError::ControllerIncompatible(_)
            | ReadinessError::NodeIdConflict(_) => false,
            ReadinessError::NoBrokers
            | ReadinessError::BrokerNotMigrating { .. }
            | ReadinessError::BrokerFenced(_)
            | ReadinessError::BrokerMissing(_) => true,
        }
    }
}

/// Checks whether the migration can start.
///
/// `zookeeper_brokers` are the brokers under `/brokers/ids`. `assigned_brokers` are those with replicas,
/// excluding decommissioned ones. Below 3.7-IV0 controllers do not register, so the registrations of `voters`
/// are not checked.
///
/// # Errors
///
/// All unmet preconditions; never empty.
pub fn check_readiness(
    image: &MetadataImage,
    zookeeper_brokers: &BTreeSet<NodeId>,
    assigned_brokers: &BTreeSet<NodeId>,
    voters: &[NodeId],
) -> Result<(), Vec<ReadinessError>> {
    let is_broker = |id: &NodeId| zookeeper_brokers.contains(id) || assigned_brokers.contains(id);
    let conflicts = voters.iter().copied().filter(is_broker);
    let mut errors: Vec<ReadinessError> = conflicts.map(ReadinessError::NodeIdConflict).collect();
    if image.features.metadata_version() >= Some(MetadataVersion::CONTROLLER_REGISTRATIONS) {
        errors.extend(voters.iter().filter_map(|id| check_controller(image, *id)));
    }
    if zookeeper_brokers.is_empty() {
        errors.push(ReadinessError::NoBrokers);
    }
    for id in zookeeper_brokers.union(assigned_brokers) {
        let is_known = zookeeper_brokers.contains(id);
        errors.extend(check_broker(image, *id, is_known));
    }
    if errors.is_empty() { Ok(()) } else { Err(errors) }
}

fn check_controller(image: &MetadataImage, id: NodeId) -> Option<ReadinessError> {
    match image.controllers.get(&id) {
        None => Some(ReadinessError::ControllerMissing(id)),
        Some(controller) if !controller.zk_migration_ready => Some(ReadinessError::ControllerNotReady(id)),
        Some(controller) if !supported_levels(&controller.features, ROLLBACK_FEATURE).contains(&1) => {
            Some(ReadinessError::ControllerIncompatible(id))
        }
        Some(_) => None,
    }
}

fn check_broker(image: &MetadataImage, id: NodeId, is_in_zookeeper: bool) -> Option<ReadinessError> {
    let broker = image.brokers.get(&id);
    match broker.filter(|broker| broker.is_migrating_zk_broker) {
        None if is_in_zookeeper => Some(ReadinessError::BrokerNotMigrating {
            broker: id,
            level: image.metadata_version(),
        }),
        None => Some(ReadinessError::BrokerMissing(id)),
        Some(broker) if broker.fenced => Some(ReadinessError::BrokerFenced(id)),
        Some(_) => None,
    }
}
