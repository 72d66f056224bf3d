//! The health of brokers and partitions in either mode, and which broker is safe to restart next. Used by
//! `apply`, `status` and the status page.

mod batches;
mod restart;
mod sources;
#[cfg(test)]
mod tests;
mod transactions;
pub mod version;

use std::collections::BTreeMap;

pub use batches::Parallel;
use derive_more::Display;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::MigrationPhase;
pub use restart::{ReplicaCounts, RestartRisk, Unhealthy};
use serde::{Deserialize, Serialize};
pub use sources::{BrokerDefaults, StaticConfig};
pub use transactions::{BrokerLogs, ReplicaLog, TRANSACTIONS_TOPIC, Transaction};

/// The phase of a migration. All output uses these names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Display)]
#[serde(rename_all = "kebab-case")]
#[display(rename_all = "kebab-case")]
pub enum Phase {
    /// ZooKeeper is the source of truth, and no controller has a copy.
    Zookeeper,
    /// Online: ZooKeeper is the source of truth, and the controllers keep a copy.
    Shadow,
    /// Online: the metadata log is the source of truth, and every change is also written to ZooKeeper.
    DualWrite,
    /// Online: the controllers are returning ZooKeeper controller leadership to the brokers.
    RollingBack,
    /// Online: ZooKeeper is the source of truth again.
    RolledBack,
    /// The metadata log is the only source of truth: after `finalize`, or after an offline migration.
    Finalized,
}

/// The source of a broker's metadata, in the order of a migration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display)]
#[serde(rename_all = "kebab-case")]
#[display(rename_all = "kebab-case")]
pub enum BrokerMode {
    /// ZooKeeper only.
    #[default]
    Zookeeper,
    /// ZooKeeper, and it is also registered with the controllers (KIP-866).
    Migration,
    /// The metadata log.
    Kraft,
}

/// The brokers and partitions of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterHealth {
    /// The live brokers: those in `/brokers/ids` before the takeover, and afterwards those that are unfenced
    /// and not in controlled shutdown.
    pub brokers: BTreeMap<NodeId, LiveBroker>,
    /// All partitions, except those of topics that are being deleted; `None` if they were not read.
    #[serde(skip)]
    pub partitions: Option<Vec<PartitionHealth>>,
}

/// A live broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LiveBroker {
    /// Host of an advertised listener.
    pub host: String,
    /// The `broker.rack` that it has registered, if any.
    #[serde(skip)]
    pub rack: Option<String>,
    /// Its mode.
    pub mode: BrokerMode,
    /// The release line that it runs, such as `3.9`, if that can be detected.
    pub version: Option<String>,
}

/// The replication state of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartitionHealth {
    /// `topic-partition`
    pub name: String,
    /// The assigned replicas.
    pub replicas: Vec<NodeId>,
    /// The in-sync replicas. They can include brokers that are not live.
    pub isr: Vec<NodeId>,
    /// The leader; `None` if the partition is offline.
    pub leader: Option<NodeId>,
    /// The effective `min.insync.replicas`.
    pub min_isr: usize,
    /// The effective `unclean.leader.election.enable`.
    pub allows_unclean_election: bool,
    /// True while a reassignment adds or removes replicas.
    pub is_reassigning: bool,
    /// The lowest replication throttle of its brokers in bytes per second, if its topic has throttled replicas.
    pub throttle: Option<u64>,
}

impl Phase {
    /// All phases.
    pub const ALL: [Phase; 6] = [
        Phase::Zookeeper,
        Phase::Shadow,
        Phase::DualWrite,
        Phase::RollingBack,
        Phase::RolledBack,
        Phase::Finalized,
    ];

    /// Returns the phase of an online migration; `None` if the log records no migration.
    pub fn from_migration(phase: MigrationPhase) -> Option<Phase> {
        match phase {
            MigrationPhase::None => None,
            MigrationPhase::PreMigration => Some(Phase::Shadow),
            MigrationPhase::Migration => Some(Phase::DualWrite),
            MigrationPhase::PostMigration => Some(Phase::Finalized),
            MigrationPhase::RollingBack => Some(Phase::RollingBack),
            MigrationPhase::RolledBack => Some(Phase::RolledBack),
        }
    }
}

impl PartitionHealth {
    /// Returns true if more than one of `brokers` has a replica.
    pub fn is_shared_by(&self, brokers: &[NodeId]) -> bool {
        self.replicas.iter().filter(|id| brokers.contains(id)).count() > 1
    }
}

impl ClusterHealth {
    /// Returns the number of a partition's in-sync replicas that are live.
    pub fn live_isr(&self, partition: &PartitionHealth) -> usize {
        partition
            .isr
            .iter()
            .filter(|id| self.brokers.contains_key(id))
            .count()
    }
}
