//! Scans a broker's log directories for everything that the plan depends on.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_config::keys::{LOG_DIRS, METADATA_LOG_DIR};
use kraft_bridge_files::atomic_file::{FileError, TEMPORARY_SUFFIX, if_exists, list_names};
use kraft_bridge_files::{DirLock, handle};
use kraft_bridge_protocol::{LeaderEpoch, Offset, PartitionId, Timestamp};
use kraft_bridge_raft::storage::file_names::{
    LEADER_EPOCHS, META_PROPERTIES, METADATA_PARTITION, PARTITION_METADATA, parse_snapshot,
};
use serde::Deserialize;

use super::ListedVoters;
use super::journal::{FILE_NAME as JOURNAL, Journal, JournalError};
use super::readers::read_all;
use super::replica_name::{ReplicaKind, ReplicaName};
use super::segments::{SegmentFile, Segments};
use super::step::FileChange;

/// The clean shutdown marker file.
pub(crate) const CLEAN_SHUTDOWN: &str = ".kafka_cleanshutdown";
/// Checkpoint file with the high watermarks of a log directory's replicas.
pub const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
/// The offset up to which each log is flushed. A clean shutdown writes the log end offsets.
pub(crate) const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
/// Index cache of tiered storage: the only non-replica directory that Kafka accepts.
pub(super) const REMOTE_INDEX_CACHE: &str = "remote-log-index-cache";

/// Scan result for one log directory.
#[derive(Clone, Debug, Default)]
pub struct LogDir {
    /// Path of the log directory.
    pub path: PathBuf,
    /// True for the metadata log directory, which may contain `__cluster_metadata-0`.
    pub is_metadata: bool,
    /// True if a running Kafka process holds its lock.
    pub in_use: bool,
    /// Content of `meta.properties`.
    pub meta_properties: Option<Vec<u8>>,
    /// Content of `.kafka_cleanshutdown`.
    pub clean_shutdown: Option<Vec<u8>>,
    /// Content of `replication-offset-checkpoint`.
    pub high_watermarks: Option<Vec<u8>>,
    /// Replica directories, sorted by name.
    pub replicas: Vec<ReplicaDir>,
    /// `__cluster_metadata-0`, if it exists.
    pub metadata_partition: Option<MetadataPartition>,
    /// Voters in the metadata log; `None` unless this is the metadata log directory of a controller with
    /// dynamic voters.
    pub voters: Option<ListedVoters>,
    /// Subdirectories whose names Kafka cannot parse as replicas.
    pub other_directories: Vec<String>,
    /// Names of the top-level files.
    pub files: BTreeSet<String>,
    /// The journal of an earlier `--apply`.
    pub journal: Option<JournalState>,
}

/// A replica directory.
#[derive(Clone, Debug)]
pub struct ReplicaDir {
    /// Name of the directory.
    pub directory: String,
    /// The parsed directory name.
    pub name: ReplicaName,
    /// Content of its `partition.metadata`.
    pub metadata: Option<Vec<u8>>,
    /// True if it has a `leader-epoch-checkpoint`.
    pub has_leader_epochs: bool,
    /// Last leader epoch in that file, or in the one that an earlier `--apply` set aside; `None` if there is
    /// no entry.
    pub last_leader_epoch: Option<LeaderEpoch>,
    /// Summary of its segments; the default for a deleted replica.
    pub segments: Segments,
    /// Groups whose committed offsets expire at a fixed time, with the earliest one. Empty except in
    /// `__consumer_offsets`, and until [`crate::SegmentSamples::inspect`].
    pub expiring_groups: BTreeMap<String, Timestamp>,
}

/// Content of `.kafka_cleanshutdown` from 3.7 on; it was empty before.
#[derive(Deserialize)]
struct CleanShutdown {
    #[serde(rename = "brokerEpoch")]
    broker_epoch: i64,
}

