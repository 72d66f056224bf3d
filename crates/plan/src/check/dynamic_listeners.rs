//! Checks dynamic listener configs against the new configuration file.
//!
//! In KRaft mode a broker opens its listeners from the file alone and applies all dynamic configs later, as
//! one update. On an open listener it can change limits and replace a certificate, but not add the first one.
//! If any other listener config differs from the file, it rejects the whole update, and every later one, as
//! soon as the update contains a listener-related key such as `max.connections`.

use kraft_bridge_config::providers::has_reference;
use kraft_bridge_config::{KafkaConfig, listener_prefix};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::legacy::LegacyCluster;

use super::config_finding;

/// Configs that a broker can always change on an open listener.
const LIMITS: [&str; 3] = [
    "max.connection.creation.rate",
    "max.connections",
    "num.network.threads",
];
/// Key store and trust store configs. A broker can replace them, but they must be set at startup.
const CERTIFICATES: [&str; 10] = [
    "ssl.key.password",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.type",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.type",
];

/// Returns a blocker if the file would open a listener with other settings than the dynamic configs.
pub(super) fn finding(config: &KafkaConfig, cluster: &LegacyCluster) -> Option<Finding> {
    let broker = Some(config.node_id);
    let configs = cluster.broker_configs.get(&broker).into_iter().flatten();
    let plain = configs.map(|(key, value)| (key, Some(value.trim()).filter(|it| !has_reference(it))));
    let encrypted = cluster
        .undecrypted_passwords
        .keys()
        .filter(|(scope, _)| *scope == broker);
    let differing: Vec<&str> = plain
        .chain(encrypted.map(|(_, key)| (key, None)))
        .filter(|(key, value)| differs(config, key, *value))
        .map(|(key, _)| key.as_str())
        .collect();
    let differing = differing.join(", ");
    let problem = format!("the broker's dynamic configs differ from this file in {differing}");
    (!differing.is_empty()).then(|| config_finding(config, Code::DynamicListenerConfigs, problem))
}

/// Returns true if the broker would reject this dynamic config. `value` is `None` if it is encrypted or a reference.
fn differs(config: &KafkaConfig, key: &str, value: Option<&str>) -> bool {
    let file = &config.properties;
    config.listeners.listeners.iter().any(|listener| {
        let Some(name) = key.strip_prefix(&listener_prefix(&listener.name)) else {
            return false;
        };
        if CERTIFICATES.contains(&name) {
            // A value that is set for all listeners is sufficient.
            return file.for_listener(&listener.name).get(name).is_none();
        }
        let is_different = |initial| value.is_some_and(|value| value != initial);
        !LIMITS.contains(&name) && file.get(key).is_none_or(is_different)
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_config::Properties;
    use kraft_bridge_protocol::{NodeId, Secret};

    use super::*;

    const FILE: &str = "node.id=1\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\n\
                        controller.quorum.voters=3000@c1:9093\nlisteners=SASL_PLAINTEXT://b1:9092\n\
                        listener.security.protocol.map=CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT\n";
    const MECHANISMS: &str = "listener.name.sasl_plaintext.sasl.enabled.mechanisms";

    fn is_rejected(key: &str, value: &str, file: &str) -> bool {
        let text = format!("{FILE}{file}\n");
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        let configs = [(key.to_owned(), value.to_owned())].into();
        let cluster = LegacyCluster {
            broker_configs: [(Some(NodeId(1)), configs)].into(),
            ..LegacyCluster::default()
        };
        let found = finding(&KafkaConfig::decode(properties).unwrap(), &cluster);
        found
            .inspect(|found| assert_eq!(found.code, Code::DynamicListenerConfigs))
            .is_some()
    }

    #[test]
    fn sasl_config_must_match_the_file() {
        assert!(is_rejected(MECHANISMS, "PLAIN", ""));
        assert!(is_rejected(MECHANISMS, "PLAIN", &format!("{MECHANISMS}=GSSAPI")));
        assert!(!is_rejected(MECHANISMS, "PLAIN", &format!("{MECHANISMS}=PLAIN")));
    }

    #[test]
    fn limits_and_configs_of_removed_listeners_pass() {
        for key in [
            "listener.name.sasl_plaintext.max.connections",
            "listener.name.gone.sasl.enabled.mechanisms",
            "max.connections",
        ] {
            assert!(!is_rejected(key, "7", ""), "{key}");
        }
    }

    #[test]
    fn certificate_can_be_replaced_but_not_added() {
        let (key, store) = ("listener.name.sasl_plaintext.ssl.keystore.location", "/new.jks");
        assert!(is_rejected(key, store, ""));
        assert!(!is_rejected(key, store, "ssl.keystore.location=/old.jks"));
        assert!(!is_rejected(key, store, &format!("{key}=/old.jks")));
    }

    #[test]
    fn encrypted_jaas_config_must_be_set_in_the_file() {
        let key = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
        let is_blocked = |file: &str| {
            let properties = Properties::decode(Path::new("server.properties"), file.as_bytes()).unwrap();
            let cluster = LegacyCluster {
                undecrypted_passwords: [((Some(NodeId(1)), key.to_owned()), Secret(String::new()))].into(),
                ..LegacyCluster::default()
            };
            finding(&KafkaConfig::decode(properties).unwrap(), &cluster).is_some()
        };
        assert!(is_blocked(FILE));
        assert!(!is_blocked(&format!("{FILE}{key}=a login\n")));
    }
}
