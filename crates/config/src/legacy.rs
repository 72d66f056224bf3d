//! The listeners and credentials in the configuration of a ZooKeeper-mode broker.

use std::collections::BTreeMap;

use kraft_bridge_protocol::Secret;
use kraft_bridge_protocol::endpoint::Endpoint;

use crate::kerberos::static_section;
use crate::keys::{ADVERTISED_LISTENERS, LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS};
use crate::listeners::listener_list;
use crate::{ConfigError, Properties, SaslMechanism, protocol_for_listener_name};

/// The listener of a broker that sets none.
pub const DEFAULT_LISTENER: &str = "PLAINTEXT://:9092";

/// Returns the addresses that a broker registers, by listener name. A host is empty if the broker uses the name
/// of its machine.
///
/// # Errors
///
/// [`ConfigError`] if a listener is malformed.
pub fn advertised_endpoints(file: &Properties) -> Result<BTreeMap<String, Endpoint>, ConfigError> {
    let key = file
        .non_empty(ADVERTISED_LISTENERS)
        .map_or(LISTENERS, |_| ADVERTISED_LISTENERS);
    let endpoints = listener_list(&with_default_listener(file), key)?
        .into_iter()
        .map(|listener| {
            let (host, port) = (listener.host.unwrap_or_default(), listener.port);
            (listener.name, Endpoint { host, port })
        });
    Ok(endpoints.collect())
}

/// Returns the name of the security protocol of each listener that a broker opens or maps, by listener name.
///
/// # Errors
///
/// [`ConfigError`] if a listener is malformed or has no known protocol.
pub fn listener_protocols(file: &Properties) -> Result<BTreeMap<String, &'static str>, ConfigError> {
    let opened = listener_list(&with_default_listener(file), LISTENERS)?.into_iter();
    let mut names: BTreeMap<String, String> = opened.map(|it| (it.name.clone(), it.name)).collect();
    for (name, protocol) in file
        .list(LISTENER_SECURITY_PROTOCOL_MAP)?
        .iter()
        .filter_map(|entry| entry.split_once(':'))
    {
        names.insert(name.trim().to_uppercase(), protocol.trim().to_owned());
    }
    let known = |(name, protocol): (String, String)| match protocol_for_listener_name(&protocol) {
        Some(protocol) => Ok((name, protocol)),
        None => Err(file.invalid(
            LISTENER_SECURITY_PROTOCOL_MAP,
            format!("listener {name} has no known security protocol; map it to the one that its clients use"),
        )),
    };
    names.into_iter().map(known).collect()
}

/// Returns a broker's credentials for `listener` in the JVM's JAAS file, as a value of `sasl.jaas.config`.
///
/// # Errors
///
/// The reason that there are none, which contains no secret.
pub fn jaas_file_credentials(
    file: &Properties,
    listener: &str,
    mechanism: &str,
) -> Result<Secret<String>, String> {
    let (origin, modules) = static_section(file, Some(listener))?;
    let class = SaslMechanism::from_name(mechanism).map(SaslMechanism::login_module);
    let module = modules.iter().find(|module| class == Some(module.class.as_str()));
    let module = module.ok_or_else(|| format!("{origin} has no login module for {mechanism}"))?;
    Ok(Secret(module.client_config()))
}

fn with_default_listener(file: &Properties) -> Properties {
    file.with_overrides([(LISTENERS, file.non_empty(LISTENERS).unwrap_or(DEFAULT_LISTENER))])
}
