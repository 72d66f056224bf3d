//! Certificate verification against a trust store of CAs and individual certificates.
//!
//! As in Java, a non-CA certificate in the trust store cannot sign others, and any certificate in the store
//! is trusted regardless of its contents. Trust stores often hold each node's self-signed certificate.
//!
//! Source: Java's `PKIXValidator`; RFC 5280, 4.2.1.9 (basic constraints).

use std::path::Path;
use std::sync::Arc;

use kraft_bridge_config::keystore::{KeyMaterial, load_trust_store, system_ca_certificates};
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::client::{WebPkiServerVerifier, verify_server_name};
use tokio_rustls::rustls::crypto::{
    WebPkiSupportedAlgorithms, aws_lc_rs, verify_tls12_signature, verify_tls13_signature,
};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use tokio_rustls::rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use tokio_rustls::rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore, SignatureScheme,
};
use x509_cert::der::Decode;
use x509_cert::ext::pkix::{BasicConstraints, KeyUsage};
use x509_cert::{Certificate, Version};

use super::client::{invalid_store, parse_certificates};
use super::error::TlsError;

/// The contents of a trust store.
#[derive(Debug)]
pub(crate) struct TrustStore {
    authorities: Arc<RootCertStore>,
    certificates: Vec<CertificateDer<'static>>,
    /// Subjects of all certificates, sent as a hint for choosing a client certificate.
    subjects: Vec<DistinguishedName>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl TrustStore {
    /// Loads a trust store, or the system's CA certificates if `store` is `None`.
    ///
    /// # Errors
    ///
    /// [`TlsError`] naming the invalid store.
    pub(crate) fn read(store: Option<&KeyMaterial>) -> Result<TrustStore, TlsError> {
        let (path, pem) = match store {
            Some(store) => (&*store.path, load_trust_store(store)?),
            None => (Path::new("system CA certificates"), system_ca_certificates()),
        };
        let certificates = parse_certificates(path, &pem)?;
        let (mut all, mut authorities) = (RootCertStore::empty(), RootCertStore::empty());
        for certificate in &certificates {
            match all.add(certificate.clone()) {
                Ok(()) if can_sign(certificate) => {
                    authorities.add_parsable_certificates([certificate.clone()]);
                }
                // Some system stores contain obsolete kinds of CA certificates, which are skipped.
                Err(error) if store.is_some() => return Err(invalid_store(path, &error)),
                _ => {}
            }
        }
        match (store, all.is_empty()) {
            (Some(_), true) => Err(invalid_store(path, &"it contains no certificates")),
            (None, true) => Err(TlsError::NoTrustAnchors),
            _ => Ok(TrustStore {
                authorities: Arc::new(authorities),
                certificates,
                subjects: all.subjects(),
                algorithms: aws_lc_rs::default_provider().signature_verification_algorithms,
            }),
        }
    }

    /// Returns a verifier for servers. `skip_hostname_check` disables hostname verification, like an empty
    /// `ssl.endpoint.identification.algorithm`.
    pub(crate) fn server_verifier(self, skip_hostname_check: bool) -> Arc<dyn ServerCertVerifier> {
        let provider = Arc::new(aws_lc_rs::default_provider());
        let builder = WebPkiServerVerifier::builder_with_provider(Arc::clone(&self.authorities), provider);
        Arc::new(ServerVerifier {
            // The builder fails if the store contains no CA.
            authorities: builder.build().ok(),
            skip_hostname_check,
            trust: self,
        })
    }

    /// Returns a verifier for clients, which must present a certificate if `is_required`.
    pub(crate) fn client_verifier(self, is_required: bool) -> Arc<dyn ClientCertVerifier> {
        let provider = Arc::new(aws_lc_rs::default_provider());
        let builder = WebPkiClientVerifier::builder_with_provider(Arc::clone(&self.authorities), provider);
        Arc::new(ClientVerifier {
            authorities: builder.build().ok(),
            is_required,
            trust: self,
        })
    }

    /// Returns whether the store has exactly this certificate. Another with the same key could name any host.
    fn contains(&self, certificate: &CertificateDer<'_>) -> bool {
        self.certificates.contains(certificate)
    }
}

/// Returns whether the certificate may sign others. Version 1 certificates have no such constraints.
fn can_sign(certificate: &CertificateDer<'_>) -> bool {
    let Ok(certificate) = Certificate::from_der(certificate) else {
        return false;
    };
    let tbs = &certificate.tbs_certificate;
    let is_ca = matches!(tbs.get::<BasicConstraints>(), Ok(Some((_, constraints))) if constraints.ca);
    let may_sign = match tbs.get::<KeyUsage>() {
        Ok(usage) => usage.is_none_or(|(_, usage)| usage.key_cert_sign()),
        Err(_) => false,
    };
    tbs.version == Version::V1 || is_ca && may_sign
}

const UNKNOWN_ISSUER: Error = Error::InvalidCertificate(CertificateError::UnknownIssuer);

#[derive(Debug)]
struct ServerVerifier {
    trust: TrustStore,
    authorities: Option<Arc<WebPkiServerVerifier>>,
    skip_hostname_check: bool,
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verified = if self.trust.contains(certificate) {
            let parsed = ParsedCertificate::try_from(certificate)?;
            verify_server_name(&parsed, name).map(|()| ServerCertVerified::assertion())
        } else {
            let authorities = self.authorities.as_ref().ok_or(UNKNOWN_ISSUER)?;
            authorities.verify_server_cert(certificate, intermediates, name, ocsp_response, now)
        };
        match verified {
            // The host name is verified last, so all other checks have passed.
            Err(Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) if self.skip_hostname_check => Ok(ServerCertVerified::assertion()),
            verified => verified,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signed, &self.trust.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signed, &self.trust.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.trust.algorithms.supported_schemes()
    }
}

#[derive(Debug)]
struct ClientVerifier {
    trust: TrustStore,
    authorities: Option<Arc<dyn ClientCertVerifier>>,
    is_required: bool,
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.is_required
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.trust.subjects
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if self.trust.contains(certificate) {
            return Ok(ClientCertVerified::assertion());
        }
        let authorities = self.authorities.as_ref().ok_or(UNKNOWN_ISSUER)?;
        authorities.verify_client_cert(certificate, intermediates, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signed, &self.trust.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signed, &self.trust.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.trust.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

    use super::*;
    use crate::clock::wall;

    type Issuer = CertifiedIssuer<'static, KeyPair>;

    fn params(name: &str, is_ca: IsCa) -> CertificateParams {
        let mut params = CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = is_ca;
        params
    }

    fn self_signed(name: &str, is_ca: IsCa) -> Issuer {
        CertifiedIssuer::self_signed(params(name, is_ca), KeyPair::generate().unwrap()).unwrap()
    }

    fn signed_by(issuer: &Issuer) -> CertificateDer<'static> {
        let key = KeyPair::generate().unwrap();
        let signed = params("admin", IsCa::NoCa).signed_by(&key, issuer);
        signed.unwrap().der().clone()
    }

