//! kraft-bridge: moves an Apache Kafka cluster off ZooKeeper and onto KRaft.
//!
//! This package knows how the crates fit together: the command line, the nodes' configuration files, progress
//! and reports. What is decided, is decided in `migration`, `metadata` and `raft`.

mod admin;
mod bench;
mod broker_dir;
pub mod cli;
mod clock;
mod data_check;
mod offline;
mod output;
mod report;
mod verify;
