//! Changes the content of a YAML file, and keeps the text and comments of the entries that stay the same.
//!
//! Entries are found by their indentation. That is not a parser, so a result counts only if it decodes correctly.

use std::collections::BTreeMap;

use itertools::Itertools;
use serde_json::Value;

use crate::containers::json::entries;
use crate::containers::yaml;

/// The text of a block mapping, with its content.
#[derive(Clone, Copy)]
struct Block<'a> {
    text: &'a str,
    value: &'a Value,
}

/// The text of one entry of a block mapping.
struct Entry<'a> {
    key: &'a str,
    /// The comments and empty lines before it.
    comments: &'a str,
    text: &'a str,
}

/// Returns `text` changed to contain `wanted`. An entry that returns to its value in `earlier` gets that text back.
pub(super) fn rewrite(text: &str, earlier: &str, wanted: &Value) -> anyhow::Result<String> {
    let terminated = |text: &str| format!("{}\n", text.strip_suffix('\n').unwrap_or(text));
    let current = Block {
        text: &terminated(text),
        value: &yaml::decode(text)?,
    };
    let earlier = Block {
        text: &terminated(earlier),
        value: &yaml::decode(earlier)?,
    };
    // An alias has to be expanded if the content of its anchor changes.
    for keeps_aliases in [true, false] {
        let result = rewrite_block(current, Some(earlier), wanted, keeps_aliases)?;
        if yaml::decode(&result).is_ok_and(|value| value == *wanted) {
            return Ok(result);
        }
    }
    yaml::encode(wanted)
}

fn rewrite_block(
    block: Block<'_>,
    earlier: Option<Block<'_>>,
    wanted: &Value,
    keeps_aliases: bool,
) -> anyhow::Result<String> {
    let (indent, present, trailer) = split(block.text);
    let former = earlier
        .map(|it| split(it.text))
        .filter(|it| it.0 == indent)
        .map(|it| it.1)
        .unwrap_or_default();
    let can_keep = |entry: &Entry<'_>| keeps_aliases || !may_have_alias(entry.text);
    let keys = order(&present, &former)
        .into_iter()
        .chain(entries(wanted).map(|(key, _)| key.as_str()));
    let is_spaced = present.last().is_some_and(|it| it.comments.starts_with('\n'));
    let separator = if is_spaced { "\n" } else { "" };
    let mut result = String::new();
    // A merge key is not in `wanted`, so the entries that it provided are written out.
    for (key, value) in keys.unique().filter_map(|key| Some((key, wanted.get(key)?))) {
        let now = present
            .iter()
            .find(|entry| entry.key == key)
            .zip(block.value.get(key));
        let before = former
            .iter()
            .find(|entry| entry.key == key)
            .zip(earlier.and_then(|it| it.value.get(key)));
        result += now.or(before).map_or(separator, |(entry, _)| entry.comments);
        if let Some((entry, _)) = now
            .into_iter()
            .chain(before)
            .find(|(entry, old)| *old == value && can_keep(entry))
        {
            result += entry.text;
        } else if let Some((head, body)) = now.or(before).and_then(nested)
            && entries(value).next().is_some()
        {
            result += head;
            result += &rewrite_block(body, before.and_then(nested).map(|it| it.1), value, keeps_aliases)?;
        } else {
            let text = yaml::encode(&BTreeMap::from([(key, value)]))?;
            result.extend(text.lines().map(|line| format!("{:indent$}{line}\n", "")));
        }
    }
    Ok(result + trailer)
}

