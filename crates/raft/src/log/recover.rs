//! Log recovery at startup: repairs the effects of a crash and reports any other data loss.
//!
//! | condition | action |
//! |---|---|
//! | temporary files, indexes without a segment, producer snapshots | delete |
//! | the last segment is corrupt after the [durable end](super::durable_end) | truncate: a torn write |
//! | the durable end is unknown, and no valid batch follows a corrupt tail | truncate |
//! | the log ends or is corrupt before the durable end | fail, unless the latest snapshot reaches the durable end |
//! | a corrupt batch elsewhere, or a gap between segments | fail, or delete the log up to there if the latest snapshot covers it |
//! | a snapshot is ahead of the log | delete the log and continue after the snapshot |
//! | snapshots below the log start offset | delete |
//! | the log starts after offset 0 and no snapshot reaches it | fail |
//!
//! Nothing is modified until the log has been validated. Its files are synced before they are treated as
//! durable, because the writes of a killed process can be readable without being on disk.

use std::sync::Arc;

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch, Uuid};

use super::append::is_ahead;
use super::durable_end::{DurableEndFile, OffsetMarks};
use super::epochs::EpochHistory;
use super::error::LogError;
use super::io::{self, Disk};
use super::segment::Segment;
use super::snapshots::Snapshots;
use super::{Log, LogConfig};
use crate::storage::file_names;
use crate::storage::log_dir::partition_metadata;
use crate::storage::quorum_state::{QuorumState, QuorumStateError};

/// Suffixes of temporary files left by kraft-bridge or Apache Kafka.
const STALE_SUFFIXES: [&str; 6] = [
    io::TEMPORARY_SUFFIX,
    ".checkpoint.part",
    ".deleted",
    ".cleaned",
    ".swap",
    ".snapshot",
];
/// Extensions of a segment's index files.
const INDEX_EXTENSIONS: [&str; 3] = ["index", "timeindex", "txnindex"];

pub(super) fn open(disk: Arc<dyn Disk>, config: LogConfig) -> Result<Log, LogError> {
    let files = disk.list()?;
    check_partition(&*disk)?;
    let quorum_state = read_quorum_state(&*disk)?;
    let (mut snapshots, mut corrupt) = Snapshots::list(&*disk, &files)?;
    let epoch = quorum_state.as_ref().map(|state| state.leader_epoch);
    let OffsetMarks {
        durable: mark,
        committed,
    } = OffsetMarks::read(&*disk)?;
    let latest = snapshots.latest().map(|latest| latest.id);
    let bases: Vec<Offset> = files
        .iter()
        .filter_map(|name| file_names::parse_segment(name))
        .collect();
    // Apache Kafka always leaves an index for the last segment. This log does so only on a clean shutdown.
    let is_closed = bases.last().is_some_and(|last| {
        file_names::indexes(*last)
            .iter()
            .any(|index| files.contains(index))
    });
    let durable_end = mark.and_then(|mark| mark.valid_offset(is_closed, epoch));
    let committed = committed.and_then(|mark| mark.valid_offset(is_closed, epoch));
    let unacked_from = mark.and_then(|mark| mark.unacknowledged_from(is_closed));
    let epoch_max = epoch.unwrap_or(Epoch(i32::MAX));
    let mut scanned = ScannedLog::read(&*disk, &bases, latest, epoch_max, unacked_from)?;
    let validation = scanned
        .check_durable(&*disk, durable_end, latest)
        .and_then(|()| scanned.check_start(&*disk, latest));
    if let Err(missing) = validation {
        // The missing records may be in the latest corrupt snapshot, so report that instead.
        return Err(corrupt.pop().map_or(missing, |corrupt| corrupt.error));
    }
    let last = scanned.segments.last().map_or(Offset(0), |last| last.end);
    let recovered_end = last.max(latest.map_or(Offset(0), |latest| latest.offset));
    if let Some(needed) = corrupt.pop_if(|corrupt| corrupt.id.offset > recovered_end) {
        return Err(needed.error);
    }

    remove_stale_files(&*disk, &files)?;
    for corrupt in &corrupt {
        corrupt.remove(&*disk)?;
    }
    let durable_end_file = DurableEndFile::open(&*disk)?;
    if let Some(id) = scanned.replaced_by(latest) {
        durable_end_file.replace(id.offset, epoch)?;
    }
    scanned.repair(&*disk, latest)?;
    let ScannedLog { segments, epochs, .. } = scanned;
    let start_offset = segments[0].base;
    snapshots.remove_below(&*disk, start_offset)?;
    disk.sync()?;
    let end = segments.last().expect("repair leaves at least one segment").end;
    let log = Log {
        disk,
        config,
        segments,
        epochs,
        start_offset,
        durable_end: end,
        durable_end_file,
        high_watermark: snapshots
            .latest()
            .map(|latest| latest.id.offset)
            .max(committed)
            .map_or(Offset(0), |committed| committed.min(end)),
        snapshots,
        quorum_state,
        truncations: 0,
        snapshots_created: 0,
        failed: false,
    };
    // This must precede deleting the indexes, which show that Apache Kafka may have used the log.
    log.durable_end_file.replace(end, log.appended_epoch())?;
    write_auxiliary_files(&log)?;
    Ok(log)
}

