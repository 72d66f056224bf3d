//! Encryption of frame bodies with a passphrase; see [`super`] for the format.

use argon2::{Algorithm, Argon2, Params, Version};
use chacha20poly1305::aead::{Aead, AeadInPlace, KeyInit, Payload};
use chacha20poly1305::{ChaCha20Poly1305, Key, Nonce};

/// Encrypts and decrypts frame bodies.
pub(super) struct CaptureCipher {
    cipher: ChaCha20Poly1305,
}

impl CaptureCipher {
    /// Derives the key from a passphrase and a salt. Deliberately slow, to resist guessing.
    pub(super) fn new(passphrase: &str, salt: &[u8; 16]) -> CaptureCipher {
        let params = Params::new(19 * 1024, 2, 1, Some(32))
            .expect("the constant parameters are within Argon2's bounds");
        let mut key = [0; 32];
        Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
            .hash_password_into(passphrase.as_bytes(), salt, &mut key)
            .expect("a salt of 16 bytes and a passphrase below 4 GiB are within Argon2's bounds");
        CaptureCipher {
            cipher: ChaCha20Poly1305::new(Key::from_slice(&key)),
        }
    }

    /// Returns the value that is stored in the header to verify the passphrase.
    pub(super) fn key_check(&self) -> [u8; 16] {
        let tag = self.cipher.encrypt(Nonce::from_slice(&[0xff; 12]), [].as_slice());
        tag.expect("an empty message is within the cipher's limit")
            .try_into()
            .expect("a tag is 16 bytes")
    }

    pub(super) fn encrypt(&self, frame: u64, associated_data: &[u8], body: &[u8]) -> Vec<u8> {
        let payload = Payload {
            msg: body,
            aad: associated_data,
        };
        self.cipher
            .encrypt(&nonce(frame), payload)
            .expect("a frame is far below the cipher's limit")
    }

    /// Decrypts a body in place. Returns `None` if the body or the associated data fails authentication.
    pub(super) fn decrypt(&self, frame: u64, associated_data: &[u8], body: &mut Vec<u8>) -> Option<()> {
        let result = self.cipher.decrypt_in_place(&nonce(frame), associated_data, body);
        result.ok()
    }
}

fn nonce(frame: u64) -> Nonce {
    let mut nonce = Nonce::default();
    nonce[4..].copy_from_slice(&frame.to_be_bytes());
    nonce
}
