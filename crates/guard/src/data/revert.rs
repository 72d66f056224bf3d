//! The data check after a revert: compares ZooKeeper-mode brokers with their shutdown in KRaft mode.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Context;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_log_dir::BrokerOffsets;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::parity::IgnoreList;
use kraft_bridge_migration::revert::usable_isr;
use kraft_bridge_migration::translate::project;
use kraft_bridge_protocol::NodeId;

use super::{Baseline, DataCheckOptions};

/// Time for the brokers to elect leaders and load the committed offsets.
const LOAD_TIMEOUT: Duration = Duration::from_secs(120);
/// Time for followers to join the ISR before they are reported in a warning.
const ISR_TIMEOUT: Duration = Duration::from_secs(10);

/// Checks the running ZooKeeper-mode brokers against the offsets recorded before the revert. Both a loss and
/// anything that could not be checked are blockers. Waits for leaders and for coordinators that are loading.
///
/// # Errors
///
/// Fails if a file is invalid, no broker responds, or the brokers or the files belong to another cluster.
pub fn check_reverted(
    cluster_id: &str,
    image: &MetadataImage,
    options: &DataCheckOptions,
) -> anyhow::Result<Vec<Finding>> {
    let mut checker = options.prepare()?;
    checker.recordings.check_cluster(Some(cluster_id))?;
    let source = reverted_topics(image);
    let mut baseline = baseline(&source, std::mem::take(&mut checker.recordings.brokers));
    baseline.cluster_id = Some(cluster_id.to_owned());
    let result = checker.compare(&mut baseline, &IgnoreList::default(), |result| {
        if result.verdict_may_improve {
            LOAD_TIMEOUT
        } else {
            ISR_TIMEOUT
        }
    });
    let findings = result.context("cannot check the messages and offsets")?.findings;
    Ok(findings.into_iter().map(with_revert_advice).collect())
}

/// Returns the topics of `image` with the ISRs that the revert writes.
pub fn reverted_topics(image: &MetadataImage) -> LegacyCluster {
    let mut cluster = LegacyCluster::default();
    for (name, topic) in image.topics.iter() {
        cluster.topics.insert(name.to_owned(), project::topic(topic));
    }
    for record in image.records() {
        if let MetadataRecord::Partition(record) = record
            && let Some(name) = image.topics.name(record.topic_id)
            && let Some(topic) = cluster.topics.get_mut(name)
            && let Some(partition) = topic.partitions.get_mut(&record.partition_id)
            && let Some(state) = &mut partition.state
        {
            state.isr = usable_isr(&record);
        }
    }
    cluster
}

/// Returns the baseline without the replicas of topics that were deleted while their broker was down.
pub(super) fn baseline(source: &LegacyCluster, mut brokers: BTreeMap<NodeId, BrokerOffsets>) -> Baseline {
    for broker in brokers.values_mut() {
        broker.replicas.retain(|replica| {
            let topic = source.topics.get(&replica.topic);
            topic.is_some_and(|topic| {
                replica.topic_id.is_none() || replica.topic_id == topic.id.map(|id| id.to_string())
            })
        });
    }
    Baseline {
        is_revert: true,
        ..Baseline::new(source, &brokers)
    }
}

/// Replaces the fixes that apply only to a migration.
fn with_revert_advice(finding: Finding) -> Finding {
    let fix = match finding.code {
        _ if finding.severity != Severity::Blocker => return finding,
        Code::RecordsLost | Code::PartitionMissing | Code::PartitionNotMigrated => {
            "unless the topic was deleted on purpose, stop all producers and brokers now, and delete nothing. \
             Check that log.dirs is the same in the old and the KRaft configuration files"
        }
        Code::RecordsDeleted => {
            "search the leader's log for \"log start offset\". No action is needed if a client sent \
             DeleteRecords, as Kafka Streams does"
        }
        Code::GroupOffsetsMissing | Code::GroupOffsetsLower => {
            "unless the group was reset or deleted on purpose, stop its consumers now, and search the brokers' \
             logs for \"Error loading offsets\". If it occurs, the brokers run an older release than the revert \
             was made for: start that release. The *.offsets.json files contain the offsets at shutdown"
        }
        Code::NotAuthorized => {
            "grant the principal Describe on all topics and groups, DescribeConfigs on topics and, before \
             Kafka 2.3, ClusterAction on the cluster, or use a super user"
        }
        Code::OffsetsNotRecorded | Code::OffsetsRecordedLater | Code::OffsetsOutdated => {
            "the check needs the metadata and every broker's offsets from the last shutdown in KRaft mode. \
             Without them, compare the end offsets and the groups' offsets with your monitoring"
        }
        // The brokers already serve clients, and the remedy is the same after the revert.
        Code::SegmentLost | Code::RemoteRecordsUnreadable => return finding.with_severity(Severity::Warning),
        _ => return finding,
    };
    finding.with_fix(fix)
}
