//! Projects topics and partitions.

use kraft_bridge_metadata::image;
use kraft_bridge_metadata::records::LeaderRecovery;

use crate::legacy::{Partition, PartitionState, Topic};
use crate::znode::Zxid;

/// Converts a topic, including its partition states, to its legacy form.
pub fn topic(topic: &image::Topic) -> Topic {
    let partitions = topic.partitions.scan();
    Topic {
        id: Some(topic.id),
        czxid: Zxid::default(),
        partitions: partitions.map(|(id, kraft)| (id, partition(&kraft))).collect(),
    }
}

fn partition(partition: &image::Partition) -> Partition {
    Partition {
        replicas: partition.replicas.clone(),
        reassignment: partition.reassignment.clone(),
        state: Some(state(partition)),
    }
}

/// Converts a partition's state to its legacy form. The partition epoch is KRaft's and is not encoded.
///
/// In ZooKeeper mode the last in-sync replica stays in the ISR when it stops, so that it can become leader
/// again. If KRaft has emptied the ISR, the eligible leader replicas are used instead (KIP-966).
pub fn state(partition: &image::Partition) -> PartitionState {
    let isr = if partition.isr.is_empty() {
        partition.eligible_leader_replicas().iter().copied().collect()
    } else {
        partition.isr.clone()
    };
    PartitionState {
        leader: partition.leader,
        leader_epoch: partition.leader_epoch,
        isr,
        partition_epoch: partition.partition_epoch,
        recovering: partition.recovery == LeaderRecovery::Recovering,
    }
}
