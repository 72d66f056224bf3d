//! The KRaft side of a comparison: a live quorum or files, read once and then kept up to date.

use std::collections::BTreeSet;
use std::path::Path;

use kraft_bridge_admin::{LiveQuorum, QuorumUri, ReadOutcome};
use kraft_bridge_config::ClientConfig;
use kraft_bridge_controller::is_delta_boundary;
use kraft_bridge_metadata::image::{Replay, check_feature_level};
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_migration::diff::Scope;
use kraft_bridge_migration::parity::{KraftInput, KraftSource};
use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_protocol::features::check_kraft_version;
use kraft_bridge_protocol::{Offset, OffsetAndEpoch};
use kraft_bridge_raft::storage::batch_reader::{Entry, RecordLocation};
use kraft_bridge_terminal::progress;

use super::target::{KraftReadError, LogFiles, RecordError};

/// Maximum number of consecutive attempts to read a live log from its start.
const READ_ATTEMPTS_MAX: u32 = 5;

/// The replayed KRaft metadata and its source.
pub struct KraftMetadata {
    source: LogSource,
    log: ReplayedLog,
}

/// Source of the metadata log.
enum LogSource {
    /// A live quorum.
    Live(Box<LiveQuorum>),
    /// Log files on disk.
    Files(LogFiles),
}

/// The part of a metadata log that has been read.
#[derive(Debug)]
pub struct ReplayedLog {
    /// The replayed records.
    pub replay: Replay,
    /// Display name of the source.
    pub(super) name: String,
    /// Cluster id, if it is known.
    pub(super) cluster_id: Option<String>,
    /// End offset (exclusive) and epoch of the records read.
    pub end: OffsetAndEpoch,
    /// Scopes changed since the last `catch_up`.
    pub(super) scopes: BTreeSet<Scope>,
    /// True from `kraft.version` 1 on.
    has_dynamic_voters: bool,
}

impl ReplayedLog {
    /// Creates an empty log. `name` appears in errors.
    pub fn new(name: String) -> ReplayedLog {
        ReplayedLog {
            replay: Replay::compact(),
            name,
            cluster_id: None,
            end: OffsetAndEpoch::default(),
            scopes: BTreeSet::from([Scope::All]),
            has_dynamic_voters: false,
        }
    }

    /// Replays the next entry of the log.
    ///
    /// # Errors
    ///
    /// [`KraftReadError`] if the entry cannot be decoded or replayed.
    pub fn push(&mut self, location: RecordLocation, entry: Entry<'_>) -> Result<(), KraftReadError> {
        self.end = OffsetAndEpoch {
            epoch: location.epoch,
            offset: Offset(location.offset.0 + 1),
        };
        let offset = location.offset;
        self.apply(offset, entry).map_err(|error| KraftReadError::Record {
            log: self.name.clone(),
            offset,
            error,
        })
    }

    fn apply(&mut self, offset: Offset, entry: Entry<'_>) -> Result<(), RecordError> {
        let bytes = match entry {
            Entry::Data(bytes) => bytes,
            Entry::Control(ControlRecord::KRaftVersion(record)) => {
                self.has_dynamic_voters = record.kraft_version > 0;
                return Ok(check_kraft_version(record.kraft_version)?);
            }
            Entry::Control(_) => return Ok(()),
        };
        let (record, _) = MetadataRecord::decode(bytes)?;
        check_feature_level(&record)?;
        if !self.scopes.contains(&Scope::All) && !is_delta_boundary(&record, offset, &self.replay) {
            Scope::add_record(&record, self.replay.image(), &mut self.scopes);
        }
        Ok(self.replay.push(offset, record)?)
    }
}

impl KraftMetadata {
    /// Reads the whole log of a live quorum. If `cluster_id` is given, a quorum of another cluster is
    /// rejected.
    ///
    /// # Errors
    ///
    /// [`KraftReadError`] if the client configuration is invalid, or the log cannot be read or replayed.
    pub fn from_quorum(
        uri: &QuorumUri,
        config: &ClientConfig,
        cluster_id: Option<&str>,
    ) -> Result<KraftMetadata, KraftReadError> {
        let quorum = LiveQuorum::connect(uri, config, cluster_id)?;
        let mut log = ReplayedLog::new(uri.to_string());
        // The quorum checks this id in every request.
        log.cluster_id = cluster_id.map(str::to_owned);
        KraftMetadata::open(LogSource::Live(Box::new(quorum)), log)
    }

    /// Reads the whole log at `path`, which can also be a configuration file.
    ///
    /// # Errors
    ///
    /// [`KraftReadError`] if the path is not recognized, or the log cannot be read or replayed.
    pub fn from_path(path: &Path) -> Result<KraftMetadata, KraftReadError> {
        let files = LogFiles::from_path(path)?;
        let log = ReplayedLog::new(files.name());
        KraftMetadata::open(LogSource::Files(files), log)
    }

    /// Returns true if the voters are in the log (KIP-853).
    pub(crate) fn has_dynamic_voters(&self) -> bool {
        self.log.has_dynamic_voters
    }

    fn open(source: LogSource, log: ReplayedLog) -> Result<KraftMetadata, KraftReadError> {
        let mut kraft = KraftMetadata { source, log };
        kraft.read()?;
        Ok(kraft)
    }

    fn read(&mut self) -> Result<(), KraftReadError> {
        match &mut self.source {
            LogSource::Files(target) => {
                let before = self.log.end;
                self.log = target.read()?;
                if before == self.log.end {
                    self.log.scopes.clear();
                }
            }
            LogSource::Live(quorum) => read_live(quorum, &mut self.log)?,
        }
        Ok(())
    }
}

impl KraftSource for KraftMetadata {
    type Error = KraftReadError;

    const AWAITS_WRITER: bool = true;

    fn wanted(&self) -> KraftInput<'_> {
        KraftInput {
            replay: &self.log.replay,
            target: &self.log.name,
            cluster_id: self.log.cluster_id.as_deref(),
            end: self.log.end,
            is_live: matches!(self.source, LogSource::Live(_)),
        }
    }

    fn catch_up(&mut self, scopes: &mut BTreeSet<Scope>) -> Result<(), KraftReadError> {
        self.read()?;
        scopes.append(&mut self.log.scopes);
        Ok(())
    }
}

fn read_live(quorum: &mut LiveQuorum, log: &mut ReplayedLog) -> Result<(), KraftReadError> {
    for _ in 0..READ_ATTEMPTS_MAX {
        let bar = progress::live_log_bar();
        let read = quorum.read(|location, entry| {
            bar.inc(1);
            log.push(location, entry)
        });
        bar.finish_and_clear();
        match read? {
            ReadOutcome::UpTo(up_to) => {
                log.end = up_to.end;
                return Ok(());
            }
            ReadOutcome::StartOver(reason) => {
                tracing::info!(?reason, "Rereading the metadata log from its start");
                *log = ReplayedLog {
                    cluster_id: log.cluster_id.take(),
                    ..ReplayedLog::new(log.name.clone())
                };
            }
        }
    }
    Err(KraftReadError::TooManyRestarts {
        log: log.name.clone(),
    })
}
