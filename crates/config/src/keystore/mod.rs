//! Key stores and trust stores, as specified in node and client configuration files.

mod certificate;
pub mod common_name;
mod inline;
mod jks;
mod keys;
mod load;
mod presented;
mod subject;
#[cfg(test)]
mod tests;

use std::path::PathBuf;

pub use certificate::CertificateProblem;
pub use keys::{DefaultStoreType, StoreKeys, UNSUPPORTED_STORE_KEYS, key_material};
use kraft_bridge_protocol::Secret;
pub use load::{
    KeyMaterialError, load_key_store, load_trust_store, pem_certificates, system_ca_certificates,
};
pub use presented::{PresentedChainError, presented_chain};
pub use subject::subject;

use crate::{FileRef, View};

/// A key store or trust store.
#[derive(Clone, Debug)]
pub struct KeyMaterial {
    /// The configuration file and key that name the store, as `FILE: KEY`; `None` if no file does.
    pub origin: Option<String>,
    /// The store file.
    pub file: FileRef,
    /// File format.
    pub kind: KeyMaterialKind,
    /// Password of the store.
    pub password: StorePassword,
    /// Password of the private key in a JKS or PEM store. Its value defaults to that of `password`.
    pub key_password: StorePassword,
}

impl KeyMaterial {
    /// Returns a PEM file on this host that has no password and that no configuration file names.
    pub fn pem(path: impl Into<PathBuf>) -> KeyMaterial {
        KeyMaterial {
            origin: None,
            file: View::LOCAL.file(path),
            kind: KeyMaterialKind::Pem,
            password: StorePassword::default(),
            key_password: StorePassword::default(),
        }
    }
}

/// A password and the configuration key that sets it.
#[derive(Clone, Debug, Default)]
pub struct StorePassword {
    /// The configuration key, for error messages.
    pub key: String,
    /// The password; `None` if the key is not set.
    pub value: Option<Secret<String>>,
}

/// File format of a key store or trust store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyMaterialKind {
    /// Certificates and a private key in PEM.
    Pem,
    /// JKS or PKCS#12. As in Java, the contents determine which, whichever of the two is configured.
    JksOrPkcs12,
}
