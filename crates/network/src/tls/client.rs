//! Builds rustls client configurations from Kafka's `ssl.*` settings.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_bridge_config::ClientTls;
use kraft_bridge_config::keystore::{KeyMaterial, load_key_store};
use tokio::sync::watch;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::{ClientConfig, Error, InconsistentKeys};

use super::error::TlsError;
use super::reload::{TlsStores, spawn_reloader};
use super::trust::TrustStore;
use super::version_1;

/// A certificate chain, leaf first, and its private key.
pub(crate) struct TlsIdentity {
    /// Path of the key store.
    pub(crate) path: PathBuf,
    pub(crate) chain: Vec<CertificateDer<'static>>,
    pub(super) key: PrivateKeyDer<'static>,
}

impl TlsIdentity {
    /// Loads a key store.
    ///
    /// # Errors
    ///
    /// [`TlsError`] naming the store if it is invalid.
    pub(crate) fn read(store: &KeyMaterial) -> Result<TlsIdentity, TlsError> {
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
    pub(crate) fn resolver(&self) -> Result<Arc<SingleCertAndKey>, TlsError> {
        let key = aws_lc_rs::sign::any_supported_type(&self.key).map_err(|error| self.store_error(&error))?;
        let certified = CertifiedKey::new(self.chain.clone(), key);
        let matched = match self.chain.first().and_then(|leaf| version_1::public_key(leaf)) {
            None => certified.keys_match(),
            Some(key) if certified.key.public_key().as_ref() == Some(&key) => Ok(()),
            Some(_) => Err(InconsistentKeys::KeyMismatch.into()),
        };
        matched.map_err(|error| self.store_error(&error))?;
        Ok(Arc::new(certified.into()))
    }

    /// Converts a rustls error into one that names this key store.
    pub(crate) fn store_error(&self, error: &Error) -> TlsError {
        invalid_store(&self.path, error)
    }
}

/// Builds a TLS connector from the configuration.
///
/// # Errors
///
/// [`TlsError`] naming the invalid store.
pub(crate) fn connector(tls: &ClientTls) -> Result<TlsConnector, TlsError> {
    let identity = tls.identity.as_ref().map(TlsIdentity::read).transpose()?;
    build_connector(tls, identity.as_ref())
}

fn build_connector(tls: &ClientTls, identity: Option<&TlsIdentity>) -> Result<TlsConnector, TlsError> {
    let trust_path = &TrustStore::name(tls.trust.as_ref());
    let verifier = TrustStore::read(tls.trust.as_ref())?.server_verifier(!tls.verify_host_name);
    let builder = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(|error| invalid_store(trust_path, &error))?
        .dangerous()
        .with_custom_certificate_verifier(verifier);
    let config = match identity {
        None => builder.with_no_client_auth(),
        Some(identity) => builder.with_client_cert_resolver(identity.resolver()?),
    };
    Ok(TlsConnector::from(Arc::new(config)))
}

/// Like [`connector`], but rebuilds the connector when the stores change. Must be called on a tokio runtime.
///
/// # Errors
///
/// Same as [`connector`].
pub(crate) fn reloading_connector(tls: &ClientTls) -> Result<watch::Receiver<TlsConnector>, TlsError> {
    let stores = TlsStores {
        identity: tls.identity.clone(),
        trust: tls.trust.clone(),
    };
    let tls = tls.clone();
    spawn_reloader("to other nodes".to_owned(), stores, move |identity| {
        build_connector(&tls, identity)
    })
}

/// Parses the PEM certificates that were read from `path`.
///
/// # Errors
///
/// [`TlsError`] naming the file.
pub(super) fn parse_certificates(path: &Path, pem: &str) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    CertificateDer::pem_slice_iter(pem.as_bytes())
        .collect::<Result<_, _>>()
        .map_err(|error| invalid_store(path, &error))
}

/// Returns the error for a store that cannot be used for TLS.
pub(crate) fn invalid_store(path: &Path, problem: &impl ToString) -> TlsError {
    TlsError::InvalidStore {
        path: path.to_owned(),
        problem: problem.to_string(),
    }
}
