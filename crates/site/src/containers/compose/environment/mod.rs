//! Changes a service's `environment` to that of an ordinary definition, and keeps the owner's expressions.

mod expressions;
mod losses;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use itertools::Itertools;
use kraft_bridge_node::kafka::variables::is_exportable;
use serde_json::{Value, json};

pub(super) use self::expressions::elements;
use self::expressions::with_expressions;
use super::credentials::{self, Origin, Part, Sources, Texts};
use super::definition::escape;
use super::password;
use crate::containers::hand_over::{is_secret, is_successor, jaas};
use crate::containers::json::{entries, strings};
use crate::containers::variables::Variables;

const PLACEHOLDER: &str = "CHANGE-ME";

/// Names and values as they are written. Null takes the value from the shell, or else unsets the variable.
pub(super) type Entries = Vec<(String, Value)>;

/// The variables of a broker before the migration.
pub(super) struct OwnVariables {
    /// The `environment` in each Compose file.
    pub(super) written: Vec<Entries>,
    /// The values after interpolation, including those from `env_file`.
    pub(super) resolved: Variables,
    /// The files with secrets that the old entrypoint may have read, and that the service mounts.
    pub(super) mounted: Texts,
    /// The text of `command` and `entrypoint` in each Compose file.
    pub(super) commands: Vec<String>,
    /// False for a dedicated controller, which only borrows the expressions, and has no `env_file`.
    pub(super) is_broker: bool,
}

/// The places from which an ordinary service gets its variables.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Environment {
    /// The `environment` in each Compose file.
    pub(super) files: Vec<Entries>,
    /// The shell commands that precede the image's entrypoint; empty if there are none.
    pub(super) script: String,
    /// The controller listener's password, if the script reads it.
    pub(super) password: Option<String>,
    /// The secrets that have no origin in the owner's definition.
    pub(super) private: Variables,
    /// The owner's variables that a variable with another name refers to, or has the text of.
    origins: BTreeSet<String>,
}

impl OwnVariables {
    /// Returns the environment that results in `wanted`. No file gets the text of a secret that it did not have, because
    /// Git may ignore one file and track another.
    pub(super) fn edit(&self, wanted: &Variables) -> Environment {
        let mut result = Environment {
            files: self.written.iter().map(|file| self.kept(file, wanted)).collect(),
            ..Environment::default()
        };
        let (mut exports, mut inputs) = (String::new(), BTreeSet::new());
        let sources = Sources {
            variables: &self.resolved,
            files: &self.mounted,
        };
        for (name, value) in wanted {
            if self.in_env_file(name) == Some(value) || result.sets(name) {
                continue;
            }
            if !is_secret(name, value) {
                result.add(0, name, self.express(name, value));
                continue;
            }
            let parts = credentials::trace(sources, name, value).unwrap_or_default();
            let origins = origins(&parts).map(|origin| origin.name.clone()).collect_vec();
            let literal = || Some((self.command_with_secrets(name, value)?, escape(value)));
            if let Some((file, text)) = self.in_one_file(&parts).or_else(literal) {
                result.add(file, name, json!(text));
            } else if !parts.is_empty() && origins.iter().all(|origin| self.reaches_script(origin)) {
                exports += &credentials::export(name, &parts);
                inputs.extend(origins.clone());
                result.password = result.password.or(controller_password(&parts));
            } else {
                result.private.insert(name.clone(), value.clone());
                continue;
            }
            result.origins.extend(origins);
        }
        for (file, (name, text)) in inputs.iter().filter_map(|name| self.last(name)) {
            if !result.sets(name) {
                result.add(file, name, text.clone());
            }
        }
        // The entrypoint would render these as settings. Other services may read the same `env_file`, so it is not edited.
        let from_files = self
            .resolved
            .keys()
            .filter(|name| self.in_env_file(name).is_some());
        let obsolete = from_files
            .chain(&inputs)
            .filter(|name| name.starts_with("KAFKA_") && is_exportable(name) && !wanted.contains_key(*name));
        let obsolete = obsolete.unique().join(" ");
        result.script = [
            result.password.as_ref().map_or("", |_| password::READ),
            &exports,
            &Some(format!("unset {obsolete}\n"))
                .filter(|_| !obsolete.is_empty())
                .unwrap_or_default(),
        ]
        .concat();
        result
    }

