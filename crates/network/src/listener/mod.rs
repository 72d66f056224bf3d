//! A controller's listener: everything between the socket and the request handler.
//!
//! ```text
//!  socket ─▶ connection quotas ─▶ [TLS] ─▶ frames ─▶ [SASL] ─▶ authorization ─▶ RequestHandler ─▶ response
//! ```
//!
//! [`SocketServer`] accepts connections. The [`RequestHandler`] is cancelled if the client disconnects.
//!
//! Each connection has one task and one request in flight: the next request is read after the response is
//! written. Memory grows with the bytes that a client sends, not with the size that it declares. An error
//! closes only that connection and logs one line.
//!
//! Source: KIP-43, KIP-152 (SASL), KIP-368 (re-authentication), KIP-511 (ApiVersions); the protocol guide.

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

pub use acceptor::SocketServer;
pub use authorization::deny_unauthorized;
pub use error::ListenerError;
pub use handler::{FeatureInfo, RequestHandler, TokenCredential};
pub use request_context::RequestContext;
