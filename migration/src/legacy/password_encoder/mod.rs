//! Kafka's encrypted format for passwords in ZooKeeper. It stores every parameter except the secret.
//!
//! ```text
//! keyFactoryAlgorithm:PBKDF2WithHmacSHA512,cipherAlgorithm:AES/CBC/PKCS5Padding,keyLength:128,salt:…,iterations:4096,
//! initializationVector:…,encryptedPassword:…,passwordLength:6                       (GCM adds authenticationTagLength)
//!
//!  secret ──PBKDF2(salt, iterations)──▶ key ──AES(initializationVector)──▶ plaintext of passwordLength UTF-16 units
//! ```
//!
//! The pairs can be in any order, surrounding whitespace is ignored, and each pair is split at its last
//! colon. The secret is the brokers' `password.encoder.secret`, or the previous one during a rotation.
//!
//! Source: KIP-226; checked against `fixtures/passwords/`.

mod broker_configs;
mod cipher;

use std::collections::BTreeMap;
use std::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
pub(super) use broker_configs::decrypt_passwords;
pub use broker_configs::is_password;
use cipher::{Cipher, DeriveKey};
use kraft_bridge_protocol::{NodeId, Secret};
use sha2::{Digest, Sha512};

/// Maximum accepted iteration count. With more, each password would take minutes to decrypt.
const ITERATIONS_MAX: u32 = 10_000_000;

/// The brokers' default iteration count.
const ITERATIONS: u32 = 4096;
/// Salt length, in bytes.
const SALT_LENGTH: usize = 256;

/// Encrypts and decrypts passwords with the brokers' secret.
#[derive(Clone, Debug)]
pub struct PasswordEncoder {
    /// The current secret, followed by the old one if any.
    secrets: Vec<Secret<String>>,
    /// The encoders that replace this one for single brokers.
    brokers: BTreeMap<NodeId, PasswordEncoder>,
}

/// Error while decrypting a password. Never contains any part of it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PasswordError {
    /// The value is not in Kafka's format.
    #[error("{0}")]
    Malformed(String),
    /// The algorithm is not supported. The password must be set again with a supported one.
    #[error("{0:?} is not supported")]
    Unsupported(String),
    /// None of the secrets decrypts the value.
    #[error("it was encrypted with a different password.encoder.secret")]
    WrongSecret,
}

impl PasswordEncoder {
    /// Creates an encoder from `password.encoder.secret` and the optional `password.encoder.old.secret`.
    pub fn new(secret: Secret<String>, old_secret: Option<Secret<String>>) -> PasswordEncoder {
        PasswordEncoder {
            secrets: std::iter::once(secret).chain(old_secret).collect(),
            brokers: BTreeMap::new(),
        }
    }

    /// Combines the encoders of single brokers. All other brokers get `default`, or else the first of them.
    pub(crate) fn combine(
        default: Option<PasswordEncoder>,
        brokers: BTreeMap<NodeId, PasswordEncoder>,
    ) -> Option<PasswordEncoder> {
        let secrets = default.as_ref().or(brokers.values().next())?.secrets.clone();
        Some(PasswordEncoder { secrets, brokers })
    }

    /// Returns the encoder for the configs of a broker, or for the cluster-wide defaults if `broker` is `None`.
    pub fn for_broker(&self, broker: Option<NodeId>) -> &PasswordEncoder {
        broker.and_then(|id| self.brokers.get(&id)).unwrap_or(self)
    }

    /// Returns true if both encrypt with the same secret.
    pub fn has_same_secret(&self, other: &PasswordEncoder) -> bool {
        self.secrets.first() == other.secrets.first()
    }

    /// Decrypts an encoded password.
    ///
    /// # Errors
    ///
    /// [`PasswordError`] if the value is malformed, its algorithm is unsupported, or the secret is wrong.
    pub fn decode(&self, text: &str) -> Result<Secret<String>, PasswordError> {
        let encoded = EncodedPassword::parse(text)?;
        self.secrets
            .iter()
            .find_map(|secret| encoded.decrypt(secret))
            .ok_or(PasswordError::WrongSecret)
    }

    /// Encrypts a password with the current secret and the defaults of Kafka 3.9.
    ///
    /// `seed` must be random and unique per password; the salt and the initialization vector are derived from
    /// it.
    pub fn encode(&self, plaintext: &str, seed: [u8; 32]) -> String {
        let blocks =
            (0..=u8::MAX).flat_map(|block| Sha512::new_with_prefix(seed).chain_update([block]).finalize());
        let random: Vec<u8> = blocks.take(SALT_LENGTH + 16).collect();
        let (salt, iv) = random.split_at(SALT_LENGTH);
        let iv = iv.try_into().expect("exactly 16 bytes follow the salt");
        encode(&self.secrets[0], plaintext, salt, iv)
    }
}

