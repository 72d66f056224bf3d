//! Java properties files as Kafka reads and writes them: ISO-8859-1 with `\u` escapes. The last value of a
//! duplicate key wins.
//!
//! Source: the Java documentation of `java.util.Properties`.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::mem;

/// A syntax error in a properties file, with a description.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not a properties file: {0}")]
pub struct PropertiesError(pub String);

/// Parses a properties file into its keys and values.
///
/// # Errors
///
/// [`PropertiesError`] if the content is malformed.
pub fn decode(content: &[u8]) -> Result<BTreeMap<String, String>, PropertiesError> {
    let lines = logical_lines(strip_bom(content)?);
    lines
        .iter()
        .map(|line| {
            let (key, value) = split(line);
            Ok((unescape(key)?, unescape(value)?))
        })
        .collect()
}

/// Strips a byte order mark. Java treats it as part of the first key, which is harmless only if that line is
/// a comment.
fn strip_bom(content: &[u8]) -> Result<&[u8], PropertiesError> {
    let rest = match content {
        [0xfe, 0xff, ..] | [0xff, 0xfe, ..] => None,
        [0xef, 0xbb, 0xbf, rest @ ..] => {
            Some(rest).filter(|rest| matches!(rest, [] | [b'#' | b'!' | b'\r' | b'\n', ..]))
        }
        _ => Some(content),
    };
    rest.ok_or_else(|| PropertiesError("it starts with a byte order mark; save it without one".to_owned()))
}

/// Joins lines continued with a backslash, and drops comments and empty lines.
fn logical_lines(content: &[u8]) -> Vec<Vec<u8>> {
    let mut lines = Vec::new();
    let mut line = Vec::new();
    for natural in natural_lines(content) {
        let natural = natural.trim_ascii_start();
        if line.is_empty() && matches!(natural, [b'#' | b'!', ..]) {
            continue;
        }
        let backslashes = natural.iter().rev().take_while(|byte| **byte == b'\\').count();
        let continuation = backslashes % 2;
        line.extend_from_slice(&natural[..natural.len() - continuation]);
        if continuation == 0 {
            lines.push(mem::take(&mut line));
        }
    }
    lines.push(line);
    lines.retain(|line| !line.is_empty());
    lines
}

/// Splits at `\n`, `\r\n` or `\r`.
fn natural_lines(content: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = Some(content);
    std::iter::from_fn(move || {
        let content = rest?;
        let end = content.iter().position(|byte| matches!(byte, b'\r' | b'\n'));
        let (line, after) = content.split_at(end.unwrap_or(content.len()));
        rest = match after {
            [b'\r', b'\n', after @ ..] | [_, after @ ..] => Some(after),
            [] => None,
        };
        Some(line)
    })
}

/// Splits a line into key and value at the first unescaped `=`, `:` or whitespace.
fn split(line: &[u8]) -> (&[u8], &[u8]) {
    let mut is_escaped = false;
    let end = line.iter().position(|byte| {
        let ends = !is_escaped && (matches!(byte, b'=' | b':') || byte.is_ascii_whitespace());
        is_escaped = *byte == b'\\' && !is_escaped;
        ends
    });
    let (key, rest) = line.split_at(end.unwrap_or(line.len()));
    let value = match rest.trim_ascii_start() {
        [b'=' | b':', value @ ..] => value.trim_ascii_start(),
        value => value,
    };
    (key, value)
}

fn unescape(text: &[u8]) -> Result<String, PropertiesError> {
    let mut units = Vec::with_capacity(text.len());
    let mut bytes = text.iter().copied();
    while let Some(byte) = bytes.next() {
        let unit = match byte {
            b'\\' => match bytes.next() {
                Some(b'u') => parse_code_unit(&mut bytes)?,
                Some(b't') => u16::from(b'\t'),
                Some(b'n') => u16::from(b'\n'),
                Some(b'r') => u16::from(b'\r'),
                Some(b'f') => 0x0c,
                Some(literal) => u16::from(literal),
                None => break,
            },
            _ => u16::from(byte),
        };
        units.push(unit);
    }
    String::from_utf16(&units)
        .map_err(|_| PropertiesError("a \\u escape is an unpaired surrogate".to_owned()))
}

