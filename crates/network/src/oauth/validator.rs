//! A listener's validation of tokens with the identity provider's current keys.

use std::time::Duration;

use kraft_bridge_config::oauth::{ExpectedClaims, OAuthValidation};

use super::cache::REQUEST_INTERVAL;
use super::fetch::fetch;
use super::{Cache, EndpointError, InvalidToken, KeySet, ValidToken};
use crate::clock::wall;

/// Maximum time that a listener waits for its first key set.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(30);
/// Time that a client with an unknown key waits for a refresh. It outlasts the rate limit.
const REFRESH_TIMEOUT: Duration = REQUEST_INTERVAL.saturating_add(Duration::from_secs(2));

pub(crate) struct TokenValidator {
    keys: Cache<KeySet>,
    expected: ExpectedClaims,
}

impl TokenValidator {
    /// Loads the key set, and keeps it current from then on.
    ///
    /// # Errors
    ///
    /// [`EndpointError`] if the first key set cannot be loaded. Kafka does not start in that case either.
    pub(crate) async fn start(config: &OAuthValidation) -> Result<TokenValidator, EndpointError> {
        let (endpoint, interval) = (config.endpoint.clone(), config.refresh_interval);
        let keys = Cache::spawn(&config.endpoint, move || {
            let keys = KeySet::decode(&fetch(&endpoint, None)?);
            Ok((
                keys.map_err(|problem| EndpointError::permanent(&endpoint, problem))?,
                interval,
            ))
        })?;
        keys.settled_value(STARTUP_TIMEOUT).await?;
        Ok(TokenValidator {
            keys,
            expected: config.claims.clone(),
        })
    }

    /// Validates a token at the current time.
    pub(crate) fn validate(&self, token: &str) -> Result<ValidToken, InvalidToken> {
        let keys = self
            .keys
            .value()
            .expect("`start` has loaded a key set, which the cache keeps");
        keys.validate(token, &self.expected, wall())
    }

    /// Requests a rate-limited refresh. The future completes once it has been attempted, or after a timeout.
    pub(crate) fn refresh_keys(&self) -> impl Future<Output = ()> + use<> {
        self.keys.refreshed(REFRESH_TIMEOUT)
    }

    /// Describes a rejection for the log, with the state of the JWKS endpoint if that may be the cause.
    pub(crate) fn explain(&self, error: &InvalidToken) -> String {
        match (error, self.keys.error()) {
            (InvalidToken::Format | InvalidToken::Claim(_), _) => error.to_string(),
            (_, Some(failure)) => format!("{error}, and the keys cannot be refreshed: {failure}"),
            (_, None) => format!(
                "{error}; check that {} belongs to the token's issuer",
                self.keys.endpoint
            ),
        }
    }
}
