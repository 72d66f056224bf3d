//! The settings that each broker applied in ZooKeeper mode, and that the controllers apply in KRaft mode.

use std::collections::BTreeMap;

use kraft_bridge_config::keys::BROKER_SESSION_TIMEOUT_MS;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;

use super::broker::Broker;
use super::releases::Releases;
use super::translate;
use crate::controller_keys::{
    AUTHORIZATION, BOTH_ROLES, CONTROLLERS_ONLY, POLICIES, TIERED_LIMITS, ZOOKEEPER_SESSION_TIMEOUT,
};
use crate::document::Document;

/// The keys that `log.retention.ms` overrides.
const RETENTION_SYNONYMS: [&str; 2] = ["log.retention.minutes", "log.retention.hours"];
/// Kafka's default of `broker.session.timeout.ms`.
const SESSION_MILLIS_DEFAULT: u32 = 9000;
/// The longest session that ZooKeeper grants with the usual `tickTime`, whatever a broker requests.
const SESSION_MILLIS_MAX: u32 = 40_000;

/// Returns the keys to copy, in the order in which they are written.
fn keys() -> Vec<&'static str> {
    [
        &BOTH_ROLES[..],
        &CONTROLLERS_ONLY,
        &TIERED_LIMITS,
        &RETENTION_SYNONYMS,
        &POLICIES,
        &AUTHORIZATION,
    ]
    .concat()
}

/// Each broker's effective values of [`keys`], which may be config provider references.
pub(super) struct SharedSettings {
    brokers: BTreeMap<NodeId, BTreeMap<&'static str, String>>,
    /// The value of `broker.session.timeout.ms`; `None` for the default.
    session_millis: Option<u32>,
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
                Some((key, reference.unwrap_or(written).to_owned()))
            };
            (broker.id, keys().into_iter().filter_map(value).collect())
        };
        SharedSettings {
            brokers: brokers.iter().map(values).collect(),
            session_millis: brokers.iter().filter_map(session_millis).max(),
        }
    }

    /// Writes the values into the file of a node with the controller role: its own if it is a broker, and otherwise
    /// the first broker's, so that all such files are equal.
    pub(super) fn add_to(&self, document: &mut Document, node: NodeId, has_policies: bool) {
        document.heading("The brokers' settings that the controllers now apply");
        let values = self.brokers.get(&node).or(self.brokers.values().next());
        for key in keys()
            .into_iter()
            .filter(|key| has_policies || !POLICIES.contains(key))
        {
            if let Some(value) = values.and_then(|values| values.get(key)) {
                document.set(key, value);
            }
        }
        if let Some(millis) = self.session_millis {
            document.set(BROKER_SESSION_TIMEOUT_MS, &millis.to_string());
        }
    }
}

/// Returns the session timeout that the operator has set for a broker, if it is longer than the controllers' default.
/// ZooKeeper mode's default is not kept, because with Kafka 4 each later restart lasts at least one session.
fn session_millis(broker: &Broker) -> Option<u32> {
    let millis = |key| broker.resolved.get(key)?.parse::<u32>().ok();
    let granted = millis(ZOOKEEPER_SESSION_TIMEOUT).map(|millis| millis.min(SESSION_MILLIS_MAX));
    let longest = granted.max(millis(BROKER_SESSION_TIMEOUT_MS));
    longest.filter(|millis| *millis > SESSION_MILLIS_DEFAULT)
}
