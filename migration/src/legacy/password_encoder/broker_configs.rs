//! Decrypts the passwords in broker configs, because KRaft stores them in plaintext.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::Code;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_protocol::{NodeId, Secret};

use super::{PasswordEncoder, PasswordError, is_encoded};
use crate::legacy::ConfigMap;
use crate::legacy::finding_sink::FindingSink;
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

/// Decrypts the passwords in a broker's configs in place and reports the findings. `broker` is `None` for the
/// cluster-wide default, and `encoder` is `None` if `password.encoder.secret` is unknown.
///
/// A password that cannot be decrypted is moved to `undecrypted` and reported as a blocker. A KRaft broker
/// would use the ciphertext as the password, so accepting the blocker migrates the cluster without that
/// config.
pub(in crate::legacy) fn decrypt_passwords(
    broker: Option<NodeId>,
    configs: &mut ConfigMap,
    encoder: Option<&PasswordEncoder>,
    undecrypted: &mut BTreeMap<(Option<NodeId>, String), Secret<String>>,
    sink: &mut FindingSink<'_>,
) {
    let encoder = encoder.map(|encoder| encoder.for_broker(broker));
    let mut decrypted_count = 0_usize;
    configs.retain(|key, value| match decrypt(key, value, encoder) {
        Ok(None) => true,
        Ok(Some(plaintext)) => {
            *value = plaintext;
            decrypted_count += 1;
            true
        }
        Err((code, problem)) => {
            let keep = code == Code::PasswordNotEncoded;
            if !keep {
                undecrypted.insert((broker, key.clone()), Secret(value.clone()));
            }
            sink.add(code, problem);
            keep
        }
    });
    if decrypted_count > 0 {
        let passwords = counted(decrypted_count, "encrypted password", "encrypted passwords");
        let problem = format!("{passwords} will be stored in plaintext");
        sink.add(Code::PasswordInPlaintext, problem);
    }
}

/// Returns the plaintext, or `None` if the config is not a password. The error is a finding's code and
/// problem.
fn decrypt(
    key: &str,
    value: &str,
    encoder: Option<&PasswordEncoder>,
) -> Result<Option<String>, (Code, String)> {
    if value.contains(REDACTED_SECRET) {
        let problem = format!("{key} was redacted from the capture");
        return Err((Code::SecretRedacted, problem));
    }
    if !is_encoded(value) {
        if is_password(key) && !value.is_empty() {
            let problem = format!("{key} is stored in plaintext, so ZooKeeper-mode brokers ignore it");
            return Err((Code::PasswordNotEncoded, problem));
        }
        return Ok(None);
    }
    match encoder.map(|encoder| encoder.decode(value)) {
        Some(Ok(plaintext)) => Ok(Some(plaintext.0)),
        None => Err((
            Code::PasswordEncoderSecretMissing,
            format!("{key} is encrypted, but password.encoder.secret is unknown"),
        )),
        Some(Err(PasswordError::WrongSecret)) => Err((
            Code::PasswordEncoderSecretWrong,
            format!("{key} was encrypted with a different password.encoder.secret than the one provided"),
        )),
        Some(Err(error)) => Err((
            Code::PasswordNotDecodable,
            format!("cannot decrypt {key}: {error}"),
        )),
    }
}
