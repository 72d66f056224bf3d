//! What brokers in ZooKeeper mode are told, and what they have heard from leaders before.

use std::sync::Arc;

use kraft_bridge_metadata::image::{MetadataImage, Topic};
use kraft_bridge_metadata::records::{MetadataRecord, PartitionChangeRecord, RemoveTopicRecord};
use kraft_bridge_protocol::{NodeId, NodeIds, OffsetAndEpoch};

use crate::legacy::{self, LegacyCluster};
use crate::online::control_requests;
use crate::online::control_requests::ClaimedImage;
use crate::online::driver::host::{Host, Terms};
use crate::zk::Claim;

pub(super) fn committed<H: Host>(host: &H) -> Arc<MetadataImage> {
    Arc::new(host.look(|image, _| image.clone()).unwrap_or_default())
}

/// This image, under the name of who has the role.
pub(super) fn claimed(
    terms: &Terms,
    claim: &Claim,
    inherited: &Arc<MetadataImage>,
    (image, end): (MetadataImage, OffsetAndEpoch),
) -> ClaimedImage {
    ClaimedImage {
        image: Arc::new(image),
        end,
        claim: control_requests::Claim {
            controller_id: terms.own,
            controller_epoch: claim.controller_epoch,
        },
        inherited: Arc::clone(inherited),
    }
}

/// What brokers have heard of what was committed: of a topic, partition or replica only once ZooKeeper had it. Those that it has refused
/// to write they may know as well, but what they have they keep, though they are told that it is new.
pub(super) fn heard(committed: &Arc<MetadataImage>, zookeeper: &LegacyCluster) -> Arc<MetadataImage> {
    let mut heard = Arc::clone(committed);
    for (name, topic) in committed.topics.iter() {
        let written = zookeeper.topics.get(name);
        let written = written.filter(|written| written.id.is_none_or(|written| written == topic.id));
        for record in forgotten(topic, written) {
            let forgotten = Arc::make_mut(&mut heard).replay(record);
            forgotten.expect("the topic is there");
        }
    }
    heard
}

/// What takes away from a topic whatever ZooKeeper lacks of it.
fn forgotten(topic: &Topic, written: Option<&legacy::Topic>) -> Vec<MetadataRecord> {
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
        let heard: NodeIds = replicas.filter(|replica| is_written(id, replica)).collect();
        (heard.len() < partition.replicas.len()).then(|| PartitionChangeRecord {
            partition_id: *id,
            topic_id: topic.id,
            replicas: Some(heard),
            ..Default::default()
        })
    });
    changes.map(MetadataRecord::from).collect()
}
