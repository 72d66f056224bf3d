//! Builds the images to send to ZooKeeper-mode brokers, and infers what previous leaders sent.

use std::sync::Arc;

use kraft_bridge_metadata::image::{MetadataImage, Topic};
use kraft_bridge_metadata::records::{MetadataRecord, PartitionChangeRecord, RemoveTopicRecord};
use kraft_bridge_protocol::{NodeId, NodeIds, OffsetAndEpoch};

use crate::legacy::{self, LegacyCluster};
use crate::online::control_requests;
use crate::online::control_requests::ClaimedImage;
use crate::online::driver::host::{DriverConfig, MigrationHost};
use crate::zk::LeadershipClaim;

pub(super) fn committed<H: MigrationHost>(host: &H) -> Arc<MetadataImage> {
    Arc::new(host.with_image(|image, _| image.clone()).unwrap_or_default())
}

/// Combines an image with the leadership claim under which it is sent.
pub(super) fn claimed_image(
    config: &DriverConfig,
    claim: &LeadershipClaim,
    inherited: &Arc<MetadataImage>,
    (image, end): (MetadataImage, OffsetAndEpoch),
) -> ClaimedImage {
    ClaimedImage {
        image: Arc::new(image),
        end,
        claim: control_requests::Claim {
            controller_id: config.node_id,
            controller_epoch: claim.controller_epoch,
        },
        inherited: Arc::clone(inherited),
    }
}

/// Returns the part of `committed` that brokers have received: topics, partitions and replicas are sent only
/// once they are in ZooKeeper. Brokers may also know those whose write was rejected, but they keep an
/// existing replica even if it is flagged as new.
pub(super) fn propagated_image(
    committed: &Arc<MetadataImage>,
    zookeeper: &LegacyCluster,
) -> Arc<MetadataImage> {
    let mut propagated = Arc::clone(committed);
    for (name, topic) in committed.topics.iter() {
        let written = zookeeper.topics.get(name);
        let written = written.filter(|written| written.id.is_none_or(|written| written == topic.id));
        for record in remove_unwritten(topic, written) {
            let replayed = Arc::make_mut(&mut propagated).replay(record);
            replayed.expect("the topic comes from the same image");
        }
    }
    propagated
}

/// Returns records that remove from `topic` everything that is not in ZooKeeper.
fn remove_unwritten(topic: &Topic, written: Option<&legacy::Topic>) -> Vec<MetadataRecord> {
    let Some(written) = written else {
        let removal = RemoveTopicRecord {
            topic_id: topic.id,
            ..Default::default()
        };
        return vec![removal.into()];
    };
    let is_written = |id, replica: &NodeId| {
        let partition = written.partitions.get(id);
        partition.is_some_and(|partition| partition.replicas.contains(replica))
    };
    let changes = topic.partitions.iter().filter_map(|(id, partition)| {
        let replicas = partition.replicas.iter().copied();
        let propagated: NodeIds = replicas.filter(|replica| is_written(id, replica)).collect();
        (propagated.len() < partition.replicas.len()).then(|| PartitionChangeRecord {
            partition_id: *id,
            topic_id: topic.id,
            replicas: Some(propagated),
            ..Default::default()
        })
    });
    changes.map(MetadataRecord::from).collect()
}
