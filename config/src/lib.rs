//! Parses Apache Kafka's configuration files, with Kafka's own keys.
//!
//! ```text
//! server.properties ─Properties─▶ keys and values ─┬─KafkaConfig──▶ KRaft: node, roles, directories, quorum, listeners
//!                                                  │                and their TLS, SASL and limits
//!                                                  └─LegacyBroker─▶ ZooKeeper mode: the ensemble, static settings
//! client.properties ─Properties─▶ keys and values ───ClientConfig─▶ how to connect to a live quorum
//! ```
//!
//! Only the keys that a migration depends on are validated; all others are kept unchanged. The rules follow
//! Kafka's `KafkaConfig` (3.9 and 4.3), so a file that Kafka would reject at startup is rejected before
//! anything is written.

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
mod sasl;

pub use authorizer::{AuthorizerConfig, CLASS as AUTHORIZER_CLASS, super_users};
pub use client::{ClientConfig, ClientTls, SaslCredentials, UNSUPPORTED_CLIENT_KEYS};
pub use controller_listener::{
    ClientAuth, ListenerConfig, ListenerLimits, SaslConfig, ServerTls, TlsVersion, UNSUPPORTED_LISTENER_KEYS,
};
pub use error::ConfigError;
pub use inter_broker::InterBrokerListener;
pub use jaas::{DigestCredentials, zookeeper_credentials};
pub use kafka::{KafkaConfig, log_dirs};
pub use listeners::protocol_for_listener_name;
pub(crate) use listeners::{ControllerEndpoint, Listeners};
pub use properties::{Properties, listener_prefix};
pub use protection::{ProtectedListener, Protection, legacy_listeners};
pub(crate) use quorum::QuorumSettings;
pub use sasl::SaslMechanism;