/// The result of scanning the segments, before any repair.
#[derive(Default)]
struct ScannedLog {
    segments: Vec<Segment>,
    epochs: EpochHistory,
    /// True if the last segment has corrupt bytes after its valid part.
    torn: bool,
    /// Base offsets of corrupt segments that the latest snapshot covers, and of all earlier segments.
    superseded: Vec<Offset>,
}

impl ScannedLog {
    fn read(
        disk: &dyn Disk,
        bases: &[Offset],
        latest: Option<OffsetAndEpoch>,
        epoch_max: Epoch,
        unacked_from: Option<Offset>,
    ) -> Result<ScannedLog, LogError> {
        let mut scanned = ScannedLog::default();
        let is_covered = |end: Offset| latest.is_some_and(|latest| end <= latest.offset);
        for (index, base) in bases.iter().enumerate() {
            scanned.check_contiguous(disk, *base, is_covered(*base))?;
            let (segment, corruption) = Segment::recover(disk, *base, &mut scanned.epochs, epoch_max)?;
            let next = bases.get(index + 1);
            let corrupt = corruption.map(|problem| LogError::Corrupt {
                path: segment.path.clone(),
                position: segment.length,
                offset: segment.end,
                problem,
            });
            match corrupt {
                Some(_) if next.is_none() && is_torn_write(&segment, unacked_from)? => scanned.torn = true,
                Some(_) if next.is_some_and(|next| is_covered(*next)) => {
                    scanned.segments.push(segment);
                    scanned.supersede();
                    continue;
                }
                Some(corrupt) => return Err(corrupt),
                None => {}
            }
            scanned.segments.push(segment);
        }
        Ok(scanned)
    }

    /// Checks that every previously durable record is in the log or covered by the latest snapshot.
    fn check_durable(
        &self,
        disk: &dyn Disk,
        durable_end: Option<Offset>,
        latest: Option<OffsetAndEpoch>,
    ) -> Result<(), LogError> {
        let (path, position, offset) = match self.segments.last() {
            Some(last) => (last.path.clone(), last.length, last.end),
            None => (disk.path().to_owned(), 0, Offset(0)),
        };
        let snapshot_end = latest.map_or(Offset(0), |latest| latest.offset);
        match durable_end {
            Some(durable_end) if durable_end > offset.max(snapshot_end) => Err(LogError::RecordsLost {
                path,
                position,
                offset,
                durable_end,
            }),
            _ => Ok(()),
        }
    }

    /// Checks that the latest snapshot covers all records before the first segment.
    fn check_start(&self, disk: &dyn Disk, latest: Option<OffsetAndEpoch>) -> Result<(), LogError> {
        let start = self.segments.first().map_or(Offset(0), |first| first.base);
        let snapshot_end = latest.map_or(Offset(0), |latest| latest.offset);
        if self.replaced_by(latest).is_none() && start > snapshot_end {
            let path = disk.path().to_owned();
            return Err(LogError::StartMissing { path, start });
        }
        Ok(())
    }

    /// Checks that a segment with this base offset continues the previous one.
    fn check_contiguous(&mut self, disk: &dyn Disk, base: Offset, is_covered: bool) -> Result<(), LogError> {
        let Some(previous) = self.segments.last().filter(|previous| previous.end != base) else {
            return Ok(());
        };
        let expected = previous.end;
        if !is_covered {
            return Err(LogError::Discontinuous {
                path: disk.path().join(file_names::segment(base)),
                expected,
                found: base,
            });
        }
        self.supersede();
        Ok(())
    }

    /// Marks the segments read so far for deletion. The latest snapshot covers them.
    fn supersede(&mut self) {
        let bases = self.segments.drain(..).map(|segment| segment.base);
        self.superseded.extend(bases);
        self.epochs = EpochHistory::default();
    }

