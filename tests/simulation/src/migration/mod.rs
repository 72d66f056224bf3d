//! A cluster in ZooKeeper mode that is migrated while it runs, by whole nodes: the very driver, controller, raft and log that serve.
//!
//! Beneath lies a quorum as in the other worlds, with all its faults and invariants. The ensemble is a model: a data tree,
//! connections that break at any request, and requests that come in long after. In between is everything that the program has
//! for a migration, but sockets and threads.

mod admins;
mod brokers;
mod client;
mod cluster;
mod ensemble;
mod errands;
mod going_back;
mod healed;
mod invariants;
mod life;
mod log;
pub mod points;
mod quorum;
mod site;
mod slot;
mod strangers;
mod weather;
mod world;

pub(crate) use life::run;
