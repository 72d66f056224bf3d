//! Specification tests for the active controller's state machine.

#![expect(clippy::unwrap_used, reason = "tests fail by panicking")]

mod acls;
mod activation;
mod apis;
mod broker_modes;
mod brokers;
mod configs;
mod controllers;
mod describe_configs;
mod elections;
mod features;
mod fixture;
mod invariants;
mod kafka_compat;
mod limits;
mod migration;
mod partitions;
mod quotas;
mod readiness;
mod replaced_disks;
mod rollback;
mod scram;
mod tokens;
mod topics;
