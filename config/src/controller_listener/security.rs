//! Encryption and logins of a controller's listener.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_protocol::Secret;
use tokio_rustls::rustls::SupportedCipherSuite;
use tokio_rustls::rustls::crypto::aws_lc_rs::ALL_CIPHER_SUITES;

use super::{ClientAuth, SaslConfig, ServerTls, TlsVersion};
use crate::client::{Mechanism, identity, trust};
use crate::jaas::inline_login;
use crate::keystore::STORES_NOT_FOLLOWED;
use crate::principal_mapping::NameRules;
use crate::properties::LEFT_OPEN;
use crate::{ConfigError, Properties};

const CLIENT_AUTH: &str = "ssl.client.auth";
const ENABLED_MECHANISMS: &str = "sasl.enabled.mechanisms";
const PLAIN_JAAS: &str = "plain.sasl.jaas.config";
/// How an option of Kafka's PLAIN module begins that holds a user's password.
const PLAIN_USER: &str = "user_";

/// Keys that say how a listener works, in ways that are not followed here.
const NOT_FOLLOWED: [(&str, &str); 5] = [
    (
        "principal.builder.class",
        "Java classes can't be run here: remove it, and callers have the names that Kafka gives them by default. What brokers hand on is \
         done only if their class writes names as Kafka's own does",
    ),
    (
        "plain.sasl.server.callback.handler.class",
        "Java classes can't be run here: name the users in plain.sasl.jaas.config",
    ),
    (
        "scram-sha-256.sasl.server.callback.handler.class",
        "Java classes can't be run here: credentials are those of the metadata log",
    ),
    (
        "scram-sha-512.sasl.server.callback.handler.class",
        "Java classes can't be run here: credentials are those of the metadata log",
    ),
    (
        "sasl.server.callback.handler.class",
        "Java classes can't be run here: use PLAIN or SCRAM as Kafka brings them",
    ),
];

/// Refuses keys that would have to be followed.
///
/// # Errors
///
/// [`ConfigError::Invalid`] naming the first.
pub(super) fn refuse_what_is_not_followed(properties: &Properties) -> Result<(), ConfigError> {
    let found = STORES_NOT_FOLLOWED
        .into_iter()
        .chain(NOT_FOLLOWED)
        .find(|(key, _)| {
            let value = properties.get(key).unwrap_or("");
            // How Kafka names callers by default.
            !value.is_empty() && !value.ends_with(".DefaultKafkaPrincipalBuilder")
        });
    match found {
        Some((key, remedy)) => Err(properties.invalid_secret(key, remedy)),
        None => Ok(()),
    }
}

/// `ssl.*`, for a listener with logins by password or without.
///
/// # Errors
///
/// [`ConfigError`] if a key is missing or malformed.
pub(super) fn tls(properties: &Properties, is_sasl: bool) -> Result<ServerTls, ConfigError> {
    let identity = identity(properties)?.ok_or_else(|| {
        properties.missing(
            "ssl.keystore.location",
            "name the store with this node's certificate and private key",
        )
    })?;
    Ok(ServerTls {
        identity,
        trust: trust(properties)?,
        client_auth: client_auth(properties, is_sasl)?,
        versions: tls_versions(properties)?,
        cipher_suites: cipher_suites(properties)?,
        names: names(properties)?,
    })
}

/// Those of the list that are spoken here, all if there is no list.
fn cipher_suites(properties: &Properties) -> Result<Vec<SupportedCipherSuite>, ConfigError> {
    let key = "ssl.cipher.suites";
    let listed = properties.list(key)?;
    // Java has the registered names; rustls tells those of TLS 1.3 apart.
    let name = |suite: &SupportedCipherSuite| format!("{:?}", suite.suite()).replace("TLS13_", "TLS_");
    let spoken = ALL_CIPHER_SUITES.iter().copied();
    let suites: Vec<_> = spoken
        .filter(|suite| listed.is_empty() || listed.contains(&&*name(suite)))
        .collect();
    match suites.is_empty() {
        true => Err(properties.invalid(
            key,
            "none of these is spoken here: add TLS_AES_256_GCM_SHA384, or TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 for TLS 1.2",
        )),
        false => Ok(suites),
    }
}

fn names(properties: &Properties) -> Result<NameRules, ConfigError> {
    let key = "ssl.principal.mapping.rules";
    let rules = properties.plain(key)?.map(NameRules::decode).transpose();
    let rules = rules.map_err(|problem| properties.invalid(key, problem))?;
    Ok(rules.unwrap_or_default())
}

