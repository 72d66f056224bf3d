//! Checks that the broker has credentials for the SASL mechanism with which it connects to the controllers.

use kraft_bridge_config::{KafkaConfig, SaslMechanism, listener_prefix};
use kraft_bridge_metadata::records::SecurityProtocol::{SaslPlaintext, SaslSsl};
use kraft_bridge_migration::finding::{Code, Finding};

use crate::offline::config_finding;

const MECHANISM: &str = "sasl.mechanism.controller.protocol";

/// Returns a blocker if the controller listener has credentials only for other mechanisms. If it has none,
/// they may be in the JVM's JAAS file, which this check does not read.
pub(super) fn finding(config: &KafkaConfig) -> Option<Finding> {
    let listener = config.listeners.controller_names.first()?;
    let uses_sasl = matches!(config.listeners.security.get(listener)?, SaslPlaintext | SaslSsl);
    let prefix = listener_prefix(listener);
    let keys = config.properties.with_prefix(&prefix);
    let configured: Vec<String> = keys
        .filter_map(|(key, _)| Some(key.strip_suffix(".sasl.jaas.config")?.to_uppercase()))
        .collect();
    let selected = config
        .properties
        .get(MECHANISM)
        .unwrap_or(SaslMechanism::DEFAULT.name());
    let problem = format!(
        "{MECHANISM} is {selected}, but listener {listener} has credentials only for {}",
        configured.join(", ")
    );
    let is_missing = uses_sasl && !configured.is_empty() && !configured.contains(&selected.to_uppercase());
    is_missing.then(|| config_finding(config, Code::ControllerCredentialsMissing, problem))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_config::Properties;

    use super::*;

    const PLAIN: &str = "listener.name.controller.plain.sasl.jaas.config=a login module\n";

    fn code(protocol: &str, keys: &str) -> Option<Code> {
        let text = format!(
            "node.id=1\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.voters=3000@c1:9093\nlisteners=PLAINTEXT://b1:9092\n\
             listener.security.protocol.map=CONTROLLER:{protocol},PLAINTEXT:PLAINTEXT\n{keys}"
        );
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        finding(&KafkaConfig::decode(properties).unwrap()).map(|found| found.code)
    }

    #[test]
    fn credentials_for_another_mechanism_are_a_blocker() {
        for keys in [PLAIN.to_owned(), format!("{PLAIN}{MECHANISM}=SCRAM-SHA-512")] {
            assert_eq!(code("SASL_SSL", &keys), Some(Code::ControllerCredentialsMissing));
        }
    }

    #[test]
    fn matching_external_or_unused_credentials_pass() {
        assert_eq!(code("SASL_SSL", &format!("{PLAIN}{MECHANISM}=PLAIN")), None);
        assert_eq!(code("SASL_PLAINTEXT", ""), None);
        assert_eq!(code("SSL", PLAIN), None);
    }
}
