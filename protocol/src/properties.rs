//! Java's properties files, as Kafka writes and reads them: ISO-8859-1 with `\u` escapes, the last value of a key counts.
//!
//! Source: the Java documentation of `java.util.Properties`.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::mem;

/// A text is not in the format; says why.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not a properties file: {0}")]
pub struct PropertiesError(pub String);

/// The keys and values of a file.
///
/// # Errors
///
/// [`PropertiesError`] when the content is not in the format.
pub fn decode(content: &[u8]) -> Result<BTreeMap<String, String>, PropertiesError> {
    let lines = logical_lines(without_mark(content)?);
    lines
        .iter()
        .map(|line| {
            let (key, value) = split(line);
            Ok((unescape(key)?, unescape(value)?))
        })
        .collect()
}

/// A mark of the encoding is part of the first key for Java: harmless if that line is a comment.
fn without_mark(content: &[u8]) -> Result<&[u8], PropertiesError> {
    let rest = match content {
        [0xfe, 0xff, ..] | [0xff, 0xfe, ..] => None,
        [0xef, 0xbb, 0xbf, rest @ ..] => {
            Some(rest).filter(|rest| matches!(rest, [] | [b'#' | b'!' | b'\r' | b'\n', ..]))
        }
        _ => Some(content),
    };
    rest.ok_or_else(|| PropertiesError("it begins with a byte order mark: save it without one".to_owned()))
}

/// The lines that say something, joined with the next one where they end in a backslash.
fn logical_lines(content: &[u8]) -> Vec<Vec<u8>> {
    let mut lines = Vec::new();
    let mut line = Vec::new();
    for natural in natural_lines(content) {
        let natural = natural.trim_ascii_start();
        if line.is_empty() && matches!(natural, [b'#' | b'!', ..]) {
            continue;
        }
        let backslashes = natural.iter().rev().take_while(|byte| **byte == b'\\').count();
        let goes_on = backslashes % 2;
        line.extend_from_slice(&natural[..natural.len() - goes_on]);
        if goes_on == 0 {
            lines.push(mem::take(&mut line));
        }
    }
    lines.push(line);
    lines.retain(|line| !line.is_empty());
    lines
}

/// Ends of lines are those of Unix, Windows and old Macs.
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

/// The key ends with the first `=`, `:` or blank that is not escaped.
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
                Some(b'u') => unit_of(&mut bytes)?,
                Some(b't') => u16::from(b'\t'),
                Some(b'n') => u16::from(b'\n'),
                Some(b'r') => u16::from(b'\r'),
                Some(b'f') => 0x0c,
                Some(itself) => u16::from(itself),
                None => break,
            },
            _ => u16::from(byte),
        };
        units.push(unit);
    }
    String::from_utf16(&units).map_err(|_| PropertiesError("a \\u escape is half a character".to_owned()))
}

/// What the four digits behind `\u` stand for.
fn unit_of(bytes: &mut impl Iterator<Item = u8>) -> Result<u16, PropertiesError> {
    let digits = bytes.take(4).map(|byte| char::from(byte).to_digit(16));
    let digits: Option<Vec<u32>> = digits.collect();
    let unit = digits
        .filter(|digits| digits.len() == 4)
        .map(|digits| digits.iter().fold(0, |unit, digit| unit * 16 + digit));
    unit.and_then(|unit| u16::try_from(unit).ok())
        .ok_or_else(|| PropertiesError("a \\u is not followed by four hexadecimal digits".to_owned()))
}

/// A value with everything escaped that the format gives a meaning to.
pub fn escape(value: &str) -> String {
    let mut text = String::new();
    for (at, char) in value.chars().enumerate() {
        match char {
            '\\' | '=' | ':' | '#' | '!' => text.extend(['\\', char]),
            ' ' if at == 0 => text.push_str("\\ "),
            '\n' => text.push_str("\\n"),
            '\r' => text.push_str("\\r"),
            '\t' => text.push_str("\\t"),
            ' '..='~' => text.push(char),
            _ => {
                for unit in char.encode_utf16(&mut [0; 2]) {
                    write!(text, "\\u{unit:04X}").expect("writing to a string");
                }
            }
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn decoded(content: &[u8]) -> Vec<(String, String)> {
        decode(content).unwrap().into_iter().collect()
    }

    #[test]
    fn bytes_are_characters_of_iso_8859_1_and_escapes_units_of_utf_16() {
        let units = [0xe2, 0x82, 0xac, 0x9f].map(char::from);
        let value: String = units.iter().chain(&['😀']).collect();

        assert_eq!(
            decoded(b"a=\xe2\x82\xac\x9f\\ud83d\\uDE00"),
            [("a".to_owned(), value)]
        );
    }

    #[test]
    fn comments_are_passed_over_whatever_they_hold() {
        assert_eq!(
            decoded(b"# C:\\kafka\\update\\\n  ! \\u\na=1"),
            [("a".to_owned(), "1".to_owned())]
        );
    }

    #[test]
    fn lines_end_and_go_on_as_with_java() {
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
    fn a_byte_order_mark_is_an_error_but_before_a_comment() {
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
        fn decoding_undoes_escaping(value in "[ -~éА日\\t]{0,30}") {
            let text = format!("key={}\n", escape(&value));
            prop_assert_eq!(decode(text.as_bytes()).unwrap().remove("key"), Some(value));
        }

        #[test]
        fn any_bytes_are_properties_or_an_error(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            drop(decode(&bytes));
        }
    }
}
