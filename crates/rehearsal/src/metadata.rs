//! The metadata of a rehearsal: a bounded part of the cluster, translated as in an offline migration.

use std::collections::BTreeSet;

use anyhow::{Context, ensure};
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_log_dir::log_dir_paths;
use kraft_bridge_metadata::records::{MetadataRecord, RegisterBrokerRecord};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::translate::target::Target;
use kraft_bridge_migration::translate::{Translation, encode, ids};
use kraft_bridge_node::migrate::min_insync_replicas;
use kraft_bridge_node::offline::{bootstrap_records, controllers};
use kraft_bridge_observe::source::CapturedCluster;
use kraft_bridge_plan::Manifest;
use kraft_bridge_protocol::text::grouped;
use kraft_bridge_protocol::{BrokerEpoch, NodeId};
use kraft_bridge_raft::format::{NodeFormat, VoterSet, format_empty, format_with_snapshot};

/// Maximum number of partitions. Each replica on a started broker needs a directory, five files and heap.
const PARTITIONS_MAX: usize = 1000;

/// Reduces a large cluster to [`PARTITIONS_MAX`] partitions. Prefers topics with distinct configs, because a config
/// can prevent a broker from starting. Returns a description of what was left out.
pub(super) fn limit_partitions(cluster: &mut LegacyCluster) -> Option<String> {
    let size = |cluster: &LegacyCluster| {
        let partitions = cluster.live_topics().map(|(_, topic)| topic.partitions.len());
        partitions.fold((0, 0), |(topics, sum), count| (topics + 1, sum + count))
    };
    let before: (usize, usize) = size(cluster);
    if before.1 <= PARTITIONS_MAX {
        return None;
    }
    let mut seen = BTreeSet::new();
    let names = cluster.live_topics().map(|(name, _)| name);
    let (distinct, others): (Vec<_>, Vec<_>) =
        names.partition(|name| seen.insert(cluster.topic_configs.get(*name)));
    let kept = distinct.into_iter().chain(others).take(PARTITIONS_MAX);
    let kept: BTreeSet<String> = kept.map(str::to_owned).collect();
    cluster.topics.retain(|name, _| kept.contains(name));
    for topic in cluster.topics.values_mut() {
        let partitions = topic.partitions.scan().take(PARTITIONS_MAX / kept.len());
        topic.partitions = partitions.collect();
    }
    let after = size(cluster);
    let [topics, all_topics, partitions, all_partitions] =
        [before.0 - after.0, before.0, before.1 - after.1, before.1].map(|count| grouped(count as u64));
    Some(format!(
        "{topics} of {all_topics} topics and {partitions} of {all_partitions} partitions, to bound memory and disk use"
    ))
}

/// Formats the directories that `configs` name. The controllers get the cluster's metadata.
///
/// # Errors
///
/// Fails if the cluster is not the plan's, the controllers' files are inconsistent, or a directory cannot be written.
pub(super) fn format(
    manifest: &Manifest,
    configs: &[KafkaConfig],
    captured: &CapturedCluster,
) -> anyhow::Result<()> {
    let (cluster, last_modified) = (&captured.cluster, captured.last_modified);
    let cluster_id = ids::cluster_id(cluster).context("/cluster/id is missing")?;
    ensure!(
        cluster_id == manifest.cluster_id,
        "ZooKeeper has cluster {cluster_id}, but the plan is for {}; run `kraft-bridge plan` again",
        manifest.cluster_id
    );
    let (voters, brokers): (Vec<_>, Vec<_>) = configs
        .iter()
        .cloned()
        .partition(|config| config.roles.controller);
    let target = Target {
        release: manifest.release,
        min_insync_replicas: min_insync_replicas(&voters, captured.legacy_broker.as_ref())?,
    };
    let translation = Translation::new(cluster, &cluster_id, &target).without_expired(last_modified);
    let mut records: Vec<MetadataRecord> = translation.records().collect();
    let mut absent: BTreeSet<NodeId> = manifest.brokers().map(|broker| broker.id).collect();
    absent.retain(|id| configs.iter().all(|config| config.node_id != *id));
    for record in &records {
        if let MetadataRecord::RegisterBroker(registration) = record {
            absent.remove(&registration.broker_id);
        }
    }
    records.extend(absent.into_iter().map(|id| placeholder(&cluster_id, id)));

    for node in controllers(&voters, &cluster_id, last_modified, &target)? {
        let mut encoded = records
            .iter()
            .map(|record| encode(target.metadata_version(), record));
        format_with_snapshot(&node, &mut encoded)?;
    }
    for broker in &brokers {
        let directories = log_dir_paths(broker).into_iter().map(|path| {
            let id = ids::directory_id(&cluster_id, broker.node_id, &path.to_string_lossy());
            (path, id)
        });
        format_empty(&NodeFormat {
            node_id: broker.node_id,
            cluster_id: cluster_id.clone(),
            metadata_log_dir: broker.metadata_log_dir.clone(),
            log_dirs: directories.collect(),
            allow_topic_data: true,
            voters: VoterSet::Static(Vec::new()),
            timestamp: last_modified,
            bootstrap: bootstrap_records(target.metadata_version(), target.features()),
        })?;
    }
    Ok(())
}

/// Returns a fenced registration without endpoints, for a broker that is not started. Controllers place replicas on
/// fenced brokers too, so a new topic can have its full replication factor.
fn placeholder(cluster_id: &str, broker_id: NodeId) -> MetadataRecord {
    RegisterBrokerRecord {
        broker_id,
        incarnation_id: ids::incarnation_id(cluster_id, broker_id),
        broker_epoch: BrokerEpoch(-1),
        fenced: true,
        ..Default::default()
    }
    .into()
}

#[cfg(test)]
mod tests {
    use kraft_bridge_migration::legacy::{Partition, Topic};
    use kraft_bridge_protocol::PartitionId;

    use super::*;

    fn cluster(topics: usize, partitions: i32) -> LegacyCluster {
        let partition = Partition {
            replicas: [NodeId(1)].into_iter().collect(),
            ..Partition::default()
        };
        let topic = Topic {
            partitions: (0..partitions)
                .map(|id| (PartitionId(id), partition.clone()))
                .collect(),
            ..Topic::default()
        };
        LegacyCluster {
            topics: (0..topics).map(|id| (format!("t{id}"), topic.clone())).collect(),
            ..LegacyCluster::default()
        }
    }

    #[test]
    fn partitions_are_limited_and_distinct_configs_are_kept() {
        assert_eq!(limit_partitions(&mut cluster(10, 100)), None);
        let omitted = limit_partitions(&mut cluster(10, 101)).unwrap();
        assert!(
            omitted.starts_with("0 of 10 topics and 10 of 1,010 partitions"),
            "{omitted}"
        );

        let mut large = cluster(3000, 2);
        let configs = [("retention.ms".to_owned(), "1".to_owned())].into();
        large.topic_configs.insert("t999".to_owned(), configs);
        let omitted = limit_partitions(&mut large).unwrap();
        assert!(
            omitted.starts_with("2,000 of 3,000 topics and 5,000 of 6,000"),
            "{omitted}"
        );
        assert_eq!(large.topics["t999"].partitions.len(), 1);
    }
}
