//! Splits the ZooKeeper metadata into chunks that are committed one at a time.

use std::collections::BTreeSet;

use kraft_bridge_metadata::image::{ImagePart, MetadataImage, PartialImage};

use crate::diff::{Kind, Scope};
use crate::legacy::LegacyCluster;
use crate::online::driver::error::MigrationStepError;
use crate::translate::Translation;

/// Number of records at which a chunk is full. Bounds how long broker heartbeats are delayed.
const CHUNK_RECORDS: usize = 10_000;

/// Returns the topics, configs and quotas within `scopes`, usually a small part of the cluster.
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

/// Returns the image parts within `scopes`, including topics that only `image` has, to delete them.
pub(super) fn parts(
    scopes: &BTreeSet<Scope>,
    cluster: &LegacyCluster,
    image: &MetadataImage,
) -> BTreeSet<ImagePart> {
    let mut parts = BTreeSet::new();
    let all_topics = || {
        let known = image.topics.iter().map(|(name, _)| name);
        let names = cluster.topics.keys().map(String::as_str).chain(known);
        names.map(|name| ImagePart::Topic(name.to_owned())).collect()
    };
    for scope in scopes {
        match scope {
            Scope::All => {
                parts.append(&mut all_topics());
                parts.extend(ImagePart::NON_TOPIC);
            }
            Scope::Topic(name) => {
                if mutant!(KeepsDeletedTopics) && cluster.live_topic(name).is_none() {
                    continue;
                }
                if mutant!(SkipsKnownTopics) && image.topics.get(name).is_some() {
                    continue;
                }
                parts.insert(ImagePart::Topic(name.clone()));
            }
            Scope::Kind(kind) => match kind {
                Kind::Topics | Kind::Partitions | Kind::TopicConfigs => parts.append(&mut all_topics()),
                Kind::BrokerConfigs => drop(parts.insert(ImagePart::BrokerConfigs)),
                Kind::Quotas => drop(parts.insert(ImagePart::Quotas)),
                Kind::ProducerIds => drop(parts.insert(ImagePart::ProducerIds)),
                Kind::Acls => drop(parts.insert(ImagePart::Acls)),
                Kind::Scram => drop(parts.insert(ImagePart::Scram)),
                Kind::Tokens => drop(parts.insert(ImagePart::Tokens)),
                // Brokers register themselves, and the log has its own feature levels.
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

/// Translates `parts` into chunks.
///
/// # Errors
///
/// Yields [`MigrationStepError::Rejected`] if the metadata in ZooKeeper is inconsistent.
pub(super) fn into_chunks<'a>(
    translation: &'a Translation<'a>,
    parts: BTreeSet<ImagePart>,
) -> impl Iterator<Item = Result<PartialImage, MigrationStepError>> + 'a {
    let mut parts = parts.into_iter().peekable();
    std::iter::from_fn(move || {
        parts.peek()?;
        let mut chunk = PartialImage::default();
        while chunk.records() < CHUNK_RECORDS
            && let Some(part) = parts.next()
        {
            let records = translation.records_for(&part);
            if let Err(error) = chunk.add(part, records) {
                return Some(Err(MigrationStepError::Rejected(format!(
                    "the metadata in ZooKeeper is inconsistent: {error}"
                ))));
            }
        }
        Some(Ok(chunk))
    })
}
