//! Parses Apache Kafka's configuration files, with Kafka's own keys.
//!
//! ```text
//! controller.properties ─▶ Properties ─▶ KafkaConfig    node, roles, directories, quorum, and listeners
//!                                                       with their TLS, SASL and limits
//! client.properties ─────▶ Properties ─▶ ClientConfig   how to connect to a broker or controller
//! ```
//!
//! [`Properties`] also reads a container's [`environment`] file, and resolves config providers. [`keystore`]
//! loads key stores and trust stores, and [`tls`] verifies peers with them. The `zookeeper.*` keys are parsed
//! in the `migration` crate.
//!
//! Only the keys that kraft-bridge depends on are validated; all others are kept unchanged. The rules follow
//! Kafka's `KafkaConfig` (3.9 and 4.3), so a file that Kafka would reject at startup is rejected before
//! anything is written.
//!
//! # Example
//!
//! ```
//! use std::path::Path;
//!
//! use kraft_bridge_config::{KafkaConfig, Properties};
//! use kraft_bridge_protocol::NodeId;
//!
//! let file = "
//!     process.roles=controller
//!     node.id=3000
//!     controller.listener.names=CONTROLLER
//!     listeners=CONTROLLER://c1:9093
//!     controller.quorum.voters=3000@c1:9093
//! ";
//! let properties = Properties::decode(Path::new("controller.properties"), file.as_bytes())?;
//! let config = KafkaConfig::decode(properties)?;
//! assert_eq!(config.quorum.voters[&NodeId(3000)].to_string(), "c1:9093");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod authorizer;
mod client;
mod controller_listener;
pub mod environment;
mod error;
mod inter_broker;
mod jaas;
mod kafka;
pub mod kerberos;
pub mod keys;
pub mod keystore;
pub mod legacy;
mod listeners;
mod log_dirs;
pub mod oauth;
mod operator_files;
mod peers;
mod principal_mapping;
mod properties;
mod protection;
pub mod providers;
mod quorum;
mod sasl;
mod ssl;
pub mod tls;
mod url;
mod view;
mod zookeeper;

pub use authorizer::{AuthorizerConfig, super_users};
pub use client::{
    ClientConfig, PasswordCredentials, SaslCredentials, UNSUPPORTED_CLIENT_KEYS, UnknownPrincipalError,
};
pub use controller_listener::{
    ClientAuth, ListenerConfig, ListenerLimits, SaslConfig, ServerTls, UNSUPPORTED_LISTENER_KEYS,
};
pub use error::ConfigError;
pub use inter_broker::{InterBrokerListener, inter_broker_name, legacy_control_listener};
pub use jaas::{DigestCredentials, JaasError, LoginModuleError, login_module_class, login_module_option};
pub use kafka::{KafkaConfig, log_dirs};
pub use keys::listener_prefix;
pub(crate) use listeners::Listeners;
pub use listeners::{protocol_for_listener_name, protocol_name, uses_tls_and_sasl};
pub use properties::Properties;
pub use protection::{ProtectedListener, Protection, legacy_listeners};
pub(crate) use quorum::QuorumSettings;
pub use sasl::SaslMechanism;
pub use ssl::ClientTls;
pub use url::redacted_url;
pub use view::{FileRef, NodeCopies, OperatorFiles, View, below};
pub use zookeeper::{ZookeeperCredentials, has_zookeeper_credentials, zookeeper_credentials};
