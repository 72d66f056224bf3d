//! The `ssl.*` keys of a client. Listeners use the same keys for their stores.

use crate::keys::{
    SSL_ENDPOINT_IDENTIFICATION_ALGORITHM, SSL_KEYSTORE_CERTIFICATE_CHAIN, SSL_KEYSTORE_KEY,
    SSL_KEYSTORE_LOCATION, SSL_TRUSTSTORE_CERTIFICATES, SSL_TRUSTSTORE_LOCATION,
};
use crate::keystore::{DefaultStoreType, KeyMaterial, StoreKeys, key_material};
use crate::{ConfigError, Properties};

const KEY_STORE: StoreKeys = StoreKeys {
    location: SSL_KEYSTORE_LOCATION,
    kind: "ssl.keystore.type",
    password: "ssl.keystore.password",
    key_password: Some("ssl.key.password"),
    inline: &[
        (SSL_KEYSTORE_KEY, "PRIVATE KEY"),
        (SSL_KEYSTORE_CERTIFICATE_CHAIN, "CERTIFICATE"),
    ],
};
const TRUST_STORE: StoreKeys = StoreKeys {
    location: SSL_TRUSTSTORE_LOCATION,
    kind: "ssl.truststore.type",
    password: "ssl.truststore.password",
    key_password: None,
    inline: &[(SSL_TRUSTSTORE_CERTIFICATES, "CERTIFICATE")],
};

/// A client's `ssl.*` settings.
#[derive(Clone, Debug)]
pub struct ClientTls {
    /// Trust store, or `None` for the system's CA certificates.
    pub trust: Option<KeyMaterial>,
    /// Key store for mutual TLS.
    pub identity: Option<KeyMaterial>,
    /// Whether to verify the host name. False if `ssl.endpoint.identification.algorithm` is empty.
    pub verify_host_name: bool,
}

/// Parses `ssl.keystore.*`.
///
/// # Errors
///
/// [`ConfigError`] with the file, the key and the fix.
pub(super) fn key_store(properties: &Properties) -> Result<Option<KeyMaterial>, ConfigError> {
    key_material(properties, KEY_STORE, DefaultStoreType::Jks)
}

/// Parses `ssl.truststore.*`.
///
/// # Errors
///
/// [`ConfigError`] with the file, the key and the fix.
pub(super) fn trust_store(properties: &Properties) -> Result<Option<KeyMaterial>, ConfigError> {
    key_material(properties, TRUST_STORE, DefaultStoreType::Jks)
}

impl ClientTls {
    /// Parses the `ssl.*` keys. The stores are not read.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] with the file, the key and the fix.
    pub fn decode(properties: &Properties) -> Result<ClientTls, ConfigError> {
        let identification = properties.get(SSL_ENDPOINT_IDENTIFICATION_ALGORITHM);
        Ok(ClientTls {
            trust: trust_store(properties)?,
            identity: key_store(properties)?,
            verify_host_name: identification.is_none_or(|algorithm| !algorithm.is_empty()),
        })
    }
}
