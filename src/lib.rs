//! kraft-bridge: migrates an Apache Kafka cluster from ZooKeeper to KRaft.
//!
//! This package contains the command line and the workflows that span several crates. The core logic is in
//! `migration`, `metadata` and `raft`.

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
