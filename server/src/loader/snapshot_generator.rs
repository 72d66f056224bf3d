//! Checkpoints of the image: when one is due, and the thread that writes it while the log goes on.

use std::io;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_network::clock;
use kraft_bridge_protocol::{OffsetAndEpoch, Timestamp};
use kraft_bridge_raft::log::{CheckpointFile, LogError};
use kraft_bridge_raft::storage::snapshot_writer::{CheckpointHeader, CheckpointWriter};
use tokio::sync::oneshot;

use super::ReplayingError;
use crate::raft::NewCheckpoint;
use crate::raft::driver::{Event, Events};

/// A node that is behind catches up first, until it has replayed enough for so many checkpoints.
const PATIENCE: u64 = 4;
/// Between checkpoints that take the place of what may be damaged, at least.
const DOUBTED_PAUSE: Duration = Duration::from_secs(10);
/// The priority of what can wait, as `nice` has it.
const NICENESS: i32 = 15;

const NOT_WRITTEN: &str = "cannot write a checkpoint: the log grows until one is written";

/// When a node writes a checkpoint of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CheckpointSettings {
    /// `metadata.log.max.record.bytes.between.snapshots`
    pub(crate) bytes: u64,
    /// `metadata.log.max.snapshot.interval.ms`; never if `None`.
    pub(crate) interval: Option<Duration>,
}

/// The checkpoints of a node, written one after the other.
pub(super) struct Checkpoints {
    settings: CheckpointSettings,
    events: Events,
    /// Replayed since the last one.
    bytes: u64,
    begun: Timestamp,
    /// Writes the next one.
    writing: Option<JoinHandle<()>>,
}

impl Checkpoints {
    pub(super) fn new(settings: CheckpointSettings, events: Events) -> Checkpoints {
        Checkpoints {
            settings,
            events,
            bytes: 0,
            begun: clock::wall(),
            writing: None,
        }
    }

    /// Takes note of what was replayed since the last call.
    pub(super) fn replayed(&mut self, bytes: u64) {
        self.bytes += bytes;
    }

    /// Takes note that a checkpoint stands for all that was replayed.
    pub(super) fn loaded(&mut self) {
        self.bytes = 0;
    }

    /// Whether it is time for another one. If the last one may be damaged it need not be old.
    pub(super) fn is_due(&self, is_behind: bool, is_doubted: bool) -> bool {
        let age = Duration::from_millis(u64::try_from(clock::wall().0 - self.begun.0).unwrap_or(0));
        let is_old = self.settings.interval.is_some_and(|interval| age >= interval);
        let bytes = self
            .settings
            .bytes
            .saturating_mul(if is_behind { PATIENCE } else { 1 });
        let is_needed = is_doubted && age >= DOUBTED_PAUSE;
        self.writing.is_none() && (self.bytes >= bytes || is_old && self.bytes > 0 || is_needed)
    }

    /// Begins one of an image whose records end there, the last of them written at `last`.
    ///
    /// If it cannot be written, because the disk has room for the log but not for it, say, the node goes on, and the
    /// next one is begun when it is due.
    pub(super) async fn begin(
        &mut self,
        id: OffsetAndEpoch,
        image: MetadataImage,
        last: Timestamp,
    ) -> Result<(), ReplayingError> {
        self.bytes = 0;
        self.begun = clock::wall();
        let (reply, answer) = oneshot::channel();
        drop(self.events.0.send(Event::BeginCheckpoint(id, reply)).await);
        let begun = match answer.await {
            Ok(Err(error @ LogError::File(_))) => {
                tracing::error!(%error, "{NOT_WRITTEN}");
                None
            }
            // There may be one already, and a node that has stopped needs none.
            answered => answered.ok().transpose()?.flatten(),
        };
        let Some(NewCheckpoint { mut file, voters }) = begun else {
            return Ok(());
        };
        let header = CheckpointHeader {
            epoch: id.epoch,
            timestamp: self.begun,
            last_contained_log_timestamp: last,
            voters,
        };
        let events = self.events.clone();
        let writing = move || {
            give_way();
            let event = match write(&image, &mut file, header) {
                Ok(()) => {
                    tracing::info!(offset = %id.offset, epoch = %id.epoch, "wrote a checkpoint");
                    Event::CheckpointWritten(file)
                }
                Err(error) => {
                    tracing::error!(%error, "{NOT_WRITTEN}");
                    Event::CheckpointFailed(file)
                }
            };
            drop(events.0.blocking_send(event));
        };
        let thread = thread::Builder::new().name("checkpoint".to_owned());
        self.writing = Some(thread.spawn(writing)?);
        Ok(())
    }