    /// Returns whether the certificate is trusted as a client and as a server.
    fn trusts(store: &Issuer, certificate: &CertificateDer<'_>) -> (bool, bool) {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), store.pem()).unwrap();
        let material = KeyMaterial::pem(file.path());
        let trust = || TrustStore::read(Some(&material)).unwrap();
        let now = UnixTime::since_unix_epoch(std::time::Duration::from_millis(wall().0.try_into().unwrap()));
        let client = trust()
            .client_verifier(true)
            .verify_client_cert(certificate, &[], now);
        let name = ServerName::try_from("localhost").unwrap();
        let verifier = trust().server_verifier(false);
        let server = verifier.verify_server_cert(certificate, &[], &name, &[], now);
        (client.is_ok(), server.is_ok())
    }

    /// Otherwise the holder of a trusted leaf certificate could issue one for a super user.
    #[test]
    fn only_ca_certificates_can_sign_others() {
        let unconstrained = IsCa::Ca(BasicConstraints::Unconstrained);
        for (is_ca, trusted) in [
            (unconstrained, true),
            (IsCa::NoCa, false),
            (IsCa::ExplicitNoCa, false),
        ] {
            let store = self_signed("alice", is_ca);
            assert_eq!(trusts(&store, &signed_by(&store)), (trusted, trusted));
            assert_eq!(trusts(&store, store.der()), (true, true), "itself");
            assert_eq!(
                trusts(&store, self_signed("alice", IsCa::NoCa).der()),
                (false, false)
            );
        }
    }
}
