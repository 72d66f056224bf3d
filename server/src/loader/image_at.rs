//! What the log said at an earlier moment, replayed once more.
//!
//! ```text
//!  checkpoint before ─▶ batches ─▶ image then ─▶ batches ─▶ image now: is it the one that the node has?
//! ```

use std::path::Path;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::OffsetAndEpoch;
use kraft_bridge_raft::storage::file_names;

use super::{Published, ReplayingError, snapshot_loader};
use crate::raft::Committed;
use crate::raft::driver::Events;

/// The image where the log ended there; nothing if too little of the log is kept, if it never ended there, or if what is so `now`, and
/// where that ends, does not follow from it. Takes as long, and as much memory, as a node takes to start.
///
/// # Errors
///
/// [`ReplayingError`] when what is kept cannot be replayed.
pub(crate) async fn recall(
    events: &Events,
    then: OffsetAndEpoch,
    (now, end): (&MetadataImage, OffsetAndEpoch),
) -> Result<Option<MetadataImage>, ReplayingError> {
    let mut past = Published::default();
    if !go_on(&mut past, events, then).await? {
        return Ok(None);
    }
    let image = past.replay.image().clone();
    let follows = go_on(&mut past, events, end).await? && past.replay.image() == now;
    Ok(follows.then_some(image))
}

/// Replays up to there; returns whether the log once ended just there.
async fn go_on(past: &mut Published, events: &Events, until: OffsetAndEpoch) -> Result<bool, ReplayingError> {
    while past.end.is_none_or(|end| end.offset < until.offset) {
        let from = past.end;
        let piece = match from {
            Some(from) => events.read(Some(from.offset)).await,
            None => events.read_back(until.offset).await,
        };
        match piece.transpose()? {
            Some(Committed::Batches(bytes, _)) => {
                past.take_in(&bytes, until.offset)?;
            }
            Some(Committed::Checkpoint(id, file)) if from.is_none() => {
                past.replay = snapshot_loader::load(&*file, Path::new(&file_names::checkpoint(id)))?;
                past.end = Some(id);
            }
            // It was removed meanwhile, or the node has stopped.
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
    use crate::raft::driver::{Event, queue};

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

    /// What a log of these records, each in a batch of its own, said at an offset, to a node that has this image.
    async fn recalled(
        records: &[MetadataRecord],
        then: OffsetAndEpoch,
        now: &MetadataImage,
    ) -> Option<Vec<String>> {
        let (events, mut asked) = queue();
        let batches: Vec<Vec<u8>> = (0..).zip(records).map(|(at, record)| batch(at, record)).collect();
        let end = at(i64::try_from(batches.len()).unwrap());
        let log = async move {
            while let Some(event) = asked.recv().await {
                let (from, reply) = match event {
                    Event::Read(from, reply) => (from.unwrap(), reply),
                    Event::ReadBack(_, reply) => (Offset(0), reply),
                    _ => panic!("it only reads"),
                };
                let rest = batches[usize::try_from(from.0).unwrap()..].concat();
                drop(reply.send(Ok(Committed::Batches(rest, end.offset))));
            }
        };
        tokio::spawn(log);
        let image = recall(&events, then, (now, end)).await.unwrap()?;
        Some(image.topics.iter().map(|(name, _)| name.to_owned()).collect())
    }

    #[tokio::test]
    async fn what_the_log_has_held_and_deleted_is_recalled_if_it_says_so_itself() {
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
        let now = MetadataImage::default();
        let orders = Some(vec!["orders".to_owned()]);
        assert_eq!(recalled(&records, at(1), &now).await, orders);
        assert_eq!(recalled(&records, at(2), &now).await, Some(Vec::new()));
        assert_eq!(
            recalled(&records, at(3), &now).await,
            None,
            "it never was so long"
        );
        let of_another_epoch = OffsetAndEpoch {
            epoch: Epoch(2),
            ..at(1)
        };
        assert_eq!(recalled(&records, of_another_epoch, &now).await, None);
        assert_eq!(
            recalled(&records[..1], at(1), &now).await,
            None,
            "the node has lost the topic without a record"
        );
    }
}
