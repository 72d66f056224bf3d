//! The id, listeners and credentials in the configuration of a ZooKeeper-mode broker.

use std::collections::BTreeMap;

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{NodeId, Secret};

use crate::jaas::Section;
use crate::kerberos::static_section;
use crate::keys::{
    ADVERTISED_HOST_NAME, ADVERTISED_LISTENERS, ADVERTISED_PORT, BROKER_ID_GENERATION_ENABLE, HOST_NAME,
    LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS,
};
use crate::listeners::listener_list;
use crate::{ConfigError, Properties, SaslMechanism, protocol_for_listener_name};

/// The listener of a broker that sets none.
pub const DEFAULT_LISTENER: &str = "PLAINTEXT://:9092";
/// The keys that set `listeners` and `advertised.listeners` before Kafka 3.0.
pub const OLD_ADDRESSES: [&str; 4] = [ADVERTISED_HOST_NAME, ADVERTISED_PORT, HOST_NAME, "port"];

/// Returns `reserved.broker.max.id`, above which the generated ids begin.
pub fn configured_id_max(file: &Properties) -> i32 {
    let configured = file.get("reserved.broker.max.id");
    configured.and_then(|text| text.parse().ok()).unwrap_or(1000)
}

/// Returns true if Kafka 0.9 and later reject `id` as the `broker.id` in `file`, because they could generate it.
pub fn is_reserved_id(file: &Properties, id: NodeId) -> bool {
    let generates_ids = file
        .get(BROKER_ID_GENERATION_ENABLE)
        .is_none_or(|value| value.eq_ignore_ascii_case("true"));
    generates_ids && id.0 > configured_id_max(file)
}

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

/// Returns the keys and values that replace `host.name`, `port` and their `advertised.` variants.
pub fn listeners_for_old_keys(file: &Properties) -> Vec<(&'static str, String)> {
    let bound = (file.non_empty(HOST_NAME), file.non_empty("port"));
    let advertised = (
        file.non_empty(ADVERTISED_HOST_NAME),
        file.non_empty(ADVERTISED_PORT),
    );
    let replacement = |(key, (host, port)): (&'static str, (Option<&str>, Option<&str>))| {
        if file.non_empty(key).is_some() || (host, port) == (None, None) {
            return None;
        }
        let (host, port) = (
            host.or(bound.0).unwrap_or_default(),
            port.or(bound.1).unwrap_or("9092"),
        );
        let is_ipv6 = host.contains(':') && !host.contains("${");
        let host = if is_ipv6 { &format!("[{host}]") } else { host };
        Some((key, format!("PLAINTEXT://{host}:{port}")))
    };
    [(LISTENERS, bound), (ADVERTISED_LISTENERS, advertised)]
        .into_iter()
        .filter_map(replacement)
        .collect()
}

/// Returns a file with the listeners that it has before Kafka 3.0, which removed `host.name` and `port`.
pub fn with_old_addresses(file: &Properties) -> Properties {
    let listeners = listeners_for_old_keys(file);
    file.with_overrides(listeners.iter().map(|(key, value)| (*key, value.as_str())))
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
    let Section { origin, modules, .. } = static_section(file, Some(listener))?;
    let class = SaslMechanism::from_name(mechanism).map(SaslMechanism::login_module);
    let module = modules.iter().find(|module| class == Some(module.class.as_str()));
    let module = module.ok_or_else(|| format!("{origin} has no login module for {mechanism}"))?;
    Ok(Secret(module.client_config()))
}

fn with_default_listener(file: &Properties) -> Properties {
    file.with_overrides([(LISTENERS, file.non_empty(LISTENERS).unwrap_or(DEFAULT_LISTENER))])
}
