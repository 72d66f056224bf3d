//! The listener keys that several modules read.

pub(crate) const LISTENERS: &str = "listeners";
pub(crate) const ADVERTISED: &str = "advertised.listeners";
pub(crate) const SECURITY_MAP: &str = "listener.security.protocol.map";

/// Returns the prefix of a listener's own keys.
pub fn listener_prefix(listener: &str) -> String {
    format!("listener.name.{}.", listener.to_lowercase())
}
