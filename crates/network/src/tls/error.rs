//! TLS configuration errors, and operator-facing descriptions of handshake failures.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use kraft_bridge_config::keystore::{CertificateProblem, KeyMaterialError};
use tokio_rustls::rustls;
use tokio_rustls::rustls::{AlertDescription, CertificateError, OtherError};
use x509_cert::time::Time;

/// A key store or trust store cannot be used for TLS.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A key store or trust store cannot be loaded.
    #[error(transparent)]
    KeyMaterial(#[from] KeyMaterialError),
    /// The contents of a store cannot be used for TLS.
    #[error("{}: cannot be used for TLS: {problem}", path.display())]
    InvalidStore {
        /// Path of the store.
        path: PathBuf,
        /// The cause.
        problem: String,
    },
    /// The client certificate is not valid yet.
    #[error("{}: the certificate is not valid until {not_before}; check the system clock or install a valid \
         certificate", path.display())]
    NotYetValid {
        /// Path of the key store.
        path: PathBuf,
        /// Start of the validity period.
        not_before: Time,
    },
    /// No trust store is configured, and the system has no CA certificates.
    #[error(
        "no trust store is configured, and this host has no CA certificates; set ssl.truststore.location"
    )]
    NoTrustAnchors,
}

/// The problem with a peer's certificate, and its fix.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct UnsupportedCertificate(String);

/// Returns the handshake error for an unsupported certificate of the peer. `host` is `None` for a client.
pub(super) fn unsupported(problem: &CertificateProblem, host: Option<&str>) -> rustls::Error {
    let mut text = format!("{problem}; on that peer, {}", problem.fix(None, host));
    if !matches!(
        problem,
        CertificateProblem::DsaKey | CertificateProblem::ShortRsaKey(_)
    ) {
        text += ". Alternatively, import the peer's own certificate into ssl.truststore.location";
    }
    CertificateError::Other(OtherError(Arc::new(UnsupportedCertificate(text)))).into()
}

/// Returns the TLS error that caused a read or write to fail, if any.
pub(crate) fn tls_error(error: &io::Error) -> Option<rustls::Error> {
    error.get_ref()?.downcast_ref::<rustls::Error>().cloned()
}

/// Formats a TLS error, with the fix if it is due to an unsupported certificate.
pub(crate) fn describe_tls_error(error: &rustls::Error) -> String {
    match error {
        rustls::Error::InvalidCertificate(CertificateError::Other(OtherError(cause)))
            if cause.is::<UnsupportedCertificate>() =>
        {
            cause.to_string()
        }
        error => error.to_string(),
    }
}

/// Formats a client-side TLS error with the configuration key to check.
pub(crate) fn explain(error: &rustls::Error) -> String {
    match error {
        // `BadSignature`: the trust store has a CA with the issuer's name but a different key.
        rustls::Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        ) => "the server certificate is not signed by a trusted CA; check ssl.truststore.location".to_owned(),
        rustls::Error::InvalidCertificate(CertificateError::NotValidForNameContext {
            expected,
            presented,
        }) if presented.is_empty() => {
            format!(
                "the server certificate has no subjectAltName for this host, and the CN is not used for an IP \
                 address or if a CA has name constraints; on the server, {}, or disable the check with an \
                 empty ssl.endpoint.identification.algorithm",
                CertificateProblem::reissue(None, Some(&expected.to_str()))
            )
        }
        rustls::Error::InvalidCertificate(
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
        ) => format!(
            "hostname verification failed ({error}); use a host name from the server certificate, or \
             disable the check with an empty ssl.endpoint.identification.algorithm"
        ),
        // Java sends this alert both for a missing client certificate and if no algorithm suits its own key.
        rustls::Error::AlertReceived(AlertDescription::HandshakeFailure) => format!(
            "the server rejected the handshake ({error}); check whether it requires a trusted client \
             certificate (ssl.keystore.location). If it has a DSA key, which is not supported, {}",
            CertificateProblem::DsaKey.fix(None, None)
        ),
        rustls::Error::AlertReceived(_) => {
            format!(
                "the server rejected the handshake ({error}); check whether it requires a trusted client \
                 certificate (ssl.keystore.location)"
            )
        }
        rustls::Error::InvalidMessage(_) => {
            format!("the listener does not use TLS ({error}); check security.protocol")
        }
        error => describe_tls_error(error),
    }
}
