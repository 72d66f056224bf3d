//! The image of what is committed, kept up to date on a thread of its own, and checkpoints of it.
//!
//! ```text
//!  high watermark ─▶ Event::Read ─▶ batches ─▶ Replay ─▶ Published: features, ACLs, credentials for the listener
//!                                                └─ enough since the last one ─▶ a thread that writes a checkpoint
//! ```

mod image_at;
mod snapshot_generator;
mod snapshot_loader;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

pub(super) use image_at::recall;
use kraft_bridge_config::AuthorizerConfig;
use kraft_bridge_controller::is_delta_boundary;
use kraft_bridge_metadata::authorizer::Authorizer;
use kraft_bridge_metadata::image::{Replay, ReplayError};
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_migration::diff::Scope;
use kraft_bridge_protocol::batch::{Batch, BatchError};
use kraft_bridge_protocol::wire::WireError;
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch, Timestamp};
use kraft_bridge_raft::log::{DiskFile, LogError};
use kraft_bridge_raft::storage::atomic_file::FileError;
use kraft_bridge_raft::storage::batch_reader::ReadError;
use kraft_bridge_raft::storage::file_names;
pub(super) use snapshot_generator::CheckpointSettings;
use snapshot_generator::Checkpoints;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::raft::{Committed, Events, Status, Told};

/// So long a node that does not lead lets committed records gather before it replays them: nobody waits for its image, and each
/// time wakes threads that keep others of this machine waiting.
const GATHERING: Duration = Duration::from_millis(5);

