//! Settings of a controller's listeners: TLS, SASL and limits.
//!
//! `listener.name.<name>.KEY` (name in lower case) overrides `KEY`.
//!
//! | `listener.security.protocol.map` | TLS | authentication | principal |
//! |---|---|---|---|
//! | `PLAINTEXT` | no | none | `User:ANONYMOUS` |
//! | `SSL` | yes | client certificate, depending on `ssl.client.auth` | the mapped certificate subject, else `User:ANONYMOUS` |
//! | `SASL_PLAINTEXT` | no | SASL | the SASL user |
//! | `SASL_SSL` | yes | SASL | the SASL user |

mod security;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_bridge_metadata::records::SecurityProtocol;
use kraft_bridge_protocol::Secret;
pub use security::UNSUPPORTED_LISTENER_KEYS;
use security::{reject_unsupported_keys, sasl, tls};
use tokio_rustls::rustls::{SupportedCipherSuite, SupportedProtocolVersion};

use crate::kerberos::KerberosListener;
use crate::keystore::KeyMaterial;
use crate::listeners::{Listener, uses_tls_and_sasl};
use crate::oauth::OAuthValidation;
use crate::principal_mapping::PrincipalMapper;
use crate::{ConfigError, KafkaConfig, Properties, SaslMechanism};

/// The settings of one controller listener.
#[derive(Clone, Debug)]
pub struct ListenerConfig {
    /// Listener name, in upper case.
    pub name: String,
    /// Host to bind, or `None` for all interfaces.
    pub host: Option<String>,
    /// Port to bind, or 0 for any free port.
    pub port: u16,
    /// TLS settings, or `None` for plaintext.
    pub tls: Option<ServerTls>,
    /// SASL settings, or `None` without SASL.
    pub sasl: Option<SaslConfig>,
    /// Size, time and connection limits.
    pub limits: ListenerLimits,
}

/// A listener's `ssl.*` settings.
#[derive(Clone, Debug)]
pub struct ServerTls {
    /// Key store with the server certificate.
    pub identity: KeyMaterial,
    /// Trust store for client certificates, or `None` for the system's CA certificates.
    pub trust: Option<KeyMaterial>,
    /// `ssl.client.auth`
    pub client_auth: ClientAuth,
    /// `ssl.enabled.protocols`
    pub versions: Vec<&'static SupportedProtocolVersion>,
    /// `ssl.cipher.suites`
    pub cipher_suites: Vec<SupportedCipherSuite>,
    /// `ssl.principal.mapping.rules`, for clients that authenticate by certificate only.
    pub principal_mapper: PrincipalMapper,
}

/// Whether clients present a certificate (`ssl.client.auth`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientAuth {
    /// No certificate is requested.
    None,
    /// A certificate is optional.
    Requested,
    /// A certificate is mandatory.
    Required,
}

/// A listener's `sasl.*` settings.
#[derive(Clone, Debug)]
pub struct SaslConfig {
    /// `sasl.enabled.mechanisms`
    pub mechanisms: BTreeSet<SaslMechanism>,
    /// The Kerberos settings, or `None` if GSSAPI is not enabled.
    pub kerberos: Option<KerberosListener>,
    /// SASL/PLAIN passwords by user name.
    pub plain_users: BTreeMap<String, Secret<String>>,
    /// The validation of tokens, or `None` if OAUTHBEARER is not enabled.
    pub oauth: Option<OAuthValidation>,
    /// `connections.max.reauth.ms`, for the mechanisms that have this limit.
    pub session_lifetimes: BTreeMap<SaslMechanism, Duration>,
}

/// Size, time and connection limits of a listener.
#[derive(Clone, Copy, Debug)]
pub struct ListenerLimits {
    /// `socket.request.max.bytes`: maximum size of a request.
    pub request_bytes_max: u32,
    /// `queued.max.request.bytes`: maximum total size of the large requests in memory.
    pub queued_bytes_max: u32,
    /// Maximum request size before authentication, in bytes.
    pub auth_bytes_max: u32,
    /// Timeout for the TLS handshake and SASL authentication together.
    pub auth_timeout: Duration,
    /// Timeout for reading a request, from its first byte to its last.
    pub read_timeout: Duration,
    /// Timeout for writing a response.
    pub write_timeout: Duration,
    /// `connections.max.idle.ms`: maximum time between requests.
    pub idle_timeout: Duration,
    /// `connection.failed.authentication.delay.ms`: delay before responding to a failed authentication.
    pub failed_auth_delay: Duration,
    /// `max.connections`, unlimited by default. Connections of all listeners are also capped at half the open
    /// file limit.
    pub connections_max: usize,
    /// Total number of controller listeners on this node.
    pub listener_count: usize,
    /// `max.connections.per.ip`
    pub connections_per_address_max: usize,
}

