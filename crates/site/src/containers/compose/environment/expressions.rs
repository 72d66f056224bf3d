//! Carries Compose's expressions, such as `${HOST:-localhost}`, over to the values that a migration has changed.

use std::collections::BTreeMap;

use crate::containers::compose::credentials::is_plain_suffix;
use crate::containers::compose::definition::escape;
use crate::containers::hand_over::{ADVERTISED, LISTENERS};

/// The characters between the elements of a list or the options of a JVM.
const SEPARATORS: [char; 4] = [',', ';', ' ', '\n'];
/// The variables that set the host and the port of a listener before Kafka 3.0, by the variable that replaces them.
/// The first one that is set applies.
const OLD_ADDRESSES: [(&str, [&[&str]; 2]); 2] = [
    (LISTENERS, [&["HOST_NAME"], &["PORT"]]),
    (
        ADVERTISED,
        [
            &["ADVERTISED_HOST_NAME", "HOST_NAME"],
            &["ADVERTISED_PORT", "PORT"],
        ],
    ),
];

/// Splits a text at the `separators` that are outside its expressions.
pub(in crate::containers::compose) fn elements<'a>(text: &'a str, separators: &[char]) -> Vec<&'a str> {
    let mut depth = 0;
    let is_separator = |char| {
        depth += i64::from(char == '{') - i64::from(char == '}');
        depth == 0 && separators.contains(&char)
    };
    text.split(is_separator).collect()
}

/// Returns the names of the variables that a text refers to.
pub(super) fn references(text: &str) -> impl Iterator<Item = &str> {
    let starts = text.split("$$").flat_map(|part| part.split('$').skip(1));
    let names = starts.filter_map(|start| {
        let start = start.trim_start_matches('{');
        start
            .split(|char: char| !char.is_ascii_alphanumeric() && char != '_')
            .next()
    });
    names.filter(|name| !name.is_empty())
}

/// Returns the text for the new `value` of the variable `name`, if that only extends the `resolved` form of `text`.
pub(super) fn extended(text: &str, resolved: &str, name: &str, value: &str) -> Option<String> {
    let (text, rest) = (fit(text, value), value.strip_prefix(&fit(resolved, value))?);
    let is_exact = text.matches('\\').count() == value.matches('\\').count();
    (is_exact && is_plain_suffix(name, rest)).then(|| text + &escape(rest))
}

/// Returns the text for `value`, in which each element of `resolved` has the form that it has in `text`.
pub(super) fn with_expressions(text: &str, resolved: &str, value: &str) -> Option<String> {
    let words = |text| {
        let words = elements(text, &SEPARATORS).into_iter();
        Vec::from_iter(words.filter(|word| !word.is_empty()).map(|word| fit(word, value)))
    };
    let (written, resolved) = (words(text), words(resolved));
    if written.len() != resolved.len() {
        return None;
    }
    let mut forms = BTreeMap::from_iter(resolved.into_iter().zip(written));
    forms.retain(|resolved, written| resolved.contains('\\') == written.contains('\\'));
    let replace = |part: &str| {
        let word = part.trim_end_matches(SEPARATORS);
        forms.get(word).cloned().unwrap_or_else(|| escape(word)) + &part[word.len()..]
    };
    Some(value.split_inclusive(SEPARATORS).map(replace).collect())
}

/// Returns the text for the `value` of the variable `name`. If its first listener replaces a host name and a port,
/// it has their texts. `written` returns the value and the text of one of the owner's variables.
pub(super) fn with_old_address<'a>(
    name: &str,
    value: &str,
    written: impl Fn(&str) -> Option<(&'a str, String)>,
) -> String {
    let with_texts = || {
        let (_, [hosts, ports]) = OLD_ADDRESSES.iter().find(|(new, _)| *new == name)?;
        let (first, rest) = value.split_at(value.find(',').unwrap_or(value.len()));
        let (host, port) = first.strip_prefix("PLAINTEXT://")?.rsplit_once(':')?;
        let text = |names: &[&str], value: &str| {
            let mut names = itertools::iproduct!(names, ["KAFKA_", "KAFKA_CFG_"]);
            let found = names.find_map(|(name, prefix)| written(&format!("{prefix}{name}")));
            found
                .filter(|(resolved, _)| *resolved == value)
                .map_or_else(|| escape(value), |(_, text)| text)
        };
        let (host, port) = (text(hosts, host), text(ports, port));
        Some(format!("PLAINTEXT://{host}:{port}{}", escape(rest)))
    };
    with_texts().unwrap_or_else(|| escape(value))
}

/// Escapes a listener's name in `text` if the new `value` does.
fn fit(text: &str, value: &str) -> String {
    if value.contains(r"SSL\:") {
        text.replace("SSL://", r"SSL\://")
    } else {
        text.to_owned()
    }
}
