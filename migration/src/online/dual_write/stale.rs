//! Finds the entities whose znodes differ from KRaft.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_protocol::{NodeId, PartitionId, Timestamp};

use crate::diff::acl_matrix::DecisionOptions;
use crate::diff::{ASSIGNMENT_FIELDS, Diff, DiffItem, DiffSink, Entity, Kind, Relation, Rule, Scope};
use crate::legacy::{LegacyCluster, QuotaEntity, QuotaName, ResourcePattern};
use crate::translate::project::Projection;

/// The kinds of metadata that a ZooKeeper-mode controller stores in znodes.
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
    /// Brokers whose configs differ; `None` is the cluster-wide default.
    pub(super) brokers: BTreeSet<Option<NodeId>>,
    /// Entities whose quotas or SCRAM credentials differ.
    pub(super) clients: BTreeSet<QuotaEntity>,
    pub(super) acls: BTreeSet<ResourcePattern>,
    pub(super) tokens: BTreeSet<String>,
    pub(super) producer_ids: bool,
    /// True if a reassignment request exists, which a ZooKeeper-mode controller would execute.
    pub(super) reassignments: bool,
    /// True if partition epochs are compared.
    compare_epochs: bool,
}

/// The differences in one topic.
#[derive(Debug, Default)]
pub(super) struct StaleTopic {
    /// True if the topic znode differs in its id or replica assignment.
    pub(super) assignment: bool,
    /// Partitions whose state differs or is missing.
    pub(super) states: BTreeSet<PartitionId>,
    /// Partitions whose znode version differs from their partition epoch.
    pub(super) epochs: BTreeSet<PartitionId>,
    pub(super) configs: bool,
}

impl Stale {
    /// Runs the diff, and adds the required writes that it does not report.
    pub(super) fn find(
        observed: &LegacyCluster,
        wanted: &Projection<'_>,
        scopes: &BTreeSet<Scope>,
        compare_epochs: bool,
    ) -> Stale {
        let covers_all = |scope: &Scope| matches!(scope, Scope::All | Scope::Kind(Kind::Partitions));
        let mut stale = Stale {
            reassignments: !observed.pending_reassignments.is_empty() && scopes.iter().any(covers_all),
            compare_epochs,
            ..Stale::default()
        };
        diff(observed, wanted, scopes, &KINDS, &mut stale);
        if mutant!(SkipsTopicConfigs) && scopes.contains(&Scope::All) {
            stale.topics.values_mut().for_each(|topic| topic.configs = false);
        }
        if mutant!(SkipsNewAcls) && scopes.contains(&Scope::All) {
            stale.acls.retain(|pattern| observed.acls.contains_key(pattern));
        }
        if mutant!(SkipsNewQuotas) && scopes.contains(&Scope::All) {
            stale
                .clients
                .retain(|entity| observed.quotas.contains_key(entity));
        }
        for topic in topics_in(observed, scopes) {
            stale.add_implied(topic, observed, wanted);
        }
        if scopes.contains(&Scope::All) || scopes.contains(&Scope::Kind(Kind::BrokerConfigs)) {
            stale.add_undecryptable(observed, wanted);
        }
        stale
    }

    /// Returns the scopes that contain the stale entities.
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

