//! What ZooKeeper holds, cut into pieces that the log takes one after the other.

use std::collections::BTreeSet;

use kraft_bridge_metadata::image::{Excerpt, MetadataImage, Part};

use crate::diff::{Kind, Scope};
use crate::legacy::LegacyCluster;
use crate::online::driver::error::NotMigrated;
use crate::translate::Translation;

/// A piece that has so many records is full: the controller is not kept from brokers' heartbeats for longer than they take.
const RECORDS: usize = 10_000;

/// The topics, configs and quotas that a scope may touch: few of a large cluster.
pub(super) fn touched(scopes: &BTreeSet<Scope>, cluster: &LegacyCluster) -> LegacyCluster {
    let has = |kind| scopes.contains(&Scope::All) || scopes.contains(&Scope::Kind(kind));
    let mut touched = LegacyCluster::default();
    if has(Kind::BrokerConfigs) {
        touched.broker_configs.clone_from(&cluster.broker_configs);
    }
    if has(Kind::Quotas) {
        touched.quotas.clone_from(&cluster.quotas);
    }
    if has(Kind::Topics) {
        touched.topics.clone_from(&cluster.topics);
        touched.topic_configs.clone_from(&cluster.topic_configs);
        touched.pending_deletions.clone_from(&cluster.pending_deletions);
    }
    for scope in scopes {
        let Scope::Topic(name) = scope else { continue };
        if cluster.pending_deletions.contains(name) {
            touched.pending_deletions.insert(name.clone());
        }
        let topic = cluster.topics.get(name);
        touched
            .topics
            .extend(topic.map(|topic| (name.clone(), topic.clone())));
        let configs = cluster.topic_configs.get(name);
        touched
            .topic_configs
            .extend(configs.map(|configs| (name.clone(), configs.clone())));
    }
    touched
}

/// What the log has to say of all that a scope may touch. `image` is the log's: what only it knows has to go.
pub(super) fn parts(
    scopes: &BTreeSet<Scope>,
    cluster: &LegacyCluster,
    image: &MetadataImage,
) -> BTreeSet<Part> {
    let mut parts = BTreeSet::new();
    let all_topics = || {
        let known = image.topics.iter().map(|(name, _)| name);
        let names = cluster.topics.keys().map(String::as_str).chain(known);
        names.map(|name| Part::Topic(name.to_owned())).collect()
    };
    for scope in scopes {
        match scope {
            Scope::All => {
                parts.append(&mut all_topics());
                parts.extend(Part::OF_NO_TOPIC);
            }
            Scope::Topic(name) if mutant!(KeepsWhatIsGone) && cluster.live_topic(name).is_none() => {}
            Scope::Topic(name) if mutant!(TrustsKnownTopics) && image.topics.get(name).is_some() => {}
            Scope::Topic(name) => drop(parts.insert(Part::Topic(name.clone()))),
            Scope::Kind(kind) => match kind {
                Kind::Topics | Kind::Partitions | Kind::TopicConfigs => parts.append(&mut all_topics()),
                Kind::BrokerConfigs => drop(parts.insert(Part::BrokerConfigs)),
                Kind::Quotas => drop(parts.insert(Part::Quotas)),
                Kind::ProducerIds => drop(parts.insert(Part::ProducerIds)),
                Kind::Acls => drop(parts.insert(Part::Acls)),
                Kind::Scram => drop(parts.insert(Part::Scram)),
                Kind::Tokens => drop(parts.insert(Part::Tokens)),
                // Brokers register by themselves, and the log knows its own levels.
                Kind::ClusterId
                | Kind::Features
                | Kind::Brokers
                | Kind::OtherConfigs
                | Kind::AclDecisions => {}
            },
        }
    }
    parts
}

/// These parts as ZooKeeper has them, in pieces.
///
/// # Errors
///
/// An item is [`NotMigrated::Refused`] when what ZooKeeper holds contradicts itself.
pub(super) fn excerpts<'a>(
    translation: &'a Translation<'a>,
    parts: BTreeSet<Part>,
) -> impl Iterator<Item = Result<Excerpt, NotMigrated>> + 'a {
    let mut parts = parts.into_iter().peekable();
    std::iter::from_fn(move || {
        parts.peek()?;
        let mut excerpt = Excerpt::default();
        while excerpt.records() < RECORDS
            && let Some(part) = parts.next()
        {
            let records = translation.of(&part);
            if let Err(error) = excerpt.add(part, records) {
                return Some(Err(NotMigrated::Refused(format!(
                    "what ZooKeeper holds contradicts itself: {error}"
                ))));
            }
        }
        Some(Ok(excerpt))
    })
}
