//! Compares records with the bytes and JSON from Kafka's serializer (`fixtures/records/`).

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use kraft_bridge_protocol::Uuid;
use serde_json::{Map, Value, json};

use super::*;
use crate::release::{MetadataVersion, Release};

/// One test case, as serialized by Kafka.
struct Golden {
    /// File name and case name.
    title: String,
    json: Map<String, Value>,
    bytes: Vec<u8>,
}

/// Loads the cases by record and version. Each `<record>-v<version>.hex` holds blocks of name, JSON and
/// bytes.
fn golden() -> BTreeMap<(String, i16), Vec<Golden>> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../fixtures/records");
    let mut golden = BTreeMap::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap();
        let Some((record, version)) = name.strip_suffix(".hex").and_then(|name| name.split_once("-v")) else {
            continue;
        };
        let text = fs::read_to_string(&path).unwrap();
        let blocks = text.split_once('\n').unwrap().1.split("\n\n");
        let values = blocks.map(|block| {
            let [value, json, bytes] = block.lines().collect::<Vec<_>>().try_into().unwrap();
            Golden {
                title: format!("{name}: {value}"),
                json: serde_json::from_str(json).unwrap(),
                bytes: unhex(bytes),
            }
        });
        golden.insert((record.to_owned(), version.parse().unwrap()), values.collect());
    }
    golden
}

fn unhex(text: &str) -> Vec<u8> {
    (0..text.len())
        .step_by(2)
        .map(|index| u8::from_str_radix(&text[index..index + 2], 16).unwrap())
        .collect()
}

/// Returns a record's fields as JSON.
fn to_json(record: &MetadataRecord) -> Map<String, Value> {
    let Value::Object(mut tagged) = serde_json::to_value(record).unwrap() else {
        panic!("a record must serialize to an object");
    };
    let Value::Object(data) = tagged["data"].take() else {
        panic!("a record's data must be an object");
    };
    data
}

/// Converts Kafka's JSON to this crate's format: enum codes become names, and -1 for "none" becomes null.
fn from_kafka_json(record: &str, mut json: Map<String, Value>) -> Map<String, Value> {
    for (field, value) in &mut json {
        match value {
            Value::Array(items) => {
                for item in items.iter_mut().filter_map(Value::as_object_mut) {
                    *item = from_kafka_json(record, std::mem::take(item));
                }
            }
            Value::Number(number) => {
                if let Some(named) = number.as_i64().and_then(|code| name_code(record, field, code)) {
                    *value = named;
                }
            }
            _ => {}
        }
    }
    json
}

/// Returns this crate's JSON value for a code, or `None` for a plain number.
fn name_code(record: &str, field: &str, code: i64) -> Option<Value> {
    let byte = i8::try_from(code).ok();
    let named = |name: Option<&str>| Some(json!(name.unwrap_or("?")));
    match (record, field) {
        ("PartitionChangeRecord", "leader") if code == -2 => Some(json!("Unchanged")),
        ("PartitionChangeRecord", "leader") => {
            let leader = Some(code).filter(|code| *code != -1);
            Some(json!({ "Changed": leader }))
        }
        ("PartitionChangeRecord", "leaderRecoveryState") if code == -1 => Some(Value::Null),
        (_, "leader") | ("ProducerIdsRecord", "brokerId") if code == -1 => Some(Value::Null),
        (_, "leaderRecoveryState") => {
            named(byte.and_then(LeaderRecovery::from_code).map(LeaderRecovery::name))
        }
        ("ConfigRecord", "resourceType") => {
            named(byte.and_then(ConfigResource::from_code).map(ConfigResource::name))
        }
        (_, "resourceType") => named(byte.and_then(ResourceType::from_code).map(ResourceType::name)),
        (_, "patternType") => named(byte.and_then(PatternType::from_code).map(PatternType::name)),
        (_, "operation") => named(byte.and_then(AclOperation::from_code).map(AclOperation::name)),
        (_, "permissionType") => named(byte.and_then(AclPermission::from_code).map(AclPermission::name)),
        (_, "mechanism") => named(byte.and_then(ScramMechanism::from_code).map(ScramMechanism::name)),
        (_, "fenced") => named(byte.and_then(FencingChange::from_code).map(FencingChange::name)),
        (_, "inControlledShutdown") => named(
            byte.and_then(ControlledShutdownChange::from_code)
                .map(ControlledShutdownChange::name),
        ),
        (_, "zkMigrationState") => named(
            byte.and_then(ZkMigrationState::from_code)
                .map(ZkMigrationState::name),
        ),
        (_, "securityProtocol") => {
            let code = byte.map(i16::from);
            named(
                code.and_then(SecurityProtocol::from_code)
                    .map(SecurityProtocol::name),
            )
        }
        _ => None,
    }
}