fn encode(secret: &Secret<String>, plaintext: &str, salt: &[u8], initialization_vector: [u8; 16]) -> String {
    let mut key = [0; 16];
    pbkdf2::pbkdf2_hmac::<Sha512>(secret.0.as_bytes(), salt, ITERATIONS, &mut key);
    let encrypted = cipher::encrypt(key, initialization_vector, plaintext.as_bytes());
    format!(
        "keyFactoryAlgorithm:PBKDF2WithHmacSHA512,cipherAlgorithm:AES/CBC/PKCS5Padding,keyLength:128,salt:{},\
         iterations:{ITERATIONS},initializationVector:{},encryptedPassword:{},passwordLength:{}",
        STANDARD.encode(salt),
        STANDARD.encode(initialization_vector),
        STANDARD.encode(encrypted),
        plaintext.encode_utf16().count()
    )
}

/// Returns whether a value looks like the output of Kafka's password encoder.
pub fn is_encoded(text: &str) -> bool {
    let pairs = pairs(text);
    pairs.contains_key("encryptedPassword") && pairs.contains_key("cipherAlgorithm")
}

/// A parsed encrypted password.
struct EncodedPassword {
    derive_key: DeriveKey,
    cipher: Cipher,
    /// Key length, in bytes.
    key_length: usize,
    salt: Vec<u8>,
    iterations: u32,
    initialization_vector: Vec<u8>,
    encrypted: Vec<u8>,
    /// Plaintext length, in UTF-16 code units.
    length: usize,
}

impl EncodedPassword {
    fn parse(text: &str) -> Result<EncodedPassword, PasswordError> {
        let pairs = pairs(text);
        let cipher = Cipher::from_name(required(&pairs, "cipherAlgorithm")?)?;
        let iterations = number(&pairs, "iterations")?;
        if !(1..=ITERATIONS_MAX).contains(&iterations) {
            return Err(malformed(format_args!(
                "iterations is {iterations}; expected 1 to {ITERATIONS_MAX}"
            )));
        }
        let key_length: usize = number(&pairs, "keyLength")?;
        if !matches!(key_length, 128 | 192 | 256) {
            return Err(malformed(format_args!(
                "keyLength is {key_length}; expected 128, 192 or 256"
            )));
        }
        if pairs
            .get("authenticationTagLength")
            .is_some_and(|bits| *bits != "128")
        {
            return Err(malformed("authenticationTagLength is not 128"));
        }
        Ok(EncodedPassword {
            derive_key: cipher::key_factory(required(&pairs, "keyFactoryAlgorithm")?)?,
            cipher,
            key_length: key_length / 8,
            salt: bytes(&pairs, "salt")?,
            iterations,
            initialization_vector: bytes(&pairs, "initializationVector")?,
            encrypted: bytes(&pairs, "encryptedPassword")?,
            length: number(&pairs, "passwordLength")?,
        })
    }

    /// Returns the plaintext, or `None` if `secret` is wrong.
    fn decrypt(&self, secret: &Secret<String>) -> Option<Secret<String>> {
        let mut key = [0; 32];
        let key = &mut key[..self.key_length];
        (self.derive_key)(secret.0.as_bytes(), &self.salt, self.iterations, key);
        let plaintext = self
            .cipher
            .decrypt(key, &self.initialization_vector, &self.encrypted)?;
        String::from_utf8(plaintext)
            .ok()
            .filter(|plaintext| plaintext.encode_utf16().count() == self.length)
            .map(Secret)
    }
}

fn pairs(text: &str) -> BTreeMap<&str, &str> {
    text.split(',')
        .filter_map(|pair| pair.trim().rsplit_once(':'))
        .map(|(name, value)| (name.trim(), value.trim()))
        .collect()
}

fn required<'a>(pairs: &BTreeMap<&str, &'a str>, name: &str) -> Result<&'a str, PasswordError> {
    pairs
        .get(name)
        .copied()
        .ok_or_else(|| malformed(format_args!("{name} is missing")))
}

fn number<T: FromStr>(pairs: &BTreeMap<&str, &str>, name: &str) -> Result<T, PasswordError> {
    required(pairs, name)?
        .parse()
        .map_err(|_| malformed(format_args!("{name} is not a number")))
}

fn bytes(pairs: &BTreeMap<&str, &str>, name: &str) -> Result<Vec<u8>, PasswordError> {
    STANDARD
        .decode(required(pairs, name)?)
        .map_err(|_| malformed(format_args!("{name} is not base64")))
}

fn malformed(problem: impl std::fmt::Display) -> PasswordError {
    PasswordError::Malformed(problem.to_string())
}

#[cfg(test)]
mod tests;