/// Why the log could not be replayed, or a checkpoint not be begun. The node must not go on: what it cannot replay it
/// could not lead.
#[derive(Debug, thiserror::Error)]
pub enum ReplayingError {
    /// A record is none that is known here.
    #[error(
        "offset {offset}: no metadata record that is known: {error}; does the cluster run a later metadata.version?"
    )]
    Record {
        /// Of the record.
        offset: Offset,
        /// What is wrong.
        error: WireError,
    },
    /// A record does not go with those before it.
    #[error("offset {offset}: {error}")]
    Replay {
        /// Of the record.
        offset: Offset,
        /// What is wrong.
        error: ReplayError,
    },
    /// A committed batch is malformed.
    #[error("offset {offset}: {error}")]
    Batch {
        /// Of the batch.
        offset: Offset,
        /// What is wrong.
        error: BatchError,
    },
    /// A checkpoint in service cannot be read.
    #[error(transparent)]
    Checkpoint(#[from] ReadError),
    /// The log gave no answer.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The checkpoint's file cannot be read.
    #[error(transparent)]
    File(#[from] FileError),
    /// There is no thread to write a checkpoint.
    #[error("a checkpoint cannot be begun: {0}")]
    Thread(#[from] io::Error),
}

/// What is committed, as far as it has been replayed.
#[derive(Debug, Default)]
pub(super) struct Published {
    /// The records so far.
    pub(super) replay: Replay,
    /// Where they end.
    pub(super) end: Option<OffsetAndEpoch>,
    /// Whether that was once all that the quorum had told this run of the node to be committed.
    pub(super) has_caught_up: bool,
    /// Who decides what callers may do.
    pub(super) authorizer: Option<Arc<Authorizer>>,
    /// What records have touched since whoever writes it into ZooKeeper looked; `None` unless the cluster is migrated
    /// online.
    pub(super) touched: Option<BTreeSet<Scope>>,
}

impl Published {
    /// Whether it holds all that is committed, and that is all of the time before the leader's epoch at least.
    pub(super) fn is_current(&self, status: &Status) -> bool {
        self.end.is_some_and(|end| {
            Some(end.offset) > status.leader.epoch_start && end.offset >= status.high_watermark
        })
    }

    /// Takes the ACLs as they are now, if ACLs decide anything. Those of a checkpoint alone may be long gone, and others
    /// forbid what they allow: none counts before the image has caught up.
    fn renew_authorizer(&mut self, config: Option<&AuthorizerConfig>) {
        if let Some(config) = config.filter(|_| self.has_caught_up) {
            let acls = self.replay.image().acls.index().clone();
            self.authorizer = Some(Arc::new(config.authorizer(acls)));
        }
    }

    /// Takes whole batches in, as long as they end up to there.
    fn take_in(&mut self, bytes: &[u8], committed: Offset) -> Result<Taken, ReplayingError> {
        let mut taken = Taken {
            bytes: 0,
            last_timestamp: None,
            touches_acls: !self.has_caught_up,
        };
        while taken.bytes < bytes.len() {
            let end = self.end.map_or(Offset(0), |end| end.offset);
            let malformed = |error| ReplayingError::Batch { offset: end, error };
            let (batch, length) = Batch::decode(&bytes[taken.bytes..]).map_err(malformed)?;
            if batch.end_offset() > committed {
                break;
            }
            taken.touches_acls |= self.replay_batch(&batch, end)?;
            taken.last_timestamp = Some(batch.header.timestamp);
            taken.bytes += length;
            self.end = Some(OffsetAndEpoch {
                epoch: batch.header.epoch,
                offset: batch.end_offset(),
            });
        }
        Ok(taken)
    }

    /// Takes the records from `from` on in; returns whether ACLs are among them.
    fn replay_batch(&mut self, batch: &Batch<'_>, from: Offset) -> Result<bool, ReplayingError> {
        let mut touches_acls = false;
        if batch.header.control {
            return Ok(touches_acls);
        }
        for record in batch.records() {
            let offset = batch.header.base_offset;
            let record = record.map_err(|error| ReplayingError::Batch { offset, error })?;
            if record.offset >= from {
                let touched = self.touched.as_mut();
                touches_acls |= push(&mut self.replay, record.offset, record.value, touched)?;
            }
        }
        Ok(touches_acls)
    }
}

/// Batches that were replayed.
struct Taken {
    /// Their length.
    bytes: usize,
    /// Of the last one.
    last_timestamp: Option<Timestamp>,
    /// Whether what callers may do may be another than before.
    touches_acls: bool,
}

/// Shared with the listener.
pub(super) type Image = Arc<RwLock<Published>>;

/// Replays what is committed.
pub(super) struct Replayer {
    image: Image,
    events: Events,
    status: watch::Receiver<Status>,
    /// The epoch that this node leads.
    leads: watch::Receiver<Option<Epoch>>,
    authorizer: Option<AuthorizerConfig>,
    checkpoints: Checkpoints,
    /// Of the last batch replayed.
    last_timestamp: Timestamp,
    replayed: watch::Sender<Option<OffsetAndEpoch>>,
}

impl Replayer {
    /// Nothing replayed yet: only super users may do anything.
    pub(super) fn new(
        events: Events,
        Told { status, leads }: Told,
        authorizer: Option<AuthorizerConfig>,
        checkpoints: CheckpointSettings,
    ) -> Replayer {
        let published = Published {
            authorizer: authorizer.as_ref().map(|config| Arc::new(config.without_acls())),
            ..Published::default()
        };
        Replayer {
            image: Arc::new(RwLock::new(published)),
            checkpoints: Checkpoints::new(checkpoints, events.clone()),
            events,
            status,
            leads,
            authorizer,
            last_timestamp: Timestamp(0),
            replayed: watch::Sender::new(None),
        }
    }

    /// Tells up to where the log is replayed.
    pub(super) fn replayed(&self) -> watch::Receiver<Option<OffsetAndEpoch>> {
        self.replayed.subscribe()
    }

    /// What it replays into.
    pub(super) fn image(&self) -> Image {
        Arc::clone(&self.image)
    }

    /// Replays until the node stops.
    ///
    /// # Errors
    ///
    /// [`ReplayingError`] when it cannot go on.
    pub(super) async fn run(mut self) -> Result<(), ReplayingError> {
        loop {
            self.checkpoints.check();
            let from = self.end().map(|end| end.offset);
            let status = *self.status.borrow_and_update();
            let committed = status.high_watermark;
            let piece = if from.is_some_and(|from| from >= committed) {
                if status.is_high_watermark_told {
                    self.catch_up();
                }
                Committed::Nothing
            } else {
                match self.events.read(from).await.transpose()? {
                    Some(piece) => piece,
                    None => return Ok(()),
                }
            };
            match piece {
                Committed::Nothing => {
                    self.checkpoint_if_due(&status).await?;
                    if self.status.changed().await.is_err() {
                        return Ok(());
                    }
                    // Whoever leads goes on at once, and so does whoever is elected meanwhile.
                    drop(timeout(GATHERING, self.leads.wait_for(Option::is_some)).await);
                    continue;
                }
                Committed::Checkpoint(id, file) => match self.load(id, &*file) {
                    Err(ReplayingError::Checkpoint(error)) => {
                        self.events.do_without_checkpoint(error).await?;
                        continue;
                    }
                    loaded => loaded?,
                },
                Committed::Batches(bytes, committed) => {
                    self.replay(&bytes, committed, status.is_high_watermark_told)?;
                }
            }
            self.replayed.send_replace(self.end());
            self.checkpoint_if_due(&status).await?;
        }
    }

    fn end(&self) -> Option<OffsetAndEpoch> {
        self.image.read().unwrap_or_else(PoisonError::into_inner).end
    }

    /// Takes note that there is nothing left to replay: of a quorum that is idle a checkpoint may be all.
    fn catch_up(&self) {
        let mut published = self.image.write().unwrap_or_else(PoisonError::into_inner);
        if !published.has_caught_up {
            published.has_caught_up = true;
            published.renew_authorizer(self.authorizer.as_ref());
        }
    }

    /// Begins anew with a checkpoint; what was published stays until the checkpoint is read.
    fn load(&mut self, id: OffsetAndEpoch, file: &dyn DiskFile) -> Result<(), ReplayingError> {
        let replay = snapshot_loader::load(file, Path::new(&file_names::checkpoint(id)))?;
        self.checkpoints.loaded();
        let mut published = self.image.write().unwrap_or_else(PoisonError::into_inner);
        published.replay = replay;
        published.end = Some(id);
        if let Some(touched) = &mut published.touched {
            touched.insert(Scope::All);
        }
        published.renew_authorizer(self.authorizer.as_ref());
        Ok(())
    }

    /// `is_told`: whether the quorum has told this run of the node how much is committed; its own log may lack the newest.
    fn replay(&mut self, bytes: &[u8], committed: Offset, is_told: bool) -> Result<(), ReplayingError> {
        let mut published = self.image.write().unwrap_or_else(PoisonError::into_inner);
        let taken = published.take_in(bytes, committed)?;
        self.last_timestamp = taken.last_timestamp.unwrap_or(self.last_timestamp);
        self.checkpoints.replayed(taken.bytes as u64);
        published.has_caught_up |= is_told && published.end.is_some_and(|end| end.offset >= committed);
        if taken.touches_acls {
            published.renew_authorizer(self.authorizer.as_ref());
        }
        Ok(())
    }

    async fn checkpoint_if_due(&mut self, status: &Status) -> Result<(), ReplayingError> {
        let due = {
            let published = self.image.read().unwrap_or_else(PoisonError::into_inner);
            // A checkpoint never ends within a transaction.
            let can_be = published.replay.open_transaction().is_none();
            let is_due = |end: &OffsetAndEpoch| {
                let is_behind = end.offset < status.high_watermark;
                self.checkpoints.is_due(is_behind, status.is_checkpoint_doubted)
            };
            let end = published.end.filter(|end| can_be && is_due(end));
            end.map(|end| (end, published.replay.image().clone()))
        };
        match due {
            Some((end, image)) => self.checkpoints.begin(end, image, self.last_timestamp).await,
            None => Ok(()),
        }
    }
}

/// Takes a record in, and notes what it touches; returns whether it may change what callers are allowed to do.
fn push(
    replay: &mut Replay,
    offset: Offset,
    bytes: &[u8],
    touched: Option<&mut BTreeSet<Scope>>,
) -> Result<bool, ReplayingError> {
    let record = decode(offset, bytes)?;
    if is_delta_boundary(&record, offset, replay) {
        return take(replay, offset, record).map(|()| false);
    }
    let touches_acls = matches!(
        record,
        MetadataRecord::AccessControlEntry(_)
            | MetadataRecord::RemoveAccessControlEntry(_)
            | MetadataRecord::EndTransaction(_)
    );
    if let Some(touched) = touched
        && !touched.contains(&Scope::All)
    {
        Scope::add_change(&record, replay.image(), touched);
    }
    take(replay, offset, record)?;
    Ok(touches_acls)
}

fn take(replay: &mut Replay, offset: Offset, record: MetadataRecord) -> Result<(), ReplayingError> {
    let replayed = replay.push(offset, record);
    replayed.map_err(|error| ReplayingError::Replay { offset, error })
}

fn decode(offset: Offset, bytes: &[u8]) -> Result<MetadataRecord, ReplayingError> {
    let decoded = MetadataRecord::decode(bytes);
    let (record, _) = decoded.map_err(|error| ReplayingError::Record { offset, error })?;
    Ok(record)
}
