//! Key stores and trust stores, as the configuration files of nodes and clients name them.

mod keys;
mod load;

use std::path::PathBuf;

pub(crate) use keys::STORES_NOT_FOLLOWED;
pub use keys::{JKS_MAGIC, KindByDefault, StoreKeys, key_material};
use kraft_bridge_protocol::Secret;
pub use load::{KeyMaterialError, own, system_authorities, trusted};

/// A key store or trust store.
#[derive(Clone, Debug)]
pub struct KeyMaterial {
    /// The file.
    pub path: PathBuf,
    /// How it is written.
    pub kind: KeyMaterialKind,
    /// Opens it.
    pub password: Option<Secret<String>>,
}

/// Form of a key store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyMaterialKind {
    /// Certificates and a private key in PEM.
    Pem,
    /// PKCS#12.
    Pkcs12,
}
