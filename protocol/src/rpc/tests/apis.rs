//! Tests the API table against the lists produced by Kafka's classes.

use std::ops::RangeInclusive;

use super::*;

/// One `key name lowest highest flexible` line per API of a Kafka 3.9.2 controller.
const KAFKA_3_9: &str = include_str!("../../../../fixtures/rpc/apis-3.9.2.txt");
/// The corresponding list for Kafka 4.3.1.
const KAFKA_4_3: &str = include_str!("../../../../fixtures/rpc/apis-4.3.1.txt");

/// Formats the table like Kafka's list. `versions` selects the release.
fn format_apis(versions: impl Fn(&Api) -> Option<RangeInclusive<i16>>) -> Vec<String> {
    let mut apis: Vec<&Api> = APIS.iter().collect();
    apis.sort_by_key(|api| api.key);
    let line = |api: &Api| {
        let (lowest, highest) = versions(api)?.into_inner();
        // Kafka's list gives the first flexible version that the release supports.
        let flexible = match api.flexible_since.max(lowest) {
            i16::MAX => "never".to_owned(),
            since => since.to_string(),
        };
        Some(format!("{} {} {lowest} {highest} {flexible}", api.key, api.name))
    };
    apis.into_iter().filter_map(line).collect()
}

#[test]
fn api_table_matches_kafka_controllers() {
    assert_eq!(
        format_apis(|api| api.kafka_3_9.clone()),
        KAFKA_3_9.lines().collect::<Vec<_>>()
    );
    assert_eq!(
        format_apis(|api| api.kafka_4_3.clone()),
        KAFKA_4_3.lines().collect::<Vec<_>>()
    );
}

#[test]
fn implemented_apis_support_versions_common_to_both_releases() {
    for api in APIS {
        let (Some(known), Some(old), Some(new)) = (&api.known, &api.kafka_3_9, &api.kafka_4_3) else {
            continue;
        };
        assert_eq!(known.end(), new.end(), "{}", api.name);
        // The metadata log can only be fetched by topic id, which requires version 13.
        let lowest = if api.name == "Fetch" {
            13
        } else {
            *old.start().max(new.start())
        };
        assert!(*known.start() <= lowest, "{}", api.name);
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
