//! Configs that a listener was given while the broker ran.
//!
//! In KRaft mode a broker opens its listeners by its file alone and applies its dynamic configs later, all of them
//! together. Of a listener that is open it changes limits, and a certificate by another one, but gives it none if it has
//! none. If anything else about one differs from the file, it refuses them all as soon as one of them is about listeners,
//! such as `max.connections`, and every later one.

use kraft_bridge_config::{KafkaConfig, listener_prefix};
use kraft_bridge_migration::finding::{Finding, Severity};
use kraft_bridge_migration::legacy::LegacyCluster;

/// What brokers change of a listener that is open, whatever it was before.
const LIMITS: [&str; 3] = [
    "max.connection.creation.rate",
    "max.connections",
    "num.network.threads",
];
/// What a listener shows and trusts. Brokers replace it by another, but it must have some from the beginning.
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

/// The configs of listeners without which the broker would open them otherwise than in ZooKeeper mode.
pub(super) fn finding(config: &KafkaConfig, cluster: &LegacyCluster) -> Option<Finding> {
    let broker = Some(config.node_id);
    let configs = cluster.broker_configs.get(&broker).into_iter().flatten();
    let opened = configs.map(|(key, value)| (key, Some(value.trim())));
    let unopened = cluster.unopened_passwords.keys().filter(|(of, _)| *of == broker);
    let differing: Vec<&str> = opened
        .chain(unopened.map(|(_, key)| (key, None)))
        .filter(|(key, value)| differs(config, key, *value))
        .map(|(key, _)| key.as_str())
        .collect();
    (!differing.is_empty()).then(|| Finding {
        severity: Severity::Blocker,
        path: config.properties.path().display().to_string(),
        code: "dynamic-listener-configs",
        problem: format!(
            "the broker's dynamic configs have other values than this file for {}: it opens its listeners by the file \
             alone, and may refuse all of its dynamic configs",
            differing.join(", ")
        ),
        action: "write the same values into this file".to_owned(),
    })
}

/// Whether a listener is opened so that the broker refuses this dynamic config; `None` is a value that cannot be read.
fn differs(config: &KafkaConfig, key: &str, value: Option<&str>) -> bool {
    let file = &config.properties;
    config.listeners.listeners.iter().any(|listener| {
        let Some(name) = key.strip_prefix(&listener_prefix(&listener.name)) else {
            return false;
        };
        if CERTIFICATES.contains(&name) {
            // What the file gives all listeners is as good.
            return file.of_listener(&listener.name).get(name).is_none();
        }
        let is_other = |at_first| value.is_some_and(|value| value != at_first);
        !LIMITS.contains(&name) && file.get(key).is_none_or(is_other)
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

    fn refused(key: &str, value: &str, file: &str) -> bool {
        let text = format!("{FILE}{file}\n");
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        let configs = [(key.to_owned(), value.to_owned())].into();
        let cluster = LegacyCluster {
            broker_configs: [(Some(NodeId(1)), configs)].into(),
            ..LegacyCluster::default()
        };
        finding(&KafkaConfig::decode(properties).unwrap(), &cluster).is_some()
    }

    #[test]
    fn a_listener_that_is_open_takes_no_other_logins() {
        assert!(refused(MECHANISMS, "PLAIN", ""));
        assert!(refused(MECHANISMS, "PLAIN", &format!("{MECHANISMS}=GSSAPI")));
        assert!(!refused(MECHANISMS, "PLAIN", &format!("{MECHANISMS}=PLAIN")));
    }

    #[test]
    fn it_takes_limits_and_what_is_of_a_listener_that_is_gone() {
        for key in [
            "listener.name.sasl_plaintext.max.connections",
            "listener.name.gone.sasl.enabled.mechanisms",
            "max.connections",
        ] {
            assert!(!refused(key, "7", ""), "{key}");
        }
    }

    #[test]
    fn it_takes_another_certificate_but_not_its_first() {
        let (key, store) = ("listener.name.sasl_plaintext.ssl.keystore.location", "/new.jks");
        assert!(refused(key, store, ""));
        assert!(!refused(key, store, "ssl.keystore.location=/old.jks"));
        assert!(!refused(key, store, &format!("{key}=/old.jks")));
    }

    #[test]
    fn a_login_that_cannot_be_opened_must_stand_in_the_file_whatever_it_is() {
        let key = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
        let unopened = |file: &str| {
            let properties = Properties::decode(Path::new("server.properties"), file.as_bytes()).unwrap();
            let cluster = LegacyCluster {
                unopened_passwords: [((Some(NodeId(1)), key.to_owned()), Secret(String::new()))].into(),
                ..LegacyCluster::default()
            };
            finding(&KafkaConfig::decode(properties).unwrap(), &cluster).is_some()
        };
        assert!(unopened(FILE));
        assert!(!unopened(&format!("{FILE}{key}=a login\n")));
    }
}
