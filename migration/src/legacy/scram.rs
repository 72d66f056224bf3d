//! SCRAM credentials, which share `/config/users/<user>` with that user's quotas.
//!
//! `"SCRAM-SHA-512":"salt=…,stored_key=…,server_key=…,iterations=8192"`, each part in standard base64.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kraft_bridge_diagnostics::Code;
pub use kraft_bridge_metadata::records::ScramMechanism;
use kraft_bridge_protocol::Secret;
use kraft_bridge_protocol::text::counted;

use super::ConfigMap;
use super::finding_sink::FindingSink;
use crate::znode::redacted::REDACTED_SECRET;

/// Minimum iteration count that Kafka accepts for a new credential.
const ITERATIONS_MIN: i32 = 4096;

/// The server-side data for verifying a user's password (RFC 5802).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScramCredential {
    /// Salt of the password hash.
    pub salt: Vec<u8>,
    /// Key that verifies the client's proof.
    pub stored_key: Secret<Vec<u8>>,
    /// Key that authenticates the server to the client.
    pub server_key: Secret<Vec<u8>>,
    /// Iteration count of the password hash.
    pub iterations: i32,
}

/// Returns the user config key for a mechanism's credential.
pub(crate) const fn key(mechanism: ScramMechanism) -> &'static str {
    match mechanism {
        ScramMechanism::Sha256 => "SCRAM-SHA-256",
        ScramMechanism::Sha512 => "SCRAM-SHA-512",
    }
}

/// Returns the mechanism for a user config key; `None` if it is not a credential key.
pub(super) fn mechanism(text: &str) -> Option<ScramMechanism> {
    let mut all = ScramMechanism::ALL.iter().copied();
    all.find(|mechanism| key(*mechanism) == text)
}

/// Decodes the credentials in a user's configs.
pub(super) fn decode(
    configs: &ConfigMap,
    sink: &mut FindingSink<'_>,
) -> BTreeMap<ScramMechanism, ScramCredential> {
    let mut credentials = BTreeMap::new();
    for (key, text) in configs {
        let Some(mechanism) = mechanism(key) else {
            continue;
        };
        if text.contains(REDACTED_SECRET) {
            let problem = format!("{key} was redacted from the capture");
            sink.add(Code::SecretRedacted, problem);
        } else if let Some(credential) = decode_credential(text) {
            if credential.iterations < ITERATIONS_MIN {
                let problem = format!(
                    "{key} has {}, below the minimum of {ITERATIONS_MIN}",
                    counted(credential.iterations, "iteration", "iterations")
                );
                sink.add(Code::LowScramIterations, problem);
            }
            credentials.insert(mechanism, credential);
        } else {
            // The value is a secret, so it must not appear in the finding.
            sink.undecodable(format_args!("{key} is not a valid SCRAM credential"));
        }
    }
    credentials
}

/// Encodes a credential as a config value.
pub(crate) fn encode(credential: &ScramCredential) -> String {
    format!(
        "salt={},stored_key={},server_key={},iterations={}",
        STANDARD.encode(&credential.salt),
        STANDARD.encode(&credential.stored_key.0),
        STANDARD.encode(&credential.server_key.0),
        credential.iterations
    )
}

fn decode_credential(text: &str) -> Option<ScramCredential> {
    let parts: BTreeMap<&str, &str> = text
        .split(',')
        .map(|part| part.trim().split_once('='))
        .collect::<Option<_>>()?;
    let bytes = |key: &str| {
        STANDARD
            .decode(parts.get(key)?)
            .ok()
            .filter(|bytes| !bytes.is_empty())
    };
    let iterations = parts
        .get("iterations")?
        .parse()
        .ok()
        .filter(|iterations| *iterations > 0)?;
    (parts.len() == 4).then_some(())?;
    Some(ScramCredential {
        salt: bytes("salt")?,
        stored_key: Secret(bytes("stored_key")?),
        server_key: Secret(bytes("server_key")?),
        iterations,
    })
}
