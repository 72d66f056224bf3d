//! Whom TLS trusts: authorities with all that they vouch for, and single certificates.
//!
//! As with Java, a certificate in a trust store that is no authority's counts for itself alone, and one that stands there counts
//! whatever it says of itself: often each node's own, self-signed one is there.
//!
//! Source: Java's `PKIXValidator`; RFC 5280, 4.2.1.9 (basic constraints).

use std::path::Path;
use std::sync::Arc;

use kraft_bridge_config::keystore::{KeyMaterial, system_authorities, trusted};
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::client::{WebPkiServerVerifier, verify_server_name};
use tokio_rustls::rustls::crypto::{
    CryptoProvider, aws_lc_rs, verify_tls12_signature, verify_tls13_signature,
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

use super::client::{certificates_of, unusable};
use super::error::TlsError;

/// What a trust store holds.
#[derive(Debug)]
pub(crate) struct Trust {
    authorities: Arc<RootCertStore>,
    certificates: Vec<CertificateDer<'static>>,
    /// The names of all, for a peer to choose a certificate by.
    subjects: Vec<DistinguishedName>,
    provider: CryptoProvider,
}

impl Trust {
    /// Reads a trust store; the host's own authorities if none is named.
    ///
    /// # Errors
    ///
    /// [`TlsError`] naming the store that is of no use.
    pub(crate) fn read(store: Option<&KeyMaterial>) -> Result<Trust, TlsError> {
        let (path, pem) = match store {
            Some(store) => (&*store.path, trusted(store)?),
            None => (Path::new("the host's authorities"), system_authorities()),
        };
        let certificates = certificates_of(path, &pem)?;
        let (mut all, mut authorities) = (RootCertStore::empty(), RootCertStore::empty());
        for certificate in &certificates {
            match all.add(certificate.clone()) {
                Ok(()) if vouches(certificate) => {
                    authorities.add_parsable_certificates([certificate.clone()]);
                }
                // Some hosts carry authorities of kinds that nobody uses any more.
                Err(error) if store.is_some() => return Err(unusable(path, &error)),
                _ => {}
            }
        }
        match (store, all.is_empty()) {
            (Some(_), true) => Err(unusable(path, &"it holds no certificate")),
            (None, true) => Err(TlsError::NoAuthorities),
            _ => Ok(Trust {
                authorities: Arc::new(authorities),
                certificates,
                subjects: all.subjects(),
                provider: aws_lc_rs::default_provider(),
            }),
        }
    }

    /// Checks servers. `for_any_name`: as an empty `ssl.endpoint.identification.algorithm` asks for.
    pub(crate) fn of_servers(self, for_any_name: bool) -> Arc<dyn ServerCertVerifier> {
        let provider = Arc::new(self.provider.clone());
        let builder = WebPkiServerVerifier::builder_with_provider(Arc::clone(&self.authorities), provider);
        Arc::new(Servers {
            // Without authorities there is nothing to make it of.
            authorities: builder.build().ok(),
            for_any_name,
            trust: self,
        })
    }

    /// Checks callers, who have to show a certificate if that `is_required`.
    pub(crate) fn of_callers(self, is_required: bool) -> Arc<dyn ClientCertVerifier> {
        let provider = Arc::new(self.provider.clone());
        let builder = WebPkiClientVerifier::builder_with_provider(Arc::clone(&self.authorities), provider);
        Arc::new(Callers {
            authorities: builder.build().ok(),
            is_required,
            trust: self,
        })
    }

    /// Whether this very one is there: another of the same key could name any host.
    fn knows(&self, certificate: &CertificateDer<'_>) -> bool {
        self.certificates.contains(certificate)
    }
}

/// Whether others count that this one has signed. Those of version 1 say nothing of that.
fn vouches(certificate: &CertificateDer<'_>) -> bool {
    let Ok(certificate) = Certificate::from_der(certificate) else {
        return false;
    };
    let says = &certificate.tbs_certificate;
    let is_authority = matches!(says.get::<BasicConstraints>(), Ok(Some((_, constraints))) if constraints.ca);
    let may_sign = match says.get::<KeyUsage>() {
        Ok(usage) => usage.is_none_or(|(_, usage)| usage.key_cert_sign()),
        Err(_) => false,
    };
    says.version == Version::V1 || is_authority && may_sign
}

const NOBODY_VOUCHES: Error = Error::InvalidCertificate(CertificateError::UnknownIssuer);

#[derive(Debug)]
struct Servers {
    trust: Trust,
    authorities: Option<Arc<WebPkiServerVerifier>>,
    for_any_name: bool,
}

impl ServerCertVerifier for Servers {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verified = if self.trust.knows(certificate) {
            let parsed = ParsedCertificate::try_from(certificate)?;
            verify_server_name(&parsed, name).map(|()| ServerCertVerified::assertion())
        } else {
            let authorities = self.authorities.as_ref().ok_or(NOBODY_VOUCHES)?;
            authorities.verify_server_cert(certificate, intermediates, name, ocsp_response, now)
        };
        match verified {
            // The name is looked at last.
            Err(Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) if self.for_any_name => Ok(ServerCertVerified::assertion()),
            verified => verified,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.trust.provider.signature_verification_algorithms;
        verify_tls12_signature(message, certificate, signed, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.trust.provider.signature_verification_algorithms;
        verify_tls13_signature(message, certificate, signed, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let algorithms = &self.trust.provider.signature_verification_algorithms;
        algorithms.supported_schemes()
    }
}

#[derive(Debug)]
struct Callers {
    trust: Trust,
    authorities: Option<Arc<dyn ClientCertVerifier>>,
    is_required: bool,
}

impl ClientCertVerifier for Callers {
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
        if self.trust.knows(certificate) {
            return Ok(ClientCertVerified::assertion());
        }
        let authorities = self.authorities.as_ref().ok_or(NOBODY_VOUCHES)?;
        authorities.verify_client_cert(certificate, intermediates, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.trust.provider.signature_verification_algorithms;
        verify_tls12_signature(message, certificate, signed, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.trust.provider.signature_verification_algorithms;
        verify_tls13_signature(message, certificate, signed, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let algorithms = &self.trust.provider.signature_verification_algorithms;
        algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_config::keystore::KeyMaterialKind;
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

    fn own(name: &str, is_ca: IsCa) -> Issuer {
        CertifiedIssuer::self_signed(params(name, is_ca), KeyPair::generate().unwrap()).unwrap()
    }

    fn signed_by(issuer: &Issuer) -> CertificateDer<'static> {
        let key = KeyPair::generate().unwrap();
        let signed = params("admin", IsCa::NoCa).signed_by(&key, issuer);
        signed.unwrap().der().clone()
    }

    /// Whether callers and servers with this certificate are trusted.
    fn trusts(store: &Issuer, certificate: &CertificateDer<'_>) -> (bool, bool) {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), store.pem()).unwrap();
        let material = KeyMaterial {
            path: file.path().to_owned(),
            kind: KeyMaterialKind::Pem,
            password: None,
        };
        let trust = || Trust::read(Some(&material)).unwrap();
        let now = UnixTime::since_unix_epoch(std::time::Duration::from_millis(wall().0.try_into().unwrap()));
        let caller = trust().of_callers(true).verify_client_cert(certificate, &[], now);
        let name = ServerName::try_from("localhost").unwrap();
        let servers = trust().of_servers(false);
        let server = servers.verify_server_cert(certificate, &[], &name, &[], now);
        (caller.is_ok(), server.is_ok())
    }

    /// Or whoever has one could sign himself another, of a super user.
    #[test]
    fn only_authorities_vouch_for_others() {
        let unconstrained = IsCa::Ca(BasicConstraints::Unconstrained);
        for (is_ca, vouches) in [
            (unconstrained, true),
            (IsCa::NoCa, false),
            (IsCa::ExplicitNoCa, false),
        ] {
            let store = own("alice", is_ca);
            assert_eq!(trusts(&store, &signed_by(&store)), (vouches, vouches));
            assert_eq!(trusts(&store, store.der()), (true, true), "itself");
            assert_eq!(trusts(&store, own("alice", IsCa::NoCa).der()), (false, false));
        }
    }
}
