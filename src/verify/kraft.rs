//! The KRaft side of a comparison: a live quorum or files, read once and then kept up to date.

use std::collections::BTreeSet;

use kraft_bridge_config::ClientConfig;
use kraft_bridge_controller::is_delta_boundary;
use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_migration::diff::Scope;
use kraft_bridge_migration::parity::{KraftInput, KraftSource};
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch};
use kraft_bridge_raft::storage::batch_reader::{Entry, RecordLocation};

use super::target::{KraftReadError, LogFiles};
use crate::admin::{LiveQuorum, QuorumError, QuorumUri, ReadOutcome};
use crate::output::progress;

/// Maximum number of consecutive attempts to read a live log from its start.
const READ_ATTEMPTS_MAX: u32 = 5;

/// The replayed KRaft metadata and its source.
pub(crate) struct KraftMetadata {
    source: LogSource,
    log: ReplayedLog,
}

/// Source of the metadata log.
pub(crate) enum LogSource {
    /// A live quorum, with its display name.
    Live(Box<LiveQuorum>, String),
    /// Log files on disk.
    Files(LogFiles),
}

impl LogSource {
    /// Connects to a live quorum. If `cluster_id` is given, a quorum of another cluster is rejected.
    ///
    /// # Errors
    ///
    /// [`QuorumError`] if the client configuration is invalid.
    pub(crate) fn quorum(
        uri: &QuorumUri,
        config: &ClientConfig,
        cluster_id: Option<&str>,
    ) -> Result<LogSource, QuorumError> {
        let quorum = LiveQuorum::connect(uri, config, cluster_id)?;
        Ok(LogSource::Live(Box::new(quorum), uri.to_string()))
    }
}

/// The part of a metadata log that has been read.
#[derive(Debug)]
pub(super) struct ReplayedLog {
    pub(super) replay: Replay,
    /// Display name of the source.
    pub(super) name: String,
    /// Cluster id, if it is known.
    pub(super) cluster_id: Option<String>,
    /// End offset (exclusive) and epoch of the records read.
    pub(super) end: OffsetAndEpoch,
    /// Scopes changed since the last `catch_up`.
    pub(super) scopes: BTreeSet<Scope>,
}

impl ReplayedLog {
    pub(super) fn new(name: String) -> ReplayedLog {
        let end = OffsetAndEpoch {
            epoch: Epoch(0),
            offset: Offset(0),
        };
        ReplayedLog {
            replay: Replay::default(),
            name,
            cluster_id: None,
            end,
            scopes: BTreeSet::from([Scope::All]),
        }
    }

    /// Replays the next entry of the log.
    pub(super) fn push(&mut self, location: RecordLocation, entry: Entry<'_>) -> Result<(), KraftReadError> {
        self.end = OffsetAndEpoch {
            epoch: location.epoch,
            offset: Offset(location.offset.0 + 1),
        };
        let Entry::Data(bytes) = entry else { return Ok(()) };
        let offset = location.offset;
        let log = || self.name.clone();
        let (record, _) = MetadataRecord::decode(bytes).map_err(|error| KraftReadError::Record {
            log: log(),
            offset,
            error,
        })?;
        if !self.scopes.contains(&Scope::All) && !is_delta_boundary(&record, offset, &self.replay) {
            Scope::add_record(&record, self.replay.image(), &mut self.scopes);
        }
        self.replay
            .push(offset, record)
            .map_err(|error| KraftReadError::Replay {
                log: log(),
                offset,
                error,
            })
    }
}

impl KraftMetadata {
    /// Reads the whole log.
    ///
    /// # Errors
    ///
    /// [`KraftReadError`] if the log cannot be read or replayed.
    pub(crate) fn open(source: LogSource, cluster_id: Option<&str>) -> Result<KraftMetadata, KraftReadError> {
        let name = match &source {
            LogSource::Live(_, name) => name.clone(),
            LogSource::Files(target) => target.name(),
        };
        let mut kraft = KraftMetadata {
            source,
            log: ReplayedLog::new(name),
        };
        if kraft.is_live() {
            // A live quorum has already checked this id, and the local node knows its own.
            kraft.log.cluster_id = cluster_id.map(str::to_owned);
        }
        kraft.read()?;
        Ok(kraft)
    }

    /// Returns true if the log can still grow.
    pub(crate) fn is_live(&self) -> bool {
        !matches!(self.source, LogSource::Files(_))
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
            LogSource::Live(quorum, _) => read_live(quorum, &mut self.log)?,
        }
        Ok(())
    }
}

impl KraftSource for KraftMetadata {
    type Error = KraftReadError;

    fn wanted(&self) -> KraftInput<'_> {
        KraftInput {
            replay: &self.log.replay,
            target: &self.log.name,
            cluster_id: self.log.cluster_id.as_deref(),
            end: self.log.end,
            is_live: self.is_live(),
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
        let bar = progress::log_read_bar(None);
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
