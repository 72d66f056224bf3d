//! Scopes: the parts of the diff that must be recomputed after a change.

use std::collections::BTreeSet;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{ConfigResource, MetadataRecord};

use super::kind::Kind;
use super::{Diff, DiffSink, Entity};

/// A part of the diff that can be computed independently.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// Everything, because the relation between ZooKeeper and KRaft may have changed.
    All,
    /// All entities of one kind.
    Kind(Kind),
    /// A topic with its partitions and configs.
    Topic(String),
}

impl Scope {
    /// Maximum number of individually tracked scopes: a few megabytes with the longest topic names.
    pub const TRACKED_MAX: usize = 10_000;

    /// Collapses an oversized set to `All`. Topic churn is unbounded while ZooKeeper is unavailable.
    pub fn bound(scopes: &mut BTreeSet<Scope>) {
        if scopes.len() > Scope::TRACKED_MAX {
            *scopes = BTreeSet::from([Scope::All]);
        }
    }

    /// Returns the smallest scope that contains the entity.
    pub fn for_entity(entity: &Entity) -> Scope {
        match entity {
            Entity::Topic(name) | Entity::Partition(name, _) | Entity::TopicConfig(name, _) => {
                Scope::Topic(name.clone())
            }
            other => Scope::Kind(other.kind()),
        }
    }

    /// Adds the scopes that a change of the znode at `path` affects.
    pub fn add_path(path: &str, scopes: &mut BTreeSet<Scope>) {
        let mut segments = path.split('/').skip(1);
        let mut next = || segments.next().unwrap_or_default();
        let (first, second, third) = (next(), next(), next());
        let kinds: &[Kind] = match (first, second) {
            ("brokers" | "config", "topics") | ("admin", "delete_topics") if !third.is_empty() => {
                scopes.insert(Scope::Topic(third.to_owned()));
                return;
            }
            ("admin", "reassign_partitions") => &[Kind::Partitions],
            ("brokers", "ids") => &[Kind::Brokers],
            ("config", "brokers") => &[Kind::BrokerConfigs],
            ("config", "users") => &[Kind::Quotas, Kind::Scram],
            ("config", "clients" | "ips") => &[Kind::Quotas],
            ("kafka-acl" | "kafka-acl-extended", _) => &[Kind::Acls, Kind::AclDecisions],
            ("delegation_token", _) => &[Kind::Tokens],
            ("latest_producer_id_block", _) => &[Kind::ProducerIds],
            ("feature", _) => &[Kind::Features],
            ("cluster", _) => &[Kind::ClusterId],
            _ => &[],
        };
        scopes.extend(kinds.iter().map(|kind| Scope::Kind(*kind)));
    }

    /// Like `add_record`, but skips KRaft-only records and applies [`Scope::bound`].
    pub fn add_change(record: &MetadataRecord, image: &MetadataImage, scopes: &mut BTreeSet<Scope>) {
        let is_kraft_only = matches!(
            record,
            MetadataRecord::FeatureLevel(_)
                | MetadataRecord::ZkMigrationState(_)
                | MetadataRecord::RegisterController(_)
                | MetadataRecord::UnregisterController(_)
        );
        if !is_kraft_only {
            Scope::add_record(record, image, scopes);
            Scope::bound(scopes);
        }
    }

    /// Adds the scopes that `record` affects. Call it before replaying the record on `image`.
    pub fn add_record(record: &MetadataRecord, image: &MetadataImage, scopes: &mut BTreeSet<Scope>) {
        let topic = |id| image.topics.name(id).map(|name| Scope::Topic(name.to_owned()));
        let touched = match record {
            MetadataRecord::Topic(record) => Some(Scope::Topic(record.name.clone())),
            MetadataRecord::Partition(record) => topic(record.topic_id),
            MetadataRecord::PartitionChange(record) => topic(record.topic_id),
            MetadataRecord::RemoveTopic(record) => topic(record.topic_id),
            MetadataRecord::Config(record) => Some(match record.resource_type {
                ConfigResource::Topic => Scope::Topic(record.resource_name.clone()),
                ConfigResource::Broker => Scope::Kind(Kind::BrokerConfigs),
                _ => Scope::Kind(Kind::OtherConfigs),
            }),
            MetadataRecord::ClientQuota(_) => Some(Scope::Kind(Kind::Quotas)),
            MetadataRecord::ProducerIds(_) => Some(Scope::Kind(Kind::ProducerIds)),
            MetadataRecord::AccessControlEntry(_) | MetadataRecord::RemoveAccessControlEntry(_) => {
                scopes.insert(Scope::Kind(Kind::AclDecisions));
                Some(Scope::Kind(Kind::Acls))
            }
            MetadataRecord::UserScramCredential(_) | MetadataRecord::RemoveUserScramCredential(_) => {
                Some(Scope::Kind(Kind::Scram))
            }
            MetadataRecord::DelegationToken(_) | MetadataRecord::RemoveDelegationToken(_) => {
                Some(Scope::Kind(Kind::Tokens))
            }
            MetadataRecord::RegisterBroker(_) | MetadataRecord::UnregisterBroker(_) => {
                // Entities that only KRaft can store are allowed once no broker is in ZooKeeper mode.
                scopes.extend([Kind::Acls, Kind::Quotas, Kind::Scram].map(Scope::Kind));
                // The brokers' releases determine whether CIDR ranges match.
                scopes.insert(Scope::Kind(Kind::AclDecisions));
                Some(Scope::Kind(Kind::Brokers))
            }
            MetadataRecord::FenceBroker(_)
            | MetadataRecord::UnfenceBroker(_)
            | MetadataRecord::BrokerRegistrationChange(_) => Some(Scope::Kind(Kind::Brokers)),
            // Feature levels and migration state decide which rules apply; a transaction can contain
            // anything.
            MetadataRecord::FeatureLevel(_)
            | MetadataRecord::ZkMigrationState(_)
            | MetadataRecord::RegisterController(_)
            | MetadataRecord::UnregisterController(_)
            | MetadataRecord::ClearElr(_)
            | MetadataRecord::BeginTransaction(_)
            | MetadataRecord::EndTransaction(_)
            | MetadataRecord::AbortTransaction(_) => Some(Scope::All),
            MetadataRecord::NoOp(_) => None,
        };
        scopes.extend(touched);
    }
}

impl Diff<'_> {
    /// Reports the differences of these kinds within `scope`. May also report other kinds.
    pub fn for_scope(&self, scope: &Scope, kinds: &BTreeSet<Kind>, sink: &mut dyn DiffSink) {
        match scope {
            Scope::All => self.for_kinds(kinds, sink),
            Scope::Kind(kind) if !kinds.contains(kind) => {}
            Scope::Kind(kind) => self.for_kind(*kind, sink),
            Scope::Topic(name) => {
                let zookeeper = self.observed.topics.get(name);
                let kraft = self.wanted.image.topics.get(name);
                if zookeeper.is_none() && kraft.is_none() {
                    self.orphaned_configs(name, sink);
                } else {
                    self.topic(name, zookeeper, kraft, sink);
                }
            }
        }
    }
}
