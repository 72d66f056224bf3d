//! Configuration files of nodes: the very files that stock Kafka is, or was, started with, Kafka's own keys.
//!
//! ```text
//! server.properties ─Properties─▶ keys and values ─┬─KafkaConfig──▶ KRaft: node, roles, directories, quorum, listeners
//!                                                  └─LegacyBroker─▶ ZooKeeper mode: the ensemble, what znodes cannot tell
//!                                 │                     what its controller's listeners take (TLS, logins, limits)
//! client.properties ─Properties─▶ keys and values ───ClientConfig─▶ how a live quorum is reached
//! ```
//!
//! Only what a migration depends on is checked; every other key is kept as it stands. The rules are Kafka's
//! (`KafkaConfig`, 3.9 and 4.3): what Kafka would refuse at its start is refused here, before anything is written.

pub mod authorizer;
mod client;
mod controller_listener;
mod error;
mod inter_broker;
mod jaas;
mod kafka;
pub mod keystore;
mod listeners;
mod log_dirs;
mod peers;
mod principal_mapping;
mod properties;
mod protection;
mod providers;
mod quorum;

pub use authorizer::{AuthorizerConfig, CLASS as AUTHORIZER_CLASS, super_users};
pub use client::{ClientConfig, ClientTls, Login, Mechanism};
pub use controller_listener::{ClientAuth, Limits, ListenerConfig, SaslConfig, ServerTls, TlsVersion};
pub use error::ConfigError;
pub use inter_broker::InterBrokerListener;
pub use jaas::{DigestCredentials, zookeeper_login};
pub use kafka::{KafkaConfig, log_dirs};
pub use listeners::protocol_of_listener_name;
pub(crate) use listeners::{Endpoint, Listeners};
pub use properties::{Properties, listener_prefix};
pub use protection::{ProtectedListener, Protection, legacy_listeners};
pub use quorum::HostPort;
pub(crate) use quorum::Quorum;
