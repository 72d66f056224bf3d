//! Formats the log directories of a new node: identity, bootstrap records and an optional snapshot.
//!
//! ```text
//! <log dir>/
//!   meta.properties                      identity, written last
//!   bootstrap.checkpoint                 feature levels
//!   __cluster_metadata-0/                only in the metadata log directory, and only if not empty
//!     <end offset>-<epoch>.checkpoint    the snapshot, or 0-0 with only the voters
//!     <end offset>.log                   an empty segment: the log continues here
//!     partition.metadata, quorum-state
//! ```
//!
//! Each directory is formatted atomically (see the `staging` module). Only the owner can access the new
//! files.
//!
//! Source: the output of `kafka-storage format` (KIP-785, KIP-853), and the files of an Apache Kafka node
//! that has loaded a snapshot.

mod staging;

use std::io::{self, BufWriter};
use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::{FileError, write_new};
use kraft_bridge_files::private::{create_directory, create_file};
use kraft_bridge_protocol::control::Voter;
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch, Timestamp, Uuid};
use staging::StagedDirectory;

use crate::storage::file_names;
use crate::storage::log_dir::partition_metadata;
use crate::storage::meta_properties::ReadIdentityError;
use crate::storage::quorum_state::{QuorumState, QuorumStateFormat};
use crate::storage::snapshot_writer::{SnapshotMetadata, SnapshotWriter};

/// Returns the initial epoch of a new log: minutes since 1970, so that a log formatted later has a higher
/// epoch.
pub fn initial_epoch(now: Timestamp) -> Epoch {
    const MINUTE: i64 = 60_000;
    // The fallback leaves half of the epoch range for elections.
    let minutes = i32::try_from(now.0 / MINUTE).unwrap_or(i32::MAX / 2);
    Epoch(minutes.max(1))
}

/// Returns true if a directory that contains only such entries counts as empty.
pub fn is_ignored_entry(name: &str) -> bool {
    name == "lost+found" || name.starts_with(file_names::ASIDE_PREFIX)
}

/// The parameters for formatting a node.
#[derive(Clone, Debug)]
pub struct NodeFormat {
    /// The node id.
    pub node_id: NodeId,
    /// The cluster id.
    pub cluster_id: String,
    /// Directory that holds `__cluster_metadata-0`.
    pub metadata_log_dir: PathBuf,
    /// All log directories to format, including the metadata log directory, with their ids.
    pub log_dirs: Vec<(PathBuf, Uuid)>,
    /// True if the directories may already contain topic partitions (combined mode).
    pub allow_topic_data: bool,
    /// The initial voters.
    pub voters: VoterSet,
    /// Timestamp of all records written. It also determines the snapshot's epoch (see [`initial_epoch`]), so
    /// a log with a later timestamp wins elections and replaces an earlier one.
    pub timestamp: Timestamp,
    /// Encoded bootstrap records.
    pub bootstrap: Vec<Vec<u8>>,
}

/// The source of the quorum's voter set.
#[derive(Clone, Debug, PartialEq)]
pub enum VoterSet {
    /// In each node's configuration (`kraft.version` 0).
    Static(Vec<NodeId>),
    /// In the log (`kraft.version` 1, KIP-853).
    Dynamic(Vec<Voter>),
    /// Not known yet: the node will be added to an existing quorum.
    Unknown,
}

impl VoterSet {
    /// Returns the ids of the known voters.
    pub fn ids(&self) -> Vec<NodeId> {
        match self {
            VoterSet::Static(ids) => ids.clone(),
            VoterSet::Dynamic(voters) => voters.iter().map(|voter| voter.voter_id).collect(),
            VoterSet::Unknown => Vec::new(),
        }
    }
}

/// The snapshot that was written into the metadata partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InitialSnapshot {
    /// End offset and epoch.
    pub id: OffsetAndEpoch,
    /// Number of data records.
    pub records: u64,
}

