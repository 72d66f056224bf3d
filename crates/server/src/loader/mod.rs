//! The metadata loader: a thread that replays committed records into the shared image and triggers snapshots.
//!
//! ```text
//!  high watermark ─▶ read ─▶ batches ─▶ Replay ─▶ LoadedImage: features, ACLs, credentials for the listener
//!                                         └─ snapshot due ─▶ snapshot writer thread
//! ```

mod feature_levels;
mod image_at;
mod snapshot_generator;
mod snapshot_loader;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

pub(super) use feature_levels::check_feature_levels;
pub(super) use image_at::image_at;
use kraft_bridge_config::{AuthorizerConfig, KafkaConfig};
use kraft_bridge_controller::is_delta_boundary;
use kraft_bridge_metadata::authorizer::{Authorizer, HostMatching};
use kraft_bridge_metadata::image::{Replay, check_feature_level};
use kraft_bridge_metadata::records::{LeaderRecovery, MetadataRecord};
use kraft_bridge_migration::diff::Scope;
use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch, Timestamp};
use kraft_bridge_raft::log::DiskFile;
use kraft_bridge_raft::storage::file_names;
use parking_lot::RwLock;
use snapshot_generator::SnapshotGenerator;
use tokio::runtime::Builder;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::ServeError;
use crate::error::LoaderError;
use crate::raft::{CommittedChunk, RaftContext, RaftHandle, RaftStatus, RaftWatch};
use crate::startup::settings::{self, SnapshotSettings};
use crate::workers::{ThreadExit, start_thread};

/// Time that a follower lets committed records accumulate before replaying them. No request waits for its
/// image, and each replay wakes threads that compete with other processes on the host.
const FOLLOWER_REPLAY_DELAY: Duration = Duration::from_millis(5);

/// The committed metadata that has been replayed so far.
#[derive(Debug, Default)]
pub(super) struct LoadedImage {
    /// The image and any open transaction.
    pub(super) replay: Replay,
    /// End offset (exclusive) and epoch of the replayed records.
    pub(super) end: Option<OffsetAndEpoch>,
    /// Whether the image has reached the quorum's high watermark at least once since startup.
    pub(super) has_caught_up: bool,
    /// The authorizer, or `None` if none is configured.
    pub(super) authorizer: Option<Arc<Authorizer>>,
    /// The scopes changed since the migration task last took them. `None` without an online migration.
    pub(super) touched: Option<BTreeSet<Scope>>,
    /// The number of unclean leader elections since the image has caught up.
    pub(super) unclean_elections: u64,
}

impl LoadedImage {
    /// Returns whether the image has reached the high watermark and includes all earlier epochs.
    pub(super) fn is_current(&self, status: &RaftStatus) -> bool {
        self.end.is_some_and(|end| {
            Some(end.offset) > status.leader.epoch_start && end.offset >= status.high_watermark
        })
    }

    /// Rebuilds the authorizer, if configured, from the current ACLs. Does nothing until the image has caught
    /// up: a snapshot's ACLs may since have been deleted or overridden by deny rules.
    fn refresh_authorizer(&mut self, config: Option<&AuthorizerConfig>) {
        if let Some(config) = config.filter(|_| self.has_caught_up) {
            let image = self.replay.image();
            // The controller must never allow a request that a broker denies.
            let hosts = HostMatching::of_brokers(image).unwrap_or(HostMatching::Mixed);
            let authorizer = config.authorizer(image.acls.index().clone());
            self.authorizer = Some(Arc::new(authorizer.with_host_matching(hosts)));
        }
    }

    /// Replays the whole batches in `bytes` that end at or before `committed`.
    fn replay_batches(&mut self, bytes: &[u8], committed: Offset) -> Result<ReplaySummary, LoaderError> {
        let mut summary = ReplaySummary {
            bytes: 0,
            last_timestamp: None,
            touches_acls: !self.has_caught_up,
        };
        while summary.bytes < bytes.len() {
            let end = self.end.map_or(Offset(0), |end| end.offset);
            let malformed = |error| LoaderError::Batch { offset: end, error };
            let (batch, length) = Batch::decode(&bytes[summary.bytes..]).map_err(malformed)?;
            if batch.end_offset() > committed {
                break;
            }
            summary.touches_acls |= self.replay_batch(&batch, end)?;
            summary.last_timestamp = Some(batch.header.timestamp);
            summary.bytes += length;
            self.end = Some(OffsetAndEpoch {
                epoch: batch.header.epoch,
                offset: batch.end_offset(),
            });
        }
        Ok(summary)
    }

