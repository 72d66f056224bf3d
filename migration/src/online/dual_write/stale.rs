//! What ZooKeeper does not hold as KRaft says it, znode by znode.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_protocol::{NodeId, PartitionId, Timestamp};

use crate::diff::acl_matrix::DecisionOptions;
use crate::diff::{ASSIGNMENT_FIELDS, Diff, Entity, Item, Kind, Relation, Rule, Scope, Sink};
use crate::legacy::{LegacyCluster, QuotaEntity, QuotaName, ResourcePattern};
use crate::translate::project::Projection;

/// What ZooKeeper mode keeps in znodes that its controller writes.
const KINDS: [Kind; 9] = [
    Kind::Topics,
    Kind::Partitions,
    Kind::TopicConfigs,
    Kind::BrokerConfigs,
    Kind::Quotas,
    Kind::Scram,
    Kind::Acls,
    Kind::Tokens,
    Kind::ProducerIds,
];

/// Entities whose znodes have to be written.
#[derive(Debug, Default)]
pub(super) struct Stale {
    pub(super) topics: BTreeMap<String, StaleTopic>,
    /// Whose configs differ, `None` for the default of all brokers.
    pub(super) brokers: BTreeSet<Option<NodeId>>,
    /// Whose quotas or SCRAM credentials differ.
    pub(super) clients: BTreeSet<QuotaEntity>,
    pub(super) acls: BTreeSet<ResourcePattern>,
    pub(super) tokens: BTreeSet<String>,
    pub(super) producer_ids: bool,
    /// Whether there is a request to reassign partitions, which a ZooKeeper-mode controller would heed.
    pub(super) reassignments: bool,
    /// Whether a partition's epoch counts as a difference.
    heeds_epochs: bool,
}

/// What differs of a topic that may be there on both sides.
#[derive(Debug, Default)]
pub(super) struct StaleTopic {
    /// Its own znode: its id, and the replicas of its partitions.
    pub(super) assignment: bool,
    /// Partitions that have another state, or none.
    pub(super) states: BTreeSet<PartitionId>,
    /// Partitions that have been written less often than they have changed, or more often.
    pub(super) epochs: BTreeSet<PartitionId>,
    pub(super) configs: bool,
}

impl Stale {
    /// Asks the diff, and adds what no difference tells of.
    pub(super) fn find(
        observed: &LegacyCluster,
        wanted: &Projection<'_>,
        scopes: &BTreeSet<Scope>,
        heeds_epochs: bool,
    ) -> Stale {
        let are_all = |scope: &Scope| matches!(scope, Scope::All | Scope::Kind(Kind::Partitions));
        let mut stale = Stale {
            reassignments: !observed.pending_reassignments.is_empty() && scopes.iter().any(are_all),
            heeds_epochs,
            ..Stale::default()
        };
        let diff = Diff {
            observed,
            wanted,
            kraft_cluster_id: None,
            relation: Relation::DualWrite,
            // KRaft removes tokens that have expired. Until then they are as good as others.
            now: Timestamp(0),
            decisions: &DecisionOptions::default(),
            min_insync_replicas: None,
            salt: [0; 32],
        };
        let kinds = BTreeSet::from(KINDS);
        for scope in scopes {
            diff.within(scope, &kinds, &mut stale);
        }
        if mutant!(OverlooksTopicConfigs) && scopes.contains(&Scope::All) {
            stale.topics.values_mut().for_each(|topic| topic.configs = false);
        }
        if mutant!(OverlooksNewAcls) && scopes.contains(&Scope::All) {
            stale.acls.retain(|pattern| observed.acls.contains_key(pattern));
        }
        if mutant!(OverlooksNewQuotas) && scopes.contains(&Scope::All) {
            stale.clients.retain(|of| observed.quotas.contains_key(of));
        }
        for topic in topics_in(observed, scopes) {
            stale.add_untold(topic, observed, wanted);
        }
        if scopes.contains(&Scope::All) || scopes.contains(&Scope::Kind(Kind::BrokerConfigs)) {
            stale.add_unopened(observed, wanted);
        }
        stale
    }

    /// Where these entities are.
    pub(super) fn scopes(self) -> BTreeSet<Scope> {
        let kinds = [
            (!self.brokers.is_empty(), Kind::BrokerConfigs),
            (!self.clients.is_empty(), Kind::Quotas),
            (!self.clients.is_empty(), Kind::Scram),
            (!self.acls.is_empty(), Kind::Acls),
            (!self.tokens.is_empty(), Kind::Tokens),
            (self.producer_ids, Kind::ProducerIds),
            (self.reassignments, Kind::Partitions),
        ];
        let kinds = kinds.into_iter().filter(|(differs, _)| *differs);
        let topics = self.topics.into_keys().map(Scope::Topic);
        topics.chain(kinds.map(|(_, kind)| Scope::Kind(kind))).collect()
    }

