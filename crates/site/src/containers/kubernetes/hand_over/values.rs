//! Derives one value for all pods of a set from the value of each.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_protocol::text::shell_quoted;

use crate::containers::hand_over::{ADVERTISED, NODE_ID};
use crate::containers::kubernetes::template::escape;

pub(super) const POD_NAME: &str = "POD_NAME";
/// Encloses the name of a variable, or a shell expression that starts with `$`. No variable can contain it.
pub(super) const MARK: char = '\0';

/// The place where a pod gets a variable.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Shared {
    /// A value in `env`.
    Env(String),
    /// Shell commands that also work for a new pod.
    Script(String),
    /// Shell commands that list the pods.
    Cases(String),
}

/// Returns a part of a value that is expanded in the pod.
pub(super) fn placeholder(expression: &str) -> String {
    format!("{MARK}{expression}{MARK}")
}

/// Returns the variable that is the whole value, if there is one.
pub(super) fn only_variable(value: &str) -> Option<&str> {
    value
        .strip_prefix(MARK)?
        .strip_suffix(MARK)
        .filter(|it| !it.contains([MARK, '$']))
}

/// Combines the values of a variable, by pod. They can contain placeholders, and are `None` if a pod lacks it.
pub(super) fn share(name: &str, values: &BTreeMap<&str, Option<String>>) -> Shared {
    let is_address = name.ends_with("LISTENERS");
    let named = values
        .iter()
        .map(|(pod, value)| Some((ordinal(pod), with_pod_name(value.as_ref()?, pod))));
    let common =
        named
            .collect::<Option<Vec<_>>>()
            .and_then(|named| match values.values().all_equal_value() {
                _ if name == NODE_ID || is_address => with_ordinal(name, &named),
                // The voters name a pod, but are the same for all.
                Ok(value) if values.len() > 1 || name.contains("QUORUM") => value.clone(),
                _ => named.into_iter().map(|it| it.1).all_equal_value().ok(),
            });
    // A second broker must not advertise the address of the first.
    let is_own = |listener: &str| {
        listener.contains(MARK) || listener.contains("://:") || listener.contains("://localhost:")
    };
    match common.filter(|it| name != ADVERTISED || values.len() > 1 || it.split(',').all(is_own)) {
        Some(value) if parts(&value).any(|(is_expanded, it)| is_expanded && it.starts_with('$')) => {
            Shared::Script(format!("export {name}={}\n", for_shell(&value)))
        }
        Some(value) => Shared::Env(
            parts(&value)
                .map(|(is_expanded, it)| {
                    if is_expanded {
                        format!("$({it})")
                    } else {
                        escape(it)
                    }
                })
                .collect(),
        ),
        None => cases(name, values),
    }
}

fn cases(name: &str, values: &BTreeMap<&str, Option<String>>) -> Shared {
    let arm = |(pod, value): (&&str, &Option<String>)| {
        let command = value
            .as_ref()
            .map_or(":".to_owned(), |it| format!("export {name}={}", for_shell(it)));
        format!("  {pod}) {command} ;;\n")
    };
    let start = format!("case ${POD_NAME} in\n{}", values.iter().map(arm).join(""));
    // ZooKeeper has generated the ids in the order of the first starts.
    match values
        .values()
        .filter_map(|it| it.as_ref()?.parse::<i64>().ok())
        .max()
        .filter(|_| name == NODE_ID)
    {
        Some(last) => Shared::Script(format!(
            "{start}  *) export {name}={} ;;\nesac\n",
            plus_ordinal(last)
        )),
        None => Shared::Cases(format!(
            "{start}  *) echo \"add {name} for ${POD_NAME} to the command\"; exit 1 ;;\nesac\n"
        )),
    }
}

/// Replaces the numbers that grow with the pod's ordinal: an id, a port, or the ordinal itself in a host name.
fn with_ordinal(name: &str, values: &[(i64, String)]) -> Option<String> {
    let split = |text: &str| {
        text.chars()
            .chunk_by(char::is_ascii_digit)
            .into_iter()
            .map(|it| String::from_iter(it.1))
            .collect_vec()
    };
    let rows = values
        .iter()
        .map(|(ordinal, value)| (ordinal, split(value)))
        .collect_vec();
    let mut result = String::new();
    for index in 0..rows.iter().map(|it| it.1.len()).all_equal_value().ok()? {
        if let (Ok(same), false) = (
            rows.iter().map(|it| &it.1[index]).all_equal_value(),
            name == NODE_ID,
        ) {
            result += same;
            continue;
        }
        let number = |text: &str| text.parse::<i64>().ok().filter(|it| it.to_string() == text);
        let first = rows
            .iter()
            .map(|(ordinal, row)| Some(number(&row[index])? - *ordinal))
            .all_equal_value()
            .ok()??;
        if name != NODE_ID && !result.ends_with(':') && (first != 0 || result.ends_with('.')) {
            return None;
        }
        result += &placeholder(&plus_ordinal(first));
    }
    Some(result)
}

fn plus_ordinal(first: i64) -> String {
    match first {
        0 => format!("${{{POD_NAME}##*-}}"),
        _ => format!("$(({first} + ${{{POD_NAME}##*-}}))"),
    }
}

fn ordinal(pod: &str) -> i64 {
    pod.rsplit('-').next().and_then(|it| it.parse().ok()).unwrap_or(0)
}

fn with_pod_name(value: &str, pod: &str) -> String {
    value.replace(pod, &placeholder(POD_NAME))
}

/// Splits a value. The flag is true for a placeholder.
fn parts(value: &str) -> impl Iterator<Item = (bool, &str)> {
    [false, true]
        .into_iter()
        .cycle()
        .zip(value.split(MARK))
        .filter(|it| !it.1.is_empty())
}

fn for_shell(value: &str) -> String {
    let word = |(is_expanded, text): (bool, &str)| match is_expanded {
        true if text.starts_with('$') => format!("\"{text}\""),
        true => format!("\"${text}\""),
        false => shell_quoted(text),
    };
    parts(value).map(word).collect()
}
