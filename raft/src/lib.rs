//! KRaft replication: the metadata log directory (snapshots, segments, identity files, formatting), a quorum
//! replica, and a read-only observer.
//!
//! Payloads are opaque bytes: this crate cannot name a metadata record type.

#[macro_use(mutant)]
extern crate kraft_bridge_protocol;

pub mod format;
pub mod log;
#[cfg(feature = "mutants")]
pub mod mutants;
pub mod node;
pub mod observer;
pub mod quorum;
pub mod random;
pub mod storage;
