//! The settings with which a listener validates tokens.

use std::time::Duration;

use super::endpoint::EndpointKeys;
use super::{JWKS_URL, OAuthEndpoint, VALIDATOR, is_unset_or, jaas_options};
use crate::keys::SASL_JAAS_CONFIG;
use crate::{ConfigError, Properties};

const ENDPOINT: EndpointKeys = EndpointKeys {
    url: JWKS_URL,
    backoff: "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
    backoff_max: "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
};
const REFRESH: &str = "sasl.oauthbearer.jwks.endpoint.refresh.ms";
const VALIDATOR_CLASS: &str = "sasl.oauthbearer.jwt.validator.class";
const ISSUER: &str = "sasl.oauthbearer.expected.issuer";
const AUDIENCE: &str = "sasl.oauthbearer.expected.audience";
/// The keys that Kafka requires since 4.4, each with the key that waives it.
const REQUIRED: [(&str, &str); 2] = [
    (ISSUER, "sasl.oauthbearer.allow.unverified.issuer"),
    (AUDIENCE, "sasl.oauthbearer.allow.unverified.audience"),
];

/// A listener's OAUTHBEARER settings.
#[derive(Clone, Debug)]
pub struct OAuthValidation {
    /// `sasl.oauthbearer.jwks.endpoint.url`
    pub endpoint: OAuthEndpoint,
    /// `sasl.oauthbearer.jwks.endpoint.refresh.ms`
    pub refresh_interval: Duration,
    /// The requirements for a token's claims.
    pub claims: ExpectedClaims,
}

/// The requirements for a token's claims.
#[derive(Clone, Debug)]
pub struct ExpectedClaims {
    /// `sasl.oauthbearer.expected.issuer`, or `None` to accept every issuer.
    pub issuer: Option<String>,
    /// `sasl.oauthbearer.expected.audience`, of which a token must have one. Empty to accept every audience.
    pub audiences: Vec<String>,
    /// `sasl.oauthbearer.clock.skew.seconds`
    pub clock_skew_seconds: u32,
    /// `sasl.oauthbearer.sub.claim.name`
    pub subject_claim: String,
    /// `sasl.oauthbearer.scope.claim.name`
    pub scope_claim: String,
}

/// Parses a listener's OAUTHBEARER settings. `properties` is the view for the listener and the mechanism.
///
/// # Errors
///
/// [`ConfigError`] if a setting is missing, malformed or not supported.
pub(crate) fn validation(properties: &Properties) -> Result<OAuthValidation, ConfigError> {
    require_built_in_validator(properties)?;
    // Kafka ignores a JAAS entry without the mechanism prefix.
    let options = match properties.mechanism_override(SASL_JAAS_CONFIG) {
        Some(_) => jaas_options(properties)?,
        None => Properties::default(),
    };
    let endpoint = OAuthEndpoint::decode(properties, &options, ENDPOINT)?;
    if let Some((key, waiver)) = missing_expectations(properties).next() {
        let hint = format!("set it to the value in the clients' tokens, or set {waiver}=true to accept any");
        return Err(properties.missing(key, hint));
    }
    let refresh_interval = properties.millis(REFRESH, Duration::from_secs(3600))?;
    let skew = properties.parsed("sasl.oauthbearer.clock.skew.seconds", "a non-negative number")?;
    let claim_name = |key, default| properties.string(key).map(|it| it.unwrap_or(default).to_owned());
    Ok(OAuthValidation {
        endpoint,
        refresh_interval,
        claims: ExpectedClaims {
            issuer: properties.string(ISSUER)?.map(str::to_owned),
            audiences: properties
                .list(AUDIENCE)?
                .into_iter()
                .map(str::to_owned)
                .collect(),
            clock_skew_seconds: skew.unwrap_or(30),
            subject_claim: claim_name("sasl.oauthbearer.sub.claim.name", "sub")?,
            scope_claim: claim_name("sasl.oauthbearer.scope.claim.name", "scope")?,
        },
    })
}

fn require_built_in_validator(properties: &Properties) -> Result<(), ConfigError> {
    let fix = format!("set it to {}", VALIDATOR.class());
    let unsigned = format!("Kafka's default handler accepts unsigned tokens, which is not supported; {fix}");
    match properties.mechanism_override(VALIDATOR.key) {
        None => Err(properties.missing(VALIDATOR.key, unsigned)),
        Some(class) if !VALIDATOR.is_built_in(class) => Err(properties.invalid(
            VALIDATOR.key,
            format!("custom Java classes are not supported; {fix}"),
        )),
        Some(class) if !VALIDATOR.is_signed(class) => Err(properties.invalid(VALIDATOR.key, unsigned)),
        Some(_) if !has_built_in_jwt_validator(properties) => Err(properties.invalid(
            VALIDATOR_CLASS,
            "only Kafka's DefaultJwtValidator and BrokerJwtValidator are supported; remove this key",
        )),
        Some(_) => Ok(()),
    }
}

/// Returns whether signatures and claims are validated by Kafka's own class.
pub(super) fn has_built_in_jwt_validator(properties: &Properties) -> bool {
    is_unset_or(
        properties,
        VALIDATOR_CLASS,
        &["DefaultJwtValidator", "BrokerJwtValidator"],
    )
}

/// Returns the entries of [`REQUIRED`] that are neither set nor waived.
pub(super) fn missing_expectations(
    properties: &Properties,
) -> impl Iterator<Item = (&'static str, &'static str)> {
    REQUIRED.into_iter().filter(|(key, waiver)| {
        let value = properties.get(key).unwrap_or_default();
        !properties.is_true(waiver) && value.split(',').all(|element| element.trim().is_empty())
    })
}