    /// Returns the latest snapshot if it is ahead of the log.
    fn replaced_by(&self, latest: Option<OffsetAndEpoch>) -> Option<OffsetAndEpoch> {
        let end = self.segments.last().map_or(Offset(0), |last| last.end);
        let starts_at_snapshot = |id: &OffsetAndEpoch| {
            self.epochs.last().is_none() && self.segments.len() == 1 && end == id.offset
        };
        latest
            .filter(|id| is_ahead(*id, &self.epochs, end))
            .filter(|id| !starts_at_snapshot(id))
    }

    /// Deletes superseded segments, truncates a torn tail and syncs. Leaves at least one segment.
    fn repair(&mut self, disk: &dyn Disk, latest: Option<OffsetAndEpoch>) -> Result<(), LogError> {
        for base in &self.superseded {
            tracing::warn!(
                segment = file_names::segment(*base),
                "Deleting segment with or before corrupt data that a snapshot covers"
            );
            disk.remove(&file_names::segment(*base))?;
            disk.sync()?;
        }
        if let Some(id) = self.replaced_by(latest) {
            tracing::info!(
                offset = id.offset.0,
                epoch = id.epoch.0,
                "Discarding log because a snapshot is ahead of it"
            );
            for segment in self.segments.iter().rev() {
                segment.remove(disk)?;
            }
            self.segments.clear();
            self.epochs = EpochHistory::default();
        }
        match self.segments.last() {
            Some(last) if self.torn => {
                tracing::warn!(file = %last.path.display(), offset = last.end.0, "Truncating torn write at the end of the log");
                last.trim()?;
            }
            Some(_) => {}
            None => {
                let base = latest.map_or(Offset(0), |latest| latest.offset);
                self.segments.push(Segment::create(disk, base)?);
            }
        }
        Ok(self.segments.iter().try_for_each(Segment::sync)?)
    }
}

/// Returns true if the corrupt tail of the last segment was never acknowledged.
fn is_torn_write(segment: &Segment, unacked_from: Option<Offset>) -> Result<bool, FileError> {
    match unacked_from {
        Some(from) if segment.end >= from => Ok(true),
        _ => Ok(!segment.has_later_batch()?),
    }
}

fn remove_stale_files(disk: &dyn Disk, files: &[String]) -> Result<(), FileError> {
    let is_stale = |name: &str| STALE_SUFFIXES.iter().any(|end| name.ends_with(end));
    let is_orphaned = |name: &str| {
        let (stem, suffix) = name.rsplit_once('.').unwrap_or((name, ""));
        INDEX_EXTENSIONS.contains(&suffix) && !files.contains(&format!("{stem}.log"))
    };
    for name in files.iter().filter(|name| is_stale(name) || is_orphaned(name)) {
        disk.remove(name)?;
    }
    Ok(())
}

/// Writes `partition.metadata`, the epoch file and the indexes of all segments but the active one.
fn write_auxiliary_files(log: &Log) -> Result<(), FileError> {
    let disk = &*log.disk;
    if io::read(disk, file_names::PARTITION_METADATA)?.is_none() {
        io::replace(
            disk,
            file_names::PARTITION_METADATA,
            partition_metadata(Uuid::ONE).as_bytes(),
        )?;
    }
    let (active, complete) = log
        .segments
        .split_last()
        .expect("repair leaves at least one segment");
    for segment in complete {
        segment.write_indexes(disk)?;
    }
    active.remove_indexes(disk)?;
    if io::read(disk, file_names::LEADER_EPOCHS)?.as_deref() != Some(log.epochs.encode().as_bytes()) {
        log.write_epochs()?;
    }
    Ok(())
}

fn check_partition(disk: &dyn Disk) -> Result<(), LogError> {
    let path = disk.path().join(file_names::PARTITION_METADATA);
    match io::read(disk, file_names::PARTITION_METADATA)? {
        Some(content) if content.trim_ascii_end() != partition_metadata(Uuid::ONE).as_bytes() => {
            Err(LogError::ForeignPartition { path })
        }
        _ => Ok(()),
    }
}

fn read_quorum_state(disk: &dyn Disk) -> Result<Option<QuorumState>, LogError> {
    let Some(content) = io::read(disk, file_names::QUORUM_STATE)? else {
        return Ok(None);
    };
    let invalid = |source| LogError::QuorumState {
        path: disk.path().join(file_names::QUORUM_STATE),
        source,
    };
    let text = std::str::from_utf8(&content)
        .map_err(|error| invalid(QuorumStateError::Syntax(error.to_string())))?;
    QuorumState::decode(text).map(Some).map_err(invalid)
}
