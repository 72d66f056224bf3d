//! Dynamic configs: `/config/topics`, `/config/brokers`, and the payload that users, clients and ips share.
//!
//! `{"version":1,"config":{"retention.ms":"3600000"}}`

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::Code;
use kraft_bridge_metadata::image::normalize_config_value;
use kraft_bridge_protocol::NodeId;
use serde_json::{Value, json};

use super::finding_sink::FindingSink;
use super::json;
use crate::secrets::shown;

/// Config overrides of one entity: name to value, both as stored.
pub type ConfigMap = BTreeMap<String, String>;

/// Path segment of the default entity.
pub(crate) const DEFAULT_ENTITY: &str = "<default>";

/// Decodes the overrides in a config payload. Empty data, `{}` and a missing `config` mean none.
pub(super) fn decode(data: &[u8], sink: &mut FindingSink<'_>) -> ConfigMap {
    let Some(mut object) = json::object(data, sink) else {
        return ConfigMap::new();
    };
    match object.remove("config") {
        None | Some(Value::Null) => ConfigMap::new(),
        Some(Value::Object(config)) => config
            .into_iter()
            .filter_map(|(key, value)| {
                let value = normalize_config_value(&key, string_value(&key, value, sink)?);
                Some((key, value))
            })
            .collect(),
        Some(_) => {
            sink.undecodable("config is not a JSON object");
            ConfigMap::new()
        }
    }
}

/// Returns whether a payload is valid and contains no overrides.
pub(crate) fn is_empty(data: &[u8]) -> bool {
    let mut findings = Vec::new();
    decode(data, &mut FindingSink::new("", &mut findings)).is_empty() && findings.is_empty()
}

/// Encodes overrides as a znode payload.
pub(crate) fn encode(configs: &ConfigMap) -> Vec<u8> {
    json!({"version": 1, "config": configs}).to_string().into_bytes()
}

/// Encodes a config change notification. `entity_path` is relative to `/config`: `topics/orders`.
pub(crate) fn encode_change(entity_path: &str) -> Vec<u8> {
    json!({"version": 2, "entity_path": entity_path})
        .to_string()
        .into_bytes()
}

/// Converts a value to a string. Kafka accepts only strings, but other tools have written numbers.
fn string_value(key: &str, value: Value, sink: &mut FindingSink<'_>) -> Option<String> {
    let text = match value {
        Value::String(text) => return Some(text),
        Value::Number(number) => number.to_string(),
        Value::Bool(bool) => bool.to_string(),
        Value::Null | Value::Array(_) | Value::Object(_) => {
            sink.undecodable(format_args!("the value of {key} is not a string"));
            return None;
        }
    };
    let value = shown(key, &text);
    let problem = format!("{key} is stored as the unquoted value {value}, which Kafka cannot read");
    sink.add(Code::ConfigValueNotText, problem);
    Some(text)
}

/// Parses a broker id segment: `Some(None)` for `<default>`, `None` and a blocker if it is invalid.
pub(super) fn parse_broker(segment: &str, sink: &mut FindingSink<'_>) -> Option<Option<NodeId>> {
    if segment == DEFAULT_ENTITY {
        return Some(None);
    }
    let id = segment
        .parse()
        .ok()
        .filter(|id: &NodeId| id.0 >= 0 && id.to_string() == segment);
    if id.is_none() {
        let problem = format!("{segment:?} is neither a broker id nor <default>");
        sink.add(Code::InvalidBrokerId, problem);
    }
    id.map(Some)
}
