//! The records acknowledged to producers, which must never be lost.

use std::collections::BTreeMap;

use kraft_bridge_protocol::{LeaderEpoch, Uuid};

use super::PartitionKey;

/// A partition record: the epoch of the leader that wrote it, and its value.
pub(super) type Entry = (LeaderEpoch, u64);

/// The acknowledged records of every partition.
#[derive(Debug, Default)]
pub(super) struct Acked {
    logs: BTreeMap<PartitionKey, Vec<Entry>>,
    /// The epoch of each partition's last unclean election. Acknowledgements from earlier epochs are ignored.
    unclean_epochs: BTreeMap<PartitionKey, LeaderEpoch>,
    /// Number of acknowledged records.
    pub(super) count: u64,
}

impl Acked {
    /// Records that a leader acknowledged this log prefix.
    ///
    /// # Errors
    ///
    /// Returns a message if it conflicts with earlier acknowledgements.
    pub(super) fn extend(
        &mut self,
        key: PartitionKey,
        epoch: LeaderEpoch,
        log: &[Entry],
    ) -> Result<(), String> {
        if self.unclean_epochs.get(&key).is_some_and(|since| epoch < *since) {
            return Ok(());
        }
        let known = self.logs.entry(key).or_default();
        let common = known.len().min(log.len());
        if known[..common] != log[..common] {
            return Err(format!(
                "two leaders of {key:?} have acknowledged different records"
            ));
        }
        if log.len() > known.len() {
            self.count += (log.len() - known.len()) as u64;
            *known = log.to_vec();
        }
        Ok(())
    }

    /// Returns true if a replica's log contains all acknowledged records.
    pub(super) fn is_in(&self, key: PartitionKey, log: &[Entry]) -> bool {
        self.logs.get(&key).is_none_or(|acked| log.starts_with(acked))
    }

    /// Handles an unclean election by discarding the records that the new leader does not have.
    pub(super) fn truncate_to_leader(&mut self, key: PartitionKey, epoch: LeaderEpoch, log: &[Entry]) {
        let acked = self.logs.entry(key).or_default();
        acked.truncate(common_prefix(acked, log));
        self.unclean_epochs.insert(key, epoch);
    }

    /// Removes a deleted topic.
    pub(super) fn remove_topic(&mut self, topic: Uuid) {
        self.logs.retain(|(topic_id, _), _| *topic_id != topic);
        self.unclean_epochs.retain(|(topic_id, _), _| *topic_id != topic);
    }
}

/// Returns the length of the common prefix of two logs.
pub(super) fn common_prefix(one: &[Entry], other: &[Entry]) -> usize {
    one.iter()
        .zip(other)
        .take_while(|(one, other)| one == other)
        .count()
}
