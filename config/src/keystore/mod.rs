//! Key stores and trust stores, as specified in node and client configuration files.

mod keys;
mod load;

use std::path::PathBuf;

pub use keys::{DefaultStoreType, JKS_MAGIC, StoreKeys, UNSUPPORTED_STORE_KEYS, key_material};
use kraft_bridge_protocol::Secret;
pub use load::{KeyMaterialError, load_key_store, load_trust_store, system_ca_certificates};

/// A key store or trust store.
#[derive(Clone, Debug)]
pub struct KeyMaterial {
    /// The configuration file and key that name the store, as `FILE: KEY`; `None` if no file does.
    pub origin: Option<String>,
    /// Path of the store file.
    pub path: PathBuf,
    /// File format.
    pub kind: KeyMaterialKind,
    /// Store password, if any.
    pub password: Option<Secret<String>>,
}

/// File format of a key store or trust store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyMaterialKind {
    /// Certificates and a private key in PEM.
    Pem,
    /// PKCS#12.
    Pkcs12,
}
