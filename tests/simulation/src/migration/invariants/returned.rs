//! What KIP-866 leaves to the operator: a cluster that goes back is ZooKeeper's as a whole. Everything that the log has taken is
//! there when the brokers get the controller role, and what they write from then on is theirs alone. A leader that was deposed and
//! has heard of nothing may take the role once more, but writes nothing with it, and it is taken away again.

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_migration::legacy::{LegacyCluster, MigrationZnode};
use kraft_bridge_migration::testing::differences;
use kraft_bridge_migration::zk::Write;
use kraft_bridge_migration::znode::Operation;
use kraft_bridge_protocol::Epoch;

use super::{Memory, Written};
use crate::migration::log::Log;

const ROLE: [&str; 3] = ["/controller_epoch", "/controller", "/migration"];

/// Whether the brokers have the controller role again.
#[derive(Default)]
pub(super) struct Returned(bool);

pub(super) fn check(written: &Written<'_>, memory: &mut Memory) -> Result<(), String> {
    if written.by.epoch == Epoch(0) {
        // Its mark may go late, as long as nobody has claimed the role since.
        let mut writes = written.writes.iter();
        return match writes.all(|write| matches!(write, Write::Check(..)) || gives_back(write)) {
            true => Ok(()),
            false => Err("its quorum is no more".to_owned()),
        };
    }
    let image = written.log.replay.image();
    let Returned(is_returned) = &mut memory.returned;
    if *is_returned || image.features.has_gone_back() {
        return match written.writes.iter().all(is_of_the_role) {
            true => Ok(()),
            false => Err("the brokers have the role again".to_owned()),
        };
    }
    if !written.writes.iter().any(gives_back) {
        return Ok(());
    }
    if !image.features.goes_back() {
        return Err("nobody has ordered the cluster back".to_owned());
    }
    *is_returned = true;
    let end = memory.forward.end.filter(|_| !written.has_strangers);
    // Before the copy the log holds nothing.
    match end.and_then(|end| written.log.image_at(end)) {
        Some(image) => has_everything(&written.tree.cluster(None), image),
        None => Ok(()),
    }
}

/// Whether it says who is controller, or makes one of the empty znodes that each controller makes, and nothing else.
fn is_of_the_role(write: &Write<'_>) -> bool {
    match write {
        Write::Check(..) => true,
        Write::Replace(path, ..) => ROLE.contains(path),
        Write::Planned(operation) if matches!(&**operation, Operation::Create { data, .. } if data.is_empty()) => {
            true
        }
        Write::Planned(operation) => ROLE.contains(&operation.path()),
    }
}

/// Before the copy nothing is left that tells of the migration; after it a mark, until the log says the same.
fn gives_back(write: &Write<'_>) -> bool {
    match write {
        Write::Check(..) => false,
        Write::Replace(path, _, data) => {
            *path == "/migration" && MigrationZnode::decode(data).is_ok_and(|znode| znode.is_given_back())
        }
        Write::Planned(operation) => {
            matches!(&**operation, Operation::Delete { path } if path == "/migration")
        }
    }
}

/// `image` is what ZooKeeper was said to hold last.
fn has_everything(cluster: &LegacyCluster, image: &MetadataImage) -> Result<(), String> {
    if !image.features.goes_back() {
        return Err("ZooKeeper was not written to since the order".to_owned());
    }
    if let Some(first) = differences(cluster, image).first() {
        return Err(format!("ZooKeeper does not hold what the log does: {first:?}"));
    }
    let topics = cluster.live_topics();
    let mut partitions = topics.flat_map(|(name, topic)| {
        let partitions = topic.partitions.iter();
        partitions.map(move |(id, partition)| (name, id, partition))
    });
    // Brokers refuse whatever a ZooKeeper-mode controller says of a partition with less.
    let is_behind = partitions.find(|(name, id, partition)| {
        let known = image.topics.get(name).and_then(|topic| topic.partitions.get(id));
        let known = known.map(|known| known.partition_epoch);
        partition.state.as_ref().map(|state| state.partition_epoch) < known
    });
    match is_behind {
        None => Ok(()),
        Some((name, id, _)) => Err(format!(
            "the version of {name}-{id} is lower than brokers know it"
        )),
    }
}

/// Whoever is told that a change is made finds it in ZooKeeper: from the order on none is.
pub(super) fn see(log: &Log) -> Result<(), String> {
    if !log.replay.image().features.goes_back() {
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
