//! Kafka protocol clients, which connect and authenticate like Apache Kafka's clients.
//!
//! ```text
//!  ClientConfig ─▶ ConnectionSettings ─▶ ClientConnection: TCP, [TLS], ApiVersions, [SASL], then requests
//! ```
//!
//! Commands use a [`ClientConnection`] directly. A controller uses a [`PeerPool`], which keeps one connection
//! per peer and [`Lane`], for Raft requests to other controllers and control requests to brokers.

mod connection;
mod handshake;
mod pool;
mod sasl;

pub use connection::{ClientConnection, ConnectionSettings, with_timeout};
pub use handshake::{Handshake, Reach};
pub use pool::{ConnectionLost, Lane, PeerPool};
