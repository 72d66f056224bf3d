//! Test support shared by several crates: generated and handwritten clusters, ZooKeeper/KRaft pairs, and
//! simulated ZooKeeper-mode brokers.
//!
//! Compiled for this crate's tests, and for other crates with the `testing` feature.

mod any_cluster;
pub mod control_requests;
mod equality;
mod legacy_broker;
mod pair;
pub(crate) mod poll_once;
mod synthetic;
mod znodes;

pub use any_cluster::any_legacy_cluster;
pub use equality::differences;
pub use legacy_broker::LegacyBroker;
pub use pair::{ClusterPair, KraftOrigin, NOW};
pub use poll_once::poll_once;
pub use synthetic::{write_synthetic, write_synthetic_with_brokers};
pub use znodes::Znodes;

pub use crate::online::rollback_preview::{MultiError, ZooKeeper};
