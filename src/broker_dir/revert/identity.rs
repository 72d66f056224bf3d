//! Checks that the log directories and both configuration files are those of one broker, and that none is missing.

use std::collections::BTreeSet;
use std::path::PathBuf;

use itertools::Itertools;
use kraft_bridge_config::{ConfigError, KafkaConfig, log_dirs};
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::finding::{Code, Finding};
use kraft_bridge_raft::storage::meta_properties::MetaProperties;

use super::state::DirectoryState;
use super::{BrokerRevert, finding};
use crate::broker_dir::plan::check_owner;

/// Returns a blocker for each difference between the files that would make the broker miss its replicas.
///
/// # Errors
///
/// [`ConfigError`] if `log.dirs` of the old file is invalid.
pub(crate) fn check_old_config(
    config: &KafkaConfig,
    old: &ZkBrokerConfig,
) -> Result<Vec<Finding>, ConfigError> {
    let mut problems = Vec::new();
    // Without `broker.id`, the broker takes its id from `meta.properties`.
    if let Some(id) = old.broker_id.filter(|id| *id != config.node_id) {
        problems.push(format!("broker.id is {id}, but node.id is {}", config.node_id));
    }
    let old_paths = log_dirs(&old.properties)?;
    let resolved = |paths: &[PathBuf]| -> BTreeSet<PathBuf> {
        let resolve = |path: &PathBuf| path.canonicalize().unwrap_or_else(|_| path.clone());
        paths.iter().map(resolve).collect()
    };
    if resolved(&old_paths) != resolved(&config.log_dirs) {
        let list = |paths: &[PathBuf]| paths.iter().map(|path| path.display()).join(",");
        let (old, new) = (list(&old_paths), list(&config.log_dirs));
        problems.push(format!(
            "log.dirs is {old}, but the KRaft configuration has {new}"
        ));
    }
    let blocker = |problem| finding(Code::RevertConfigDiffers, &old.path, problem);
    Ok(problems.into_iter().map(blocker).collect())
}

/// Returns the valid `meta.properties` that the directories had in KRaft mode, and adds a blocker for each other.
pub(super) fn check_owners(
    revert: &BrokerRevert<'_>,
    states: &[DirectoryState<'_>],
    findings: &mut Vec<Finding>,
) -> Vec<MetaProperties> {
    let mut identities = Vec::new();
    for state in states {
        let Some(content) = state.kraft_identity() else {
            continue;
        };
        let checked = MetaProperties::decode(&content)
            .map_err(|error| (Code::MalformedMetaProperties, error.to_string()))
            .and_then(|found| check_owner(revert.cluster_id, revert.node, &found).map(|()| found));
        match checked {
            Ok(identity) => identities.push(identity),
            Err((code, problem)) => findings.push(finding(code, &state.identity_path(), problem)),
        }
    }
    identities
}

/// Adds a blocker for each log directory that is missing or that the old release could not load.
pub(super) fn check_directories(
    revert: &BrokerRevert<'_>,
    states: &[DirectoryState<'_>],
    identities: &[MetaProperties],
    findings: &mut Vec<Finding>,
) {
    for directory in states.iter().map(|state| state.scan) {
        if directory.meta_properties.is_none() {
            findings.push(
                if directory.replicas.is_empty() && directory.metadata_partition.is_none() {
                    let problem = "the directory has neither meta.properties nor replicas";
                    finding(Code::RevertDirectoryMissing, &directory.path, problem)
                } else {
                    Code::MetaPropertiesMissing.summary_at(directory.path.display().to_string())
                },
            );
        }
        // The old release does not read a separate metadata log directory.
        let is_loaded = !directory.is_metadata || !directory.replicas.is_empty();
        for name in directory.other_directories.iter().filter(|_| is_loaded) {
            let path = directory.path.join(name);
            findings.push(Code::ForeignDirectory.summary_at(path.display().to_string()));
        }
    }
    let registration = revert.image.brokers.get(&revert.node.id);
    for id in registration
        .iter()
        .flat_map(|registration| &registration.log_dirs)
    {
        if !identities
            .iter()
            .any(|identity| identity.directory_id == Some(*id))
        {
            let problem =
                format!("the broker's registration lists directory.id {id}, but no log directory has it");
            findings.push(Code::RevertDirectoryMissing.at(id.to_string(), problem));
        }
    }
}
