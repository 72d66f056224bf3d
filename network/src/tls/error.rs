//! TLS configuration errors, and operator-facing descriptions of handshake failures.

use std::path::PathBuf;

use kraft_bridge_config::keystore::KeyMaterialError;
use tokio_rustls::rustls;
use tokio_rustls::rustls::{CertificateError, OtherError};
use x509_cert::time::Time;

/// What to do about a certificate that was made as Kafka's documentation had it until 2.5.
const SIGN_ANEW: &str =
    "sign it anew by `openssl x509 -req -extfile FILE`, where FILE says subjectAltName=DNS:HOST";

/// A key store or trust store cannot be used for TLS.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A key store or trust store cannot be opened.
    #[error(transparent)]
    KeyMaterial(#[from] KeyMaterialError),
    /// What a store holds is of no use for TLS.
    #[error("{}: TLS can't use it: {problem}", path.display())]
    Unusable {
        /// The store.
        path: PathBuf,
        /// What is wrong with it.
        problem: String,
    },
    /// Nobody would take our certificate.
    #[error("{}: the certificate does not count before {begins}: start then, or put one there that counts", path.display())]
    Early {
        /// The key store.
        path: PathBuf,
        /// From when on it counts.
        begins: Time,
    },
    /// No trust store is named, and the system has none.
    #[error(
        "no trust store is named, and this host has no certificate authorities of its own: set \
         ssl.truststore.location"
    )]
    NoAuthorities,
}

/// What TLS says of a failure, with a remedy for certificates that it takes from nobody.
pub(crate) fn told_by_tls(error: &rustls::Error) -> String {
    match error {
        // Before OpenSSL 3.2, `openssl x509 -req` makes them so if it is told of no extensions.
        rustls::Error::InvalidCertificate(CertificateError::Other(OtherError(cause)))
            if cause.to_string() == "UnsupportedCertVersion" =>
        {
            format!("the certificate is of X.509 version 1, which counts for nothing here: {SIGN_ANEW}")
        }
        error => error.to_string(),
    }
}

/// What a failure of TLS means for who has to set what.
pub(crate) fn explain(error: &rustls::Error) -> String {
    match error {
        // The second: there is an authority of that name, with another key.
        rustls::Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        ) => "nobody in our trust store vouches for its certificate: see ssl.truststore.location".to_owned(),
        rustls::Error::InvalidCertificate(CertificateError::NotValidForNameContext { presented, .. })
            if presented.is_empty() =>
        {
            format!(
                "its certificate has no subjectAltName, and a host in its CN does not count: {SIGN_ANEW}, or switch the \
                 check off by an empty ssl.endpoint.identification.algorithm"
            )
        }
        rustls::Error::InvalidCertificate(
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
        ) => format!(
            "its certificate is another host's ({error}): name the server as its certificate does, or switch the \
             check off by an empty ssl.endpoint.identification.algorithm"
        ),
        rustls::Error::AlertReceived(_) => {
            format!(
                "it refuses ours ({error}): does it want a certificate (ssl.keystore.location) that it trusts?"
            )
        }
        rustls::Error::InvalidMessage(_) => format!("it does not speak TLS ({error}): see security.protocol"),
        error => told_by_tls(error),
    }
}

#[cfg(test)]
mod tests {
    use tokio_rustls::rustls::pki_types::pem::PemObject;
    use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
    use tokio_rustls::rustls::server::ParsedCertificate;

    use super::*;

    #[test]
    fn who_has_a_certificate_of_kafkas_old_recipe_is_told_to_sign_it_anew() {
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
