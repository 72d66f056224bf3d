//! An identity provider's public keys (RFC 7517), and the verification of signatures.

use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::jwk::{Jwk, KeyAlgorithm, PublicKeyUse};
use jsonwebtoken::{AlgorithmFamily, DecodingKey, Header, Validation};
use kraft_bridge_config::oauth::ExpectedClaims;
use kraft_bridge_protocol::Timestamp;
use serde::Deserialize;
use serde_json::Value;

use super::claims::{self, InvalidToken, ValidToken};

/// Maximum logged length of a client-supplied key id.
const KEY_ID_CHARS_MAX: usize = 64;

/// The asymmetric signing keys of a JWKS document.
#[derive(Debug)]
pub struct KeySet(Vec<SigningKey>);

#[derive(Debug)]
struct SigningKey {
    id: Option<String>,
    /// The only algorithm that the key is for, if the document names one.
    algorithm: Option<KeyAlgorithm>,
    key: DecodingKey,
}

impl KeySet {
    /// Parses a JWKS document. Skips keys of other types and uses, as RFC 7517, 5 recommends.
    ///
    /// # Errors
    ///
    /// A description of the problem, if the document is malformed or has no usable key.
    pub fn decode(document: &[u8]) -> Result<KeySet, &'static str> {
        let json: Value =
            serde_json::from_slice(document).map_err(|_| "the content is not JSON; check the URL")?;
        let entries = json["keys"]
            .as_array()
            .ok_or("the content is not a JWKS; check the URL")?;
        let keys: Vec<SigningKey> = entries.iter().filter_map(SigningKey::decode).collect();
        if keys.is_empty() {
            Err("the JWKS has no RSA, EC or Ed25519 key for signatures")
        } else {
            Ok(KeySet(keys))
        }
    }

    /// Verifies a token's signature, and then its claims.
    ///
    /// # Errors
    ///
    /// The first requirement that the token does not meet.
    pub fn validate(
        &self,
        token: &str,
        expected: &ExpectedClaims,
        now: Timestamp,
    ) -> Result<ValidToken, InvalidToken> {
        claims::validate(&self.verify(token)?, expected, now)
    }

    /// Returns the claims of a token that one of the keys has signed.
    fn verify(&self, token: &str) -> Result<Value, InvalidToken> {
        let header = jsonwebtoken::decode_header(token).map_err(|_| InvalidToken::Format)?;
        if header.alg.family() == AlgorithmFamily::Hmac {
            return Err(InvalidToken::Format);
        }
        // The crate would check the claims against the system clock, and its errors omit their values.
        let mut signature_only = Validation::new(header.alg);
        signature_only.required_spec_claims.clear();
        signature_only.validate_exp = false;
        signature_only.validate_aud = false;

        let key_id: String = header
            .kid
            .iter()
            .flat_map(|id| id.chars())
            .take(KEY_ID_CHARS_MAX)
            .collect();
        let mut failure = InvalidToken::UnknownKey(key_id.clone());
        for candidate in self.0.iter().filter(|key| key.matches(&header)) {
            match jsonwebtoken::decode(token, &candidate.key, &signature_only) {
                Ok(verified) => return Ok(verified.claims),
                Err(error) if *error.kind() == ErrorKind::InvalidSignature => {
                    failure = InvalidToken::Signature(key_id.clone())
                }
                Err(_) => return Err(InvalidToken::Format),
            }
        }
        Err(failure)
    }
}

impl SigningKey {
    fn decode(entry: &Value) -> Option<SigningKey> {
        let jwk = Jwk::deserialize(entry).ok()?;
        let key = DecodingKey::from_jwk(&jwk).ok()?;
        let is_for_signatures = matches!(jwk.common.public_key_use, None | Some(PublicKeyUse::Signature));
        (is_for_signatures && key.family() != AlgorithmFamily::Hmac).then_some(SigningKey {
            id: jwk.common.key_id,
            algorithm: jwk.common.key_algorithm,
            key,
        })
    }

    /// Returns whether this key could have signed a token with this header.
    fn matches(&self, header: &Header) -> bool {
        (header.kid.is_none() || header.kid == self.id)
            && self.key.family() == header.alg.family()
            && self
                .algorithm
                .is_none_or(|algorithm| algorithm == header.alg.into())
    }
}
