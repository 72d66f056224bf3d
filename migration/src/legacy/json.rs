//! Helpers for decoding JSON payloads.

use serde_json::{Map, Value};

use super::finding_sink::FindingSink;

/// Returns whether the payload is empty or only whitespace.
pub(super) fn is_empty(data: &[u8]) -> bool {
    data.iter().all(u8::is_ascii_whitespace)
}

/// Deserializes JSON. Validating the encoding once is faster than letting the parser validate each string.
pub(super) fn parse<'a, T: serde::Deserialize<'a>>(data: &'a [u8]) -> serde_json::Result<T> {
    std::str::from_utf8(data).map_or_else(|_| serde_json::from_slice(data), serde_json::from_str)
}

/// Deserializes a JSON object into `T`. Anything else is reported as a finding.
pub(super) fn typed<'a, T: serde::Deserialize<'a>>(data: &'a [u8], sink: &mut FindingSink<'_>) -> Option<T> {
    // Serde would also deserialize a struct from an array.
    if data.trim_ascii_start().first() != Some(&b'{') {
        sink.undecodable("not a JSON object");
        return None;
    }
    parse(data).map_err(|error| sink.undecodable(error)).ok()
}

/// Parses a JSON object; an empty payload gives an empty object. Anything else is reported.
pub(super) fn object(data: &[u8], sink: &mut FindingSink<'_>) -> Option<Map<String, Value>> {
    if is_empty(data) {
        return Some(Map::new());
    }
    match parse(data) {
        Ok(Value::Object(object)) => Some(object),
        Ok(Value::Null) => Some(Map::new()),
        Ok(_) => {
            sink.undecodable("valid JSON, but not an object");
            None
        }
        Err(error) => {
            sink.undecodable(error);
            None
        }
    }
}

/// Reads a required field, and reports a finding if it is missing or has the wrong type.
pub(super) fn required<'a, T>(
    object: &'a Map<String, Value>,
    key: &str,
    read: impl FnOnce(&'a Value) -> Option<T>,
    sink: &mut FindingSink<'_>,
) -> Option<T> {
    let value = object.get(key).and_then(read);
    if value.is_none() {
        sink.undecodable(format_args!("{key} is missing or has the wrong type"));
    }
    value
}

/// Reads a 32-bit JSON integer.
pub(super) fn int(value: &Value) -> Option<i32> {
    value.as_i64()?.try_into().ok()
}

/// Reads a JSON integer or a decimal string, which Kafka writes in some fields.
pub(super) fn long_or_text(value: &Value) -> Option<i64> {
    value.as_i64().or_else(|| value.as_str()?.trim().parse().ok())
}

/// Parses a payload that is a bare decimal number.
pub(crate) fn number_text<T: std::str::FromStr>(data: &[u8]) -> Option<T> {
    std::str::from_utf8(data).ok()?.trim().parse().ok()
}
