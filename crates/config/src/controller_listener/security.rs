//! TLS and SASL settings of a controller listener.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_bridge_protocol::Secret;
use tokio_rustls::rustls::crypto::aws_lc_rs::ALL_CIPHER_SUITES;
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{SupportedCipherSuite, SupportedProtocolVersion};

use super::{ClientAuth, SaslConfig, ServerTls};
use crate::jaas::parse_login_module;
use crate::keys::{SASL_ENABLED_MECHANISMS, SASL_JAAS_CONFIG, SSL_CLIENT_AUTH, SSL_KEYSTORE_LOCATION};
use crate::keystore::UNSUPPORTED_STORE_KEYS;
use crate::principal_mapping::PrincipalMapper;
use crate::ssl::{key_store, trust_store};
use crate::{ConfigError, Properties, SaslMechanism, kerberos, oauth};

/// Prefix of the `PlainLoginModule` options that define a user's password.
const PLAIN_USER_PREFIX: &str = "user_";

/// Unsupported listener keys, each with its error message.
pub const UNSUPPORTED_LISTENER_KEYS: [(&str, &str); 5] = [
    (
        "principal.builder.class",
        "custom Java classes are not supported; remove this key to use Kafka's default principals. \
         Forwarded requests work only if the brokers' class serializes principals like Kafka's default \
         builder",
    ),
    (
        "plain.sasl.server.callback.handler.class",
        "custom Java classes are not supported; define the users in plain.sasl.jaas.config",
    ),
    (
        "scram-sha-256.sasl.server.callback.handler.class",
        "custom Java classes are not supported; remove this key to use the SCRAM credentials in the \
         metadata log",
    ),
    (
        "scram-sha-512.sasl.server.callback.handler.class",
        "custom Java classes are not supported; remove this key to use the SCRAM credentials in the \
         metadata log",
    ),
    (
        "sasl.server.callback.handler.class",
        "custom Java classes are not supported; remove this key to use Kafka's built-in PLAIN or SCRAM",
    ),
];

/// Rejects keys that are set but not supported.
///
/// # Errors
///
/// [`ConfigError::Invalid`] for the first such key.
pub(super) fn reject_unsupported_keys(properties: &Properties) -> Result<(), ConfigError> {
    let found = UNSUPPORTED_STORE_KEYS
        .into_iter()
        .chain(UNSUPPORTED_LISTENER_KEYS)
        .find(|(key, _)| {
            let value = properties.get(key).unwrap_or("");
            let is_built_in =
                value.ends_with(".DefaultKafkaPrincipalBuilder") || oauth::is_built_in_handler(key, value);
            !value.is_empty() && !is_built_in
        });
    match found {
        Some((key, hint)) => Err(properties.invalid_secret(key, hint)),
        None => Ok(()),
    }
}

/// Parses a listener's `ssl.*` keys. `is_sasl` is true for a `SASL_SSL` listener.
///
/// # Errors
///
/// [`ConfigError`] if a key is missing or malformed.
pub(super) fn tls(properties: &Properties, is_sasl: bool) -> Result<ServerTls, ConfigError> {
    let identity = key_store(properties)?.ok_or_else(|| {
        properties.missing(
            SSL_KEYSTORE_LOCATION,
            "set it to the key store with this node's certificate and private key",
        )
    })?;
    Ok(ServerTls {
        identity,
        trust: trust_store(properties)?,
        client_auth: client_auth(properties, is_sasl)?,
        versions: tls_versions(properties)?,
        cipher_suites: cipher_suites(properties)?,
        principal_mapper: principal_mapper(properties)?,
    })
}

/// Returns the supported suites in `ssl.cipher.suites`, or all of them if the key is not set.
fn cipher_suites(properties: &Properties) -> Result<Vec<SupportedCipherSuite>, ConfigError> {
    let key = "ssl.cipher.suites";
    let listed = properties.list(key)?;
    // Java uses the IANA names, while rustls prefixes TLS 1.3 suites with `TLS13_`.
    let name = |suite: &SupportedCipherSuite| format!("{:?}", suite.suite()).replace("TLS13_", "TLS_");
    let supported = ALL_CIPHER_SUITES.iter().copied();
    let suites: Vec<_> = supported
        .filter(|suite| listed.is_empty() || listed.contains(&&*name(suite)))
        .collect();
    if suites.is_empty() {
        Err(properties.invalid(
            key,
            "none of these cipher suites is supported; add TLS_AES_256_GCM_SHA384, or \
         TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 for TLS 1.2",
        ))
    } else {
        Ok(suites)
    }
}

fn principal_mapper(properties: &Properties) -> Result<PrincipalMapper, ConfigError> {
    let key = "ssl.principal.mapping.rules";
    let rules = properties.string(key)?.unwrap_or("DEFAULT");
    PrincipalMapper::decode(rules).map_err(|problem| properties.invalid(key, problem))
}

