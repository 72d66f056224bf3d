//! Who can lead what when brokers in ZooKeeper mode have the controller role again.

use std::collections::BTreeSet;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::NodeId;

use crate::legacy::LegacyCluster;

/// Partitions without a leader, as long as none is elected uncleanly: no replica in sync is at one of the brokers that run.
///
/// A controller in ZooKeeper mode elects leaders anew when it takes over, so that who leads now does not matter.
pub(super) fn without_leader(cluster: &LegacyCluster, image: &MetadataImage) -> Vec<String> {
    let running = running(cluster, image);
    let partitions = cluster.live_topics().flat_map(|(name, topic)| {
        let partitions = topic.partitions.iter();
        partitions.map(move |(id, partition)| (name, id, partition))
    });
    let without = partitions.filter(|(.., partition)| !partition.in_sync().any(|id| running.contains(&id)));
    without.map(|(name, id, _)| format!("{name}-{id}")).collect()
}

/// Brokers that ZooKeeper knows of, and those in KRaft mode, which are restarted. Before the copy the log may lack some.
fn running(cluster: &LegacyCluster, image: &MetadataImage) -> BTreeSet<NodeId> {
    let in_service = image.brokers.values().filter(|broker| !broker.fenced);
    let in_service = in_service.map(|broker| broker.broker_id);
    in_service.chain(cluster.brokers.keys().copied()).collect()
}
