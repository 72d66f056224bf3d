//! The part of a [`ClusterHealth`] that the status page shows. Its size does not depend on the number of
//! partitions.

use kraft_bridge_health::{BrokerMode, ClusterHealth, LiveBroker, PartitionHealth, Phase, ReplicaCounts};
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{counted, short_list};
use serde::Serialize;

use crate::metrics::PartitionCounts;

/// The brokers, the state of their partitions, and the next restart.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct HealthSummary {
    /// The brokers that are live or have replicas, ordered by id.
    pub(super) brokers: Vec<BrokerRow>,
    #[serde(flatten)]
    pub(super) partitions: PartitionCounts,
    /// Number of partitions without a live leader.
    pub(super) offline: usize,
    pub(super) restart: RestartAdvice,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct BrokerRow {
    pub(super) id: NodeId,
    /// `None` if the broker is down.
    pub(super) live: Option<LiveBroker>,
    /// `None` if this controller has seen no registration of the broker.
    pub(super) location: Option<Location>,
    replicas: ReplicaCounts,
}

/// The host and the rack in a broker's last registration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Location {
    pub(super) host: String,
    pub(super) rack: Option<String>,
}

impl Location {
    /// Reads a registration in the metadata log, which remains while the broker is down.
    pub(super) fn from_image(image: &MetadataImage, id: NodeId) -> Option<Location> {
        let broker = image.brokers.get(&id)?;
        Some(Location {
            host: broker.end_points.first()?.host.clone(),
            rack: broker.rack.clone(),
        })
    }

    /// Reads a registration in ZooKeeper, which ends with the broker's session.
    pub(super) fn from_zookeeper(cluster: &LegacyCluster, id: NodeId) -> Option<Location> {
        let broker = cluster.brokers.get(&id)?;
        Some(Location {
            host: broker.endpoints.values().next()?.host.clone(),
            rack: broker.rack.clone(),
        })
    }
}

/// Whether a broker should be restarted now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case", tag = "advice")]
pub(super) enum RestartAdvice {
    /// The broker is next, and every partition stays writable.
    Safe { broker: NodeId },
    /// The broker is next, but some partitions have too few replicas to stay writable.
    Disruptive { broker: NodeId, partitions: String },
    /// All brokers are in sync, and have the mode that this phase leads to.
    Complete,
    /// No broker is known to be safe to restart.
    Wait { reason: String },
}

impl HealthSummary {
    /// Summarizes the health in a few passes over the partitions; `None` if they were not read.
    pub(super) fn new(
        health: &ClusterHealth,
        phase: Phase,
        zookeeper_controller: Option<NodeId>,
    ) -> Option<HealthSummary> {
        let partitions = health.partitions.as_ref()?;
        let row = |(id, replicas)| BrokerRow {
            id,
            live: health.brokers.get(&id).cloned(),
            location: None,
            replicas,
        };
        let is_under_min_isr = |partition: &&PartitionHealth| {
            let required = partition.min_isr.min(partition.replicas.len());
            partition.leader.is_none() || health.live_isr(partition) < required
        };
        let is_offline = |partition: &&PartitionHealth| {
            partition
                .leader
                .is_none_or(|id| !health.brokers.contains_key(&id))
        };
        Some(HealthSummary {
            brokers: health.replica_counts()?.into_iter().map(row).collect(),
            partitions: PartitionCounts {
                under_replicated: health.under_replicated()?,
                under_min_isr: partitions.iter().filter(is_under_min_isr).count(),
            },
            offline: partitions.iter().filter(is_offline).count(),
            restart: match health.next_to_restart(phase, zookeeper_controller) {
                Ok(broker) => advice(health, phase, broker)?,
                Err(reason) => RestartAdvice::Wait {
                    reason: reason.to_string(),
                },
            },
        })
    }

    /// Adds the locations that are still unknown.
    pub(super) fn with_locations(mut self, locate: impl Fn(NodeId) -> Option<Location>) -> HealthSummary {
        for row in self.brokers.iter_mut().filter(|row| row.location.is_none()) {
            row.location = locate(row.id);
        }
        self
    }

    /// Returns the location of a broker, if it is known.
    pub(super) fn location(&self, id: NodeId) -> Option<Location> {
        self.brokers.iter().find(|row| row.id == id)?.location.clone()
    }
}

/// Returns the advice for the next broker of a cluster that is in sync.
fn advice(health: &ClusterHealth, phase: Phase, broker: NodeId) -> Option<RestartAdvice> {
    let target = match phase {
        Phase::Shadow => BrokerMode::Migration,
        _ => BrokerMode::Kraft,
    };
    if health.brokers.values().all(|broker| broker.mode == target) {
        return Some(RestartAdvice::Complete);
    }
    let affected = health.restart_risk(&[broker].into())?.unavoidable;
    if affected.is_empty() {
        return Some(RestartAdvice::Safe { broker });
    }
    let count = counted(affected.len(), "partition", "partitions");
    let partitions = format!("{count} ({})", short_list(&affected));
    Some(RestartAdvice::Disruptive { broker, partitions })
}
