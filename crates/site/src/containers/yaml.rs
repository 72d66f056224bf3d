//! YAML as Compose and Kubernetes read it.

use serde::Serialize;
use serde_json::Value;

/// Returns one document. The fields of a struct keep their order.
pub(crate) fn encode(value: &impl Serialize) -> anyhow::Result<String> {
    let options = serde_saphyr::ser_options! { folded_wrap_chars: usize::MAX, compact_list_indent: false };
    Ok(serde_saphyr::to_string_with_options(value, options)?)
}

/// Parses one document, and expands its anchors and merge keys.
pub(crate) fn decode(text: &str) -> anyhow::Result<Value> {
    // `restart: no` is a string, `mode: 0440` is octal, and the lines around an error may contain secrets.
    let options =
        serde_saphyr::options! { strict_booleans: true, legacy_octal_numbers: true, with_snippet: false };
    Ok(serde_saphyr::from_str_with_options(text, options)?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn strings_that_resemble_other_types_stay_strings() {
        let value =
            json!({"a": ["no", "true", "1", "3.9", "0440", "", "null", "a: b", " x\ny\n", 1, {}, []]});
        assert_eq!(decode(&encode(&value).unwrap()).unwrap(), value);
        assert_eq!(decode("restart: no").unwrap(), json!({"restart": "no"}));
        // kubectl reads YAML 1.1.
        assert_eq!(encode(&"no").unwrap(), "\"no\"\n");
    }
}
