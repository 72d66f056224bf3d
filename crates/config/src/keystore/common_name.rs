//! Host names in a certificate's common name (CN), which Java accepts and webpki ignores.
//!
//! Source: RFC 6125, 6.4.4; Java's `HostnameChecker`.

use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{NameConstraints, SubjectAltName};

use super::subject::text;

const COMMON_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.4.3");

/// Returns the most specific CN of a DER certificate, unless it has a DNS subject alternative name.
pub fn fallback_name(certificate: &[u8]) -> Option<String> {
    let certificate = Certificate::from_der(certificate).ok()?.tbs_certificate;
    if let Some((_, names)) = certificate.get::<SubjectAltName>().ok()?
        && names.0.iter().any(|name| matches!(name, GeneralName::DnsName(_)))
    {
        return None;
    }
    let mut attributes = certificate.subject.0.iter().rev().flat_map(|part| part.0.iter());
    let name = attributes.find(|attribute| attribute.oid == COMMON_NAME)?;
    Some(text(name)?.into_owned())
}

/// Returns whether a CN names the host. As in webpki, a wildcard is the whole first label of at least three.
pub fn matches_host(name: &str, host: &str) -> bool {
    let host = host.strip_suffix('.').unwrap_or(host);
    match (name.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, host_domain))) => {
            domain.contains('.') && domain.eq_ignore_ascii_case(host_domain)
        }
        _ => name.eq_ignore_ascii_case(host),
    }
}

/// Returns whether a DER certificate is well-formed and has no name constraints.
pub fn is_unconstrained(certificate: &[u8]) -> bool {
    Certificate::from_der(certificate)
        .is_ok_and(|certificate| matches!(certificate.tbs_certificate.get::<NameConstraints>(), Ok(None)))
}
