//! Loads key stores and trust stores and converts them to PEM for the TLS libraries.
//!
//! ```text
//!  PEM       ─────────────────────────▶ certificates ─▶ trust
//!  PKCS#12   ── decrypt with password ─▶              └▶ identity ◀─ private key (decrypted if needed)
//!  system CA certificates, if no trust store is configured ─▶ trust
//! ```
//!
//! Source: Kafka's `ssl.keystore.*` and `ssl.truststore.*`, and ZooKeeper's `ssl.keyStore.*` and
//! `ssl.trustStore.*`.

use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use p12_keystore::{Certificate, KeyStore, KeyStoreEntry, PrivateKeyChain};
use pkcs8::der::pem::{self, LineEnding};
use pkcs8::{EncryptedPrivateKeyInfo, SecretDocument};
use x509_cert::der::Decode;

use super::{JKS_MAGIC, KeyMaterial, KeyMaterialKind};

const ENCRYPTED_BEGIN: &str = "-----BEGIN ENCRYPTED PRIVATE KEY-----";
const ENCRYPTED_END: &str = "-----END ENCRYPTED PRIVATE KEY-----";

/// Error while loading a key store or trust store. Never contains a password.
#[derive(Debug, thiserror::Error)]
pub enum KeyMaterialError {
    /// The file cannot be read.
    #[error("{path}: {source}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The underlying I/O error.
        source: std::io::Error,
    },
    /// The file is invalid, or its password is wrong.
    #[error("{path}: {problem}")]
    Unusable {
        /// The file.
        path: PathBuf,
        /// The problem and its fix.
        problem: String,
    },
    /// Another of these errors, for a store that a configuration file names.
    #[error("{origin}={error}")]
    Configured {
        /// The configuration file and the key.
        origin: String,
        /// The error, whose message starts with the path of the store.
        error: Box<KeyMaterialError>,
    },
}

/// Returns the certificates of a trust store, in PEM.
///
/// # Errors
///
/// [`KeyMaterialError`] with the path of the file.
pub fn load_trust_store(material: &KeyMaterial) -> Result<String, KeyMaterialError> {
    read_trust_store(material).map_err(|error| with_origin(material, error))
}

fn read_trust_store(material: &KeyMaterial) -> Result<String, KeyMaterialError> {
    match material.kind {
        KeyMaterialKind::Pem => read_text(material),
        KeyMaterialKind::Pkcs12 => {
            let store = open_pkcs12(material)?;
            // As in Java, the certificate of a key entry is trusted too.
            let certificates = store.entries().filter_map(|(_, entry)| match entry {
                KeyStoreEntry::Certificate(certificate) => Some(certificate),
                KeyStoreEntry::PrivateKeyChain(chain) => chain.chain().first(),
                KeyStoreEntry::Secret(_) => None,
            });
            let text = certificates_to_pem(certificates);
            if text.is_empty() {
                return Err(material.unusable(
                    "the trust store contains no certificates; import one with keytool -importcert \
                     -trustcacerts",
                ));
            }
            Ok(text)
        }
    }
}

/// Returns the certificate chain and the private key of a key store, both in PEM.
///
/// # Errors
///
/// [`KeyMaterialError`] with the path of the file.
pub fn load_key_store(material: &KeyMaterial) -> Result<(String, String), KeyMaterialError> {
    read_key_store(material).map_err(|error| with_origin(material, error))
}

fn read_key_store(material: &KeyMaterial) -> Result<(String, String), KeyMaterialError> {
    match material.kind {
        KeyMaterialKind::Pem => {
            let text = read_text(material)?;
            let key = decrypt_pem_key(material, &text)?.unwrap_or_else(|| text.clone());
            Ok((text, key))
        }
        KeyMaterialKind::Pkcs12 => {
            let store = open_pkcs12(material)?;
            // The store may contain both a renewed certificate and the old one.
            let now = now();
            let Some(chain) = chains(&store).max_by_key(|chain| rank(chain, now)) else {
                return Err(material.unusable("the key store contains no private key with a certificate"));
            };
            let certificates = certificates_to_pem(chain.chain());
            Ok((certificates, to_pem("PRIVATE KEY", chain.key())))
        }
    }
}

fn with_origin(material: &KeyMaterial, error: KeyMaterialError) -> KeyMaterialError {
    match material.origin.clone() {
        Some(origin) => KeyMaterialError::Configured {
            origin,
            error: Box::new(error),
        },
        None => error,
    }
}

