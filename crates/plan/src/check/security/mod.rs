//! Ways in which the configuration file of a KRaft node is less secure than the ZooKeeper-mode cluster.
//!
//! Most checks need a broker's old `server.properties`.

mod access;
mod authorizer;
mod listeners;
#[cfg(test)]
mod tests;

pub(super) use access::{Access, access_changes, of_authorizer};
pub use authorizer::access_control_evidence;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::legacy::LegacyCluster;

/// Returns a finding for each protection of the old cluster that this configuration drops.
pub(super) fn weakened_security(
    config: &KafkaConfig,
    cluster: &LegacyCluster,
    old: Option<&ZkBrokerConfig>,
) -> Vec<Finding> {
    let mut findings = FileFindings {
        path: config.properties.path().display().to_string(),
        all: Vec::new(),
    };
    authorizer::check(config, cluster, old, &mut findings);
    listeners::check(config, old, &mut findings);
    findings.all
}

/// Findings about one configuration file.
struct FileFindings {
    path: String,
    all: Vec<Finding>,
}

impl FileFindings {
    fn add(&mut self, code: Code, problem: impl Into<String>) {
        self.all.push(code.at(&self.path, problem));
    }
}
