//! Salts of names without a credential: delegation tokens', and those of users that there are not. Who asks twice hears the
//! same, and in the form that Kafka's tools give to others' salts: a salt tells nobody who there is.
//!
//! Source: `UserScramCredentialUpsertion` of Kafka 3.9 and 4.3 (the form).

use std::sync::OnceLock;

use hmac::{Hmac, Mac};
use kraft_bridge_metadata::records::ScramMechanism;
use sha2::Sha256;

use super::scram::{CHANCE_BYTES, chance};

const BASE: u16 = 36;
/// Bytes that hold a number of 130 bits.
const NUMBER_BYTES: usize = 17;

/// What salts follow from: this process's own, for all its listeners.
static SECRET: OnceLock<[u8; CHANCE_BYTES]> = OnceLock::new();

/// The salt of a name.
///
/// # Errors
///
/// That the system gives no random bytes.
pub(super) fn of_name(mechanism: ScramMechanism, name: &str) -> Result<Vec<u8>, String> {
    let secret = match SECRET.get() {
        Some(secret) => secret,
        None => {
            let secret = chance()?;
            SECRET.get_or_init(|| secret)
        }
    };
    let mut mac = <Hmac<Sha256> as Mac>::new_from_slice(secret).expect("a key of any length will do");
    mac.update(mechanism.name().as_bytes());
    mac.update(name.as_bytes());
    let hash = mac.finalize().into_bytes();
    let (number, _) = hash.split_first_chunk().expect("the hash is longer");
    Ok(written(*number).into_bytes())
}

/// The last 130 bits as a number to the base 36.
fn written(mut number: [u8; NUMBER_BYTES]) -> String {
    number[0] &= 0b11;
    let mut digits = Vec::new();
    while number != [0; NUMBER_BYTES] {
        let mut rest = 0;
        for byte in &mut number {
            let part = (rest << 8) | u16::from(*byte);
            *byte = u8::try_from(part / BASE).expect("what was left is less than the base");
            rest = part % BASE;
        }
        digits.push(char::from_digit(rest.into(), BASE.into()).expect("it is less than the base"));
    }
    digits.iter().rev().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_salt_is_a_number_as_kafka_writes_it() {
        let number = |bytes: &[u8]| {
            let mut number = [0; NUMBER_BYTES];
            number[NUMBER_BYTES - bytes.len()..].copy_from_slice(bytes);
            written(number)
        };
        assert_eq!(number(&[35]), "z");
        assert_eq!(number(&[1, 0]), "74");
        // 2^130 - 1, as Java's BigInteger writes it.
        assert_eq!(written([0xff; NUMBER_BYTES]), "1omfro7zwmumr3umxudzyj6scf");
    }

    #[test]
    fn a_name_has_one_salt_and_no_other_has_it() {
        use ScramMechanism::{Sha256, Sha512};
        let salt = |mechanism, name| of_name(mechanism, name).unwrap();
        assert_eq!(salt(Sha256, "nobody"), salt(Sha256, "nobody"));
        assert_ne!(salt(Sha256, "nobody"), salt(Sha256, "somebody"));
        assert_ne!(salt(Sha256, "nobody"), salt(Sha512, "nobody"));
    }
}
