//! Values that a properties file has from elsewhere, by Kafka's own configuration providers.
//!
//! | `config.providers.NAME.class` ends with | `${NAME:…}` stands for |
//! |---|---|
//! | `FileConfigProvider` | `${NAME:/path/of.properties:key}`: the value of that key |
//! | `DirectoryConfigProvider` | `${NAME:/directory:file}`: all that the file holds |
//! | `EnvVarConfigProvider` | `${NAME:VARIABLE}`: the environment variable |
//!
//! What no provider has a value for stays as it is written.
//!
//! Source: KIP-297, KIP-421; `ConfigTransformer` of Kafka 3.9.

use std::collections::BTreeMap;
use std::path::Path;
use std::{env, fs};

use kraft_bridge_protocol::properties;

/// Names the providers.
pub(super) const PROVIDERS: &str = "config.providers";

/// A provider that is followed here.
#[derive(Clone, Copy, Debug)]
enum Provider {
    File,
    Directory,
    Environment,
}

/// The same keys, with the values that their providers have.
pub(super) fn resolve(values: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let providers = providers(values);
    if providers.is_empty() {
        return values.clone();
    }
    let resolved = values
        .iter()
        .map(|(key, text)| (key.clone(), filled_in(text, &providers)));
    resolved.collect()
}

fn providers(values: &BTreeMap<String, String>) -> BTreeMap<&str, Provider> {
    let names = values.get(PROVIDERS).map_or("", String::as_str);
    let provider = |name| {
        let class = values.get(&format!("{PROVIDERS}.{name}.class"))?;
        match class
            .trim()
            .strip_prefix("org.apache.kafka.common.config.provider.")?
        {
            "FileConfigProvider" => Some((name, Provider::File)),
            "DirectoryConfigProvider" => Some((name, Provider::Directory)),
            "EnvVarConfigProvider" => Some((name, Provider::Environment)),
            _ => None,
        }
    };
    names.split(',').map(str::trim).filter_map(provider).collect()
}

/// A text with each variable replaced that there is a value for.
fn filled_in(text: &str, providers: &BTreeMap<&str, Provider>) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("${") {
        let Some((variable, behind)) = after.split_once('}') else {
            break;
        };
        out.push_str(before);
        match value(variable, providers) {
            Some(value) => out.push_str(&value),
            None => out.extend(["${", variable, "}"]),
        }
        rest = behind;
    }
    out.push_str(rest);
    out
}

/// What `provider:path:key` or `provider:key` stands for, if it is known.
fn value(variable: &str, providers: &BTreeMap<&str, Provider>) -> Option<String> {
    let (name, rest) = variable.split_once(':')?;
    match (providers.get(name)?, rest.split_once(':')) {
        (Provider::File, Some((path, key))) => of_file(Path::new(path), key),
        (Provider::Directory, Some((path, file))) => text(&Path::new(path).join(file)),
        (Provider::Environment, None) => env::var(rest).ok(),
        _ => None,
    }
}

fn of_file(path: &Path, key: &str) -> Option<String> {
    // Unlike Kafka's other files of properties, these are of UTF-8.
    let escaped: String = text(path)?
        .chars()
        .map(|char| match char.is_ascii() {
            true => char.to_string(),
            false => properties::escape(&char.to_string()),
        })
        .collect();
    properties::decode(escaped.as_bytes()).ok()?.remove(key)
}

/// Nothing if it cannot be read here: a broker's file tells much without its secrets, which may lie on another machine.
fn text(path: &Path) -> Option<String> {
    let read = fs::read_to_string(path);
    read.inspect_err(|error| tracing::info!(path = %path.display(), %error, "values are left open"))
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLASSES: &str = "org.apache.kafka.common.config.provider";

    fn resolved(value: &str) -> String {
        let mut values: BTreeMap<String, String> = [
            (PROVIDERS, "file, dir,env,vault"),
            ("config.providers.vault.class", "com.example.Vault"),
            ("key", value),
        ]
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .into();
        for (name, class) in [("file", "File"), ("dir", "Directory"), ("env", "EnvVar")] {
            values.insert(
                format!("{PROVIDERS}.{name}.class"),
                format!("{CLASSES}.{class}ConfigProvider"),
            );
        }
        resolve(&values).remove("key").unwrap()
    }

    #[test]
    fn values_come_from_files_directories_and_the_environment() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("secrets"), "a.b=höh\\u00e9\nc=2\n").unwrap();
        let at = dir.path().display();
        for (value, expected) in [
            (format!("${{file:{at}/secrets:a.b}}"), "höhé".to_owned()),
            (
                format!("x \"${{file:{at}/secrets:c}}\"; ${{file:{at}/secrets:c}}"),
                "x \"2\"; 2".to_owned(),
            ),
            (
                format!("${{dir:{at}:secrets}}"),
                "a.b=höh\\u00e9\nc=2\n".to_owned(),
            ),
            ("${env:PATH}".to_owned(), env::var("PATH").unwrap()),
        ] {
            assert_eq!(resolved(&value), expected, "{value}");
        }
    }

    #[test]
    fn what_nobody_has_a_value_for_stays_as_it_is() {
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
