//! The `directory.id` of a dynamic voter (KIP-853).
//!
//! A voter is identified by its node id and the `directory.id` of its metadata log directory. A controller
//! whose `meta.properties` has a different id than its voter record starts as an observer and never joins the
//! quorum.
//!
//! `migrate` may run on another host and with different paths than `prepare-broker`, and in either order.
//! Both therefore derive the id from the cluster id and the node id alone, and replace an id that a
//! ZooKeeper-mode broker generated.

use std::path::Path;

use kraft_bridge_migration::translate::ids;
use kraft_bridge_protocol::control::{ControlRecord, Voter};
use kraft_bridge_protocol::{NodeId, Uuid};
use kraft_bridge_raft::storage::batch_reader::{Entry, ReadError};
use kraft_bridge_raft::storage::file_names::METADATA_PARTITION;
use kraft_bridge_raft::storage::log_dir::{LogDir, LogDirError};
use kraft_bridge_raft::storage::meta_properties::MetaProperties;

/// A `meta.properties` that contradicts the voter record of its node.
#[derive(Debug, thiserror::Error)]
#[error(
    "meta.properties has directory.id={found}, but the metadata log lists voter {node} with \
     directory.id={listed}, so the node would not join the quorum"
)]
pub struct VoterMismatchError {
    node: NodeId,
    found: Uuid,
    listed: Uuid,
}

/// A metadata log whose voters cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadVotersError {
    /// The files of the log cannot be listed, or do not form a log.
    #[error(transparent)]
    Directory(#[from] LogDirError),
    /// A segment or snapshot is unreadable or corrupt.
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// The latest voter set in a metadata log; empty if the log has none.
#[derive(Clone, Debug, Default)]
pub struct ListedVoters(Vec<Voter>);

impl ListedVoters {
    /// Reads the voters from the metadata log in `log_dir`.
    ///
    /// # Errors
    ///
    /// [`ReadVotersError`] if the log is missing or corrupt.
    pub fn read(log_dir: &Path) -> Result<ListedVoters, ReadVotersError> {
        let mut voters = ListedVoters::default();
        LogDir::open(&log_dir.join(METADATA_PARTITION))?.for_each::<ReadError>(|_, entry| {
            voters.replay(&entry);
            Ok(())
        })?;
        Ok(voters)
    }

    /// Applies the next entry of the log.
    pub fn replay(&mut self, entry: &Entry<'_>) {
        if let Entry::Control(ControlRecord::Voters(record)) = entry {
            self.0.clone_from(&record.voters);
        }
    }

    /// Returns the node ids.
    pub fn ids(&self) -> Vec<NodeId> {
        self.0.iter().map(|voter| voter.voter_id).collect()
    }

    /// Returns the directory id of a voter; `None` if the node is not listed, or is listed without one.
    pub fn directory_id(&self, node: NodeId) -> Option<Uuid> {
        let voter = self.0.iter().find(|voter| voter.voter_id == node)?;
        Some(voter.voter_directory_id).filter(|id| *id != Uuid::ZERO)
    }

    /// Checks a `meta.properties` against the voter record of its node. Version 0 passes: `prepare-broker`
    /// replaces it.
    ///
    /// # Errors
    ///
    /// [`VoterMismatchError`] if the directory ids differ.
    pub fn check(&self, identity: &MetaProperties) -> Result<(), VoterMismatchError> {
        if let (Some(node), Some(found)) = (identity.node_id, kraft_directory_id(identity))
            && let Some(listed) = self.directory_id(node).filter(|listed| *listed != found)
        {
            return Err(VoterMismatchError { node, found, listed });
        }
        Ok(())
    }
}

/// Returns the directory id for a new voter record of a node whose metadata log directory has this identity.
pub fn voter_directory_id(cluster_id: &str, node: NodeId, identity: Option<&MetaProperties>) -> Uuid {
    let existing = identity.and_then(kraft_directory_id);
    existing.unwrap_or_else(|| ids::voter_directory_id(cluster_id, node))
}

/// Returns the directory id of a KRaft-mode `meta.properties`. Existing metadata may refer to it, so it is
/// never replaced.
fn kraft_directory_id(identity: &MetaProperties) -> Option<Uuid> {
    identity.directory_id.filter(|_| identity.version == 1)
}