    /// Replays a batch's records from offset `from`. Returns whether they may affect ACLs.
    fn replay_batch(&mut self, batch: &Batch<'_>, from: Offset) -> Result<bool, LoaderError> {
        let mut touches_acls = false;
        if batch.header.control {
            return Ok(touches_acls);
        }
        for record in batch.records() {
            let offset = batch.header.base_offset;
            let record = record.map_err(|error| LoaderError::Batch { offset, error })?;
            if record.offset >= from {
                let (offset, record) = (record.offset, decode(record.offset, record.value)?);
                self.unclean_elections += u64::from(self.has_caught_up && is_unclean_election(&record));
                touches_acls |= replay_record(&mut self.replay, offset, record, self.touched.as_mut())?;
            }
        }
        Ok(touches_acls)
    }
}

/// A summary of replayed batches.
struct ReplaySummary {
    /// Total size in bytes.
    bytes: usize,
    /// Timestamp of the last batch.
    last_timestamp: Option<Timestamp>,
    /// Whether the authorizer must be rebuilt.
    touches_acls: bool,
}

/// The loaded image, shared with the listeners.
pub(super) type SharedImage = Arc<RwLock<LoadedImage>>;

/// Receives the end of the replayed records. It also signals when the image has caught up.
pub(super) type ReplayedWatch = watch::Receiver<Option<OffsetAndEpoch>>;
/// Receives the result of the loader's thread.
pub(super) type LoaderExit = ThreadExit<Result<(), LoaderError>>;

/// Starts the loader on its own thread.
pub(super) fn start(
    config: &KafkaConfig,
    raft: &RaftContext,
) -> Result<(SharedImage, ReplayedWatch, LoaderExit), ServeError> {
    let snapshots = settings::snapshots(&config.properties)?;
    let loader = MetadataLoader::new(
        raft.handle.clone(),
        raft.watch.clone(),
        config.authorizer()?,
        snapshots,
    );
    let (image, replayed) = (Arc::clone(&loader.image), loader.replayed.subscribe());
    let runtime = Builder::new_current_thread().enable_time().build()?;
    let exit = start_thread("loader", move || runtime.block_on(loader.run()))?;
    Ok((image, replayed, exit))
}

/// Replays committed records into the shared image.
struct MetadataLoader {
    image: SharedImage,
    raft: RaftHandle,
    status: watch::Receiver<RaftStatus>,
    /// The epoch in which this node is the leader, if any.
    leader_epoch: watch::Receiver<Option<Epoch>>,
    authorizer: Option<AuthorizerConfig>,
    snapshots: SnapshotGenerator,
    /// Timestamp of the last replayed batch.
    last_timestamp: Timestamp,
    replayed: watch::Sender<Option<OffsetAndEpoch>>,
}

impl MetadataLoader {
    /// Creates a loader with an empty image. Until it catches up, only super users are authorized.
    fn new(
        raft: RaftHandle,
        RaftWatch { status, leader_epoch }: RaftWatch,
        authorizer: Option<AuthorizerConfig>,
        snapshots: SnapshotSettings,
    ) -> MetadataLoader {
        let loaded = LoadedImage {
            authorizer: authorizer.as_ref().map(|config| Arc::new(config.without_acls())),
            ..LoadedImage::default()
        };
        MetadataLoader {
            image: Arc::new(RwLock::new(loaded)),
            snapshots: SnapshotGenerator::new(snapshots, raft.clone()),
            raft,
            status,
            leader_epoch,
            authorizer,
            last_timestamp: Timestamp(0),
            replayed: watch::Sender::new(None),
        }
    }

    /// Replays until the node stops.
    ///
    /// # Errors
    ///
    /// [`LoaderError`] on a fatal error.
    async fn run(mut self) -> Result<(), LoaderError> {
        loop {
            self.snapshots.reap();
            let from = self.end().map(|end| end.offset);
            let status = *self.status.borrow_and_update();
            let committed = status.high_watermark;
            let chunk = if from.is_some_and(|from| from >= committed) {
                if status.is_high_watermark_confirmed {
                    self.mark_caught_up();
                }
                CommittedChunk::Empty
            } else {
                match self.raft.read(from).await.transpose()? {
                    Some(chunk) => chunk,
                    None => return Ok(()),
                }
            };
            match chunk {
                CommittedChunk::Empty => {
                    self.snapshot_if_due(&status).await?;
                    if self.status.changed().await.is_err() {
                        return Ok(());
                    }
                    // The delay ends early if this node is or becomes the leader.
                    drop(timeout(FOLLOWER_REPLAY_DELAY, self.leader_epoch.wait_for(Option::is_some)).await);
                    continue;
                }
                CommittedChunk::Snapshot(id, file) => match self.load_snapshot(id, &*file) {
                    Err(LoaderError::Snapshot(error)) => {
                        self.raft.discard_snapshot(error).await?;
                        continue;
                    }
                    loaded => loaded?,
                },
                CommittedChunk::Batches(bytes, committed) => {
                    self.replay(&bytes, committed, status.is_high_watermark_confirmed)?;
                }
            }
            self.replayed.send_replace(self.end());
            self.snapshot_if_due(&status).await?;
        }
    }

