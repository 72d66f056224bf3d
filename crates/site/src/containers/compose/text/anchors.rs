//! The anchors of a file, and the mappings that merge them.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use serde_json::Value;

use super::{Block, Entry, nested, split};
use crate::containers::json::{entries, remove};

pub(super) const MERGE: &str = "<<";

/// The anchors after an edit.
pub(super) struct Anchors {
    values: BTreeMap<String, Value>,
    /// Those whose values the edit changes.
    pub(super) changed: BTreeSet<String>,
}

/// The anchors and their users in the order of a file, each with a JSON pointer.
#[derive(Default)]
struct Links<'a> {
    anchors: Vec<(&'a str, String)>,
    users: Vec<User<'a>>,
}

/// A mapping that merges an anchor, or is its alias.
struct User<'a> {
    anchor: &'a str,
    pointer: String,
    /// The keys that it sets itself.
    own: Vec<&'a str>,
}

impl Anchors {
    /// Returns the value of an entry that is an alias.
    pub(super) fn aliased(&self, entry: &Entry<'_>) -> Option<&Value> {
        self.values
            .get(words(entry).exactly_one().ok()?.strip_prefix('*')?)
            .filter(|_| !entry.text.contains(['[', '{']))
    }

    /// Returns the entries that a merge key provides. The first anchor takes precedence.
    pub(super) fn merged(&self, entry: &Entry<'_>) -> Option<Value> {
        let values: Option<Vec<_>> = words(entry)
            .filter(|it| *it != "-")
            .map(|it| self.values.get(it.strip_prefix('*')?))
            .collect();
        Some(
            values?
                .into_iter()
                .rev()
                .flat_map(entries)
                .map(|(key, value)| (key.clone(), value.clone()))
                .collect(),
        )
    }
}

/// Returns `wanted` with the changes that all users of an extension share moved into it, and the anchors' values.
/// The services stay the same, because `wanted` has no aliases.
pub(super) fn share(earlier: Block<'_>, current: &Value, wanted: &Value) -> (Value, Anchors) {
    let (mut links, mut wanted) = (Links::default(), wanted.clone());
    links.collect(earlier, "");
    // An extension can itself use an earlier one.
    for (name, pointer) in links.anchors.iter().rev().filter(|it| it.1.starts_with("/x-")) {
        let users = links.users.iter().filter(|it| it.anchor == *name);
        let users = users
            .filter_map(|it| Some((it, wanted.pointer(&it.pointer)?.clone())))
            .collect_vec();
        let Some(anchor) = wanted.pointer_mut(pointer).filter(|it| it.is_object()) else {
            continue;
        };
        let old = earlier.value.pointer(pointer).unwrap_or(&Value::Null);
        let takes_new_keys = users.len() > 1
            && users
                .iter()
                .all(|(user, _)| user.pointer.ends_with("/environment"))
            && entries(old).any(|(key, _)| key.starts_with("KAFKA_"));
        let is_new = |key: &&String| {
            users.iter().all(|(user, _)| {
                earlier
                    .value
                    .pointer(&user.pointer)
                    .is_some_and(|it| it.get(key).is_none())
            })
        };
        let new = users
            .iter()
            .filter(|_| takes_new_keys)
            .flat_map(|(_, value)| entries(value))
            .map(|it| it.0)
            .filter(is_new);
        for key in entries(old)
            .chain(entries(anchor))
            .map(|it| it.0)
            .chain(new)
            .cloned()
            .collect_vec()
        {
            let inheriting = users.iter().filter(|(user, _)| !user.own.contains(&key.as_str()));
            match inheriting.map(|(_, value)| value.get(&key)).all_equal_value() {
                Ok(Some(value)) => anchor[&key] = value.clone(),
                Ok(None) => remove(anchor, &[&key]),
                Err(_) => {}
            }
        }
    }
    let values = links
        .anchors
        .iter()
        .filter_map(|(name, pointer)| Some(((*name).to_owned(), wanted.pointer(pointer)?.clone())));
    // An empty mapping is written without its anchor.
    let values = values
        .filter(|(_, it)| it.as_object().is_none_or(|it| !it.is_empty()))
        .collect();
    let changed = links
        .anchors
        .iter()
        .filter(|(_, it)| current.pointer(it) != wanted.pointer(it));
    let anchors = Anchors {
        values,
        changed: changed.map(|it| it.0.to_owned()).collect(),
    };
    (wanted, anchors)
}

impl<'a> Links<'a> {
    fn collect(&mut self, block: Block<'a>, parent: &str) {
        let (_, entries, _) = split(block.text);
        for entry in &entries {
            let pointer = format!("{parent}/{}", entry.key);
            let first = words(entry).next().unwrap_or_default();
            if entry.key == MERGE {
                let own = entries.iter().map(|it| it.key).collect_vec();
                let names = words(entry).filter_map(|it| it.strip_prefix('*'));
                self.users.extend(names.map(|anchor| User {
                    anchor,
                    pointer: parent.to_owned(),
                    own: own.clone(),
                }));
            } else if let Some(anchor) = first
                .strip_prefix('*')
                .filter(|_| block.value[entry.key].is_object())
            {
                self.users.push(User {
                    anchor,
                    pointer: pointer.clone(),
                    own: Vec::new(),
                });
            }
            self.anchors
                .extend(first.strip_prefix('&').map(|name| (name, pointer.clone())));
            if let Some((_, body)) =
                nested((entry, &block.value[entry.key])).filter(|it| it.1.value.is_object())
            {
                self.collect(body, &pointer);
            }
        }
    }
}

/// Returns the words of an entry's value, without comments.
fn words<'a>(entry: &Entry<'a>) -> impl Iterator<Item = &'a str> + use<'a> {
    let lines = entry.text.split_once(':').unwrap_or_default().1.lines();
    lines
        .flat_map(|line| {
            line.split([' ', '[', ']', ','])
                .take_while(|it| !it.starts_with('#'))
        })
        .filter(|it| !it.is_empty())
}
