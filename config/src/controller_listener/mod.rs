//! What a controller's listener takes: encryption, logins and limits, from the node's own file.
//!
//! `listener.name.<name>.KEY`, the name in small letters, counts before `KEY`.
//!
//! | `listener.security.protocol.map` | TLS | login | the caller's name |
//! |---|---|---|---|
//! | `PLAINTEXT` | no | no | `User:ANONYMOUS` |
//! | `SSL` | yes | by certificate, if `ssl.client.auth` asks for one | what the certificate's subject is mapped to, else `User:ANONYMOUS` |
//! | `SASL_PLAINTEXT` | no | yes | the user |
//! | `SASL_SSL` | yes | yes | the user |

mod security;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_bridge_metadata::records::SecurityProtocol;
use kraft_bridge_protocol::Secret;
use security::{refuse_what_is_not_followed, sasl, tls};
use tokio_rustls::rustls::SupportedCipherSuite;

use crate::client::Mechanism;
use crate::keystore::KeyMaterial;
use crate::listeners::Listener;
use crate::principal_mapping::NameRules;
use crate::{ConfigError, KafkaConfig, Properties};

/// One listener of a controller.
#[derive(Clone, Debug)]
pub struct ListenerConfig {
    /// Name, in capitals.
    pub name: String,
    /// Where it listens; every interface if `None`.
    pub host: Option<String>,
    /// Where it listens; any free port if 0.
    pub port: u16,
    /// Whether, and how, connections are encrypted.
    pub tls: Option<ServerTls>,
    /// Whether, and how, callers log in.
    pub sasl: Option<SaslConfig>,
    /// What is borne with.
    pub limits: Limits,
}

/// `ssl.*` of a listener.
#[derive(Clone, Debug)]
pub struct ServerTls {
    /// Who we are.
    pub identity: KeyMaterial,
    /// Whose certificates are taken from callers; those of the system's authorities if `None`.
    pub trust: Option<KeyMaterial>,
    /// `ssl.client.auth`
    pub client_auth: ClientAuth,
    /// `ssl.enabled.protocols`
    pub versions: BTreeSet<TlsVersion>,
    /// `ssl.cipher.suites`
    pub cipher_suites: Vec<SupportedCipherSuite>,
    /// `ssl.principal.mapping.rules`, for callers that log in by nothing but their certificate.
    pub names: NameRules,
}

/// Whether callers show a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientAuth {
    /// They are not asked.
    None,
    /// They may.
    Requested,
    /// They must.
    Required,
}

/// A version of TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TlsVersion {
    V1_2,
    V1_3,
}

/// `sasl.*` of a listener.
#[derive(Clone, Debug)]
pub struct SaslConfig {
    /// `sasl.enabled.mechanisms`
    pub mechanisms: BTreeSet<Mechanism>,
    /// Passwords by user, for PLAIN.
    pub plain_users: BTreeMap<String, Secret<String>>,
}

/// What a listener bears with.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// `socket.request.max.bytes`: longest request.
    pub request_bytes_max: u32,
    /// `queued.max.request.bytes`: what all requests that are long may take together.
    pub requests_bytes_max: u32,
    /// Longest request of a caller that has not logged in yet.
    pub login_bytes_max: u32,
    /// Longest time for the TLS handshake and the login together.
    pub login_time: Duration,
    /// Longest time from a request's first byte to its last.
    pub request_time: Duration,
    /// Longest time for the caller to take an answer.
    pub response_time: Duration,
    /// `connections.max.idle.ms`: longest time without a request.
    pub idle_time: Duration,
    /// `connection.failed.authentication.delay.ms`: how long a refused login waits for its answer.
    pub refusal_delay: Duration,
    /// `max.connections`, any number by default; fewer if the process may not open twice as many files for all its listeners.
    pub connections_max: usize,
    /// How many listeners the node has, this one among them.
    pub listeners: usize,
    /// `max.connections.per.ip`
    pub connections_per_address_max: usize,
}

