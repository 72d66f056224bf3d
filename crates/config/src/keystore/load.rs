//! Loads key stores and trust stores and converts them to PEM for the TLS libraries.
//!
//! ```text
//!  PEM ────────────────────────────────▶ certificates ─▶ trust
//!  JKS, PKCS#12 ── check or decrypt ───▶              └▶ identity ◀─ private key (decrypted if needed)
//!  system CA certificates, if no trust store is configured ─▶ trust
//! ```
//!
//! Source: Kafka's `ssl.keystore.*` and `ssl.truststore.*`, and ZooKeeper's `ssl.keyStore.*` and
//! `ssl.trustStore.*`.

use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use kraft_bridge_files::PathError;
use kraft_bridge_protocol::text::shell_quoted;
use p12_keystore::{Certificate, KeyStore, KeyStoreEntry};
use pkcs8::der::pem::{self, LineEnding};
use pkcs8::{EncryptedPrivateKeyInfo, SecretDocument};
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use x509_cert::der::Decode;

use super::jks::{self, JksError};
use super::{CertificateProblem, KeyMaterial, KeyMaterialKind, StorePassword};

/// The first bytes of a JCEKS store.
const JCEKS_MAGIC: [u8; 4] = [0xCE; 4];
const ENCRYPTED_BEGIN: &str = "-----BEGIN ENCRYPTED PRIVATE KEY-----";
const ENCRYPTED_END: &str = "-----END ENCRYPTED PRIVATE KEY-----";

