//! Changes the content of a YAML file, and keeps the text and comments of the entries that stay the same.
//!
//! Entries are found by their indentation. That is not a parser, so a result counts only if it decodes correctly.

mod anchors;
#[cfg(test)]
mod tests;

use itertools::Itertools;
use serde_json::{Value, json};

use self::anchors::{Anchors, MERGE};
use crate::containers::hand_over::new_name;
use crate::containers::json::{entries, items};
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

/// An entry with its content.
type Known<'a> = (&'a Entry<'a>, &'a Value);

/// Returns `text` changed to contain `wanted`. An entry that returns to its value in `earlier` gets that text back.
/// A change that all users of an extension's anchor share is made in that extension.
pub(super) fn rewrite(text: &str, earlier: &str, wanted: &Value) -> anyhow::Result<String> {
    let terminated = |text: &str| format!("{}\n", text.strip_suffix('\n').unwrap_or(text));
    let earlier = with_new_names(&terminated(earlier), wanted);
    let current = Block {
        text: &terminated(text),
        value: &yaml::decode(text)?,
    };
    let earlier = Block {
        text: &earlier,
        value: &yaml::decode(&earlier)?,
    };
    let (shared, anchors) = anchors::share(earlier, current.value, wanted);
    // An alias has to be expanded if the content of its anchor changes.
    for (wanted, anchors) in [(&shared, Some(&anchors)), (wanted, None)] {
        let result = rewrite_block(current, Some(earlier), wanted, anchors)?;
        if yaml::decode(&result).is_ok_and(|value| value == *wanted) {
            return Ok(result);
        }
    }
    yaml::encode(wanted)
}

/// Renames the variables that the services in `wanted` have only under their new names, so that they keep their places.
fn with_new_names(text: &str, wanted: &Value) -> String {
    let services = wanted["services"].to_string();
    let is_used = |name: &str| {
        ['"', '=']
            .iter()
            .any(|end| services.contains(&format!("\"{name}{end}")))
    };
    let rename = |line: &str| match line
        .trim_start_matches([' ', '-', '"', '\''])
        .split_once([':', '='])
    {
        Some((old, _)) if !is_used(old) && is_used(&new_name(old)) => line.replacen(old, &new_name(old), 1),
        _ => line.to_owned(),
    };
    // A service may have had both names.
    Some(text.split_inclusive('\n').map(rename).collect())
        .filter(|it: &String| yaml::decode(it).is_ok())
        .unwrap_or(text.to_owned())
}

/// `anchors` is `None` to expand all aliases.
fn rewrite_block(
    block: Block<'_>,
    earlier: Option<Block<'_>>,
    wanted: &Value,
    anchors: Option<&Anchors>,
) -> anyhow::Result<String> {
    let (indent, present, trailer) = split(block.text);
    let former = earlier
        .map(|it| split(it.text))
        .filter(|it| it.0 == indent)
        .map(|it| it.1)
        .unwrap_or_default();
    // A merge key cannot be kept if it would add an entry.
    let merge = former
        .iter()
        .find(|it| it.key == MERGE)
        .and_then(|it| Some((it, anchors?.merged(it)?)));
    let merge = merge.filter(|(_, merged)| entries(merged).all(|(key, _)| wanted.get(key).is_some()));
    let keys = order(&present, &former)
        .into_iter()
        .chain(entries(wanted).map(|(key, _)| key.as_str()));
    let is_spaced = present
        .last()
        .is_some_and(|entry| entry.comments.starts_with('\n'));
    let separator = if is_spaced { "\n" } else { "" };
    let starts_with_empty_line = present
        .first()
        .is_some_and(|entry| entry.comments.starts_with('\n'));
    let mut result = String::new();
    for key in keys.unique() {
        let now = present.iter().find(|it| it.key == key).zip(block.value.get(key));
        let before = former
            .iter()
            .find(|it| it.key == key)
            .zip(earlier.and_then(|it| it.value.get(key)));
        match (wanted.get(key), &merge) {
            (None, Some((entry, _))) if key == MERGE => result.extend([entry.comments, entry.text]),
            (None, _) => {}
            (value, Some((_, merged)))
                if before.is_none()
                    && merged.get(key) == value
                    && now.is_none_or(|it| !it.0.has_comment()) => {}
            (Some(value), _) => {
                let comments = comments([now, before]).unwrap_or(separator);
                // The empty line that followed a removed first entry would begin the block.
                let is_first = result.is_empty() && !starts_with_empty_line;
                result += if is_first {
                    comments.trim_start_matches('\n')
                } else {
                    comments
                };
                result += &match reuse([now, before], value, anchors)? {
                    Some(text) => text,
                    None => encode(&json!({key: value}), indent, now.or(before).map(|it| it.0))?,
                };
            }
        }
    }
    Ok(result + trailer)
}

/// Returns the lines before an entry, with any empty lines that it has lost since its earlier version.
fn comments<'a>(versions: [Option<Known<'a>>; 2]) -> Option<&'a str> {
    match versions.map(|version| version.map(|(entry, _)| entry.comments)) {
        [Some(now), Some(before)] if before.trim_start_matches('\n') == now => Some(before),
        [now, before] => now.or(before),
    }
}

