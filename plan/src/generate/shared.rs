//! The settings that each broker applied in ZooKeeper mode, and that the controllers apply in KRaft mode.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::{AUTHORIZER_CLASS, super_users};
use kraft_bridge_migration::finding::{Code, Finding};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;

use super::broker::Broker;
use super::quorum::SUPER_USERS;
use super::releases::Releases;
use super::translate;
use crate::document::Document;

const POLICIES: [&str; 2] = ["alter.config.policy.class.name", "create.topic.policy.class.name"];
const TOKEN_SECRET: &str = "delegation.token.secret.key";
const TIERED_STORAGE: &str = "remote.log.storage.system.enable";

/// Each key with Kafka's default, which is empty if there is none.
const KEYS: [(&str, &str); 24] = [
    ("num.partitions", "1"),
    ("default.replication.factor", "1"),
    ("min.insync.replicas", "1"),
    ("delete.topic.enable", "true"),
    ("unclean.leader.election.enable", "false"),
    ("auto.leader.rebalance.enable", "true"),
    ("leader.imbalance.check.interval.seconds", "300"),
    (TIERED_STORAGE, "false"),
    ("log.cleanup.policy", "delete"),
    ("log.retention.ms", ""),
    ("log.retention.minutes", ""),
    ("log.retention.hours", "168"),
    ("log.retention.bytes", "-1"),
    ("log.local.retention.ms", "-2"),
    ("log.local.retention.bytes", "-2"),
    (POLICIES[0], ""),
    (POLICIES[1], ""),
    (TOKEN_SECRET, ""),
    ("delegation.token.max.lifetime.ms", "604800000"),
    ("delegation.token.expiry.time.ms", "86400000"),
    ("delegation.token.expiry.check.interval.ms", "3600000"),
    (AUTHORIZER_CLASS, ""),
    ("allow.everyone.if.no.acl.found", "false"),
    (SUPER_USERS, ""),
];

/// Each broker's effective values of [`KEYS`].
pub(super) struct SharedSettings {
    brokers: BTreeMap<NodeId, BTreeMap<&'static str, Value>>,
}

struct Value {
    /// The text to write, which may be a config provider reference.
    written: String,
    /// The text to compare.
    resolved: String,
}

impl SharedSettings {
    pub(super) fn new(brokers: &[Broker], cluster: &LegacyCluster, releases: &Releases) -> SharedSettings {
        let values = |broker: &Broker| {
            let mut document = translate::for_kafka_3(broker, releases.brokers[&broker.id]);
            translate::leave_zookeeper_mode(&mut document, broker);
            let value = |key| {
                let dynamic = cluster
                    .broker_configs
                    .get(&None)
                    .and_then(|configs| configs.get(key));
                let written = dynamic
                    .map(|value| value.trim())
                    .or(document.values().non_empty(key))?;
                let in_file = broker.resolved.get(key).filter(|_| written.contains("${"));
                let resolved = in_file.unwrap_or(written);
                // The file's reference is kept if it has the dynamic value.
                let reference = broker
                    .written
                    .get(key)
                    .filter(|_| broker.resolved.get(key) == Some(resolved));
                let (written, resolved) = (reference.unwrap_or(written).to_owned(), resolved.to_owned());
                Some((key, Value { written, resolved }))
            };
            (
                broker.id,
                KEYS.into_iter().filter_map(|(key, _)| value(key)).collect(),
            )
        };
        SharedSettings {
            brokers: brokers.iter().map(values).collect(),
        }
    }

    /// Writes the values into the file of a node with the controller role: its own if it is a broker, and otherwise
    /// the first broker's, so that all such files are equal.
    pub(super) fn add_to(&self, document: &mut Document, node: NodeId, has_policies: bool) {
        document.heading("The brokers' settings that the controllers now apply");
        let values = self.brokers.get(&node).or(self.brokers.values().next());
        for (key, _) in KEYS
            .iter()
            .filter(|(key, _)| has_policies || !POLICIES.contains(key))
        {
            if let Some(value) = values.and_then(|values| values.get(key)) {
                document.set(key, &value.written);
            }
        }
    }

    /// Returns a blocker for each key whose value differs between brokers.
    pub(super) fn disagreements(&self) -> impl Iterator<Item = Finding> {
        let mut values = self
            .brokers
            .values()
            .filter_map(|values| values.get(TIERED_STORAGE));
        let is_tiered = values.any(|value| value.resolved.eq_ignore_ascii_case("true"));
        // The controllers use the log settings only to validate topics with remote storage.
        let keys = KEYS
            .into_iter()
            .filter(move |(key, _)| is_tiered || !key.starts_with("log."));
        keys.filter_map(|(key, default)| self.disagreement(key, default))
    }

    fn disagreement(&self, key: &'static str, default: &str) -> Option<Finding> {
        let mut groups = BTreeMap::<String, Vec<NodeId>>::new();
        for (id, values) in &self.brokers {
            let value = values.get(key).map_or(default, |value| &value.resolved);
            let value = match (key, default) {
                (SUPER_USERS, _) => super_users(value).iter().join(";"),
                (_, "true" | "false") => value.to_lowercase(),
                _ => value.to_owned(),
            };
            groups.entry(value).or_default().push(*id);
        }
        let describe = |(index, (value, ids)): (usize, (&String, &Vec<NodeId>))| {
            let value = match value.as_str() {
                "" => "not set".to_owned(),
                _ if key == TOKEN_SECRET => format!("secret {}", index + 1),
                _ => value.clone(),
            };
            format!("{value} on broker {}", short_list(ids))
        };
        let problem = format!(
            "{key} is {}",
            groups.iter().enumerate().map(describe).join(", but ")
        );
        (groups.len() > 1).then(|| Code::BrokersDisagree.at(key, problem))
    }
}
