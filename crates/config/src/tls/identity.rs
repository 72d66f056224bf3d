//! A node's or client's own certificate and key.

use std::path::PathBuf;
use std::sync::Arc;

use tokio_rustls::rustls::Error;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};

use super::error::{TlsError, invalid_store};
use super::{Leaf, parse_certificates};
use crate::keystore::{KeyMaterial, load_key_store};

/// A certificate chain, leaf first, and its private key.
pub struct TlsIdentity {
    /// Path of the key store.
    pub path: PathBuf,
    /// The certificates, leaf first.
    pub chain: Vec<CertificateDer<'static>>,
    /// The private key of the leaf.
    pub key: PrivateKeyDer<'static>,
}

impl TlsIdentity {
    /// Loads a key store.
    ///
    /// # Errors
    ///
    /// [`TlsError`] naming the store if it is invalid.
    pub fn read(store: &KeyMaterial) -> Result<TlsIdentity, TlsError> {
        let path = PathBuf::from(store.file.to_string());
        let (certificates, key) = load_key_store(store)?;
        let chain = parse_certificates(&path, &certificates)?;
        let key = PrivateKeyDer::from_pem_slice(key.as_bytes())
            .map_err(|error| invalid_store(&path, &format!("invalid private key: {error}")))?;
        Ok(TlsIdentity { path, chain, key })
    }

    /// Returns the chain and the key in the form that rustls expects.
    ///
    /// # Errors
    ///
    /// [`TlsError`] if the key is unsupported or does not belong to the certificate.
    pub fn resolver(&self) -> Result<Arc<SingleCertAndKey>, TlsError> {
        let key = aws_lc_rs::sign::any_supported_type(&self.key).map_err(|error| self.store_error(&error))?;
        let leaf = self
            .chain
            .first()
            .map(|leaf| Leaf::new(leaf).parsable().clone().into_owned());
        let matched = CertifiedKey::new(Vec::from_iter(leaf), Arc::clone(&key)).keys_match();
        matched.map_err(|error| self.store_error(&error))?;
        Ok(Arc::new(CertifiedKey::new(self.chain.clone(), key).into()))
    }

    /// Converts a rustls error into one that names this key store.
    pub fn store_error(&self, error: &Error) -> TlsError {
        invalid_store(&self.path, error)
    }
}
