//! TLS configuration errors, and operator-facing descriptions of handshake failures.

use std::path::PathBuf;

use kraft_bridge_config::keystore::KeyMaterialError;
use tokio_rustls::rustls;
use tokio_rustls::rustls::{CertificateError, OtherError};
use x509_cert::time::Time;

/// Fix for a certificate that was created as the Kafka documentation described until 2.5.
const REISSUE_HINT: &str =
    "reissue it with `openssl x509 -req -extfile FILE`, where FILE contains subjectAltName=DNS:HOST";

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

/// Formats a TLS error, adding a fix for certificates that rustls never accepts.
pub(crate) fn describe_tls_error(error: &rustls::Error) -> String {
    match error {
        // Before OpenSSL 3.2, `openssl x509 -req` creates version 1 certificates unless given extensions.
        rustls::Error::InvalidCertificate(CertificateError::Other(OtherError(cause)))
            if cause.to_string() == "UnsupportedCertVersion" =>
        {
            format!("X.509 version 1 certificates are not supported; {REISSUE_HINT}")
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
        rustls::Error::InvalidCertificate(CertificateError::NotValidForNameContext { presented, .. })
            if presented.is_empty() =>
        {
            format!(
                "the server certificate has no subjectAltName, and the CN is not used for hostname \
                 verification; {REISSUE_HINT}, or disable the check with an empty \
                 ssl.endpoint.identification.algorithm"
            )
        }
        rustls::Error::InvalidCertificate(
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
        ) => format!(
            "hostname verification failed ({error}); use a host name from the server certificate, or \
             disable the check with an empty ssl.endpoint.identification.algorithm"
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

#[cfg(test)]
mod tests {
    use tokio_rustls::rustls::pki_types::pem::PemObject;
    use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
    use tokio_rustls::rustls::server::ParsedCertificate;

    use super::*;

    #[test]
    fn legacy_certificate_errors_suggest_reissuing() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../fixtures/tls/version-1.pem");
        let certificate = CertificateDer::from_pem_file(path).unwrap();
        let error = ParsedCertificate::try_from(&certificate).err().unwrap();
        let text = explain(&error);
        assert!(
            text.contains("X.509 version 1") && text.contains("-extfile"),
            "{text}"
        );

        let without_names = CertificateError::NotValidForNameContext {
            expected: ServerName::try_from("broker-1").unwrap(),
            presented: Vec::new(),
        };
        let text = explain(&without_names.into());
        assert!(
            text.contains("no subjectAltName") && text.contains("-extfile"),
            "{text}"
        );
    }
}
