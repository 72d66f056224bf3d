//! What is in the cluster, counted, and what will not be in the new one.

use super::Preflight;
use super::config_sets::{Origin, config_sets};
use super::configs::is_ignored_by_brokers;
use super::vendor::unknown_configs;
use crate::finding::Finding;
use crate::legacy::IGNORED_QUOTA;
use crate::legacy::configs::MIN_INSYNC_REPLICAS;

/// Codes of the findings that each stand for something that is not migrated and has no count of its own.
const OTHER_OMISSIONS: [&str; 19] = [
    "acl-on-name-with-slash",
    "custom-authorizer",
    IGNORED_QUOTA,
    "no-broker-id",
    "odd-consumer-offset",
    "odd-request",
    "password-encoder-secret-missing",
    "password-encoder-secret-wrong",
    "password-not-decodable",
    "quota-not-a-number",
    "scram-of-default-user",
    "secret-left-out",
    "undecodable",
    "unknown-acl-pattern-type",
    "unknown-acl-resource-type",
    "unknown-quota",
    "unreadable",
    "vendor-observers",
    "vendor-znodes",
];

/// How much of each kind the cluster has, what is not carried included.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "camelCase")]
#[expect(missing_docs, reason = "the names say it all")]
pub struct Totals {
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

/// How much of each kind stays behind.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NotCarried {
    /// Topics pending deletion.
    pub topics: usize,
    /// States of partitions that no assignment lists.
    pub partitions: usize,
    /// Topic configs that the release does not know, or whose topic is not there or not carried.
    pub topic_configs: usize,
    /// Broker configs that the release does not define or ignores, dynamic or in the file; `min.insync.replicas` of single brokers.
    pub broker_configs: usize,
    /// Those that have expired.
    pub delegation_tokens: usize,
    /// Offsets of old consumers.
    pub consumer_offsets: usize,
    /// Partitions for which a reassignment or an election is requested.
    pub requests: usize,
    /// Features finalized in ZooKeeper mode.
    pub features: usize,
    /// Anything else that a finding reports as not migrated, such as vendor znodes or unknown quotas.
    pub other: usize,
}

pub(super) fn totals(preflight: &Preflight<'_>) -> Totals {
    let cluster = preflight.cluster;
    Totals {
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

pub(super) fn not_carried(preflight: &Preflight<'_>, findings: &[Finding]) -> NotCarried {
    let cluster = preflight.cluster;
    let stateless = preflight
        .topics()
        .flat_map(|(_, topic)| topic.partitions.values());
    let (topic_configs, broker_configs) = configs_not_carried(preflight);
    NotCarried {
        topics: cluster.topics.len() - cluster.live_topics().count(),
        partitions: stateless
            .filter(|partition| partition.replicas.is_empty())
            .count(),
        topic_configs,
        broker_configs,
        delegation_tokens: cluster
            .tokens
            .values()
            .filter(|token| token.has_expired(preflight.youngest))
            .count(),
        consumer_offsets: cluster.consumer_offsets.len(),
        requests: cluster.pending_reassignments.len() + cluster.pending_elections.len(),
        features: cluster.features.len(),
        other: findings
            .iter()
            .filter(|finding| OTHER_OMISSIONS.contains(&finding.code))
            .count(),
    }
}

/// Counts the topic configs and the broker configs that have no effect in the new cluster.
fn configs_not_carried(preflight: &Preflight<'_>) -> (usize, usize) {
    let (cluster, target) = (preflight.cluster, preflight.target);
    let (mut of_topics, mut of_brokers) = (0, 0);
    for (topic, configs) in &cluster.topic_configs {
        let is_dropped =
            |key: &&String| cluster.live_topic(topic).is_none() || !target.knows_topic_config(key);
        of_topics += configs.keys().filter(is_dropped).count();
    }
    for (broker, configs) in &cluster.broker_configs {
        let is_forbidden =
            |key: &str| broker.is_some() && target.eligible_leader_replicas() && key == MIN_INSYNC_REPLICAS;
        let is_dropped = |(key, value): &(&String, &String)| {
            is_forbidden(key) || is_ignored_by_brokers(key, value, target)
        };
        of_brokers += configs.iter().filter(is_dropped).count();
    }
    for set in config_sets(preflight) {
        let unknown = unknown_configs(&set, target).count();
        match set.origin {
            Origin::Topic(_) => of_topics += unknown,
            Origin::Brokers(_) | Origin::File(_) => of_brokers += unknown,
        }
    }
    (of_topics, of_brokers)
}
