//! What a migration from ZooKeeper waits for before it can begin.
//!
//! Source: KIP-866; KIP-919 (controllers tell whether they are ready).

use std::collections::BTreeSet;

use kraft_bridge_metadata::image::{BACK_TO_ZOOKEEPER, MetadataImage, supported_levels};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;

/// Something that a migration waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Waiting {
    /// A voter that has not registered.
    #[error("controller {0} has not registered: start it, with zookeeper.metadata.migration.enable=true")]
    ControllerMissing(NodeId),
    /// A voter that could not go on with the migration if it led.
    #[error(
        "controller {0} is not ready to migrate: set zookeeper.metadata.migration.enable=true in its configuration, and \
         restart it"
    )]
    ControllerNotReady(NodeId),
    /// A voter that would make another migration if it led: it would copy the cluster once more, on top of what the log holds.
    #[error(
        "controller {0} is one of Kafka's, which migrates in another way, or of an older build: stop it, and run `kraft-bridge serve` \
         with its file until the migration is ended"
    )]
    ControllerOfKafka(NodeId),
    /// A voter with the id of a broker: each takes the other for itself.
    #[error(
        "controller {0} has the id of a broker: stop it, give it a node.id that no broker has, and format its directory and those of all \
         other controllers anew, before any broker is restarted"
    )]
    ControllerHasIdOfBroker(NodeId),
    /// ZooKeeper knows of no broker that runs.
    #[error(
        "no broker is registered in ZooKeeper: start the brokers, and check zookeeper.connect and its chroot"
    )]
    NoBrokers,
    /// A broker that runs, and knows nothing of the migration.
    #[error(
        "broker {broker} is registered in ZooKeeper and not at the controllers: restart it with \
         zookeeper.metadata.migration.enable=true, controller.quorum.voters and controller.listener.names; its \
         inter.broker.protocol.version must be {level}, which is the log's"
    )]
    BrokerNotMigrating {
        /// The broker.
        broker: NodeId,
        /// The only one that it may register with (KAFKA-14448).
        level: MetadataVersion,
    },
    /// A broker that has registered, and is not in service.
    #[error(
        "broker {0} is registered at the controllers, and fenced: start it in ZooKeeper mode if it is down, else wait until it has \
         caught up with the metadata log; if that takes long, the log tells why it is not taken in"
    )]
    BrokerFenced(NodeId),
    /// A broker that has replicas, and does not run.
    #[error(
        "broker {0} has replicas and is registered nowhere: start it, or move its replicas to others; if it is gone for \
         good, start the controllers with --decommissioned"
    )]
    ReplicasOfAbsent(NodeId),
}

impl Waiting {
    /// Whether it is for brokers, who take their time: nothing is wrong with the quorum.
    pub fn is_for_brokers(self) -> bool {
        match self {
            Waiting::ControllerMissing(_)
            | Waiting::ControllerNotReady(_)
            | Waiting::ControllerOfKafka(_)
            | Waiting::ControllerHasIdOfBroker(_) => false,
            Waiting::NoBrokers
            | Waiting::BrokerNotMigrating { .. }
            | Waiting::BrokerFenced(_)
            | Waiting::ReplicasOfAbsent(_) => true,
        }
    }
}

/// Whether a migration can begin, or all that it waits for.
///
/// `zookeeper_brokers` are those under `/brokers/ids`; `assigned_brokers` those that have replicas, without the ones that
/// the operator names as decommissioned. Below 3.7-IV0 controllers do not register, and nothing is said of `voters`.
///
/// # Errors
///
/// What is waited for, never empty.
pub fn readiness(
    image: &MetadataImage,
    zookeeper_brokers: &BTreeSet<NodeId>,
    assigned_brokers: &BTreeSet<NodeId>,
    voters: &[NodeId],
) -> Result<(), Vec<Waiting>> {
    let is_broker = |id: &NodeId| zookeeper_brokers.contains(id) || assigned_brokers.contains(id);
    let shared = voters.iter().copied().filter(is_broker);
    let mut waiting: Vec<Waiting> = shared.map(Waiting::ControllerHasIdOfBroker).collect();
    if image.features.metadata_version() >= Some(MetadataVersion::CONTROLLER_REGISTRATIONS) {
        waiting.extend(voters.iter().filter_map(|id| controller(image, *id)));
    }
    if zookeeper_brokers.is_empty() {
        waiting.push(Waiting::NoBrokers);
    }
    for id in zookeeper_brokers.union(assigned_brokers) {
        let is_known = zookeeper_brokers.contains(id);
        waiting.extend(broker(image, *id, is_known));
    }
    if waiting.is_empty() { Ok(()) } else { Err(waiting) }
}

fn controller(image: &MetadataImage, id: NodeId) -> Option<Waiting> {
    match image.controllers.get(&id) {
        None => Some(Waiting::ControllerMissing(id)),
        Some(controller) if !controller.zk_migration_ready => Some(Waiting::ControllerNotReady(id)),
        Some(controller) if !supported_levels(&controller.features, BACK_TO_ZOOKEEPER).contains(&1) => {
            Some(Waiting::ControllerOfKafka(id))
        }
        Some(_) => None,
    }
}

fn broker(image: &MetadataImage, id: NodeId, is_in_zookeeper: bool) -> Option<Waiting> {
    let broker = image.brokers.get(&id);
    match broker.filter(|broker| broker.is_migrating_zk_broker) {
        None if is_in_zookeeper => Some(Waiting::BrokerNotMigrating {
            broker: id,
            level: image
                .features
                .metadata_version()
                .unwrap_or(MetadataVersion::UNTOLD),
        }),
        None => Some(Waiting::ReplicasOfAbsent(id)),
        Some(broker) if broker.fenced => Some(Waiting::BrokerFenced(id)),
        Some(_) => None,
    }
}
