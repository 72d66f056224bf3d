//! Checks that the broker has credentials for the SASL mechanism with which it connects to the controllers.

use kraft_bridge_config::keys::SASL_MECHANISM_CONTROLLER_PROTOCOL;
use kraft_bridge_config::{KafkaConfig, SaslMechanism, listener_prefix};
use kraft_bridge_diagnostics::{Code, Finding};

use super::config_finding;

/// Returns a blocker if the controller listener has credentials only for other mechanisms. As in Kafka, they
/// come from the mechanism's `sasl.jaas.config`, or else from the JAAS file, which `KAFKA_OPTS` may name.
pub(super) fn finding(config: &KafkaConfig) -> Option<Finding> {
    let listener = config.listeners.controller_names.first()?;
    let prefix = listener_prefix(listener);
    let keys = config.properties.with_prefix(&prefix);
    let configured: Vec<String> = keys
        .filter_map(|(key, _)| Some(key.strip_suffix(".sasl.jaas.config")?.to_uppercase()))
        .collect();
    let explicit = config.properties.get(SASL_MECHANISM_CONTROLLER_PROTOCOL);
    let selected = explicit.unwrap_or(SaslMechanism::DEFAULT.name());
    if !config.listeners.uses_sasl(listener) || configured.contains(&selected.to_uppercase()) {
        return None;
    }
    let cause = match config.jaas_file_login(listener, selected) {
        Some((_, true)) => return None,
        Some((section, false)) => format!("{section} has no login module for it"),
        // The credentials may be in an unknown JAAS file, which is the usual place for those of Kerberos.
        None if configured.is_empty() || explicit == Some(SaslMechanism::Gssapi.name()) => return None,
        None => format!(
            "listener {listener} has credentials only for {}",
            configured.join(", ")
        ),
    };
    let problem = format!("{SASL_MECHANISM_CONTROLLER_PROTOCOL} is {selected}, but {cause}");
    Some(config_finding(
        config,
        Code::ControllerCredentialsMissing,
        problem,
    ))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_config::Properties;

    use super::*;

    const PLAIN: &str = "listener.name.controller.plain.sasl.jaas.config=a login module\n";

    fn code(protocol: &str, keys: &str) -> Option<Code> {
        code_with_file(protocol, keys, None)
    }

    fn code_with_file(protocol: &str, keys: &str, jaas_file: Option<&Path>) -> Option<Code> {
        let text = format!(
            "node.id=1\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.voters=3000@c1:9093\nlisteners=PLAINTEXT://b1:9092\n\
             listener.security.protocol.map=CONTROLLER:{protocol},PLAINTEXT:PLAINTEXT\n{keys}"
        );
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        finding(&KafkaConfig::decode(properties.with_jaas_file(jaas_file)).unwrap()).map(|found| found.code)
    }

    #[test]
    fn credentials_for_another_mechanism_are_a_blocker() {
        for keys in [
            PLAIN.to_owned(),
            format!("{PLAIN}{SASL_MECHANISM_CONTROLLER_PROTOCOL}=SCRAM-SHA-512"),
        ] {
            assert_eq!(code("SASL_SSL", &keys), Some(Code::ControllerCredentialsMissing));
        }
    }

    #[test]
    fn matching_external_or_unused_credentials_pass() {
        assert_eq!(
            code(
                "SASL_SSL",
                &format!("{PLAIN}{SASL_MECHANISM_CONTROLLER_PROTOCOL}=PLAIN")
            ),
            None
        );
        assert_eq!(code("SASL_PLAINTEXT", ""), None);
        assert_eq!(code("SSL", PLAIN), None);
        assert_eq!(
            code(
                "SASL_SSL",
                &format!("{PLAIN}{SASL_MECHANISM_CONTROLLER_PROTOCOL}=GSSAPI")
            ),
            None
        );
    }

    #[test]
    fn jaas_file_must_have_a_module_unless_the_key_is_set() {
        let kerberos = "com.sun.security.auth.module.Krb5LoginModule";
        let oauth = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
        let uses_oauth = format!("{SASL_MECHANISM_CONTROLLER_PROTOCOL}=OAUTHBEARER\n");
        let inline = uses_oauth.clone() + &PLAIN.replace("plain", "oauthbearer");
        let file = tempfile::NamedTempFile::new().unwrap();
        for (keys, section, class, is_missing) in [
            (PLAIN, "KafkaServer", kerberos, false),
            ("", "KafkaServer", oauth, true),
            ("", "KafkaServer", "com.example.Custom", false),
            ("", "KafkaClient", oauth, false),
            (&uses_oauth, "controller.KafkaServer", oauth, false),
            (&uses_oauth, "KafkaServer", kerberos, true),
            (&inline, "KafkaServer", kerberos, false),
        ] {
            std::fs::write(&file, format!("{section} {{ {class} required; }};")).unwrap();
            let found = code_with_file("SASL_SSL", keys, Some(file.path()));
            assert_eq!(found.is_some(), is_missing, "{keys} {section} {class}");
        }
    }
}
