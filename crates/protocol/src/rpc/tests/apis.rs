//! Tests the API table against the lists produced by Kafka's classes.

use std::collections::BTreeMap;
use std::fs;
use std::ops::RangeInclusive;
use std::path::Path;

use super::*;

/// The versions that a Kafka controller advertises, and the first flexible one among them.
struct Advertised {
    name: String,
    versions: RangeInclusive<i16>,
    flexible_since: i16,
}

/// Loads each `fixtures/rpc/apis-VERSION.txt`, oldest release first, as a map from the API key.
fn releases() -> Vec<BTreeMap<u32, Advertised>> {
    let mut releases = BTreeMap::new();
    for entry in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../fixtures/rpc")).unwrap() {
        let path = entry.unwrap().path();
        if let Some(version) = path.file_stem().unwrap().to_str().unwrap().strip_prefix("apis-") {
            let version: Vec<u32> = version.split('.').map(|part| part.parse().unwrap()).collect();
            releases.insert(
                version,
                fs::read_to_string(&path).unwrap().lines().map(parse).collect(),
            );
        }
    }
    assert!(releases.len() >= 2);
    releases.into_values().collect()
}

/// Parses a `key name lowest highest flexible` line.
fn parse(line: &str) -> (u32, Advertised) {
    let [key, name, lowest, highest, flexible] = line.split(' ').collect::<Vec<_>>().try_into().unwrap();
    let advertised = Advertised {
        name: name.to_owned(),
        versions: lowest.parse().unwrap()..=highest.parse().unwrap(),
        flexible_since: if flexible == "never" {
            i16::MAX
        } else {
            flexible.parse().unwrap()
        },
    };
    (key.parse().unwrap(), advertised)
}

#[test]
fn api_table_matches_kafka_controllers() {
    let releases = releases();
    for (key, kafka) in releases.iter().flatten() {
        let api = APIS.iter().find(|api| api.key == *key).expect(&kafka.name);
        let flexible_since = api.flexible_since.max(*kafka.versions.start());
        assert_eq!((api.name, flexible_since), (&*kafka.name, kafka.flexible_since));
    }
    for api in APIS {
        let is_in_kafka = releases.iter().any(|release| release.contains_key(&api.key));
        let is_expected = api.handler != Some(Handler::Broker) && api.name != "OnlineMigration";
        assert_eq!(is_in_kafka, is_expected, "{}", api.name);
    }
}

#[test]
fn implemented_apis_support_every_version_of_the_newest_release() {
    for (key, kafka) in releases().last().unwrap() {
        let Some(known) = &APIS.iter().find(|api| api.key == *key).expect(&kafka.name).known else {
            continue;
        };
        assert_eq!(known.end(), kafka.versions.end(), "{}", kafka.name);
        // The metadata log can only be fetched by topic id, which requires version 13.
        let lowest = if kafka.name == "Fetch" {
            13
        } else {
            *kafka.versions.start()
        };
        assert!(*known.start() <= lowest, "{}", kafka.name);
    }
}

/// A broker advertises only the versions that its controller also supports.
#[test]
fn forwardable_apis_support_the_lowest_version_of_the_oldest_release() {
    let releases = releases();
    for api in APIS.iter().filter(|api| api.is_forwardable) {
        let known = api.known.as_ref().unwrap();
        let oldest = releases.iter().find_map(|release| release.get(&api.key)).unwrap();
        assert_eq!(known.start(), oldest.versions.start(), "{}", api.name);
    }
}

#[test]
fn api_versions_entry_lists_supported_versions() {
    let lookup = |key| Api::from_key(key).and_then(Api::versions);
    let versions = lookup(1).unwrap();
    assert_eq!(
        (versions.api_key, versions.min_version, versions.max_version),
        (1, 13, 18)
    );
    assert_eq!(lookup(41), None, "a Kafka API that is not implemented");
    assert_eq!(lookup(3), None, "an API that controllers do not serve");
    assert_eq!(lookup(-1), None, "an invalid API key");
}
