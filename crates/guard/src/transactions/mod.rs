//! Checks that stopping and starting the brokers damages no transaction and no replica, and orders the starts.
//!
//! Kafka 4.3 and 4.4 skip the marker of a partition that has no leader, and complete the transaction (KAFKA-20734).
//!
//! | while | a transaction is exposed if |
//! |---|---|
//! | all brokers start | it was in progress at shutdown, and its coordinator starts before one of its partitions |
//! | all brokers stop | it is in progress, even with one broker |
//! | one broker restarts | it includes a partition whose only replica is on that broker |
//!
//! A transaction that begins while the brokers start is safe. It has no records in a partition until that has a leader.

mod check;
mod hanging;
pub(crate) mod judge;
mod markers;
mod read;
#[cfg(test)]
mod tests;
mod unreplicated;

pub use self::check::check;
pub(crate) use self::hanging::OpenTransactions;
pub(crate) use self::judge::RestartCheck;
pub use self::judge::unknown;
pub use self::markers::SKIPS_MARKERS_SINCE;
pub(crate) use self::markers::hanging_problem;
pub use self::read::has_transaction_api;
