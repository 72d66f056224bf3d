//! The configuration files of a [`super::HookedCluster`]'s brokers, as an operator would have written them.

use std::path::{Path, PathBuf};

use crate::keystore;
use crate::properties::Properties;

const TEMPLATE: &str = include_str!("../../hooked/server.properties");

/// Password of `keystore.jks` and `truststore.jks`.
pub const STORE_PASSWORD: &str = "made-up-store-password";
/// Password of the key in `keystore.jks`.
pub const KEY_PASSWORD: &str = "made-up-key-password";
/// The brokers' `num.partitions`.
pub const DEFAULT_PARTITIONS: usize = 4;

/// A broker in ZooKeeper mode with SCRAM, a TLS listener, an authorizer and its own topic defaults.
#[derive(Clone, Debug)]
pub struct BrokerConfig {
    /// `broker.id`.
    pub id: i32,
    /// The number in `broker.rack`.
    pub rack: i32,
    /// Host of both listeners.
    pub host: String,
    /// Port of the inter-broker listener `INTERNAL`, which uses `SASL_PLAINTEXT`.
    pub internal_port: u16,
    /// Port of the listener `EXTERNAL`, which uses `SASL_SSL`.
    pub external_port: u16,
    /// `log.dirs`.
    pub log_dir: PathBuf,
    /// The directory of `keystore.jks` and `truststore.jks`.
    pub stores: PathBuf,
    /// `zookeeper.connect`.
    pub zookeeper: String,
    /// `default.replication.factor`, and the replication factor of the internal topics.
    pub replicas: usize,
    /// `min.insync.replicas`.
    pub min_isr: usize,
    /// Additional settings. They replace the template's one-line settings, and may use its placeholders.
    pub additional: Properties,
}

impl BrokerConfig {
    /// Returns the content of `server.properties`.
    pub fn properties(&self) -> String {
        let values = [
            ("@ID@", self.id.to_string()),
            ("@RACK@", self.rack.to_string()),
            ("@HOST@", self.host.clone()),
            ("@INTERNAL_PORT@", self.internal_port.to_string()),
            ("@EXTERNAL_PORT@", self.external_port.to_string()),
            ("@LOG_DIR@", self.log_dir.display().to_string()),
            ("@STORES@", self.stores.display().to_string()),
            ("@STORE_PASSWORD@", STORE_PASSWORD.to_owned()),
            ("@KEY_PASSWORD@", KEY_PASSWORD.to_owned()),
            ("@ZOOKEEPER@", self.zookeeper.clone()),
            ("@REPLICAS@", self.replicas.to_string()),
            ("@MIN_ISR@", self.min_isr.to_string()),
        ];
        let fill = |text: String, (name, value): &(&str, String)| text.replace(name, value);
        let is_kept = |line: &&str| {
            let setting = line.split_once('=');
            setting.is_none_or(|(key, _)| self.additional.get(key).is_none())
        };
        let kept: String = TEMPLATE.split_inclusive('\n').filter(is_kept).collect();
        values.iter().fold(kept + &self.additional.text(), fill)
    }

    /// Returns the same settings as an environment file for the Apache or Confluent image.
    pub fn environment(&self) -> String {
        let convert = |line: &str| match line.split_once('=') {
            Some((key, value)) if !line.starts_with('#') => {
                let name = key.replace('_', "__").replace('-', "___").replace('.', "_");
                format!("KAFKA_{}={value}\n", name.to_uppercase())
            }
            _ => format!("{line}\n"),
        };
        let joined = self.properties().replace("\\\n    ", "");
        joined.lines().map(convert).collect::<String>() + "\nKAFKA_HEAP_OPTS=-Xmx512m\n"
    }
}

/// Creates `keystore.jks` and `truststore.jks` in `dir`, for `127.0.0.1` and `localhost`.
pub(super) fn create_stores(dir: &Path) -> anyhow::Result<()> {
    let store = dir.join("keystore.jks");
    keystore::create_for_localhost(&store, STORE_PASSWORD, KEY_PASSWORD)?;
    keystore::create_truststore(&dir.join("truststore.jks"), &store, STORE_PASSWORD)
}