#[test]
fn all_records_round_trip_kafkas_bytes() {
    for ((record, version), values) in golden() {
        for value in values {
            let (decoded, found) = MetadataRecord::decode(&value.bytes).expect(&value.title);
            assert_eq!(
                (decoded.name(), found),
                (record.as_str(), version),
                "{}",
                value.title
            );
            let mut bytes = Vec::new();
            decoded.encode(version, &mut bytes).unwrap();
            assert_eq!(bytes, value.bytes, "{}", value.title);
        }
    }
}

#[test]
fn decoded_records_match_kafkas_json() {
    for ((record, _), values) in golden() {
        for value in values {
            let (decoded, _) = MetadataRecord::decode(&value.bytes).unwrap();
            // Kafka omits tagged fields at their defaults, and fields that the version does not have.
            let mut expected = to_json(&MetadataRecord::default_of(decoded.key()).unwrap());
            expected.extend(from_kafka_json(&record, value.json));
            assert_eq!(to_json(&decoded), expected, "{}", value.title);
        }
    }
}

#[test]
fn every_record_version_has_a_fixture_and_vice_versa() {
    let known: BTreeSet<_> = MetadataRecord::kinds()
        .flat_map(|(name, versions)| versions.map(move |version| (name.to_owned(), version)))
        .collect();
    assert_eq!(golden().into_keys().collect::<BTreeSet<_>>(), known);
}

#[test]
fn newest_release_writes_the_highest_version_of_each_record() {
    let (golden, newest) = (golden(), Release::NEWEST.metadata_version());
    for (name, versions) in MetadataRecord::kinds() {
        let values = golden[&(name.to_owned(), *versions.end())].iter();
        let records = values.map(|value| MetadataRecord::decode(&value.bytes).unwrap().0);
        let highest = records.map(|record| newest.record_version(&record)).max();
        assert_eq!(highest, Some(*versions.end()), "{name}");
    }
}

#[test]
fn downgrade_across_a_new_record_version_is_lossy() {
    for value in golden().values().flatten() {
        let (record, _) = MetadataRecord::decode(&value.bytes).unwrap();
        for level in 2..=Release::NEWEST.metadata_version().0 {
            let (old, new) = (MetadataVersion(level - 1), MetadataVersion(level));
            let is_same = old.record_version(&record) == new.record_version(&record);
            assert!(
                is_same || new.is_lossy_downgrade(old),
                "{} in {new}",
                record.name()
            );
        }
    }
}

#[test]
fn field_unsupported_by_the_version_is_an_error() {
    let record = MetadataRecord::from(PartitionRecord {
        directories: vec![Uuid::ZERO; 2],
        ..PartitionRecord::default()
    });
    let error = record.encode(0, &mut Vec::new()).unwrap_err();
    assert_eq!(
        error.to_string(),
        "PartitionRecord version 0 has no field directories, which is set"
    );
}

#[test]
fn unknown_version_is_rejected_before_the_body_is_read() {
    let error = MetadataRecord::decode(&unhex("010303ff")).unwrap_err();
    assert_eq!(
        error.to_string(),
        "at byte 3: PartitionRecord version 3 is unknown (known: 0 to 2)"
    );
}

#[test]
fn trailing_bytes_are_an_error() {
    assert!(MetadataRecord::decode(&unhex("0114000000")).is_err());
}

proptest::proptest! {
    #[test]
    fn decoding_arbitrary_bytes_never_panics(
        key in 0u8..30, version in 0u8..5, body in proptest::collection::vec(proptest::prelude::any::<u8>(), 0..120)
    ) {
        let bytes = [&[1, key, version][..], &body].concat();
        if let Ok((record, version)) = MetadataRecord::decode(&bytes) {
            let mut again = Vec::new();
            record.encode(version, &mut again).unwrap();
            proptest::prop_assert_eq!(MetadataRecord::decode(&again).unwrap(), (record, version));
        }
    }
}
