//! The canonical form of JSON text that a signature covers.
//!
//! ```text
//! whitespace outside strings      removed
//! strings                         decoded and re-encoded: only `"`, `\` and control characters are escaped
//! everything else                 unchanged: member order, numbers, literals
//! ```
//!
//! Reindenting the file or escaping `<` or non-ASCII characters keeps the canonical form. Changing, adding,
//! repeating, removing or moving a member alters it.

/// Returns the canonical form of JSON text.
///
/// # Errors
///
/// Fails if a string in the text is not valid JSON.
pub(super) fn canonical(json: &str) -> Result<String, serde_json::Error> {
    let mut text = String::with_capacity(json.len());
    let mut rest = json;
    while let Some(quote) = rest.find('"') {
        push_compact(&mut text, &rest[..quote]);
        let end = quote + string_bytes(&rest[quote..]);
        push_string(&mut text, &rest[quote..end])?;
        rest = &rest[end..];
    }
    push_compact(&mut text, rest);
    Ok(text)
}

fn push_compact(text: &mut String, between: &str) {
    text.extend(
        between
            .chars()
            .filter(|character| !matches!(character, ' ' | '\t' | '\n' | '\r')),
    );
}

fn push_string(text: &mut String, string: &str) -> Result<(), serde_json::Error> {
    if string.contains('\\') {
        let decoded: String = serde_json::from_str(string)?;
        text.push_str(&serde_json::to_string(&decoded)?);
    } else {
        text.push_str(string);
    }
    Ok(())
}

/// Returns the length of the leading string, including quotes, or of all `text` if it is unterminated.
fn string_bytes(text: &str) -> usize {
    let mut escaped = false;
    for (at, byte) in text.bytes().enumerate().skip(1) {
        match byte {
            _ if escaped => escaped = false,
            b'\\' => escaped = true,
            b'"' => return at + 1,
            _ => {}
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn indentation_and_escaping_are_ignored() {
        let compact = r#"{"a":["x \" \\ <ü>",-1.50,true,null],"b":{}}"#;
        for text in [
            compact,
            "{ \"a\" : [\"x \\\" \\\\ \\u003c\\u00fc>\",\n\t-1.50, true, null ], \"b\":{ } }\r\n",
            r#"{"\u0061":["x \u0022 \u005c <ü\u003e",-1.50,true,null],"b":{}}"#,
        ] {
            assert_eq!(canonical(text).unwrap(), compact);
        }
    }

    #[test]
    fn changed_members_or_numbers_alter_the_canonical_form() {
        let text = r#"{"a":1,"b":2}"#;
        for other in [
            r#"{"a":1,"b":2,"c":3}"#,
            r#"{"a":1,"b":3,"b":2}"#,
            r#"{"b":2,"a":1}"#,
            r#"{"a":1.0,"b":2}"#,
            r#"{"a":1}"#,
        ] {
            assert_ne!(canonical(other).unwrap(), canonical(text).unwrap());
        }
    }

    proptest! {
        #[test]
        fn canonical_form_equals_compact_serialization(keys in proptest::collection::vec(".*", 0..4), value in ".*", number: i64) {
            let members: Vec<Value> = keys.iter().map(|key| json!({ key.as_str(): [&value, number] })).collect();
            let pretty = serde_json::to_string_pretty(&members).unwrap();
            prop_assert_eq!(canonical(&pretty).unwrap(), serde_json::to_string(&members).unwrap());
        }

        #[test]
        fn canonical_never_panics(text in ".*") {
            drop(canonical(&text));
        }
    }
}
