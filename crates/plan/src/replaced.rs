//! The values that `plan --refresh` has replaced. A node runs with them until its next restart.

use std::collections::{BTreeMap, BTreeSet};
use std::{fs, io};

use kraft_bridge_config::Properties;
use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use crate::check::{Mode, is_critical, is_retention};
use crate::{Plan, RunningConfig};

/// Parts of the names of the keys that hold credentials, which are rotated.
const CREDENTIALS: [&str; 4] = [
    "sasl.jaas.config",
    "ssl.key.password",
    "ssl.keystore.",
    "ssl.truststore.",
];
/// Ends of the keys that locate a broker's data and define its listeners.
const LOCATIONS: [&str; 6] = [
    "listener.name",
    "listeners",
    "log.dir",
    "log.dirs",
    "protocol.map",
    "inter.broker.protocol",
];

/// For each key that a refresh has changed in a node's files, its old and new values. `None` is an absent key.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
// Prints only the keys, since values may be secrets.
#[debug("{:?}", _0.keys())]
pub struct Replaced(BTreeMap<String, BTreeSet<Option<String>>>);

/// Returns the keys whose text differs between two files.
pub(crate) fn changed_keys<'a>(old: &'a Properties, new: &'a Properties) -> BTreeSet<&'a str> {
    let keys = old.keys().chain(new.keys());
    keys.filter(|key| old.get(key) != new.get(key)).collect()
}

impl Replaced {
    /// Reads the values of a node. There are none if no refresh has changed its files.
    ///
    /// # Errors
    ///
    /// [`FileError`] if the file is unreadable or invalid.
    pub fn load(plan: &Plan, node: NodeId) -> Result<Replaced, FileError> {
        let path = plan.replaced(node);
        // The decoder's message could quote a secret.
        let invalid = |_| io::Error::other("it is invalid; restore or delete it");
        let read = fs::read(&path).and_then(|bytes| serde_json::from_slice(&bytes).map_err(invalid));
        Ok(if_exists(read)
            .map_err(FileError::at(&path, "read"))?
            .unwrap_or_default())
    }

    /// Records the values of a key in two versions of a file, if they differ.
    pub(crate) fn record(&mut self, key: &str, old: &Properties, new: &Properties) {
        if old.get(key) != new.get(key) {
            let values = [old, new].map(|file| file.get(key).map(str::to_owned));
            self.0.entry(key.to_owned()).or_default().extend(values);
        }
    }

    /// Returns true if a refresh has written or replaced the value that `file` has for `key`.
    pub(crate) fn contains(&self, key: &str, file: &Properties) -> bool {
        let mut values = self.0.get(key).into_iter().flatten();
        values.any(|value| value.as_deref() == file.get(key))
    }

    /// Returns true if refreshes account for all differences between two versions of a file.
    pub fn explains(&self, old: &Properties, new: &Properties) -> bool {
        let mut keys = changed_keys(old, new).into_iter();
        keys.all(|key| self.contains(key, old) && self.contains(key, new))
    }

    /// Returns a node's settings with the changes that refreshes have made to its `file`, so that a restart does
    /// not report them. A change to a broker's data or to the access to it is left out: it needs `--accept`.
    pub fn applied_to(&self, running: &RunningConfig, file: &Properties) -> RunningConfig {
        let (mut config, old) = (running.clone(), running.properties());
        for key in changed_keys(&old, file) {
            // A controller's values are those of the brokers.
            let is_allowed = !Mode::new(file).is_broker
                || running
                    .dynamic
                    .get(key)
                    .is_some_and(|it| file.get(key) == Some(it))
                || is_harmless(key, old.get(key), file.get(key));
            if is_allowed && self.contains(key, &old) && self.contains(key, file) {
                config.assign(key, file.get(key));
            }
        }
        config
    }
}

fn is_harmless(key: &str, old: Option<&str>, new: Option<&str>) -> bool {
    if is_retention(key) {
        // A negative value is no limit.
        let limit =
            |value: Option<&str>| Some(u64::try_from(value?.parse::<i64>().ok()?).unwrap_or(u64::MAX));
        limit(old).zip(limit(new)).is_some_and(|(old, new)| old <= new)
    } else if CREDENTIALS.iter().any(|part| key.contains(part)) {
        new.is_some()
    } else {
        !is_critical(key) && !LOCATIONS.iter().any(|end| key.ends_with(end))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_harmless_changes_of_a_refresh_are_applied() {
        for (key, old, new, is_applied) in [
            ("ssl.keystore.password", "a", "b", true),
            ("controller.quorum.voters", "1@a:1", "1@b:1", true),
            ("log.retention.hours", "1", "-1", true),
            ("log.retention.hours", "-1", "1", false),
            ("log.cleanup.policy", "compact", "delete", false),
            ("ssl.client.auth", "required", "none", false),
            ("listener.security.protocol.map", "A:SSL", "A:PLAINTEXT", false),
            ("log.dirs", "/a", "/b", false),
        ] {
            let [old, new, edited] =
                [old, new, "5"].map(|value| Properties::default().with_overrides([(key, value)]));
            let (mut replaced, running) = (Replaced::default(), RunningConfig::from_file(&old));
            replaced.record(key, &old, &new);
            let has = |file: &Properties| replaced.applied_to(&running, file).matches(file);
            assert_eq!((has(&new), has(&edited)), (is_applied, false), "{key}");
            assert!(replaced.explains(&old, &new) && !replaced.explains(&old, &edited));
        }
    }
}
