//! Loads the stores for TLS to ZooKeeper, and explains why a server is rejected.
//!
//! A server is verified by the same rules as a Kafka node.

use std::error::Error;
use std::net::TcpStream;
use std::sync::Arc;

use kraft_bridge_config::ClientTls;
use kraft_bridge_config::keystore::{CertificateProblem, PresentedChainError, presented_chain};
use kraft_bridge_config::tls::{TlsError, TrustStore, client_config, describe_tls_error};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::{self, CertificateError, ClientConfig, ClientConnection};

const OFFLINE_ALTERNATIVE: &str = "The offline migration can read ZooKeeper's data directory instead";

/// Loads the stores.
///
/// # Errors
///
/// A message with the path of the unusable file. It never contains a password.
pub(super) fn config(tls: &ClientTls) -> Result<Arc<ClientConfig>, String> {
    client_config(tls).map_err(|error| match error {
        TlsError::NoTrustAnchors => "no trust store is configured and this host has no CA certificates; set \
             zookeeper.ssl.truststore.location"
            .to_owned(),
        error => error.to_string(),
    })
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

/// Returns the reason that the client rejects the server at `socket`, as the rest of a sentence that starts with
/// its address. Returns `None` if no such reason is found. Blocks for a few seconds at most.
pub(super) fn diagnose(tls: &ClientTls, socket: TcpStream, host: &str) -> Option<String> {
    let reason = match presented_chain(socket, host) {
        Ok(chain) => explain(&verification_error(tls, &chain, host)?, host),
        Err(error @ PresentedChainError::NoCommonAlgorithm) => {
            let fix = CertificateProblem::DsaKey.fix(None, Some(host));
            format!("failed TLS negotiation: {error}; on that server, {fix}")
        }
        Err(PresentedChainError::Io(error)) => {
            tracing::debug!(host, %error, "ZooKeeper server presented no certificate");
            return None;
        }
    };
    Some(format!("{reason}. {OFFLINE_ALTERNATIVE}"))
}

/// Repeats the verification, because the ZooKeeper client sees only a closed connection.
fn verification_error(tls: &ClientTls, chain: &[CertificateDer<'_>], host: &str) -> Option<rustls::Error> {
    let (leaf, intermediates) = chain.split_first()?;
    let verifier = TrustStore::read(tls.trust.as_ref())
        .ok()?
        .server_verifier(!tls.verify_host_name);
    let name = ServerName::try_from(host).ok()?;
    verifier
        .verify_server_cert(leaf, intermediates, &name, &[], UnixTime::now())
        .err()
}

fn explain(error: &rustls::Error, host: &str) -> String {
    match error {
        rustls::Error::InvalidCertificate(CertificateError::NotValidForNameContext { .. }) => format!(
            "failed hostname verification ({error}); connect to a name in its certificate, or on that server, {}",
            CertificateProblem::reissue(None, Some(host))
        ),
        rustls::Error::InvalidCertificate(CertificateError::Other(_)) => {
            format!("failed TLS negotiation: {}", describe_tls_error(error))
        }
        _ => format!(
            "presents a certificate that is not trusted ({error}); check zookeeper.ssl.truststore.location"
        ),
    }
}