    /// Takes note of the end of the one that was being written.
    pub(super) fn check(&mut self) {
        if let Some(writing) = self.writing.take_if(|writing| writing.is_finished()) {
            writing.join().expect("it does not panic");
        }
    }
}

/// Lets all other threads go first: nobody waits for a checkpoint.
fn give_way() {
    // Elsewhere the whole process would.
    if cfg!(target_os = "linux")
        && let Err(error) = rustix::process::setpriority_process(None, NICENESS)
    {
        tracing::debug!(%error, "a checkpoint is written at the priority of all else");
    }
}

fn write(image: &MetadataImage, file: &mut CheckpointFile, header: CheckpointHeader) -> io::Result<()> {
    let mut writer = CheckpointWriter::new(file, header)?;
    // Not a loop, which would ask each time again what kind of record is next.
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
    use kraft_bridge_raft::log::{Disk as _, Fault, Log, LogConfig, MemoryDisk};

    use super::*;
    use crate::raft::driver::queue;

    #[test]
    fn one_that_may_be_damaged_is_replaced_before_the_next_is_due_but_not_over_and_over() {
        let seldom = CheckpointSettings {
            bytes: u64::MAX,
            interval: None,
        };
        let mut checkpoints = Checkpoints::new(seldom, queue().0);
        assert!(!checkpoints.is_due(false, true));
        checkpoints.begun.0 -= 10_000;
        assert!(checkpoints.is_due(false, true) && !checkpoints.is_due(false, false));
    }

    #[tokio::test]
    async fn a_checkpoint_that_the_disk_has_no_room_for_is_given_up_and_another_one_begun_later() {
        let disk = MemoryDisk::default();
        let mut log = Log::open(Arc::new(disk.clone()), LogConfig::default()).unwrap();
        let id = OffsetAndEpoch {
            epoch: Epoch(1),
            offset: Offset(5),
        };
        let file = log.receive_checkpoint(id).unwrap();
        disk.fail_at(disk.steps(), Fault::Full);
        let (events, mut asked) = queue();
        let always = CheckpointSettings {
            bytes: 0,
            interval: None,
        };
        let mut checkpoints = Checkpoints::new(always, events);

        let begin = checkpoints.begin(id, MetadataImage::default(), Timestamp(0));
        let refuse = async {
            let Some(Event::BeginCheckpoint(_, reply)) = asked.recv().await else {
                panic!("no checkpoint is begun");
            };
            let no_room = disk.create("a checkpoint").unwrap_err();
            reply.send(Err(no_room.into())).unwrap();
        };
        let (begun, ()) = tokio::join!(begin, refuse);
        begun.unwrap();
        assert!(checkpoints.is_due(false, false));

        let node = async {
            let Some(Event::BeginCheckpoint(_, reply)) = asked.recv().await else {
                panic!("no checkpoint is begun");
            };
            let voters = None;
            reply.send(Ok(Some(NewCheckpoint { file, voters }))).unwrap();
            asked.recv().await
        };
        let begin = checkpoints.begin(id, MetadataImage::default(), Timestamp(0));
        let (begun, ended) = tokio::join!(begin, node);

        begun.unwrap();
        let Some(Event::CheckpointFailed(file)) = ended else {
            panic!("the node is not told");
        };
        log.discard_checkpoint(&file).unwrap();
        let files = disk.list().unwrap();
        assert!(!files.iter().any(|name| name.ends_with(".part")), "{files:?}");
        while !checkpoints.is_due(false, false) {
            checkpoints.check();
            tokio::task::yield_now().await;
        }
    }
}
