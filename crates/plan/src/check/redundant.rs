//! Settings without which a node runs the same, such as those that a container image adds to its file.

use kraft_bridge_config::Properties;
use kraft_bridge_config::environment::is_image_key;

use super::classes::names_plugin;
use super::definitions::{history, is_undeclared, normalized};

/// The reason that a setting has no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Redundancy {
    /// No release defines the key, and no plugin can read it.
    Unknown,
    /// The value is the default of every release, so it also survives a revert.
    Default,
}

/// Returns the reason that `file` means the same without `key`; `None` if it may not, or does not set the key.
pub fn redundancy(file: &Properties, key: &str) -> Option<Redundancy> {
    let (value, definitions) = (file.get(key)?, history(key));
    // A key for one listener overrides another key, and not the default.
    if key.starts_with("listener.name.") || is_undeclared(key) {
        return None;
    }
    if definitions.is_empty() {
        return (is_image_key(key) || !names_plugin(file)).then_some(Redundancy::Unknown);
    }
    let is_equal = |default: &str| normalized(key, default, 1) == normalized(key, value, 1);
    // An empty value can record a decision, such as that the brokers enforce no ACLs.
    (!value.is_empty()
        && definitions
            .iter()
            .all(|config| config.default.is_some_and(is_equal)))
    .then_some(Redundancy::Default)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_constant_defaults_and_unread_keys_are_redundant() {
        let plugin = [("metric.reporters", "example.Reporter")];
        for (key, value, others, expected) in [
            ("log.retention.hours", "168", &[][..], Some(Redundancy::Default)),
            ("log.retention.hours", "24", &[], None),
            ("num.recovery.threads.per.data.dir", "1", &[], None),
            ("authorizer.class.name", "", &[], None),
            ("listener.name.a.ssl.client.auth", "none", &[], None),
            ("super.users", "User:a", &[], None),
            ("max.request.size", "1", &[], Some(Redundancy::Unknown)),
            ("max.request.size", "1", &plugin, None),
            ("tls.type", "JKS", &plugin, Some(Redundancy::Unknown)),
        ] {
            let file = Properties::default().with_overrides(others.iter().copied().chain([(key, value)]));
            assert_eq!(redundancy(&file, key), expected, "{key}={value}");
        }
    }
}
