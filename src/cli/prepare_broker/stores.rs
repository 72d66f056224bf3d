//! Checks that the broker can open its key stores and trust stores.

use itertools::Itertools;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_migration::finding::{Code, Finding};

use crate::offline::config_finding;

/// Returns a warning for each store that cannot be read or whose password is wrong.
pub(super) fn findings(config: &KafkaConfig) -> Vec<Finding> {
    // The finding already names the file.
    let file = format!("{}: ", config.properties.path().display());
    let errors = config.store_errors();
    let problems = errors.iter().map(ToString::to_string).unique();
    problems
        .map(|problem| {
            config_finding(
                config,
                Code::TlsStoreUnreadable,
                problem.trim_start_matches(&file),
            )
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_config::Properties;

    use super::*;

    const MISSING: &str = "ssl.keystore.location=/no/such.jks\n";

    fn check(protocol: &str, keys: &str) -> Vec<Finding> {
        let text = format!(
            "node.id=1\nprocess.roles=broker\ncontroller.listener.names=C\n\
             controller.quorum.voters=3000@c1:9093\nlisteners=B://b1:9092\ninter.broker.listener.name=B\n\
             listener.security.protocol.map=C:{protocol},B:{protocol}\n{keys}"
        );
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        findings(&KafkaConfig::decode(properties).unwrap())
    }

    /// Checks a key store with these contents.
    fn check_contents(contents: &[u8]) -> Vec<Finding> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, contents).unwrap();
        let path = file.path().display();
        check(
            "SSL",
            &format!("ssl.keystore.location={path}\nssl.keystore.password=hush"),
        )
    }

    #[test]
    fn missing_store_is_reported_once() {
        for keys in [MISSING, "listener.name.c.ssl.truststore.location=/no/such.jks"] {
            let codes = check("SSL", keys).iter().map(|found| found.code).collect_vec();
            assert_eq!(codes, [Code::TlsStoreUnreadable], "{keys}");
        }
    }

    #[test]
    fn wrong_password_is_reported_without_its_value() {
        // An empty JKS store whose digest does not match the password.
        let store = [&[0xFE, 0xED, 0xFE, 0xED, 0, 0, 0, 2][..], &[0; 24]].concat();
        let found = format!("{:?}", check_contents(&store));
        assert!(
            found.contains("check ssl.keystore.password") && !found.contains("hush"),
            "{found}"
        );
    }

    #[test]
    fn stores_that_are_unused_or_that_only_kafka_can_open_pass() {
        assert!(check("PLAINTEXT", MISSING).is_empty());
        let jceks = [0xCE; 4];
        assert!(check_contents(&jceks).is_empty());
        for keys in [
            "ssl.keystore.type=PKCS11",
            "ssl.engine.factory.class=org.example.Factory",
            "config.providers=vault\nssl.key.password=${vault:kafka:key}",
        ] {
            assert!(check("SSL", &format!("{MISSING}{keys}")).is_empty(), "{keys}");
        }
    }
}