/// Returns the text for a value from an entry's present and earlier versions; `None` if it must be encoded again.
fn reuse(
    versions @ [now, before]: [Option<Known<'_>>; 2],
    value: &Value,
    anchors: Option<&Anchors>,
) -> anyhow::Result<Option<String>> {
    if let Some((entry, _)) =
        before.filter(|(entry, _)| anchors.and_then(|it| it.aliased(entry)) == Some(value))
    {
        return Ok(Some(entry.text.to_owned()));
    }
    let is_current = |entry: &Entry<'_>| {
        aliases(entry.text).all(|name| anchors.is_some_and(|it| !it.changed.contains(name)))
    };
    let has_lost_alias =
        |entry: &Entry<'_>| before.is_some_and(|it| aliases(it.0.text).count() > aliases(entry.text).count());
    if let Some((entry, _)) =
        now.filter(|(entry, old)| *old == value && is_current(entry) && !has_lost_alias(entry))
    {
        return Ok(Some(entry.text.to_owned()));
    }
    let [now_nested, before_nested] = versions.map(|it| it.and_then(nested));
    if let Some((head, body)) = now_nested
        .or(before_nested)
        .filter(|_| now_nested.is_some() || now.is_none_or(|it| it.1 != value))
    {
        let earlier = before_nested.map(|it| it.1);
        if body.value.is_object() && entries(value).next().is_some() {
            return Ok(Some(
                head.to_owned() + &rewrite_block(body, earlier.or(Some(body)), value, anchors)?,
            ));
        }
        if body.value.is_array()
            && body.value != value
            && items(value).next().is_some()
            && (anchors.is_some() || aliases(body.text).next().is_none())
        {
            return Ok(Some(head.to_owned() + &rewrite_list(body, earlier, value)?));
        }
    }
    let kept = versions
        .into_iter()
        .flatten()
        .find(|(entry, old)| *old == value && is_current(entry));
    Ok(kept.map(|(entry, _)| entry.text.to_owned()))
}

fn rewrite_list(block: Block<'_>, earlier: Option<Block<'_>>, wanted: &Value) -> anyhow::Result<String> {
    let (indent, _, trailer) = split(block.text);
    let versions = [block]
        .into_iter()
        .chain(earlier)
        .filter(|it| split(it.text).0 == indent);
    let known = versions
        .flat_map(|it| split(it.text).1.into_iter().zip(items(it.value)))
        .collect_vec();
    let variable = |item: &Value| Some(item.as_str()?.split_once('=')?.0.to_owned());
    let mut result = String::new();
    for item in items(wanted) {
        if let Some((entry, _)) = known.iter().find(|it| it.1 == item) {
            result.extend([entry.comments, entry.text]);
        } else {
            let old = known
                .iter()
                .find(|it| variable(item).is_some() && variable(it.1) == variable(item))
                .map(|it| &it.0);
            result += old.map_or("", |it| it.comments);
            result += &encode(&json!([item]), indent, old)?;
        }
    }
    Ok(result + trailer)
}

/// Returns the text of one entry, with the comment at the end of its `old` line.
fn encode(entry: &Value, indent: usize, old: Option<&Entry<'_>>) -> anyhow::Result<String> {
    let line = old
        .map(|it| it.text.trim_end())
        .filter(|it| !it.contains('\n'))
        .unwrap_or_default();
    let is_comment = |start: &usize| yaml::decode(&line[..*start]).ok() == yaml::decode(line).ok();
    let mut comment = line
        .match_indices(" #")
        .map(|it| it.0)
        .find(is_comment)
        .map(|start| &line[start..]);
    let text = yaml::encode(entry)?;
    Ok(text
        .lines()
        .map(|line| format!("{:indent$}{line}{}\n", "", comment.take().unwrap_or_default()))
        .collect())
}

impl Entry<'_> {
    fn has_comment(&self) -> bool {
        self.comments.contains('#') || self.text.contains(" #")
    }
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

/// Returns the first line and the rest of an entry whose value is a block mapping or a block list.
fn nested<'a>((entry, value): (&Entry<'a>, &'a Value)) -> Option<(&'a str, Block<'a>)> {
    let (head, text) = entry.text.split_at(entry.text.find('\n')? + 1);
    let mut words = head
        .split_once(':')?
        .1
        .split_whitespace()
        .take_while(|word| !word.starts_with('#'));
    let is_block = (value.is_object() || value.is_array())
        && words.all(|word| word.starts_with('&'))
        && !text.trim_start().starts_with(['{', '[', '*']);
    is_block.then_some((head, Block { text, value }))
}

/// Returns the words that may be aliases, without their `*`.
fn aliases(text: &str) -> impl Iterator<Item = &str> {
    text.split([' ', '[', ']', '}', ',', '\r', '\n'])
        .filter_map(|word| word.strip_prefix('*'))
}

/// Returns the indentation of a block mapping or list, its entries, and the comments after them.
fn split(text: &str) -> (usize, Vec<Entry<'_>>, &str) {
    let (mut indent, mut entries) = (None, Vec::<Entry<'_>>::new());
    let (mut offset, mut start, mut end) = (0, 0, 0);
    for line in text.split_inclusive('\n') {
        let content = line.trim_start();
        let depth = line.len() - content.len();
        let is_list = entries
            .first()
            .is_some_and(|it| it.text.trim_start().starts_with('-'));
        let is_nested = indent.is_some_and(|indent| depth > indent)
            || content.starts_with([']', '}'])
            || (content.starts_with('-') && !is_list);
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
