//! The OAUTHBEARER settings of an Apache Kafka node that Kafka 4 treats differently from Kafka 3.

use std::collections::BTreeSet;

use super::listener::{has_built_in_jwt_validator, missing_expectations};
use super::{Handler, JWKS_URL, LOGIN, OLD_SUBPACKAGE, PACKAGE, TOKEN_URL, VALIDATOR};
use crate::keys::{SASL_ENABLED_MECHANISMS, SASL_MECHANISM_CONTROLLER_PROTOCOL};
use crate::{KafkaConfig, Properties, SaslMechanism, listener_prefix, redacted_url};

/// The OAUTHBEARER settings that can keep Kafka 4 from starting. Keys include their prefixes.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct BrokerOAuth {
    /// Keys that name a callback handler that Kafka 4.0 removed, each with the class that replaces it.
    pub removed_handlers: BTreeSet<(String, String)>,
    /// Keys for the expected issuer and audience that are missing. Kafka requires them since 4.4.
    pub missing_keys: BTreeSet<String>,
    /// The URLs that the built-in handlers access. Since 4.0, a system property must list them. Their
    /// credentials and queries are redacted.
    pub urls: BTreeSet<String>,
}

impl KafkaConfig {
    /// Inspects the listeners that accept OAUTHBEARER, and the connection to the controllers if it uses it.
    pub fn broker_oauth(&self) -> BrokerOAuth {
        let name = SaslMechanism::OAuthBearer.name();
        let uses_sasl = |listener: &&String| self.listeners.uses_sasl(listener);
        let mut found = BrokerOAuth::default();
        let names = self.listeners.listeners.iter().map(|listener| &listener.name);
        for listener in names.filter(uses_sasl) {
            let properties = self.properties.for_listener(listener);
            let mut enabled = properties
                .get(SASL_ENABLED_MECHANISMS)
                .unwrap_or_default()
                .split(',');
            if enabled.any(|mechanism| mechanism.trim() == name) {
                found.inspect(&self.properties, listener, LOGIN);
                found.inspect(&self.properties, listener, VALIDATOR);
            }
        }
        if let Some(listener) = self.listeners.controller_names.first().filter(uses_sasl)
            && self.properties.get(SASL_MECHANISM_CONTROLLER_PROTOCOL) == Some(name)
        {
            found.inspect(&self.properties, listener, LOGIN);
        }
        found
    }
}

impl BrokerOAuth {
    /// Adds the settings of one callback handler, if it is Kafka's own for signed tokens.
    fn inspect(&mut self, file: &Properties, listener: &str, handler: Handler) {
        let mechanism = SaslMechanism::OAuthBearer;
        let key = listener_prefix(listener) + &mechanism.key_prefix() + handler.key;
        let Some(class) = file.get(&key).filter(|class| handler.is_signed(class)) else {
            return;
        };
        if class.starts_with(&format!("{PACKAGE}{OLD_SUBPACKAGE}")) {
            self.removed_handlers.insert((key, handler.class()));
        }
        let properties = file.for_listener(listener).for_mechanism(mechanism);
        let url = |key| properties.non_empty(key).map(redacted_url);
        if handler.key == LOGIN.key {
            self.urls.extend(url(TOKEN_URL));
        }
        // The login handler also validates its own token if it finds a JWKS URL.
        if let Some(jwks) = url(JWKS_URL).filter(|_| has_built_in_jwt_validator(&properties)) {
            self.urls.insert(jwks);
            let missing = missing_expectations(&properties);
            self.missing_keys
                .extend(missing.map(|(key, _)| format!("{}{key}", listener_prefix(listener))));
        }
    }
}