/// Returns the `present` keys, and each `former` one after the key that it followed.
fn order<'a>(present: &[Entry<'a>], former: &[Entry<'a>]) -> Vec<&'a str> {
    let (mut keys, mut next) = (present.iter().map(|entry| entry.key).collect_vec(), 0);
    for entry in former {
        match keys.iter().position(|key| *key == entry.key) {
            Some(index) => next = index,
            None => keys.insert(next, entry.key),
        }
        next += 1;
    }
    keys
}

/// Returns the first line and the rest of an entry whose value is a block mapping.
fn nested<'a>((entry, value): (&Entry<'a>, &'a Value)) -> Option<(&'a str, Block<'a>)> {
    let (head, text) = entry.text.split_at(entry.text.find('\n')? + 1);
    let mut words = head
        .split_once(':')?
        .1
        .split_whitespace()
        .take_while(|word| !word.starts_with('#'));
    let is_block = value.is_object()
        && words.all(|word| word.starts_with('&'))
        && !text.trim_start().starts_with(['{', '*']);
    is_block.then_some((head, Block { text, value }))
}

fn may_have_alias(text: &str) -> bool {
    text.split([' ', '[', ',']).any(|word| word.starts_with('*'))
}

/// Returns the indentation of a block mapping, its entries, and the comments after them.
fn split(text: &str) -> (usize, Vec<Entry<'_>>, &str) {
    let (mut indent, mut entries) = (None, Vec::<Entry<'_>>::new());
    let (mut offset, mut start, mut end) = (0, 0, 0);
    for line in text.split_inclusive('\n') {
        let content = line.trim_start();
        let depth = line.len() - content.len();
        let is_nested = indent.is_some_and(|indent| depth > indent) || content.starts_with(['-', ']', '}']);
        let is_comment =
            content.is_empty() || line.starts_with("---") || (content.starts_with('#') && !is_nested);
        if !is_comment {
            match entries.last_mut() {
                Some(entry) if is_nested => entry.text = &text[start..offset + line.len()],
                _ => {
                    let key = content
                        .split_once(':')
                        .map_or(content, |it| it.0)
                        .trim_matches(['"', '\'', ' ']);
                    entries.push(Entry {
                        key,
                        comments: &text[end..offset],
                        text: line,
                    });
                    (indent, start) = (Some(depth), offset);
                }
            }
            end = offset + line.len();
        }
        offset += line.len();
    }
    (indent.unwrap_or(0), entries, &text[end..])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const FILE: &str = "---\n# top\nservices:\n    a: &a # first\n        image: old\n        ports:\n        - ${P}:1 # port\n\n    # second\n    b:\n        restart: no # why\n";

    fn with_new_image(text: &str) -> String {
        let mut wanted = yaml::decode(text).unwrap();
        wanted["services"]["a"]["image"] = json!("new");
        let result = rewrite(text, text, &wanted).unwrap();
        assert_eq!(yaml::decode(&result).unwrap(), wanted);
        result
    }

    #[test]
    fn only_the_changed_entry_is_rewritten() {
        assert_eq!(with_new_image(FILE), FILE.replace("old", "new"));
    }

    #[test]
    fn merge_of_a_changed_anchor_keeps_its_old_content() {
        let result = with_new_image(&format!("{FILE}        <<: *a\n"));
        assert!(
            result.contains("restart: no # why\n        image: old\n"),
            "{result}"
        );
    }

    #[test]
    fn flow_style_is_encoded_again() {
        with_new_image("{\n\"services\": {\"a\": {\"image\": \"old\"}}}");
    }

    #[test]
    fn restored_entry_returns_to_its_place_and_a_new_one_is_last() {
        let wanted = json!({"a": 3, "b": 2, "c": 1});
        let result = rewrite("\nb: 2\n", "c: 1\n\nb: 2\n", &wanted).unwrap();
        assert_eq!(result, "c: 1\n\nb: 2\n\na: 3\n");
    }

    #[test]
    fn restored_entry_gets_its_comments_back() {
        let removed = rewrite(FILE, FILE, &json!({"services": {"a": {"image": "new"}}})).unwrap();
        assert!(!removed.contains("second"));
        assert_eq!(
            rewrite(&removed, FILE, &yaml::decode(FILE).unwrap()).unwrap(),
            FILE
        );
    }
}
