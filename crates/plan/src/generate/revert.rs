//! A broker's file for a revert to a newer release than the one that it ran.

use kraft_bridge_config::keys::INTER_BROKER_PROTOCOL_VERSION;
use kraft_bridge_config::legacy::listener_protocols;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::revert::ZkRelease;

use super::translate::{self, MESSAGE_FORMAT};
use super::{BrokerFile, GenerateError};
use crate::Manifest;
use crate::document::Document;

/// Translates a broker's original file for `release`.
///
/// # Errors
///
/// [`GenerateError`] if the listeners are invalid, or an environment file cannot express a setting.
pub fn revert_config(
    original: &BrokerFile,
    manifest: &Manifest,
    release: ZkRelease,
) -> Result<Document, GenerateError> {
    let source: KafkaVersion = manifest.source_release.parse().map_err(|expected| {
        GenerateError::Options(format!("sourceRelease in plan.json is invalid: {expected}"))
    })?;
    let mut document = original.document.clone();
    if !release.is_before(3, 0) {
        translate::replace_removed_in_3(&mut document, original, source);
    }
    if manifest.is_source_release_exact {
        let protocols = listener_protocols(&original.resolved)?;
        translate::keep_defaults(&mut document, &protocols, source, release.into());
    }
    // The logs may have the newest message format, and ZooKeeper is written for the release's own protocol.
    document.remove(|key| key == INTER_BROKER_PROTOCOL_VERSION || key == MESSAGE_FORMAT);
    match document.ineffective_key() {
        Some(key) => Err(original.error(format!(
            "Kafka {release} needs {key}, which the container image cannot set from a variable; revert to \
             the source release instead"
        ))),
        None => Ok(document),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::Method;
    use crate::sequencer::testing::manifest;

    fn translated(release: &str) -> Document {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("original.properties");
        let text = "port=9094\ninter.broker.protocol.version=0.11.0\n\
                    authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer\n";
        fs::write(&path, text).unwrap();
        let mut manifest = manifest(Method::Offline, 1, &[1]);
        manifest.source_release = "0.11".to_owned();
        let file = BrokerFile::load(&path, None, &Default::default()).unwrap();
        revert_config(&file, &manifest, release.parse().unwrap()).unwrap()
    }

    #[test]
    fn removed_keys_and_classes_are_replaced_only_from_kafka_3() {
        for (release, authorizer, listeners) in [
            ("1.1", "kafka.security.auth.SimpleAclAuthorizer", None),
            (
                "3.9",
                "kafka.security.authorizer.AclAuthorizer",
                Some("PLAINTEXT://:9094"),
            ),
        ] {
            let document = translated(release);
            let values = document.values();
            assert_eq!(values.get("authorizer.class.name"), Some(authorizer));
            assert_eq!(values.get("listeners"), listeners);
            assert_eq!(values.get("delete.topic.enable"), Some("false"));
            assert_eq!(values.get(INTER_BROKER_PROTOCOL_VERSION), None);
        }
    }
}
