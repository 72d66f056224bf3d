//! Ed25519 signatures of reports, with keys from `openssl genpkey -algorithm ed25519`.
//!
//! ```text
//! signed bytes   "kraft-bridge parity report 1" LF, then the report's canonical JSON (see `canonical`)
//! publicKey      Base64 of the DER SubjectPublicKeyInfo: the body of a PEM PUBLIC KEY file
//! value          Base64 of the 64-byte signature
//! fingerprint    SHA-256 of the DER SubjectPublicKeyInfo, hexadecimal
//! ```
//!
//! Source: RFC 8032 (Ed25519), RFC 8410 (its keys in PKCS#8 and SubjectPublicKeyInfo).

use std::fs;
use std::path::Path;

use anyhow::{Context, bail, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ed25519_dalek::pkcs8::{DecodePrivateKey, DecodePublicKey, EncodePublicKey};
use ed25519_dalek::{Signer, SigningKey, VerifyingKey};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// Domain separation prefix, so that no other signature by the same key is valid for a report.
const CONTEXT: &str = "kraft-bridge parity report 1\n";
/// The only supported algorithm.
const ALGORITHM: &str = "Ed25519";

/// The signature in a signed envelope.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct Signature {
    algorithm: String,
    public_key: String,
    value: String,
}

/// Reason why a signature is invalid.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SignatureError {
    /// The algorithm is not supported.
    #[error("unsupported signature algorithm {0:?}; only Ed25519 is supported")]
    Algorithm(String),
    /// The public key or the signature value is malformed.
    #[error("the signature's {0} is malformed")]
    Malformed(&'static str),
    /// The signature does not match the report.
    #[error("the signature does not match; the report or the signature was modified after signing")]
    Mismatch,
}

/// An Ed25519 signing key.
#[derive(derive_more::Debug)]
#[debug("PrivateKey([redacted])")]
pub(crate) struct PrivateKey(SigningKey);

impl PrivateKey {
    /// Returns the key that verifies this key's signatures.
    pub(crate) fn public_key(&self) -> PublicKey {
        PublicKey(self.0.verifying_key())
    }

    /// Reads a PKCS#8 PEM file.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable, encrypted or not an Ed25519 private key.
    pub(crate) fn read(path: &Path) -> anyhow::Result<PrivateKey> {
        let (pem, file) = (read_text(path)?, path.display());
        ensure!(
            !pem.contains("ENCRYPTED"),
            "{file}: encrypted keys are not supported; write a temporary decrypted copy with `openssl pkey -in \
             {file} -out KEY`"
        );
        let Ok(key) = SigningKey::from_pkcs8_pem(&pem) else {
            bail!(
                "{file}: not an Ed25519 private key in PKCS#8 PEM format; create one with `openssl genpkey \
                 -algorithm ed25519 -out KEY`"
            );
        };
        Ok(PrivateKey(key))
    }

    /// Signs the canonical text of a report.
    pub(super) fn sign(&self, canonical: &str) -> Signature {
        let value = self.0.sign(&signed_bytes(canonical));
        Signature {
            algorithm: ALGORITHM.to_owned(),
            public_key: STANDARD.encode(self.public_key().der()),
            value: STANDARD.encode(value.to_bytes()),
        }
    }
}

/// An Ed25519 public key that identifies a signer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PublicKey(VerifyingKey);

impl PublicKey {
    /// Reads a SubjectPublicKeyInfo PEM file.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable or not an Ed25519 public key.
    pub(crate) fn read(path: &Path) -> anyhow::Result<PublicKey> {
        let Ok(key) = VerifyingKey::from_public_key_pem(&read_text(path)?) else {
            bail!(
                "{}: not an Ed25519 public key in PEM format; derive it from the private key with `openssl pkey \
                 -in KEY -pubout`",
                path.display()
            );
        };
        Ok(PublicKey(key))
    }

    /// Returns the hex SHA-256 of the SubjectPublicKeyInfo, like `openssl pkey -pubout -outform DER |
    /// sha256sum`.
    pub(crate) fn fingerprint(&self) -> String {
        hex::encode(Sha256::digest(self.der()))
    }

    fn der(&self) -> Vec<u8> {
        let der = self.0.to_public_key_der();
        der.expect("an Ed25519 public key has a fixed 44-byte encoding")
            .into_vec()
    }
}

impl Signature {
    /// Returns the public key in the signature, without verifying anything.
    ///
    /// # Errors
    ///
    /// [`SignatureError`] if the algorithm is unsupported or the key is malformed.
    pub(crate) fn signer(&self) -> Result<PublicKey, SignatureError> {
        if self.algorithm != ALGORITHM {
            return Err(SignatureError::Algorithm(self.algorithm.clone()));
        }
        let der = STANDARD.decode(&self.public_key).ok();
        let key = der.and_then(|der| VerifyingKey::from_public_key_der(&der).ok());
        key.map(PublicKey).ok_or(SignatureError::Malformed("public key"))
    }

    /// Verifies the signature against a report's canonical text and returns the signer's key.
    ///
    /// # Errors
    ///
    /// [`SignatureError`] if the signature is invalid.
    pub(super) fn verify(&self, canonical: &str) -> Result<PublicKey, SignatureError> {
        let signer = self.signer()?;
        let value = STANDARD.decode(&self.value).ok();
        let value = value.and_then(|value| ed25519_dalek::Signature::from_slice(&value).ok());
        let value = value.ok_or(SignatureError::Malformed("value"))?;
        // Strict verification rejects malleable signatures and weak keys.
        let checked = signer.0.verify_strict(&signed_bytes(canonical), &value);
        checked.map(|()| signer).map_err(|_| SignatureError::Mismatch)
    }
}

fn signed_bytes(canonical: &str) -> Vec<u8> {
    [CONTEXT, canonical].concat().into_bytes()
}

fn read_text(path: &Path) -> anyhow::Result<String> {
    fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
}

#[cfg(test)]
mod tests;
