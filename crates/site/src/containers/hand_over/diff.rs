//! The diff of two YAML files, without the values that may be credentials.

use diffy::DiffOptions;

use super::is_secret;

/// The keys of Kubernetes and Compose whose values only refer to a secret.
const REFERENCES: [&str; 9] = [
    "secretKeyRef",
    "configMapKeyRef",
    "secretName",
    "secret",
    "secrets",
    "key",
    "topologyKey",
    "imagePullSecrets",
    "automountServiceAccountToken",
];

/// Returns a unified diff; it is empty if nothing but secrets differ.
pub(in crate::containers) fn diff(name: &str, old: &str, new: &str) -> String {
    let [old, new] = [old, new].map(redacted);
    if old == new {
        return String::new();
    }
    DiffOptions::new()
        .set_context_len(2)
        .set_original_filename(name.to_owned())
        .set_modified_filename(name.to_owned())
        .create_patch(&old, &new)
        .to_string()
}

fn redacted(text: &str) -> String {
    let (mut result, mut variable, mut hidden_below) = (String::new(), "", None);
    for line in text.lines() {
        let depth = line.len() - line.trim_start().len();
        if hidden_below.is_some_and(|parent| depth > parent || line.trim().is_empty()) {
            continue;
        }
        let entry = line.trim_start_matches([' ', '-', '#', '"', '\'']);
        let (name, rest) = entry.split_once([':', '=']).unwrap_or_default();
        let value = rest.trim().trim_matches(['"', '\'']);
        // A line of a script or of a JAAS file.
        if (name.is_empty() || name.contains(' ')) && !entry.starts_with(['/', '.']) && is_secret(entry, "?")
        {
            result += &format!("{:depth$}[redacted]\n", "");
            continue;
        }
        // The value can also be on the following lines, or be a mapping on this one.
        let is_hidden = match name.trim_end_matches(['"', '\'']) {
            "name" => {
                variable = value;
                false
            }
            "value" => is_secret(variable, value),
            name if REFERENCES.contains(&name) || name.starts_with(['.', '/']) => false,
            name if name.starts_with("user_") => true,
            name if value.is_empty() => name.contains('_') && is_secret(name, "?"),
            name => is_secret(name, value) || (value.starts_with(['{', '[']) && is_secret(value, "?")),
        };
        hidden_below = is_hidden.then_some(depth);
        result += &if is_hidden {
            format!("{} [redacted]\n", &line[..line.len() - rest.len()])
        } else {
            format!("{line}\n")
        };
    }
    result
}
