//! Decides which configuration values may be shown.

use kraft_bridge_config::keys::{KRAFT_BRIDGE_METRICS_ADDRESS, SUPER_USERS};
use kraft_bridge_config::redacted_url;
use kraft_bridge_controller::{is_public_config, is_sensitive_broker_config};

/// Suffixes of secret config names. Any prefix, such as a listener prefix, can precede them.
///
/// Covers the password-typed configs of Kafka 4.3 and common names used by plugins.
const SECRET_SUFFIXES: [&str; 10] = [
    "password",
    "secret",
    "secret.key",
    "master.key",
    "credentials",
    "sasl.jaas.config",
    "ssl.keystore.key",
    "ssl.keystore.certificate.chain",
    "ssl.truststore.certificates",
    "private.key",
];

/// Public keys that Kafka defines in its authorizers and clients instead of the server's tables, and kraft-bridge's.
const PUBLIC_KEYS: [&str; 6] = [
    "allow.everyone.if.no.acl.found",
    SUPER_USERS,
    "bootstrap.servers",
    "sasl.mechanism",
    "security.protocol",
    KRAFT_BRIDGE_METRICS_ADDRESS,
];

/// Returns a configuration value for output, a log or a report: itself if [`is_shown`], else `[redacted]`.
pub fn shown<'a>(key: &str, value: &'a str) -> &'a str {
    if is_shown(key, value) { value } else { "[redacted]" }
}

/// Returns true if Kafka defines the key as not sensitive, and the value is neither encrypted nor a URL with
/// credentials. Any key of a plugin may hold a secret.
pub fn is_shown(key: &str, value: &str) -> bool {
    (is_public_config(key) || PUBLIC_KEYS.contains(&key))
        && !is_secret_config(key, value)
        && redacted_url(value) == value
}

/// Returns true if digests and redacted captures omit the value of a broker config. Output uses [`shown`].
pub(crate) fn is_redacted_broker_config(key: &str, value: &str) -> bool {
    is_secret_config(key, value) || is_sensitive_broker_config(key)
}

/// Returns true if a config is certainly secret, judging by its name or value. Output uses [`shown`].
pub fn is_secret_config(key: &str, value: &str) -> bool {
    value.contains("encryptedPassword:") || SECRET_SUFFIXES.iter().any(|suffix| key.ends_with(suffix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_values_that_kafka_defines_as_public_are_shown() {
        for key in [
            "log.dirs",
            "advertised.host.name",
            "listener.name.a.ssl.keystore.location",
            "retention.ms",
            "message.format.version",
            "consumer.session.timeout.ms",
            "producer_byte_rate",
            "super.users",
        ] {
            assert_eq!(shown(key, "a"), "a", "{key}");
            assert_eq!(shown(key, "https://a?hush"), "[redacted]", "{key}");
        }
        for key in [
            "ssl.key.password",
            "sasl.oauthbearer.assertion.private.key.passphrase",
            "listener.name.a.plain.sasl.jaas.config",
            "plugin.header",
            "SCRAM-SHA-256",
        ] {
            assert_eq!(shown(key, "hush"), "[redacted]", "{key}");
        }
    }
}
