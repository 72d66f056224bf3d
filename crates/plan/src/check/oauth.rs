//! Checks for OAUTHBEARER settings that work with Kafka 3, but keep Kafka 4 from starting. `kafka-storage` does
//! not detect them, so in an offline migration they would show only when all brokers are down.

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::release::Release;

use super::config_finding;

/// Returns the findings for a broker or controller that will run `release`.
pub(super) fn oauth_findings(config: &KafkaConfig, release: Release) -> Vec<Finding> {
    let mut findings = Vec::new();
    if release < Release::V4_0 {
        return findings;
    }
    let mut add = |code, problem: String| findings.push(config_finding(config, code, problem));
    let oauth = config.broker_oauth();
    for (key, class) in oauth.removed_handlers {
        add(
            Code::OauthHandlerRemoved,
            format!("{key} must be {class} for Kafka {release}"),
        );
    }
    if release >= Release::V4_4 {
        for key in oauth.missing_keys {
            add(
                Code::OauthClaimsUnverified,
                format!("{key} is not set, but Kafka {release} requires it"),
            );
        }
    }
    if !oauth.urls.is_empty() {
        let urls = Vec::from_iter(oauth.urls).join(",");
        let option = format!("-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={urls}");
        add(
            Code::OauthAllowedUrls,
            format!("Kafka {release} requires the JVM option {option}"),
        );
    }
    findings
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_config::Properties;

    use super::*;

    const PACKAGE: &str = "org.apache.kafka.common.security.oauthbearer";
    const EXPECTED: &str =
        "sasl.oauthbearer.expected.issuer=i\nsasl.oauthbearer.allow.unverified.audience=true\n";

    fn check(keys: &str, release: Release) -> Vec<Finding> {
        let text = format!(
            "node.id=1\nprocess.roles=broker\ncontroller.listener.names=C\ncontroller.quorum.voters=3000@c1:9093\n\
             listeners=B://b1:9092\nlistener.security.protocol.map=C:SASL_SSL,B:SASL_SSL\n\
             sasl.enabled.mechanisms=PLAIN, OAUTHBEARER\nsasl.oauthbearer.jwks.endpoint.url=https://idp/keys\n\
             sasl.oauthbearer.token.endpoint.url=https://idp/token\n{keys}"
        );
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        oauth_findings(&KafkaConfig::decode(properties).unwrap(), release)
    }

    fn codes(keys: &str, release: Release) -> Vec<Code> {
        check(keys, release).iter().map(|finding| finding.code).collect()
    }

    fn validator(package: &str) -> String {
        format!(
            "listener.name.b.oauthbearer.sasl.server.callback.handler.class={package}.OAuthBearerValidatorCallbackHandler\n"
        )
    }

    #[test]
    fn findings_depend_on_the_release() {
        use Code::{OauthAllowedUrls as Urls, OauthHandlerRemoved as Removed};
        let keys = validator(&format!("{PACKAGE}.secured"));
        let unverified = Code::OauthClaimsUnverified;
        assert_eq!(codes(&keys, Release::V3_9), []);
        assert_eq!(codes(&keys, Release::V4_3), [Removed, Urls]);
        assert_eq!(
            codes(&keys, Release::V4_4),
            [Removed, unverified, unverified, Urls]
        );
    }

    #[test]
    fn valid_listener_needs_only_the_jvm_option() {
        assert_eq!(
            codes(&(validator(PACKAGE) + EXPECTED), Release::V4_4),
            [Code::OauthAllowedUrls]
        );
    }

    #[test]
    fn password_in_a_url_is_redacted() {
        let url = "listener.name.b.sasl.oauthbearer.jwks.endpoint.url=https://a:hush@idp/keys?hush\n";
        let findings = check(&(validator(PACKAGE) + EXPECTED + url), Release::V4_4);
        let text = findings[0].to_string();
        assert!(text.contains("=https://[redacted]@idp/keys?[redacted]"), "{text}");
    }

    #[test]
    fn custom_or_unused_handler_passes() {
        assert_eq!(codes(&validator("com.example"), Release::V4_4), []);
        assert_eq!(
            codes(
                &(validator(PACKAGE) + "listener.name.b.sasl.enabled.mechanisms=PLAIN"),
                Release::V4_4
            ),
            []
        );
    }

    #[test]
    fn connection_to_the_controllers_is_checked() {
        let keys = format!(
            "{EXPECTED}sasl.mechanism.controller.protocol=OAUTHBEARER\n\
             listener.name.c.oauthbearer.sasl.login.callback.handler.class={PACKAGE}.secured.OAuthBearerLoginCallbackHandler"
        );
        let findings = check(&keys, Release::V4_4);
        assert_eq!(findings[0].code, Code::OauthHandlerRemoved);
        assert!(
            findings[1]
                .to_string()
                .contains("allowed.urls=https://idp/keys,https://idp/token")
        );
    }
}
