//! TLS for clients and listeners: trust, certificate reloading and certificate subjects.

mod client;
mod error;
pub(crate) mod reload;
pub(crate) mod server;
mod subject;
pub(crate) mod trust;

pub(crate) use client::{connector, renewed_connector};
pub use error::TlsError;
pub(crate) use error::{explain, told_by_tls};
pub(crate) use subject::subject;
