//! The old cluster, with which the new files are compared.

use std::collections::BTreeSet;

use kraft_bridge_config::providers::has_reference;
use kraft_bridge_metadata::version::ReleaseLine;
use kraft_bridge_migration::config::{ZkBrokerConfig, encoder_secrets};
use kraft_bridge_migration::legacy::LegacyCluster;

use super::definitions::Key;
use super::remote_storage::tiered_topic;
use super::stores::StoreCache;

/// The caller of the checks, which determines what a missing file means.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// `preflight PLAN`, on any host, with every old and new file.
    Plan,
    /// `migrate` or `prepare-broker`, with hand-written files and at most one old file.
    Files,
    /// `apply`, on the node's own host, without the old cluster.
    Host,
    /// Before a restart, with the running node in place of the old file.
    Restart,
}

/// The inputs that are the same for all files.
pub(super) struct Context<'a> {
    pub(super) scope: Scope,
    pub(super) cluster: &'a LegacyCluster,
    /// The brokers' old files, as far as they are known.
    pub(super) originals: Vec<&'a ZkBrokerConfig>,
    /// The oldest release that the brokers may be running.
    pub(super) source: ReleaseLine,
    /// The keys and values of all old files and dynamic broker configs.
    pub(super) old_entries: BTreeSet<(&'a str, &'a str)>,
    /// A topic that uses remote storage, if there is one.
    pub(super) tiered_topic: Option<&'a str>,
    pub(super) stores: StoreCache,
}

impl<'a> Context<'a> {
    pub(super) fn new(
        scope: Scope,
        cluster: &'a LegacyCluster,
        originals: Vec<&'a ZkBrokerConfig>,
    ) -> Context<'a> {
        let dynamic = cluster.broker_configs.values().flatten();
        let dynamic = dynamic.map(|(key, value)| (key.as_str(), value.trim()));
        let files = originals
            .iter()
            .copied()
            .flat_map(|old| old.properties.with_prefix(""));
        let has_topic_ids = cluster.topics.values().any(|topic| topic.id.is_some());
        Context {
            scope,
            cluster,
            old_entries: files.chain(dynamic).collect(),
            originals,
            source: match (has_topic_ids, &cluster.producer_ids) {
                (true, _) => (2, 8),
                (false, Some(_)) => (0, 11),
                (false, None) => (0, 8),
            },
            tiered_topic: tiered_topic(cluster),
            stores: StoreCache::default(),
        }
    }

    /// Returns whether the old cluster sets this key.
    pub(super) fn had_key(&self, key: &str) -> bool {
        self.old_entries
            .range((key, "")..)
            .next()
            .is_some_and(|(old, _)| *old == key)
    }

    /// Returns whether the old cluster sets the config `name` to `value`, with any listener prefix.
    pub(super) fn had_value(&self, name: &str, value: &str) -> bool {
        let mut entries = self.old_entries.iter();
        entries.any(|(key, old)| *old == value && key.ends_with(name))
    }

    /// Returns whether the old cluster has an unresolved reference for a key, ignoring listener prefixes.
    pub(super) fn had_reference(&self, key: &str) -> bool {
        let name = if key.starts_with(encoder_secrets::PER_BROKER) {
            "password.encoder.secret"
        } else {
            Key::parse(key).name
        };
        self.old_entries
            .iter()
            .any(|(old, value)| has_reference(value) && Key::parse(old).name == name)
    }

    /// Returns whether any value of the old cluster contains `text`.
    pub(super) fn mentions(&self, text: &str) -> bool {
        self.old_entries.iter().any(|(_, value)| value.contains(text))
    }
}