/// Parses `ssl.client.auth`. As in Kafka, a SASL listener honors only the listener-prefixed key.
fn client_auth(properties: &Properties, is_sasl: bool) -> Result<ClientAuth, ConfigError> {
    if is_sasl && !properties.has_listener_override(SSL_CLIENT_AUTH) {
        return Ok(ClientAuth::None);
    }
    match properties
        .string(SSL_CLIENT_AUTH)?
        .map(str::to_ascii_lowercase)
        .as_deref()
    {
        None | Some("none") => Ok(ClientAuth::None),
        Some("requested") => Ok(ClientAuth::Requested),
        Some("required") => Ok(ClientAuth::Required),
        Some(_) => Err(properties.invalid(SSL_CLIENT_AUTH, "expected none, requested or required")),
    }
}

fn tls_versions(properties: &Properties) -> Result<Vec<&'static SupportedProtocolVersion>, ConfigError> {
    let key = "ssl.enabled.protocols";
    let versions = properties.list(key)?.into_iter().filter_map(|name| match name {
        "TLSv1.2" => Some(&TLS12),
        "TLSv1.3" => Some(&TLS13),
        _ => None,
    });
    let versions: Vec<_> = versions.collect();
    match properties.string(key)? {
        None => Ok(vec![&TLS12, &TLS13]),
        Some(_) if versions.is_empty() => Err(properties.invalid(
            key,
            "none of these protocols is supported; add TLSv1.2 or TLSv1.3",
        )),
        Some(_) => Ok(versions),
    }
}

/// Parses the `sasl.*` keys of the listener `name`.
///
/// # Errors
///
/// Same as [`tls`].
pub(super) fn sasl(properties: &Properties, name: &str) -> Result<SaslConfig, ConfigError> {
    let mechanisms = mechanisms(properties)?;
    let enabled = |mechanism| {
        mechanisms
            .get(&mechanism)
            .map(|_| properties.for_mechanism(mechanism))
    };
    let plain_users = enabled(SaslMechanism::Plain).map(|keys| plain_users(&keys));
    let kerberos = enabled(SaslMechanism::Gssapi).map(|keys| kerberos::listener(&keys, name));
    let oauth = enabled(SaslMechanism::OAuthBearer).map(|keys| oauth::validation(&keys));
    Ok(SaslConfig {
        plain_users: plain_users.transpose()?.unwrap_or_default(),
        kerberos: kerberos.transpose()?,
        oauth: oauth.transpose()?,
        session_lifetimes: session_lifetimes(properties, &mechanisms)?,
        mechanisms,
    })
}

/// Parses `connections.max.reauth.ms` for each mechanism. Only a positive value is a limit.
fn session_lifetimes(
    properties: &Properties,
    mechanisms: &BTreeSet<SaslMechanism>,
) -> Result<BTreeMap<SaslMechanism, Duration>, ConfigError> {
    let mut lifetimes = BTreeMap::new();
    for &mechanism in mechanisms {
        let properties = properties.for_mechanism(mechanism);
        if let Some(millis @ 1..) = properties.parsed::<i64>("connections.max.reauth.ms", "a number")? {
            lifetimes.insert(mechanism, Duration::from_millis(millis.unsigned_abs()));
        }
    }
    Ok(lifetimes)
}

fn mechanisms(properties: &Properties) -> Result<BTreeSet<SaslMechanism>, ConfigError> {
    let hint = format!(
        "set listener.name.<name>.sasl.enabled.mechanisms to one or more of {}",
        SaslMechanism::names()
    );
    let names = properties.list(SASL_ENABLED_MECHANISMS)?;
    if properties.get(SASL_ENABLED_MECHANISMS).is_none() {
        return Ok(BTreeSet::from([SaslMechanism::DEFAULT]));
    }
    if names.is_empty() {
        return Err(properties.missing(SASL_ENABLED_MECHANISMS, hint));
    }
    let unsupported = |name| {
        properties.invalid(
            SASL_ENABLED_MECHANISMS,
            format!("{name} is not supported; {hint}"),
        )
    };
    let known = |name| SaslMechanism::from_name(name).ok_or_else(|| unsupported(name));
    names.into_iter().map(known).collect()
}

/// Returns the users that the PLAIN login module defines with options such as `user_alice="…"`.
fn plain_users(properties: &Properties) -> Result<BTreeMap<String, Secret<String>>, ConfigError> {
    let module = SaslMechanism::Plain.login_module();
    let Some(text) = properties
        .mechanism_override(SASL_JAAS_CONFIG)
        .filter(|text| !text.is_empty())
    else {
        return Err(properties.missing(
            SASL_JAAS_CONFIG,
            format!(
                "set it to {module} required user_NAME=\"…\"; (no other source of PLAIN users is supported)"
            ),
        ));
    };
    let invalid = |problem: String| properties.invalid_secret(SASL_JAAS_CONFIG, problem);
    let entry = parse_login_module(text, SaslMechanism::Plain).map_err(invalid)?;
    let mut users = BTreeMap::new();
    for (option, password) in entry.options {
        let Some(user) = option.strip_prefix(PLAIN_USER_PREFIX) else {
            continue;
        };
        if properties.is_unresolved(&password) {
            return Err(invalid(format!(
                "{option}: {}",
                properties.unresolved_problem(SASL_JAAS_CONFIG)
            )));
        }
        users.insert(user.to_owned(), Secret(password));
    }
    if users.is_empty() {
        Err(invalid("no users are defined; add user_NAME=\"…\"".to_owned()))
    } else {
        Ok(users)
    }
}
