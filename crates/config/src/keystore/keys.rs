//! Parses the location, type and password of a key store or trust store.

use std::path::{Path, PathBuf};

use kraft_bridge_protocol::Secret;

use super::inline;
use super::{KeyMaterial, KeyMaterialKind, StorePassword};
use crate::{ConfigError, FileRef, Properties};

/// Unsupported ways of configuring certificates, each with the fix.
pub const UNSUPPORTED_STORE_KEYS: [(&str, &str); 1] = [(
    "ssl.engine.factory.class",
    "custom Java classes are not supported; set ssl.keystore.location and ssl.truststore.location instead",
)];

/// The configuration keys of one store.
#[derive(Clone, Copy, Debug)]
pub struct StoreKeys {
    /// Key of the file path.
    pub location: &'static str,
    /// Key of the store type.
    pub kind: &'static str,
    /// Key of the store password.
    pub password: &'static str,
    /// Key of the private key's password; `None` if that is always the store password.
    pub key_password: Option<&'static str>,
    /// The keys that together replace `location`, each with the end of the label of its PEM blocks (KIP-651).
    pub inline: &'static [(&'static str, &'static str)],
}

/// The rule for the store type if it is not configured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DefaultStoreType {
    /// From the file extension, like the ZooKeeper client.
    FromExtension,
    /// `JKS`, like Kafka.
    Jks,
}

/// Returns the configured store, or `None` if neither its location nor its content is set.
///
/// # Errors
///
/// [`ConfigError`] if the store type is unknown, or Kafka would reject the inline content. The file is not read.
pub fn key_material(
    properties: &Properties,
    keys: StoreKeys,
    default_type: DefaultStoreType,
) -> Result<Option<KeyMaterial>, ConfigError> {
    let (origin, kind, file) = if let Some((key, text)) = inline::text(properties, keys)? {
        (key, KeyMaterialKind::Pem, FileRef::inline(text))
    } else if let Some(path) = properties.string(keys.location)?.map(PathBuf::from) {
        let kind = kind(properties, keys, default_type, &path)?;
        (keys.location, kind, properties.view_of(keys.location).store(path))
    } else {
        return Ok(None);
    };
    let password = read_password(properties, keys.password)?;
    let mut key_password = read_password(properties, keys.key_password.unwrap_or(keys.password))?;
    key_password.value = key_password.value.or_else(|| password.value.clone());
    Ok(Some(KeyMaterial {
        origin: Some(properties.origin(origin)),
        kind,
        file,
        password,
        key_password,
    }))
}

fn read_password(properties: &Properties, key: &'static str) -> Result<StorePassword, ConfigError> {
    Ok(StorePassword {
        key: properties.effective_key(key),
        value: properties.string(key)?.map(|text| Secret(text.to_owned())),
    })
}

/// Determines the store type.
fn kind(
    properties: &Properties,
    keys: StoreKeys,
    default_type: DefaultStoreType,
    path: &Path,
) -> Result<KeyMaterialKind, ConfigError> {
    let extension = path.extension().and_then(|extension| extension.to_str());
    let (source_key, name) = match (properties.string(keys.kind)?, default_type) {
        (Some(name), _) => (keys.kind, name),
        (None, DefaultStoreType::FromExtension) => (keys.location, extension.unwrap_or("")),
        (None, DefaultStoreType::Jks) => (keys.location, "JKS"),
    };
    match name.to_ascii_uppercase().as_str() {
        "PEM" => Ok(KeyMaterialKind::Pem),
        // Loading a JCEKS store fails with the command that converts it.
        "JKS" | "PKCS12" | "P12" | "PFX" | "JCEKS" => Ok(KeyMaterialKind::JksOrPkcs12),
        _ => Err(properties.invalid(
            source_key,
            format!(
                "unknown store type {name:?}; set {} to JKS, PKCS12 or PEM",
                keys.kind
            ),
        )),
    }
}
