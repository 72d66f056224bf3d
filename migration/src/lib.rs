//! All ZooKeeper-specific code: znode capture, the legacy model, and its translation to records.
//!
//! ```text
//! znodes ─capture─▶ ZnodeSink ─legacy::Decoder─▶ LegacyCluster ─translate─▶ records
//! ```

#[macro_use(mutant)]
extern crate kraft_bridge_protocol;

pub mod capture;
pub mod config;
pub mod diff;
pub mod finding;
pub mod legacy;
#[cfg(feature = "mutants")]
pub mod mutants;
pub mod online;
pub mod parity;
pub mod preflight;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod translate;
pub mod zk;
pub mod znode;
