//! The committed metadata records. Each one is checked against the invariants as it is committed.

use kraft_bridge_metadata::image::{BrokerRegistration, MetadataImage, Partition, Replay};
use kraft_bridge_metadata::records::{LeaderRecovery, MetadataRecord};
use kraft_bridge_protocol::{NodeId, Offset};

use super::acked::Acked;
use super::brokers::Broker;
use super::invariants::{CommitContext, Leaders, check};
use super::{Cluster, PartitionKey, partition};
use crate::batches::{StoredBatch, StoredRecord};
use crate::invariants::Violation;
use crate::replica::metadata_of;

/// All committed metadata records.
#[derive(Debug, Default)]
pub(super) struct MetadataLog {
    pub(super) records: Vec<(Offset, MetadataRecord)>,
    pub(super) replay: Replay,
    /// End offset of the last batch.
    pub(super) end: Offset,
    leaders: Leaders,
}

impl MetadataLog {
    /// Returns the current image.
    pub(super) fn image(&self) -> &MetadataImage {
        self.replay.image()
    }
}

impl Cluster {
    /// Applies a committed batch, unless it was already applied.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub(crate) fn commit(&mut self, batch: &StoredBatch) -> Result<(), Violation> {
        if batch.end <= self.log.end {
            return Ok(());
        }
        for (stored, offset) in batch.records.iter().zip(batch.base.0..) {
            if let StoredRecord::Data(payload) = stored
                && let Some(bytes) = metadata_of(payload)
            {
                let decoded = MetadataRecord::decode(bytes);
                let (record, _) =
                    decoded.map_err(|error| replay_violation(format!("offset {offset}: {error}")))?;
                self.apply_record(Offset(offset), record)?;
            }
        }
        self.log.end = batch.end;
        Ok(())
    }

    fn apply_record(&mut self, offset: Offset, record: MetadataRecord) -> Result<(), Violation> {
        let key = key_of(&record);
        let image = self.log.replay.image();
        let old_partition: Option<Partition> = key.and_then(|key| partition(image, key)).cloned();
        let old_broker: Option<BrokerRegistration> =
            broker_of(&record).and_then(|id| image.brokers.get(&id)).cloned();
        let producer_ids = image.producer_ids.as_ref().map(|ids| ids.next_producer_id);
        let pushed = self.log.replay.push(offset, record.clone());
        pushed.map_err(|error| replay_violation(format!("offset {offset}: {error}")))?;
        let image = self.log.replay.image();
        if let Some(key) = key {
            apply_unclean_election(
                &mut self.acked,
                key,
                old_partition.as_ref(),
                partition(image, key),
                &self.brokers,
            );
        }
        let committed = CommitContext {
            record: &record,
            image,
            key,
            old_partition,
            old_broker,
            producer_ids,
            brokers: &self.brokers,
            acked: &self.acked,
            has_elr: self.plan.has_elr,
        };
        check(&committed, &mut self.log.leaders, offset)?;
        if let MetadataRecord::RemoveTopic(record) = &record {
            self.acked.remove_topic(record.topic_id);
        }
        self.log.records.push((offset, record));
        Ok(())
    }
}

/// Discards acknowledged records when a leader from outside the ISR is elected in the recovering state.
fn apply_unclean_election(
    acked: &mut Acked,
    key: PartitionKey,
    old_partition: Option<&Partition>,
    new_partition: Option<&Partition>,
    brokers: &[Broker],
) {
    let (Some(old_partition), Some(new_partition)) = (old_partition, new_partition) else {
        return;
    };
    let Some(leader) = new_partition
        .leader
        .filter(|leader| !old_partition.isr.contains(leader))
    else {
        return;
    };
    if new_partition.recovery == LeaderRecovery::Recovering
        && new_partition.leader_epoch > old_partition.leader_epoch
    {
        acked.truncate_to_leader(
            key,
            new_partition.leader_epoch,
            brokers[super::broker_index(leader)].records(key),
        );
    }
}

fn key_of(record: &MetadataRecord) -> Option<PartitionKey> {
    match record {
        MetadataRecord::Partition(record) => Some((record.topic_id, record.partition_id)),
        MetadataRecord::PartitionChange(record) => Some((record.topic_id, record.partition_id)),
        _ => None,
    }
}

fn broker_of(record: &MetadataRecord) -> Option<NodeId> {
    match record {
        MetadataRecord::RegisterBroker(record) => Some(record.broker_id),
        MetadataRecord::BrokerRegistrationChange(record) => Some(record.broker_id),
        _ => None,
    }
}

fn replay_violation(problem: String) -> Violation {
    Violation::new("every record replays cleanly", problem)
}
