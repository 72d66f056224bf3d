//! Decides when a snapshot of the image is due, and writes it on a background thread.

use std::io;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_network::clock;
use kraft_bridge_protocol::{OffsetAndEpoch, Timestamp};
use kraft_bridge_raft::log::{LogError, PartialSnapshot};
use kraft_bridge_raft::storage::snapshot_writer::{SnapshotMetadata, SnapshotWriter};

use super::LoaderError;
use crate::raft::PendingSnapshot;
use crate::raft::driver::{RaftEvent, RaftHandle};
use crate::startup::settings::SnapshotSettings;

/// Multiplier for the snapshot size threshold while the node is catching up.
const CATCH_UP_FACTOR: u64 = 4;
/// Minimum interval between snapshots that replace a possibly corrupt one.
const REPLACE_INTERVAL_MIN: Duration = Duration::from_secs(10);
/// The `nice` value of the snapshot thread.
const NICENESS: i32 = 15;

const WRITE_FAILED: &str = "Failed to write a snapshot; the log grows until one succeeds";

/// Writes a node's snapshots, one at a time.
pub(super) struct SnapshotGenerator {
    settings: SnapshotSettings,
    raft: RaftHandle,
    /// Bytes replayed since the last snapshot.
    bytes: u64,
    last_started: Timestamp,
    /// The thread that is writing a snapshot, if any.
    writer: Option<JoinHandle<()>>,
}

impl SnapshotGenerator {
    pub(super) fn new(settings: SnapshotSettings, raft: RaftHandle) -> SnapshotGenerator {
        SnapshotGenerator {
            settings,
            raft,
            bytes: 0,
            last_started: clock::wall(),
            writer: None,
        }
    }

    /// Counts newly replayed bytes.
    pub(super) fn on_replayed(&mut self, bytes: u64) {
        self.bytes += bytes;
    }

    /// Resets the byte count after a snapshot was loaded.
    pub(super) fn on_loaded(&mut self) {
        self.bytes = 0;
    }

    /// Returns whether a snapshot is due. `is_suspect` triggers one early, to replace a possibly corrupt one.
    pub(super) fn is_due(&self, is_behind: bool, is_suspect: bool) -> bool {
        let age = Duration::from_millis(u64::try_from(clock::wall().0 - self.last_started.0).unwrap_or(0));
        let is_old = self.settings.interval.is_some_and(|interval| age >= interval);
        let factor = if is_behind { CATCH_UP_FACTOR } else { 1 };
        let bytes = self.settings.bytes.saturating_mul(factor);
        let is_needed = is_suspect && age >= REPLACE_INTERVAL_MIN;
        self.writer.is_none() && (self.bytes >= bytes || is_old && self.bytes > 0 || is_needed)
    }

    /// Starts writing a snapshot of `image`, which ends at `id`. `last_timestamp` is the timestamp of its
    /// last record.
    ///
    /// A write failure, such as a full disk, is not fatal: the next snapshot starts when it is due.
    pub(super) async fn begin(
        &mut self,
        id: OffsetAndEpoch,
        image: MetadataImage,
        last_timestamp: Timestamp,
    ) -> Result<(), LoaderError> {
        self.bytes = 0;
        self.last_started = clock::wall();
        let pending = match self.raft.call(|reply| RaftEvent::BeginSnapshot(id, reply)).await {
            Some(Err(error @ LogError::File(_))) => {
                tracing::error!(%error, "{WRITE_FAILED}");
                None
            }
            // The snapshot may already exist, and a stopped node needs none.
            result => result.transpose()?.flatten(),
        };
        let Some(PendingSnapshot { mut file, voters }) = pending else {
            return Ok(());
        };
        let header = SnapshotMetadata {
            epoch: id.epoch,
            timestamp: self.last_started,
            last_contained_log_timestamp: last_timestamp,
            voters,
        };
        let raft = self.raft.clone();
        let task = move || {
            lower_priority();
            let event = match write(&image, &mut file, header) {
                Ok(()) => {
                    tracing::info!(offset = %id.offset, epoch = %id.epoch, "Wrote snapshot");
                    RaftEvent::SnapshotWritten(file)
                }
                Err(error) => {
                    tracing::error!(%error, "{WRITE_FAILED}");
                    RaftEvent::SnapshotFailed(file)
                }
            };
            drop(raft.0.blocking_send(event));
        };
        let thread = thread::Builder::new().name("snapshot".to_owned());
        self.writer = Some(thread.spawn(task)?);
        Ok(())
    }

