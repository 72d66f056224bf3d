//! TLS towards Kafka: a client's stores and checks, for rustls.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_bridge_config::ClientTls;
use kraft_bridge_config::keystore::{KeyMaterial, own};
use tokio::sync::watch;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{ClientConfig, Error};

use super::error::{TlsError, told_by_tls};
use super::reload::{Stores, renewed};
use super::trust::Trust;

/// A certificate of our own, behind it those that vouch for it, and its private key.
pub(crate) struct Identity {
    /// The key store.
    pub(crate) path: PathBuf,
    pub(crate) chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
}

impl Identity {
    /// What a key store holds.
    ///
    /// # Errors
    ///
    /// [`TlsError`] naming the store if it is of no use.
    pub(crate) fn read(store: &KeyMaterial) -> Result<Identity, TlsError> {
        let path = store.path.clone();
        let (certificates, key) = own(store)?;
        let chain = certificates_of(&path, &certificates)?;
        let key = PrivateKeyDer::from_pem_slice(key.as_bytes())
            .map_err(|error| unusable(&path, &format!("its private key: {error}")))?;
        Ok(Identity { path, chain, key })
    }

    /// The certificates and the key, as TLS takes them.
    pub(crate) fn parts(&self) -> (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>) {
        (self.chain.clone(), self.key.clone_key())
    }

    /// What is said if it does not take them.
    pub(crate) fn unusable(&self, error: &Error) -> TlsError {
        unusable(&self.path, &told_by_tls(error))
    }
}

/// Opens connections as the configuration wants them encrypted.
///
/// # Errors
///
/// [`TlsError`] naming the store that is of no use.
pub(crate) fn connector(tls: &ClientTls) -> Result<TlsConnector, TlsError> {
    let identity = tls.identity.as_ref().map(Identity::read).transpose()?;
    connector_of(tls, identity.as_ref())
}

fn connector_of(tls: &ClientTls, identity: Option<&Identity>) -> Result<TlsConnector, TlsError> {
    let place = tls
        .trust
        .as_ref()
        .map_or(Path::new("the host's authorities"), |trust| &trust.path);
    let verifier = Trust::read(tls.trust.as_ref())?.of_servers(!tls.verify_host_name);
    let builder = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(|error| unusable(place, &error))?
        .dangerous()
        .with_custom_certificate_verifier(verifier);
    let config = match identity {
        None => builder.with_no_client_auth(),
        Some(identity) => {
            let (chain, key) = identity.parts();
            builder
                .with_client_auth_cert(chain, key)
                .map_err(|error| identity.unusable(&error))?
        }
    };
    Ok(TlsConnector::from(Arc::new(config)))
}

/// As [`connector`], and anew whenever the stores are replaced. Must be called on a tokio runtime.
///
/// # Errors
///
/// As [`connector`].
pub(crate) fn renewed_connector(tls: &ClientTls) -> Result<watch::Receiver<TlsConnector>, TlsError> {
    let stores = Stores {
        identity: tls.identity.clone(),
        trust: tls.trust.clone(),
    };
    let tls = tls.clone();
    renewed("to other nodes".to_owned(), stores, move |identity| {
        connector_of(&tls, identity)
    })
}

/// The certificates in PEM from this file.
///
/// # Errors
///
/// [`TlsError`] naming the file.
pub(super) fn certificates_of(path: &Path, pem: &str) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    CertificateDer::pem_slice_iter(pem.as_bytes())
        .collect::<Result<_, _>>()
        .map_err(|error| unusable(path, &error))
}

/// What is said of a store that TLS can't use.
pub(crate) fn unusable(path: &Path, problem: &impl ToString) -> TlsError {
    TlsError::Unusable {
        path: path.to_owned(),
        problem: problem.to_string(),
    }
}
