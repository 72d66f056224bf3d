//! Client settings for connecting to brokers in ZooKeeper mode, derived from the inter-broker settings.
//!
//! | setting | source |
//! |---|---|
//! | listener | `control.plane.listener.name`, else `inter.broker.listener.name`, else the name of `security.inter.broker.protocol` |
//! | `security.protocol` | the listener's entry in `listener.security.protocol.map`, or `security.inter.broker.protocol` |
//! | `sasl.mechanism` | `sasl.mechanism.inter.broker.protocol` |
//! | `request.timeout.ms` | `controller.socket.timeout.ms` |
//!
//! All other settings are resolved in the same way as for the controller listener.
//!
//! Source: Kafka's documentation of these keys; KIP-103, KIP-291 (control plane).

use std::time::Duration;

use kraft_bridge_metadata::records::SecurityProtocol;

use crate::keys::{
    CONTROL_PLANE_LISTENER_NAME, INTER_BROKER_LISTENER_NAME, SASL_MECHANISM_INTER_BROKER_PROTOCOL,
    SECURITY_INTER_BROKER_PROTOCOL, jaas_key,
};
use crate::listeners::parse_protocol;
use crate::{ClientConfig, ConfigError, KafkaConfig, Properties, SaslMechanism};

const TIMEOUT: &str = "controller.socket.timeout.ms";

impl KafkaConfig {
    /// Returns the listener name and the client settings for brokers in ZooKeeper mode.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] with the file, the key and the fix.
    pub fn broker_client(&self) -> Result<(String, ClientConfig), ConfigError> {
        let InterBrokerListener { name, protocol } = self.inter_broker_listener()?;
        let config = self.listener_client(&name, protocol, SASL_MECHANISM_INTER_BROKER_PROTOCOL)?;
        let config = ClientConfig {
            client_id: self.node_id.to_string(),
            request_timeout: self.properties.millis(TIMEOUT, Duration::from_secs(30))?,
            ..config
        };
        Ok((name, config))
    }

    /// Returns the key that holds the SASL credentials for the brokers' `listener`.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if the mechanism cannot be read.
    pub fn broker_jaas_key(&self, listener: &str) -> Result<String, ConfigError> {
        let mechanism = self.properties.string(SASL_MECHANISM_INTER_BROKER_PROTOCOL)?;
        let mechanism = mechanism.unwrap_or(SaslMechanism::DEFAULT.name());
        Ok(jaas_key(listener, mechanism))
    }

    /// Returns the name and security protocol of the listener for control requests.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] with the file, the key and the fix.
    pub fn inter_broker_listener(&self) -> Result<InterBrokerListener, ConfigError> {
        let file = &self.properties;
        let (listener_name, protocol) = (
            file.string(INTER_BROKER_LISTENER_NAME)?,
            file.string(SECURITY_INTER_BROKER_PROTOCOL)?,
        );
        if listener_name.is_some() && protocol.is_some() {
            let problem = format!("{INTER_BROKER_LISTENER_NAME} is also set; set only one of them");
            return Err(file.invalid(SECURITY_INTER_BROKER_PROTOCOL, problem));
        }
        for key in [CONTROL_PLANE_LISTENER_NAME, INTER_BROKER_LISTENER_NAME] {
            let Some(name) = file.string(key)?.map(str::to_uppercase) else {
                continue;
            };
            return match self.listeners.security.get(&name) {
                Some(&protocol) => Ok(InterBrokerListener { name, protocol }),
                None => {
                    let problem =
                        "the listener has no security protocol; add it to listener.security.protocol.map";
                    Err(file.invalid(key, problem))
                }
            };
        }
        let name = protocol.unwrap_or("PLAINTEXT").to_uppercase();
        let protocol = parse_protocol(&name).ok_or_else(|| {
            file.invalid(
                SECURITY_INTER_BROKER_PROTOCOL,
                "expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
            )
        })?;
        Ok(InterBrokerListener { name, protocol })
    }
}

/// Returns the name, in upper case, of the listener on which a ZooKeeper-mode broker with this configuration
/// receives control requests.
pub fn legacy_control_listener(file: &Properties) -> String {
    let name = file.non_empty(CONTROL_PLANE_LISTENER_NAME);
    name.map_or_else(|| inter_broker_name(file), str::to_uppercase)
}

/// Returns the name, in upper case, of the listener that brokers use for replication.
pub fn inter_broker_name(file: &Properties) -> String {
    let keys = [INTER_BROKER_LISTENER_NAME, SECURITY_INTER_BROKER_PROTOCOL];
    let name = keys.into_iter().find_map(|key| file.non_empty(key));
    name.unwrap_or("PLAINTEXT").to_uppercase()
}

/// Listener on which the controller sends control requests to ZooKeeper-mode brokers.
#[derive(Clone, Debug)]
pub struct InterBrokerListener {
    /// Name, in upper case.
    pub name: String,
    /// Security protocol that the controller's configuration maps the name to.
    pub protocol: SecurityProtocol,
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn brokers(extra: &str) -> Result<(String, ClientConfig), ConfigError> {
        let text = format!(
            "node.id=3000\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters=3000@c1:9093\nlisteners=CONTROLLER://c1:9093\nlistener.security.protocol.map=CONTROLLER:PLAINTEXT,INSIDE:SASL_PLAINTEXT,PLANE:SSL\nsasl.mechanism.inter.broker.protocol=PLAIN\nlistener.name.inside.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
             required username=\"controller\" password=\"hush\";\n{extra}\n"
        );
        KafkaConfig::decode(Properties::decode(Path::new("c.properties"), text.as_bytes()).unwrap())?
            .broker_client()
    }

    #[test]
    fn control_plane_listener_overrides_inter_broker_listener() {
        let (listener, config) = brokers("inter.broker.listener.name=inside").unwrap();
        assert_eq!(listener, "INSIDE");
        assert_eq!(config.credentials.unwrap().name(), "controller");
        assert_eq!(
            (config.client_id.as_str(), config.request_timeout),
            ("3000", Duration::from_secs(30))
        );

        let both = "inter.broker.listener.name=INSIDE\ncontrol.plane.listener.name=PLANE";
        let (listener, config) = brokers(both).unwrap();
        assert_eq!(listener, "PLANE");
        assert!(config.tls.is_some() && config.credentials.is_none());

        assert_eq!(brokers("").unwrap().0, "PLAINTEXT");
        assert_eq!(brokers("security.inter.broker.protocol=SSL").unwrap().0, "SSL");
    }

    #[test]
    fn ambiguous_or_unknown_listener_is_rejected() {
        for (extra, expected) in [
            (
                "inter.broker.listener.name=OTHER",
                "add it to listener.security.protocol.map",
            ),
            (
                "inter.broker.listener.name=INSIDE\nsecurity.inter.broker.protocol=SSL",
                "set only one of them",
            ),
            ("security.inter.broker.protocol=TLS", "expected PLAINTEXT"),
        ] {
            let error = brokers(extra).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
