//! Replaces `extends` with the definition that it stands for.
//!
//! An edit cannot remove what a service inherits, and the extended file may belong to other projects too.
//!
//! Source: the Compose specification, "Merging service definitions". Compose itself confirms each result.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_files::atomic_file::{FileError, parent};
use serde_json::{Value, json};

use super::definition::{source, target};
use super::environment;
use crate::containers::json::{entries, items, remove, strings, text};
use crate::containers::yaml;

const EXTENDS: &str = "extends";
/// The length of the longest chain of services. Compose rejects a cycle.
const DEPTH_MAX: usize = 32;

/// Expands `extends` in the services of `document` that are, or inherit from, one of `edited`. Relative paths start at
/// the `project` directory.
pub(super) fn expand(document: &mut Value, edited: &[&str], project: &Path) -> anyhow::Result<()> {
    let unchanged = document.clone();
    for (name, service) in entries(&unchanged["services"]) {
        let chain = std::iter::successors(Some(name.as_str()), |name| {
            let (file, base) = base(&unchanged["services"][name])?;
            file.is_none().then_some(base)
        });
        if base(service).is_some() && chain.take(DEPTH_MAX).any(|name| edited.contains(&name)) {
            document["services"][name] = definition(&unchanged, name, project, Path::new(""), DEPTH_MAX)
                .with_context(|| format!("cannot expand `extends` in service {name}"))?;
        }
    }
    Ok(())
}

/// Returns the file, if it is another one, and the name of the service that `service` extends.
pub(super) fn base(service: &Value) -> Option<(Option<&str>, &str)> {
    let extends = &service[EXTENDS];
    let name = extends.as_str().or(extends["service"].as_str())?;
    Some((extends["file"].as_str(), name))
}

/// Returns the whole definition of a service in a `document` whose `directory` is relative to the `project`.
fn definition(
    document: &Value,
    name: &str,
    project: &Path,
    directory: &Path,
    depth: usize,
) -> anyhow::Result<Value> {
    let mut own = document["services"][name].clone();
    ensure!(own.is_object() && depth > 0, "service {name} has no definition");
    let inherited = match base(&own) {
        None => json!({}),
        Some((None, name)) => definition(document, name, project, directory, depth - 1)?,
        Some((Some(file), name)) => {
            let (file, path) = (directory.join(file), project.join(directory).join(file));
            let text = fs::read_to_string(&path).map_err(FileError::at(&path, "read"))?;
            let other = yaml::decode(&text).with_context(|| format!("cannot decode {}", path.display()))?;
            definition(&other, name, project, parent(&file), depth - 1)?
        }
    };
    remove(&mut own, &[EXTENDS]);
    relocate(&mut own, directory);
    Ok(merge("", &inherited, &own))
}

/// Returns the value of `key` in a service that has its `own` value, and has `inherited` another.
fn merge(key: &str, inherited: &Value, own: &Value) -> Value {
    match (key, inherited, own) {
        (_, Value::Null, _) | ("command" | "entrypoint" | "test", ..) => own.clone(),
        ("environment" | "labels" | "sysctls", ..) => {
            let all = [inherited, own].map(environment::decode).concat();
            environment::encode(last_of_each(all, |entry| entry.0.clone()), own.is_array())
        }
        ("volumes", ..) => {
            let all = items(inherited).chain(items(own)).cloned().collect();
            last_of_each(all, |entry| target(entry).to_owned()).into()
        }
        (_, Value::Object(_), Value::Array(_)) => merge(key, inherited, &as_mapping(key, own)),
        (_, Value::Array(_), Value::Object(_)) => merge(key, &as_mapping(key, inherited), own),
        (_, Value::Object(base), Value::Object(own)) => {
            let mut merged = base.clone();
            merged.extend(
                own.iter()
                    .map(|(key, value)| (key.clone(), merge(key, &inherited[key], value))),
            );
            merged.into()
        }
        ("dns" | "dns_search" | "env_file" | "tmpfs", ..) | (_, Value::Array(_), Value::Array(_)) => {
            let list = |value: &Value| value.as_array().cloned().unwrap_or_else(|| vec![value.clone()]);
            last_of_each([inherited, own].map(list).concat(), Value::to_string).into()
        }
        _ => own.clone(),
    }
}

/// Returns the last item with each key, at the place of the first.
fn last_of_each<T: Clone>(all: Vec<T>, key: impl Fn(&T) -> String) -> Vec<T> {
    let last = |name: String| all.iter().rfind(|item| key(item) == name).cloned();
    all.iter().map(&key).unique().filter_map(last).collect()
}

/// Returns the long form of a list of services or networks.
fn as_mapping(key: &str, list: &Value) -> Value {
    let value = (key == "depends_on").then(|| json!({"condition": "service_started"}));
    strings(list).map(|name| (name, value.clone())).collect()
}

/// Makes the paths of a service that is defined in `directory` relative to the project.
fn relocate(service: &mut Value, directory: &Path) {
    let directory = PathBuf::from_iter(directory.components().filter(|part| part.as_os_str() != "."));
    let prefix = |value: &mut Value| {
        let path = text(value);
        if !directory.as_os_str().is_empty() && !path.is_empty() && !path.starts_with(['/', '~', '$']) {
            *value = json!(
                Path::new(".")
                    .join(&directory)
                    .join(path.trim_start_matches("./"))
            );
        }
    };
    for (key, field) in [("volumes", "source"), ("env_file", "path"), ("build", "context")] {
        let values = match service.get_mut(key) {
            Some(Value::Array(list)) => list.as_mut_slice(),
            Some(value) => std::slice::from_mut(value),
            None => continue,
        };
        for value in values {
            // Any other source is the name of a volume.
            if key != "volumes" || source(value).starts_with('.') {
                match value.get_mut(field) {
                    Some(path) => prefix(path),
                    None => prefix(value),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn broker_and_its_heirs_get_their_whole_definitions() {
        let project = tempfile::tempdir().unwrap();
        let base = "services:
          base:
            image: old
            command: [a]
            depends_on: [zk]
            env_file: kafka.env
            environment: {A: '${A}', B: 1}
            volumes: ['./tls:/tls:ro', 'old:/data']";
        fs::create_dir(project.path().join("common")).unwrap();
        fs::write(project.path().join("common/base.yaml"), base).unwrap();
        let extends = json!({"file": "./common/base.yaml", "service": "base"});
        let mut document = json!({"services": {
            "kafka": {
                "extends": extends, "environment": ["B=2"], "volumes": ["data:/data"],
                "depends_on": {"db": {"condition": "service_healthy"}},
            },
            "setup": {"extends": "kafka", "command": ["b"]},
            "other": {"extends": extends},
        }});

        expand(&mut document, &["kafka"], project.path()).unwrap();

        let mut expected = json!({
            "image": "old", "command": ["a"], "env_file": "./common/kafka.env", "environment": ["A=${A}", "B=2"],
            "depends_on": {"zk": {"condition": "service_started"}, "db": {"condition": "service_healthy"}},
            "volumes": ["./common/tls:/tls:ro", "data:/data"],
        });
        assert_eq!(document["services"]["kafka"], expected);
        expected["command"] = json!(["b"]);
        assert_eq!(document["services"]["setup"], expected);
        assert_eq!(document["services"]["other"], json!({"extends": extends}));
    }
}
