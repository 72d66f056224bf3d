//! Predicts which partitions have no leader after a rollback.

use std::collections::BTreeSet;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::NodeId;

use crate::legacy::LegacyCluster;

/// Returns the partitions with no in-sync replica on a live broker. Only an unclean election could give them
/// a leader.
///
/// The current leaders do not matter, because a ZooKeeper-mode controller runs elections when it takes over.
pub(super) fn without_leader(cluster: &LegacyCluster, image: &MetadataImage) -> Vec<String> {
    let live = live_brokers(cluster, image);
    let partitions = cluster.live_topics().flat_map(|(name, topic)| {
        let partitions = topic.partitions.iter();
        partitions.map(move |(id, partition)| (name, id, partition))
    });
    let without = partitions.filter(|(.., partition)| !partition.in_sync().any(|id| live.contains(&id)));
    without.map(|(name, id, _)| format!("{name}-{id}")).collect()
}

/// Returns the brokers registered in ZooKeeper and the KRaft brokers, which will be restarted. Before the
/// copy, the log may lack some.
fn live_brokers(cluster: &LegacyCluster, image: &MetadataImage) -> BTreeSet<NodeId> {
    let unfenced = image.brokers.values().filter(|broker| !broker.fenced);
    let unfenced = unfenced.map(|broker| broker.broker_id);
    unfenced.chain(cluster.brokers.keys().copied()).collect()
}