/// Contents of a `__cluster_metadata-0` directory.
#[derive(Clone, Debug, Default)]
pub struct MetadataPartition {
    /// Names of its entries.
    pub files: Vec<String>,
    /// True if it has a subdirectory, which Kafka never creates.
    pub has_subdirectory: bool,
    /// True if the directory is a symbolic link.
    pub is_link: bool,
    /// True if a segment contains records, so a node has run on it. `migrate` writes only a snapshot and an
    /// empty segment.
    pub has_records: bool,
}

/// A journal and the current state of the files that it lists.
#[derive(Clone, Debug)]
pub struct JournalState {
    /// The decoded journal.
    pub journal: Journal,
    /// Current content of each written file that still exists.
    pub current: BTreeMap<String, Vec<u8>>,
    /// Files that were to be moved aside but still exist under their original name.
    pub in_place: BTreeSet<String>,
    /// Temporary files left by an interrupted write.
    pub temporaries: Vec<String>,
}

/// Failure to scan the log directories.
#[derive(Debug, thiserror::Error)]
pub enum ScanError {
    /// A configured directory does not exist.
    #[error("{key}: {} is not a directory; create it or mount its disk", path.display())]
    Missing {
        /// The configuration key.
        key: &'static str,
        /// The directory.
        path: PathBuf,
    },
    /// A journal cannot be decoded.
    #[error("{}: {error}", path.display())]
    Journal {
        /// The file.
        path: PathBuf,
        /// The cause.
        error: JournalError,
    },
    /// A file or directory cannot be read.
    #[error(transparent)]
    File(#[from] FileError),
}

/// Returns all log directories, including the metadata log directory.
pub fn log_dir_paths(config: &KafkaConfig) -> Vec<PathBuf> {
    let mut paths = config.log_dirs.clone();
    if !paths.contains(&config.metadata_log_dir) {
        paths.push(config.metadata_log_dir.clone());
    }
    paths
}

/// Returns the configured log directories, unscanned: `log.dirs` and `metadata.log.dir`.
///
/// # Errors
///
/// [`ScanError::Missing`] if one of them does not exist.
pub fn log_dirs(config: &KafkaConfig) -> Result<Vec<LogDir>, ScanError> {
    let directory = |path: PathBuf| {
        if path.is_dir() {
            return Ok(LogDir {
                is_metadata: path == config.metadata_log_dir,
                path,
                ..LogDir::default()
            });
        }
        let key = if config.log_dirs.contains(&path) {
            LOG_DIRS
        } else {
            METADATA_LOG_DIR
        };
        Err(ScanError::Missing { key, path })
    };
    log_dir_paths(config).into_iter().map(directory).collect()
}

/// Locks the directories against Kafka, and marks those that are already locked as in use.
///
/// # Errors
///
/// [`FileError`] if a lock file cannot be created.
pub fn lock(directories: &mut [LogDir]) -> Result<Vec<DirLock>, FileError> {
    let mut locks = Vec::new();
    for directory in directories {
        match DirLock::try_acquire(&directory.path)? {
            Some(lock) => locks.push(lock),
            None => directory.in_use = true,
        }
    }
    Ok(locks)
}

/// Marks the directories that are locked as in use, without modifying them.
///
/// # Errors
///
/// [`FileError`] if a lock file cannot be read.
pub fn probe_locks(directories: &mut [LogDir]) -> Result<(), FileError> {
    for directory in directories {
        directory.in_use = DirLock::is_held(&directory.path)?;
    }
    Ok(())
}

/// Scans the directories concurrently, because each is usually on its own disk.
///
/// # Errors
///
/// [`ScanError`] if a relevant file cannot be read.
pub fn scan_all(directories: &mut [LogDir]) -> Result<(), ScanError> {
    read_all(directories, LogDir::scan).map(drop)
}

impl LogDir {
    /// Reads the contents of the directory, and the end of each log.
    ///
    /// # Errors
    ///
    /// [`ScanError`] if a relevant file cannot be read.
    pub fn scan(&mut self) -> Result<(), ScanError> {
        self.meta_properties = read(&self.path.join(META_PROPERTIES))?;
        self.clean_shutdown = read(&self.path.join(CLEAN_SHUTDOWN))?;
        self.high_watermarks = read(&self.path.join(HIGH_WATERMARKS))?;
        self.journal = self.read_journal()?;
        let mut replicas = Vec::new();
        for (name, is_directory) in entries(&self.path)? {
            if !is_directory {
                self.files.insert(name);
            } else if name == METADATA_PARTITION {
                self.metadata_partition = Some(MetadataPartition::scan(&self.path.join(name))?);
            } else if let Some(parsed) = ReplicaName::parse(&name) {
                replicas.push((name, parsed));
            } else if name != REMOTE_INDEX_CACHE {
                self.other_directories.push(name);
            }
        }
        self.replicas = read_all(replicas, |(directory, name)| self.read_replica(directory, name))?;
        Ok(())
    }

