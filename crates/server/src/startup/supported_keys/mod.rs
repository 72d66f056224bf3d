//! Classifies configuration keys as supported, ignored or unsupported.

mod table;
#[cfg(test)]
mod tests;

use kraft_bridge_config::keys::PROCESS_ROLES;
use kraft_bridge_config::{ConfigError, KafkaConfig, Properties, SaslMechanism};
use kraft_bridge_controller::{group_limit_keys, inherited_keys};

use self::table::SUPPORTED_KEYS;

/// Policy plugin keys, which would affect the controller's decisions but need a JVM.
const POLICY_KEYS: [&str; 2] = ["alter.config.policy.class.name", "create.topic.policy.class.name"];
const POLICY_UNSUPPORTED: &str = "Java policy classes are not supported, so the policy would not be \
     enforced; remove the key, or use --resign-when-elected to let Apache Kafka controllers lead";

/// Checks that the node is only a controller.
///
/// # Errors
///
/// [`ConfigError`] if the node also has the broker role, which kraft-bridge cannot serve.
pub(crate) fn check_roles(config: &KafkaConfig) -> Result<(), ConfigError> {
    if !config.roles.broker {
        Ok(())
    } else {
        Err(config.properties.invalid(
            PROCESS_ROLES,
            "combined mode is not supported; run this node with Apache Kafka, or configure a separate \
         controller with its own node.id, directory and process.roles=controller",
        ))
    }
}

/// Checks that no policy plugin is configured, which an active controller would have to enforce.
///
/// # Errors
///
/// [`ConfigError`] naming the policy key.
pub(crate) fn check_policies(properties: &Properties) -> Result<(), ConfigError> {
    for key in POLICY_KEYS {
        if properties.string(key)?.is_some() {
            return Err(properties.invalid(key, POLICY_UNSUPPORTED));
        }
    }
    Ok(())
}

/// Returns the keys that have no effect: broker keys, keys of other programs, and typos.
pub(crate) fn ignored_keys(properties: &Properties) -> Vec<&str> {
    let is_supported = |key: &str| {
        let key = unprefixed(key);
        let listed = SUPPORTED_KEYS
            .iter()
            .flat_map(|(_, keys)| *keys)
            .map(|(key, _, _)| *key);
        let mut known = listed.chain(inherited_keys()).chain(group_limit_keys());
        known.any(|known| {
            known
                .strip_suffix('*')
                .map_or(known == key, |prefix| key.starts_with(prefix))
        })
    };
    properties.keys().filter(|key| !is_supported(key)).collect()
}

/// Removes the listener prefix and the SASL mechanism prefix from a key.
fn unprefixed(key: &str) -> &str {
    let parts = key
        .strip_prefix("listener.name.")
        .and_then(|key| key.split_once('.'));
    let Some((_, key)) = parts else {
        return key;
    };
    let is_mechanism = |name: &str| {
        let mut known = SaslMechanism::ALL.into_iter();
        known.any(|mechanism| mechanism.name().eq_ignore_ascii_case(name))
    };
    match key.split_once('.') {
        Some((name, key)) if is_mechanism(name) => key,
        _ => key,
    }
}
