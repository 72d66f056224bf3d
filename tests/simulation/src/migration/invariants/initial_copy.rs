//! KIP-866, KAFKA-14538: once KRaft is the source of truth, the log contains everything that the brokers and
//! their controller wrote before leadership was claimed, regardless of its earlier contents.

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{MetadataRecord, ZkMigrationState};
use kraft_bridge_migration::diff::{DiffItem, Entity};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::testing::{ZooKeeper, differences};

use crate::migration::log::Log;

/// Whether the initial copy has been checked.
#[derive(Default)]
pub(super) struct InitialCopy(bool);

impl InitialCopy {
    pub(super) fn check(
        &mut self,
        tree: &ZooKeeper,
        log: &Log,
        has_external_writers: bool,
    ) -> Result<(), String> {
        let image = log.replay.image();
        match image.features.migration_state {
            Some(ZkMigrationState::Migration) => {}
            Some(ZkMigrationState::PreMigration) => return check_no_partition_changes(log),
            _ => return Ok(()),
        }
        if std::mem::replace(&mut self.0, true) || has_external_writers {
            return Ok(());
        }
        let cluster = tree.cluster(None);
        let allocated = cluster.producer_ids.as_ref().map(|block| block.last);
        let next = image.producer_ids.as_ref().map(|ids| ids.next_producer_id);
        if allocated >= next {
            return Err(format!(
                "producer ids up to {allocated:?} are allocated, but the next id is {next:?}"
            ));
        }
        let differences = differences(&cluster, image);
        match differences
            .iter()
            .find(|item| !is_reelected(item, &cluster, image))
        {
            None => Ok(()),
            Some(first) => Err(format!("{first:?}")),
        }
    }
}

/// Before the copy, the ZooKeeper-mode controller elects leaders and the log only mirrors ZooKeeper
/// (KAFKA-14805).
fn check_no_partition_changes(log: &Log) -> Result<(), String> {
    let last = log.batches.last().into_iter().flat_map(|batch| &batch.records);
    let mut changes = last.filter(|record| matches!(record, MetadataRecord::PartitionChange(_)));
    match changes.next() {
        None => Ok(()),
        Some(record) => Err(format!("committed before the initial copy completed: {record:?}")),
    }
}

/// Returns true if an election explains the difference: the partition had no leader, or an ISR member has
/// left.
fn is_reelected(item: &DiffItem, cluster: &LegacyCluster, image: &MetadataImage) -> bool {
    let Entity::Partition(topic, number) = &item.entity else {
        return false;
    };
    let partition = cluster
        .topics
        .get(topic)
        .and_then(|topic| topic.partitions.get(number));
    let state = partition.and_then(|partition| partition.state.as_ref());
    let is_serving = |id| {
        let broker = image.brokers.get(id);
        broker.is_some_and(|broker| !broker.fenced && !broker.in_controlled_shutdown)
    };
    let needs_election =
        state.is_none_or(|state| state.leader.is_none() || !state.isr.iter().all(is_serving));
    needs_election && item.field != Some("replicas")
}
