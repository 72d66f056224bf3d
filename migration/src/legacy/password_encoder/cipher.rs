//! The supported password encryption algorithms, identified by their Java names.

use aes::cipher::block_padding::Pkcs7;
use aes::cipher::consts::U12;
use aes::cipher::{BlockDecryptMut, BlockEncryptMut, KeyIvInit};
use aes::{Aes128, Aes192, Aes256};
use aes_gcm::aead::Aead;
use aes_gcm::{AesGcm, KeyInit, Nonce};
use pbkdf2::pbkdf2_hmac;
use sha1::Sha1;
use sha2::{Sha224, Sha256, Sha384, Sha512};

use super::PasswordError;

/// PBKDF2 with one hash function: derives `key` from the secret.
pub(super) type DeriveKey = fn(secret: &[u8], salt: &[u8], iterations: u32, key: &mut [u8]);

/// Parses a `keyFactoryAlgorithm`.
pub(super) fn key_factory(name: &str) -> Result<DeriveKey, PasswordError> {
    match name.to_ascii_lowercase().as_str() {
        "pbkdf2withhmacsha1" => Ok(pbkdf2_hmac::<Sha1>),
        "pbkdf2withhmacsha224" => Ok(pbkdf2_hmac::<Sha224>),
        "pbkdf2withhmacsha256" => Ok(pbkdf2_hmac::<Sha256>),
        "pbkdf2withhmacsha384" => Ok(pbkdf2_hmac::<Sha384>),
        "pbkdf2withhmacsha512" => Ok(pbkdf2_hmac::<Sha512>),
        _ => Err(PasswordError::Unsupported(name.to_owned())),
    }
}

/// AES mode of operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cipher {
    Cbc,
    Gcm,
}

impl Cipher {
    /// Parses a `cipherAlgorithm`.
    pub(super) fn from_name(name: &str) -> Result<Cipher, PasswordError> {
        match name.to_ascii_lowercase().as_str() {
            "aes/cbc/pkcs5padding" => Ok(Cipher::Cbc),
            "aes/gcm/nopadding" => Ok(Cipher::Gcm),
            _ => Err(PasswordError::Unsupported(name.to_owned())),
        }
    }

    /// Decrypts `data`. Returns `None` if the key is wrong or the initialization vector has the wrong length.
    pub(super) fn decrypt(self, key: &[u8], initialization_vector: &[u8], data: &[u8]) -> Option<Vec<u8>> {
        match (self, key.len()) {
            (Cipher::Cbc, 16) => cbc::<cbc::Decryptor<Aes128>>(key, initialization_vector, data),
            (Cipher::Cbc, 24) => cbc::<cbc::Decryptor<Aes192>>(key, initialization_vector, data),
            (Cipher::Cbc, 32) => cbc::<cbc::Decryptor<Aes256>>(key, initialization_vector, data),
            (Cipher::Gcm, 16) => gcm::<AesGcm<Aes128, U12>>(key, initialization_vector, data),
            (Cipher::Gcm, 24) => gcm::<AesGcm<Aes192, U12>>(key, initialization_vector, data),
            (Cipher::Gcm, 32) => gcm::<AesGcm<Aes256, U12>>(key, initialization_vector, data),
            _ => None,
        }
    }
}

/// Encrypts `data` with [`Cipher::Cbc`] and a 128-bit key.
pub(super) fn encrypt(key: [u8; 16], initialization_vector: [u8; 16], data: &[u8]) -> Vec<u8> {
    let encryptor = cbc::Encryptor::<Aes128>::new(&key.into(), &initialization_vector.into());
    encryptor.encrypt_padded_vec_mut::<Pkcs7>(data)
}

fn cbc<D: BlockDecryptMut + KeyIvInit>(key: &[u8], iv: &[u8], data: &[u8]) -> Option<Vec<u8>> {
    let decryptor = D::new_from_slices(key, iv).ok()?;
    decryptor.decrypt_padded_vec_mut::<Pkcs7>(data).ok()
}

fn gcm<C: Aead<NonceSize = U12> + KeyInit>(key: &[u8], iv: &[u8], data: &[u8]) -> Option<Vec<u8>> {
    (iv.len() == 12).then_some(())?;
    let cipher = C::new_from_slice(key).ok()?;
    cipher.decrypt(Nonce::from_slice(iv), data).ok()
}
