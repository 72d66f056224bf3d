//! Partial images: the desired state of some parts of an image, and the records that lead to it.

use std::collections::{BTreeMap, BTreeSet};

use super::{ClientQuotas, MetadataImage, ReplayError, Topic};
use crate::records::{
    ConfigRecord, ConfigResource, MetadataRecord, ProducerIdsRecord, RemoveAccessControlEntryRecord,
    RemoveDelegationTokenRecord, RemoveTopicRecord, RemoveUserScramCredentialRecord, TopicRecord,
};

/// A part of an image that can be updated independently.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ImagePart {
    /// The named topic, with its partitions and configs.
    Topic(String),
    /// Configs of all brokers.
    BrokerConfigs,
    /// Client quotas.
    Quotas,
    /// The next producer id.
    ProducerIds,
    /// Access control entries.
    Acls,
    /// SCRAM credentials.
    Scram,
    /// Delegation tokens.
    Tokens,
}

impl ImagePart {
    /// All parts other than topics.
    pub const NON_TOPIC: [ImagePart; 6] = [
        ImagePart::BrokerConfigs,
        ImagePart::Quotas,
        ImagePart::ProducerIds,
        ImagePart::Acls,
        ImagePart::Scram,
        ImagePart::Tokens,
    ];
}

/// The desired state of some parts of an image. Other parts are unspecified.
#[derive(Clone, Debug, Default)]
pub struct PartialImage {
    parts: BTreeSet<ImagePart>,
    desired: MetadataImage,
    records: usize,
}

impl PartialImage {
    /// Adds a part, given as the records that build it from an empty image.
    ///
    /// # Errors
    ///
    /// [`ReplayError`] if the records conflict with each other or with parts added earlier.
    pub fn add(
        &mut self,
        part: ImagePart,
        records: impl IntoIterator<Item = MetadataRecord>,
    ) -> Result<(), ReplayError> {
        self.parts.insert(part);
        records.into_iter().try_for_each(|record| {
            self.records += 1;
            self.desired.replay(record)
        })
    }

    /// Returns the number of records that were added.
    pub fn records(&self) -> usize {
        self.records
    }

    /// Returns the records that make these parts of `image` match; empty if they already do. Removals come
    /// first, so that a topic can be replaced by one with the same name.
    pub fn missing_from(&self, image: &MetadataImage) -> Vec<MetadataRecord> {
        let mut records = Vec::new();
        let topics = self.topics().filter_map(|name| image.topics.get(name));
        for topic in topics.filter(|topic| !self.keeps(topic)) {
            // Remove each config explicitly, or Kafka from 3.8 on may apply it to the next topic with this
            // name.
            let before = image.configs.get(ConfigResource::Topic, &topic.name);
            records.extend(configs(ConfigResource::Topic, &topic.name, before, None));
            let removed = RemoveTopicRecord {
                topic_id: topic.id,
                ..Default::default()
            };
            records.push(removed.into());
        }
        for part in &self.parts {
            match part {
                ImagePart::Topic(name) => self.topic(name, image, &mut records),
                ImagePart::BrokerConfigs => self.broker_configs(image, &mut records),
                ImagePart::Quotas => self.quotas(image, &mut records),
                ImagePart::ProducerIds => self.producer_ids(image, &mut records),
                ImagePart::Acls => self.acls(image, &mut records),
                ImagePart::Scram => self.scram(image, &mut records),
                ImagePart::Tokens => self.tokens(image, &mut records),
            }
        }
        records
    }

    fn topics(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().filter_map(|part| match part {
            ImagePart::Topic(name) => Some(name.as_str()),
            _ => None,
        })
    }

    /// Returns true if the topic can be updated in place: it has the same id and loses no partition, which no
    /// record could express.
    fn keeps(&self, topic: &Topic) -> bool {
        let desired = self.desired.topics.get(&topic.name);
        desired.is_some_and(|desired| {
            let mut indexes = topic.partitions.keys();
            desired.id == topic.id && indexes.all(|index| desired.partitions.get(index).is_some())
        })
    }

    fn topic(&self, name: &str, image: &MetadataImage, records: &mut Vec<MetadataRecord>) {
        let before = image.topics.get(name);
        let existing = before.filter(|topic| self.keeps(topic));
        if let Some(topic) = self.desired.topics.get(name) {
            if existing.is_none() {
                records.push(TopicRecord::new(name, topic.id).into());
            }
            for (index, partition) in &topic.partitions {
                if existing.and_then(|existing| existing.partitions.get(index)) != Some(partition) {
                    records.push(
                        partition
                            .record(topic.id, *index, image.metadata_version())
                            .into(),
                    );
                }
            }
        }
        // A removed topic has already lost its configs.
        let (resource, is_removed) = (ConfigResource::Topic, before.is_some() && existing.is_none());
        let before = image.configs.get(resource, name).filter(|_| !is_removed);
        let desired = self.desired.configs.get(resource, name);
        records.extend(configs(resource, name, before, desired));
    }

