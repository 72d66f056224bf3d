//! Formats a certificate subject as Java does, which is the form that ACLs use:
//! `CN=broker1,OU=Kafka,O=Example\, Inc.`
//!
//! RDNs appear in reverse order. Attributes without an RFC 2253 keyword are written as an OID and a
//! hexadecimal value. Unlike the RFC, Java escapes every `=` and `#`, and all leading and trailing
//! whitespace.
//!
//! Source: RFC 2253; `X500Principal.getName()` of Java 17.

use std::borrow::Cow;

use x509_cert::Certificate;
use x509_cert::attr::AttributeTypeAndValue;
use x509_cert::der::{self, Decode, Encode, Tag, Tagged};

/// The attribute OIDs that have a keyword.
const NAMES: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];
/// Characters that are always escaped.
const ESCAPED: &str = ",=+<>#;\"\\";
/// Characters that are escaped at the start or end of a value.
const WHITESPACE: [char; 2] = [' ', '\r'];

/// Returns the subject of a DER-encoded certificate.
///
/// # Errors
///
/// Returns the parse error.
pub fn subject(certificate: &[u8]) -> Result<String, der::Error> {
    let certificate = Certificate::from_der(certificate)?;
    let mut parts = Vec::new();
    for part in certificate.tbs_certificate.subject.0.iter().rev() {
        let attributes: Result<Vec<String>, der::Error> = part.0.iter().map(attribute).collect();
        parts.push(attributes?.join("+"));
    }
    Ok(parts.join(","))
}

fn attribute(attribute: &AttributeTypeAndValue) -> Result<String, der::Error> {
    let id = attribute.oid.to_string();
    let name = NAMES.iter().find(|(known, _)| *known == id).map(|(_, name)| name);
    match (name, text(attribute)) {
        (Some(name), Some(text)) => Ok(format!("{name}={}", escaped(&text))),
        (name, _) => {
            let bytes = attribute.value.to_der()?;
            Ok(format!(
                "{}=#{}",
                name.unwrap_or(&id.as_str()),
                hex::encode(bytes)
            ))
        }
    }
}

/// Returns the value if it has a string type. Like Java, decodes every string type as UTF-8.
pub(super) fn text(attribute: &AttributeTypeAndValue) -> Option<Cow<'_, str>> {
    let is_text = matches!(
        attribute.value.tag(),
        Tag::Utf8String | Tag::PrintableString | Tag::Ia5String | Tag::TeletexString | Tag::BmpString
    );
    is_text.then(|| String::from_utf8_lossy(attribute.value.value()))
}

fn escaped(text: &str) -> String {
    let from = text.len() - text.trim_start_matches(WHITESPACE).len();
    let to = text.trim_end_matches(WHITESPACE).len();
    let mut out = String::new();
    for (index, character) in text.char_indices() {
        let is_padding = index < from || index >= to;
        match character {
            '\0' => out.push_str("\\00"),
            special if is_padding || ESCAPED.contains(special) => out.extend(['\\', special]),
            other => out.push(other),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use tokio_rustls::rustls::pki_types::CertificateDer;
    use tokio_rustls::rustls::pki_types::pem::PemObject;

    use super::*;

    #[test]
    fn subjects_match_java() {
        let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/../../fixtures/subjects");
        let expected = include_str!("../../../../fixtures/subjects/java-17.txt");
        let actual: Vec<String> = expected
            .lines()
            .filter_map(|line| line.split_once('\t'))
            .map(|(file, _)| {
                let certificate = CertificateDer::from_pem_file(format!("{dir}/{file}")).unwrap();
                format!("{file}\t{}", subject(&certificate).unwrap())
            })
            .collect();
        assert_eq!(actual, expected.lines().collect::<Vec<_>>());
    }

    #[test]
    fn malformed_certificate_is_rejected() {
        assert!(subject(b"").is_err());
        assert!(subject(&[0x30, 0x03, 0x02, 0x01, 0x00]).is_err());
    }
}
