//! Replica counts, and the rule for rolling restarts that `apply`, `status` and the status page share.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_protocol::NodeId;
use serde::Serialize;

use super::{ClusterHealth, Parallel, PartitionHealth, Phase};

/// The replicas of one broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaCounts {
    /// Number of replicas that are in the ISR of a partition with a leader; 0 unless the broker is live.
    pub in_sync: usize,
    /// Number of replicas that are assigned to the broker.
    pub assigned: usize,
}

/// The effect of stopping a set of brokers together, as partition names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RestartRisk {
    /// Partitions that would fall below `min.insync.replicas` because another replica is out of sync. Waiting
    /// resolves this.
    pub lagging: Vec<String>,
    /// Partitions that fall below `min.insync.replicas` in every restart of these brokers, because they have too
    /// few replicas.
    pub unavoidable: Vec<String>,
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

    /// Returns true if a partition's reassignment has nothing left to copy. A ZooKeeper-mode controller leaves it in
    /// progress if an unclean election, and not the leader, has added the new replica to the ISR.
    pub fn is_reassignment_stuck(&self, partition: &PartitionHealth) -> bool {
        let mut live = partition
            .replicas
            .iter()
            .filter(|id| self.brokers.contains_key(id));
        partition.is_reassigning && partition.leader.is_some() && live.all(|id| partition.isr.contains(id))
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

    /// Returns the effect of stopping `brokers` together; `None` if the partitions were not read.
    pub fn restart_risk(&self, brokers: &BTreeSet<NodeId>) -> Option<RestartRisk> {
        self.restart_risks([brokers])?.pop()
    }

    /// Returns the [`ClusterHealth::restart_risk`] of each batch, in one pass. No broker may be in two batches.
    pub fn restart_risks<'a>(
        &self,
        batches: impl IntoIterator<Item = impl IntoIterator<Item = &'a NodeId>>,
    ) -> Option<Vec<RestartRisk>> {
        let (mut risks, mut indexes) = (Vec::new(), BTreeMap::new());
        for batch in batches {
            let live = batch.into_iter().filter(|id| self.brokers.contains_key(id));
            indexes.extend(live.map(|id| (*id, risks.len())));
            risks.push(RestartRisk::default());
        }
        for partition in self.partitions.as_ref()? {
            let live = self.live_isr(partition);
            let mut affected = Vec::from_iter(partition.isr.iter().filter_map(|id| indexes.get(id).copied()));
            affected.sort_unstable();
            let stops = affected.chunk_by(usize::eq);
            for stopped in stops.filter(|stopped| live - stopped.len() < partition.min_isr.max(1)) {
                let risk = &mut risks[stopped[0]];
                let list = if live < partition.replicas.len() {
                    &mut risk.lagging
                } else {
                    &mut risk.unavoidable
                };
                list.push(partition.name.clone());
            }
        }
        Some(risks)
    }

    /// Returns the [`ClusterHealth::restart_set`] of size one for a caller without a journal. The brokers in the
    /// earliest mode are pending, or those in the latest during a rollback. Any broker may have been the previous
    /// one, so all must have caught up.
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
        let modes = self.brokers.values().map(|broker| broker.mode);
        let mode = match phase {
            Phase::RollingBack | Phase::RolledBack => modes.max(),
            Phase::Zookeeper | Phase::Shadow | Phase::DualWrite | Phase::Finalized => modes.min(),
        };
        let pending = self
            .brokers
            .iter()
            .filter(|(_, broker)| Some(broker.mode) == mode);
        let pending: Vec<NodeId> = pending.map(|(id, _)| *id).collect();
        let mut next = self.restart_set(&pending, zookeeper_controller, Parallel::default());
        next.pop().ok_or(Unhealthy::NoBrokers)
    }

    fn is_in_sync(&self, partition: &PartitionHealth, replica: NodeId) -> bool {
        partition.leader.is_some() && partition.isr.contains(&replica) && self.brokers.contains_key(&replica)
    }
}
