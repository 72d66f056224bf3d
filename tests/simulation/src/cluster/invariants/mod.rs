//! Invariants that every committed metadata record must satisfy, one per file.

mod epochs;
mod fencing;
mod isr;
mod leaders;
mod producer_ids;
mod registrations;

use kraft_bridge_metadata::image::{BrokerRegistration, MetadataImage, Partition};
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_protocol::{NodeId, Offset, ProducerId};
pub(super) use leaders::Leaders;

use super::acked::Acked;
use super::brokers::Broker;
use super::{PartitionKey, broker_index, partition};
use crate::invariants::Violation;

/// A newly committed record and the state at that moment.
pub(super) struct CommitContext<'a> {
    pub(super) record: &'a MetadataRecord,
    /// The image after the record.
    pub(super) image: &'a MetadataImage,
    /// The partition that the record changes.
    pub(super) key: Option<PartitionKey>,
    /// That partition's state before the record.
    pub(super) old_partition: Option<Partition>,
    /// The affected broker's registration before the record.
    pub(super) old_broker: Option<BrokerRegistration>,
    /// The next producer id before the record.
    pub(super) producer_ids: Option<ProducerId>,
    pub(super) brokers: &'a [Broker],
    pub(super) acked: &'a Acked,
    pub(super) has_elr: bool,
}

impl<'a> CommitContext<'a> {
    /// Returns true if a broker has all acknowledged records or its registered incarnation has stopped.
    fn has_all_acked(&self, key: PartitionKey, id: NodeId) -> bool {
        let broker = &self.brokers[broker_index(id)];
        let known = self.image.brokers.get(&id);
        let is_stale = known.is_none_or(|known| !broker.has_epoch(known.broker_epoch));
        is_stale || self.acked.is_in(key, broker.records(key))
    }

    /// Returns the partition's state after the record.
    fn partition(&self) -> Option<(PartitionKey, &'a Partition)> {
        let key = self.key?;
        Some((key, partition(self.image, key)?))
    }
}

type Check = fn(&CommitContext<'_>, &mut Leaders) -> Result<(), String>;

const ALL: [(&str, Check); 6] = [
    ("partition epochs only increase", epochs::check),
    (
        "each leader epoch has one leader, which is in the ISR and has all acknowledged records",
        leaders::check,
    ),
    (
        "new ISR members are unfenced and have all acknowledged records",
        isr::check,
    ),
    ("a fenced broker is never a leader", fencing::check),
    (
        "broker epochs increase, and a broker replays its registration before it is unfenced",
        registrations::check,
    ),
    ("no producer id is allocated twice", producer_ids::check),
];

/// Checks a record against all invariants.
///
/// # Errors
///
/// Returns the first [`Violation`].
pub(super) fn check(
    committed: &CommitContext<'_>,
    leaders: &mut Leaders,
    offset: Offset,
) -> Result<(), Violation> {
    for (description, check) in ALL {
        check(committed, leaders).map_err(|problem| {
            let (record, old_partition) = (committed.record, &committed.old_partition);
            let problem = format!("offset {offset}: {problem}; {record:?} applied to {old_partition:?}");
            Violation::new(description, problem)
        })?;
    }
    Ok(())
}
