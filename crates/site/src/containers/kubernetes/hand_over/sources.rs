//! Replaces values with references to the Secrets and ConfigMaps that they came from.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use itertools::Itertools;
use serde_json::{Value, json};

use super::values::placeholder;
use crate::containers::hand_over::{is_secret, jaas, new_name};
use crate::containers::json::{entries, items, text};
use crate::containers::kubernetes::object::name;

/// One key of a Secret or a ConfigMap.
#[derive(Clone)]
struct Source {
    /// The variable that the original pod read it into, if any.
    variable: Option<String>,
    is_secret: bool,
    object: String,
    key: String,
    content: Vec<u8>,
}

/// The keys that a template can refer to.
pub(super) struct Sources {
    /// Those that variables referred to come first.
    all: Vec<Source>,
    /// The name of the Secret for the values that have no source.
    own: String,
    /// The `valueFrom` of each variable in a placeholder.
    pub(super) used: BTreeMap<String, Value>,
}

impl Sources {
    /// Collects the keys of the `objects` that the pod `spec` uses.
    pub(super) fn new(spec: &Value, objects: &[Value], own: String) -> Sources {
        let containers = items(&spec["containers"]).chain(items(&spec["initContainers"]));
        let mut all = Vec::new();
        for (object, (key, value)) in objects
            .iter()
            .flat_map(|it| std::iter::repeat(it).zip(entries(&it["data"])))
        {
            let is_secret = object["kind"] == "Secret";
            let content = if is_secret {
                BASE64_STANDARD.decode(text(value)).unwrap_or_default()
            } else {
                text(value).into()
            };
            let source = Source {
                variable: None,
                is_secret,
                object: name(object).to_owned(),
                key: key.clone(),
                content,
            };
            let named = containers.clone().flat_map(|it| source.variables(it));
            all.extend(named.map(Some).chain([None]).map(|variable| Source {
                variable,
                ..source.clone()
            }));
        }
        all.sort_by_key(|it| it.variable.is_none());
        Sources {
            all,
            own,
            used: BTreeMap::new(),
        }
    }

    /// Returns a variable's value, with a placeholder for each part that has a source or is a credential.
    pub(super) fn refer(&mut self, name: &str, value: &str) -> String {
        let is_same = |it: &&Source| {
            it.variable.as_deref().map(new_name).as_deref() == Some(name) && it.content == value.as_bytes()
        };
        if let Some(source) = self.all.iter().find(is_same).cloned() {
            return placeholder(&self.variable(&source));
        }
        if !is_secret(name, value) {
            return value.to_owned();
        }
        let is_split = name.contains("JAAS") && self.secret_with(value.as_bytes()).is_none();
        let split = is_split.then(|| self.refer_in_jaas(name, value)).flatten();
        split.unwrap_or_else(|| self.credential(name, value))
    }

    /// Returns `value` with a placeholder for the current value of each variable that describes the pod's host.
    pub(super) fn refer_to_host(&mut self, value: String, variables: &[(Value, String)]) -> String {
        variables.iter().fold(value, |value, (variable, current)| {
            let name = text(&variable["name"]);
            let replaced = replace_word(&value, current, &placeholder(name));
            if replaced != value {
                self.used.insert(name.to_owned(), variable["valueFrom"].clone());
            }
            replaced
        })
    }

    /// Returns the source of a projected volume that has `content` at `path`.
    pub(super) fn file(&mut self, path: &str, content: &[u8]) -> Value {
        let known = self.all.iter().find(|it| it.content == content).cloned();
        let source = known.unwrap_or_else(|| self.add(path, content));
        json!({source.kind(): {"name": source.object, "items": [{"key": source.key, "path": path}]}})
    }

    /// Returns the `data` of the Secret for the values without a source; `None` if there are none.
    pub(super) fn own_data(&self) -> Option<Value> {
        let mut own = self.all.iter().filter(|it| it.object == self.own).peekable();
        own.peek()?;
        Some(
            own.map(|it| (&it.key, BASE64_STANDARD.encode(&it.content)))
                .collect(),
        )
    }

