//! Metadata transactions (KIP-868).

use kraft_bridge_protocol::messages;

messages! {
    /// Begins a transaction. The records that follow are not visible until it ends.
    ///
    /// Source: `BeginTransactionRecord.json`, Kafka 4.3.
    BeginTransactionRecord (key 23, versions 0..=0) {
        /// Name of the transaction.
        name: Option<String>, since 0, tag 0;
    }

    /// Commits the open transaction.
    ///
    /// Source: `EndTransactionRecord.json`, Kafka 4.3.
    EndTransactionRecord (key 24, versions 0..=0) {}

    /// Aborts the open transaction and discards its records.
    ///
    /// Source: `AbortTransactionRecord.json`, Kafka 4.3.
    AbortTransactionRecord (key 25, versions 0..=0) {
        /// Reason for the abort.
        reason: Option<String>, since 0, tag 0;
    }
}
