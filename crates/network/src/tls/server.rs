//! Builds rustls server configurations from a listener's `ssl.*` settings.

use std::sync::Arc;

use kraft_bridge_config::tls::{TlsError, TlsIdentity, TrustStore};
use kraft_bridge_config::{ClientAuth, ServerTls};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::{CryptoProvider, aws_lc_rs};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::server::danger::ClientCertVerifier;

use super::reload::{TlsStores, spawn_reloader};

/// Builds a listener's TLS acceptor and rebuilds it when the stores change. Must be called on a tokio
/// runtime.
///
/// # Errors
///
/// [`TlsError`] naming the invalid store.
pub(crate) fn reloading_acceptor(
    listener: &str,
    tls: &ServerTls,
) -> Result<watch::Receiver<TlsAcceptor>, TlsError> {
    let stores = TlsStores {
        identity: Some(tls.identity.clone()),
        trust: tls.trust.clone(),
    };
    let tls = tls.clone();
    spawn_reloader(format!("to listener {listener}"), stores, move |identity| {
        acceptor(&tls, identity.expect("a listener has a key store"))
    })
}

fn acceptor(tls: &ServerTls, identity: &TlsIdentity) -> Result<TlsAcceptor, TlsError> {
    let provider = CryptoProvider {
        cipher_suites: tls.cipher_suites.clone(),
        ..aws_lc_rs::default_provider()
    };
    let config = ServerConfig::builder_with_provider(Arc::new(provider))
        .with_protocol_versions(&tls.versions)
        .map_err(|error| identity.store_error(&error))?
        .with_client_cert_verifier(verifier(tls)?)
        .with_cert_resolver(identity.resolver()?);
    Ok(TlsAcceptor::from(Arc::new(config)))
}

fn verifier(tls: &ServerTls) -> Result<Arc<dyn ClientCertVerifier>, TlsError> {
    let is_required = match tls.client_auth {
        ClientAuth::None => return Ok(WebPkiClientVerifier::no_client_auth()),
        ClientAuth::Requested => false,
        ClientAuth::Required => true,
    };
    Ok(TrustStore::read(tls.trust.as_ref())?.client_verifier(is_required))
}
