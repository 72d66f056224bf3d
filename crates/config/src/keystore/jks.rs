//! Reads JKS, the format that keytool wrote by default up to Java 8.
//!
//! ```text
//!  store        magic u32, version u32, count u32, entries, SHA-1 of the password and all of this
//!  entry        tag u32, alias, creation time u64, then by tag:
//!                 1: encrypted key, count u32, certificates (leaf first)
//!                 2: trusted certificate
//!  certificate  type (from version 2 on), DER
//! ```
//!
//! Numbers are big-endian. Text has a 16-bit length, and other data a 32-bit length. Passwords are hashed as
//! UTF-16.
//!
//! The `jks` crate (0.3.3) is not used, because it cannot express a password outside Latin-1, always requires
//! the store password, and allocates by declared lengths. This reader only borrows from its input.
//!
//! Source: the formats of OpenJDK's `JavaKeyStore` and `KeyProtector`.

use pkcs8::ObjectIdentifier;
use pkcs8::der::asn1::{AnyRef, OctetStringRef, SequenceRef};
use pkcs8::der::{Decode, Reader as _};
use pkcs8::spki::AlgorithmIdentifierRef;
use sha1::{Digest, Sha1};

/// The first bytes of a JKS store.
pub(super) const MAGIC: [u8; 4] = [0xFE, 0xED, 0xFE, 0xED];
/// Constant that the store's digest covers after the password.
const DIGEST_SALT: &[u8] = b"Mighty Aphrodite";
/// The only key encryption algorithm of JKS.
const KEY_PROTECTOR: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.6.1.4.1.42.2.17.1.1");
const SHA1_BYTES: usize = 20;

/// Error while reading a JKS store.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum JksError {
    /// The field at this byte offset is truncated or invalid.
    Corrupt(usize),
    /// The digest does not match. Modified contents cannot be distinguished from a wrong password.
    WrongPassword,
}

/// A trusted certificate, or a private key with its certificate chain.
#[derive(Debug)]
pub(super) struct Entry<'a> {
    /// The certificates in DER, leaf first.
    pub(super) chain: Vec<&'a [u8]>,
    /// The private key; `None` for a trusted certificate.
    pub(super) key: Option<EncryptedKey<'a>>,
}

/// Returns the entries of a store. As in Java, its integrity is checked only if there is a `password`.
///
/// # Errors
///
/// [`JksError`] if the store is corrupt or the password is wrong.
pub(super) fn decode<'a>(bytes: &'a [u8], password: Option<&str>) -> Result<Vec<Entry<'a>>, JksError> {
    let mut reader = Reader { bytes, position: 0 };
    reader.take(MAGIC.len())?;
    let version = reader.one_or_two()?;
    let entries = (0..reader.number(4)?)
        .map(|_| reader.entry(version))
        .collect::<Result<_, _>>()?;
    let contents = &bytes[..reader.position];
    let digest = reader.take(SHA1_BYTES)?;
    match password {
        Some(password) if hash(password, &[DIGEST_SALT, contents]) != digest => Err(JksError::WrongPassword),
        _ => Ok(entries),
    }
}

/// A private key, encrypted with a key stream of chained SHA-1 digests.
#[derive(Debug)]
pub(super) struct EncryptedKey<'a> {
    salt: [u8; SHA1_BYTES],
    ciphertext: &'a [u8],
    digest: [u8; SHA1_BYTES],
}

impl<'a> EncryptedKey<'a> {
    /// Parses a PKCS#8 `EncryptedPrivateKeyInfo`. Returns `None` if it is invalid.
    fn decode(der: &'a [u8]) -> Option<EncryptedKey<'a>> {
        let fields = AnyRef::from_der(der).ok()?.sequence(|fields| {
            let algorithm: AlgorithmIdentifierRef<'a> = fields.decode()?;
            Ok((algorithm.oid, OctetStringRef::decode(fields)?))
        });
        let (algorithm, data) = fields.ok()?;
        let (&salt, rest) = data.as_bytes().split_first_chunk()?;
        let (ciphertext, &digest) = rest.split_last_chunk()?;
        (algorithm == KEY_PROTECTOR).then_some(EncryptedKey {
            salt,
            ciphertext,
            digest,
        })
    }

    /// Returns the key in PKCS#8, or `None` if the password is wrong.
    pub(super) fn decrypt(&self, password: &str) -> Option<Vec<u8>> {
        let blocks = std::iter::successors(Some(self.salt), |block| Some(hash(password, &[block])));
        let stream = blocks.skip(1).flatten();
        let key: Vec<u8> = self.ciphertext.iter().zip(stream).map(|(a, b)| a ^ b).collect();
        (hash(password, &[&key]) == self.digest).then_some(key)
    }
}

/// Returns the SHA-1 digest of the password followed by `parts`.
fn hash(password: &str, parts: &[&[u8]]) -> [u8; SHA1_BYTES] {
    let mut hasher = Sha1::new();
    for unit in password.encode_utf16() {
        hasher.update(unit.to_be_bytes());
    }
    for part in parts {
        hasher.update(part);
    }
    hasher.finalize().into()
}

struct Reader<'a> {
    bytes: &'a [u8],
    position: usize,
}

impl<'a> Reader<'a> {
    fn entry(&mut self, version: usize) -> Result<Entry<'a>, JksError> {
        let has_key = self.one_or_two()? == 1;
        let _alias = self.prefixed(2)?;
        let _created = self.take(8)?;
        let (key, certificates) = if has_key {
            let corrupt = JksError::Corrupt(self.position);
            let key = EncryptedKey::decode(self.prefixed(4)?).ok_or(corrupt)?;
            (Some(key), self.number(4)?)
        } else {
            (None, 1)
        };
        let chain = (0..certificates)
            .map(|_| self.certificate(version))
            .collect::<Result<_, _>>()?;
        Ok(Entry { chain, key })
    }

    fn certificate(&mut self, version: usize) -> Result<&'a [u8], JksError> {
        if version == 2 {
            let _type = self.prefixed(2)?;
        }
        let corrupt = JksError::Corrupt(self.position);
        let der = self.prefixed(4)?;
        SequenceRef::from_der(der).map_err(|_| corrupt)?;
        Ok(der)
    }

    /// Reads a version or a tag, both of which are 1 or 2.
    fn one_or_two(&mut self) -> Result<usize, JksError> {
        let corrupt = JksError::Corrupt(self.position);
        Some(self.number(4)?)
            .filter(|number| matches!(number, 1 | 2))
            .ok_or(corrupt)
    }

    /// Reads data that is preceded by its length in `width` bytes.
    fn prefixed(&mut self, width: usize) -> Result<&'a [u8], JksError> {
        let length = self.number(width)?;
        self.take(length)
    }

    /// Reads a number of `width` bytes, at most 4.
    fn number(&mut self, width: usize) -> Result<usize, JksError> {
        let bytes = self.take(width)?.iter();
        Ok(bytes.fold(0, |number, byte| number << 8 | usize::from(*byte)))
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], JksError> {
        let taken = self.bytes[self.position..].get(..length);
        let taken = taken.ok_or(JksError::Corrupt(self.position))?;
        self.position += length;
        Ok(taken)
    }
}
