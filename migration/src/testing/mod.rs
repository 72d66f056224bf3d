//! What tests of several crates share: clusters as znodes, generated or written down, both sides of a migration, and
//! brokers in ZooKeeper mode.
//!
//! Compiled for this crate's own tests, and with the feature `testing` for others'.

mod any_cluster;
pub(crate) mod at_once;
mod equality;
mod legacy_broker;
mod pair;
mod znodes;

pub use any_cluster::any_legacy_cluster;
pub use at_once::at_once;
pub use equality::differences;
pub use legacy_broker::LegacyBroker;
pub use pair::{NOW, Pair, Side};
pub use znodes::Znodes;

pub use crate::online::rehearsal::{Refusal, ZooKeeper};