impl Default for ListenerLimits {
    /// Returns Kafka's defaults for the limits that Kafka has.
    fn default() -> ListenerLimits {
        ListenerLimits {
            request_bytes_max: 100 * 1024 * 1024,
            // Unlimited in Kafka.
            queued_bytes_max: 200 * 1024 * 1024,
            // SASL messages are a few hundred bytes.
            auth_bytes_max: 64 * 1024,
            auth_timeout: Duration::from_secs(30),
            read_timeout: Duration::from_secs(60),
            write_timeout: Duration::from_secs(60),
            idle_timeout: Duration::from_secs(600),
            failed_auth_delay: Duration::from_millis(100),
            // Each broker opens five connections, and the number of brokers is unbounded.
            connections_max: usize::MAX,
            listener_count: 1,
            connections_per_address_max: 2_048,
        }
    }
}

impl KafkaConfig {
    /// Returns the settings of this controller's listeners.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if a listener has an unsupported setting or is missing a required one.
    pub fn controller_listeners(&self) -> Result<Vec<ListenerConfig>, ConfigError> {
        let controller_listeners = self.listeners.controller_listeners();
        let listener_count = controller_listeners.clone().count();
        controller_listeners
            .map(|listener| {
                let security = self.listeners.security[&listener.name];
                let mut config = decode(&self.properties.for_listener(&listener.name), listener, security)?;
                config.limits.listener_count = listener_count;
                Ok(config)
            })
            .collect()
    }
}

fn decode(
    properties: &Properties,
    listener: &Listener,
    security: SecurityProtocol,
) -> Result<ListenerConfig, ConfigError> {
    let (is_tls, is_sasl) = uses_tls_and_sasl(security);
    if is_tls || is_sasl {
        reject_unsupported_keys(properties)?;
    }
    Ok(ListenerConfig {
        name: listener.name.clone(),
        host: listener.host.clone(),
        port: listener.port,
        tls: is_tls.then(|| tls(properties, is_sasl)).transpose()?,
        sasl: is_sasl.then(|| sasl(properties, &listener.name)).transpose()?,
        limits: limits(properties)?,
    })
}

fn limits(properties: &Properties) -> Result<ListenerLimits, ConfigError> {
    let default = ListenerLimits::default();
    let number = |key| properties.positive(key, "a positive number");
    let count = |key, default| -> Result<usize, ConfigError> {
        Ok(number(key)?.map_or(default, |number| usize::try_from(number).unwrap_or(default)))
    };
    let milliseconds = |number: u32| Duration::from_millis(u64::from(number));
    let delay = properties.parsed(
        "connection.failed.authentication.delay.ms",
        "a non-negative number",
    )?;
    let request_bytes_max = number("socket.request.max.bytes")?.unwrap_or(default.request_bytes_max);
    Ok(ListenerLimits {
        request_bytes_max,
        queued_bytes_max: queued_bytes_max(properties, request_bytes_max)?,
        idle_timeout: idle_timeout(properties)?.unwrap_or(default.idle_timeout),
        failed_auth_delay: delay.map_or(default.failed_auth_delay, milliseconds),
        connections_max: count("max.connections", default.connections_max)?,
        connections_per_address_max: count("max.connections.per.ip", default.connections_per_address_max)?,
        ..default
    })
}

/// Parses `connections.max.idle.ms`. A negative value disables the timeout, as in Kafka.
fn idle_timeout(properties: &Properties) -> Result<Option<Duration>, ConfigError> {
    let key = "connections.max.idle.ms";
    let expected = "a positive number, or -1 for no limit";
    match properties.parsed::<i64>(key, expected)? {
        Some(0) => Err(properties.invalid(key, format!("expected {expected}"))),
        limit => Ok(limit.map(|limit| u64::try_from(limit).map_or(Duration::MAX, Duration::from_millis))),
    }
}

/// Parses `queued.max.request.bytes`. Kafka's default (-1, unlimited) becomes twice the maximum request size.
fn queued_bytes_max(properties: &Properties, request_bytes_max: u32) -> Result<u32, ConfigError> {
    let key = "queued.max.request.bytes";
    match properties.parsed::<i64>(key, "a number")? {
        Some(bytes) if bytes > 0 && bytes < i64::from(request_bytes_max) => Err(properties.invalid(
            key,
            format!("must be at least socket.request.max.bytes ({request_bytes_max})"),
        )),
        Some(bytes) if bytes > 0 => Ok(u32::try_from(bytes).unwrap_or(u32::MAX)),
        _ => Ok(request_bytes_max.saturating_mul(2)),
    }
}
