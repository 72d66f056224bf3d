//! Operator-facing descriptions of handshake failures.

use std::io;

use kraft_bridge_config::keystore::CertificateProblem;
use kraft_bridge_config::tls::describe_tls_error;
use tokio_rustls::rustls;
use tokio_rustls::rustls::{AlertDescription, CertificateError};

/// Returns the TLS error that caused a read or write to fail, if any.
pub(crate) fn tls_error(error: &io::Error) -> Option<rustls::Error> {
    error.get_ref()?.downcast_ref::<rustls::Error>().cloned()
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