    fn broker_configs(&self, image: &MetadataImage, records: &mut Vec<MetadataRecord>) {
        let resource = ConfigResource::Broker;
        let both = image
            .configs
            .by_type(resource)
            .chain(self.desired.configs.by_type(resource));
        let names: BTreeSet<&str> = both.map(|(name, _)| name).collect();
        for name in names {
            let (before, desired) = (
                image.configs.get(resource, name),
                self.desired.configs.get(resource, name),
            );
            records.extend(configs(resource, name, before, desired));
        }
    }

    /// The next producer id only increases, so that no id is allocated twice.
    fn producer_ids(&self, image: &MetadataImage, records: &mut Vec<MetadataRecord>) {
        let next = |ids: &ProducerIdsRecord| ids.next_producer_id;
        let before = image.producer_ids.as_ref().map(next);
        let desired = self.desired.producer_ids.iter();
        let desired = desired.filter(|desired| Some(next(desired)) > before);
        records.extend(desired.cloned().map(MetadataRecord::from));
    }

    fn quotas(&self, image: &MetadataImage, records: &mut Vec<MetadataRecord>) {
        let (before, desired) = (&image.client_quotas.0, &self.desired.client_quotas.0);
        let entities: BTreeSet<_> = before.keys().chain(desired.keys()).collect();
        for entity in entities {
            let changes = changes(before.get(entity), desired.get(entity)).into_iter();
            records.extend(changes.map(|(key, value)| ClientQuotas::record(entity, key, value.copied())));
        }
    }

    fn acls(&self, image: &MetadataImage, records: &mut Vec<MetadataRecord>) {
        let (before, desired) = (&image.acls, &self.desired.acls);
        let removals = before.values().filter(|acl| desired.get(acl.id).is_none());
        records.extend(removals.map(|acl| {
            MetadataRecord::from(RemoveAccessControlEntryRecord {
                id: acl.id,
                ..Default::default()
            })
        }));
        let upserts = desired.values().filter(|acl| before.get(acl.id) != Some(*acl));
        records.extend(upserts.cloned().map(MetadataRecord::from));
    }

    fn scram(&self, image: &MetadataImage, records: &mut Vec<MetadataRecord>) {
        let changes = changes(Some(&*image.scram), Some(&*self.desired.scram)).into_iter();
        records.extend(changes.map(|((name, mechanism), credential)| match credential {
            Some(credential) => credential.clone().into(),
            None => MetadataRecord::from(RemoveUserScramCredentialRecord {
                name: name.clone(),
                mechanism: *mechanism,
                ..Default::default()
            }),
        }));
    }

    fn tokens(&self, image: &MetadataImage, records: &mut Vec<MetadataRecord>) {
        let changes = changes(Some(&*image.tokens), Some(&*self.desired.tokens)).into_iter();
        records.extend(changes.map(|(token_id, token)| match token {
            Some(token) => token.clone().into(),
            None => MetadataRecord::from(RemoveDelegationTokenRecord {
                token_id: token_id.clone(),
                ..Default::default()
            }),
        }));
    }
}

fn configs<'a>(
    resource_type: ConfigResource,
    resource_name: &'a str,
    before: Option<&'a BTreeMap<String, String>>,
    desired: Option<&'a BTreeMap<String, String>>,
) -> impl Iterator<Item = MetadataRecord> + 'a {
    let changes = changes(before, desired).into_iter();
    changes.map(move |(name, value)| {
        ConfigRecord::new(resource_type, resource_name, name, value.cloned()).into()
    })
}

/// Returns the removed keys, followed by the new and changed entries.
fn changes<'a, K: Ord, V: PartialEq>(
    before: Option<&'a BTreeMap<K, V>>,
    desired: Option<&'a BTreeMap<K, V>>,
) -> Vec<(&'a K, Option<&'a V>)> {
    let is_removed = |key: &&K| desired.is_none_or(|desired| !desired.contains_key(*key));
    let removals = before.into_iter().flat_map(BTreeMap::keys).filter(is_removed);
    let is_changed = |(key, value): &(&K, &V)| before.and_then(|before| before.get(*key)) != Some(*value);
    let upserts = desired.into_iter().flatten().filter(is_changed);
    let removals = removals.map(|key| (key, None));
    removals
        .chain(upserts.map(|(key, value)| (key, Some(value))))
        .collect()
}