/// Error while loading a key store or trust store. Never contains a password.
#[derive(Debug, thiserror::Error)]
pub enum KeyMaterialError {
    /// The file cannot be read.
    #[error(transparent)]
    Io(#[from] PathError),
    /// The password of the store or of its key is wrong or not set.
    #[error("{path}: {problem}")]
    WrongPassword {
        /// The file.
        path: PathBuf,
        /// The problem and its fix.
        problem: String,
    },
    /// The file is invalid or in an unsupported format.
    #[error("{path}: {problem}")]
    Unusable {
        /// The file.
        path: PathBuf,
        /// The problem and its fix.
        problem: String,
    },
    /// The key in a key store is not supported.
    #[error("{path}: {problem}; {}", problem.fix(path.to_str(), None))]
    Unsupported {
        /// The file.
        path: PathBuf,
        /// The problem with the key's certificate.
        problem: CertificateProblem,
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

impl KeyMaterialError {
    /// Returns the error without the configuration file and key that name the store.
    pub fn cause(&self) -> &KeyMaterialError {
        match self {
            Self::Configured { error, .. } => error.cause(),
            _ => self,
        }
    }
}

/// Returns the certificates of a trust store, in PEM.
///
/// # Errors
///
/// [`KeyMaterialError`] with the path of the file.
pub fn load_trust_store(material: &KeyMaterial) -> Result<String, KeyMaterialError> {
    read_trust_store(material).map_err(|error| material.with_origin(error))
}

fn read_trust_store(material: &KeyMaterial) -> Result<String, KeyMaterialError> {
    let bytes = read(material)?;
    // As in Java, the certificate of a key entry is trusted too.
    let text = match material.kind {
        KeyMaterialKind::Pem => return into_text(material, bytes),
        KeyMaterialKind::JksOrPkcs12 if bytes.starts_with(&jks::MAGIC) => {
            let entries = open_jks(material, &bytes)?;
            certificates_to_pem(entries.iter().filter_map(|entry| entry.chain.first().copied()))
        }
        KeyMaterialKind::JksOrPkcs12 => {
            let store = open_pkcs12(material, &bytes)?;
            let certificates = store.entries().filter_map(|(_, entry)| match entry {
                KeyStoreEntry::Certificate(certificate) => Some(certificate),
                KeyStoreEntry::PrivateKeyChain(chain) => chain.chain().first(),
                KeyStoreEntry::Secret(_) => None,
            });
            certificates_to_pem(certificates.map(Certificate::as_der))
        }
    };
    if text.is_empty() {
        return Err(material.unusable(
            "the trust store contains no certificates; import one with keytool -importcert -trustcacerts",
        ));
    }
    Ok(text)
}

/// Returns the certificate chain and the private key of a key store, both in PEM.
///
/// # Errors
///
/// [`KeyMaterialError`] with the path of the file.
pub fn load_key_store(material: &KeyMaterial) -> Result<(String, String), KeyMaterialError> {
    read_key_store(material).map_err(|error| material.with_origin(error))
}

fn read_key_store(material: &KeyMaterial) -> Result<(String, String), KeyMaterialError> {
    let bytes = read(material)?;
    let (chain, key) = match material.kind {
        KeyMaterialKind::Pem => {
            let text = into_text(material, bytes)?;
            let key = decrypt_pem_key(material, &text)?.unwrap_or_else(|| text.clone());
            (text, key)
        }
        KeyMaterialKind::JksOrPkcs12 if bytes.starts_with(&jks::MAGIC) => {
            let entries = open_jks(material, &bytes)?.into_iter();
            let keys = entries.filter_map(|entry| Some((entry.chain, entry.key?)));
            let (chain, key) = select_key(material, keys)?;
            let password = &material.key_password;
            let key = key.decrypt(password.text().unwrap_or_default());
            let key = key.ok_or_else(|| material.wrong_password("key", password))?;
            (chain, to_pem("PRIVATE KEY", &key))
        }
        KeyMaterialKind::JksOrPkcs12 => {
            let store = open_pkcs12(material, &bytes)?;
            let keys = store.entries().filter_map(|(_, entry)| match entry {
                KeyStoreEntry::PrivateKeyChain(entry) => Some((
                    entry.chain().iter().map(Certificate::as_der).collect(),
                    entry.key(),
                )),
                _ => None,
            });
            let (chain, key) = select_key(material, keys)?;
            (chain, to_pem("PRIVATE KEY", key))
        }
    };
    match pem_certificates(&chain)
        .first()
        .and_then(|leaf| CertificateProblem::of_key(leaf))
    {
        Some(problem) => Err(KeyMaterialError::Unsupported {
            path: material.file.to_string().into(),
            problem,
        }),
        None => Ok((chain, key)),
    }
}

/// Selects one of a store's keys, and returns it with its chain in PEM. A store may contain both a renewed
/// certificate and the old one.
fn select_key<'a, K>(
    material: &KeyMaterial,
    keys: impl Iterator<Item = (Vec<&'a [u8]>, K)>,
) -> Result<(String, K), KeyMaterialError> {
    let now = now();
    let keys = keys.filter(|(chain, _)| !chain.is_empty());
    let (chain, key) = keys
        .max_by_key(|(chain, _)| rank(chain[0], now))
        .ok_or_else(|| material.unusable("the key store contains no private key with a certificate"))?;
    Ok((certificates_to_pem(chain), key))
}

/// Ranks a key's certificate: those with a supported key first; among them valid ones, by latest start, then
/// the rest by latest expiry. Returns `None` if it cannot be parsed.
fn rank(der: &[u8], now: Duration) -> Option<(bool, bool, Duration)> {
    let certificate = x509_cert::Certificate::from_der(der).ok()?;
    let validity = certificate.tbs_certificate.validity;
    let [begin, end] = [validity.not_before, validity.not_after].map(|time| time.to_unix_duration());
    let is_valid = (begin..=end).contains(&now);
    let is_supported = CertificateProblem::of_key(der).is_none();
    Some((is_supported, is_valid, if is_valid { begin } else { end }))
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
    let Some(password) = material.key_password.text() else {
        return Err(material.wrong_password("key", &material.key_password));
    };
    let (_, encrypted) = SecretDocument::from_pem(key)
        .map_err(|error| material.unusable(format!("invalid private key: {error}")))?;
    let plaintext = EncryptedPrivateKeyInfo::try_from(encrypted.as_bytes())
        .and_then(|encrypted| encrypted.decrypt(password))
        .map_err(|error| {
            material.unusable(format!(
                "cannot decrypt the private key ({error}); check {}",
                material.key_password.key
            ))
        })?;
    Ok(Some(to_pem("PRIVATE KEY", plaintext.as_bytes())))
}

fn open_jks<'a>(material: &KeyMaterial, bytes: &'a [u8]) -> Result<Vec<jks::Entry<'a>>, KeyMaterialError> {
    jks::decode(bytes, material.password.text()).map_err(|error| match error {
        JksError::WrongPassword => material.wrong_password("store", &material.password),
        JksError::Corrupt(position) => material.unusable(format!(
            "the JKS store is truncated or corrupt at byte {position}; copy it again"
        )),
    })
}

fn open_pkcs12(material: &KeyMaterial, bytes: &[u8]) -> Result<KeyStore, KeyMaterialError> {
    KeyStore::from_pkcs12(bytes, material.password.text().unwrap_or_default()).map_err(|error| match error {
        p12_keystore::error::Error::MacError(_) => material.wrong_password("store", &material.password),
        error => material.unusable(format!(
            "neither a JKS store nor a supported PKCS#12 store ({error}); for a PEM file, set the store \
             type to PEM"
        )),
    })
}

fn into_text(material: &KeyMaterial, bytes: Vec<u8>) -> Result<String, KeyMaterialError> {
    String::from_utf8(bytes)
        .map_err(|_| material.unusable("not a PEM file; set the store type to JKS or PKCS12"))
}

fn read(material: &KeyMaterial) -> Result<Vec<u8>, KeyMaterialError> {
    let bytes = material.file.read()?;
    if bytes.starts_with(&JCEKS_MAGIC) {
        let file = shell_quoted(&material.file.to_string());
        return Err(material.unusable(format!(
            "JCEKS stores are not supported; convert it with `keytool -importkeystore -srckeystore {file} \
             -srcstoretype JCEKS -destkeystore {file}.jks -deststoretype JKS`, and configure the new file"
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
    certificates_to_pem(found.certs.iter().map(|certificate| &**certificate))
}

/// Returns the well-formed certificates in a PEM text.
pub fn pem_certificates(pem: &str) -> Vec<CertificateDer<'static>> {
    CertificateDer::pem_slice_iter(pem.as_bytes()).flatten().collect()
}

fn certificates_to_pem<'a>(certificates: impl IntoIterator<Item = &'a [u8]>) -> String {
    let certificates = certificates.into_iter();
    certificates.map(|der| to_pem("CERTIFICATE", der)).collect()
}

fn to_pem(label: &'static str, der: &[u8]) -> String {
    pem::encode_string(label, LineEnding::LF, der).expect("the label is valid and the length cannot overflow")
}

impl StorePassword {
    fn text(&self) -> Option<&str> {
        self.value.as_ref().map(|password| password.0.as_str())
    }
}

impl KeyMaterial {
    /// Returns the error for a password that does not open the `subject`, which is "store" or "key".
    fn wrong_password(&self, subject: &str, password: &StorePassword) -> KeyMaterialError {
        let key = &password.key;
        let error = |problem| KeyMaterialError::WrongPassword {
            path: self.file.to_string().into(),
            problem,
        };
        let Some(text) = password.text() else {
            return error(format!("the {subject} has a password; set {key}"));
        };
        let mut problem = format!("wrong {subject} password; check {key}");
        if subject == "key" && *key == self.password.key {
            problem += &format!(
                ", which must also be the key's password: change that with `keytool -keypasswd -keystore {} \
                 -alias ALIAS`",
                shell_quoted(&self.file.to_string())
            );
        }
        if !text.is_ascii() {
            problem += ". Properties files are read as ISO-8859-1, so write other characters as \\uXXXX";
        }
        error(problem)
    }

    /// Adds the configuration file and key that name this store to one of its errors.
    pub fn with_origin(&self, error: KeyMaterialError) -> KeyMaterialError {
        match self.origin.clone() {
            Some(origin) => KeyMaterialError::Configured {
                origin,
                error: Box::new(error),
            },
            None => error,
        }
    }

    /// Returns the error for a problem with this store's contents.
    pub fn unusable(&self, problem: impl Into<String>) -> KeyMaterialError {
        KeyMaterialError::Unusable {
            path: self.file.to_string().into(),
            problem: problem.into(),
        }
    }
}
