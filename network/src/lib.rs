//! Kafka's transport: framing, TLS and SASL, for clients and for the controller listener.
//!
//! This crate does not know what a request does. The listener passes requests to a handler.

pub mod client;
pub mod clock;
mod error;
pub mod listener;
pub mod log_limiter;
pub mod stream;
pub mod tls;

pub use error::ConnectionError;
