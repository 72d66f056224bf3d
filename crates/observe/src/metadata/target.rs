//! The KRaft side as files: a metadata log directory, or a single snapshot or segment.

use std::path::{Path, PathBuf};

use indicatif::ProgressBar;
use kraft_bridge_admin::QuorumError;
use kraft_bridge_config::keys::{LOG_DIR, LOG_DIRS, METADATA_LOG_DIR};
use kraft_bridge_config::{ConfigError, KafkaConfig};
use kraft_bridge_diagnostics::Code;
use kraft_bridge_log_dir::{ListedVoters, VoterMismatchError};
use kraft_bridge_metadata::image::ReplayError;
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::features::UnsupportedLevelError;
use kraft_bridge_protocol::wire::WireError;
use kraft_bridge_raft::storage::batch_reader::{BatchFile, ReadError, RecordLocation};
use kraft_bridge_raft::storage::file_names;
use kraft_bridge_raft::storage::log_dir::{LogDir, LogDirError, for_each_state_record};
use kraft_bridge_terminal::progress;

use super::kraft::ReplayedLog;

/// The configuration file that `migrate --output` writes next to the log directory.
const CONTROLLER_PROPERTIES: &str = "controller.properties";

/// Location of a metadata log on disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum LogFiles {
    /// `metadata.log.dir`, or `__cluster_metadata-0` inside it.
    Directory(PathBuf),
    /// A snapshot file.
    Snapshot(PathBuf),
    /// A segment file.
    Segment(PathBuf),
}

