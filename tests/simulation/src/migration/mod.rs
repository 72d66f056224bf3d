//! Simulates the online migration of a ZooKeeper-mode cluster, using the production driver, controller, Raft
//! and log.
//!
//! The quorum is the same as in the other simulations, with all its faults and invariants. The ensemble is a
//! model: a data tree, connections that can break at any request, and requests that arrive late. All
//! migration code runs except sockets and threads.

mod admins;
mod brokers;
mod client;
mod cluster;
mod control_requests;
mod convergence;
pub mod crash_points;
mod driver_host;
mod ensemble;
mod external_writers;
mod fault_schedule;
mod invariants;
mod log;
mod quorum;
mod rollback;
mod slot;
mod workload;
mod world;

pub(crate) use workload::run;