/// Parses the four hexadecimal digits after `\u` as a UTF-16 code unit.
fn parse_code_unit(bytes: &mut impl Iterator<Item = u8>) -> Result<u16, PropertiesError> {
    let digits = bytes.take(4).map(|byte| char::from(byte).to_digit(16));
    let digits: Option<Vec<u32>> = digits.collect();
    let unit = digits
        .filter(|digits| digits.len() == 4)
        .map(|digits| digits.iter().fold(0, |unit, digit| unit * 16 + digit));
    unit.and_then(|unit| u16::try_from(unit).ok())
        .ok_or_else(|| PropertiesError("a \\u is not followed by four hexadecimal digits".to_owned()))
}

/// Escapes the characters of a value that are special in a properties file.
pub fn escape(value: &str) -> String {
    let mut text = String::new();
    for (index, char) in value.chars().enumerate() {
        match char {
            '\\' | '=' | ':' | '#' | '!' => text.extend(['\\', char]),
            ' ' if index == 0 => text.push_str("\\ "),
            '\n' => text.push_str("\\n"),
            '\r' => text.push_str("\\r"),
            '\t' => text.push_str("\\t"),
            ' '..='~' => text.push(char),
            _ => {
                for unit in char.encode_utf16(&mut [0; 2]) {
                    write!(text, "\\u{unit:04X}").expect("writing to a String cannot fail");
                }
            }
        }
    }
    text
}

/// Like [`escape`], but only where a value requires it.
pub fn escape_value(value: &str) -> String {
    let escaped = value.chars().enumerate().map(|(index, char)| match char {
        '=' | ':' | '#' | '!' => char.to_string(),
        ' ' if index > 0 => char.to_string(),
        _ => escape(&char.to_string()),
    });
    escaped.collect()
}

/// Splits a comma-separated value into its trimmed, non-empty elements.
pub fn list_elements(value: &str) -> impl Iterator<Item = &str> {
    let elements = value.split(',').map(str::trim);
    elements.filter(|element| !element.is_empty())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn decoded(content: &[u8]) -> Vec<(String, String)> {
        decode(content).unwrap().into_iter().collect()
    }

    #[test]
    fn bytes_are_latin_1_and_escapes_are_utf_16() {
        let units = [0xe2, 0x82, 0xac, 0x9f].map(char::from);
        let value: String = units.iter().chain(&['😀']).collect();

        assert_eq!(
            decoded(b"a=\xe2\x82\xac\x9f\\ud83d\\uDE00"),
            [("a".to_owned(), value)]
        );
    }

    #[test]
    fn comments_are_ignored_regardless_of_content() {
        assert_eq!(
            decoded(b"# C:\\kafka\\update\\\n  ! \\u\na=1"),
            [("a".to_owned(), "1".to_owned())]
        );
    }

    #[test]
    fn line_endings_and_continuations_match_java() {
        for (content, expected) in [
            ("a=1\\\r\n  2\rb=\\\\\n", vec![("a", "12"), ("b", "\\")]),
            ("a=1\\\n\nb=2", vec![("a", "1"), ("b", "2")]),
            ("a=1\\\n#2", vec![("a", "1#2")]),
            ("a=2\\", vec![("a", "2")]),
            ("a\\ b\\=c = = d ", vec![("a b=c", "= d ")]),
            ("a", vec![("a", "")]),
        ] {
            let expected = expected
                .into_iter()
                .map(|(key, value)| (key.to_owned(), value.to_owned()));
            assert_eq!(
                decoded(content.as_bytes()),
                expected.collect::<Vec<_>>(),
                "{content:?}"
            );
        }
    }

    #[test]
    fn byte_order_mark_is_rejected_unless_before_a_comment() {
        for content in [&b"\xef\xbb\xbfa=1"[..], b"\xfe\xff\0a", b"\xff\xfea\0"] {
            assert!(decode(content).is_err(), "{content:02x?}");
        }
        assert_eq!(
            decoded(b"\xef\xbb\xbf# comment\na=1"),
            [("a".to_owned(), "1".to_owned())]
        );
    }

    proptest! {
        #[test]
        fn escape_decode_round_trips(value in "[ -~éА日\\t]{0,30}") {
            let text = format!("key={}\n", escape(&value));
            prop_assert_eq!(decode(text.as_bytes()).unwrap().remove("key"), Some(value));
        }

        #[test]
        fn decode_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            drop(decode(&bytes));
        }
    }
}
