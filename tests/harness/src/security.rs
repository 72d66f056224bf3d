//! The settings with which the nodes of a cluster authenticate to each other.

use crate::brokers::scram_jaas_entry;
use crate::properties::Properties;

/// The security settings of the brokers' listener `CLIENTS` and the controllers' listener `CONTROLLER`.
///
/// The default is SCRAM between brokers, and a plaintext controller listener that allows all operations.
#[derive(Clone, Debug)]
pub struct Security {
    /// Host of both listeners. Kerberos needs a name.
    pub host: &'static str,
    /// Security protocol of `CLIENTS`.
    pub broker_protocol: &'static str,
    /// Security protocol of `CONTROLLER`.
    pub controller_protocol: &'static str,
    /// Whether brokers since Kafka 1.1 also have the listener `SECURE`, with TLS and no authentication.
    pub has_tls_listener: bool,
    /// The brokers' settings in every mode. They take precedence over all others.
    pub broker: Properties,
    /// The controllers' settings.
    pub controller: Properties,
    /// The settings with which controllers connect to brokers during an online migration.
    pub inter_broker: Properties,
    /// JVM arguments of nodes and tools.
    pub jvm_arguments: Vec<String>,
}

impl Default for Security {
    fn default() -> Security {
        let node = Properties::new()
            .with("super.users", "User:admin;User:broker;User:ANONYMOUS")
            .with("sasl.enabled.mechanisms", "SCRAM-SHA-256,SCRAM-SHA-512");
        let mechanism = Properties::new().with("sasl.mechanism.inter.broker.protocol", "SCRAM-SHA-512");
        Security {
            host: "127.0.0.1",
            broker_protocol: "SASL_PLAINTEXT",
            controller_protocol: "PLAINTEXT",
            has_tls_listener: true,
            broker: node.clone().and(mechanism.clone()),
            controller: node,
            inter_broker: mechanism.with(
                "listener.name.clients.scram-sha-512.sasl.jaas.config",
                scram_jaas_entry("broker", "broker-password", ""),
            ),
            jvm_arguments: Vec::new(),
        }
    }
}

impl Security {
    /// Returns `host:port`.
    pub(crate) fn address(&self, port: u16) -> String {
        format!("{}:{port}", self.host)
    }

    /// Returns a `listener.security.protocol.map` with all listeners of brokers and controllers.
    pub(crate) fn protocol_map(&self) -> String {
        let (brokers, controllers) = (self.broker_protocol, self.controller_protocol);
        format!("CLIENTS:{brokers},SECURE:SSL,CONTROLLER:{controllers}")
    }
}
