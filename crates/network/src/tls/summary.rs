//! The properties of a server's certificate on which a client's decision rests.
//!
//! Source: RFC 5280.

use std::net::IpAddr;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kraft_bridge_config::keystore::common_name;
use kraft_bridge_protocol::Timestamp;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::der::oid::db::rfc5280::{ANY_EXTENDED_KEY_USAGE, ID_KP_SERVER_AUTH};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{AuthorityKeyIdentifier, ExtendedKeyUsage, SubjectAltName};
use x509_cert::time::Time;

/// A certificate that a server has presented. It is not verified. If it cannot be parsed, only its fingerprint is set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CertificateSummary {
    /// The SHA-256 digest of the certificate, in base64.
    pub fingerprint: String,
    /// The distinguished name of its subject.
    pub subject: String,
    /// The distinguished name of its issuer.
    pub issuer: String,
    /// The SHA-256 digest of its public key, in base64.
    pub key: String,
    /// The identifier of the issuer's key, in base64; `None` without that extension.
    pub issuer_key: Option<String>,
    /// The host names and addresses for which Java accepts it, in lower case.
    pub hosts: Vec<String>,
    /// The beginning of its validity.
    pub not_before: Timestamp,
    /// The inclusive end of its validity.
    pub not_after: Timestamp,
    /// False if its extended key usage excludes servers.
    pub is_for_servers: bool,
}

impl CertificateSummary {
    pub(crate) fn new(der: &[u8]) -> CertificateSummary {
        let digest = |bytes: &[u8]| STANDARD.encode(Sha256::digest(bytes));
        let Ok(Certificate {
            tbs_certificate: certificate,
            ..
        }) = Certificate::from_der(der)
        else {
            return CertificateSummary {
                fingerprint: digest(der),
                ..CertificateSummary::default()
            };
        };
        let authority = certificate.get::<AuthorityKeyIdentifier>().ok().flatten();
        let usage = certificate.get::<ExtendedKeyUsage>().ok().flatten();
        let names = certificate.get::<SubjectAltName>().ok().flatten();
        let hosts = names.iter().flat_map(|(_, names)| &names.0).filter_map(host);
        let timestamp =
            |time: Time| Timestamp(time.to_unix_duration().as_millis().try_into().unwrap_or(i64::MAX));
        CertificateSummary {
            fingerprint: digest(der),
            subject: certificate.subject.to_string(),
            issuer: certificate.issuer.to_string(),
            key: digest(certificate.subject_public_key_info.subject_public_key.raw_bytes()),
            issuer_key: authority
                .and_then(|(_, authority)| authority.key_identifier)
                .map(|id| STANDARD.encode(id.as_bytes())),
            hosts: hosts
                .chain(common_name::fallback_name(der))
                .map(|host| host.to_ascii_lowercase())
                .collect(),
            not_before: timestamp(certificate.validity.not_before),
            not_after: timestamp(certificate.validity.not_after),
            is_for_servers: usage.is_none_or(|(_, usage)| {
                usage.0.contains(&ID_KP_SERVER_AUTH) || usage.0.contains(&ANY_EXTENDED_KEY_USAGE)
            }),
        }
    }
}

fn host(name: &GeneralName) -> Option<String> {
    match name {
        GeneralName::DnsName(name) => Some(name.to_string()),
        GeneralName::IpAddress(address) => {
            let v4 = <[u8; 4]>::try_from(address.as_bytes()).map(IpAddr::from);
            let either = v4.or_else(|_| <[u8; 16]>::try_from(address.as_bytes()).map(IpAddr::from));
            Some(either.ok()?.to_string())
        }
        _ => None,
    }
}
