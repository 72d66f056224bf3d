//! Handles the loss of the disk that held a partition's last in-sync replica. The broker recreates that
//! replica empty.
//!
//! Apache Kafka elects the empty replica as soon as its broker reports the new directory, and all other
//! replicas then truncate their logs. This controller elects another live replica, which loses at most the
//! latest records. If there is none, it elects the empty replica, so that no partition stays offline longer
//! than with Kafka.
//!
//! After a clean shutdown, replicas in a removed directory are assumed to have been moved, unless that
//! directory was already missing before: a broker also reports a clean shutdown when a failed disk was
//! removed from its configuration.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::image::{BrokerRegistration, MetadataImage, Partition};
use kraft_bridge_metadata::records::{NewLeader, PartitionChangeRecord};
use kraft_bridge_metadata::release::ELR_FEATURE;
use kraft_bridge_protocol::{LeaderEpoch, NodeId, PartitionId, Uuid};

use super::{Election, PartitionChangeBuilder, is_online};
use crate::draft::Draft;

/// The broker of a recreated last in-sync replica, and the leader epoch in which it was the last.
type Replaced = (NodeId, LeaderEpoch);

/// Tracks replicas whose log directory is no longer registered by their broker.
#[derive(Debug, Default)]
pub(crate) struct DirectoryTracker {
    replaced: BTreeMap<(Uuid, PartitionId), Replaced>,
    /// Directories that a broker dropped after a clean shutdown.
    moved: BTreeSet<Uuid>,
}

impl DirectoryTracker {
    /// Rebuilds the state from the image. The log does not record clean shutdowns; with ELR enabled, a broker
    /// that is still in the ISR or ELR is assumed to have moved its replica.
    pub(crate) fn from_image(image: &MetadataImage) -> DirectoryTracker {
        let has_elr = image.features.levels.contains_key(ELR_FEATURE);
        let is_gone = |partition: &Partition, broker: NodeId, directory| {
            let mut trusted = partition.isr.iter().chain(partition.eligible_leader_replicas());
            let is_trusted = has_elr && trusted.any(|id| *id == broker);
            let broker = image.brokers.get(&broker);
            !is_trusted && broker.is_some_and(|broker| !is_online(&broker.log_dirs, directory))
        };
        DirectoryTracker {
            replaced: replaced(image, &is_gone).collect(),
            moved: BTreeSet::new(),
        }
    }

    /// Returns true if a broker that restarts with `log_dirs` has lost the replicas in `directory`.
    /// `clean_shutdown` is its previous registration, if it shut down cleanly.
    pub(crate) fn is_gone(
        &self,
        log_dirs: &[Uuid],
        clean_shutdown: Option<&BrokerRegistration>,
        directory: Uuid,
    ) -> bool {
        let was_online = |clean_shutdown: &BrokerRegistration| is_online(&clean_shutdown.log_dirs, directory);
        let is_moved = clean_shutdown
            .is_some_and(|clean_shutdown| was_online(clean_shutdown) || self.moved.contains(&directory));
        !is_online(log_dirs, directory) && !is_moved
    }

    /// Records which replicas a restarted broker has lost.
    pub(crate) fn record_restart(
        &mut self,
        image: &MetadataImage,
        broker: NodeId,
        log_dirs: &[Uuid],
        clean_shutdown: Option<&BrokerRegistration>,
    ) {
        self.replaced.retain(|_, (replaced, _)| *replaced != broker);
        let is_gone =
            |_: &Partition, id, directory| id == broker && self.is_gone(log_dirs, clean_shutdown, directory);
        let replaced: Vec<_> = replaced(image, &is_gone).collect();
        self.replaced.extend(replaced);
        let previous_dirs = clean_shutdown.map_or(&[][..], |clean_shutdown| &clean_shutdown.log_dirs);
        self.moved.extend(previous_dirs);
        self.moved.retain(|directory| !log_dirs.contains(directory));
    }
}

/// Returns the last in-sync replicas whose directory satisfies `is_gone`.
fn replaced(
    image: &MetadataImage,
    is_gone: &dyn Fn(&Partition, NodeId, Uuid) -> bool,
) -> impl Iterator<Item = ((Uuid, PartitionId), Replaced)> {
    let partitions = image.topics.partitions();
    partitions.filter_map(move |(topic, index, partition)| {
        let broker = sole_candidate(partition)?;
        is_gone(partition, broker, partition.directory(broker)?)
            .then_some(((topic.id, index), (broker, partition.leader_epoch)))
    })
}

/// Returns the only leader candidate of a leaderless partition, if there is exactly one.
fn sole_candidate(partition: &Partition) -> Option<NodeId> {
    if partition.leader.is_some() {
        return None;
    }
    let last_known = partition.last_known_elr();
    let mut lists = [&partition.isr, partition.eligible_leader_replicas(), last_known].into_iter();
    match lists.find(|list| !list.is_empty())? {
        [only] => Some(*only),
        _ => None,
    }
}

/// Elects another live replica, if any, instead of the one that `broker` has recreated in `directory`.
pub(super) fn elect_other(
    draft: &Draft<'_>,
    dirs: &DirectoryTracker,
    broker: NodeId,
    directory: Uuid,
    (topic_id, partition_id): (Uuid, PartitionId),
) -> Option<PartitionChangeRecord> {
    let partition = draft.image.topics.partition(topic_id, partition_id)?;
    // If there has been a leader since, the replica may be in sync again.
    if dirs.replaced.get(&(topic_id, partition_id)) != Some(&(broker, partition.leader_epoch)) {
        return None;
    }
    let change = PartitionChangeBuilder::new(draft, topic_id, partition_id, Election::Unclean)?;
    let record = change
        .with_directory(broker, directory)
        .without_unclean(broker)
        .build()?;
    matches!(record.leader, NewLeader::Changed(Some(_))).then_some(record)
}