    /// Adds what both sides take for granted, but a ZooKeeper-mode controller and Kafka's tools do not: each topic has
    /// a znode for its configs, each partition one for its state. And requests to delete a topic are done.
    fn add_untold(&mut self, name: &str, observed: &LegacyCluster, wanted: &Projection<'_>) {
        if observed.pending_deletions.contains(name) {
            self.topic(name.to_owned());
        }
        let (Some(zookeeper), Some(kraft)) = (observed.topics.get(name), wanted.image.topics.get(name))
        else {
            return;
        };
        if !observed.topic_configs.contains_key(name) {
            self.topic(name.to_owned()).configs = true;
        }
        for (id, partition) in &zookeeper.partitions {
            if partition.state.is_none() && kraft.partitions.get(id).is_some() {
                self.topic(name.to_owned()).states.insert(*id);
            }
        }
    }

    /// Adds brokers of which ZooKeeper has a password that is gone in KRaft. What could not be opened is compared with nothing.
    fn add_unopened(&mut self, observed: &LegacyCluster, wanted: &Projection<'_>) {
        let wanted = wanted.broker_configs();
        let is_gone = |broker, key| {
            wanted
                .get(broker)
                .is_none_or(|configs| !configs.contains_key(key))
        };
        let unopened = observed.unopened_passwords.keys();
        let gone = unopened.filter(|(broker, key)| is_gone(broker, key));
        self.brokers.extend(gone.map(|(broker, _)| *broker));
    }

    fn topic(&mut self, name: String) -> &mut StaleTopic {
        self.topics.entry(name).or_default()
    }

    /// Whether something is written although, by this rule, both sides may differ in it.
    fn heeds(&self, rule: Rule) -> bool {
        match rule {
            Rule::PartitionEpochCounted => self.heeds_epochs,
            // ZooKeeper has no place for it, or holds the same in its own way.
            Rule::IsrAsElr | Rule::NotRepresentable | Rule::KraftOnly => false,
            // The next id in ZooKeeper is higher: a lower one would be given out again after going back.
            Rule::ProducerIdsAhead => false,
            // They are not of these kinds.
            Rule::BrokerRegistration | Rule::AuthorizerOfMode => false,
            // After going back brokers must find the id that KRaft has given their directories.
            Rule::DerivedTopicId => true,
            // Whoever adds the partition, or makes the topic, in ZooKeeper mode would fail at what is there.
            Rule::NoAssignment => true,
            // Gone in KRaft, and nobody else will remove it.
            Rule::PendingDeletion | Rule::ConfigWithoutTopic | Rule::TokenExpired => true,
            // Where there are brokers in ZooKeeper mode, no release has dropped or moved it: somebody has changed it.
            Rule::ConfigDropped | Rule::MinInsyncReplicas => true,
            // These are of a KRaft side that has gone on alone.
            Rule::NoState
            | Rule::LeaderFenced
            | Rule::IsrMended
            | Rule::LeadershipMovedOn
            | Rule::ReassignmentCompleted
            | Rule::TokenRenewed
            | Rule::ProducerIdsMovedOn => true,
        }
    }
}

impl Sink for Stale {
    fn item(&mut self, item: Item) {
        if !item.rule.is_none_or(|rule| self.heeds(rule)) {
            return;
        }
        match item.entity {
            Entity::Topic(name) => self.topic(name).assignment = true,
            Entity::Partition(name, id) => {
                let topic = self.topic(name);
                if item.rule == Some(Rule::PartitionEpochCounted) {
                    topic.epochs.insert(id);
                } else if item.field.is_some_and(|field| ASSIGNMENT_FIELDS.contains(&field)) {
                    topic.assignment = true;
                } else {
                    topic.assignment |= item.field.is_none() && item.rule != Some(Rule::NoAssignment);
                    topic.states.insert(id);
                }
            }
            Entity::TopicConfig(name, _) => self.topic(name).configs = true,
            Entity::BrokerConfig(broker, _) => drop(self.brokers.insert(broker)),
            Entity::Quota(entity, _) => drop(self.clients.insert(entity)),
            Entity::Scram(user, _) => drop(self.clients.insert(QuotaEntity::User(QuotaName::Named(user)))),
            Entity::Acl(pattern, _) => drop(self.acls.insert(pattern)),
            Entity::Token(id) => drop(self.tokens.insert(id)),
            Entity::ProducerIds => self.producer_ids = true,
            Entity::ClusterId
            | Entity::Decision(_)
            | Entity::Feature(_)
            | Entity::Broker(_)
            | Entity::OtherConfig(..) => {}
        }
    }

    fn offer(&mut self, _: Kind, rule: Option<Rule>, make: &dyn Fn() -> Item) {
        if rule.is_none_or(|rule| self.heeds(rule)) {
            self.item(make().because(rule));
        }
    }

    fn count(&mut self, _: Kind, _: u64, _: u64) {}
}

/// Topics of ZooKeeper that these scopes are about, those pending deletion included.
fn topics_in<'a>(observed: &'a LegacyCluster, scopes: &'a BTreeSet<Scope>) -> BTreeSet<&'a str> {
    let are_all = |scope: &Scope| {
        matches!(
            scope,
            Scope::All | Scope::Kind(Kind::Topics | Kind::Partitions | Kind::TopicConfigs)
        )
    };
    if scopes.iter().any(are_all) {
        let names = observed.topics.keys().chain(&observed.pending_deletions);
        return names.map(String::as_str).collect();
    }
    let named = scopes.iter().filter_map(|scope| match scope {
        Scope::Topic(name) => Some(name.as_str()),
        Scope::All | Scope::Kind(_) => None,
    });
    named.collect()
}
