//! Checks that the log directories are those of one broker, and that none is missing.

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_raft::storage::meta_properties::MetaProperties;

use super::BrokerRevert;
use super::state::DirectoryState;
use crate::plan::check_owner;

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
            Err((code, problem)) => findings.push(code.at_file(&state.identity_path(), problem)),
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
                    Code::RevertDirectoryMissing.at_file(&directory.path, problem)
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
