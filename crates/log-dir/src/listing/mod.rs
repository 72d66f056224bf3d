//! The names and sizes of the segments and transaction indexes of a broker, which may be running.
//!
//! Kafka starts without an error if a segment in the middle of a log is missing or empty, and serves aborted
//! records if a transaction index is missing. Two listings reveal both, without reading a segment.

mod compare;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use kraft_bridge_files::DirLock;
use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_protocol::Offset;
use kraft_bridge_raft::storage::file_names::{PARTITION_METADATA, parse_segment};
use serde::{Deserialize, Serialize};

pub use self::compare::Changes;
use super::BrokerDirError;
use super::offsets::checkpoint;
use super::plan::topic_id;
use super::readers::read_all;
use super::replica_name::{ReplicaKind, ReplicaName};
use super::scan::{HIGH_WATERMARKS, RECOVERY_POINTS, entries, file_names, read};

const CLEANER_OFFSETS: &str = "cleaner-offset-checkpoint";
/// The number of times that a directory is read while a broker renames its files.
const ATTEMPTS: usize = 5;

/// The current replicas of a broker, by partition name. It lacks those whose segments were being replaced.
pub type BrokerListing = BTreeMap<String, ReplicaListing>;

/// The segments of a replica at one time.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaListing {
    topic_id: Option<String>,
    /// The checkpointed high watermark. A follower does not truncate the records below it.
    high_watermark: Offset,
    /// The checkpointed recovery point. After a clean restart, it is where the log ended, until a segment is rolled.
    #[serde(default)]
    pub recovery_point: Option<Offset>,
    /// True if the log cleaner has compacted the replica, whatever its topic's current policy.
    #[serde(default)]
    pub is_cleaned: bool,
    /// The segments in offset order.
    segments: Vec<Segment>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Segment {
    base: Offset,
    /// The sizes of the log file and of the transaction index; 0 for an index that does not exist.
    bytes: [u64; 2],
    /// The log file's creation time in microseconds, if the file system has it. Inode numbers are reused.
    created: Option<u64>,
}

/// Lists the replicas in `log_dirs`.
///
/// # Errors
///
/// Fails if a directory or its checkpoint cannot be read.
pub fn list_segments(log_dirs: &[PathBuf]) -> Result<BrokerListing, BrokerDirError> {
    let listings = read_all(log_dirs, |directory| list_directory(directory))?;
    Ok(listings.into_iter().flatten().collect())
}

fn list_directory(directory: &Path) -> Result<BrokerListing, BrokerDirError> {
    let is_running = DirLock::is_held(directory)?;
    // This comes first, so that the listed files contain every record below the high watermark.
    let high_watermarks = checkpoint(&directory.join(HIGH_WATERMARKS))?;
    let recovery_points = checkpoint(&directory.join(RECOVERY_POINTS))?;
    let cleaned = checkpoint(&directory.join(CLEANER_OFFSETS))?;
    let replicas = read_all(entries(directory)?, |(name, is_directory)| {
        let parsed = ReplicaName::parse(&name).filter(|it| is_directory && it.kind == ReplicaKind::Current);
        let Some(parsed) = parsed else { return Ok(None) };
        let path = directory.join(&name);
        let Some(segments) = stable_segments(&path, is_running)? else {
            return Ok(None);
        };
        let key = (parsed.topic, parsed.partition);
        let metadata = read(&path.join(PARTITION_METADATA))?;
        let replica = ReplicaListing {
            topic_id: metadata.and_then(|content| Some(topic_id(&content).ok()?.to_string())),
            high_watermark: high_watermarks.get(&key).copied().unwrap_or_default(),
            recovery_point: recovery_points.get(&key).copied(),
            is_cleaned: cleaned.contains_key(&key),
            segments,
        };
        Ok::<_, FileError>(Some((name, replica)))
    })?;
    Ok(replicas.into_iter().flatten().collect())
}

/// Returns the segments of a replica; `None` if its files were being replaced in every attempt.
fn stable_segments(path: &Path, is_running: bool) -> Result<Option<Vec<Segment>>, FileError> {
    for _ in 0..ATTEMPTS {
        let names = file_names(path)?;
        let bases = names.iter().filter_map(|name| parse_segment(name));
        let segments: Option<Vec<_>> = bases
            .map(|base| segment(path, &names, base))
            .collect::<Result<_, _>>()?;
        let is_swapping = names.iter().any(|name| name.ends_with(".swap"));
        if segments.is_some() && !is_swapping && (!is_running || names == file_names(path)?) {
            return Ok(segments);
        }
    }
    Ok(None)
}

/// Returns a segment; `None` if it was deleted since the sorted `names` were read.
fn segment(directory: &Path, names: &[String], base: Offset) -> Result<Option<Segment>, FileError> {
    let [log, index] = file_names_of(base).map(|name| {
        if names.binary_search(&name).is_err() {
            return Ok(None);
        }
        let path = directory.join(name);
        if_exists(fs::metadata(&path)).map_err(FileError::at(&path, "stat"))
    });
    let Some(log) = log? else { return Ok(None) };
    let created = log
        .created()
        .ok()
        .and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    Ok(Some(Segment {
        base,
        bytes: [log.len(), index?.map_or(0, |index| index.len())],
        created: created
            .and_then(|time| time.as_micros().try_into().ok())
            .filter(|time| *time > 0),
    }))
}

/// Returns the names of the files in [`Segment::bytes`].
fn file_names_of(base: Offset) -> [String; 2] {
    ["log", "txnindex"].map(|extension| format!("{:020}.{extension}", base.0))
}
