//! Stores whose content is in the configuration, as in `ssl.keystore.key`.
//!
//! Source: KIP-651.

use itertools::Itertools;

use super::StoreKeys;
use crate::{ConfigError, Properties};

const DASHES: &str = "-----";
/// The number of characters in a line of Base64 (RFC 7468).
const LINE_LENGTH: usize = 64;

/// Returns the content of a store as a PEM file, with the first key that sets it; `None` if no key does.
pub(super) fn text(
    properties: &Properties,
    keys: StoreKeys,
) -> Result<Option<(&'static str, String)>, ConfigError> {
    let mut names = keys.inline.iter().map(|(key, _)| *key);
    let Some(first) = names.find(|key| properties.non_empty(key).is_some()) else {
        return Ok(None);
    };
    if properties.non_empty(keys.location).is_some() {
        let problem = format!("{} is set too; remove one of them", keys.location);
        return Err(properties.invalid_secret(first, problem));
    }
    if properties.string(keys.kind)? != Some("PEM") {
        return Err(properties.invalid_secret(first, format!("it requires {}=PEM", keys.kind)));
    }
    let mut text = String::new();
    for &(key, label) in keys.inline {
        let value = properties.string(key)?;
        let value = value.ok_or_else(|| properties.missing(key, format!("{first} requires it")))?;
        let blocks = blocks(value, label);
        if blocks.is_empty() {
            return Err(properties.invalid_secret(key, format!("expected a {label} in PEM")));
        }
        text += &blocks;
    }
    Ok(Some((first, text)))
}

/// Returns the blocks whose labels end with `label`, in lines of the standard length. Kafka accepts any whitespace in
/// a block, and a value that continues over several lines has no line breaks.
fn blocks(value: &str, label: &str) -> String {
    let mut text = String::new();
    for (begin, body, end) in value.split(DASHES).tuple_windows() {
        if begin.starts_with("BEGIN") && begin.ends_with(label) {
            let lines = body
                .chars()
                .filter(|char| !char.is_whitespace())
                .chunks(LINE_LENGTH);
            let body = lines.into_iter().map(String::from_iter).join("\n");
            text += &format!("{DASHES}{begin}{DASHES}\n{body}\n{DASHES}{end}{DASHES}\n");
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use rcgen::KeyPair;

    use crate::keystore::{load_key_store, load_trust_store, pem_certificates};
    use crate::{ClientTls, ConfigError, Properties};

    const TYPES: &str = "ssl.keystore.type=PEM\nssl.truststore.type=PEM\n";

    fn decode(text: &str) -> Result<ClientTls, ConfigError> {
        ClientTls::decode(&Properties::decode(Path::new("f"), text.as_bytes())?)
    }

    #[test]
    fn any_whitespace_separates_the_lines() {
        let own = rcgen::generate_simple_self_signed(["a".to_owned()]).unwrap();
        for separator in [r"\n", " ", " \\\n   ", "\\n\\\n"] {
            let [key, certificate] = [own.signing_key.serialize_pem(), own.cert.pem()]
                .map(|pem| pem.trim_end().replace('\n', separator));
            let tls = decode(&format!(
                "{TYPES}ssl.keystore.key={key}\nssl.keystore.certificate.chain={certificate}\n\
                 ssl.truststore.certificates={certificate} {certificate}"
            ));

            let tls = tls.unwrap();
            assert!(!format!("{tls:?}").contains("BEGIN"));
            let (chain, key) = load_key_store(&tls.identity.unwrap()).unwrap();
            assert_eq!(pem_certificates(&chain), [own.cert.der().clone()]);
            assert_eq!(
                KeyPair::from_pem(&key).unwrap().serialize_der(),
                own.signing_key.serialize_der()
            );
            assert_eq!(
                pem_certificates(&load_trust_store(&tls.trust.unwrap()).unwrap()).len(),
                2
            );
        }
    }

    #[test]
    fn errors_name_the_key_but_not_its_value() {
        let key = "ssl.keystore.key=-----BEGIN PRIVATE KEY----- hush -----END PRIVATE KEY-----\n";
        for (text, expected) in [
            (key.to_owned(), "requires ssl.keystore.type=PEM"),
            (
                format!("{TYPES}{key}"),
                "ssl.keystore.certificate.chain is missing",
            ),
            (
                format!("{TYPES}{key}ssl.keystore.location=/k"),
                "ssl.keystore.location is set too",
            ),
            (
                format!("{TYPES}ssl.truststore.certificates=hush"),
                "expected a CERTIFICATE",
            ),
        ] {
            let error = decode(&text).unwrap_err().to_string();
            assert!(error.contains(expected) && !error.contains("hush"), "{error}");
        }
    }
}
