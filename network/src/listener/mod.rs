//! The listener of a controller: everything between a socket and whoever answers requests.
//!
//! ```text
//!  socket ─▶ places ─▶ [TLS] ─▶ frames ─▶ [login] ─▶ authorization ─▶ Handler ─▶ answer
//!            how many             bounded    SASL        ACLs           its future is dropped when the caller hangs up
//! ```
//!
//! One task per connection, and one request at a time in it: the next is read when the answer to the last is written.
//! Memory grows with the bytes that a caller sends, never with those that it announces. What is wrong with a connection
//! ends that connection and is told in one line of the log.
//!
//! Source: KIP-43, KIP-152 (SASL), KIP-511 (ApiVersions); the protocol guide.

mod acceptor;
mod authorization;
mod connection;
mod connection_quotas;
mod error;
mod frames;
mod handler;
mod log;
mod memory_pool;
mod request_context;
mod sasl;
#[cfg(test)]
mod tests;
mod versions;

pub use acceptor::Server;
pub use authorization::refuse;
pub use error::ServerError;
pub use handler::{Features, Handler, LoginToken};
pub use request_context::{Caller, Rights};
