//! Rollback safety, which KIP-866 leaves to the operator. ZooKeeper contains every committed change when
//! controller leadership is released, and only the brokers write metadata afterwards. A deposed leader that
//! missed the rollback may claim leadership again, but it writes no metadata and the claim is released again.

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_migration::legacy::{LegacyCluster, MigrationZnode};
use kraft_bridge_migration::testing::differences;
use kraft_bridge_migration::zk::MultiOp;
use kraft_bridge_migration::znode::ZnodeOp;
use kraft_bridge_protocol::Epoch;

use super::{InvariantState, WriteContext};
use crate::migration::log::Log;

const LEADERSHIP_ZNODES: [&str; 3] = ["/controller_epoch", "/controller", "/migration"];

/// Whether controller leadership has been released to the brokers.
#[derive(Default)]
pub(super) struct Released(bool);

pub(super) fn check(context: &WriteContext<'_>, state: &mut InvariantState) -> Result<(), String> {
    if context.writer.epoch == Epoch(0) {
        // An old quorum's rollback marker may be removed late, unless leadership was claimed since.
        let mut writes = context.writes.iter();
        return if writes.all(|write| matches!(write, MultiOp::Check(..)) || is_release(write)) {
            Ok(())
        } else {
            Err("the writer's quorum no longer exists".to_owned())
        };
    }
    let image = context.log.replay.image();
    let Released(is_released) = &mut state.rollback;
    if *is_released || image.features.is_rolled_back() {
        return if context.writes.iter().all(is_leadership_write) {
            Ok(())
        } else {
            Err("leadership was already released to the brokers".to_owned())
        };
    }
    if !context.writes.iter().any(is_release) {
        return Ok(());
    }
    if !image.features.is_rolling_back() {
        return Err("no rollback was requested".to_owned());
    }
    *is_released = true;
    let end = state
        .migration_offset
        .end
        .filter(|_| !context.has_external_writers);
    // Before the initial copy there is nothing to compare.
    match end.and_then(|end| context.log.image_at(end)) {
        Some(image) => check_complete(&context.tree.cluster(None), image),
        None => Ok(()),
    }
}

/// Returns true if a write only changes a leadership znode or creates one of the standard empty znodes.
fn is_leadership_write(write: &MultiOp<'_>) -> bool {
    match write {
        MultiOp::Check(..) => true,
        MultiOp::Replace(path, ..) => LEADERSHIP_ZNODES.contains(path),
        MultiOp::Planned(operation) if matches!(&**operation, ZnodeOp::Create { data, .. } if data.is_empty()) => {
            true
        }
        MultiOp::Planned(operation) => LEADERSHIP_ZNODES.contains(&operation.path()),
    }
}

/// Returns true for the write that releases leadership. Before the copy it deletes `/migration`; afterwards
/// it leaves a marker there until the log records the rollback.
fn is_release(write: &MultiOp<'_>) -> bool {
    match write {
        MultiOp::Check(..) => false,
        MultiOp::Replace(path, _, data) => {
            *path == "/migration" && MigrationZnode::decode(data).is_ok_and(|znode| znode.is_rolled_back())
        }
        MultiOp::Planned(operation) => {
            matches!(&**operation, ZnodeOp::Delete { path } if path == "/migration")
        }
    }
}

/// Checks ZooKeeper against `image`, the image at the last offset in `/migration`.
fn check_complete(cluster: &LegacyCluster, image: &MetadataImage) -> Result<(), String> {
    if !image.features.is_rolling_back() {
        return Err("ZooKeeper was not updated after the rollback was requested".to_owned());
    }
    if let Some(first) = differences(cluster, image).first() {
        return Err(format!("ZooKeeper differs from the log: {first:?}"));
    }
    let topics = cluster.live_topics();
    let mut partitions = topics.flat_map(|(name, topic)| {
        let partitions = topic.partitions.iter();
        partitions.map(move |(id, partition)| (name, id, partition))
    });
    // Brokers reject partition states with a lower partition epoch from a ZooKeeper-mode controller.
    let stale = partitions.find(|(name, id, partition)| {
        let known = image.topics.get(name).and_then(|topic| topic.partitions.get(id));
        let known = known.map(|known| known.partition_epoch);
        partition.state.as_ref().map(|state| state.partition_epoch) < known
    });
    match stale {
        None => Ok(()),
        Some((name, id, _)) => Err(format!(
            "the znode version of {name}-{id} is lower than the brokers' partition epoch"
        )),
    }
}

/// Checks that no client change is committed once a rollback starts, so ZooKeeper has every acknowledged
/// change.
pub(super) fn check_commit(log: &Log) -> Result<(), String> {
    if !log.replay.image().features.is_rolling_back() {
        return Ok(());
    }
    let last = log.batches.last().into_iter().flat_map(|batch| &batch.records);
    let is_change = |record: &&MetadataRecord| {
        !matches!(
            record,
            MetadataRecord::RegisterBroker(_)
                | MetadataRecord::UnregisterBroker(_)
                | MetadataRecord::BrokerRegistrationChange(_)
                | MetadataRecord::RegisterController(_)
                | MetadataRecord::PartitionChange(_)
                | MetadataRecord::FeatureLevel(_)
                | MetadataRecord::ZkMigrationState(_)
                | MetadataRecord::NoOp(_)
        )
    };
    match last.clone().find(is_change) {
        None => Ok(()),
        Some(record) => Err(format!("{record:?}")),
    }
}
