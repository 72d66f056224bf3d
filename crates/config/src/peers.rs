//! Derives the client settings for connecting to the quorum's controllers from a node's own configuration.
//!
//! | client key | source |
//! |---|---|
//! | `security.protocol` | the `listener.security.protocol.map` entry for the first of `controller.listener.names` |
//! | `ssl.…` | `listener.name.<listener>.ssl.…`, else `ssl.…` |
//! | `sasl.mechanism` | `sasl.mechanism.controller.protocol` |
//! | `sasl.jaas.config` | `listener.name.<listener>.<mechanism>.sasl.jaas.config` |
//! | other `sasl.…` | `listener.name.<listener>.<mechanism>.sasl.…`, else `listener.name.<listener>.sasl.…`, else `sasl.…` |
//! | `request.timeout.ms` | `controller.quorum.request.timeout.ms` |
//!
//! Source: Kafka's documentation of these keys; KIP-103 (listener prefixes), KIP-85 and KIP-223 (JAAS
//! configuration keys).

use std::time::Duration;

use kraft_bridge_metadata::records::SecurityProtocol;

use crate::jaas::Section;
use crate::kerberos::{RULES, static_section};
use crate::keys::{SASL_JAAS_CONFIG, SASL_MECHANISM, SASL_MECHANISM_CONTROLLER_PROTOCOL, SECURITY_PROTOCOL};
use crate::listeners::protocol_name;
use crate::{
    ClientConfig, ClientTls, ConfigError, KafkaConfig, SaslCredentials, SaslMechanism, listener_prefix,
};

const TIMEOUT: &str = "controller.quorum.request.timeout.ms";

/// Client keys that are ignored in a node's configuration file.
const CLIENT_ONLY_KEYS: [&str; 4] = [
    "client.id",
    "request.timeout.ms",
    "default.api.timeout.ms",
    SASL_JAAS_CONFIG,
];

impl KafkaConfig {
    /// Returns the client settings for connections to the quorum's controllers.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] with the file, the key and the fix.
    pub fn quorum_client(&self) -> Result<ClientConfig, ConfigError> {
        let listener = &self.listeners.controller_names[0];
        let config = self.listener_client(
            listener,
            self.listeners.security[listener],
            SASL_MECHANISM_CONTROLLER_PROTOCOL,
        )?;
        Ok(ClientConfig {
            client_id: format!("raft-client-{}", self.node_id),
            request_timeout: self.properties.millis(TIMEOUT, Duration::from_secs(2))?,
            ..config
        })
    }

    /// Returns the origin of a listener's section in the JVM's JAAS file, and whether it has a login module for
    /// `mechanism`. A custom module counts for every mechanism. `None` if no such section can be read.
    pub fn jaas_file_login(&self, listener: &str, mechanism: &str) -> Option<(String, bool)> {
        let Section { origin, modules, .. } = static_section(&self.properties, Some(listener)).ok()?;
        let own = SaslMechanism::from_name(mechanism).map(SaslMechanism::login_module);
        let built_in = SaslMechanism::ALL.map(SaslMechanism::login_module);
        let mut classes = modules.iter().map(|module| module.class.as_str());
        let has_module = classes.any(|class| own == Some(class) || !built_in.contains(&class));
        Some((origin, has_module))
    }

