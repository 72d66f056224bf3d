//! The two kinds of controller that can perform an online migration.
//!
//! | | kraft-bridge | Apache Kafka 3.9 |
//! |---|---|---|
//! | Java plugins | none | all |
//! | before the takeover | a copy, which is verified | no copy, so ZooKeeper is captured |
//! | parity | checked by the active controller | checked by `apply` before each broker's stop |
//! | finalization | a request | the election of a controller without the migration flag |
//! | rollback | a request | `apply` stops the quorum, and writes ZooKeeper from its logs |
//!
//! The code for the second column is in one module named `apache` per layer.

use derive_more::Display;
use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::{AUTHORIZER_CLASS_NAME, PRINCIPAL_BUILDER_CLASS};
use kraft_bridge_config::providers::{Provider, references};
use kraft_bridge_metadata::release::Release;
use serde::{Deserialize, Serialize};

use crate::check::classes::{is_custom, named};
use crate::check::definitions::{Key, is_listed};
use crate::controller_keys::POLICIES;
use crate::document::Document;
use crate::{Manifest, Plan, Program, Stage};

/// The keys of the other classes that a controller cannot work without. One that ends in a dot is a prefix.
const PLUGIN_KEYS: [&str; 4] = [
    AUTHORIZER_CLASS_NAME,
    PRINCIPAL_BUILDER_CLASS,
    "sasl.",
    "ssl.engine.factory.class",
];

/// The software that writes to both the metadata log and ZooKeeper.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Display)]
#[serde(rename_all = "kebab-case")]
pub enum ControllerKind {
    /// `kraft-bridge serve`.
    #[default]
    #[display("kraft-bridge")]
    KraftBridge,
    /// Apache Kafka 3.9, as in KIP-866.
    #[display("Apache Kafka 3.9")]
    Apache,
}

impl ControllerKind {
    pub(crate) fn is_default(&self) -> bool {
        *self == ControllerKind::default()
    }
}

impl Manifest {
    /// Returns true if Apache Kafka's controllers perform the online migration.
    pub fn migrates_with_apache(&self) -> bool {
        self.controller_kind == ControllerKind::Apache
    }

    /// Returns the program with which a dedicated controller runs the file of `stage`.
    pub fn controller_program(&self, stage: Stage) -> Program {
        match (stage, self.controller_kind) {
            (Stage::Final, _) if !self.keeps_controllers => Program::KafkaNew,
            (_, ControllerKind::KraftBridge) => Program::KraftBridge,
            (_, ControllerKind::Apache) => Program::KafkaBridge,
        }
    }
}

impl Plan {
    /// Returns true if the controllers load a plugin on Kafka 3.9, and later on another release.
    pub fn has_plugins_on_bridge(&self) -> bool {
        self.manifest.migrates_with_apache()
            && self.manifest.release > Release::V3_9
            && self.required_plugin().is_some()
    }

    /// Returns why kraft-bridge cannot replace the plan's controllers in migration mode; `None` if it can.
    pub fn required_plugin(&self) -> Option<String> {
        self.manifest.controllers().find_map(|node| {
            match Document::load(&self.config(node, Stage::Migration)) {
                Ok(file) => required_plugin(file.values()),
                Err(error) => Some(error.to_string()),
            }
        })
    }
}

/// Describes a setting in a controller's unresolved file that needs a JVM, if there is one.
pub(crate) fn required_plugin(file: &Properties) -> Option<String> {
    file.with_prefix("").find_map(|(key, value)| {
        if let Some((name, _)) =
            references(value).find(|(name, _)| file.provider(name) == Some(Provider::Custom))
        {
            return Some(format!("{key} needs the config provider {name}"));
        }
        if POLICIES.contains(&key) && !value.is_empty() {
            return Some(format!("{key} needs {value}"));
        }
        let class = named(key, value).into_iter().find(|class| is_custom(class))?;
        is_listed(&PLUGIN_KEYS, Key::parse(key).name).then(|| format!("{key} needs {class}"))
    })
}
