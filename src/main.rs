//! kraft-bridge: moves an Apache Kafka cluster off ZooKeeper and onto KRaft.
//!
//! This package knows how the crates fit together: the command line, the nodes' configuration files, progress
//! and reports. What is decided, is decided in `migration`, `metadata` and `raft`.

use std::process::ExitCode;

mod broker_dir;
mod cli;
mod client;
mod clock;
mod complaints;
mod config;
mod data_check;
mod lock;
mod metrics;
mod migrate;
mod node;
mod page;
mod progress;
mod report;
mod server;
mod standing;
mod verify;
mod web;

/// Records are made by one thread and dropped by others, a hundred thousand a second and more: the system's allocator takes
/// a third of the time that a controller has. Tests have one that counts.
#[cfg(not(test))]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    cli::main()
}
