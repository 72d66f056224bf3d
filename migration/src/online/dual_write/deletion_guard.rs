//! The deletion guard: a plan with many deletions requires an operator override.

use std::collections::BTreeSet;

use itertools::Itertools;

use crate::legacy::paths::{quota_path, user_path};
use crate::legacy::{ConfigMap, LegacyCluster, QuotaName, configs};
use crate::znode::{ZkTransaction, ZnodeOp};

/// The entities that a plan deletes from ZooKeeper, by znode path.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Deletions {
    /// Deleted topics, including those recreated with a different id.
    pub topics: BTreeSet<String>,
    /// Resources that lose all their ACLs.
    pub acls: BTreeSet<String>,
    /// Brokers, users, clients, IPs and remaining topics that lose all configs, quotas and credentials.
    pub configs: BTreeSet<String>,
}

impl Deletions {
    /// Collects the deletions in a plan.
    pub fn from_plan(plan: &[ZkTransaction]) -> Deletions {
        let mut deletions = Deletions::default();
        let no_configs = configs::encode(&ConfigMap::new());
        for operation in plan.iter().flatten() {
            let path = operation.path();
            let names: Vec<&str> = path.split('/').skip(1).collect();
            let set = match (operation, &names[..]) {
                (ZnodeOp::Delete { .. }, ["brokers", "topics", _]) => &mut deletions.topics,
                (ZnodeOp::Delete { .. }, ["kafka-acl", _, _] | ["kafka-acl-extended", _, _, _]) => {
                    &mut deletions.acls
                }
                (ZnodeOp::Set { data, .. }, ["config", ..]) if *data == no_configs => &mut deletions.configs,
                _ => continue,
            };
            set.insert(path.to_owned());
        }
        deletions
    }

    /// Returns the deletions that are also in `other`.
    #[must_use]
    pub fn intersection(&self, other: &Deletions) -> Deletions {
        Deletions {
            topics: &self.topics & &other.topics,
            acls: &self.acls & &other.acls,
            configs: &self.configs & &other.configs,
        }
    }
}

/// Limits on how much a plan may delete without an operator override.
///
/// Without them, a wiped quorum or the log of another cluster would delete everything it does not know from
/// ZooKeeper (KAFKA-17146).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeletionGuard {
    /// Maximum percentage of topics, of resources with ACLs, or of entities with configs.
    pub percent_max: usize,
    /// Number of deletions of each kind that is allowed regardless of the percentage.
    pub always_allowed: usize,
}

/// A plan exceeds the deletion guard. None of it may be written without an operator override.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("would delete {0} from ZooKeeper; check that this is the quorum that migrated the cluster.")]
pub struct TooManyDeletionsError(String);

impl DeletionGuard {
    /// Checks that the deletions are within the limits. Topics already pending deletion do not count.
    ///
    /// # Errors
    ///
    /// [`TooManyDeletionsError`] lists what would be deleted.
    pub fn check(
        &self,
        deletions: &Deletions,
        observed: &LegacyCluster,
    ) -> Result<(), TooManyDeletionsError> {
        let mut deletions = deletions.clone();
        let is_live = |path: &String| {
            let name = path.strip_prefix("/brokers/topics/");
            name.is_some_and(|name| observed.live_topic(name).is_some())
        };
        deletions.topics.retain(is_live);
        let kinds = [
            ("topics", deletions.topics, observed.live_topics().count()),
            ("resources with ACLs", deletions.acls, observed.acls.len()),
            (
                "entities with configs",
                deletions.configs,
                entities_with_configs(observed),
            ),
        ];
        let excess = kinds
            .iter()
            .filter(|(_, paths, total)| self.is_exceeded(paths.len(), *total));
        let excess = excess
            .map(|(kind, paths, total)| describe(kind, paths, *total))
            .join(", ");
        if excess.is_empty() {
            Ok(())
        } else {
            Err(TooManyDeletionsError(excess))
        }
    }

    fn is_exceeded(&self, deleted: usize, total: usize) -> bool {
        deleted > self.always_allowed && deleted * 100 > total * self.percent_max
    }
}

fn entities_with_configs(observed: &LegacyCluster) -> usize {
    let topics = observed.topic_configs.iter();
    let topics = topics.filter(|(name, configs)| observed.topics.contains_key(*name) && !configs.is_empty());
    let brokers = observed
        .broker_configs
        .values()
        .filter(|configs| !configs.is_empty());
    let users = observed
        .scram
        .keys()
        .map(|(user, _)| user_path(&QuotaName::Named(user.clone())));
    let clients: BTreeSet<String> = observed.quotas.keys().map(quota_path).chain(users).collect();
    topics.count() + brokers.count() + clients.len()
}

/// Formats as `40 of 50 topics (/brokers/topics/a, /brokers/topics/b, /brokers/topics/c, …)`.
fn describe(kind: &str, paths: &BTreeSet<String>, total: usize) -> String {
    let examples = paths.iter().take(3).join(", ");
    let more = if paths.len() > 3 { ", …" } else { "" };
    format!("{} of {total} {kind} ({examples}{more})", paths.len())
}
