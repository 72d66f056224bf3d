//! TLS towards callers: a listener's stores and checks, for rustls.

use std::sync::Arc;

use kraft_bridge_config::{ClientAuth, ServerTls, TlsVersion};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::crypto::{CryptoProvider, aws_lc_rs};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::server::danger::ClientCertVerifier;
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{ServerConfig, SupportedProtocolVersion};

use super::client::Identity;
use super::error::TlsError;
use super::reload::{Stores, renewed};
use super::trust::Trust;

/// Takes connections to a listener as its configuration wants them encrypted, and by new stores whenever they are replaced. Must
/// be called on a tokio runtime.
///
/// # Errors
///
/// [`TlsError`] naming the store that is of no use.
pub(crate) fn renewed_acceptor(
    listener: &str,
    tls: &ServerTls,
) -> Result<watch::Receiver<TlsAcceptor>, TlsError> {
    let stores = Stores {
        identity: Some(tls.identity.clone()),
        trust: tls.trust.clone(),
    };
    let tls = tls.clone();
    renewed(format!("to listener {listener}"), stores, move |identity| {
        acceptor(&tls, identity.expect("a listener has a key store"))
    })
}

fn acceptor(tls: &ServerTls, identity: &Identity) -> Result<TlsAcceptor, TlsError> {
    let (chain, key) = identity.parts();
    let versions = tls.versions.iter().map(|version| match version {
        TlsVersion::V1_2 => &TLS12,
        TlsVersion::V1_3 => &TLS13,
    });
    let versions: Vec<&SupportedProtocolVersion> = versions.collect();
    let provider = CryptoProvider {
        cipher_suites: tls.cipher_suites.clone(),
        ..aws_lc_rs::default_provider()
    };
    let config = ServerConfig::builder_with_provider(Arc::new(provider))
        .with_protocol_versions(&versions)
        .map_err(|error| identity.unusable(&error))?
        .with_client_cert_verifier(verifier(tls)?)
        .with_single_cert(chain, key)
        .map_err(|error| identity.unusable(&error))?;
    Ok(TlsAcceptor::from(Arc::new(config)))
}

fn verifier(tls: &ServerTls) -> Result<Arc<dyn ClientCertVerifier>, TlsError> {
    let is_required = match tls.client_auth {
        ClientAuth::None => return Ok(WebPkiClientVerifier::no_client_auth()),
        ClientAuth::Requested => false,
        ClientAuth::Required => true,
    };
    Ok(Trust::read(tls.trust.as_ref())?.of_callers(is_required))
}
