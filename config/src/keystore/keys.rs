//! Parses the location, type and password of a key store or trust store.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use kraft_bridge_protocol::Secret;

use super::{KeyMaterial, KeyMaterialKind};
use crate::{ConfigError, Properties};

/// Magic number of the legacy JKS format.
pub const JKS_MAGIC: [u8; 4] = [0xFE, 0xED, 0xFE, 0xED];

/// Unsupported ways of configuring certificates, each with the fix.
pub const UNSUPPORTED_STORE_KEYS: [(&str, &str); 4] = [
    (
        "ssl.truststore.certificates",
        "inline certificates are not supported; write them to a file, set ssl.truststore.location to it and \
         set ssl.truststore.type=PEM",
    ),
    (
        "ssl.keystore.certificate.chain",
        "inline certificates are not supported; write the chain and the key to a file, set \
         ssl.keystore.location to it and set ssl.keystore.type=PEM",
    ),
    (
        "ssl.keystore.key",
        "inline keys are not supported; write the key and the chain to a file, set ssl.keystore.location to \
         it and set ssl.keystore.type=PEM",
    ),
    (
        "ssl.engine.factory.class",
        "custom Java classes are not supported; set ssl.keystore.location and ssl.truststore.location \
         instead",
    ),
];

/// The configuration keys of one store.
#[derive(Clone, Copy, Debug)]
pub struct StoreKeys {
    /// Key of the file path.
    pub location: &'static str,
    /// Key of the store type.
    pub kind: &'static str,
    /// Key of the store password.
    pub password: &'static str,
}

/// The rule for the store type if it is not configured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DefaultStoreType {
    /// From the file extension, like the ZooKeeper client.
    FromExtension,
    /// `JKS`, like Kafka. Java reads both JKS and PKCS12 files under this type.
    Jks,
}

/// Returns the configured store, or `None` if its location is not set.
///
/// # Errors
///
/// [`ConfigError`] if the store type is JKS or unknown.
pub fn key_material(
    properties: &Properties,
    keys: StoreKeys,
    default_type: DefaultStoreType,
) -> Result<Option<KeyMaterial>, ConfigError> {
    let Some(path) = properties.string(keys.location)?.map(PathBuf::from) else {
        return Ok(None);
    };
    let password = properties.string(keys.password)?;
    Ok(Some(KeyMaterial {
        origin: Some(properties.origin(keys.location)),
        kind: kind(properties, keys, default_type, &path)?,
        path,
        password: password.map(|text| Secret(text.to_owned())),
    }))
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
    let unreadable = |error| properties.invalid(keys.location, format!("failed to read the store: {error}"));
    match name.to_ascii_uppercase().as_str() {
        "PEM" => Ok(KeyMaterialKind::Pem),
        "PKCS12" | "P12" | "PFX" => Ok(KeyMaterialKind::Pkcs12),
        // Java reads both formats as `JKS`, and has written PKCS12 by default since Java 9.
        "JKS" if !is_jks(path).map_err(unreadable)? => Ok(KeyMaterialKind::Pkcs12),
        "JKS" => Err(properties.invalid(keys.location, {
            let path = path.display();
            format!(
                "JKS stores are not supported; convert the store with `keytool -importkeystore -srckeystore \
                 {path} -srcstoretype JKS -destkeystore {path}.p12 -deststoretype PKCS12` and set this key \
                 to {path}.p12 in a copy of this file"
            )
        })),
        _ => Err(properties.invalid(
            source_key,
            format!("unknown store type {name:?}; set {} to PEM or PKCS12", keys.kind),
        )),
    }
}

/// Returns whether the file is in the legacy JKS format.
fn is_jks(path: &Path) -> io::Result<bool> {
    let mut magic = [0; 4];
    File::open(path)?.read_exact(&mut magic)?;
    Ok(magic == JKS_MAGIC)
}