    /// Checks that the controller listener's rules map this node's own Kerberos principal. Without
    /// `default_realm`, the principal's realm is assumed to be the default. Passes if the principal is unknown.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if they do not.
    pub fn check_principal_rules(&self, default_realm: Option<&str>) -> Result<(), ConfigError> {
        // An Apache Kafka controller can have credentials that only its JVM can read. `serve` reports these
        // errors when it starts.
        let (Ok(client), Ok(listener)) = (self.quorum_client(), self.quorum_listener()) else {
            return Ok(());
        };
        let Some(SaslCredentials::Kerberos(credentials)) = client.credentials else {
            return Ok(());
        };
        let listener = listener.and_then(|listener| listener.sasl?.kerberos);
        let (Some(listener), Some(principal)) = (listener, credentials.login.principal()) else {
            return Ok(());
        };
        let (name, realm) = match (principal.split_once('@'), default_realm) {
            (Some(parts), _) => parts,
            (None, Some(realm)) => (principal, realm),
            (None, None) => return Ok(()),
        };
        let (principal, default_realm) = (format!("{name}@{realm}"), default_realm.unwrap_or(realm));
        if listener.rules.user(&principal, default_realm).is_some() {
            return Ok(());
        }
        let problem = format!(
            "no rule maps this node's principal {principal} to a name without / and @, so nodes with such \
             a principal cannot authenticate; use the brokers' rules, or add one for it (DEFAULT applies \
             only to the realm {default_realm})"
        );
        Err(self.properties.invalid(RULES, problem))
    }

    /// Returns the client settings for a listener of other nodes. `mechanism_key` selects the SASL mechanism.
    ///
    /// # Errors
    ///
    /// Same as [`KafkaConfig::quorum_client`].
    pub(super) fn listener_client(
        &self,
        listener: &str,
        security: SecurityProtocol,
        mechanism_key: &'static str,
    ) -> Result<ClientConfig, ConfigError> {
        let prefix = listener_prefix(listener);
        let mechanism = self
            .properties
            .string(mechanism_key)?
            .unwrap_or(SaslMechanism::DEFAULT.name());
        let key_prefix = SaslMechanism::from_name(mechanism).map(SaslMechanism::key_prefix);
        let mechanism_prefix = format!("{prefix}{}", key_prefix.unwrap_or_default());

        // Later values override earlier ones.
        let listener_values = self.properties.with_prefix(&prefix);
        let listener_values =
            listener_values.filter(|(key, _)| key.starts_with("ssl.") || key.starts_with("sasl."));
        let cleared = CLIENT_ONLY_KEYS.map(|key| (key, ""));
        let mechanism_values = self.properties.with_prefix(&mechanism_prefix);
        let mechanism_values = mechanism_values.filter(|(key, _)| key.starts_with("sasl."));
        let derived = [
            (SECURITY_PROTOCOL, protocol_name(security)),
            (SASL_MECHANISM, mechanism),
        ];
        let values = listener_values
            .chain(cleared)
            .chain(mechanism_values)
            .chain(derived);
        let mut config = ClientConfig::decode_for(&self.properties.with_overrides(values), Some(listener))
            .map_err(|error| {
                with_source_key(
                    error,
                    mechanism_key,
                    &format!("{mechanism_prefix}{SASL_JAAS_CONFIG}"),
                )
            })?;
        if let Some(tls) = &mut config.tls {
            // The settings are the same, but errors about a store then name its keys with their prefix.
            *tls = ClientTls::decode(&self.properties.for_listener(listener))?;
        }
        Ok(config)
    }
}

