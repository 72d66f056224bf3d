//! TLS for clients and listeners: trust, certificate reloading and certificate subjects.

mod client;
mod common_name;
mod error;
pub(crate) mod reload;
pub(crate) mod server;
mod subject;
#[cfg(test)]
mod tests;
pub(crate) mod trust;
mod version_1;

pub(crate) use client::{connector, reloading_connector};
pub use error::TlsError;
pub(crate) use error::{describe_tls_error, explain, tls_error};
pub(crate) use subject::subject;