/// Failure to read the KRaft side.
#[derive(Debug, thiserror::Error)]
pub enum KraftReadError {
    /// The path is not a supported kind of target.
    #[error(
        "{}: unrecognized target; expected a metadata log directory (metadata.log.dir or its \
         __cluster_metadata-0), a snapshot or segment file, or a controller's *.properties file",
        path.display()
    )]
    Unrecognized {
        /// The given path.
        path: PathBuf,
    },
    /// The configuration file is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The directory is not a valid metadata log directory.
    #[error(transparent)]
    Directory(#[from] LogDirError),
    /// The directory id differs from the one in the log's voter record.
    #[error("{}: {error}: {}", path.display(), Code::VoterDirectoryIdDiffers.info().fix)]
    Voter {
        /// The directory.
        path: PathBuf,
        /// The two ids.
        error: VoterMismatchError,
    },
    /// A file is corrupt, truncated or missing.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A record cannot be replayed.
    #[error("{log}, offset {offset}: {error}")]
    Record {
        /// The log.
        log: String,
        /// Offset of the record.
        offset: Offset,
        /// The cause.
        error: RecordError,
    },
    /// The quorum cannot be read.
    #[error(transparent)]
    Quorum(#[from] QuorumError),
    /// The quorum's log was truncated or replaced during every attempt to read it.
    #[error("{log}: the log was replaced by a newer snapshot during every attempt to read it; try again")]
    TooManyRestarts {
        /// The log.
        log: String,
    },
}

/// The reason why a record cannot be replayed.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    /// It cannot be decoded.
    #[error("unknown or malformed metadata record: {0}")]
    Malformed(#[from] WireError),
    /// It sets a feature level that this build does not support.
    #[error(transparent)]
    Unsupported(#[from] UnsupportedLevelError),
    /// It is inconsistent with the preceding ones.
    #[error("{0}; earlier records are missing, so specify the whole log directory")]
    Inconsistent(#[from] ReplayError),
}

impl LogFiles {
    /// Resolves a path. A controller's configuration file or a `migrate --output` directory resolves to its
    /// metadata log directory.
    ///
    /// # Errors
    ///
    /// [`KraftReadError::Unrecognized`] if the path is not recognized; [`KraftReadError::Config`] if the
    /// configuration is invalid.
    pub(crate) fn from_path(path: &Path) -> Result<LogFiles, KraftReadError> {
        let generated = path.join(CONTROLLER_PROPERTIES);
        if generated.is_file() {
            return LogFiles::from_path(&generated);
        }
        if path
            .extension()
            .is_some_and(|extension| extension == "properties")
        {
            let config = KafkaConfig::load(path)?;
            if !config.metadata_log_dir.exists() {
                let mut keys = [METADATA_LOG_DIR, LOG_DIRS, LOG_DIR].into_iter();
                let key = keys.find(|key| config.properties.get(key).is_some());
                let problem =
                    "the metadata log directory does not exist; run this command on the controller's host";
                return Err(config.properties.invalid(key.unwrap_or(LOG_DIRS), problem).into());
            }
            return Ok(LogFiles::Directory(config.metadata_log_dir));
        }
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let owned = path.to_owned();
        if path.is_dir() {
            Ok(LogFiles::Directory(owned))
        } else if name == file_names::BOOTSTRAP_CHECKPOINT || file_names::parse_snapshot(&name).is_some() {
            Ok(LogFiles::Snapshot(owned))
        } else if file_names::parse_segment(&name).is_some() {
            Ok(LogFiles::Segment(owned))
        } else {
            Err(KraftReadError::Unrecognized { path: owned })
        }
    }

    /// Reads the whole log.
    ///
    /// # Errors
    ///
    /// [`KraftReadError`] if any part of it cannot be read or replayed.
    pub(super) fn read(&self) -> Result<ReplayedLog, KraftReadError> {
        let mut log = ReplayedLog::new(self.name());
        match self {
            LogFiles::Directory(path) => {
                let directory = LogDir::open(path)?;
                let mut bar = FilesBar::new(directory.files());
                let mut voters = ListedVoters::default();
                log.end = directory.for_each(|location, entry| {
                    voters.replay(&entry);
                    log.push(bar.advance(location), entry)
                })?;
                if let Some(Err(error)) = directory.identity.as_ref().map(|identity| voters.check(identity)) {
                    let path = path.clone();
                    return Err(KraftReadError::Voter { path, error });
                }
                log.cluster_id = directory.identity.and_then(|identity| identity.cluster_id);
            }
            LogFiles::Snapshot(path) => {
                let mut bar = FilesBar::new([path.as_path()]);
                let name = path.file_name().unwrap_or_default().to_string_lossy();
                // `bootstrap.checkpoint` has the same role as the snapshot at offset 0.
                let id = file_names::parse_snapshot(&name).unwrap_or_default();
                for_each_state_record(path, id, |location, entry| log.push(bar.advance(location), entry))?;
                log.end = id;
            }
            LogFiles::Segment(path) => {
                let mut bar = FilesBar::new([path.as_path()]);
                BatchFile::open(path)?.for_each(|location, entry| log.push(bar.advance(location), entry))?;
            }
        }
        Ok(log)
    }

    /// Returns the display name.
    pub(super) fn name(&self) -> String {
        match self {
            LogFiles::Directory(path) | LogFiles::Snapshot(path) | LogFiles::Segment(path) => {
                path.display().to_string()
            }
        }
    }
}

/// Progress bar over files that are read in sequence. It is cleared when dropped.
struct FilesBar {
    bar: ProgressBar,
    /// Bytes read from the preceding files.
    before: u64,
    last: u64,
}

impl FilesBar {
    fn new<'a>(files: impl IntoIterator<Item = &'a Path>) -> FilesBar {
        // Ignore errors here; reading the file reports them.
        let lengths = files.into_iter().filter_map(|path| path.metadata().ok());
        let bytes = lengths.map(|metadata| metadata.len()).sum();
        FilesBar {
            bar: progress::log_files_bar(bytes),
            before: 0,
            last: 0,
        }
    }

    /// Advances the bar to `location` and returns it.
    fn advance(&mut self, location: RecordLocation) -> RecordLocation {
        if location.position < self.last {
            // A lower position means that the next file has started.
            self.before += self.last;
        }
        if location.position != self.last {
            self.last = location.position;
            self.bar.set_position(self.before + self.last);
        }
        location
    }
}
