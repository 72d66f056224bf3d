//! A client's access token.

use std::sync::{Arc, Weak};
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use jsonwebtoken::dangerous::insecure_decode_claims;
use kraft_bridge_config::oauth::{Claim, TokenRetrieval, TokenSource, UnsecuredToken};
use kraft_bridge_config::{ClientConfig, SaslCredentials};
use kraft_bridge_protocol::{Secret, Timestamp};
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::claims::{numeric_date, seconds_between};
use super::fetch::fetch;
use super::message::is_bearer_token;
use super::{Cache, EndpointError};
use crate::clock::wall;

/// Time that connections wait for the first token. Shorter than their callers' timeouts, so that the error
/// names the token endpoint instead of the server.
const FIRST_TOKEN_TIMEOUT: Duration = Duration::from_secs(5);
/// Time that a starting controller waits for a token. Longer than the retries with the default backoff.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(30);
/// Minimum time between refreshes. A file or a caching endpoint returns the same token until it expires.
const REFRESH_DELAY_MIN: Duration = Duration::from_millis(250);

/// The cache of each client configuration in use, so that all of its connections share one token.
static CACHES: Mutex<Vec<(Weak<TokenRetrieval>, Cache<AccessToken>)>> = Mutex::new(Vec::new());

/// A JWT, with the claims that the client needs. Only the server verifies them.
#[derive(Debug)]
pub struct AccessToken {
    pub(crate) value: Secret<String>,
    expires_at: Timestamp,
    /// A description of these two claims, for error messages.
    pub(crate) issuer_and_audience: String,
}

impl AccessToken {
    /// Parses a token endpoint's response (RFC 6749, 5.1).
    ///
    /// # Errors
    ///
    /// A description that contains nothing from the response.
    pub fn from_response(body: &[u8]) -> Result<AccessToken, &'static str> {
        let json: Value =
            serde_json::from_slice(body).map_err(|_| "the response is not JSON; check the URL")?;
        // Kafka also accepts an OpenID Connect ID token.
        let token = json["access_token"].as_str().or(json["id_token"].as_str());
        AccessToken::decode(token.ok_or("the response has no access_token; check the URL")?)
    }

    fn decode(text: &str) -> Result<AccessToken, &'static str> {
        let claims: Option<Value> = insecure_decode_claims(text)
            .ok()
            .filter(|_| is_bearer_token(text));
        let claims = claims.ok_or("the token is not a JWT; configure the identity provider to issue JWTs")?;
        Ok(AccessToken::new(
            text.to_owned(),
            &claims,
            numeric_date(&claims["exp"]).ok_or("the token has no exp claim")?,
        ))
    }

    /// Creates an unsigned token (RFC 7519, 6).
    pub(crate) fn unsecured(contents: &UnsecuredToken, now: Timestamp) -> AccessToken {
        let expires_at = Timestamp(now.0 + i64::from(contents.lifetime_seconds) * 1000);
        let mut claims = json!({"iat": now.0 / 1000, "exp": expires_at.0 / 1000});
        for (name, claim) in &contents.claims {
            claims[name] = match claim {
                Claim::String(text) => json!(text),
                Claim::Number(number) => json!(number),
                Claim::List(elements) => json!(elements),
            };
        }
        let encode = |part: &Value| BASE64_URL_SAFE_NO_PAD.encode(part.to_string());
        let value = format!("{}.{}.", encode(&json!({"alg": "none"})), encode(&claims));
        AccessToken::new(value, &claims, expires_at)
    }

    fn new(value: String, claims: &Value, expires_at: Timestamp) -> AccessToken {
        AccessToken {
            value: Secret(value),
            expires_at,
            issuer_and_audience: format!("issuer {} and audience {}", claims["iss"], claims["aud"]),
        }
    }
}

/// Returns the cache that belongs to `retrieval`, and starts it on first use.
pub(crate) fn token_cache(retrieval: &Arc<TokenRetrieval>) -> Result<Cache<AccessToken>, EndpointError> {
    let key = Arc::downgrade(retrieval);
    let mut caches = CACHES.lock();
    caches.retain(|(owner, _)| owner.strong_count() > 0);
    if let Some((_, cache)) = caches.iter().find(|(owner, _)| owner.ptr_eq(&key)) {
        return Ok(cache.clone());
    }
    let settings = TokenRetrieval::clone(retrieval);
    let cache = Cache::spawn(&retrieval.endpoint, move || load(&settings))?;
    caches.push((key, cache.clone()));
    Ok(cache)
}

/// Checks that a client can obtain a token, if it needs one from an endpoint.
///
/// # Errors
///
/// [`EndpointError`] if the endpoint rejects the credentials or stays unreachable.
pub async fn check_token_endpoint(client: &ClientConfig) -> Result<(), EndpointError> {
    if let Some(SaslCredentials::OAuth(credentials)) = &client.credentials
        && let TokenSource::Endpoint(retrieval) = &credentials.source
    {
        let settings = TokenRetrieval::clone(retrieval);
        let cache = Cache::spawn(&retrieval.endpoint, move || load(&settings))?;
        cache.settled_value(STARTUP_TIMEOUT).await?;
    }
    Ok(())
}

/// Retrieves a token. Returns it with the time until it is to be replaced.
fn load(retrieval: &TokenRetrieval) -> Result<(AccessToken, Duration), EndpointError> {
    let endpoint = &retrieval.endpoint;
    let document = fetch(endpoint, retrieval.grant.as_ref())?;
    let token = match retrieval.grant {
        Some(_) => AccessToken::from_response(&document)
            .map_err(|problem| EndpointError::permanent(endpoint, problem)),
        // Another program may be in the middle of writing the file.
        None => AccessToken::decode(String::from_utf8_lossy(&document).trim())
            .map_err(|problem| EndpointError::transient(endpoint, problem)),
    }?;
    let now = wall();
    if token.expires_at <= now {
        let age = seconds_between(token.expires_at, now);
        let problem =
            format!("the token expired {age} s ago; check the token's source and this host's clock");
        return Err(EndpointError::transient(endpoint, problem));
    }
    let lifetime = Duration::from_millis(token.expires_at.0.abs_diff(now.0));
    Ok((
        token,
        lifetime.mul_f64(retrieval.refresh_factor).max(REFRESH_DELAY_MIN),
    ))
}

impl Cache<AccessToken> {
    /// Returns a token that has not expired, or the reason that there is none.
    pub(crate) async fn valid_token(&self) -> Result<Arc<AccessToken>, EndpointError> {
        let token = self.settled_value(FIRST_TOKEN_TIMEOUT).await?;
        if wall() < token.expires_at {
            return Ok(token);
        }
        // The thread's timer is late if the wall clock has jumped.
        self.request_refresh();
        let pending = || {
            EndpointError::transient(
                &self.endpoint,
                "the token has expired, and no new one has arrived",
            )
        };
        Err(self.error().unwrap_or_else(pending))
    }
}
