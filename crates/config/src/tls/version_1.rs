//! Handshake signatures of X.509 version 1 certificates.
//!
//! webpki does not parse such a certificate, so it cannot verify a chain that starts with one. No chain is
//! needed for this node's own certificate or for one that is in the trust store; the handshake then uses only
//! the public key.

use tokio_rustls::rustls::client::danger::HandshakeSignatureValid;
use tokio_rustls::rustls::crypto::WebPkiSupportedAlgorithms;
use tokio_rustls::rustls::pki_types::SubjectPublicKeyInfoDer;
use tokio_rustls::rustls::{CertificateError, DigitallySignedStruct, Error};
use webpki::RawPublicKeyEntity;
use x509_cert::der::{Decode, Encode};
use x509_cert::{Certificate, Version};

/// Returns the public key of a DER certificate if it is version 1.
pub(super) fn public_key(certificate: &[u8]) -> Option<SubjectPublicKeyInfoDer<'static>> {
    let certificate = Certificate::from_der(certificate).ok()?.tbs_certificate;
    let key = certificate.subject_public_key_info.to_der().ok()?;
    (certificate.version == Version::V1).then(|| key.into())
}

/// Verifies a TLS 1.2 handshake signature with a public key, which rustls offers only for TLS 1.3.
///
/// # Errors
///
/// [`CertificateError::BadSignature`] unless an algorithm of the signature's scheme accepts it.
pub(super) fn verify_tls12_signature(
    message: &[u8],
    key: &SubjectPublicKeyInfoDer<'_>,
    signed: &DigitallySignedStruct,
    supported: &WebPkiSupportedAlgorithms,
) -> Result<HandshakeSignatureValid, Error> {
    let key = RawPublicKeyEntity::try_from(key).map_err(|_| CertificateError::BadEncoding)?;
    let schemes = supported
        .mapping
        .iter()
        .filter(|(scheme, _)| *scheme == signed.scheme);
    let mut algorithms = schemes.flat_map(|(_, algorithms)| *algorithms);
    if algorithms.any(|algorithm| {
        key.verify_signature(*algorithm, message, signed.signature())
            .is_ok()
    }) {
        Ok(HandshakeSignatureValid::assertion())
    } else {
        Err(CertificateError::BadSignature.into())
    }
}
