//! Clones of an image, which share unchanged data.

use std::collections::BTreeMap;

use itertools::EitherOrBoth;
use kraft_bridge_protocol::Uuid;
use proptest::prelude::*;

use super::any_image::any_image;
use crate::image::*;

fn by_id(image: &MetadataImage) -> BTreeMap<Uuid, Topic> {
    let topics = image.topics.iter();
    topics.map(|(_, topic)| (topic.id, topic.clone())).collect()
}

proptest! {
    #[test]
    fn clone_is_independent_and_reports_changed_topics(
        original in any_image(),
        other in any_image(),
    ) {
        let records: Vec<_> = original.records().collect();
        let mut copy = original.clone();
        prop_assert_eq!(copy.topics.changed(&original.topics).count(), 0);
        for (_, topic) in original.topics.iter().step_by(2) {
            copy.topics.remove(topic.id).unwrap();
        }
        for record in other.records() {
            // Many of these records conflict with the image.
            let _ignored = copy.replay(record);
        }
        prop_assert_eq!(original.records().collect::<Vec<_>>(), records);

        let mut topics = by_id(&original);
        for topic in copy.topics.changed(&original.topics) {
            match topic {
                EitherOrBoth::Left(old) => prop_assert_eq!(topics.remove(&old.id), Some(old.clone())),
                EitherOrBoth::Right(new) => prop_assert_eq!(topics.insert(new.id, new.clone()), None),
                EitherOrBoth::Both(old, new) => {
                    prop_assert_eq!(topics.insert(new.id, new.clone()), Some(old.clone()));
                }
            }
        }
        prop_assert_eq!(topics, by_id(&copy));
    }
}
