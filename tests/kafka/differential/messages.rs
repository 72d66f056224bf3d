//! Comparison of error messages: each message in Kafka's response must be part of a message in
//! kraft-bridge's.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use kraft_bridge_protocol::rpc::AnyResponse;
use regex::Regex;

use super::side::Release;

/// Kafka's default messages of error codes. The Java client supplies them when a response has no message.
const DEFAULTS: [&str; 7] = [
    "This server does not host this topic-partition.",
    "This server does not host this topic ID.",
    "Leader election not needed for topic partition.",
    "The preferred leader was not available.",
    "Eligible topic partition leaders are not available.",
    "Request parameters do not satisfy the configured policy.",
    "",
];

/// Describes each of Kafka's error messages that is missing from kraft-bridge's response.
pub(crate) fn differences(release: &Release, bridge: &AnyResponse, kafka: &AnyResponse) -> Vec<String> {
    let (bridge, kafka) = (messages(bridge), messages(kafka));
    // A kraft-bridge controller supports the feature levels of the newest Kafka, also in a cluster of 3.9.
    if !release.is_4
        && bridge
            .iter()
            .chain(&kafka)
            .any(|message| message.contains("Local controller"))
    {
        return Vec::new();
    }
    // kraft-bridge does not reproduce Kafka's typo.
    let kafka = kafka
        .into_iter()
        .map(|message| message.replace("shouldnot", "should not"));
    kafka
        .filter(|message| !DEFAULTS.contains(&message.as_str()))
        .filter(|message| !bridge.iter().any(|candidate| candidate.contains(message)))
        .map(|message| format!("message\n  kraft-bridge: {bridge:?}\n  Kafka:        {message}"))
        .collect()
}

/// Returns how often each error code, including `None`, occurs in a response.
pub(crate) fn error_counts(response: &AnyResponse) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for rest in format!("{response:?}").split("error_code: ").skip(1) {
        let name = rest.chars().take_while(char::is_ascii_alphanumeric).collect();
        *counts.entry(name).or_default() += 1;
    }
    counts
}

/// Returns the error messages at every level of a response.
fn messages(response: &AnyResponse) -> BTreeSet<String> {
    static MESSAGE: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r#"error_message: Some\("((?:[^"\\]|\\.)*)"\)"#).unwrap());
    let text = format!("{response:?}");
    MESSAGE
        .captures_iter(&text)
        .map(|found| with_sorted_entity(&found[1]))
        .collect()
}

/// Sorts the parts of a quota entity in a message; Kafka prints them in hash order.
fn with_sorted_entity(message: &str) -> String {
    let entity = message.split_once("entries={");
    let Some((before, (parts, after))) =
        entity.and_then(|(before, rest)| Some((before, rest.split_once('}')?)))
    else {
        return message.to_owned();
    };
    let mut parts: Vec<&str> = parts.split(", ").collect();
    parts.sort_unstable();
    format!("{before}entries={{{}}}{after}", parts.join(", "))
}
