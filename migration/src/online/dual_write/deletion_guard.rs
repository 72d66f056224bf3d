//! The brake: a plan that would delete much is looked at by a person first.

use std::collections::BTreeSet;
use std::fmt;

use crate::legacy::paths::{quota_path, user_path};
use crate::legacy::{ConfigMap, LegacyCluster, QuotaName, configs};
use crate::znode::{Operation, Unit};

/// What a plan takes away from ZooKeeper, by the znodes that hold it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Deletions {
    /// Topics, those included that are made anew under another id.
    pub topics: BTreeSet<String>,
    /// Resources that lose all their ACLs.
    pub acls: BTreeSet<String>,
    /// Brokers, users, clients, addresses and living topics that lose all their configs, quotas and credentials.
    pub configs: BTreeSet<String>,
}

impl Deletions {
    /// The deletions in a plan.
    pub fn of(plan: &[Unit]) -> Deletions {
        let mut deletions = Deletions::default();
        let no_configs = configs::encode(&ConfigMap::new());
        for operation in plan.iter().flatten() {
            let path = operation.path();
            let names: Vec<&str> = path.split('/').skip(1).collect();
            let set = match (operation, &names[..]) {
                (Operation::Delete { .. }, ["brokers", "topics", _]) => &mut deletions.topics,
                (Operation::Delete { .. }, ["kafka-acl", _, _] | ["kafka-acl-extended", _, _, _]) => {
                    &mut deletions.acls
                }
                (Operation::Set { data, .. }, ["config", ..]) if *data == no_configs => {
                    &mut deletions.configs
                }
                _ => continue,
            };
            set.insert(path.to_owned());
        }
        deletions
    }

    /// Those that are among the others as well.
    #[must_use]
    pub fn and(&self, others: &Deletions) -> Deletions {
        Deletions {
            topics: &self.topics & &others.topics,
            acls: &self.acls & &others.acls,
            configs: &self.configs & &others.configs,
        }
    }
}

/// How much a plan may delete without a person's consent.
///
/// A quorum that was wiped, or the log of another cluster, would otherwise delete from ZooKeeper whatever it does not
/// know (KAFKA-17146).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Brake {
    /// Largest share of the topics, of the resources with ACLs, or of the entities with configs, in percent.
    pub percent_max: usize,
    /// So many of each may always go, however few there are.
    pub always: usize,
}

/// A plan would delete more than its brake allows. Nothing of it must be written before a person has agreed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("would delete {} from ZooKeeper; is this the quorum that took the cluster over?", List(.0))]
pub struct TooManyDeletions(
    /// Each kind of which too much would go.
    pub Vec<Excess>,
);

/// One kind of entity of which too much would go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Excess {
    /// What they are, in words.
    pub kind: &'static str,
    /// The znodes that would lose what they hold.
    pub paths: BTreeSet<String>,
    /// How many entities of the kind ZooKeeper has.
    pub of: usize,
}

impl Brake {
    /// Lets a plan pass with these deletions, if they are few. Only topics that would have lived on count.
    ///
    /// # Errors
    ///
    /// [`TooManyDeletions`] names what would be deleted.
    pub fn check(&self, deletions: &Deletions, observed: &LegacyCluster) -> Result<(), TooManyDeletions> {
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
            .into_iter()
            .map(|(kind, paths, of)| Excess { kind, paths, of });
        let excess: Vec<Excess> = excess.filter(|excess| self.is_exceeded_by(excess)).collect();
        if excess.is_empty() {
            Ok(())
        } else {
            Err(TooManyDeletions(excess))
        }
    }

    fn is_exceeded_by(&self, excess: &Excess) -> bool {
        let deleted = excess.paths.len();
        deleted > self.always && deleted * 100 > excess.of * self.percent_max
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

/// `40 of 50 topics (/brokers/topics/a, /brokers/topics/b, /brokers/topics/c, …)`.
struct List<'a>(&'a [Excess]);

impl fmt::Display for List<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, Excess { kind, paths, of }) in self.0.iter().enumerate() {
            let examples: Vec<&str> = paths.iter().take(3).map(String::as_str).collect();
            let more = if paths.len() > examples.len() { ", …" } else { "" };
            let comma = if index > 0 { ", " } else { "" };
            write!(
                f,
                "{comma}{} of {of} {kind} ({}{more})",
                paths.len(),
                examples.join(", ")
            )?;
        }
        Ok(())
    }
}
