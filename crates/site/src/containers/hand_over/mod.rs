//! The hand-over: *ordinary* definitions, which run an image's own entrypoint with `KAFKA_*` variables.
//!
//! ```text
//! Workload, the owner's variables ─▶ Definition ─platform─▶ service or set ─trial─▶ rendered file
//! ```
//!
//! A definition is generated once. From then on it belongs to the owner, and a later stop and start keep it.

mod definition;
mod diff;
pub(super) mod jaas;
mod shown;
#[cfg(test)]
pub(super) mod tests;
mod trial;

use itertools::Itertools;
use kraft_bridge_config::environment;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::secrets::{is_secret_config, is_shown};
use kraft_bridge_plan::{Manifest, Stage};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_terminal::error_message;

pub(super) use self::definition::{Definition, credentials_file};
pub(super) use self::diff::diff;
use super::images::repository;
use super::{Cluster, Workload};

/// The variable by which an ordinary definition is recognized.
pub(super) const ROLES: &str = "KAFKA_PROCESS_ROLES";
pub(super) const NODE_ID: &str = "KAFKA_NODE_ID";
pub(super) const LISTENERS: &str = "KAFKA_LISTENERS";
pub(super) const ADVERTISED: &str = "KAFKA_ADVERTISED_LISTENERS";
/// The volume that both images declare, and that their user and the group root can write.
pub(super) const DATA_VOLUME: &str = "/var/lib/kafka/data";
/// The user of both images.
pub(super) const IMAGE_UID: u32 = 1000;
/// Parts of the names of variables and options that hold a credential.
const SECRET_WORDS: [&str; 8] = [
    "pass",
    "pwd",
    "secret",
    "token",
    "credential",
    "jaas",
    "key",
    "dsn",
];

/// The start script of an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Entrypoint {
    Apache,
    Confluent,
}

impl Entrypoint {
    pub(super) fn script(self) -> &'static str {
        match self {
            Entrypoint::Apache => "/etc/kafka/docker/run",
            Entrypoint::Confluent => "/etc/confluent/docker/run",
        }
    }

    /// Returns the directories that it must be able to write.
    fn directories(self) -> &'static [&'static str] {
        match self {
            Entrypoint::Apache => &["/opt/kafka/config"],
            Entrypoint::Confluent => &["/etc/kafka", DATA_VOLUME],
        }
    }
}

impl Cluster<'_> {
    /// Returns the diff and the findings of [`Platform::try_hand_over`](super::Platform::try_hand_over).
    pub(super) fn check_hand_over(&self, nodes: &[NodeId]) -> (String, Vec<Finding>) {
        self.platform()
            .try_hand_over(self, nodes)
            .unwrap_or_else(|error| {
                let problem = error_message(&error).split_whitespace().join(" ");
                (
                    String::new(),
                    vec![Code::HandOverUnavailable.at(Manifest::HAND_OVER, problem)],
                )
            })
    }

    /// Returns true if a workload starts on an ordinary definition, given whether its node `has_one`.
    pub(super) fn starts_ordinarily(&self, workload: &Workload, has_one: bool) -> bool {
        self.plan.manifest.hands_over() && workload.stage == Stage::Final && (workload.hands_over || has_one)
    }

    /// Returns the start script of the target image.
    pub(super) fn entrypoint(&self) -> anyhow::Result<Entrypoint> {
        let image = self.deployment.images.target(self.plan.manifest.release);
        let is_confluent = match repository(&image) {
            name if name.ends_with("apache/kafka") => false,
            name if name.ends_with("/cp-kafka") => true,
            _ => {
                let script = format!("[ ! -e {} ] || echo", Entrypoint::Confluent.script());
                !self.platform().gateway(&image)?.exec.script(&script)?.is_empty()
            }
        };
        Ok(if is_confluent {
            Entrypoint::Confluent
        } else {
            Entrypoint::Apache
        })
    }
}

/// Returns the name that one of the owner's variables has in an ordinary definition.
pub(super) fn new_name(variable: &str) -> String {
    match variable.replacen("KAFKA_CFG_", "KAFKA_", 1) {
        name if name == "KAFKA_BROKER_ID" => NODE_ID.to_owned(),
        name => name,
    }
}

/// Returns true if the variable `new` of an ordinary definition replaces the owner's variable `old`.
pub(super) fn is_successor(old: &str, new: &str) -> bool {
    // The images differ in how they spell a listener's name that has an underscore.
    new_name(old).replace("__", "_") == new.replace("__", "_")
}

/// Returns true if some release of Kafka defines a key.
pub(super) fn is_kafka_config(key: &str) -> bool {
    is_shown(key, "") || is_secret_config(key, "")
}

pub(super) fn mentions_secret(text: &str) -> bool {
    let text = text.to_lowercase();
    SECRET_WORDS.iter().any(|word| text.contains(word))
}

/// Returns true if a variable may hold a credential, so that it must not be committed. Output uses [`shown`].
pub(super) fn is_secret(name: &str, value: &str) -> bool {
    let is_plain = value.parse::<bool>().is_ok()
        || value.parse::<i64>().is_ok()
        || (value.starts_with('/') && name.ends_with("_DIR"));
    match environment::key(&new_name(name)) {
        _ if value.is_empty() || definition::names_file(name) => false,
        Some(key) => {
            is_secret_config(&key, value) || !(is_shown(&key, value) || (is_plain && !mentions_secret(name)))
        }
        None => {
            let mut options = value.split_whitespace().filter_map(|it| it.split_once('='));
            mentions_secret(name)
                || options.any(|it| mentions_secret(it.0))
                || (value.contains("://") && value.contains('@'))
        }
    }
}

/// Reports the secrets and files that a definition has only as copies. The controller listener's password has no origin.
pub(super) fn copies(place: &str, names: impl Iterator<Item = String>) -> Option<Finding> {
    let names = names
        .filter(|it| !it.to_lowercase().contains("controller"))
        .join(", ");
    (!names.is_empty()).then(|| Code::ValuesCopied.at(place, format!("the hand-over copies {names}")))
}
