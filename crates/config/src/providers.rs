//! Resolves `${…}` references in a properties file, like Kafka's built-in config providers.
//!
//! | `config.providers.NAME.class` ends with | reference and result |
//! |---|---|
//! | `FileConfigProvider` | `${NAME:/path/of.properties:key}`: the value of that key |
//! | `DirectoryConfigProvider` | `${NAME:/directory:file}`: the contents of the file |
//! | `EnvVarConfigProvider` | `${NAME:VARIABLE}`: the environment variable |
//!
//! Unresolved references are left unchanged.
//!
//! Source: KIP-297, KIP-421; `ConfigTransformer` of Kafka 3.9.

use std::collections::BTreeMap;
use std::path::Path;

use kraft_bridge_protocol::properties;

use crate::View;
use crate::keys::CONFIG_PROVIDERS;

/// The total size of the files and variables that the references of one configuration can read.
const READ_BYTES_MAX: usize = 64 << 20;

/// The class of a config provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Provider {
    /// Kafka's `FileConfigProvider`.
    File,
    /// Kafka's `DirectoryConfigProvider`.
    Directory,
    /// Kafka's `EnvVarConfigProvider`.
    Environment,
    /// Any other class, which only a JVM can run.
    Custom,
}

/// Returns `values` with all references substituted that can be resolved in the view of their key.
pub(super) fn resolve<'a>(
    values: &BTreeMap<String, String>,
    view_of: impl Fn(&str) -> &'a View,
) -> BTreeMap<String, String> {
    let (providers, mut budget) = (providers(values), READ_BYTES_MAX);
    let resolved = values.iter().map(|(key, text)| {
        (
            key.clone(),
            substitute(text, &providers, view_of(key), &mut budget),
        )
    });
    resolved.collect()
}

pub(super) fn providers(values: &BTreeMap<String, String>) -> BTreeMap<&str, Provider> {
    let names = values.get(CONFIG_PROVIDERS).map_or("", String::as_str);
    let provider = |name| {
        let class = values.get(&format!("{CONFIG_PROVIDERS}.{name}.class"))?;
        let provider = match class
            .trim()
            .strip_prefix("org.apache.kafka.common.config.provider.")
        {
            Some("FileConfigProvider") => Provider::File,
            Some("DirectoryConfigProvider") => Provider::Directory,
            Some("EnvVarConfigProvider") => Provider::Environment,
            _ => Provider::Custom,
        };
        Some((name, provider))
    };
    names.split(',').map(str::trim).filter_map(provider).collect()
}

/// Returns each `${provider:…}` in a value: the provider's name, and the whole text between the braces.
pub fn references(value: &str) -> impl Iterator<Item = (&str, &str)> {
    value.split("${").skip(1).filter_map(|rest| {
        let (reference, _) = rest.split_once('}')?;
        Some((reference.split_once(':')?.0, reference))
    })
}

/// Returns true if a value refers to a config provider.
pub fn has_reference(value: &str) -> bool {
    references(value).next().is_some()
}

/// Substitutes every resolvable reference in `text`, until the `budget` of bytes to read is used up.
fn substitute(text: &str, providers: &BTreeMap<&str, Provider>, view: &View, budget: &mut usize) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("${") {
        let Some((variable, remainder)) = after.split_once('}') else {
            break;
        };
        out.push_str(before);
        match lookup(variable, providers, view, budget) {
            Some(value) => out.push_str(&value),
            None => out.extend(["${", variable, "}"]),
        }
        rest = remainder;
    }
    out.push_str(rest);
    out
}

/// Resolves `provider:path:key` or `provider:key`.
fn lookup(
    variable: &str,
    providers: &BTreeMap<&str, Provider>,
    view: &View,
    budget: &mut usize,
) -> Option<String> {
    let (name, rest) = variable.split_once(':').filter(|_| *budget > 0)?;
    let (text, key) = match (providers.get(name)?, rest.split_once(':')) {
        (Provider::File, Some((path, key))) => (read_text(Path::new(path), view)?, Some(key)),
        (Provider::Directory, Some((path, file))) => (read_text(&Path::new(path).join(file), view)?, None),
        (Provider::Environment, None) => (view.variable(rest)?, None),
        _ => return None,
    };
    *budget = budget.saturating_sub(text.len());
    match key {
        Some(key) => property(&text, key),
        None => Some(text),
    }
}

fn property(text: &str, key: &str) -> Option<String> {
    // Unlike Kafka's other properties files, these are UTF-8.
    let escaped: String = text
        .chars()
        .map(|char| {
            if char.is_ascii() {
                char.to_string()
            } else {
                properties::escape(&char.to_string())
            }
        })
        .collect();
    properties::decode(escaped.as_bytes()).ok()?.remove(key)
}

/// Returns `None` if the file cannot be read. A broker's configuration is useful without its secrets, which
/// may be on another host.
fn read_text(path: &Path, view: &View) -> Option<String> {
    let read = view.file(path).read_text();
    read.inspect_err(|error| tracing::info!(%error, "Failed to read config provider file; leaving its references unresolved"))
        .ok()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const CLASSES: &str = "org.apache.kafka.common.config.provider";

    fn resolved(value: &str) -> String {
        let mut values: BTreeMap<String, String> = [
            (CONFIG_PROVIDERS, "file, dir,env,vault"),
            ("config.providers.vault.class", "com.example.Vault"),
            ("key", value),
        ]
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .into();
        for (name, class) in [("file", "File"), ("dir", "Directory"), ("env", "EnvVar")] {
            values.insert(
                format!("{CONFIG_PROVIDERS}.{name}.class"),
                format!("{CLASSES}.{class}ConfigProvider"),
            );
        }
        let view = View::LOCAL;
        resolve(&values, |_| &view).remove("key").unwrap()
    }

    #[test]
    fn file_directory_and_env_providers_resolve() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("secrets"), "a.b=höh\\u00e9\nc=2\n").unwrap();
        let base = dir.path().display();
        for (value, expected) in [
            (format!("${{file:{base}/secrets:a.b}}"), "höhé".to_owned()),
            (
                format!("x \"${{file:{base}/secrets:c}}\"; ${{file:{base}/secrets:c}}"),
                "x \"2\"; 2".to_owned(),
            ),
            (
                format!("${{dir:{base}:secrets}}"),
                "a.b=höh\\u00e9\nc=2\n".to_owned(),
            ),
            ("${env:PATH}".to_owned(), std::env::var("PATH").unwrap()),
        ] {
            assert_eq!(resolved(&value), expected, "{value}");
        }
    }

    #[test]
    fn references_stay_unresolved_once_the_budget_is_used() {
        let providers = BTreeMap::from([("env", Provider::Environment)]);
        let text = substitute("${env:PATH} ${env:PATH}", &providers, &View::LOCAL, &mut 1);
        assert_eq!(text, std::env::var("PATH").unwrap() + " ${env:PATH}");
    }

    #[test]
    fn unresolved_references_are_left_unchanged() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("secrets"), "c=2\n").unwrap();
        let missing = format!("${{file:{}/secrets:d}}", dir.path().display());
        for value in [
            "",
            "${",
            "${env}",
            "${env:KRAFT_BRIDGE_NO_SUCH_VARIABLE}",
            "${vault:a:b}",
            "${other:b} }${",
            "${file:/no/such/file:a}",
            "${dir:/no/such:file}",
            &missing,
        ] {
            assert_eq!(resolved(value), value);
        }
    }
}
