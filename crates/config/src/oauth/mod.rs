//! SASL/OAUTHBEARER settings of clients and listeners.
//!
//! Kafka selects its implementation by Java class name. This module recognizes the names of the built-in
//! classes, and rejects all others.
//!
//! Source: Kafka's documentation of these keys; KIP-255, KIP-768, KIP-1139.

mod broker;
mod client;
mod endpoint;
mod listener;
#[cfg(test)]
mod tests;

pub use broker::BrokerOAuth;
pub(crate) use client::credentials;
pub use client::{
    Claim, ClientCredentialsGrant, OAuthCredentials, TokenRetrieval, TokenSource, UnsecuredToken,
};
pub use endpoint::{OAuthEndpoint, OAuthLocation};
pub(crate) use listener::validation;
pub use listener::{ExpectedClaims, OAuthValidation};

use crate::jaas::parse_login_module;
use crate::keys::SASL_JAAS_CONFIG;
use crate::{ConfigError, Properties, SaslMechanism};

/// The package of Kafka's built-in classes.
const PACKAGE: &str = "org.apache.kafka.common.security.oauthbearer.";
/// The subpackage in which Kafka 3.1 introduced the callback handlers. Kafka 4.0 removed it.
const OLD_SUBPACKAGE: &str = "secured.";
const UNSECURED_SUBPACKAGE: &str = "internals.unsecured.";

const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
const JWKS_URL: &str = "sasl.oauthbearer.jwks.endpoint.url";

/// A key that selects a callback handler, and Kafka's classes for it.
#[derive(Clone, Copy)]
struct Handler {
    key: &'static str,
    /// The class for signed tokens, without [`PACKAGE`].
    signed: &'static str,
    /// The default class, for unsigned tokens, without [`PACKAGE`] and [`UNSECURED_SUBPACKAGE`].
    unsecured: &'static str,
}

const LOGIN: Handler = Handler {
    key: "sasl.login.callback.handler.class",
    signed: "OAuthBearerLoginCallbackHandler",
    unsecured: "OAuthBearerUnsecuredLoginCallbackHandler",
};
const VALIDATOR: Handler = Handler {
    key: "sasl.server.callback.handler.class",
    signed: "OAuthBearerValidatorCallbackHandler",
    unsecured: "OAuthBearerUnsecuredValidatorCallbackHandler",
};

impl Handler {
    /// Returns whether `class` is the handler for signed tokens, in either package.
    fn is_signed(self, class: &str) -> bool {
        let name = class.strip_prefix(PACKAGE);
        name.is_some_and(|name| name.strip_prefix(OLD_SUBPACKAGE).unwrap_or(name) == self.signed)
    }

    fn is_built_in(self, class: &str) -> bool {
        self.is_signed(class) || class == format!("{PACKAGE}{UNSECURED_SUBPACKAGE}{}", self.unsecured)
    }

    /// Returns the full name of the handler for signed tokens.
    fn class(self) -> String {
        format!("{PACKAGE}{}", self.signed)
    }
}

/// Returns whether `class` is one of Kafka's own OAUTHBEARER callback handlers for `key`.
pub(crate) fn is_built_in_handler(key: &str, class: &str) -> bool {
    let mut handlers = [LOGIN, VALIDATOR].into_iter();
    handlers.any(|handler| handler.key == key && handler.is_built_in(class))
}

/// Returns whether `key` is unset or names one of the `built_in` classes of [`PACKAGE`].
fn is_unset_or(properties: &Properties, key: &str, built_in: &[&str]) -> bool {
    properties.non_empty(key).is_none_or(|class| {
        let name = class.strip_prefix(PACKAGE);
        name.is_some_and(|name| built_in.contains(&name))
    })
}

/// Returns the options in `sasl.jaas.config`, which are empty if the key is not set.
fn jaas_options(properties: &Properties) -> Result<Properties, ConfigError> {
    let Some(text) = properties.non_empty(SASL_JAAS_CONFIG) else {
        return Ok(Properties::default());
    };
    let invalid = |problem: String| properties.invalid_secret(SASL_JAAS_CONFIG, problem);
    let options = parse_login_module(text, SaslMechanism::OAuthBearer)
        .map_err(invalid)?
        .options;
    match options.iter().find(|(_, value)| properties.is_unresolved(value)) {
        Some((option, _)) => Err(invalid(format!(
            "{option}: {}",
            properties.unresolved_problem(SASL_JAAS_CONFIG)
        ))),
        None => Ok(properties.nested(SASL_JAAS_CONFIG, options)),
    }
}
