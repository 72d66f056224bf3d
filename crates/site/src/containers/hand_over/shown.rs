//! The allow list of the variables whose values the hand-over prints.

use kraft_bridge_config::environment;
use kraft_bridge_migration::secrets::is_shown;
use kraft_bridge_node::kafka::allowed::{file_property, is_plain_option};
use kraft_bridge_node::kafka::jvm::{DEFAULT_JMX, DEFAULT_TUNING, NO_DNS_CACHE};
use kraft_bridge_node::kafka::variables::{JMX_PORT, RMI_HOST};

use super::definition::{LOG_LEVELS, names_file};
use super::new_name;

/// The variables, other than configs and log levels, that hold no secret.
const PUBLIC_VARIABLES: [&str; 7] = [
    "CLUSTER_ID",
    "JMX_PORT",
    "KAFKA_CLUSTER_ID",
    "KAFKA_JMX_HOSTNAME",
    "KAFKA_JMX_PORT",
    "LOG_DIR",
    "TZ",
];
/// Prefixes of the system properties whose value is an address or a path.
const PUBLIC_PROPERTIES: [&str; 3] = [JMX_PORT, RMI_HOST, "-Dlog4j.configuration=file:"];

/// Returns true if a variable's value is known to hold no secret.
pub(super) fn is_shown_variable(name: &str, value: &str) -> bool {
    if PUBLIC_VARIABLES.contains(&name) || LOG_LEVELS.contains(&name) || names_file(name) {
        return true;
    }
    if name.ends_with("_OPTS") {
        return value.split_whitespace().all(is_shown_option);
    }
    environment::key(&new_name(name)).is_some_and(|key| is_shown(&key, value))
}

/// Returns true if a JVM option is known to hold no secret. Some plain system properties are passwords.
pub(super) fn is_shown_option(option: &str) -> bool {
    DEFAULT_JMX.contains(&option)
        || DEFAULT_TUNING.contains(&option)
        || option == NO_DNS_CACHE
        || PUBLIC_PROPERTIES.iter().any(|prefix| option.starts_with(prefix))
        || file_property(option).is_some()
        || (is_plain_option(option) && !option.starts_with("-D"))
}
