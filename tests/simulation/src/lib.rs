//! Deterministic simulation of whole quorums: the production node on virtual clocks, networks and disks.
//!
//! ```text
//!  seed ─▶ Scenario ─▶ World ─▶ Outcome: digest, statistics, violation
//!                        │
//!     faults, workload ──┴── invariants, ledger
//! ```
//!
//! The quorum replicates either a key-value store or cluster metadata. With metadata, the production
//! controller ([`controller`]) serves modeled brokers and clients ([`cluster`]) or runs an online migration
//! from ZooKeeper ([`migration`]).
//!
//! A seed determines the entire history. Faults are injected for a while, and the invariants are checked
//! after every event. Then all faults are healed and the quorum must converge. Nodes interact with the
//! simulation only through their inputs and outputs: requests and responses travel as encoded frames, and
//! disks lose unsynced writes.

pub mod batches;
pub mod clock;
pub mod cluster;
pub mod command;
pub mod controller;
mod delivery;
mod describe;
pub mod digest;
pub mod faults;
pub mod history;
pub mod host;
pub mod invariants;
pub mod ledger;
mod lifecycle;
pub mod migration;
#[cfg(feature = "mutants")]
pub mod mutants;
pub mod network;
mod operators;
pub mod random;
pub mod regression;
pub mod release;
pub mod replica;
pub mod run;
pub mod scenario;
pub mod snapshots;
pub mod workload;
pub mod world;
