//! Tests for the log. The contract, replication and snapshot tests run against both the real and the
//! in-memory disk.

mod contract;
mod corruption;
mod crash;
mod durable_end;
mod history;
mod replication;
mod snapshots;
mod support;
