//! The diff of two YAML files, with only the values that are known to hold no secret, and without comments.

use std::hash::{DefaultHasher, Hash, Hasher};

use diffy::DiffOptions;
use itertools::Itertools;

use super::jaas;
use super::shown::is_shown_variable;
use crate::containers::compose::READ_PASSWORD;

/// The keys of Compose and Kubernetes whose values, or whose lists' items, are shown.
#[rustfmt::skip]
const PUBLIC_KEYS: &[&str] = &[
    "allowPrivilegeEscalation", "apiVersion", "automountServiceAccountToken", "claimName", "condition", "containerPort",
    "container_name", "cpu", "defaultMode", "depends_on", "driver", "enableServiceLinks", "env_file", "expose", "external",
    "failureThreshold", "fieldPath", "file", "fsGroup", "fsGroupChangePolicy", "group_add", "hostname", "image", "imagePullPolicy",
    "initialDelaySeconds", "interval", "links", "memory", "mountPath", "name", "network_mode", "networks", "path", "periodSeconds", "port",
    "ports", "priorityClassName", "profiles", "protocol", "readOnly", "readOnlyRootFilesystem", "read_only", "restart",
    "restartPolicy", "retries", "runAsGroup", "runAsNonRoot", "runAsUser", "secretName", "service", "serviceAccount",
    "serviceAccountName", "source", "start_period", "stop_grace_period", "subPath", "subPathExpr", "supplementalGroups",
    "target", "terminationGracePeriodSeconds", "timeout", "timeoutSeconds", "tmpfs", "topologyKey", "type", "user",
    "version", "volumes", "weight",
];
/// The keys below which `key` selects an entry of a Secret or a ConfigMap.
const REFERENCES: [&str; 3] = ["secretKeyRef", "configMapKeyRef", "items"];
const QUOTES: [char; 2] = ['"', '\''];
const REDACTED: &str = "[redacted]";
/// Precedes the hash at the end of a line. YAML does not allow it.
const SEPARATOR: char = '\0';

/// The meaning of the lines that are indented below another.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope<'a> {
    /// The entries or items of this key.
    Key(&'a str),
    /// The words of a command, or the lines of a script.
    Command,
    /// The rest of a value.
    Value,
}

/// Returns a unified diff; it is empty if nothing but comments differ.
pub(in crate::containers) fn diff(name: &str, old: &str, new: &str) -> String {
    let [old, new] = [old, new].map(redacted);
    if old == new {
        return String::new();
    }
    let patch = DiffOptions::new()
        .set_context_len(2)
        .set_original_filename(name.to_owned())
        .set_modified_filename(name.to_owned())
        .create_patch(&old, &new)
        .to_string();
    let shown = patch.lines().flat_map(|line| line.split(SEPARATOR).next());
    shown.map(|line| format!("{line}\n")).collect()
}

