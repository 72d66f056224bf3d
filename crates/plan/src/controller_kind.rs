//! The two kinds of controller that can perform an online migration.
//!
//! [`Behavior`] is the table of their differences. The steps and checks that only Apache Kafka's need are in one module
//! named `apache` per layer.

use derive_more::Display;
use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::{AUTHORIZER_CLASS_NAME, PRINCIPAL_BUILDER_CLASS};
use kraft_bridge_config::providers::{Provider, references};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::KafkaVersion;
use serde::{Deserialize, Serialize};

use crate::check::classes::{is_custom, named};
use crate::check::definitions::{Key, is_listed};
use crate::controller_keys::POLICIES;
use crate::document::Document;
use crate::generate::MIGRATION_MIN;
use crate::sequencer::apache;
use crate::sequencer::step::{self, Changes, Setup, Step};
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

/// The behavior of a kind of controller until the migration is finalized.
#[derive(Debug)]
pub struct Behavior {
    /// Its program.
    pub program: Program,
    /// The command that starts it, without its configuration file.
    pub start_command: &'static str,
    /// The newest release whose directories it can read; `None` for any.
    pub release_max: Option<Release>,
    /// The oldest protocol version that it migrates from; `None` for any that has a migration mode.
    pub protocol_min: Option<KafkaVersion>,
    /// True if it loads Java plugins.
    pub loads_plugins: bool,
    /// True if it accepts topic configs that the target release rejects.
    pub accepts_old_configs: bool,
    /// True if it has a copy of ZooKeeper before the takeover. Otherwise, `apply` captures ZooKeeper.
    pub has_shadow_copy: bool,
    /// True if it checks and repairs parity, and exports the result. Otherwise, `apply` does.
    pub maintains_parity: bool,
    /// True if it stops sending control requests when its writes to ZooKeeper fail.
    pub stalls_with_writer: bool,
    /// True if the election of one without the migration flag finalizes. Otherwise, a request does.
    pub finalizes_by_election: bool,
    /// True if it raises the features, including `kraft.version`, before the target release replaces it.
    pub raises_features: bool,
    /// Returns the steps of the migration.
    pub(crate) steps: fn(&Manifest) -> Vec<Step>,
    /// Returns the steps of a rollback, from the brokers' setups in migration mode and in ZooKeeper mode.
    pub(crate) rollback_steps: fn(Setup, Setup, Changes) -> Vec<Step>,
}

const KRAFT_BRIDGE: Behavior = Behavior {
    program: Program::KraftBridge,
    start_command: "kraft-bridge serve --config",
    release_max: None,
    protocol_min: None,
    loads_plugins: false,
    accepts_old_configs: false,
    has_shadow_copy: true,
    maintains_parity: true,
    stalls_with_writer: false,
    finalizes_by_election: false,
    raises_features: true,
    steps: step::online_steps,
    rollback_steps: step::online_rollback_steps,
};

const APACHE: Behavior = Behavior {
    program: Program::KafkaBridge,
    start_command: "KAFKA_3.9/bin/kafka-server-start.sh",
    release_max: Some(Release::V3_9),
    // Its metadata version must equal the protocol version, and an earlier one has no atomic copy.
    protocol_min: Some(MIGRATION_MIN),
    loads_plugins: true,
    accepts_old_configs: true,
    has_shadow_copy: false,
    maintains_parity: false,
    stalls_with_writer: true,
    finalizes_by_election: true,
    raises_features: false,
    steps: apache::steps,
    rollback_steps: apache::rollback_steps,
};

impl ControllerKind {
    pub(crate) fn behavior(self) -> &'static Behavior {
        match self {
            ControllerKind::KraftBridge => &KRAFT_BRIDGE,
            ControllerKind::Apache => &APACHE,
        }
    }

    pub(crate) fn is_default(&self) -> bool {
        *self == ControllerKind::default()
    }
}

impl Manifest {
    /// Returns the behavior of the controllers that perform the online migration.
    pub fn controller_behavior(&self) -> &'static Behavior {
        self.controller_kind.behavior()
    }

    /// Returns true if Apache Kafka's controllers perform the online migration.
    pub fn migrates_with_apache(&self) -> bool {
        self.controller_kind == ControllerKind::Apache
    }

    /// Returns the program with which a dedicated controller runs the file of `stage`.
    pub fn controller_program(&self, stage: Stage) -> Program {
        match stage {
            Stage::Final if !self.keeps_controllers => Program::KafkaNew,
            _ => self.controller_behavior().program,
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
