//! Converts the brokers' key material to the ZooKeeper client's TLS options, and explains why it rejects a
//! server.
//!
//! `zookeeper-client` accepts no custom verifier, and disabling its host name check is `unsafe`. Unlike a
//! connection to Kafka, this one therefore always requires X.509 version 3 on both sides, and the server's host
//! as a subject alternative name.

use std::error::Error;
use std::net::TcpStream;
use std::sync::Arc;

use kraft_bridge_config::ClientTls;
use kraft_bridge_config::keystore::{
    CertificateProblem, KeyMaterial, KeyMaterialError, PresentedChainError, load_key_store, load_trust_store,
    pem_certificates, presented_chain, system_ca_certificates,
};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{ClientConfig, ClientConnection, RootCertStore};

const OFFLINE_ALTERNATIVE: &str = "The offline migration can read ZooKeeper's data directory instead";

/// An invalid TLS configuration. The messages never contain a password.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TlsError {
    /// A key store or trust store cannot be loaded.
    #[error(transparent)]
    Material(#[from] KeyMaterialError),
    /// No trust store is configured, and the system has no CA certificates.
    #[error(
        "no trust store is configured and this host has no CA certificates; set \
         zookeeper.ssl.truststore.location"
    )]
    NoAuthorities,
}

/// Builds the client's TLS options.
///
/// # Errors
///
/// [`TlsError`], with the path of the unusable file.
pub(crate) fn client_options(tls: &ClientTls) -> Result<zookeeper_client::TlsOptions, TlsError> {
    let options = zookeeper_client::TlsOptions::new();
    let options = match &tls.trust {
        Some(trust) => options
            .with_pem_ca(&load_trust_store(trust)?)
            .map_err(|error| unusable(trust, format!("not usable as a trust store: {error}")))?,
        None => options
            .with_pem_ca(&system_ca_certificates())
            .map_err(|_| TlsError::NoAuthorities)?,
    };
    match &tls.identity {
        Some(identity) => {
            let (certificates, key) = load_key_store(identity)?;
            let chain = pem_certificates(&certificates);
            if let Some(problem) = chain
                .first()
                .and_then(|leaf| CertificateProblem::of_version(leaf))
            {
                let fix = problem.fix(Some(&identity.file.to_string()), None);
                return Err(unusable(
                    identity,
                    format!("{problem} for ZooKeeper; {fix}. {OFFLINE_ALTERNATIVE}"),
                ));
            }
            options
                .with_pem_identity(&certificates, &key)
                .map_err(|error| unusable(identity, format!("not usable as a key store: {error}")))
        }
        None => Ok(options),
    }
}

/// Creates a TLS connection to `host` that is not a session, with the same stores.
///
/// # Errors
///
/// Fails if a store or the host name is invalid.
pub(super) fn connection(
    tls: &ClientTls,
    host: &str,
) -> Result<ClientConnection, Box<dyn Error + Send + Sync>> {
    Ok(ClientConnection::new(config(tls)?, host.to_owned().try_into()?)?)
}

/// Returns a configuration that verifies a server as the ZooKeeper client does.
///
/// # Errors
///
/// Fails if a store is invalid.
pub(super) fn config(tls: &ClientTls) -> Result<Arc<ClientConfig>, Box<dyn Error + Send + Sync>> {
    let builder = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(trusted_roots(tls)?);
    let config = match tls.identity.as_ref().map(load_key_store).transpose()? {
        Some((chain, key)) => builder.with_client_auth_cert(
            pem_certificates(&chain),
            PrivateKeyDer::from_pem_slice(key.as_bytes())?,
        )?,
        None => builder.with_no_client_auth(),
    };
    Ok(Arc::new(config))
}

fn trusted_roots(tls: &ClientTls) -> Result<RootCertStore, KeyMaterialError> {
    let trusted = match &tls.trust {
        Some(trust) => load_trust_store(trust)?,
        None => system_ca_certificates(),
    };
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(pem_certificates(&trusted));
    Ok(roots)
}

fn unusable(material: &KeyMaterial, problem: String) -> TlsError {
    TlsError::Material(material.with_origin(material.unusable(problem)))
}

/// Returns the reason that the client rejects the server at `socket`, as the rest of a sentence that starts with
/// its address. Returns `None` if no such reason is found. Blocks for a few seconds at most.
pub(super) fn diagnose(tls: &ClientTls, socket: TcpStream, host: &str) -> Option<String> {
    let (problem, fix) = match presented_chain(socket, host) {
        Ok(chain) => {
            let (leaf, intermediates) = chain.split_first()?;
            let problem =
                CertificateProblem::of_version(leaf).or_else(|| CertificateProblem::of_chain(&chain));
            let Some(problem) = problem else {
                return verification_failure(tls, leaf, intermediates, host);
            };
            (problem.to_string(), problem.fix(None, Some(host)))
        }
        Err(error @ PresentedChainError::NoCommonAlgorithm) => (
            error.to_string(),
            CertificateProblem::DsaKey.fix(None, Some(host)),
        ),
        Err(PresentedChainError::Io(error)) => {
            tracing::debug!(host, %error, "ZooKeeper server presented no certificate");
            return None;
        }
    };
    Some(format!(
        "failed TLS negotiation: {problem}; on that server, {fix}. {OFFLINE_ALTERNATIVE}"
    ))
}

/// Repeats the client's verification, whose error it does not return.
fn verification_failure(
    tls: &ClientTls,
    leaf: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    host: &str,
) -> Option<String> {
    let roots = trusted_roots(tls).ok()?;
    let algorithms = aws_lc_rs::default_provider()
        .signature_verification_algorithms
        .all;
    let leaf = ParsedCertificate::try_from(leaf).ok()?;
    let verified =
        verify_server_cert_signed_by_trust_anchor(&leaf, &roots, intermediates, UnixTime::now(), algorithms);
    if let Err(error) = verified {
        return Some(format!(
            "presents a certificate that is not trusted ({error}); check zookeeper.ssl.truststore.location"
        ));
    }
    let error = verify_server_name(&leaf, &ServerName::try_from(host).ok()?).err()?;
    let even_if = if tls.verify_host_name {
        ""
    } else {
        ", even if zookeeper.ssl.endpoint.identification.algorithm is empty"
    };
    Some(format!(
        "failed hostname verification ({error}). A ZooKeeper server's host must be a subject alternative name, \
         not only the CN{even_if}; connect to such a name, or on that server, {}. {OFFLINE_ALTERNATIVE}",
        CertificateProblem::reissue(None, Some(host))
    ))
}