    /// Returns the entries of a `file` that remain, with their new names and values.
    fn kept(&self, file: &Entries, wanted: &Variables) -> Entries {
        let change = |entry @ (old, written): &(String, Value)| {
            let (name, value) = wanted.iter().find(|(name, _)| is_successor(old, name))?;
            let resolved = self.resolved.get(old)?;
            let is_overridden = self.last(old).is_some_and(|(_, last)| last != entry);
            let text = match written {
                // An overridden value stays as it is, unless the migration changes the setting.
                _ if resolved == value && (old == name || !written.is_null()) => written.clone(),
                _ if !is_secret(name, value) => self.express(name, value),
                _ if is_overridden => return None,
                _ => json!(expressions::extended(&self.text(old)?.1, resolved, name, value)?),
            };
            Some((name.clone(), text))
        };
        let kept = file.iter().filter(|_| self.is_broker).filter_map(change);
        kept.unique_by(|(name, _)| name.clone()).collect()
    }

    /// Returns the entry that takes precedence, with the index of its file.
    fn last(&self, name: &str) -> Option<(usize, &(String, Value))> {
        let mut files = self.written.iter().enumerate().rev();
        files.find_map(|(index, file)| Some((index, file.iter().rfind(|entry| entry.0 == name)?)))
    }

    /// Returns the text from which Compose takes a variable's value, with the index of its file.
    fn text(&self, name: &str) -> Option<(usize, String)> {
        let (file, (_, written)) = self.last(name)?;
        let text = match written {
            Value::Null => format!("${{{name}}}"),
            Value::String(text) => text.clone(),
            other => other.to_string(),
        };
        Some((file, text))
    }

    /// Returns the value of a variable that the service gets only from an `env_file`.
    fn in_env_file(&self, name: &str) -> Option<&String> {
        let value = self.resolved.get(name);
        value.filter(|_| self.is_broker && self.last(name).is_none())
    }

    fn reaches_script(&self, name: &str) -> bool {
        is_exportable(name) && (self.is_broker || self.last(name).is_some())
    }

    /// Returns the text for a value without a secret.
    fn express(&self, name: &str, value: &str) -> Value {
        let predecessors = self.resolved.iter().filter(|(old, _)| is_successor(old, name));
        for (old, resolved) in predecessors.filter(|(old, resolved)| !is_secret(old, resolved)) {
            match (self.last(old), self.text(old)) {
                (Some((_, (_, written))), _) if resolved == value && !written.is_null() => {
                    return written.clone();
                }
                (_, Some((_, text))) => {
                    let extended = expressions::extended(&text, resolved, name, value);
                    if let Some(text) = extended.or_else(|| with_expressions(&text, resolved, value)) {
                        return json!(text);
                    }
                }
                _ => {}
            }
        }
        let written = |old: &str| Some((self.resolved.get(old)?.as_str(), self.text(old)?.1));
        json!(expressions::with_old_address(name, value, written))
    }

    /// Returns the file in which a command spells out each secret in the `value` of the variable `name`.
    fn command_with_secrets(&self, name: &str, value: &str) -> Option<usize> {
        let secrets = match jaas::options(value).filter(|_| name.contains("JAAS")) {
            Some((options, _)) => {
                let credentials = options.iter().filter(|option| option.is_credential());
                credentials
                    .map(|option| format!("=\"{}\"", option.value))
                    .collect()
            }
            None => vec![format!("={value}")],
        };
        let has_all = |command: &String| {
            secrets
                .iter()
                .all(|secret| command.replace('\\', "").contains(secret))
        };
        self.commands.iter().position(has_all)
    }

