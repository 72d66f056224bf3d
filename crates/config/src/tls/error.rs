//! Errors in the stores, and in the certificate of a peer.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio_rustls::rustls;
use tokio_rustls::rustls::{CertificateError, OtherError};
use x509_cert::time::Time;

use crate::keystore::{CertificateProblem, KeyMaterialError};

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
    let alternative = match problem {
        CertificateProblem::DsaKey | CertificateProblem::ShortRsaKey(_) => "",
        _ => "import the peer's own certificate into the trust store, or ",
    };
    let text = format!(
        "{problem}; {alternative}on that peer, {}",
        problem.fix(None, host)
    );
    CertificateError::Other(OtherError(Arc::new(UnsupportedCertificate(text)))).into()
}

/// Formats a TLS error, with the fix if it is due to an unsupported certificate.
pub fn describe_tls_error(error: &rustls::Error) -> String {
    match error {
        rustls::Error::InvalidCertificate(CertificateError::Other(OtherError(cause)))
            if cause.is::<UnsupportedCertificate>() =>
        {
            cause.to_string()
        }
        error => error.to_string(),
    }
}

/// Returns the error for a store that cannot be used for TLS.
pub(super) fn invalid_store(path: &Path, problem: &impl ToString) -> TlsError {
    TlsError::InvalidStore {
        path: path.to_owned(),
        problem: problem.to_string(),
    }
}