/// Returns the lines that are shown, each with a hash of its original, so that a change of a hidden value differs too.
fn redacted(text: &str) -> String {
    // Each scope has the column of the line that opened it.
    let mut scopes = Vec::<(usize, Scope<'_>)>::new();
    let mut lines = Vec::new();
    let mut variable = "";
    for line in text.lines() {
        let content = line.trim_start();
        if content.is_empty() || content.starts_with('#') {
            continue;
        }
        let indent = line.len() - content.len();
        let item = content.strip_prefix("- ").map(str::trim_start);
        let entry = item.unwrap_or(content);
        let start = &line[..line.len() - entry.len()];
        let entry = entry.split(" #").next().unwrap_or_default().trim_end();
        // A list may have the indentation of its key.
        let column = indent + usize::from(item.is_some());
        scopes.retain(|(opened, _)| *opened < column);
        if item.is_some() {
            variable = "";
        }
        let shown = match (
            scopes.last().map_or(Scope::Key(""), |(_, scope)| *scope),
            key_and_value(entry),
        ) {
            (Scope::Value, _) => format!("{:indent$}{REDACTED}", ""),
            (Scope::Command, _) => format!("{start}{}", command_line(entry)),
            (Scope::Key(parent), Some((key, value))) => {
                if key == "name" {
                    variable = value.trim_matches(QUOTES);
                }
                let is_shown = is_shown_entry(parent, key, value, variable);
                let value_shown = if is_shown { value } else { REDACTED };
                scopes.push((start.len(), scope_below(parent, key, value)));
                format!("{start}{key}: {value_shown}").trim_end().to_owned()
            }
            (Scope::Key(parent), None) => {
                scopes.push((column, Scope::Value));
                format!("{start}{}", list_item(parent, entry))
            }
        };
        let is_repeated = |(last, _): &(String, _)| last.trim() == REDACTED && shown.trim() == REDACTED;
        if !lines.last().is_some_and(is_repeated) {
            lines.push((shown, DefaultHasher::new()));
        }
        if let Some((_, hasher)) = lines.last_mut() {
            entry.hash(hasher);
        }
    }
    let hashed = |(line, hasher): &(String, DefaultHasher)| format!("{line}{SEPARATOR}{}\n", hasher.finish());
    lines.iter().map(hashed).collect()
}

/// Splits an entry of a block mapping; `None` for any other text.
fn key_and_value(entry: &str) -> Option<(&str, &str)> {
    let (key, value) = entry
        .split_once(": ")
        .or_else(|| Some((entry.strip_suffix(':')?, "")))?;
    let key = key
        .strip_prefix(QUOTES)
        .map_or(Some(key), |rest| rest.strip_suffix(QUOTES))?;
    (key == "<<" || is_name(key)).then_some((key, value.trim()))
}

fn is_name(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_')
        && text
            .chars()
            .all(|char| char.is_ascii_alphanumeric() || "_-./".contains(char))
}

/// Returns true for a value that is empty, or only an anchor or an alias.
fn has_no_content(value: &str) -> bool {
    matches!(value, "" | "null" | "{}" | "[]") || value.strip_prefix(['&', '*']).is_some_and(is_name)
}

/// Returns true if the value of `key` is shown. `variable` is the `name` in the same item of a list.
fn is_shown_entry(parent: &str, key: &str, value: &str, variable: &str) -> bool {
    let unquoted = value.trim_matches(QUOTES);
    match (parent, key) {
        _ if has_no_content(value) => true,
        _ if value.contains('{') && value.starts_with(['{', '[', '&', '!']) => false,
        ("env", "name") => true,
        ("env", "value") => is_shown_variable(variable, unquoted),
        ("env" | "environment", _) => is_shown_variable(key, unquoted),
        ("healthcheck", "test") if is_port_check(unquoted) => true,
        (_, "key") => REFERENCES.contains(&parent),
        _ => PUBLIC_KEYS.contains(&key) || is_shown_variable(key, unquoted),
    }
}

/// Returns true for the health check that a Compose service gets.
fn is_port_check(command: &str) -> bool {
    let address = command.strip_prefix("bash -c '</dev/tcp/");
    address.is_some_and(|address| !address.contains(char::is_whitespace))
}

fn scope_below<'a>(parent: &'a str, key: &'a str, value: &str) -> Scope<'a> {
    match (parent, key) {
        _ if !has_no_content(value) => Scope::Value,
        ("env" | "environment", "<<") => Scope::Key(parent),
        ("env", "valueFrom") => Scope::Key(key),
        ("env" | "environment", _) => Scope::Value,
        (_, "args" | "command" | "entrypoint" | "test") => Scope::Command,
        _ => Scope::Key(key),
    }
}

/// Returns the text that is shown for an item of the list `parent`.
fn list_item(parent: &str, item: &str) -> String {
    let is_public = has_no_content(item) || (PUBLIC_KEYS.contains(&parent) && !item.starts_with(['{', '[']));
    match item.trim_matches(QUOTES).split_once('=') {
        _ if is_public => item.to_owned(),
        Some((name, value)) if is_shown_variable(name, value) && is_name(name) => item.to_owned(),
        Some((name, _)) if parent == "environment" && is_name(name) => format!("{name}={REDACTED}"),
        _ => REDACTED.to_owned(),
    }
}

/// Returns the text that is shown for a word of a command, or for a line of a script.
fn command_line(line: &str) -> String {
    // Compose files escape each dollar sign.
    let unescaped = line.replace("$$", "$");
    let is_shown = match line.split_whitespace().collect_vec()[..] {
        ["sh" | "bash" | "-c" | "-ec" | "|" | "|-" | "esac"] => true,
        ["exec", ref programs @ ..] => programs
            .iter()
            .all(|program| program.strip_prefix('/').is_some_and(is_name)),
        ["unset", ref names @ ..] => names.iter().all(|name| is_name(name)),
        ["export", assignment, ref rest @ ..] => match assignment.split_once('=') {
            Some((name, value))
                if rest.is_empty() && is_shown_variable(name, value) && !value.contains(';') =>
            {
                is_name(name)
            }
            Some((name, _)) if is_name(name) => return format!("export {name}={REDACTED}"),
            _ => false,
        },
        _ => unescaped == jaas::write_command() || READ_PASSWORD.lines().contains(unescaped.as_str()),
    };
    if is_shown { line } else { REDACTED }.to_owned()
}