fn chains(store: &KeyStore) -> impl Iterator<Item = &PrivateKeyChain> {
    store.entries().filter_map(|(_, entry)| match entry {
        KeyStoreEntry::PrivateKeyChain(chain) => Some(chain),
        _ => None,
    })
}

/// Ranks a key's certificate: valid ones first, by latest start, then the rest by latest expiry. Returns
/// `None` if it cannot be parsed.
fn rank(chain: &PrivateKeyChain, now: Duration) -> Option<(bool, Duration)> {
    let certificate = x509_cert::Certificate::from_der(chain.chain().first()?.as_der()).ok()?;
    let validity = certificate.tbs_certificate.validity;
    let [begin, end] = [validity.not_before, validity.not_after].map(|time| time.to_unix_duration());
    let is_valid = (begin..=end).contains(&now);
    Some((is_valid, if is_valid { begin } else { end }))
}

#[expect(
    clippy::disallowed_methods,
    reason = "certificate validity depends on the wall clock"
)]
fn now() -> Duration {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    now.unwrap_or_default()
}

/// Decrypts the private key in a PEM text. Returns `None` if it has no encrypted key.
fn decrypt_pem_key(material: &KeyMaterial, text: &str) -> Result<Option<String>, KeyMaterialError> {
    if text.contains("Proc-Type: 4,ENCRYPTED") {
        return Err(material.unusable(
            "the private key uses OpenSSL's legacy encryption format; convert it with openssl pkcs8 -topk8",
        ));
    }
    let Some(begin) = text.find(ENCRYPTED_BEGIN) else {
        return Ok(None);
    };
    let end = text[begin..]
        .find(ENCRYPTED_END)
        .ok_or_else(|| material.unusable("the private key is truncated"))?;
    let key = &text[begin..begin + end + ENCRYPTED_END.len()];
    let Some(password) = &material.password else {
        return Err(material.unusable("the private key is encrypted, but no password is configured"));
    };
    let (_, encrypted) = SecretDocument::from_pem(key)
        .map_err(|error| material.unusable(format!("invalid private key: {error}")))?;
    let plaintext = EncryptedPrivateKeyInfo::try_from(encrypted.as_bytes())
        .and_then(|encrypted| encrypted.decrypt(password.0.as_bytes()))
        .map_err(|error| {
            material.unusable(format!(
                "cannot decrypt the private key; check the password ({error})"
            ))
        })?;
    Ok(Some(to_pem("PRIVATE KEY", plaintext.as_bytes())))
}

fn open_pkcs12(material: &KeyMaterial) -> Result<KeyStore, KeyMaterialError> {
    let bytes = read(material)?;
    let password = material
        .password
        .as_ref()
        .map_or("", |password| password.0.as_str());
    KeyStore::from_pkcs12(&bytes, password).map_err(|error| match error {
        p12_keystore::error::Error::MacError(_) => material.unusable("wrong store password"),
        error => material.unusable(format!("invalid or unsupported PKCS#12 store: {error}")),
    })
}

fn read_text(material: &KeyMaterial) -> Result<String, KeyMaterialError> {
    String::from_utf8(read(material)?)
        .map_err(|_| material.unusable("not a PEM file; set the store type, for example to PKCS12"))
}

fn read(material: &KeyMaterial) -> Result<Vec<u8>, KeyMaterialError> {
    let path = &material.path;
    let bytes = std::fs::read(path).map_err(|source| KeyMaterialError::Io {
        path: path.clone(),
        source,
    })?;
    if bytes.starts_with(&JKS_MAGIC) {
        let file = path.display();
        return Err(material.unusable(format!(
            "JKS key stores are not supported. Convert it with keytool -importkeystore -srckeystore \
                 {file} -destkeystore {file}.p12 -deststoretype PKCS12, and configure the new file"
        )));
    }
    Ok(bytes)
}

/// Returns the system's CA certificates in PEM, or an empty string if there are none.
pub fn system_ca_certificates() -> String {
    let found = rustls_native_certs::load_native_certs();
    for error in &found.errors {
        tracing::debug!(%error, "Skipped an unreadable system CA certificate");
    }
    found
        .certs
        .iter()
        .map(|certificate| to_pem("CERTIFICATE", certificate))
        .collect()
}