/// Beside a login by password, as in Kafka, a certificate is asked for only if this very listener says so.
fn client_auth(properties: &Properties, is_sasl: bool) -> Result<ClientAuth, ConfigError> {
    if is_sasl && !properties.is_of_listener(CLIENT_AUTH) {
        return Ok(ClientAuth::None);
    }
    match properties
        .plain(CLIENT_AUTH)?
        .map(str::to_ascii_lowercase)
        .as_deref()
    {
        None | Some("none") => Ok(ClientAuth::None),
        Some("requested") => Ok(ClientAuth::Requested),
        Some("required") => Ok(ClientAuth::Required),
        Some(_) => Err(properties.invalid(CLIENT_AUTH, "expected none, requested or required")),
    }
}

fn tls_versions(properties: &Properties) -> Result<BTreeSet<TlsVersion>, ConfigError> {
    let key = "ssl.enabled.protocols";
    let versions = properties.list(key)?.into_iter().filter_map(|name| match name {
        "TLSv1.2" => Some(TlsVersion::V1_2),
        "TLSv1.3" => Some(TlsVersion::V1_3),
        _ => None,
    });
    let versions: BTreeSet<TlsVersion> = versions.collect();
    match properties.plain(key)? {
        None => Ok(BTreeSet::from([TlsVersion::V1_2, TlsVersion::V1_3])),
        Some(_) if versions.is_empty() => {
            Err(properties.invalid(key, "none of these is spoken here: add TLSv1.2 or TLSv1.3"))
        }
        Some(_) => Ok(versions),
    }
}

/// `sasl.*`.
///
/// # Errors
///
/// As [`tls`].
pub(super) fn sasl(properties: &Properties) -> Result<SaslConfig, ConfigError> {
    let mechanisms = mechanisms(properties)?;
    let plain_users = match mechanisms.contains(&Mechanism::Plain) {
        true => plain_users(properties)?,
        false => BTreeMap::new(),
    };
    for mechanism in &mechanisms {
        refuse_renewed_logins(properties, *mechanism)?;
    }
    Ok(SaslConfig {
        mechanisms,
        plain_users,
    })
}

/// Refuses a time after which callers had to log in anew. What this very listener has for the mechanism counts before what it has
/// for all.
fn refuse_renewed_logins(properties: &Properties, mechanism: Mechanism) -> Result<(), ConfigError> {
    let own = match mechanism {
        Mechanism::Plain => "plain.connections.max.reauth.ms",
        Mechanism::ScramSha256 => "scram-sha-256.connections.max.reauth.ms",
        Mechanism::ScramSha512 => "scram-sha-512.connections.max.reauth.ms",
    };
    let key = match properties.is_of_listener(own) {
        true => own,
        false => "connections.max.reauth.ms",
    };
    match properties.parsed::<i64>(key, "a number")? {
        Some(1..) => Err(properties.invalid(
            key,
            "logins are not renewed here: set it to 0 for this listener, so that connections stay",
        )),
        _ => Ok(()),
    }
}

fn mechanisms(properties: &Properties) -> Result<BTreeSet<Mechanism>, ConfigError> {
    let remedy = "PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512 are spoken here: set \
                  listener.name.<name>.sasl.enabled.mechanisms to some of them";
    let names = properties.list(ENABLED_MECHANISMS)?;
    if names.is_empty() {
        return Err(properties.missing(ENABLED_MECHANISMS, remedy));
    }
    let known = |name: &&str| Mechanism::ALL.into_iter().find(|known| known.name() == *name);
    match names.iter().find(|name| known(name).is_none()) {
        Some(name) => Err(properties.invalid(ENABLED_MECHANISMS, format!("{name} is not: {remedy}"))),
        None => Ok(names.iter().filter_map(known).collect()),
    }
}

/// The users that the login module for PLAIN names: `user_alice="…"`.
fn plain_users(properties: &Properties) -> Result<BTreeMap<String, Secret<String>>, ConfigError> {
    let module = Mechanism::Plain.module();
    let text = properties
        .get(PLAIN_JAAS)
        .filter(|_| properties.is_of_listener(PLAIN_JAAS));
    let Some(text) = text.filter(|text| !text.is_empty()) else {
        return Err(properties.missing(
            PLAIN_JAAS,
            format!(
                "write {module} required user_NAME=\"…\"; there is no other place for PLAIN's users here"
            ),
        ));
    };
    let invalid = |problem: String| properties.invalid_secret(PLAIN_JAAS, problem);
    let login = inline_login(text).map_err(invalid)?;
    if login.class != module {
        return Err(invalid(format!(
            "{} is not the login module of PLAIN, {module} is",
            login.class
        )));
    }
    let mut users = BTreeMap::new();
    for (option, password) in login.options {
        let Some(user) = option.strip_prefix(PLAIN_USER) else {
            continue;
        };
        if properties.is_left_open(&password) {
            return Err(invalid(format!("{option}: {LEFT_OPEN}")));
        }
        users.insert(user.to_owned(), Secret(password));
    }
    match users.is_empty() {
        true => Err(invalid("it names no user: add user_NAME=\"…\"".to_owned())),
        false => Ok(users),
    }
}