    fn end(&self) -> Option<OffsetAndEpoch> {
        self.image.read().end
    }

    /// Marks the image as caught up. In an idle quorum, a snapshot may be all there is to load.
    fn mark_caught_up(&self) {
        let mut loaded = self.image.write();
        if !loaded.has_caught_up {
            loaded.has_caught_up = true;
            loaded.refresh_authorizer(self.authorizer.as_ref());
            drop(loaded);
            self.replayed.send_replace(self.end());
        }
    }

    /// Replaces the image with a snapshot. The old image stays visible until the snapshot is fully read.
    fn load_snapshot(&mut self, id: OffsetAndEpoch, file: &dyn DiskFile) -> Result<(), LoaderError> {
        let replay = snapshot_loader::load(file, Path::new(&file_names::snapshot(id)))?;
        self.snapshots.on_loaded();
        let mut loaded = self.image.write();
        loaded.replay = replay;
        loaded.end = Some(id);
        if let Some(touched) = &mut loaded.touched {
            touched.insert(Scope::All);
        }
        loaded.refresh_authorizer(self.authorizer.as_ref());
        Ok(())
    }

    /// Replays batches. `is_confirmed` is true once the quorum has reported its high watermark; the local log
    /// may be behind it.
    fn replay(&mut self, bytes: &[u8], committed: Offset, is_confirmed: bool) -> Result<(), LoaderError> {
        let mut loaded = self.image.write();
        let summary = loaded.replay_batches(bytes, committed)?;
        self.last_timestamp = summary.last_timestamp.unwrap_or(self.last_timestamp);
        self.snapshots.on_replayed(summary.bytes as u64);
        loaded.has_caught_up |= is_confirmed && loaded.end.is_some_and(|end| end.offset >= committed);
        if summary.touches_acls {
            loaded.refresh_authorizer(self.authorizer.as_ref());
        }
        Ok(())
    }

    async fn snapshot_if_due(&mut self, status: &RaftStatus) -> Result<(), LoaderError> {
        let due = {
            let loaded = self.image.read();
            // A snapshot never ends inside a transaction.
            let is_allowed = loaded.replay.open_transaction().is_none();
            let is_due = |end: &OffsetAndEpoch| {
                let is_behind = end.offset < status.high_watermark;
                self.snapshots.is_due(is_behind, status.is_snapshot_suspect)
            };
            let end = loaded.end.filter(|end| is_allowed && is_due(end));
            end.map(|end| (end, loaded.replay.image().clone()))
        };
        match due {
            Some((end, image)) => self.snapshots.begin(end, image, self.last_timestamp).await,
            None => Ok(()),
        }
    }
}

/// Returns true if a record elects a leader that may lack committed records (KIP-704).
fn is_unclean_election(record: &MetadataRecord) -> bool {
    matches!(record, MetadataRecord::PartitionChange(it) if it.leader_recovery_state.0 == Some(LeaderRecovery::Recovering))
}

/// Replays a record and adds its scope to `touched`. Returns whether it may affect ACLs.
fn replay_record(
    replay: &mut Replay,
    offset: Offset,
    record: MetadataRecord,
    touched: Option<&mut BTreeSet<Scope>>,
) -> Result<bool, LoaderError> {
    if is_delta_boundary(&record, offset, replay) {
        return apply(replay, offset, record).map(|()| false);
    }
    let touches_acls = matches!(
        record,
        MetadataRecord::AccessControlEntry(_)
            | MetadataRecord::RemoveAccessControlEntry(_)
            | MetadataRecord::EndTransaction(_)
            // These determine whether CIDR ranges match.
            | MetadataRecord::RegisterBroker(_)
            | MetadataRecord::UnregisterBroker(_)
            | MetadataRecord::FeatureLevel(_)
            | MetadataRecord::ZkMigrationState(_)
    );
    if let Some(touched) = touched
        && !touched.contains(&Scope::All)
    {
        Scope::add_change(&record, replay.image(), touched);
    }
    apply(replay, offset, record)?;
    Ok(touches_acls)
}

fn apply(replay: &mut Replay, offset: Offset, record: MetadataRecord) -> Result<(), LoaderError> {
    let replayed = replay.push(offset, record);
    replayed.map_err(|error| LoaderError::Replay { offset, error })
}

/// Decodes a record, and rejects an unsupported feature level.
fn decode(offset: Offset, bytes: &[u8]) -> Result<MetadataRecord, LoaderError> {
    let decoded = MetadataRecord::decode(bytes);
    let (record, _) = decoded.map_err(|error| LoaderError::Record { offset, error })?;
    check_feature_level(&record).map_err(|error| LoaderError::Unsupported { offset, error })?;
    Ok(record)
}
