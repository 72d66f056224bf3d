//! List values that Kafka rejects since 4.2, and that older releases accept (KAFKA-19112).

use itertools::Itertools;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::properties::list_elements;
use kraft_bridge_protocol::rpc::ConfigType;

use crate::check::definitions::{Key, definition};
use crate::document::Document;

/// The lists that must have an element if they are set.
const NOT_EMPTY: [&str; 10] = [
    "advertised.listeners",
    "controller.listener.names",
    "group.consumer.assignors",
    "group.coordinator.rebalance.protocols",
    "group.share.assignors",
    "group.streams.assignors",
    "listeners",
    "log.dir",
    "log.dirs",
    "process.roles",
];

/// Returns what `release` expects instead of `value`; `None` if it is a valid list, or the key is not a list.
pub(crate) fn expected(key: &str, value: &str, release: Release) -> Option<&'static str> {
    let config = definition(Key::parse(key).name, release.line())?;
    if release < Release::V4_2 || config.config_type != ConfigType::List {
        None
    } else if value.trim().is_empty() {
        NOT_EMPTY.contains(&key).then_some("at least one element")
    } else {
        let has_empty = value.split(',').any(|element| element.trim().is_empty());
        has_empty.then_some("no leading, trailing or repeated comma")
    }
}

/// Removes the empty elements and the empty lists that the newest release rejects.
pub(crate) fn remove_empty(document: &mut Document) {
    let file = document.values().clone();
    let is_rejected = |key: &str, value: &str| expected(key, value, Release::NEWEST).is_some();
    for (key, value) in file
        .with_prefix("")
        .filter(|(key, value)| is_rejected(key, value))
    {
        let value = list_elements(value).join(",");
        if is_rejected(key, &value) {
            document.remove(|other| other == key);
        } else {
            document.set(key, &value);
        }
    }
}
