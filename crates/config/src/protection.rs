//! Encryption and authentication of listeners, in the configuration file of a ZooKeeper-mode broker or of a
//! KRaft node.

use kraft_bridge_metadata::records::SecurityProtocol;

use crate::keys::{LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS, SSL_CLIENT_AUTH};
use crate::listeners::{
    Listener, listener_list, parse_protocol, protocol_for_listener_name, uses_tls_and_sasl,
};
use crate::{KafkaConfig, Properties};

/// The security guarantees of a listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Protection {
    /// Whether it uses TLS.
    pub encrypts: bool,
    /// Whether every client must authenticate, by SASL or by certificate.
    pub authenticates: bool,
}

impl Protection {
    fn new(protocol: SecurityProtocol, file: &Properties, listener: &str) -> Protection {
        let (is_tls, is_sasl) = uses_tls_and_sasl(protocol);
        let file = file.for_listener(listener);
        let client_auth = file.get(SSL_CLIENT_AUTH);
        let requires_certificate = client_auth.is_some_and(|value| value.eq_ignore_ascii_case("required"));
        Protection {
            encrypts: is_tls,
            authenticates: is_sasl || is_tls && requires_certificate,
        }
    }

    /// Returns the guarantees that a listener of this name has by default; `None` if the name implies no
    /// protocol.
    pub fn implied_by_name(name: &str) -> Option<Protection> {
        let protocol = parse_protocol(protocol_for_listener_name(name)?)?;
        Some(Protection::new(protocol, &Properties::default(), name))
    }
}

/// A listener with its guarantees.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProtectedListener {
    /// Name, in upper case.
    pub name: String,
    /// TCP port.
    pub port: u16,
    /// Encryption and authentication that the listener requires.
    pub protection: Protection,
}

impl ProtectedListener {
    fn new(listener: &Listener, protocol: SecurityProtocol, file: &Properties) -> ProtectedListener {
        ProtectedListener {
            name: listener.name.clone(),
            port: listener.port,
            protection: Protection::new(protocol, file, &listener.name),
        }
    }
}

impl KafkaConfig {
    /// Returns every listener that the node opens.
    pub fn protected_listeners(&self) -> Vec<ProtectedListener> {
        let listeners = self.listeners.listeners.iter();
        let protected = listeners.filter_map(|listener| {
            let protocol = self.listeners.security.get(&listener.name)?;
            Some(ProtectedListener::new(listener, *protocol, &self.properties))
        });
        protected.collect()
    }
}

/// Returns the listeners in a ZooKeeper-mode broker's configuration; `None` if one is malformed or has no
/// known protocol.
pub fn legacy_listeners(file: &Properties) -> Option<Vec<ProtectedListener>> {
    let map = file.list(LISTENER_SECURITY_PROTOCOL_MAP).ok()?;
    let protected = |listener: &Listener| {
        let mut entries = map.iter().filter_map(|entry| entry.split_once(':'));
        let mapped = entries.find(|(name, _)| name.trim().eq_ignore_ascii_case(&listener.name));
        let protocol = mapped.map_or(listener.name.as_str(), |(_, protocol)| protocol.trim());
        let protocol = parse_protocol(protocol_for_listener_name(protocol)?)?;
        Some(ProtectedListener::new(listener, protocol, file))
    };
    listener_list(file, LISTENERS)
        .ok()?
        .iter()
        .map(protected)
        .collect()
}