    /// Joins the writer thread if it has finished.
    pub(super) fn reap(&mut self) {
        if let Some(writer) = self.writer.take_if(|writer| writer.is_finished()) {
            writer.join().expect("the snapshot writer does not panic");
        }
    }
}

/// Lowers the current thread's priority, since nothing waits for a snapshot.
fn lower_priority() {
    // On other systems, this would affect the whole process.
    if cfg!(target_os = "linux")
        && let Err(error) = rustix::process::setpriority_process(None, NICENESS)
    {
        tracing::debug!(%error, "Failed to lower the priority of the snapshot thread");
    }
}

fn write(image: &MetadataImage, file: &mut PartialSnapshot, header: SnapshotMetadata) -> io::Result<()> {
    let mut writer = SnapshotWriter::new(file, header)?;
    // `try_for_each` is faster than a `for` loop, which would dispatch on the record type for each item.
    image.encoded_records().try_for_each(|bytes| {
        let bytes = bytes.map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        writer.push(&bytes)
    })?;
    writer.finish()?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use kraft_bridge_protocol::{Epoch, Offset};
    use kraft_bridge_raft::log::{Disk as _, DiskFault, Log, LogConfig, MemoryDisk};

    use super::*;
    use crate::raft::driver::queue;

    #[test]
    fn suspect_snapshot_is_replaced_early_with_a_backoff() {
        let never = SnapshotSettings {
            bytes: u64::MAX,
            interval: None,
        };
        let mut generator = SnapshotGenerator::new(never, queue().0);
        assert!(!generator.is_due(false, true));
        generator.last_started.0 -= 10_000;
        assert!(generator.is_due(false, true) && !generator.is_due(false, false));
    }

    #[tokio::test]
    async fn snapshot_is_discarded_and_retried_on_full_disk() {
        let disk = MemoryDisk::default();
        let mut log = Log::open(Arc::new(disk.clone()), LogConfig::default()).unwrap();
        let id = OffsetAndEpoch {
            epoch: Epoch(1),
            offset: Offset(5),
        };
        let file = log.receive_snapshot(id).unwrap();
        disk.fail_at(disk.steps(), DiskFault::Full);
        let (raft, mut raft_events) = queue();
        let always = SnapshotSettings {
            bytes: 0,
            interval: None,
        };
        let mut generator = SnapshotGenerator::new(always, raft);

        let begin = generator.begin(id, MetadataImage::default(), Timestamp(0));
        let reject = async {
            let Some(RaftEvent::BeginSnapshot(_, reply)) = raft_events.recv().await else {
                panic!("expected BeginSnapshot");
            };
            let no_room = disk.create("a checkpoint").unwrap_err();
            reply.send(Err(no_room.into())).unwrap();
        };
        let (result, ()) = tokio::join!(begin, reject);
        result.unwrap();
        assert!(generator.is_due(false, false));

        let node = async {
            let Some(RaftEvent::BeginSnapshot(_, reply)) = raft_events.recv().await else {
                panic!("expected BeginSnapshot");
            };
            let voters = None;
            reply.send(Ok(Some(PendingSnapshot { file, voters }))).unwrap();
            raft_events.recv().await
        };
        let begin = generator.begin(id, MetadataImage::default(), Timestamp(0));
        let (result, event) = tokio::join!(begin, node);

        result.unwrap();
        let Some(RaftEvent::SnapshotFailed(file)) = event else {
            panic!("expected SnapshotFailed");
        };
        log.discard_snapshot(&file).unwrap();
        let files = disk.list().unwrap();
        assert!(!files.iter().any(|name| name.ends_with(".part")), "{files:?}");
        while !generator.is_due(false, false) {
            generator.reap();
            tokio::task::yield_now().await;
        }
    }
}