    /// Returns the broker epoch of the last clean shutdown. Like Kafka, returns -1 if there is none or it is
    /// unreadable.
    pub fn broker_epoch(&self) -> i64 {
        let content = self.clean_shutdown.as_deref().unwrap_or_default();
        serde_json::from_slice::<CleanShutdown>(content).map_or(-1, |marker| marker.broker_epoch)
    }

    /// Returns true if an `--apply` has begun to restore strays since the broker last stopped.
    pub(crate) fn is_restoring(&self) -> bool {
        let state = self.journal.as_ref();
        state.is_some_and(|state| state.journal.restored_after_epoch == Some(self.broker_epoch()))
    }

    /// Returns the high watermarks that the broker last checkpointed, by replica directory name.
    ///
    /// Only partitions that the controller had assigned to the broker have one; leftover directories do not.
    pub(crate) fn checkpointed_high_watermarks(&self) -> BTreeMap<String, Offset> {
        let text = String::from_utf8_lossy(self.high_watermarks.as_deref().unwrap_or_default());
        let entries = text.lines().filter_map(checkpoint_entry);
        entries
            .map(|((topic, partition), offset)| (format!("{topic}-{partition}"), offset))
            .collect()
    }

    /// Returns the replica with this directory name.
    pub fn replica(&self, directory: &str) -> Option<&ReplicaDir> {
        let found = self
            .replicas
            .binary_search_by(|replica| replica.directory.as_str().cmp(directory));
        self.replicas.get(found.ok()?)
    }

    fn read_replica(&self, directory: String, name: ReplicaName) -> Result<ReplicaDir, FileError> {
        let path = self.path.join(&directory);
        let files = match name.kind {
            ReplicaKind::Deleted => Vec::new(),
            _ => SegmentFile::list(&path, &file_names(&path)?),
        };
        let leader_epochs = read(&path.join(LEADER_EPOCHS))?;
        let has_leader_epochs = leader_epochs.is_some();
        let leader_epochs = match leader_epochs {
            None => self.read_set_aside(&format!("{directory}/{LEADER_EPOCHS}"))?,
            present => present,
        };
        Ok(ReplicaDir {
            metadata: read(&path.join(PARTITION_METADATA))?,
            has_leader_epochs,
            last_leader_epoch: leader_epochs.as_deref().and_then(last_leader_epoch),
            segments: Segments::scan(files)?,
            expiring_groups: BTreeMap::new(),
            directory,
            name,
        })
    }

    /// Reads a file that an earlier `--apply` set aside; `None` if there is none.
    fn read_set_aside(&self, file: &str) -> Result<Option<Vec<u8>>, FileError> {
        let state = self.journal.as_ref();
        match state.and_then(|state| state.journal.changes.get(file)) {
            Some(FileChange::SetAside { to }) => read(&self.path.join(to)),
            _ => Ok(None),
        }
    }

