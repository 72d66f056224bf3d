//! Entry points of the OAUTHBEARER parsers.

use kraft_bridge_config::oauth::ExpectedClaims;
use kraft_bridge_network::oauth::{AccessToken, ClientResponse, KeySet};
use kraft_bridge_protocol::Timestamp;

use super::Outcome;

pub(crate) const JWKS: &[u8] = include_bytes!("../../../../fixtures/oauth/jwks.json");
/// A token that is valid for the key in [`JWKS`].
pub(crate) const TOKEN: &str = include_str!("../../../../fixtures/oauth/token.jwt");

/// Parses a client's first message and validates its token. Only the one signed token may be valid.
pub fn oauth_message(bytes: &[u8]) -> Outcome {
    let response = ClientResponse::decode(bytes).map_err(|error| error.to_string())?;
    validate(JWKS, response.token)?;
    assert_eq!(response.token, TOKEN);
    Ok(())
}

/// Parses a JWKS document and validates a token with its keys.
pub fn jwks(bytes: &[u8]) -> Outcome {
    validate(bytes, TOKEN)
}

/// Parses a token endpoint's response.
pub fn token_response(bytes: &[u8]) -> Outcome {
    AccessToken::from_response(bytes)?;
    Ok(())
}

fn validate(jwks: &[u8], token: &str) -> Outcome {
    let expected = ExpectedClaims {
        issuer: Some("issuer".to_owned()),
        audiences: vec!["kafka".to_owned()],
        clock_skew_seconds: 30,
        subject_claim: "sub".to_owned(),
        scope_claim: "scope".to_owned(),
    };
    let valid = KeySet::decode(jwks)?.validate(token, &expected, Timestamp(0));
    valid.map(drop).map_err(|error| error.to_string())
}
