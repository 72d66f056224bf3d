//! The admin client: describes a live quorum, reads its log, and sends migration and broker requests.

mod brokers;
mod config_values;
mod describe_quorum;
mod error;
#[cfg(test)]
mod jvm_tests;
mod log_reader;
mod migration;
mod quorum_status;
mod uri;

pub(crate) use brokers::BrokerClient;
pub(crate) use config_values::{ConfigValues, config_values};
pub(crate) use describe_quorum::describe_quorum;
pub(crate) use error::QuorumError;
pub(crate) use log_reader::{LiveQuorum, Reading};
pub(crate) use migration::{MigrationError, ask_leader, ask_migration};
pub(crate) use quorum_status::{QuorumStatus, Replica, ReplicaEndpoint, Role};
pub(crate) use uri::{QuorumUri, SCHEME};
