//! TLS for clients and listeners: trust and certificate reloading.

mod client;
mod error;
pub(crate) mod reload;
pub(crate) mod server;
mod summary;
#[cfg(test)]
mod tests;
pub(crate) mod trust;
mod version_1;

pub(crate) use client::{connector, reloading_connector};
pub use error::TlsError;
pub(crate) use error::{describe_tls_error, explain, tls_error};
pub use summary::CertificateSummary;