    /// Returns a file that has all origins of `parts`, and their text in it; `None` if only a script can join them.
    fn in_one_file(&self, parts: &[Part]) -> Option<(usize, String)> {
        let written = |Origin { name, element }: &Origin| {
            let (file, text) = self.text(name).filter(|_| !credentials::stands_for_file(name))?;
            let Some(index) = element else {
                return Some((file, text));
            };
            let elements = elements(&text, &[',']);
            let is_aligned = elements.len() == self.resolved[name].split(',').count();
            Some((file, elements.get(*index).filter(|_| is_aligned)?.to_string()))
        };
        let text = |part: &Part| match part {
            Part::Text(text) => Some(escape(text)),
            Part::Variable(origin) => Some(written(origin)?.1),
            Part::File(_) | Part::Lines(_) | Part::ControllerPassword(_) => None,
        };
        let files = origins(parts).filter_map(written).map(|(file, _)| file);
        let file = files.dedup().at_most_one().ok().filter(|_| !parts.is_empty())?;
        Some((file.unwrap_or(0), parts.iter().map(text).collect::<Option<_>>()?))
    }
}

impl Environment {
    fn sets(&self, name: &str) -> bool {
        self.files.iter().flatten().any(|entry| entry.0 == name)
    }

    pub(super) fn add(&mut self, file: usize, name: &str, text: Value) {
        if let Some(entries) = self.files.get_mut(file) {
            entries.push((name.to_owned(), text));
        }
    }
}

fn origins(parts: &[Part]) -> impl Iterator<Item = &Origin> {
    parts.iter().filter_map(|part| match part {
        Part::Variable(origin) => Some(origin),
        _ => None,
    })
}

fn controller_password(parts: &[Part]) -> Option<String> {
    parts.iter().find_map(|part| match part {
        Part::ControllerPassword(password) => Some(password.clone()),
        _ => None,
    })
}

/// Reads a mapping, or a list of `NAME=VALUE`.
pub(super) fn decode(environment: &Value) -> Entries {
    let listed = strings(environment).map(|item| {
        item.split_once('=')
            .map_or((item, Value::Null), |(name, value)| (name, json!(value)))
    });
    let mapped = entries(environment).map(|(name, value)| (name.as_str(), value.clone()));
    listed
        .chain(mapped)
        .map(|(name, value)| (name.to_owned(), value))
        .collect()
}

pub(super) fn encode(entries: Entries, is_list: bool) -> Value {
    let item = |(name, value): (String, Value)| match value {
        Value::Null => name,
        Value::String(text) => format!("{name}={text}"),
        other => format!("{name}={other}"),
    };
    if is_list {
        entries.into_iter().map(item).collect()
    } else {
        entries.into_iter().collect()
    }
}

/// Returns the values in a service that `docker compose config` has printed.
pub(super) fn resolved(service: &Value) -> Variables {
    entries(&service["environment"])
        .filter_map(|(name, value)| Some((name.clone(), value.as_str()?.replace("$$", "$"))))
        .collect()
}

/// Returns the content of an `env_file`.
pub(super) fn file(variables: &Variables) -> String {
    let line = |(name, value): (&String, &String)| {
        if value.contains(['\'', '\\']) {
            format!(
                "{name}=\"{}\"\n",
                escape(value).replace('\\', r"\\").replace('"', "\\\"")
            )
        } else {
            format!("{name}='{value}'\n")
        }
    };
    variables.iter().map(line).collect()
}

/// Returns the content of an `env_file` with a placeholder for each secret.
pub(super) fn example(variables: &Variables) -> String {
    let blank = |(name, value): (&String, &String)| {
        let jaas = jaas::replace_credentials(value, |_| PLACEHOLDER.to_owned());
        let text = jaas.filter(|_| name.contains("JAAS"));
        (name.clone(), text.unwrap_or(PLACEHOLDER.to_owned()))
    };
    file(&variables.iter().map(blank).collect())
}
