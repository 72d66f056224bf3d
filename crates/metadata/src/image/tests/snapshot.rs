//! An image's records round-trip, and match those of Apache Kafka's snapshots.

use std::fs;
use std::path::Path;

use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::{Offset, Uuid};
use proptest::prelude::*;

use super::any_image::{any_image, level};
use crate::image::*;
use crate::records::*;
use crate::release::Release;

/// Returns the values of a snapshot's data records.
fn values(path: &Path) -> Vec<Vec<u8>> {
    let bytes = fs::read(path).unwrap();
    let (mut values, mut position) = (Vec::new(), 0);
    while position < bytes.len() {
        let (batch, length) = Batch::decode(&bytes[position..]).unwrap();
        let records = batch.records().map(Result::unwrap);
        values.extend(
            records
                .filter(|record| record.key.is_none())
                .map(|record| record.value.to_vec()),
        );
        position += length;
    }
    values
}

fn image_of(values: &[Vec<u8>]) -> MetadataImage {
    let mut image = MetadataImage::default();
    for value in values {
        image.replay(MetadataRecord::decode(value).unwrap().0).unwrap();
    }
    image
}

fn encoded(image: &MetadataImage) -> Vec<Vec<u8>> {
    image.encoded_records().map(Result::unwrap).collect()
}

/// Returns the record types in order of first occurrence.
fn kinds(values: &[Vec<u8>]) -> Vec<&'static str> {
    let mut kinds = Vec::new();
    for value in values {
        let name = MetadataRecord::decode(value).unwrap().0.name();
        if !kinds.contains(&name) {
            kinds.push(name);
        }
    }
    kinds
}

/// Returns the name and records of each snapshot fixture for a release.
fn snapshots(release: &str) -> Vec<(String, Vec<Vec<u8>>)> {
    let logs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../fixtures/logs");
    let listed = fs::read_dir(logs.join(release).join("__cluster_metadata-0")).unwrap();
    let paths = listed.map(|entry| entry.unwrap().path());
    let snapshots = paths.filter(|path| {
        path.extension()
            .is_some_and(|extension| extension == "checkpoint")
    });
    // The file at offset 0 holds bootstrap records (KIP-1170), which are not written from an image.
    let snapshots = snapshots.filter(|path| !path.ends_with("00000000000000000000-0000000000.checkpoint"));
    snapshots
        .map(|path| (path.display().to_string(), values(&path)))
        .collect()
}

fn assert_matches_kafka_snapshots(release: &str, records_max: usize) {
    let snapshots = snapshots(release);
    let longest = snapshots.iter().map(|(_, values)| values.len()).max();
    assert_eq!(longest, Some(records_max));
    for (name, mut expected) in snapshots {
        let mut actual = encoded(&image_of(&expected));
        assert_eq!(kinds(&actual), kinds(&expected), "{name}");
        // Kafka writes records of one type in hash map order.
        actual.sort();
        expected.sort();
        assert_eq!(actual, expected, "{name}");
    }
}

#[test]
fn kafka_3_9_snapshots_round_trip_byte_for_byte() {
    assert_matches_kafka_snapshots("3.9.2", 61);
}

#[test]
fn newest_kafka_snapshots_round_trip_byte_for_byte() {
    let newest = "4.4.0";
    assert_eq!(newest.parse(), Ok(Release::NEWEST));
    assert_matches_kafka_snapshots(newest, 66);
}

#[test]
fn field_unsupported_by_the_metadata_version_is_an_error() {
    let mut image = MetadataImage::default();
    let register = RegisterBrokerRecord {
        log_dirs: vec![Uuid([1; 16])],
        ..Default::default()
    };
    image.replay(level(14)).unwrap();
    image.replay(register.into()).unwrap();
    let errors: Vec<String> = image
        .encoded_records()
        .filter_map(Result::err)
        .map(|error| error.to_string())
        .collect();
    assert_eq!(
        errors,
        ["RegisterBrokerRecord version 2 has no field log_dirs, which is set"]
    );
}

proptest! {
    #[test]
    fn image_round_trips_through_its_records(image in any_image()) {
        prop_assert_eq!(image_of(&encoded(&image)), image);
    }

    #[test]
    fn compact_replay_builds_the_same_image(image in any_image()) {
        let mut replay = Replay::compact();
        for record in image.records() {
            replay.push(Offset(0), record).unwrap();
        }
        let compact = replay.image();
        prop_assert!(compact.topics.iter().filter(|(_, topic)| !topic.partitions.is_packed()).count() <= 1);
        prop_assert_eq!(compact, &image);
        prop_assert!(image.acls.values().all(|acl| compact.acls.contains_binding(acl)));
    }
}
