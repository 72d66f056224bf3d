//! Outgoing TCP connections and name lookups: direct, or through a relay in a container network.
//!
//! ```text
//!  caller ─loopback socket─▶ route ─HTTP/2 on stdin and stdout of `docker exec`─▶ relay ─TCP─▶ server
//! ```
//!
//! A caller gets an ordinary socket in both cases, so TLS and SASL are end to end.

mod background;
mod client;
mod direct;
mod error;
mod loopback;
mod relay;
mod route;
mod session;
#[cfg(test)]
mod tests;
mod wire;

pub use self::error::DialError;
pub use self::loopback::Forwarder;
pub use self::relay::relay;
pub use self::route::Route;

/// A host and a port. An IPv6 address has no brackets.
pub type Target = (String, u16);