    fn refer_in_jaas(&mut self, name: &str, value: &str) -> Option<String> {
        let listener = name
            .strip_prefix("KAFKA_LISTENER_NAME_")
            .and_then(|it| it.split('_').next())
            .unwrap_or("sasl");
        jaas::replace_credentials(value, |option| {
            self.credential(&format!("{listener}-{}", option.name), option.value)
        })
    }

    fn credential(&mut self, name: &str, value: &str) -> String {
        // Bitnami's chart has the passwords of all clients in one key, and repeats the first in another.
        let field = |source: &Source| {
            source
                .content
                .split(|byte| *byte == b',')
                .position(|it| it == value.as_bytes())
        };
        let whole = self.secret_with(value.as_bytes());
        let list = self
            .all
            .iter()
            .filter(|it| it.is_secret && it.variable.is_some())
            .find_map(|it| Some((it.clone(), field(it)? + 1)));
        match list.filter(|_| whole.as_ref().is_none_or(|it| it.variable.is_none())) {
            Some((source, field)) => placeholder(&format!(
                "$(printf %s \"${}\" | cut -d, -f{field})",
                self.variable(&source)
            )),
            None => {
                let source = whole.unwrap_or_else(|| self.add(name, value.as_bytes()));
                placeholder(&self.variable(&source))
            }
        }
    }

    fn secret_with(&self, content: &[u8]) -> Option<Source> {
        self.all
            .iter()
            .find(|it| it.is_secret && it.content == content)
            .cloned()
    }

    fn add(&mut self, name: &str, content: &[u8]) -> Source {
        let key = name
            .trim_start_matches("KAFKA_")
            .to_lowercase()
            .replace(|it: char| !it.is_ascii_alphanumeric() && it != '.', "-");
        let key = unique(&key, '-', |key| {
            self.all.iter().all(|it| it.object != self.own || it.key != key)
        });
        let source = Source {
            variable: None,
            is_secret: true,
            object: self.own.clone(),
            key,
            content: content.to_vec(),
        };
        self.all.push(source.clone());
        source
    }

    /// Declares the variable of a source. Its name has a prefix, because an entrypoint renders each `KAFKA_*`.
    fn variable(&mut self, source: &Source) -> String {
        let reference =
            json!({format!("{}KeyRef", source.kind()): {"name": source.object, "key": source.key}});
        let name = format!("{}_{}", source.kind(), source.key)
            .to_uppercase()
            .replace(['-', '.'], "_");
        let name = unique(&name, '_', |name| {
            self.used.get(name).is_none_or(|it| *it == reference)
        });
        self.used.insert(name.clone(), reference);
        name
    }
}

impl Source {
    fn kind(&self) -> &'static str {
        if self.is_secret { "secret" } else { "configMap" }
    }

    /// Returns the variables of a container that have its value.
    fn variables(&self, container: &Value) -> Vec<String> {
        let is_named = |variable: &&Value| {
            let reference = &variable["valueFrom"][format!("{}KeyRef", self.kind())];
            reference["name"] == self.object && reference["key"] == self.key
        };
        let all = items(&container["envFrom"])
            .filter(|it| it[format!("{}Ref", self.kind())]["name"] == self.object);
        let named = items(&container["env"])
            .filter(is_named)
            .map(|it| text(&it["name"]).to_owned());
        named
            .chain(all.map(|it| format!("{}{}", text(&it["prefix"]), self.key)))
            .collect()
    }
}

/// Replaces each occurrence of `word` that is not a part of a longer name or address.
fn replace_word(text: &str, word: &str, replacement: &str) -> String {
    let is_inside = |char: char| char.is_alphanumeric() || ".-_".contains(char);
    let pieces = text.split(word).collect_vec();
    let mut result = pieces[0].to_owned();
    for (before, after) in pieces.iter().tuple_windows() {
        let is_whole = !before.ends_with(is_inside) && !after.starts_with(is_inside);
        result.extend([if is_whole { replacement } else { word }, after]);
    }
    result
}

fn unique(name: &str, separator: char, is_free: impl Fn(&str) -> bool) -> String {
    let mut names = [name.to_owned()]
        .into_iter()
        .chain((2..u32::MAX).map(|number| format!("{name}{separator}{number}")));
    names.find(|it| is_free(it)).unwrap_or_default()
}
