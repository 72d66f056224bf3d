//! Changes a service's `environment` to that of an ordinary definition, and keeps the owner's expressions.

use itertools::Itertools;
use serde_json::{Value, json};

use super::definition::escape;
use crate::containers::hand_over::{is_secret, new_name};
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
}

impl OwnVariables {
    /// Returns the entries of each file that result in `wanted`, and the secrets that they must not contain.
    /// `is_own` is false for a controller, which only borrows the expressions.
    pub(super) fn edit(&self, wanted: &Variables, is_own: bool) -> (Vec<Entries>, Variables) {
        let change = |(name, written): &(String, Value)| {
            let (new, is_last) = (new_name(name), self.last(name) == Some(written));
            let (Some(value), resolved) = (wanted.get(&new), self.resolved.get(name)) else {
                return None;
            };
            // An overridden value stays as it is, unless the migration changes the setting.
            let text = if !is_last && resolved == Some(value) {
                written.clone()
            } else {
                self.express(&new, value, |it| it == written)?
            };
            Some((new, text))
        };
        let kept = |entries: &Entries| {
            entries
                .iter()
                .filter(|_| is_own)
                .filter_map(change)
                .unique_by(|it| it.0.clone())
                .collect()
        };
        let (mut files, mut secrets): (Vec<Entries>, _) =
            (self.written.iter().map(kept).collect(), Variables::new());
        let mut added = Entries::new();
        let from_file = |name: &String| {
            self.resolved
                .get(name)
                .filter(|_| is_own && self.last(name).is_none())
        };
        for (name, value) in wanted {
            if from_file(name) != Some(value) && files.iter().flatten().all(|it| it.0 != *name) {
                match self.express(name, value, |text| {
                    self.written.iter().take(1).flatten().any(|it| it.1 == *text)
                }) {
                    Some(text) => added.push((name.clone(), text)),
                    None => drop(secrets.insert(name.clone(), value.clone())),
                }
            }
        }
        // Other services may read the same `env_file`, so it is not edited.
        let obsolete = self
            .resolved
            .keys()
            .filter(|it| it.starts_with("KAFKA_") && from_file(it).is_some() && !wanted.contains_key(*it));
        added.extend(obsolete.map(|name| (name.clone(), Value::Null)));
        files
            .iter_mut()
            .take(1)
            .for_each(|first| first.append(&mut added));
        (files, secrets)
    }

    /// Returns the entry that takes precedence.
    fn last(&self, name: &str) -> Option<&Value> {
        self.written
            .iter()
            .flatten()
            .rfind(|it| it.0 == name)
            .map(|it| &it.1)
    }

    /// Returns the text for a value; `None` for a secret that the owner's files do not express. Git may ignore
    /// one of the files, so the text of a secret is used only if it `is_in_file` already.
    fn express(&self, name: &str, value: &str, is_in_file: impl Fn(&Value) -> bool) -> Option<Value> {
        for (old, resolved) in self.resolved.iter().filter(|(old, _)| new_name(old) == name) {
            let written = match self.last(old) {
                Some(Value::Null) if old != name || resolved != value => json!(format!("${{{old}}}")),
                Some(written) if is_in_file(written) || !is_secret(name, resolved) => written.clone(),
                _ => continue,
            };
            if resolved == value {
                return Some(written);
            }
            // The migration appends to lists, and may escape a listener's name.
            let fit = |text: &str| {
                if value.contains(r"SSL\:") {
                    text.replace("SSL://", r"SSL\://")
                } else {
                    text.to_owned()
                }
            };
            if let Some((text, rest)) = written.as_str().zip(value.strip_prefix(&fit(resolved)))
                && (rest.is_empty() || (rest.starts_with([',', ';', ' ']) && !is_secret(name, rest)))
                && fit(text).matches('\\').count() == value.matches('\\').count()
            {
                return Some(json!(fit(text) + &escape(rest)));
            }
        }
        (!is_secret(name, value)).then(|| json!(escape(value)))
    }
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

/// Returns the content of an `env_file` with a placeholder for each secret. The controllers' user name stays,
/// because `super.users` has it.
pub(super) fn example(variables: &Variables) -> String {
    let blank = |(name, value): (&String, &String)| {
        let text = match value.split('"').collect_vec()[..] {
            [_, user, " password=", password, _, same, ";"]
                if user.starts_with("kraft-node-") && password == same =>
            {
                value.replace(password, PLACEHOLDER)
            }
            _ => PLACEHOLDER.to_owned(),
        };
        (name.clone(), text)
    };
    file(&variables.iter().map(blank).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::containers::hand_over::tests::variables;

    #[test]
    fn password_of_an_override_file_is_not_copied_to_the_base() {
        let wanted = variables("KAFKA_SSL_KEY_PASSWORD=p");
        let own = OwnVariables {
            written: vec![Entries::new(), decode(&json!(wanted))],
            resolved: wanted.clone(),
        };
        assert_eq!(own.edit(&wanted, true), (own.written.clone(), Variables::new()));
        assert_eq!(
            own.edit(&wanted, false),
            (vec![Entries::new(); 2], wanted.clone())
        );
        assert_eq!(example(&wanted), "KAFKA_SSL_KEY_PASSWORD='CHANGE-ME'\n");
    }

    #[test]
    fn expressions_survive_and_new_secrets_are_set_apart() {
        let written = json!([
            "KAFKA_CFG_BROKER_ID",
            "KAFKA_CFG_LISTENERS=A://${HOST}:1",
            "KAFKA_ZOOKEEPER_CONNECT=z"
        ]);
        let own = OwnVariables {
            written: vec![decode(&written)],
            resolved: variables(
                "KAFKA_CFG_BROKER_ID=1\nKAFKA_CFG_LISTENERS=A://h:1\nKAFKA_ZOOKEEPER_CONNECT=z
                KAFKA_PORT=1\nKAFKA_NUM_PARTITIONS=3",
            ),
        };
        let wanted = "KAFKA_NODE_ID=1\nKAFKA_LISTENERS=A://h:1,C://:2\nKAFKA_NUM_PARTITIONS=3
            KAFKA_BROKER_RACK=${env:RACK}\nKAFKA_SSL_KEY_PASSWORD=p";

        let (mut files, secrets) = own.edit(&variables(wanted), true);

        let expected = [
            "KAFKA_NODE_ID=${KAFKA_CFG_BROKER_ID}",
            "KAFKA_LISTENERS=A://${HOST}:1,C://:2",
            "KAFKA_BROKER_RACK=$${env:RACK}",
            "KAFKA_PORT",
        ];
        assert_eq!(encode(files.remove(0), true), json!(expected));
        assert_eq!(file(&secrets), "KAFKA_SSL_KEY_PASSWORD='p'\n");
    }
}
