//! Redacts secrets from znode payloads. The path, the stat and the rest of the payload are kept.
//!
//! Kafka stores two kinds of secrets in ZooKeeper: SCRAM credentials and password-typed broker configs. The
//! latter are encrypted, but anyone with a broker's `server.properties` can decrypt them. Delegation tokens
//! are stored without their HMAC, which each broker derives itself.

use std::borrow::Cow;

use serde_json::Value;

use crate::legacy::is_foreign;
use crate::secrets::{is_redacted_broker_config, is_shown};
use crate::znode::redacted::REDACTED_SECRET;

/// Returns the payload with each secret replaced by [`REDACTED_SECRET`]. `path` is relative to the chroot.
///
/// A malformed payload that could contain secrets is replaced entirely. So are the payloads of non-Kafka
/// znodes, which are not needed and whose secrets cannot be identified.
pub fn redact<'a>(path: &str, data: &'a [u8]) -> Cow<'a, [u8]> {
    if !data.is_empty() && is_foreign(path) {
        return Cow::Borrowed(REDACTED_SECRET.as_bytes());
    }
    let is_secret: fn(&str, &str) -> bool = if path.starts_with("/config/users/") {
        |key, _| key.starts_with("SCRAM-")
    } else if path.starts_with("/config/brokers/") {
        |key, value| is_redacted_broker_config(key, value) || !is_shown(key, value)
    } else {
        return Cow::Borrowed(data);
    };
    replace_secrets(data, is_secret, REDACTED_SECRET)
}

/// Returns the payload of a znode below `/config`, with `substitute` for each secret value.
pub fn replace_secrets<'a>(
    data: &'a [u8],
    is_secret: fn(&str, &str) -> bool,
    substitute: &str,
) -> Cow<'a, [u8]> {
    if data.is_empty() {
        return Cow::Borrowed(data);
    }
    let Ok(Value::Object(mut object)) = serde_json::from_slice(data) else {
        return Cow::Owned(substitute.as_bytes().to_owned());
    };
    match object.get_mut("config") {
        None | Some(Value::Null) => Cow::Borrowed(data),
        Some(Value::Object(config)) => {
            let mut has_secrets = false;
            for (key, value) in config {
                if is_secret(key, value.as_str().unwrap_or_default()) {
                    *value = substitute.into();
                    has_secrets = true;
                }
            }
            if has_secrets {
                Cow::Owned(Value::Object(object).to_string().into_bytes())
            } else {
                Cow::Borrowed(data)
            }
        }
        Some(_) => Cow::Owned(substitute.as_bytes().to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redacted(path: &str, data: &str) -> String {
        String::from_utf8(redact(path, data.as_bytes()).into_owned()).unwrap()
    }

    #[test]
    fn redacts_scram_credential_and_keeps_quota() {
        let data = r#"{"version":1,"config":{"SCRAM-SHA-256":"salt=x,iterations=4096","producer_byte_rate":"1024"}}"#;
        assert_eq!(
            redacted("/config/users/alice", data),
            format!(
                r#"{{"config":{{"SCRAM-SHA-256":"{REDACTED_SECRET}","producer_byte_rate":"1024"}},"version":1}}"#
            )
        );
    }

    #[test]
    fn redacts_broker_password_with_any_prefix_or_name() {
        for (key, value) in [
            ("listener.name.tls.ssl.keystore.password", "x"),
            ("listener.name.sasl_ssl.plain.sasl.jaas.config", "x"),
            (
                "max.connections",
                "keyLength:128,encryptedPassword:AAAA,salt:BBBB",
            ),
            ("rsm.config.storage.aws.secret.access.key", "x"),
            ("metrics.reporter.api.token", "x"),
        ] {
            let data = format!(r#"{{"version":1,"config":{{"{key}":"{value}"}}}}"#);
            assert!(
                redacted("/config/brokers/1", &data).contains(REDACTED_SECRET),
                "{key}"
            );
        }
    }

    #[test]
    fn redacts_entire_payload_of_non_kafka_znode() {
        let data = r#"{"authentication":{"credentials":{"solr":"made-up-hash"}}}"#;
        for path in ["/security.json", "/hbase/tokenauth/keys/1", "/config/mine/x"] {
            assert_eq!(redacted(path, data), REDACTED_SECRET);
            assert_eq!(redacted(path, ""), "");
        }
    }

    #[test]
    fn payload_without_secrets_is_unchanged() {
        for (path, data) in [
            (
                "/config/users/alice",
                r#"{ "version":1, "config":{"producer_byte_rate":"1"} }"#,
            ),
            (
                "/config/brokers/1",
                r#"{"version":1,"config":{"log.cleaner.threads":"2"}}"#,
            ),
            ("/config/users/alice/clients/<default>", ""),
            (
                "/config/topics/password",
                r#"{"version":1,"config":{"retention.ms":"5"}}"#,
            ),
        ] {
            assert_eq!(redacted(path, data), data);
        }
    }

    #[test]
    fn redacts_entire_malformed_payload() {
        for data in ["SCRAM-SHA-256=salt", "[1]", r#"{"config":"SCRAM-SHA-256"}"#] {
            assert_eq!(redacted("/config/users/alice", data), REDACTED_SECRET);
        }
    }
}
