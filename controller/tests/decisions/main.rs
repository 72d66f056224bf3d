//! What the active controller decides, as a specification.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod acls;
mod agreements;
mod bed;
mod brokers;
mod changeover;
mod configs;
mod describe_configs;
mod elections;
mod features;
mod going_back;
mod histories;
mod limits;
mod migration;
mod partitions;
mod quotas;
mod readiness;
mod replaced_disks;
mod scram;
mod takeover;
mod tokens;
mod topics;