/// An error from formatting a node.
#[derive(Debug, thiserror::Error)]
pub enum FormatError {
    /// The directory is in use or contains other files.
    #[error("{}: {problem}; nothing was written", path.display())]
    Occupied {
        /// The directory.
        path: PathBuf,
        /// The conflict and how to resolve it.
        problem: String,
    },
    /// A file operation failed. The next attempt removes any partial output.
    #[error(transparent)]
    File(#[from] FileError),
    /// An existing `meta.properties` is unreadable or malformed.
    #[error(transparent)]
    Identity(#[from] ReadIdentityError),
    /// A snapshot must have at least one record.
    #[error("the snapshot has no records and would look like an empty cluster; nothing was written")]
    NoRecords,
}

/// Checks that the node's directories can be formatted, so that all nodes can be checked before any is
/// written.
///
/// Removes the partial output of an interrupted attempt.
///
/// # Errors
///
/// [`FormatError`] if [`format_with_snapshot`] would reject a directory.
pub fn check(node: &NodeFormat) -> Result<(), FormatError> {
    for (path, directory_id) in &node.log_dirs {
        StagedDirectory::prepare(node, path, *directory_id)?;
    }
    Ok(())
}

/// Formats a node with a snapshot of these encoded records.
///
/// # Errors
///
/// [`FormatError`]; the metadata log directory is left unchanged.
pub fn format_with_snapshot(
    node: &NodeFormat,
    records: &mut dyn Iterator<Item = Vec<u8>>,
) -> Result<InitialSnapshot, FormatError> {
    let mut snapshot = Err(FormatError::NoRecords);
    format_directories(node, |partition| {
        let written = write_initial_snapshot(node, partition, records)?;
        let finished = (written.records > 0)
            .then_some(written)
            .ok_or(FormatError::NoRecords)?;
        write_partition_files(node, partition, finished.id)?;
        snapshot = Ok(finished);
        Ok(())
    })?;
    snapshot
}

/// Formats a node of a new cluster. Only a dynamic quorum gets a snapshot, which contains just the voters.
///
/// # Errors
///
/// As for [`format_with_snapshot`].
pub fn format_empty(node: &NodeFormat) -> Result<(), FormatError> {
    let VoterSet::Dynamic(voters) = &node.voters else {
        return format_directories(node, |_| Ok(()));
    };
    format_directories(node, |partition| {
        create_directory(partition)?;
        let id = OffsetAndEpoch::default();
        let path = partition.join(file_names::snapshot(id));
        let header = SnapshotMetadata {
            epoch: id.epoch,
            timestamp: node.timestamp,
            last_contained_log_timestamp: node.timestamp,
            voters: Some(voters.clone()),
        };
        write_snapshot_file(&path, header, &mut std::iter::empty()).map(|_| ())
    })
}

/// Formats the directories in turn, the metadata log directory last.
fn format_directories(
    node: &NodeFormat,
    mut fill_partition: impl FnMut(&Path) -> Result<(), FormatError>,
) -> Result<(), FormatError> {
    let mut staged = Vec::new();
    for (path, directory_id) in &node.log_dirs {
        staged.extend(StagedDirectory::prepare(node, path, *directory_id)?);
    }
    staged.sort_by_key(|directory| directory.path() == node.metadata_log_dir);
    for directory in staged {
        let is_metadata = directory.path() == node.metadata_log_dir;
        directory.write(|content| {
            write_bootstrap(node, content)?;
            if is_metadata {
                fill_partition(&content.join(file_names::METADATA_PARTITION))
            } else {
                Ok(())
            }
        })?;
    }
    Ok(())
}

fn write_bootstrap(node: &NodeFormat, directory: &Path) -> Result<(), FormatError> {
    let header = SnapshotMetadata {
        epoch: Epoch(0),
        timestamp: node.timestamp,
        last_contained_log_timestamp: Timestamp(0),
        voters: None,
    };
    let path = directory.join(file_names::BOOTSTRAP_CHECKPOINT);
    write_snapshot_file(&path, header, &mut node.bootstrap.iter().cloned()).map(|_| ())
}

fn write_initial_snapshot(
    node: &NodeFormat,
    partition: &Path,
    records: &mut dyn Iterator<Item = Vec<u8>>,
) -> Result<InitialSnapshot, FormatError> {
    create_directory(partition)?;
    // The final name contains the record count, which is known only after writing.
    let temporary = partition.join("snapshot");
    let header = SnapshotMetadata {
        epoch: initial_epoch(node.timestamp),
        timestamp: node.timestamp,
        last_contained_log_timestamp: node.timestamp,
        voters: match &node.voters {
            VoterSet::Dynamic(voters) => Some(voters.clone()),
            VoterSet::Static(_) | VoterSet::Unknown => None,
        },
    };
    let records = write_snapshot_file(&temporary, header, records)?;
    let offset = Offset(i64::try_from(records).expect("a file holds fewer than 2^63 records"));
    let id = OffsetAndEpoch {
        offset,
        epoch: initial_epoch(node.timestamp),
    };
    kraft_bridge_files::atomic_file::rename(&temporary, &partition.join(file_names::snapshot(id)))?;
    Ok(InitialSnapshot { id, records })
}

fn write_partition_files(node: &NodeFormat, partition: &Path, id: OffsetAndEpoch) -> Result<(), FormatError> {
    write_new(&partition.join(file_names::segment(id.offset)), b"")?;
    let metadata = partition_metadata(Uuid::ONE);
    write_new(
        &partition.join(file_names::PARTITION_METADATA),
        metadata.as_bytes(),
    )?;
    let format = match &node.voters {
        VoterSet::Static(voters) => QuorumStateFormat::StaticVoters(voters.clone()),
        VoterSet::Dynamic(_) | VoterSet::Unknown => QuorumStateFormat::DynamicVoters {
            voted_directory: Uuid::ZERO,
        },
    };
    let state = QuorumState {
        leader_epoch: id.epoch,
        leader: None,
        voted: None,
        format,
    };
    write_new(
        &partition.join(file_names::QUORUM_STATE),
        state.encode().as_bytes(),
    )?;
    Ok(())
}

/// Writes and syncs a snapshot file. Returns the number of data records.
fn write_snapshot_file(
    path: &Path,
    header: SnapshotMetadata,
    records: &mut dyn Iterator<Item = Vec<u8>>,
) -> Result<u64, FormatError> {
    let file = create_file(path)?;
    let write = || -> io::Result<u64> {
        let mut writer = SnapshotWriter::new(BufWriter::with_capacity(1 << 18, file), header)?;
        for record in records {
            writer.push(&record)?;
        }
        let (count, out) = writer.finish()?;
        out.get_ref().sync_all()?;
        Ok(count)
    };
    Ok(write().map_err(FileError::at(path, "write"))?)
}

#[cfg(test)]
mod tests;