impl Default for Limits {
    /// Kafka's defaults where it has a limit.
    fn default() -> Limits {
        Limits {
            request_bytes_max: 100 * 1024 * 1024,
            // Kafka has none here.
            requests_bytes_max: 200 * 1024 * 1024,
            // A login takes a few hundred bytes.
            login_bytes_max: 64 * 1024,
            login_time: Duration::from_secs(30),
            request_time: Duration::from_secs(60),
            response_time: Duration::from_secs(60),
            idle_time: Duration::from_secs(600),
            refusal_delay: Duration::from_millis(100),
            // A broker has five, and there may be any number of brokers.
            connections_max: usize::MAX,
            listeners: 1,
            connections_per_address_max: 2_048,
        }
    }
}

impl KafkaConfig {
    /// The listeners that this controller is to open.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if one asks for what is not followed here, or lacks what it needs.
    pub fn controller_listeners(&self) -> Result<Vec<ListenerConfig>, ConfigError> {
        let of_controllers = self
            .listeners
            .listeners
            .iter()
            .filter(|listener| self.listeners.is_controller_listener(&listener.name));
        let listeners = of_controllers.clone().count();
        of_controllers
            .map(|listener| {
                let security = self.listeners.security[&listener.name];
                let mut config = decode(&self.properties.of_listener(&listener.name), listener, security)?;
                config.limits.listeners = listeners;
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
    use SecurityProtocol as P;
    let (is_tls, is_sasl) = match security {
        P::Plaintext => (false, false),
        P::Ssl => (true, false),
        P::SaslPlaintext => (false, true),
        P::SaslSsl => (true, true),
    };
    if is_tls || is_sasl {
        refuse_what_is_not_followed(properties)?;
    }
    Ok(ListenerConfig {
        name: listener.name.clone(),
        host: listener.host.clone(),
        port: listener.port,
        tls: is_tls.then(|| tls(properties, is_sasl)).transpose()?,
        sasl: is_sasl.then(|| sasl(properties)).transpose()?,
        limits: limits(properties)?,
    })
}

fn limits(properties: &Properties) -> Result<Limits, ConfigError> {
    let default = Limits::default();
    let number = |key| match properties.parsed::<u32>(key, "a number of at least 1")? {
        Some(0) => Err(properties.invalid(key, "expected a number of at least 1")),
        number => Ok(number),
    };
    let count =
        |key, default| Ok(number(key)?.map_or(default, |number| usize::try_from(number).unwrap_or(default)));
    let milliseconds = |number: u32| Duration::from_millis(u64::from(number));
    let delay = properties.parsed(
        "connection.failed.authentication.delay.ms",
        "a number of at least 0",
    )?;
    let request_bytes_max = number("socket.request.max.bytes")?.unwrap_or(default.request_bytes_max);
    Ok(Limits {
        request_bytes_max,
        requests_bytes_max: requests_bytes_max(properties, request_bytes_max)?,
        idle_time: idle_time(properties)?.unwrap_or(default.idle_time),
        refusal_delay: delay.map_or(default.refusal_delay, milliseconds),
        connections_max: count("max.connections", default.connections_max)?,
        connections_per_address_max: count("max.connections.per.ip", default.connections_per_address_max)?,
        ..default
    })
}

/// Below 0 it is for ever, as for Kafka.
fn idle_time(properties: &Properties) -> Result<Option<Duration>, ConfigError> {
    let key = "connections.max.idle.ms";
    let expected = "a number of at least 1, or -1 for no limit";
    match properties.parsed::<i64>(key, expected)? {
        Some(0) => Err(properties.invalid(key, format!("expected {expected}"))),
        limit => Ok(limit.map(|limit| u64::try_from(limit).map_or(Duration::MAX, Duration::from_millis))),
    }
}

/// Kafka has no such limit by default, -1; here it is twice the longest request.
fn requests_bytes_max(properties: &Properties, request_bytes_max: u32) -> Result<u32, ConfigError> {
    let key = "queued.max.request.bytes";
    match properties.parsed::<i64>(key, "a number")? {
        Some(bytes) if bytes > 0 && bytes < i64::from(request_bytes_max) => Err(properties.invalid(
            key,
            format!("a request may be longer, {request_bytes_max} bytes (socket.request.max.bytes)"),
        )),
        Some(bytes) if bytes > 0 => Ok(u32::try_from(bytes).unwrap_or(u32::MAX)),
        _ => Ok(request_bytes_max.saturating_mul(2)),
    }
}
