//! The `password.encoder.*` keys.
//!
//! Each broker may have its own secret (KIP-226). A file that serves the whole cluster lists them as
//! `password.encoder.broker.ID.secret` and `password.encoder.broker.ID.old.secret`, which only kraft-bridge reads.

use kraft_bridge_config::{ConfigError, Properties};
use kraft_bridge_protocol::{NodeId, Secret};

use crate::legacy::password_encoder::PasswordEncoder;

/// The prefix of the keys that have the secrets of single brokers.
pub const PER_BROKER: &str = "password.encoder.broker.";
const PREFIX: &str = "password.encoder.";
const NAMES: [&str; 2] = ["secret", "old.secret"];

/// Returns the keys of the current and the old secret: those that list `broker`, or Kafka's own for `None`.
pub fn keys(broker: Option<NodeId>) -> [String; 2] {
    NAMES.map(|name| match broker {
        Some(id) => format!("{PER_BROKER}{id}.{name}"),
        None => format!("{PREFIX}{name}"),
    })
}

/// Returns the entries that list the secrets in a broker's file.
pub fn entries(broker: NodeId, file: &Properties) -> impl Iterator<Item = (String, &str)> {
    let pairs = keys(Some(broker)).into_iter().zip(keys(None));
    pairs.filter_map(|(listed, own)| Some((listed, file.non_empty(&own)?)))
}

/// Lists the secrets in the brokers' files, except for unresolved references.
pub fn list(brokers: impl IntoIterator<Item = (NodeId, Properties)>) -> Properties {
    let mut known = Vec::new();
    for (id, file) in brokers {
        let resolved = entries(id, &file).filter(|(_, value)| !file.is_unresolved(value));
        known.extend(resolved.map(|(key, value)| (key, value.to_owned())));
    }
    Properties::default().with_overrides(known.iter().map(|(key, value)| (key.as_str(), value.as_str())))
}

/// Returns the encoder for the secrets in a file; `None` if none is known. An unresolved reference is not an error,
/// because a cluster without dynamic passwords does not need the secret.
pub fn encoder(file: &Properties) -> Option<PasswordEncoder> {
    let of = |broker| {
        let [secret, old] = keys(broker).map(|key| {
            let value = file.non_empty(&key).filter(|value| !file.is_unresolved(value));
            value.map(|value| Secret(value.to_owned()))
        });
        Some(PasswordEncoder::new(secret?, old))
    };
    let brokers = file.with_prefix(PER_BROKER).filter_map(|(rest, _)| {
        let id = rest.split_once('.')?.0.parse().ok()?;
        Some((id, of(Some(id))?))
    });
    PasswordEncoder::combine(of(None), brokers.collect())
}

/// Fails if a secret is an unresolved reference.
pub(super) fn require_resolved(file: &Properties) -> Result<(), ConfigError> {
    file.require_resolved(PREFIX, NAMES[0])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(text: &str) -> Properties {
        Properties::decode("f".as_ref(), text.as_bytes()).unwrap()
    }

    #[test]
    fn broker_uses_only_its_own_secrets() {
        let old = encoder(&file("password.encoder.secret=old"))
            .unwrap()
            .encode("hush", [1; 32]);
        let listed = list([
            (NodeId(1), file("password.encoder.secret=a")),
            (
                NodeId(2),
                file("password.encoder.secret=b\npassword.encoder.old.secret=old"),
            ),
        ]);
        let all = encoder(&listed).unwrap();
        let decrypts = [1, 2, 3].map(|id| all.for_broker(Some(NodeId(id))).decode(&old).is_ok());
        assert_eq!(decrypts, [false, true, false]);
    }

    #[test]
    fn unresolved_secret_is_unknown() {
        for key in ["password.encoder.secret", "password.encoder.broker.2.secret"] {
            let file = file(&format!("config.providers=v\n{key}=${{v:a}}"));
            assert!(encoder(&file).is_none());
            assert!(require_resolved(&file).unwrap_err().to_string().contains(key));
            assert!(encoder(&list([(NodeId(1), file)])).is_none());
        }
    }
}
