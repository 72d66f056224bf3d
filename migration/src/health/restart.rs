//! Replica counts, and the gate of a rolling restart.

use std::collections::BTreeMap;

use kraft_bridge_protocol::NodeId;
use serde::Serialize;

use super::{BrokerMode, ClusterHealth, PartitionHealth, Phase};

/// The replicas of one broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaCounts {
    /// Number of replicas that are in the ISR of a partition with a leader; 0 unless the broker is live.
    pub in_sync: usize,
    /// Number of replicas that are assigned to the broker.
    pub assigned: usize,
}

/// The reason why a broker is not known to be live and in sync, so that no other broker may be restarted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unhealthy {
    /// The partitions were not read.
    #[error("the partitions were not read")]
    NotRead,
    /// No broker is live.
    #[error("no broker is live")]
    NoBrokers,
    /// The broker is not live.
    #[error("broker {0} is down")]
    Down(NodeId),
    /// The broker has replicas that are out of sync.
    #[error("broker {} has {} of {} replicas in sync", .0, .1.in_sync, .1.assigned)]
    Lagging(NodeId, ReplicaCounts),
}

impl ClusterHealth {
    /// Returns the counts of every broker that is live or has replicas; `None` if the partitions were not read.
    pub fn replica_counts(&self) -> Option<BTreeMap<NodeId, ReplicaCounts>> {
        let live = self.brokers.keys();
        let mut counts: BTreeMap<_, _> = live.map(|id| (*id, ReplicaCounts::default())).collect();
        for partition in self.partitions.as_ref()? {
            for replica in &partition.replicas {
                let count = counts.entry(*replica).or_default();
                count.assigned += 1;
                count.in_sync += usize::from(self.is_in_sync(partition, *replica));
            }
        }
        Some(counts)
    }

    /// Returns the number of partitions that are offline or have a replica that is down or out of sync; `None`
    /// if the partitions were not read.
    pub fn under_replicated(&self) -> Option<usize> {
        let is_complete = |partition: &PartitionHealth| {
            let mut replicas = partition.replicas.iter();
            replicas.all(|replica| self.is_in_sync(partition, *replica))
        };
        let partitions = self.partitions.as_ref()?.iter();
        Some(partitions.filter(|partition| !is_complete(partition)).count())
    }

    /// Checks that the brokers for which `is_selected` holds are live, and that all of their replicas are in sync.
    ///
    /// # Errors
    ///
    /// The first broker that is down, or else the first that lags.
    pub fn check_in_sync(&self, is_selected: impl Fn(NodeId) -> bool) -> Result<(), Unhealthy> {
        let mut counts = self.replica_counts().ok_or(Unhealthy::NotRead)?;
        if self.brokers.is_empty() {
            return Err(Unhealthy::NoBrokers);
        }
        counts.retain(|id, _| is_selected(*id));
        if let Some(id) = counts.keys().find(|id| !self.brokers.contains_key(id)) {
            return Err(Unhealthy::Down(*id));
        }
        let lagging = counts
            .into_iter()
            .find(|(_, count)| count.in_sync < count.assigned);
        lagging.map_or(Ok(()), |(id, count)| Err(Unhealthy::Lagging(id, count)))
    }

    /// Returns the broker to restart next: one in the earliest mode, or in the latest during a rollback. Among
    /// these the ZooKeeper-mode controller is last, so that it moves only once.
    ///
    /// [`ClusterHealth::restart_risk`] lists the partitions that even this restart affects.
    ///
    /// # Errors
    ///
    /// [`Unhealthy`] while any broker is down or lags.
    pub fn next_to_restart(
        &self,
        phase: Phase,
        zookeeper_controller: Option<NodeId>,
    ) -> Result<NodeId, Unhealthy> {
        self.check_in_sync(|_| true)?;
        let direction = match phase {
            Phase::RollingBack | Phase::RolledBack => -1,
            Phase::Zookeeper | Phase::Shadow | Phase::DualWrite | Phase::Finalized => 1,
        };
        let rank = |mode: BrokerMode| direction * mode as i8;
        let brokers = self.brokers.iter();
        let next = brokers.min_by_key(|(id, broker)| (rank(broker.mode), Some(**id) == zookeeper_controller));
        next.map(|(id, _)| *id).ok_or(Unhealthy::NoBrokers)
    }

    fn is_in_sync(&self, partition: &PartitionHealth, replica: NodeId) -> bool {
        partition.leader.is_some() && partition.isr.contains(&replica) && self.brokers.contains_key(&replica)
    }
}