    /// Adds znodes that the diff treats as implied but a ZooKeeper-mode controller and Kafka's tools require:
    /// each topic's config znode and each partition's state. Also adds completed topic deletion requests.
    fn add_implied(&mut self, name: &str, observed: &LegacyCluster, wanted: &Projection<'_>) {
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

    /// Adds brokers with an undecryptable password that was deleted in KRaft. The diff skips these.
    fn add_undecryptable(&mut self, observed: &LegacyCluster, wanted: &Projection<'_>) {
        let wanted = wanted.broker_configs();
        let is_deleted = |broker, key| {
            wanted
                .get(broker)
                .is_none_or(|configs| !configs.contains_key(key))
        };
        let encrypted = observed.undecrypted_passwords.keys();
        let deleted = encrypted.filter(|(broker, key)| is_deleted(broker, key));
        self.brokers.extend(deleted.map(|(broker, _)| *broker));
    }

    fn topic(&mut self, name: String) -> &mut StaleTopic {
        self.topics.entry(name).or_default()
    }

    /// Returns true if a difference is written even though `rule` explains it.
    fn must_write(&self, rule: Rule) -> bool {
        match rule {
            Rule::PartitionEpochCoalesced => self.compare_epochs,
            // ZooKeeper cannot store it, or stores it in another form.
            Rule::IsrAsElr | Rule::NotRepresentable | Rule::KraftOnly => false,
            // ZooKeeper's next id is higher; lowering it would reuse ids after a rollback.
            Rule::ProducerIdsAhead => false,
            // These rules do not apply to the planned kinds.
            Rule::BrokerRegistration | Rule::AuthorizerDifference => false,
            // After a rollback, ZooKeeper must have the topic id that is in the brokers' log directories.
            Rule::DerivedTopicId => true,
            // The leftover znode would make creating the partition or topic fail in ZooKeeper mode.
            Rule::NoAssignment => true,
            // Deleted in KRaft, and nothing else would remove it.
            Rule::PendingDeletion | Rule::ConfigWithoutTopic | Rule::TokenExpired => true,
            // No release with ZooKeeper mode drops or moves these configs, so a user changed them.
            Rule::ConfigDropped | Rule::ConfigConverted | Rule::MinInsyncReplicas => true,
            // These explain differences only when KRaft runs without dual write.
            Rule::NoState
            | Rule::LeaderFenced
            | Rule::IsrRepaired
            | Rule::LeadershipAdvanced
            | Rule::ReassignmentCompleted
            | Rule::TokenRenewed
            | Rule::ProducerIdsAdvanced => true,
        }
    }
}

impl DiffSink for Stale {
    fn item(&mut self, item: DiffItem) {
        if !item.rule.is_none_or(|rule| self.must_write(rule)) {
            return;
        }
        match item.entity {
            Entity::Topic(name) => self.topic(name).assignment = true,
            Entity::Partition(name, id) => {
                let topic = self.topic(name);
                if item.rule == Some(Rule::PartitionEpochCoalesced) {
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

    fn lazy_item(&mut self, _: Kind, rule: Option<Rule>, make: &dyn Fn() -> DiffItem) {
        if rule.is_none_or(|rule| self.must_write(rule)) {
            self.item(make().with_rule(rule));
        }
    }

    fn count(&mut self, _: Kind, _: u64, _: u64) {}
}

/// Reports the differences of these `kinds` within `scopes`, by the rules of dual write.
pub(super) fn diff(
    observed: &LegacyCluster,
    wanted: &Projection<'_>,
    scopes: &BTreeSet<Scope>,
    kinds: &[Kind],
    sink: &mut dyn DiffSink,
) {
    let diff = Diff {
        observed,
        wanted,
        kraft_cluster_id: None,
        relation: Relation::DualWrite,
        // KRaft removes expired tokens. Until it does, they are written like any other.
        now: Timestamp(0),
        decisions: &DecisionOptions::default(),
        min_insync_replicas: None,
        salt: [0; 32],
    };
    let kinds = kinds.iter().copied().collect();
    for scope in scopes {
        diff.for_scope(scope, &kinds, sink);
    }
}

/// Returns the ZooKeeper topics within `scopes`, including those pending deletion.
fn topics_in<'a>(observed: &'a LegacyCluster, scopes: &'a BTreeSet<Scope>) -> BTreeSet<&'a str> {
    let covers_all = |scope: &Scope| {
        matches!(
            scope,
            Scope::All | Scope::Kind(Kind::Topics | Kind::Partitions | Kind::TopicConfigs)
        )
    };
    if scopes.iter().any(covers_all) {
        let names = observed.topics.keys().chain(&observed.pending_deletions);
        return names.map(String::as_str).collect();
    }
    let named = scopes.iter().filter_map(|scope| match scope {
        Scope::Topic(name) => Some(name.as_str()),
        Scope::All | Scope::Kind(_) => None,
    });
    named.collect()
}
