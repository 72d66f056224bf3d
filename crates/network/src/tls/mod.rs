//! TLS for clients and listeners: connectors, acceptors and certificate reloading.

mod client;
mod error;
pub(crate) mod reload;
pub(crate) mod server;
mod summary;
#[cfg(test)]
mod tests;

pub(crate) use client::{connector, reloading_connector};
pub(crate) use error::{explain, tls_error};
pub use kraft_bridge_config::tls::TlsError;
pub(crate) use kraft_bridge_config::tls::describe_tls_error;
pub use summary::CertificateSummary;
