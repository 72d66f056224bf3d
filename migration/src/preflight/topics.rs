//! Topic checks: ids, names and pending deletions.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_config::keys::UNCLEAN_LEADER_ELECTION_ENABLE;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_protocol::Uuid;
use kraft_bridge_protocol::rpc::METADATA_TOPIC;
use kraft_bridge_protocol::text::{counted, short_list};

use super::Preflight;
use super::findings::Findings;
use crate::legacy::paths::{broker_config_path, topic_config_path, topic_path};
use crate::legacy::{ConfigMap, LegacyCluster};

/// Maximum length of a topic name. It was 255 before Kafka 0.10.1.
const NAME_LENGTH_MAX: usize = 249;

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    ids(preflight, findings);
    names(preflight, findings);
    partition_numbers(preflight, findings);
    deletion_markers(preflight.cluster).for_each(|finding| findings.push(finding));
    unclean_elections(preflight, findings);
}

/// After an offline migration no partition has a leader, so the first broker to start could be elected.
fn unclean_elections(preflight: &Preflight<'_>, findings: &mut Findings) {
    let is_enabled = |configs: &ConfigMap| {
        let value = configs.get(UNCLEAN_LEADER_ELECTION_ENABLE);
        value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
    };
    let configs = &preflight.cluster.topic_configs;
    let topics: Vec<&str> = preflight
        .topics()
        .map(|(name, _)| name)
        .filter(|name| configs.get(*name).is_some_and(is_enabled))
        .collect();
    let brokers = &preflight.cluster.broker_configs;
    let (path, affected) = if brokers.get(&None).is_some_and(is_enabled) {
        (broker_config_path(None), "all topics".to_owned())
    } else if let Some(first) = topics.first() {
        let count = counted(topics.len(), "topic", "topics");
        let affected = format!("{count} ({})", short_list(&topics));
        (topic_config_path(first), affected)
    } else {
        return;
    };
    let problem = format!("{UNCLEAN_LEADER_ELECTION_ENABLE} is true for {affected}");
    findings.add(Code::UncleanLeaderElection, path, problem);
}

/// Clusters that never ran with inter-broker protocol 2.8 have no topic ids. A duplicate id would be fatal to
/// every controller.
fn ids(preflight: &Preflight<'_>, findings: &mut Findings) {
    let mut by_id: BTreeMap<Uuid, Vec<&str>> = BTreeMap::new();
    let lost: BTreeSet<&str> = preflight.cluster.topics_with_lost_id(preflight.cluster).collect();
    for (name, topic) in preflight.topics() {
        match topic.id {
            Some(id) => by_id.entry(id).or_default().push(name),
            None if findings.is_unknown(&topic_path(name)) => {}
            None if lost.contains(name) => {
                let problem = "the topic has no id, although other topics do";
                findings.add(Code::TopicWithoutId, topic_path(name), problem);
            }
            None => {
                let impact = "an id is derived from the topic's name and creation zxid; prepare-broker \
                              writes it to the brokers' log directories";
                let finding = Code::TopicWithoutId.at(topic_path(name), "the topic has no id");
                findings.push(finding.with_severity(Severity::Info).with_advice(impact, ""));
            }
        }
    }
    for (id, names) in by_id {
        if let [first, _, ..] = names[..] {
            let problem = format!(
                "{} topics have the same id {id}: {}",
                names.len(),
                short_list(&names)
            );
            findings.add(Code::DuplicateTopicId, topic_path(first), problem);
        }
    }
}

fn names(preflight: &Preflight<'_>, findings: &mut Findings) {
    let mut colliding: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (name, _) in preflight.topics() {
        if name.contains(['.', '_']) {
            colliding.entry(name.replace('.', "_")).or_default().push(name);
        }
        let legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        if name.len() > NAME_LENGTH_MAX || matches!(name, "." | "..") || !name.chars().all(legal) {
            let problem = format!(
                "invalid topic name; Kafka allows at most {NAME_LENGTH_MAX} letters, digits, dots, \
                 dashes and underscores"
            );
            findings.add(Code::IllegalTopicName, topic_path(name), problem);
        }
    }
    for names in colliding.values() {
        if let [first, _, ..] = names[..] {
            let problem = format!(
                "these topics differ only in dots and underscores: {}",
                short_list(names)
            );
            findings.add(Code::TopicNamesCollide, topic_path(first), problem);
        }
    }
}

fn partition_numbers(preflight: &Preflight<'_>, findings: &mut Findings) {
    for (name, topic) in preflight.topics() {
        let assigned = topic
            .partitions
            .scan()
            .filter(|(_, partition)| !partition.replicas.is_empty());
        let numbers: Vec<i32> = assigned.map(|(id, _)| id.0).collect();
        if topic.partitions.is_empty() {
            if !findings.is_unknown(&topic_path(name)) {
                findings.push(Code::TopicWithoutPartitions.summary_at(topic_path(name)));
            }
        } else if numbers.iter().zip(0..).any(|(number, index)| *number != index) {
            let problem = format!(
                "the partition ids are not consecutive from 0: {}",
                short_list(&numbers)
            );
            findings.add(Code::PartitionNumbersWithGaps, topic_path(name), problem);
        }
    }
}

/// Reports a topic that has the name of the metadata log. A deletion marker does not help: the directories
/// are still there.
pub(super) fn reserved_name(cluster: &LegacyCluster, findings: &mut Findings) {
    if cluster.topics.contains_key(METADATA_TOPIC) {
        let problem = format!("topic {METADATA_TOPIC} has the name of the KRaft metadata log");
        findings.add(Code::ReservedTopicName, topic_path(METADATA_TOPIC), problem);
    }
}

/// Returns a finding for each deletion marker, which states whether its topic is migrated.
pub fn deletion_markers(cluster: &LegacyCluster) -> impl Iterator<Item = Finding> + '_ {
    let deletes_topics = cluster.deletes_topics();
    cluster.pending_deletions.iter().map(move |name| {
        let path = format!("/admin/delete_topics/{name}");
        if !cluster.topics.contains_key(name) {
            let problem = "the topic is already deleted, but its deletion marker remains";
            let finding = Code::TopicPendingDeletion.at(path, problem);
            return finding
                .with_severity(Severity::Info)
                .with_advice("not migrated", "");
        }
        match deletes_topics {
            Some(true) => Code::TopicPendingDeletion.at(path, "the topic is pending deletion"),
            Some(false) => {
                let problem = format!(
                    "topic {name} is marked for deletion, but delete.topic.enable is false for the old broker"
                );
                Code::MarkedTopicKept.at(path, problem)
            }
            None => {
                let problem = format!(
                    "topic {name} is marked for deletion but may still be in use: the cluster is older than \
                     Kafka 0.11, and its delete.topic.enable is unknown"
                );
                Code::DeletionMarkerIgnored.at(path, problem)
            }
        }
    })
}
