//! Errors of reading, recording and reverting log directories.

use std::io;
use std::path::PathBuf;

use kraft_bridge_config::ConfigError;
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_raft::storage::batch_reader::ReadError;
use kraft_bridge_raft::storage::meta_properties::MetaPropertiesError;

use super::{RecordError, ScanError};

/// A failure to read or change a broker's log directories.
#[derive(Debug, thiserror::Error)]
pub enum BrokerDirError {
    /// A file operation failed.
    #[error(transparent)]
    File(#[from] FileError),
    /// A directory cannot be scanned.
    #[error(transparent)]
    Scan(#[from] ScanError),
    /// The broker's configuration file is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// An error in a log directory, with the configuration file that lists it.
    #[error("{path}: log.dirs: {1}", path = .0.display())]
    Configured(PathBuf, #[source] Box<BrokerDirError>),
    /// A broker holds the lock of the directory.
    #[error("{} is locked by a running broker; stop all brokers first", .0.display())]
    Locked(PathBuf),
    /// The directory has changed since the ZooKeeper-mode broker stopped.
    #[error(
        "{} contains a used __cluster_metadata-0: this broker has run in KRaft mode, so its offsets at the \
         shutdown can no longer be recorded. If that was an earlier attempt that was rolled back, run \
         `kraft-bridge step prepare-broker --apply` first",
        .0.display()
    )]
    RanInKraftMode(PathBuf),
    /// A `meta.properties` is malformed.
    #[error("{path}: {1}", path = .0.display())]
    Identity(PathBuf, #[source] MetaPropertiesError),
    /// A `meta.properties` has no broker id.
    #[error("{}: broker.id is missing", .0.display())]
    MissingId(PathBuf),
    /// A `meta.properties` with its broker id, and the id in an earlier directory.
    #[error(
        "{path} belongs to broker {1}, but another directory in log.dirs belongs to broker {2}",
        path = .0.display()
    )]
    ConflictingIds(PathBuf, NodeId, NodeId),
    /// No directory identifies the broker.
    #[error(
        "no directory in log.dirs contains meta.properties; check log.dirs and that the disks are mounted"
    )]
    Unidentified,
    /// The directory of an offsets file cannot be created.
    #[error("cannot create {path}: {1}", path = .0.display())]
    CreateDirectory(PathBuf, #[source] io::Error),
    /// An offsets file or a journal cannot be encoded.
    #[error(transparent)]
    Encode(#[from] serde_json::Error),
    /// The location of a corrupt batch in a coordinator's segment, and its problem.
    #[error(
        "{0} is corrupt: {1}. If another broker has an in-sync replica, move this replica out of the log \
         directory, and let the broker replicate it again in KRaft mode"
    )]
    CorruptBatch(String, RecordError),
    /// The batch of a coordinator's topic at this location cannot be decoded.
    #[error("{0}: {1}")]
    Records(String, #[source] RecordError),
    /// The batch at this location cannot be converted.
    #[error("cannot convert {0} for Kafka {1}: {2}")]
    Convert(String, ZkRelease, #[source] RecordError),
    /// The converted copy of a segment cannot be written.
    #[error("cannot write the converted copy of {path}: {1}", path = .0.display())]
    WriteCopy(PathBuf, #[source] io::Error),
    /// The broker's metadata log is unreadable or corrupt.
    #[error(
        "cannot compare the export with the broker's metadata log; start and stop the broker in KRaft \
         mode, which repairs the log: {0}"
    )]
    MetadataLog(#[source] ReadError),
    /// The journal of an incomplete revert is missing.
    #[error(
        "{} is missing, so the incomplete revert can be neither finished nor undone; restore the file",
        .0.display()
    )]
    MissingJournal(PathBuf),
    /// The name of a journal, and a file that it wrongly lists for conversion.
    #[error("{0} is corrupt: {path} is not a coordinator's segment", path = .1.display())]
    CorruptJournal(&'static str, PathBuf),
    /// A file exists next to its backup.
    #[error("{} was created after the original was set aside; move it elsewhere", .0.display())]
    Recreated(PathBuf),
    /// A file and its missing backup.
    #[error(
        "{} cannot be restored or converted, because a backup such as {} was removed",
        .0.display(),
        .1.display()
    )]
    MissingBackup(PathBuf, PathBuf),
    /// The backup of `meta.properties` is missing.
    #[error(
        "the revert cannot be undone, because backups such as {} were removed; continue in ZooKeeper mode",
        .0.display()
    )]
    BackupsRemoved(PathBuf),
    /// A checkpoint file has a line that is not `topic partition offset`.
    #[error("{}: malformed entry {line:?}; start and stop the old broker to rewrite the file", path.display())]
    Checkpoint {
        /// The file.
        path: PathBuf,
        /// The line.
        line: String,
    },
    /// A batch of `__consumer_offsets` cannot be decoded.
    #[error("{}, position {position}: {error}; inspect the segment with kafka-dump-log.sh", path.display())]
    Batch {
        /// The segment.
        path: PathBuf,
        /// Position of the batch in bytes.
        position: u64,
        /// The cause.
        error: RecordError,
    },
}
