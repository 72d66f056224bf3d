//! Topics and partitions, as their znodes tell them.

use kraft_bridge_metadata::image;
use kraft_bridge_metadata::records::LeaderRecovery;

use crate::legacy::{Partition, PartitionState, Reassigned, Topic};
use crate::znode::Zxid;

/// A topic with the states of its partitions.
pub fn topic(topic: &image::Topic) -> Topic {
    let partitions = topic.partitions.iter();
    Topic {
        id: Some(topic.id),
        czxid: Zxid::default(),
        partitions: partitions.map(|(id, kraft)| (*id, partition(kraft))).collect(),
    }
}

fn partition(partition: &image::Partition) -> Partition {
    let reassigned = partition.reassignment.as_deref().map(|lists| {
        Box::new(Reassigned {
            adding: lists.adding.clone(),
            removing: lists.removing.clone(),
        })
    });
    Partition {
        replicas: partition.replicas.clone(),
        reassigned,
        state: Some(state(partition)),
    }
}

/// The state of a partition. Its epoch is KRaft's, which no payload holds.
///
/// In ZooKeeper mode the last replica that is in sync stays in the ISR when it stops, so that it may lead again. Where
/// KRaft has emptied the ISR, those that it lets lead take its place (KIP-966).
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
