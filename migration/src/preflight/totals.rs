//! Counts the cluster's metadata, and the part of it that will not be migrated.

use kraft_bridge_config::keys::MIN_INSYNC_REPLICAS;

use super::Preflight;
use super::config_sets::{Origin, config_sets};
use super::configs::is_ignored_by_brokers;
use super::vendor::unknown_configs;

/// Entity counts of the cluster, including those that are not migrated.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "camelCase")]
#[expect(missing_docs, reason = "the field names are self-explanatory")]
pub struct ClusterTotals {
    pub running_brokers: usize,
    pub topics: usize,
    pub partitions: usize,
    pub topic_configs: usize,
    pub broker_configs: usize,
    pub quotas: usize,
    pub acls: usize,
    pub scram_credentials: usize,
    pub delegation_tokens: usize,
}

/// Counts of the entities that are not migrated.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NotMigratedCounts {
    /// Topics that are pending deletion or have no replicas.
    pub topics: usize,
    /// Partition states that are not in any assignment.
    pub partitions: usize,
    /// Topic configs that the release does not support, or whose topic is missing or not migrated.
    pub topic_configs: usize,
    /// Dynamic or static broker configs that the release does not define or ignores, and per-broker
    /// `min.insync.replicas`.
    pub broker_configs: usize,
    /// Expired delegation tokens.
    pub delegation_tokens: usize,
    /// ZooKeeper-based consumer offsets.
    pub consumer_offsets: usize,
    /// Partitions with a pending reassignment or election request.
    pub requests: usize,
    /// Features finalized in ZooKeeper mode.
    pub features: usize,
    /// Anything else that a finding reports as not migrated, such as vendor znodes or unknown quotas.
    pub other: usize,
}

pub(super) fn totals(preflight: &Preflight<'_>) -> ClusterTotals {
    let cluster = preflight.cluster;
    ClusterTotals {
        running_brokers: cluster.running_brokers().len(),
        topics: cluster.topics.len(),
        partitions: cluster.topics.values().map(|topic| topic.partitions.len()).sum(),
        topic_configs: cluster.topic_configs.values().map(|configs| configs.len()).sum(),
        broker_configs: cluster.broker_configs.values().map(|configs| configs.len()).sum(),
        quotas: cluster.quotas.values().map(|quotas| quotas.len()).sum(),
        acls: cluster.acls.values().map(|acls| acls.len()).sum(),
        scram_credentials: cluster.scram.len(),
        delegation_tokens: cluster.tokens.len(),
    }
}

/// Counts everything except [`NotMigratedCounts::other`], which depends on the findings.
pub(super) fn not_migrated(preflight: &Preflight<'_>) -> NotMigratedCounts {
    let cluster = preflight.cluster;
    let all_partitions = preflight.topics().flat_map(|(_, topic)| topic.partitions.scan());
    let (topic_configs, broker_configs) = configs_not_migrated(preflight);
    NotMigratedCounts {
        topics: cluster.topics.len() - cluster.live_topics().count(),
        partitions: all_partitions
            .filter(|(_, partition)| partition.replicas.is_empty())
            .count(),
        topic_configs,
        broker_configs,
        delegation_tokens: cluster
            .tokens
            .values()
            .filter(|token| token.has_expired(preflight.last_modified))
            .count(),
        consumer_offsets: cluster.consumer_offsets.len(),
        requests: cluster.pending_reassignments.len() + cluster.pending_elections.len(),
        features: cluster.features.len(),
        other: 0,
    }
}

/// Counts the topic configs and the broker configs that have no effect in the new cluster.
fn configs_not_migrated(preflight: &Preflight<'_>) -> (usize, usize) {
    let (cluster, target) = (preflight.cluster, preflight.target);
    let (mut topic_count, mut broker_count) = (0, 0);
    for (topic, configs) in &cluster.topic_configs {
        let is_dropped =
            |key: &&String| cluster.live_topic(topic).is_none() || !target.supports_topic_config(key);
        topic_count += configs.keys().filter(is_dropped).count();
    }
    for (broker, configs) in &cluster.broker_configs {
        let is_forbidden =
            |key: &str| broker.is_some() && target.eligible_leader_replicas() && key == MIN_INSYNC_REPLICAS;
        let is_dropped = |(key, value): &(&String, &String)| {
            is_forbidden(key) || is_ignored_by_brokers(key, value, target)
        };
        broker_count += configs.iter().filter(is_dropped).count();
    }
    for set in config_sets(preflight) {
        let unknown = unknown_configs(&set, target).count();
        match set.origin {
            Origin::Topic(_) => topic_count += unknown,
            Origin::Brokers(_) | Origin::File(_) => broker_count += unknown,
        }
    }
    (topic_count, broker_count)
}
