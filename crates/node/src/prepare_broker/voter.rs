//! Reads the voter record of a combined node whose quorum has dynamic voters.

use anyhow::Context;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_log_dir::{ListedVoters, LogDir};
use kraft_bridge_raft::storage::file_names::METADATA_PARTITION;

/// Sets [`LogDir::voters`] of the scanned metadata log directory. Returns a warning if there is no voter
/// record to check against.
pub(super) fn read(config: &KafkaConfig, directories: &mut [LogDir]) -> anyhow::Result<Option<Finding>> {
    let is_dynamic_voter = config.roles.controller && config.quorum.is_dynamic();
    let mut directories = directories.iter_mut();
    let Some(directory) = directories.find(|directory| is_dynamic_voter && directory.is_metadata) else {
        return Ok(None);
    };
    if directory.in_use {
        // A running node may be appending to its log, and --apply is blocked.
        directory.voters = Some(ListedVoters::default());
        return Ok(None);
    }
    let voters = match directory.metadata_partition {
        Some(_) => {
            ListedVoters::read(&directory.path).context("cannot read the voters of the metadata log")?
        }
        None => ListedVoters::default(),
    };
    let is_listed = voters.directory_id(config.node_id).is_some();
    directory.voters = Some(voters);
    Ok((!is_listed).then(|| {
        Code::VoterNotChecked.at_file(
            &directory.path.join(METADATA_PARTITION),
            format!("no metadata log here lists node {} as a voter", config.node_id),
        )
    }))
}
