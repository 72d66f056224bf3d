//! Derives SCRAM salts for names without a stored credential: delegation tokens and unknown users. The salts
//! are stable and formatted like those from Kafka's tools, so they do not reveal which users exist.
//!
//! Source: `UserScramCredentialUpsertion` of Kafka 3.9 and 4.3 (the format).

use std::sync::OnceLock;

use hmac::{Hmac, Mac};
use kraft_bridge_metadata::records::ScramMechanism;
use sha2::Sha256;

use super::scram::{RANDOM_BYTES, random_bytes};

const BASE: u16 = 36;
/// Size of a 130-bit number in bytes.
const NUMBER_BYTES: usize = 17;

/// The random key that salts are derived from, shared by all listeners of this process.
static SECRET: OnceLock<[u8; RANDOM_BYTES]> = OnceLock::new();

/// Returns the salt for a name.
///
/// # Errors
///
/// Fails if the system provides no random bytes.
pub(super) fn for_name(mechanism: ScramMechanism, name: &str) -> Result<Vec<u8>, String> {
    let secret = match SECRET.get() {
        Some(secret) => secret,
        None => {
            let secret = random_bytes()?;
            SECRET.get_or_init(|| secret)
        }
    };
    let mut mac = <Hmac<Sha256> as Mac>::new_from_slice(secret).expect("HMAC accepts keys of any length");
    mac.update(mechanism.name().as_bytes());
    mac.update(name.as_bytes());
    let hash = mac.finalize().into_bytes();
    let (number, _) = hash.split_first_chunk().expect("SHA-256 is longer than 17 bytes");
    Ok(to_base36(*number).into_bytes())
}

/// Formats the low 130 bits in base 36.
fn to_base36(mut number: [u8; NUMBER_BYTES]) -> String {
    number[0] &= 0b11;
    let mut digits = Vec::new();
    while number != [0; NUMBER_BYTES] {
        let mut remainder = 0;
        for byte in &mut number {
            let dividend = (remainder << 8) | u16::from(*byte);
            *byte = u8::try_from(dividend / BASE).expect("the remainder is less than the base");
            remainder = dividend % BASE;
        }
        digits.push(
            char::from_digit(remainder.into(), BASE.into()).expect("the remainder is less than the base"),
        );
    }
    digits.iter().rev().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn base36_matches_java() {
        let number = |bytes: &[u8]| {
            let mut number = [0; NUMBER_BYTES];
            number[NUMBER_BYTES - bytes.len()..].copy_from_slice(bytes);
            to_base36(number)
        };
        assert_eq!(number(&[35]), "z");
        assert_eq!(number(&[1, 0]), "74");
        // 2^130 - 1, as formatted by Java's `BigInteger`.
        assert_eq!(to_base36([0xff; NUMBER_BYTES]), "1omfro7zwmumr3umxudzyj6scf");
    }

    #[test]
    fn salt_is_stable_and_unique_per_name() {
        use ScramMechanism::{Sha256, Sha512};
        let salt = |mechanism, name| for_name(mechanism, name).unwrap();
        assert_eq!(salt(Sha256, "nobody"), salt(Sha256, "nobody"));
        assert_ne!(salt(Sha256, "nobody"), salt(Sha256, "somebody"));
        assert_ne!(salt(Sha256, "nobody"), salt(Sha512, "nobody"));
    }
}
