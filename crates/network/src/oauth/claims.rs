//! The checks of a token's claims. They follow Kafka's validator, so that a token that a kraft-bridge controller
//! accepts also works with the Apache Kafka controller that replaces it.

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_bridge_config::oauth::ExpectedClaims;
use kraft_bridge_protocol::Timestamp;
use serde_json::Value;

/// A token that a listener accepts.
#[derive(Debug, PartialEq, Eq)]
pub struct ValidToken {
    /// The name of the principal.
    pub subject: String,
    /// The wall-clock time at which a session with this token ends.
    pub expires_at: Timestamp,
}

/// The reason that a listener rejects a token. It quotes claims only from a token with a valid signature.
#[derive(Debug, thiserror::Error)]
pub enum InvalidToken {
    /// The token is malformed, unsigned, or signed with another algorithm.
    #[error(
        "the token is not a JWT signed with RSA, ES256, ES384 or EdDSA; check the client's \
         sasl.login.callback.handler.class and the identity provider's algorithm"
    )]
    Format,
    /// The key set has no key with this id for the token's algorithm.
    #[error("the token's signing key {0:?} is unknown")]
    UnknownKey(String),
    /// The key with this id did not sign the token.
    #[error("the token's signature does not match the key {0:?}")]
    Signature(String),
    /// A claim is missing or has a value that is not accepted.
    #[error("{0}")]
    Claim(String),
}

/// Checks the claims of a token whose signature is valid.
pub(super) fn validate(
    claims: &Value,
    expected: &ExpectedClaims,
    now: Timestamp,
) -> Result<ValidToken, InvalidToken> {
    let check = || {
        check_issuer_and_audience(claims, expected)?;
        check_scope(claims, &expected.scope_claim)?;
        Ok(ValidToken {
            subject: subject(claims, &expected.subject_claim)?,
            expires_at: session_end(claims, expected.clock_skew_seconds, now)?,
        })
    };
    check().map_err(InvalidToken::Claim)
}

fn check_issuer_and_audience(claims: &Value, expected: &ExpectedClaims) -> Result<(), String> {
    let (issuer, audience) = (&claims["iss"], &claims["aud"]);
    if let Some(expected) = expected.issuer.as_ref().filter(|expected| issuer != *expected) {
        return Err(format!(
            "the token's issuer is {issuer}, but sasl.oauthbearer.expected.issuer is {expected}"
        ));
    }
    let is_expected = |audience: &Value| expected.audiences.iter().any(|expected| audience == expected);
    if expected.audiences.is_empty() || elements(audience).iter().any(is_expected) {
        return Ok(());
    }
    let expected = expected.audiences.join(",");
    Err(format!(
        "the token's audience is {audience}, but sasl.oauthbearer.expected.audience is {expected}"
    ))
}

/// Checks the form of the scopes. They grant nothing: ACLs refer only to the subject.
fn check_scope(claims: &Value, name: &str) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    let mut scopes = elements(&claims[name])
        .iter()
        .filter_map(Value::as_str)
        .map(str::trim);
    if scopes.all(|scope| !scope.is_empty() && seen.insert(scope)) {
        Ok(())
    } else {
        Err(format!(
            "the token's {name} claim has an empty or repeated scope (sasl.oauthbearer.scope.claim.name)"
        ))
    }
}

fn subject(claims: &Value, name: &str) -> Result<String, String> {
    match claims[name].as_str().map(str::trim) {
        None | Some("") => Err(format!(
            "the token has no {name} claim (sasl.oauthbearer.sub.claim.name)"
        )),
        Some(subject) => Ok(subject.to_owned()),
    }
}

/// Checks the validity period. Returns its end, plus the clock skew if the token is valid only because of it.
fn session_end(claims: &Value, skew_seconds: u32, now: Timestamp) -> Result<Timestamp, String> {
    let date = |name: &str| {
        numeric_date(&claims[name]).ok_or_else(|| format!("the token has no valid {name} claim"))
    };
    let with_skew = |time: Timestamp| Timestamp(time.0.saturating_add(i64::from(skew_seconds) * 1000));
    let fix = "check the clocks and sasl.oauthbearer.clock.skew.seconds";
    date("iat")?;
    let not_before = claims.get("nbf").map(|_| date("nbf")).transpose()?;
    if let Some(start) = not_before.filter(|start| with_skew(now) < *start) {
        return Err(format!(
            "the token is not valid for another {} s; {fix}",
            seconds_between(now, start)
        ));
    }
    let expiry = date("exp")?;
    let end = [expiry, with_skew(expiry)].into_iter().find(|end| now < *end);
    end.ok_or_else(|| format!("the token expired {} s ago; {fix}", seconds_between(expiry, now)))
}

/// Returns the elements of an array, or any other value as the only element.
fn elements(claim: &Value) -> &[Value] {
    claim
        .as_array()
        .map_or(std::slice::from_ref(claim), Vec::as_slice)
}

/// Parses seconds since the Unix epoch, which may have a fraction (RFC 7519, 2).
pub(super) fn numeric_date(claim: &Value) -> Option<Timestamp> {
    let since_epoch = Duration::try_from_secs_f64(claim.as_f64()?).ok()?;
    i64::try_from(since_epoch.as_millis()).ok().map(Timestamp)
}

pub(super) fn seconds_between(earlier: Timestamp, later: Timestamp) -> u64 {
    later.0.abs_diff(earlier.0) / 1000
}
