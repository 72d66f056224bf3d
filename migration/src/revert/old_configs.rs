//! Checks the brokers' ZooKeeper-mode configurations against the cluster, which has changed since they were used.

use std::collections::BTreeSet;

use kraft_bridge_config::keys::{
    AUTHORIZER_CLASS_NAME, AUTHORIZER_ZOOKEEPER_URL, DELEGATION_TOKEN_MASTER_KEY,
    DELEGATION_TOKEN_SECRET_KEY, INTER_BROKER_PROTOCOL_VERSION, MIN_INSYNC_REPLICAS,
    UNCLEAN_LEADER_ELECTION_ENABLE, ZOOKEEPER_CONNECT, ZOOKEEPER_METADATA_MIGRATION_ENABLE,
};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::records::{ConfigResource, ZkMigrationState};
use kraft_bridge_metadata::version::release_line;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::counted;

use super::Revert;
use crate::config::ZkBrokerConfig;
use crate::legacy::paths::{broker_config_path, topic_config_path};

impl Revert<'_> {
    /// Returns the findings that do not belong to a single record.
    pub(super) fn check_old_configs(&self) -> Vec<Finding> {
        let mut findings = Vec::from_iter(self.unfinished_migration());
        for broker in self.brokers {
            findings.extend(self.misfits(broker));
            findings.extend(self.security(broker));
            findings.extend(self.min_insync_replicas(broker));
        }
        findings.extend(self.unknown_brokers());
        findings.extend(self.unclean_elections());
        findings.extend(self.clients());
        findings
    }

    fn unfinished_migration(&self) -> Option<Finding> {
        let features = &self.image.features;
        let problem = match features.migration_state {
            _ if features.is_rolling_back() => "the migration was rolled back",
            Some(ZkMigrationState::PreMigration | ZkMigrationState::Migration) => {
                "the migration is not finalized"
            }
            _ => return None,
        };
        Some(Code::RevertNotMigrated.at("/migration", problem))
    }

    fn misfits(&self, broker: &ZkBrokerConfig) -> Vec<Finding> {
        let mut findings = Vec::new();
        let mut add = |key: &str, problem: String, fix: &'static str| {
            let finding = Code::RevertOldConfig.at_key(broker.path.display(), key, problem);
            findings.push(finding.with_fix(fix));
        };
        if let Some(first) = self
            .brokers
            .first()
            .filter(|first| first.chroot() != broker.chroot())
        {
            let problem = format!(
                "the chroot is not {}, as in {}",
                first.chroot(),
                first.path.display()
            );
            add(ZOOKEEPER_CONNECT, problem, "set the same chroot in all files");
        }
        if broker.has_acl_store() {
            let problem = "the authorizer would load outdated ACLs from another location".to_owned();
            let fix = "remove the key; the revert writes the ACLs into the cluster's chroot";
            add(AUTHORIZER_ZOOKEEPER_URL, problem, fix);
        }
        let key = ZOOKEEPER_METADATA_MIGRATION_ENABLE;
        if broker.properties.is_true(key) {
            add(
                key,
                "the broker would start in migration mode".to_owned(),
                "use the file from before the migration",
            );
        }
        for key in [INTER_BROKER_PROTOCOL_VERSION, "log.message.format.version"] {
            let version = broker.properties.non_empty(key).unwrap_or_default();
            if is_before_record_batches(version) {
                let problem = format!("{version} is older than the messages that KRaft mode has written");
                add(key, problem, "remove the key");
            } else if release_line(version).is_some_and(|line| line > self.release.line()) {
                add(
                    key,
                    format!("Kafka {} rejects version {version}", self.release),
                    "remove the key",
                );
            }
        }
        findings
    }

    fn security(&self, broker: &ZkBrokerConfig) -> impl Iterator<Item = Finding> {
        let acls = self.image.acls.values().count();
        let unenforced = (acls > 0 && broker.authorizer.is_none()).then(|| {
            let problem = format!("the cluster has {}", counted(acls, "ACL", "ACLs"));
            Code::RevertAclsNotEnforced.at_key(broker.path.display(), AUTHORIZER_CLASS_NAME, problem)
        });
        // KIP-681 renamed the key.
        let (key, has_key) = if self.release.is_before(2, 8) {
            let key = DELEGATION_TOKEN_MASTER_KEY;
            (key, broker.properties.non_empty(key).is_some())
        } else {
            (DELEGATION_TOKEN_SECRET_KEY, broker.delegation_tokens)
        };
        let tokens = self.image.tokens.len();
        let unusable = (tokens > 0 && !has_key).then(|| {
            let problem = format!("the cluster has {}", counted(tokens, "token", "tokens"));
            Code::RevertTokenSecret.at_key(broker.path.display(), key, problem)
        });
        unenforced.into_iter().chain(unusable)
    }

    /// Eligible leader replicas require this default, so KRaft sets it even if the operator never did (KIP-966).
    fn min_insync_replicas(&self, broker: &ZkBrokerConfig) -> Option<Finding> {
        let default = self.dynamic(ConfigResource::Broker, "", MIN_INSYNC_REPLICAS)?;
        let own = broker.min_insync_replicas;
        (default.parse() != Ok(own)).then(|| {
            let problem = format!("the file has {own}, and the cluster-wide default is {default}");
            Code::RevertMinIsrDefault.at_key(broker.path.display(), MIN_INSYNC_REPLICAS, problem)
        })
    }

    /// Returns the brokers that host replicas, except those with a `broker.id` in a file.
    pub(super) fn brokers_without_id(&self) -> BTreeSet<NodeId> {
        let mut ids = BTreeSet::new();
        for (_, topic) in self.image.topics.iter() {
            topic
                .partitions
                .scan()
                .for_each(|(_, partition)| ids.extend(partition.replicas.iter()));
        }
        ids.retain(|id| self.brokers.iter().all(|broker| broker.broker_id != Some(*id)));
        ids
    }

    fn unknown_brokers(&self) -> Vec<Finding> {
        let ids = self.brokers_without_id();
        let generated = self.brokers.iter().filter(|broker| broker.broker_id.is_none());
        if ids.len() <= generated.count() {
            return Vec::new();
        }
        let unknown = |id| Code::RevertBrokerUnknown.at(format!("broker {id}"), "no file has this broker.id");
        ids.into_iter().map(unknown).collect()
    }

    fn unclean_elections(&self) -> Vec<Finding> {
        let is_enabled = |value: &str| value.eq_ignore_ascii_case("true");
        let (mut locations, mut uses_default) = (Vec::new(), false);
        for (name, topic) in self.image.topics.iter() {
            if topic
                .partitions
                .scan()
                .any(|(_, partition)| partition.replicas.len() > 1)
            {
                let value = self.dynamic(ConfigResource::Topic, name, UNCLEAN_LEADER_ELECTION_ENABLE);
                uses_default |= value.is_none();
                locations.extend(value.is_some_and(is_enabled).then(|| topic_config_path(name)));
            }
        }
        if uses_default {
            let dynamic = self.image.configs.by_type(ConfigResource::Broker);
            let dynamic = dynamic.filter(|(_, configs)| {
                configs
                    .get(UNCLEAN_LEADER_ELECTION_ENABLE)
                    .is_some_and(|v| is_enabled(v))
            });
            locations.extend(dynamic.map(|(name, _)| broker_config_path(name.parse().ok())));
            if self
                .dynamic(ConfigResource::Broker, "", UNCLEAN_LEADER_ELECTION_ENABLE)
                .is_none()
            {
                let files = self
                    .brokers
                    .iter()
                    .filter(|broker| broker.properties.is_true(UNCLEAN_LEADER_ELECTION_ENABLE));
                locations.extend(files.map(|broker| broker.path.display().to_string()));
            }
        }
        let finding = |location| {
            Code::RevertUncleanElection.at_key(location, UNCLEAN_LEADER_ELECTION_ENABLE, "it is true")
        };
        locations.into_iter().map(finding).collect()
    }

    /// KIP-896 removed the request versions that those releases require.
    fn clients(&self) -> Option<Finding> {
        let problem = "Java clients, Connect and Streams from Kafka 4.0 on require brokers of 2.1 or later";
        let finding = || Code::RevertClients.at(format!("Kafka {}", self.release), problem);
        self.release.is_before(2, 1).then(finding)
    }

    fn dynamic(&self, resource: ConfigResource, name: &str, key: &str) -> Option<&str> {
        self.image
            .configs
            .get(resource, name)?
            .get(key)
            .map(String::as_str)
    }
}

/// Returns true for a version before Kafka 0.11. Its brokers assume that their logs have no record batches.
pub(super) fn is_before_record_batches(version: &str) -> bool {
    release_line(version).is_some_and(|line| line < (0, 11))
}