/// Rewrites an error about a client key to name the node's key that the value came from.
fn with_source_key(mut error: ConfigError, mechanism_key: &'static str, jaas_key: &str) -> ConfigError {
    if let ConfigError::Missing { key, hint: text, .. }
    | ConfigError::Invalid {
        key, problem: text, ..
    } = &mut error
    {
        match *key {
            SASL_MECHANISM => *key = mechanism_key,
            SASL_JAAS_CONFIG => *text = format!("{text} (read from {jaas_key})"),
            _ => {}
        }
    }
    error
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_protocol::Secret;

    use super::*;
    use crate::Properties;

    fn client_config(protocol: &str, extra: &str) -> Result<ClientConfig, ConfigError> {
        let text = format!(
            "node.id=3000\nprocess.roles=controller\ncontroller.listener.names=QUORUM,OTHER\n\
             controller.quorum.voters=3000@c1:9093\nlisteners=QUORUM://c1:9093,OTHER://c1:9094\n\
             listener.security.protocol.map=QUORUM:{protocol},OTHER:PLAINTEXT\n{extra}\n"
        );
        KafkaConfig::decode(Properties::decode(Path::new("c.properties"), text.as_bytes()).unwrap())?
            .quorum_client()
    }

    fn plain(options: &str) -> String {
        let module = "org.apache.kafka.common.security.plain.PlainLoginModule";
        format!(
            "sasl.mechanism.controller.protocol=PLAIN\n\
             listener.name.quorum.plain.sasl.jaas.config={module} required {options};\n"
        )
    }

    #[test]
    fn client_id_and_timeout_match_kafka() {
        let config = client_config("PLAINTEXT", "client.id=x\nrequest.timeout.ms=no number").unwrap();
        assert_eq!(config.client_id, "raft-client-3000");
        assert_eq!(config.request_timeout, Duration::from_secs(2));
        assert!(config.tls.is_none() && config.credentials.is_none());

        let config = client_config("PLAINTEXT", "controller.quorum.request.timeout.ms=700").unwrap();
        assert_eq!(config.request_timeout, Duration::from_millis(700));
        let error = client_config("PLAINTEXT", "controller.quorum.request.timeout.ms=0").unwrap_err();
        assert!(
            error
                .to_string()
                .contains("controller.quorum.request.timeout.ms=0: "),
            "{error}"
        );
    }

    #[test]
    fn listener_keys_override_global_keys() {
        let tls = |extra: &str| {
            let global = "ssl.keystore.location=/all.p12\nssl.keystore.type=PKCS12\nssl.keystore.password=a\n\
                           listener.name.other.ssl.keystore.location=/other.p12\n";
            client_config("SSL", &format!("{global}{extra}"))
                .unwrap()
                .tls
                .unwrap()
        };
        let global = tls("");
        assert_eq!(global.identity.unwrap().file.to_string(), "/all.p12");
        assert!(global.verify_host_name);

        let overridden = tls("listener.name.quorum.ssl.keystore.location=/own.p12\n\
                       listener.name.quorum.ssl.keystore.password=b\n\
                       listener.name.quorum.ssl.endpoint.identification.algorithm=");
        let identity = overridden.identity.unwrap();
        assert_eq!(identity.file.to_string(), "/own.p12");
        assert_eq!(identity.password.value, Some(Secret("b".to_owned())));
        assert_eq!(
            identity.password.key,
            "listener.name.quorum.ssl.keystore.password"
        );
        assert!(!overridden.verify_host_name);
    }

    #[test]
    fn credentials_come_from_listener_jaas_config() {
        let options = "username=\"controller\" password=\"hush\" user_controller=\"hush\" user_alice=\"x\"";
        let config = client_config("SASL_PLAINTEXT", &plain(options)).unwrap();
        let Some(SaslCredentials::Password(credentials)) = config.credentials else {
            panic!("expected a password")
        };
        assert_eq!(credentials.mechanism.name(), "PLAIN");
        assert_eq!(
            (credentials.user.as_str(), credentials.password.0.as_str()),
            ("controller", "hush")
        );
    }

    #[test]
    fn errors_name_the_keys_of_the_node_config() {
        let jaas_key = "listener.name.quorum.plain.sasl.jaas.config";
        for (extra, expected) in [
            (
                String::new(),
                "listener.name.quorum.gssapi.sasl.jaas.config: the key is not set",
            ),
            ("sasl.mechanism.controller.protocol=PLAIN".to_owned(), jaas_key),
            // Kafka ignores the next two keys in a node's configuration file.
            (
                "sasl.mechanism.controller.protocol=PLAIN\nsasl.jaas.config=x required;".to_owned(),
                jaas_key,
            ),
            ("sasl.mechanism=PLAIN".to_owned(), "GSSAPI, which is the default"),
            (
                plain("user_controller=\"hush\""),
                "the username option is missing",
            ),
        ] {
            let error = client_config("SASL_SSL", &extra).unwrap_err().to_string();
            assert!(
                error.starts_with("c.properties: ") && error.contains(expected),
                "{error}"
            );
            assert!(!error.contains("hush"), "{error}");
        }
    }
}
