//! A client of a live quorum: it logs in as Kafka's own clients do, and asks.
//!
//! ```text
//!  QuorumUri, ClientConfig ─▶ LiveQuorum ─┐  a reader: raft's Observer says whom to ask what
//!  QuorumUri, ClientConfig ─▶ describe ───┤  a visitor: asks the leader how the quorum fares
//!  QuorumUri, ClientConfig ─▶ migration ──┤  an operator: how a migration stands, and its end
//!  ClientConfig ────────────▶ BrokerClient┤  the data check: offsets of partitions and groups
//!  KafkaConfig::peers ──────▶ Peers ──────┤  a node: its quorum's machine says so
//!  KafkaConfig::brokers ────▶ Peers ──────┤  a controller that leads brokers in ZooKeeper mode
//!                                         └─▶ Connection: TCP, TLS, ApiVersions, SASL, then request after request
//! ```
//!
//! Only here does the program open a connection to Kafka. Nothing is written but by a node that serves, or by an operator
//! who ends a migration: of all requests,
//! a [`LiveQuorum`] knows those that log in and those that fetch, and [`describe_quorum`] those that ask.

mod brokers;
mod config_values;
mod connection;
mod describe;
mod error;
#[cfg(test)]
mod jvm_tests;
mod live;
mod login;
mod migration;
mod peers;
pub(crate) mod renewal;
mod status;
mod stream;
pub(crate) mod tls;
pub(crate) mod trust;
mod uri;

pub(crate) use brokers::BrokerClient;
pub(crate) use config_values::{ConfigValues, config_values};
pub(crate) use describe::describe_quorum;
pub(crate) use error::{ConnectionError, QuorumError, told_by_tls};
pub(crate) use live::{LiveQuorum, Reading};
pub(crate) use migration::{MigrationError, ask_leader, ask_migration};
pub(crate) use peers::{ConnectionLost, Lane, Peers};
pub(crate) use status::{QuorumStatus, Replica, ReplicaEndpoint, Role};
pub(crate) use stream::{BoxedStream, clear};
pub(crate) use uri::{QuorumUri, SCHEME};
