//! Kafka's transport: framing, [`tls`] and SASL, for the [`client`] and for the controller's [`listener`].
//!
//! This crate does not know what a request does. The listener passes requests to a
//! [`RequestHandler`](listener::RequestHandler).
//!
//! # Example
//!
//! Request the cluster id from a controller, with the TLS and SASL settings of a Kafka client configuration:
//!
//! ```no_run
//! use std::path::Path;
//!
//! use kraft_bridge_config::{ClientConfig, View};
//! use kraft_bridge_network::client::{ClientConnection, ConnectionSettings};
//! use kraft_bridge_protocol::rpc::{DescribeClusterRequest, ENDPOINT_TYPE_CONTROLLER};
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let config = ClientConfig::load(Path::new("client.properties"), &View::LOCAL)?;
//! let settings = ConnectionSettings::new(&config)?;
//! let mut connection = ClientConnection::open(&"c1:9093".parse()?, &settings).await?;
//!
//! let request = DescribeClusterRequest { endpoint_type: ENDPOINT_TYPE_CONTROLLER, ..Default::default() };
//! println!("{}", connection.send(&request).await?.cluster_id);
//! # Ok(())
//! # }
//! ```

pub mod client;
pub mod clock;
mod error;
pub mod http;
pub mod listener;
pub mod log_limiter;
pub mod oauth;
mod random;
pub mod stream;
pub mod tls;

pub use error::ConnectionError;
pub use random::random_bytes;
