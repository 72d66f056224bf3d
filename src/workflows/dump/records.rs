//! Redacts the secrets in metadata records.

use kraft_bridge_metadata::records::{ConfigRecord, MetadataRecord, ScramMechanism};
use kraft_bridge_migration::secrets::shown;
use serde::{Serialize, Serializer};

use super::REDACTED;

/// Serializes a record's fields with [`REDACTED`] in place of each secret.
pub(super) struct RedactedRecord<'a>(pub(super) &'a MetadataRecord);

impl Serialize for RedactedRecord<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            MetadataRecord::UserScramCredential(credential) => RedactedCredential {
                name: &credential.name,
                mechanism: credential.mechanism,
                salt: REDACTED,
                stored_key: REDACTED,
                server_key: REDACTED,
                iterations: credential.iterations,
            }
            .serialize(serializer),
            MetadataRecord::Config(config) => redact_config(config).serialize(serializer),
            other => other.serialize_data(serializer),
        }
    }
}

/// A redacted SCRAM credential. Unknown tagged fields are omitted, since they may be secret.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct RedactedCredential<'a> {
    name: &'a str,
    mechanism: ScramMechanism,
    salt: &'static str,
    stored_key: &'static str,
    server_key: &'static str,
    iterations: i32,
}

fn redact_config(config: &ConfigRecord) -> ConfigRecord {
    let value = config.value.as_deref();
    ConfigRecord {
        value: value.map(|value| shown(&config.name, value).to_owned()),
        ..config.clone()
    }
}
