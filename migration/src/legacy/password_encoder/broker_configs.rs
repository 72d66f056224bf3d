//! Decrypts the passwords in broker configs, because KRaft stores them in plaintext.

use std::collections::BTreeMap;

use kraft_bridge_protocol::text::counted;
use kraft_bridge_protocol::{NodeId, Secret};

use super::{PasswordEncoder, PasswordError, is_encoded};
use crate::finding::{Code, Finding};
use crate::legacy::ConfigMap;
use crate::znode::redacted::REDACTED_SECRET;

/// Suffixes of Kafka's password-typed dynamic configs. A listener prefix can precede them.
const PASSWORD_SUFFIXES: [&str; 7] = [
    "ssl.keystore.password",
    "ssl.key.password",
    "ssl.truststore.password",
    "ssl.keystore.key",
    "ssl.keystore.certificate.chain",
    "ssl.truststore.certificates",
    "sasl.jaas.config",
];

/// Returns whether ZooKeeper-mode brokers encrypt this config and ignore unencrypted values for it.
pub fn is_password(key: &str) -> bool {
    PASSWORD_SUFFIXES.iter().any(|suffix| key.ends_with(suffix))
}

/// Decrypts the passwords in a broker's configs in place and returns the findings. `broker` is `None` for the
/// cluster-wide default, and `encoder` is `None` if `password.encoder.secret` is unknown.
///
/// A password that cannot be decrypted is moved to `undecrypted` and reported as a blocker. A KRaft broker
/// would use the ciphertext as the password, so accepting the blocker migrates the cluster without that
/// config.
pub fn decrypt_passwords(
    broker: Option<NodeId>,
    configs: &mut ConfigMap,
    encoder: Option<&PasswordEncoder>,
    undecrypted: &mut BTreeMap<(Option<NodeId>, String), Secret<String>>,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut decrypted_count = 0;
    configs.retain(|key, value| match decrypt(key, value, encoder) {
        Decryption::NotPassword => true,
        Decryption::Plaintext(plaintext) => {
            *value = plaintext;
            decrypted_count += 1;
            true
        }
        Decryption::Failed(problem) => {
            let keep = matches!(problem, Problem::NotEncoded);
            if !keep {
                undecrypted.insert((broker, key.clone()), Secret(value.clone()));
            }
            findings.push(problem.finding(broker, key));
            keep
        }
    });
    if decrypted_count > 0 {
        findings.push(plaintext_notice(broker, decrypted_count));
    }
    findings
}

enum Decryption {
    NotPassword,
    Plaintext(String),
    Failed(Problem),
}

enum Problem {
    Redacted,
    NoSecret,
    Password(PasswordError),
    NotEncoded,
}

fn decrypt(key: &str, value: &str, encoder: Option<&PasswordEncoder>) -> Decryption {
    if value.contains(REDACTED_SECRET) {
        return Decryption::Failed(Problem::Redacted);
    }
    if !is_encoded(value) {
        return if is_password(key) && !value.is_empty() {
            Decryption::Failed(Problem::NotEncoded)
        } else {
            Decryption::NotPassword
        };
    }
    match encoder.map(|encoder| encoder.decode(value)) {
        None => Decryption::Failed(Problem::NoSecret),
        Some(Ok(plaintext)) => Decryption::Plaintext(plaintext.0),
        Some(Err(error)) => Decryption::Failed(Problem::Password(error)),
    }
}

impl Problem {
    fn finding(self, broker: Option<NodeId>, key: &str) -> Finding {
        let (code, problem) = match self {
            Problem::Redacted => (
                Code::SecretRedacted,
                format!("{key} was redacted from the capture"),
            ),
            Problem::NoSecret => (
                Code::PasswordEncoderSecretMissing,
                format!("{key} is encrypted, but password.encoder.secret is unknown"),
            ),
            Problem::Password(PasswordError::WrongSecret) => (
                Code::PasswordEncoderSecretWrong,
                format!("{key} was encrypted with a different password.encoder.secret than the one provided"),
            ),
            Problem::Password(error) => (
                Code::PasswordNotDecodable,
                format!("cannot decrypt {key}: {error}"),
            ),
            Problem::NotEncoded => (
                Code::PasswordNotEncoded,
                format!("{key} is stored in plaintext, so ZooKeeper-mode brokers ignore it"),
            ),
        };
        code.at(path(broker), problem)
    }
}

fn plaintext_notice(broker: Option<NodeId>, decrypted_count: usize) -> Finding {
    Code::PasswordInPlaintext.at(
        path(broker),
        format!(
            "{} will be stored in plaintext",
            counted(decrypted_count, "encrypted password", "encrypted passwords")
        ),
    )
}

fn path(broker: Option<NodeId>) -> String {
    let name = broker.map_or_else(|| "<default>".to_owned(), |id| id.to_string());
    format!("/config/brokers/{name}")
}
