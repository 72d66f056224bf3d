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

mod connection;
mod pool;
mod sasl;

pub use connection::{Connection, Settings, within};
pub use pool::{ConnectionLost, Lane, Peers};
