//! Updates all partitions that involve a given broker.
//!
//! The partitions are found by a full scan. It takes milliseconds for a million partitions and needs no
//! index.

use std::collections::BTreeSet;

use kraft_bridge_metadata::image::Partition;
use kraft_bridge_metadata::records::{ClearElrRecord, PartitionChangeRecord};
use kraft_bridge_protocol::{NodeId, PartitionId, Uuid};

use super::{Election, PartitionChangeBuilder};
use crate::draft::Draft;

/// Removes a broker from all ISRs and elects new leaders for the partitions that it led.
pub(crate) fn remove_from_isrs(draft: &mut Draft<'_>, broker: NodeId) {
    remove_from(draft, broker, |partition| partition.isr.contains(&broker));
}

/// Like [`remove_from_isrs`], but also revisits partitions that have the unregistered broker in their ELR.
pub(crate) fn remove_unregistered(draft: &mut Draft<'_>, broker: NodeId) {
    remove_from(draft, broker, |partition| is_in_isr_or_elr(partition, broker));
}

pub(super) fn remove_from(draft: &mut Draft<'_>, broker: NodeId, predicate: impl Fn(&Partition) -> bool) {
    update(draft, predicate, |change| change.without(broker));
}

/// Returns true if the broker is in the partition's ISR or ELR.
fn is_in_isr_or_elr(partition: &Partition, broker: NodeId) -> bool {
    partition.isr.contains(&broker) || partition.eligible_leader_replicas().contains(&broker)
}

/// Removes a broker that may have lost records from all ISRs and ELRs (KIP-966).
pub(crate) fn remove_unclean(draft: &mut Draft<'_>, broker: NodeId) {
    remove_unclean_from(draft, broker, |partition| is_in_isr_or_elr(partition, broker));
}

/// Like [`remove_unclean`], but only for replicas in a directory that satisfies `is_gone`.
pub(crate) fn remove_from_lost_dirs(draft: &mut Draft<'_>, broker: NodeId, is_gone: &dyn Fn(Uuid) -> bool) {
    remove_unclean_from(draft, broker, |partition| {
        is_in_isr_or_elr(partition, broker) && partition.directory(broker).is_some_and(is_gone)
    });
}

/// Like [`remove_unclean`], but only for partitions that have the broker in their ELR.
pub(crate) fn remove_from_elrs(draft: &mut Draft<'_>, broker: NodeId) {
    remove_unclean_from(draft, broker, |partition| {
        partition.eligible_leader_replicas().contains(&broker)
    });
}

fn remove_unclean_from(draft: &mut Draft<'_>, broker: NodeId, predicate: impl Fn(&Partition) -> bool) {
    update(draft, predicate, |change| change.without_unclean(broker));
}

/// Clears the ELRs of a topic, or of all topics if the name is empty, because a change of
/// `min.insync.replicas` invalidates them. Partitions with an empty ISR keep theirs: they accept no writes
/// and could not elect a leader otherwise.
pub(crate) fn clear_elrs(draft: &mut Draft<'_>, topic_name: &str) {
    let topics = draft.image.topics.iter();
    let affected = topics.filter(|(name, _)| topic_name.is_empty() || *name == topic_name);
    let kept: Vec<PartitionChangeRecord> = affected
        .flat_map(|(_, topic)| {
            topic
                .partitions
                .iter()
                .map(move |partition| (topic.id, partition))
        })
        .filter(|(_, (_, partition))| partition.isr.is_empty())
        .filter_map(|(topic_id, (partition_id, partition))| {
            let eligible = partition.eligible.as_deref()?;
            Some(PartitionChangeRecord {
                partition_id: *partition_id,
                topic_id,
                eligible_leader_replicas: Some(eligible.replicas.clone()),
                last_known_elr: Some(eligible.last_known.clone()),
                ..Default::default()
            })
        })
        .collect();
    draft.push(ClearElrRecord {
        topic_name: topic_name.to_owned(),
        ..Default::default()
    });
    kept.into_iter().for_each(|record| draft.push(record));
}

/// Elects leaders for leaderless partitions. A broker may have returned, or a topic may now allow unclean
/// elections.
pub(crate) fn elect_where_needed(draft: &mut Draft<'_>) {
    reevaluate(draft, |partition| partition.leader.is_none());
}

/// Runs pending elections and completes reassignments for the matching partitions.
fn reevaluate(draft: &mut Draft<'_>, predicate: impl Fn(&Partition) -> bool) {
    update(draft, predicate, |change| change);
}

/// Applies `edit` to each matching partition, and appends a record for each one that changes.
fn update(
    draft: &mut Draft<'_>,
    predicate: impl Fn(&Partition) -> bool,
    edit: impl Fn(PartitionChangeBuilder<'_>) -> PartitionChangeBuilder<'_>,
) {
    for (topic_id, partition_id, election) in find_partitions(draft, predicate) {
        let change = PartitionChangeBuilder::new(draft, topic_id, partition_id, election);
        if let Some(record) = change.and_then(|change| edit(change).build()) {
            draft.push(record);
        }
    }
}

/// Removes inactive brokers from all ISRs, elects missing leaders and completes finished reassignments.
/// Migrated partitions may reflect an older set of live brokers, and their leaders do not resend unchanged
/// ISRs.
pub(crate) fn reconcile(draft: &mut Draft<'_>) {
    let partitions = draft.image.topics.partitions();
    let in_sync = partitions.flat_map(|(_, _, partition)| partition.isr.iter().copied());
    let inactive: BTreeSet<NodeId> = in_sync.filter(|id| !draft.is_active(*id)).collect();
    let mut inactive: Vec<NodeId> = inactive.into_iter().collect();
    // The last broker removed stays in the ISR, so remove registered ones last: they may return.
    inactive.sort_by_key(|id| draft.image.brokers.contains_key(id));
    for id in inactive {
        remove_from_isrs(draft, id);
    }
    reevaluate(draft, |partition| {
        partition.leader.is_none() || partition.reassignment.is_some()
    });
}

/// Returns true if the broker leads any partition.
pub(crate) fn leads_any(draft: &Draft<'_>, broker: NodeId) -> bool {
    let mut partitions = draft.image.topics.partitions();
    partitions.any(|(_, _, partition)| partition.leader == Some(broker))
}

/// Returns the matching partitions, each with its topic's election type.
fn find_partitions(
    draft: &Draft<'_>,
    predicate: impl Fn(&Partition) -> bool,
) -> Vec<(Uuid, PartitionId, Election)> {
    let mut found = Vec::new();
    for (name, topic) in draft.image.topics.iter() {
        let partitions = topic.partitions.iter();
        let mut matching = partitions
            .filter(|(_, partition)| predicate(partition))
            .peekable();
        // The config lookup is too slow to repeat for every topic in the cluster.
        if matching.peek().is_some() {
            let election = draft.election(name);
            found.extend(matching.map(|(index, _)| (topic.id, *index, election)));
        }
    }
    found
}
