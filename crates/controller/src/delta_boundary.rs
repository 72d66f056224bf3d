//! Delta boundaries: empty transactions that keep Apache Kafka from losing SCRAM credentials when it replays
//! the log.
//!
//! A JVM node applies all records that it reads at once as one `MetadataDelta`; after a start that is
//! everything since its last snapshot. `ScramDelta` applies a mechanism's changes in hash order. When a
//! removal finds or leaves the mechanism without users, it also discards the credentials that the same delta
//! sets after it. The node's own snapshots then omit them too.
//!
//! Kafka's loader applies the pending delta whenever a transaction begins. An empty transaction before each
//! run of removals, and before each run of upserts, therefore guarantees that no delta contains both. It is
//! part of the log, so it also protects a broker that restarts and replays its local copy, which a snapshot
//! served by the controller would not.
//!
//! ```text
//!  … │ Begin End │ removals … │ Begin End │ upserts … │ …
//! ```
//!
//! Source: KIP-868; the behaviour of brokers 3.9.2 and 4.3.1 (`tests/kafka/online/soak/single_broker`).

use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::records::{
    BeginTransactionRecord, EndTransactionRecord, MetadataRecord, ZkMigrationState,
};
use kraft_bridge_protocol::Offset;

/// Name of the transaction, as `kafka-dump-log` shows it.
const NAME: &str = "Delta boundary";

/// Kind of the last records of a decision that needed a boundary.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum DeltaKind {
    /// No such record yet. The log may end with records of any kind.
    #[default]
    Unknown,
    /// SCRAM credentials are set.
    ScramUpserts,
    /// SCRAM credentials are removed.
    ScramRemovals,
    /// The migration is finalized. JVM controllers may take over, and their removals must not share a delta
    /// with earlier upserts.
    Finalization,
    /// The decision is a transaction, which starts a delta itself and cannot contain another one.
    Transaction,
}

impl DeltaKind {
    /// Advances past `record`, and returns whether a boundary must precede it.
    pub(crate) fn advance(&mut self, record: &MetadataRecord) -> bool {
        let next = match record {
            _ if *self == DeltaKind::Transaction => return false,
            MetadataRecord::BeginTransaction(_) => DeltaKind::Transaction,
            MetadataRecord::UserScramCredential(_) => DeltaKind::ScramUpserts,
            MetadataRecord::RemoveUserScramCredential(_) => DeltaKind::ScramRemovals,
            MetadataRecord::ZkMigrationState(state)
                if state.zk_migration_state == ZkMigrationState::PostMigration =>
            {
                DeltaKind::Finalization
            }
            _ => return false,
        };
        std::mem::replace(self, next) != next && next != DeltaKind::Transaction
    }
}

/// Returns the records of a boundary. They must start a batch: Kafka may write a snapshot at the offset
/// before them, and a snapshot has to end where a batch ends.
pub(crate) fn records() -> [MetadataRecord; 2] {
    let begin = BeginTransactionRecord {
        name: Some(NAME.to_owned()),
        ..Default::default()
    };
    [begin.into(), EndTransactionRecord::default().into()]
}

/// Returns whether `record`, which `replay` is about to apply at `offset`, belongs to a delta boundary and so
/// changes nothing.
pub fn is_delta_boundary(record: &MetadataRecord, offset: Offset, replay: &Replay) -> bool {
    match record {
        MetadataRecord::BeginTransaction(begin) => begin.name.as_deref() == Some(NAME),
        MetadataRecord::EndTransaction(_) => replay
            .open_transaction()
            .is_some_and(|open| open.name == NAME && open.begin_offset.0 + 1 == offset.0),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::records::NoOpRecord;

    use super::*;

    fn classify(records: impl IntoIterator<Item = MetadataRecord>) -> Vec<bool> {
        let mut replay = Replay::default();
        let classified = (0..).map(Offset).zip(records).map(|(offset, record)| {
            let is_boundary = is_delta_boundary(&record, offset, &replay);
            replay.push(offset, record).unwrap();
            is_boundary
        });
        classified.collect()
    }

    #[test]
    fn transaction_with_records_is_not_a_boundary() {
        let [begin, end] = records();
        assert_eq!(classify(records()), [true, true]);
        assert_eq!(
            classify([begin, NoOpRecord::default().into(), end]),
            [true, false, false]
        );
    }

    #[test]
    fn boundary_is_never_nested_in_a_transaction() {
        let upsert = kraft_bridge_metadata::records::UserScramCredentialRecord::default().into();
        assert!(DeltaKind::default().advance(&upsert));
        let mut kind = DeltaKind::default();
        assert!(!kind.advance(&BeginTransactionRecord::default().into()));
        assert!(!kind.advance(&upsert));
    }
}