    fn read_journal(&self) -> Result<Option<JournalState>, ScanError> {
        let path = self.path.join(JOURNAL);
        let Some(content) = read(&path)? else {
            return Ok(None);
        };
        let journal = Journal::decode(&content).map_err(|error| ScanError::Journal { path, error })?;
        let (mut current, mut temporaries) = (BTreeMap::new(), Vec::new());
        let mut in_place = BTreeSet::new();
        for (file, change) in &journal.changes {
            if matches!(change, FileChange::SetAside { .. }) && self.path.join(file).exists() {
                in_place.insert(file.clone());
            }
            if !matches!(change, FileChange::Write { .. }) {
                continue;
            }
            if let Some(content) = read(&self.path.join(file))? {
                current.insert(file.clone(), content);
            }
            let temporary = format!("{file}{TEMPORARY_SUFFIX}");
            if self.path.join(&temporary).exists() {
                temporaries.push(temporary);
            }
        }
        Ok(Some(JournalState {
            journal,
            current,
            in_place,
            temporaries,
        }))
    }
}

impl MetadataPartition {
    /// Returns true if the log has records, or a snapshot other than the one that `kafka-storage format` writes.
    pub fn has_metadata(&self) -> bool {
        let mut snapshots = self.files.iter().filter_map(|name| parse_snapshot(name));
        self.has_records || snapshots.any(|end| end.offset > Offset(0))
    }

    fn scan(path: &Path) -> Result<MetadataPartition, ScanError> {
        let mut partition = MetadataPartition {
            is_link: path.is_symlink(),
            ..Default::default()
        };
        for (name, is_directory) in entries(path)? {
            let file = path.join(&name);
            partition.has_subdirectory |= is_directory;
            partition.has_records |= name.ends_with(".log")
                && fs::metadata(&file).map_err(FileError::at(&file, "stat"))?.len() > 0;
            partition.files.push(name);
        }
        Ok(partition)
    }
}

/// Reads a file. Returns `None` if the file or its parent directory does not exist.
pub(super) fn read(path: &Path) -> Result<Option<Vec<u8>>, FileError> {
    if_exists(handle::read(path)).map_err(FileError::at(path, "read"))
}

/// Returns each epoch in a `leader-epoch-checkpoint` with its first offset. They follow a version and a
/// count.
pub(super) fn leader_epochs(content: &[u8]) -> impl Iterator<Item = (LeaderEpoch, Offset)> {
    let entries = std::str::from_utf8(content).unwrap_or_default().lines().skip(2);
    entries.filter_map(|entry| {
        let mut fields = entry.split_whitespace();
        Some((fields.next()?.parse().ok()?, fields.next()?.parse().ok()?))
    })
}

/// Parses a `topic partition offset` line of an offset checkpoint.
pub(super) fn checkpoint_entry(line: &str) -> Option<((String, PartitionId), Offset)> {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        [topic, partition, offset] => {
            Some(((topic.to_owned(), partition.parse().ok()?), offset.parse().ok()?))
        }
        _ => None,
    }
}

fn last_leader_epoch(content: &[u8]) -> Option<LeaderEpoch> {
    leader_epochs(content).map(|(epoch, _)| epoch).max()
}

/// Returns the sorted names in a replica directory; none if a running broker has just removed it.
pub(super) fn file_names(path: &Path) -> Result<Vec<String>, FileError> {
    let names = if_exists(list_names(path)).map_err(FileError::at(path, "list"))?;
    Ok(names.unwrap_or_default())
}

/// Returns the sorted names in a directory, each with whether it is a directory. Non-UTF-8 names get a
/// replacement character, so they cannot match a topic name.
pub(super) fn entries(path: &Path) -> Result<Vec<(String, bool)>, FileError> {
    let list = || -> io::Result<Vec<(String, bool)>> {
        fs::read_dir(path)?
            .map(|entry| {
                let entry = entry?;
                // Follow symlinks, as Kafka does.
                // The type is in the directory entry, so only a symbolic link needs a system call.
                let is_directory = match entry.file_type() {
                    Ok(kind) if !kind.is_symlink() => kind.is_dir(),
                    _ => entry.path().is_dir(),
                };
                Ok((entry.file_name().to_string_lossy().into_owned(), is_directory))
            })
            .collect()
    };
    let mut entries = list().map_err(FileError::at(path, "list"))?;
    entries.sort();
    Ok(entries)
}
