//! Kafka protocol clients, which connect and authenticate like Apache Kafka's clients.
//!
//! ```text
//!  QuorumUri, ClientConfig ─▶ LiveQuorum ─┐  reads the metadata log, driven by raft's Observer
//!  QuorumUri, ClientConfig ─▶ describe ───┤  gets the quorum status from the leader
//!  QuorumUri, ClientConfig ─▶ migration ──┤  describes, finalizes or rolls back a migration
//!  ClientConfig ────────────▶ BrokerClient┤  reads partition and group offsets for the data check
//!  KafkaConfig::peers ──────▶ PeerPool ───┤  sends Raft requests to other controllers
//!  KafkaConfig::brokers ────▶ PeerPool ───┤  sends control requests to brokers in ZooKeeper mode
//!                                         └─▶ Connection: TCP, TLS, ApiVersions, SASL, then requests
//! ```
//!
//! All connections to Kafka are opened here. Only a running controller and the commands that finalize or roll
//! back a migration modify state: [`LiveQuorum`] only authenticates and fetches, and [`describe_quorum`] only
//! describes.

mod connection;
mod pool;
mod sasl;

pub use connection::{ClientConnection, ConnectionSettings, with_timeout};
pub use pool::{ConnectionLost, Lane, PeerPool};
