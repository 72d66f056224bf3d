//! A new configuration file, and how it will be used.

use std::path::Path;

use kraft_bridge_config::keys::{PROCESS_ROLES, ZOOKEEPER_METADATA_MIGRATION_ENABLE};
use kraft_bridge_config::{ConfigError, KafkaConfig, Properties};
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::ReleaseLine;
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_protocol::NodeId;

use crate::{Node, Plan, Program, Stage};

/// The file of one node at one stage.
pub(super) struct File<'a> {
    pub(super) properties: Properties,
    /// The quorum and listener settings; `None` for a broker that does not connect to the controllers.
    pub(super) config: Option<KafkaConfig>,
    /// The id and roles that the node should have.
    pub(super) id: NodeId,
    pub(super) is_broker: bool,
    pub(super) is_controller: bool,
    pub(super) stage: Stage,
    /// The release whose rules apply, among those that a migration runs.
    pub(super) release: Release,
    /// The release whose definitions apply, which is older after a revert.
    pub(super) line: ReleaseLine,
    /// True if `kraft-bridge serve` will read the file.
    pub(super) is_kraft_bridge: bool,
    /// True if the node is known to run on this host.
    pub(super) is_local: bool,
    /// The old file that this one replaces.
    pub(super) original: Option<&'a ZkBrokerConfig>,
}

/// The roles and the connections that a configuration gives a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Mode {
    pub(crate) is_broker: bool,
    pub(crate) is_controller: bool,
    pub(crate) uses_zookeeper: bool,
    pub(crate) uses_controllers: bool,
}

impl Mode {
    pub(crate) fn new(file: &Properties) -> Mode {
        let roles = file.non_empty(PROCESS_ROLES);
        let is_migrating = file.is_true(ZOOKEEPER_METADATA_MIGRATION_ENABLE);
        Mode {
            is_broker: roles.is_none_or(|roles| roles.contains("broker")),
            is_controller: roles.is_some_and(|roles| roles.contains("controller")),
            uses_zookeeper: roles.is_none() || is_migrating,
            uses_controllers: roles.is_some() || is_migrating,
        }
    }
}

impl<'a> File<'a> {
    /// Describes the final configuration of an Apache Kafka node.
    pub(super) fn new(config: &KafkaConfig, release: Release) -> File<'a> {
        File {
            properties: config.properties.clone(),
            config: Some(config.clone()),
            id: config.node_id,
            is_broker: config.roles.broker,
            is_controller: config.roles.controller,
            stage: Stage::Final,
            release,
            line: release.line(),
            is_kraft_bridge: false,
            is_local: false,
            original: None,
        }
    }

    /// Reads a file of a plan, or returns why the node could not start with it.
    pub(super) fn load(plan: &Plan, node: &Node, stage: Stage) -> Result<File<'a>, Finding> {
        let path = plan.config(node, stage);
        let invalid = |error| error_finding(Code::ConfigFileInvalid, &path, &error);
        let is_final = stage == Stage::Final;
        let release = if is_final {
            plan.manifest.release
        } else {
            Release::V3_9
        };
        let mut file = File {
            properties: plan.load_config(node, stage).map_err(invalid)?,
            config: None,
            id: node.id,
            is_broker: node.broker.is_some(),
            is_controller: node.controller.is_some(),
            stage,
            release,
            line: release.line(),
            is_kraft_bridge: node.broker.is_none()
                && plan.manifest.controller_program(stage) == Program::KraftBridge,
            is_local: false,
            original: None,
        };
        if file.is_zookeeper_mode() {
            ZkBrokerConfig::decode(&file.properties).map_err(invalid)?;
        }
        let properties = match (file.is_zookeeper_mode(), stage) {
            (false, _) => Some(file.properties.clone()),
            // In migration mode, a broker connects to the controllers as it does in KRaft mode.
            (true, Stage::Migration) => Some(file.properties.with_overrides([(PROCESS_ROLES, "broker")])),
            (true, _) => None,
        };
        file.config = properties.map(KafkaConfig::decode).transpose().map_err(invalid)?;
        Ok(file)
    }

    /// Returns whether this is a broker in ZooKeeper mode, which includes migration mode.
    pub(super) fn is_zookeeper_mode(&self) -> bool {
        self.is_broker && !matches!(self.stage, Stage::Kraft | Stage::Final)
    }

    /// Returns whether the node connects to ZooKeeper.
    pub(super) fn uses_zookeeper(&self) -> bool {
        self.is_zookeeper_mode() || self.stage == Stage::Migration
    }

    /// Returns the old file, unless it is known to be another broker's.
    pub(super) fn own_original(&self) -> Option<&'a ZkBrokerConfig> {
        self.original
            .filter(|old| old.broker_id.is_none_or(|id| id == self.id))
    }

    /// Returns a finding about one key of this file.
    pub(super) fn at(&self, code: Code, key: &str, problem: impl Into<String>) -> Finding {
        code.at_key(self.properties.path().display(), key, problem)
    }
}

/// Returns a finding about a whole file.
pub(super) fn config_finding(config: &KafkaConfig, code: Code, problem: impl Into<String>) -> Finding {
    code.at_file(config.properties.path(), problem)
}

/// Lowers a finding to a warning if `is_minor` is true.
pub(crate) fn warning_if(is_minor: bool, finding: Finding) -> Finding {
    if is_minor {
        finding.with_severity(Severity::Warning)
    } else {
        finding
    }
}

/// Converts an error in the file at `path` to a finding.
pub(super) fn error_finding(code: Code, path: &Path, error: &ConfigError) -> Finding {
    let (file, message) = (path.display().to_string(), error.to_string());
    let problem = message.strip_prefix(&format!("{file}: ")).unwrap_or(&message);
    match error {
        ConfigError::Missing { prefix, key, .. } | ConfigError::Invalid { prefix, key, .. } => {
            code.at_key(path.display(), &format!("{prefix}{key}"), problem)
        }
        _ => code.at(file, problem),
    }
}