fn certificates_to_pem<'a>(certificates: impl IntoIterator<Item = &'a Certificate>) -> String {
    certificates
        .into_iter()
        .map(|certificate| to_pem("CERTIFICATE", certificate.as_der()))
        .collect()
}

fn to_pem(label: &'static str, der: &[u8]) -> String {
    pem::encode_string(label, LineEnding::LF, der).expect("the label is valid and the length cannot overflow")
}

impl KeyMaterial {
    fn unusable(&self, problem: impl Into<String>) -> KeyMaterialError {
        KeyMaterialError::Unusable {
            path: self.path.clone(),
            problem: problem.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_protocol::Secret;
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};

    use super::*;

    fn fixture(name: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../fixtures/tls")
            .join(name)
    }

    fn pem(path: PathBuf, password: Option<&str>) -> KeyMaterial {
        KeyMaterial {
            origin: None,
            path,
            kind: KeyMaterialKind::Pem,
            password: password.map(|text| Secret(text.to_owned())),
        }
    }

    #[test]
    fn encrypted_private_key_is_decrypted() {
        let (_, key) = load_key_store(&pem(fixture("encrypted-key.pem"), Some("test-password"))).unwrap();
        assert_eq!(key, std::fs::read_to_string(fixture("plain-key.pem")).unwrap());
    }

    #[test]
    fn password_errors_do_not_reveal_password() {
        let wrong = load_key_store(&pem(fixture("encrypted-key.pem"), Some("open-sesame")))
            .unwrap_err()
            .to_string();
        assert!(
            wrong.contains("check the password") && !wrong.contains("open-sesame"),
            "{wrong}"
        );
        let missing = load_key_store(&pem(fixture("encrypted-key.pem"), None))
            .unwrap_err()
            .to_string();
        assert!(missing.contains("no password is configured"), "{missing}");
    }

    #[test]
    fn jks_store_is_rejected_with_conversion_command() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("trust.jks");
        std::fs::write(&path, [&JKS_MAGIC[..], &[0, 0, 0, 2]].concat()).unwrap();
        for kind in [KeyMaterialKind::Pem, KeyMaterialKind::Pkcs12] {
            let material = KeyMaterial {
                origin: None,
                kind,
                ..pem(path.clone(), None)
            };
            let error = load_trust_store(&material).unwrap_err().to_string();
            assert!(
                error.contains("keytool -importkeystore") && error.contains("PKCS12"),
                "{error}"
            );
        }
    }

    #[test]
    fn missing_file_error_contains_path() {
        let error = load_trust_store(&pem(PathBuf::from("/nowhere/trust.pem"), None)).unwrap_err();
        assert!(error.to_string().starts_with("/nowhere/trust.pem: "), "{error}");
    }

    #[test]
    fn pkcs12_store_configured_as_pem_is_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("trust.p12");
        std::fs::write(&path, [0x30, 0x82, 0xff]).unwrap();
        let error = load_trust_store(&pem(path, None)).unwrap_err().to_string();
        assert!(error.contains("not a PEM file"), "{error}");
    }

    /// `keytool -importkeystore` adds a renewed certificate under a different alias.
    #[test]
    fn newest_valid_certificate_is_selected() {
        const PASSWORD: &str = "changeit";
        let mut store = KeyStore::new();
        let mut newest = String::new();
        for (alias, years) in [
            ("a", 2000..2090),
            ("b", 2010..2080),
            ("c", 1990..2020),
            ("d", 2070..2095),
        ] {
            let mut params = CertificateParams::new(vec!["c1".to_owned()]).unwrap();
            params.not_before = date_time_ymd(years.start, 1, 1);
            params.not_after = date_time_ymd(years.end, 1, 1);
            let key = KeyPair::generate().unwrap();
            let certificate = params.self_signed(&key).unwrap();
            let chain = [Certificate::from_der(certificate.der()).unwrap()];
            if alias == "b" {
                newest = certificates_to_pem(&chain);
            }
            let chain = PrivateKeyChain::new(key.serialize_der(), alias, chain);
            store.add_entry(alias, KeyStoreEntry::PrivateKeyChain(chain));
        }
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("node.p12");
        std::fs::write(&path, store.writer(PASSWORD).write().unwrap()).unwrap();
        let material = KeyMaterial {
            origin: None,
            kind: KeyMaterialKind::Pkcs12,
            ..pem(path, Some(PASSWORD))
        };
        assert_eq!(load_key_store(&material).unwrap().0, newest);
    }
}
