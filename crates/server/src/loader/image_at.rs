//! Rebuilds the image at an earlier offset by replaying the log again.
//!
//! ```text
//!  earlier snapshot ─▶ batches ─▶ target image ─▶ batches ─▶ must equal the current image
//! ```

use std::path::Path;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::OffsetAndEpoch;
use kraft_bridge_raft::storage::file_names;

use super::{LoadedImage, LoaderError, snapshot_loader};
use crate::raft::CommittedChunk;
use crate::raft::driver::RaftHandle;

/// Returns the image at `target`. Returns `None` if too little of the log is retained, no batch ends at
/// `target`, or replaying on to `end` does not yield `current`. Costs as much time and memory as a node
/// startup.
///
/// # Errors
///
/// [`LoaderError`] if the retained log cannot be replayed.
pub(crate) async fn image_at(
    raft: &RaftHandle,
    target: OffsetAndEpoch,
    (current, end): (&MetadataImage, OffsetAndEpoch),
) -> Result<Option<MetadataImage>, LoaderError> {
    let mut past = LoadedImage::default();
    if !replay_until(&mut past, raft, target).await? {
        return Ok(None);
    }
    let image = past.replay.image().clone();
    let is_consistent = replay_until(&mut past, raft, end).await? && past.replay.image() == current;
    Ok(is_consistent.then_some(image))
}

/// Replays up to `until`. Returns whether a batch or snapshot ends exactly there.
async fn replay_until(
    past: &mut LoadedImage,
    raft: &RaftHandle,
    until: OffsetAndEpoch,
) -> Result<bool, LoaderError> {
    while past.end.is_none_or(|end| end.offset < until.offset) {
        let from = past.end;
        let chunk = match from {
            Some(from) => raft.read(Some(from.offset)).await,
            None => raft.replay_start(until.offset).await,
        };
        match chunk.transpose()? {
            Some(CommittedChunk::Batches(bytes, _)) => {
                past.replay_batches(&bytes, until.offset)?;
            }
            Some(CommittedChunk::Snapshot(id, file)) if from.is_none() => {
                past.replay = snapshot_loader::load(&*file, Path::new(&file_names::snapshot(id)))?;
                past.end = Some(id);
            }
            // The records were deleted in the meantime, or the node has stopped.
            _ => return Ok(false),
        }
        if past.end == from {
            return Ok(false);
        }
    }
    Ok(past.end == Some(until))
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::records::{MetadataRecord, RemoveTopicRecord, TopicRecord};
    use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
    use kraft_bridge_protocol::{Epoch, Offset, Timestamp, Uuid};

    use super::*;
    use crate::raft::driver::{RaftEvent, queue};

    const ORDERS: Uuid = Uuid([7; 16]);

    fn at(offset: i64) -> OffsetAndEpoch {
        OffsetAndEpoch {
            epoch: Epoch(3),
            offset: Offset(offset),
        }
    }

    fn batch(offset: i64, record: &MetadataRecord) -> Vec<u8> {
        let mut bytes = Vec::new();
        record.encode(0, &mut bytes).unwrap();
        let mut batch: BatchBuilder = [bytes].into_iter().collect();
        batch.finish(BatchHeader {
            base_offset: Offset(offset),
            epoch: Epoch(3),
            timestamp: Timestamp(0),
            control: false,
        })
    }

    /// Returns the topic names at `target` in a log with one batch per record, given the current image.
    async fn topics_at(
        records: &[MetadataRecord],
        target: OffsetAndEpoch,
        current: &MetadataImage,
    ) -> Option<Vec<String>> {
        let (raft, mut raft_events) = queue();
        let batches: Vec<Vec<u8>> = (0..).zip(records).map(|(at, record)| batch(at, record)).collect();
        let end = at(i64::try_from(batches.len()).unwrap());
        let log = async move {
            while let Some(event) = raft_events.recv().await {
                let (from, reply) = match event {
                    RaftEvent::Read(from, reply) => (from.unwrap(), reply),
                    RaftEvent::ReplayStart(_, reply) => (Offset(0), reply),
                    _ => panic!("unexpected event"),
                };
                let rest = batches[usize::try_from(from.0).unwrap()..].concat();
                drop(reply.send(Ok(CommittedChunk::Batches(rest, end.offset))));
            }
        };
        tokio::spawn(log);
        let image = image_at(&raft, target, (current, end)).await.unwrap()?;
        Some(image.topics.iter().map(|(name, _)| name.to_owned()).collect())
    }

    #[tokio::test]
    async fn earlier_image_is_rebuilt_only_from_a_matching_log() {
        let create = TopicRecord {
            name: "orders".to_owned(),
            topic_id: ORDERS,
            ..Default::default()
        };
        let delete = RemoveTopicRecord {
            topic_id: ORDERS,
            ..Default::default()
        };
        let records = [create.into(), delete.into()];
        let current = MetadataImage::default();
        let orders = Some(vec!["orders".to_owned()]);
        assert_eq!(topics_at(&records, at(1), &current).await, orders);
        assert_eq!(topics_at(&records, at(2), &current).await, Some(Vec::new()));
        assert_eq!(
            topics_at(&records, at(3), &current).await,
            None,
            "beyond the log end"
        );
        let other_epoch = OffsetAndEpoch {
            epoch: Epoch(2),
            ..at(1)
        };
        assert_eq!(topics_at(&records, other_epoch, &current).await, None);
        assert_eq!(
            topics_at(&records[..1], at(1), &current).await,
            None,
            "the current image does not match the log"
        );
    }
}
