//! Updating an image from a partial image.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::any_image::any_image;
use crate::image::*;
use crate::records::*;

/// Returns all parts, including every topic of either image.
fn parts(images: [&MetadataImage; 2]) -> BTreeSet<ImagePart> {
    let topics = images.into_iter().flat_map(|image| image.topics.iter());
    let configured = images
        .into_iter()
        .flat_map(|image| image.configs.by_type(ConfigResource::Topic));
    let names = topics
        .map(|(name, _)| name)
        .chain(configured.map(|(name, _)| name));
    names
        .map(|name| ImagePart::Topic(name.to_owned()))
        .chain(ImagePart::NON_TOPIC)
        .collect()
}

/// Returns true if the record belongs to `part`.
fn belongs_to(part: &ImagePart, record: &MetadataRecord, image: &MetadataImage) -> bool {
    let topic = |id| {
        image
            .topics
            .name(id)
            .map(|name| ImagePart::Topic(name.to_owned()))
    };
    let owner = match record {
        MetadataRecord::Topic(record) => Some(ImagePart::Topic(record.name.clone())),
        MetadataRecord::Partition(record) => topic(record.topic_id),
        MetadataRecord::Config(record) => match record.resource_type {
            ConfigResource::Topic => Some(ImagePart::Topic(record.resource_name.clone())),
            ConfigResource::Broker => Some(ImagePart::BrokerConfigs),
            _ => None,
        },
        MetadataRecord::ClientQuota(_) => Some(ImagePart::Quotas),
        MetadataRecord::ProducerIds(_) => Some(ImagePart::ProducerIds),
        MetadataRecord::AccessControlEntry(_) => Some(ImagePart::Acls),
        MetadataRecord::UserScramCredential(_) => Some(ImagePart::Scram),
        MetadataRecord::DelegationToken(_) => Some(ImagePart::Tokens),
        _ => None,
    };
    owner.as_ref() == Some(part)
}

/// Returns these parts of an image.
fn partial_image(image: &MetadataImage, parts: &BTreeSet<ImagePart>) -> PartialImage {
    let mut partial = PartialImage::default();
    for part in parts {
        let records = image.records().filter(|record| belongs_to(part, record, image));
        partial.add(part.clone(), records).unwrap();
    }
    partial
}

proptest! {
    #[test]
    fn missing_records_cover_exactly_the_differences(
        before in any_image(),
        desired in any_image(),
    ) {
        let parts = parts([&before, &desired]);
        let partial = partial_image(&desired, &parts);
        let mut image = before.clone();
        for record in partial.missing_from(&before) {
            image.replay(record).unwrap();
        }
        prop_assert_eq!(&image.topics, &desired.topics);
        let configs = |image: &MetadataImage, resource| image.configs.0.get(&resource).cloned();
        for resource in [ConfigResource::Topic, ConfigResource::Broker] {
            prop_assert_eq!(configs(&image, resource), configs(&desired, resource));
        }
        prop_assert_eq!(&image.client_quotas, &desired.client_quotas);
        // Producer ids are never allocated twice.
        let next = |image: &MetadataImage| image.producer_ids.as_ref().map(|ids| ids.next_producer_id);
        prop_assert_eq!(next(&image), next(&desired).max(next(&before)));
        prop_assert_eq!(&image.acls, &desired.acls);
        prop_assert_eq!(&image.scram, &desired.scram);
        prop_assert_eq!(&image.tokens, &desired.tokens);
        prop_assert_eq!(&image.features, &before.features);
        prop_assert_eq!(&image.brokers, &before.brokers);
        prop_assert_eq!(partial.missing_from(&image), vec![]);
    }
}

/// A deleted topic's configs are removed explicitly, or Kafka may apply them to the next topic with that name
/// (KAFKA-16206).
#[test]
fn recreated_topic_loses_its_configs_and_other_parts_are_kept() {
    let topic = |name: &str, byte| TopicRecord {
        name: name.to_owned(),
        topic_id: kraft_bridge_protocol::Uuid([byte; 16]),
        ..Default::default()
    };
    let mut image = MetadataImage::default();
    image.replay(topic("stays", 1).into()).unwrap();
    image.replay(topic("again", 2).into()).unwrap();
    let config = |value: Option<&str>| ConfigRecord {
        resource_type: ConfigResource::Topic,
        resource_name: "again".to_owned(),
        name: "retention.ms".to_owned(),
        value: value.map(str::to_owned),
        ..Default::default()
    };
    image.replay(config(Some("5000")).into()).unwrap();
    let mut partial = PartialImage::default();
    partial
        .add(ImagePart::Topic("again".to_owned()), [topic("again", 3).into()])
        .unwrap();
    let removed = RemoveTopicRecord {
        topic_id: kraft_bridge_protocol::Uuid([2; 16]),
        ..Default::default()
    };
    assert_eq!(
        partial.missing_from(&image),
        [config(None).into(), removed.into(), topic("again", 3).into()]
    );
}
