//! The brokers that can restart together. Racks only group the candidates: the replica assignment decides.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::str::FromStr;

use kraft_bridge_protocol::NodeId;

use super::{ClusterHealth, PartitionHealth};

/// The brokers that a rolling restart may stop together. The default is one broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
pub enum Parallel {
    /// Brokers of one rack. A broker without a rack restarts alone.
    #[display("rack")]
    Rack,
    /// At most this number of brokers.
    Count(NonZeroUsize),
}

impl Default for Parallel {
    fn default() -> Parallel {
        Parallel::Count(NonZeroUsize::MIN)
    }
}

impl FromStr for Parallel {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Parallel, Self::Err> {
        match text {
            "rack" => Ok(Parallel::Rack),
            count => count
                .parse()
                .map(Parallel::Count)
                .or(Err("expected `rack` or a positive number")),
        }
    }
}

impl ClusterHealth {
    /// Returns the rack of a live broker, if it has registered one.
    fn rack(&self, broker: NodeId) -> Option<&str> {
        self.brokers.get(&broker)?.rack.as_deref()
    }

    /// Divides `pending` into batches without two replicas of one partition, in the order of their restarts. The
    /// ZooKeeper-mode controller is last, so that it moves only once, and so that the restarts of an upgrade do not put
    /// a leader of Kafka 2.8 under a newer controller, where its ISR can stall. If the partitions were not read, each
    /// broker is a batch.
    pub fn restart_batches(
        &self,
        pending: &[NodeId],
        zookeeper_controller: Option<NodeId>,
        parallel: Parallel,
    ) -> Vec<Vec<NodeId>> {
        let mut batches = match &self.partitions {
            Some(partitions) if parallel != Parallel::default() => self.group(pending, partitions, parallel),
            _ => pending.iter().map(|&id| vec![id]).collect(),
        };
        for batch in &mut batches {
            batch.sort_by_key(|&id| Some(id) == zookeeper_controller);
        }
        batches.sort_by_key(|batch| batch.last() == zookeeper_controller.as_ref());
        batches
    }

    /// Returns the brokers that can stop now, from the first of the [`ClusterHealth::restart_batches`] that has
    /// any. They take no partition below `min.insync.replicas` that waiting could save.
    pub fn restart_set(
        &self,
        pending: &[NodeId],
        zookeeper_controller: Option<NodeId>,
        parallel: Parallel,
    ) -> Vec<NodeId> {
        let batches = self.restart_batches(pending, zookeeper_controller, parallel);
        let stoppable = self.stoppable(&batches.concat()).unwrap_or_default();
        let is_last_round = batches.len() == 1 && stoppable.len() == pending.len();
        let mut sets = batches.into_iter().map(|mut batch| {
            batch.retain(|id| stoppable.contains(id) && (is_last_round || Some(*id) != zookeeper_controller));
            batch
        });
        sets.find(|set| !set.is_empty()).unwrap_or_default()
    }

    /// Returns the brokers of which each could stop alone; `None` if the partitions were not read.
    fn stoppable(&self, ordered: &[NodeId]) -> Option<BTreeSet<NodeId>> {
        let (counts, risks) = (self.replica_counts()?, self.restart_risks(ordered.chunks(1))?);
        let stoppable = ordered.iter().zip(risks).filter(|(id, risk)| {
            // The brokers before it may be waiting for this one to catch up.
            let has_caught_up = counts
                .get(id)
                .is_some_and(|count| count.in_sync == count.assigned);
            risk.lagging.is_empty() && (has_caught_up || ordered.first() == Some(id))
        });
        Some(stoppable.map(|(id, _)| *id).collect())
    }

    /// Puts each broker into the first batch that fits. The restart of one batch leaves the others unchanged.
    fn group(
        &self,
        pending: &[NodeId],
        partitions: &[PartitionHealth],
        parallel: Parallel,
    ) -> Vec<Vec<NodeId>> {
        let (sharing, size_max) = (sharing_pairs(partitions), self.batch_size_max(partitions));
        let fits = |batch: &[NodeId], id: NodeId| {
            let is_allowed = match parallel {
                Parallel::Rack => self.rack(id).is_some() && self.rack(id) == self.rack(batch[0]),
                Parallel::Count(count) => batch.len() < count.get(),
            };
            let is_shared = |&other: &NodeId| sharing.contains(&(id.min(other), id.max(other)));
            is_allowed && batch.len() < size_max && !batch.iter().any(is_shared)
        };
        // In this order, a rack-aware cluster needs no more batches than its racks would separately.
        let mut ordered = pending.to_vec();
        ordered.sort_by_key(|&id| self.rack(id));
        let mut batches: Vec<Vec<NodeId>> = Vec::new();
        for id in ordered {
            match batches.iter_mut().find(|batch| fits(batch, id)) {
                Some(batch) => batch.push(id),
                None => batches.push(vec![id]),
            }
        }
        batches
    }

    /// Returns the size that leaves half of the brokers, and enough for a new topic with the largest replication
    /// factor in use. With few replicated partitions, the assignment alone would allow all brokers to stop.
    fn batch_size_max(&self, partitions: &[PartitionHealth]) -> usize {
        let settled = partitions.iter().filter(|partition| !partition.is_reassigning);
        let factor = settled
            .map(|partition| partition.replicas.len())
            .max()
            .unwrap_or(0);
        self.brokers
            .len()
            .saturating_sub(factor)
            .min(self.brokers.len() / 2)
    }
}

/// Returns the pairs of brokers that share a partition, with the lower id first. During a reassignment, the
/// replicas include the old and the new ones.
fn sharing_pairs(partitions: &[PartitionHealth]) -> BTreeSet<(NodeId, NodeId)> {
    let mut pairs = BTreeSet::new();
    for PartitionHealth { replicas, .. } in partitions {
        for &low in replicas {
            pairs.extend(
                replicas
                    .iter()
                    .filter(|&&high| low < high)
                    .map(|&high| (low, high)),
            );
        }
    }
    pairs
}
