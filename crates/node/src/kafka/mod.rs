//! The settings, plugins, jars and command line of an Apache Kafka process.

pub mod allowed;
pub mod classes;
pub mod jvm;
pub mod process;
pub mod references;
pub mod validation;
pub mod variables;

use std::collections::BTreeMap;
use std::env;
use std::path::PathBuf;

use itertools::Itertools;
use kraft_bridge_config::keys::{SSL_KEYSTORE_LOCATION, SSL_TRUSTSTORE_LOCATION};
use kraft_bridge_controller::broker_config_history;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_protocol::properties::escape;

/// The keys and values of a configuration.
pub type Settings = BTreeMap<String, String>;

/// Returns true if Kafka 4 defines the key, which may have a listener's prefix. Other keys belong to plugins.
pub fn is_kafka_key(key: &str) -> bool {
    let configs = broker_config_history()
        .iter()
        .filter(|config| *config.releases.end() >= (4, 0));
    let mut prefixes = configs.filter_map(|config| key.strip_suffix(config.name));
    prefixes.any(|prefix| prefix.is_empty() || prefix.starts_with("listener.name.") && prefix.ends_with('.'))
}

/// Returns true if the key names a key store or trust store of Kafka's listeners.
pub fn is_store(key: &str) -> bool {
    let is_kafkas = key.starts_with("ssl.") || key.starts_with("listener.name.");
    is_kafkas && (key.ends_with(SSL_KEYSTORE_LOCATION) || key.ends_with(SSL_TRUSTSTORE_LOCATION))
}

/// Returns the content of a properties file.
pub fn encode(settings: &Settings) -> String {
    let line = |(key, value): (&String, &String)| {
        let key = key.split(' ').map(escape).join("\\ ");
        format!("{key}={}\n", escape(value))
    };
    settings.iter().map(line).collect()
}

/// Returns the Java launcher that Kafka's scripts use.
pub fn java() -> PathBuf {
    let home = env::var_os("JAVA_HOME").filter(|home| !home.is_empty());
    home.map_or_else(|| "java".into(), |home| PathBuf::from(home).join("bin/java"))
}

/// Returns `4.4.0` for `kafka_2.13-4.4.0.jar`.
pub fn jar_version(file_name: &str) -> Option<String> {
    let (_, version) = file_name
        .strip_prefix("kafka_")?
        .strip_suffix(".jar")?
        .split_once('-')?;
    Some(version.to_owned())
}

/// Returns Apache Kafka's version for that of a jar. Confluent's jars have the version of its platform.
pub fn apache_version(jar: &str) -> Option<KafkaVersion> {
    let is_confluent = jar.contains("-ccs") || jar.contains("-ce");
    Some(match jar.parse().ok()? {
        KafkaVersion(5, minor, patch) if is_confluent => KafkaVersion(2, minor, patch),
        KafkaVersion(6, minor @ ..=2, patch) if is_confluent => KafkaVersion(2, minor + 6, patch),
        KafkaVersion(major @ 7.., minor, patch) if is_confluent => KafkaVersion(major - 4, minor, patch),
        version => version,
    })
}

/// Returns the feature release of a text that starts with a version of Java, such as 8 for `1.8.0_452`.
pub fn java_release(version: &str) -> Option<u32> {
    let version = version.strip_prefix("1.").unwrap_or(version);
    version
        .split(|char: char| !char.is_ascii_digit())
        .next()?
        .parse()
        .ok()
}
