//! The keys that name classes.

use kraft_bridge_config::keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE;
use kraft_bridge_plan::check::named_classes;

use super::{Settings, is_kafka_key};

/// The endings of Kafka's keys, and the interface that their classes implement.
#[rustfmt::skip]
const INTERFACES: [(&str, &str); 15] = [
    ("alter.config.policy.class.name", "org.apache.kafka.server.policy.AlterConfigPolicy"),
    ("authorizer.class.name", "org.apache.kafka.server.authorizer.Authorizer"),
    ("callback.handler.class", "org.apache.kafka.common.security.auth.AuthenticateCallbackHandler"),
    ("client.quota.callback.class", "org.apache.kafka.server.quota.ClientQuotaCallback"),
    ("create.topic.policy.class.name", "org.apache.kafka.server.policy.CreateTopicPolicy"),
    ("kafka.metrics.reporters", "kafka.metrics.KafkaMetricsReporter"),
    ("metadata.manager.class.name", "org.apache.kafka.server.log.remote.storage.RemoteLogMetadataManager"),
    ("metric.reporters", "org.apache.kafka.common.metrics.MetricsReporter"),
    ("principal.builder.class", "org.apache.kafka.common.security.auth.KafkaPrincipalSerde"),
    ("replica.selector.class", "org.apache.kafka.common.replica.ReplicaSelector"),
    ("sasl.jaas.config", "javax.security.auth.spi.LoginModule"),
    ("sasl.login.class", "org.apache.kafka.common.security.auth.Login"),
    ("security.providers", "org.apache.kafka.common.security.auth.SecurityProviderCreator"),
    ("ssl.engine.factory.class", "org.apache.kafka.common.security.auth.SslEngineFactory"),
    ("storage.manager.class.name", "org.apache.kafka.server.log.remote.storage.RemoteStorageManager"),
];
const CONFIG_PROVIDER: &str = "org.apache.kafka.common.config.provider.ConfigProvider";
/// For each plugin of remote storage, the prefix of Kafka's keys for it, and the default prefix of its own keys.
const REMOTE_STORAGE: [(&str, &str); 2] = [
    ("remote.log.storage.manager.", "rsm.config."),
    ("remote.log.metadata.manager.", "rlmm.config."),
];

/// Returns the key, the name and the additional class path of each class that Kafka itself loads for a file.
pub fn required_classes(file: &Settings) -> Vec<(&str, String, String)> {
    let mut classes = Vec::new();
    for (key, value) in file {
        if let Some(path) = interface(key).and(class_path(key, file)) {
            let names = named_classes(key, value).into_iter();
            classes.extend(names.map(|name| (key.as_str(), name, path.clone())));
        }
    }
    classes
}

/// Returns the interface of a key's classes, which is empty if it is unknown; `None` if Kafka does not read the key.
pub fn interface(key: &str) -> Option<&'static str> {
    if key.starts_with("config.providers.") && !key.contains(".param.") {
        return Some(CONFIG_PROVIDER);
    }
    let row = INTERFACES.iter().find(|(ending, _)| key.ends_with(ending));
    is_kafka_key(key).then(|| row.map_or("", |(_, interface)| *interface))
}

/// Returns the additional class path of a key's classes; `None` if they belong to remote storage, and it is off.
pub fn class_path(key: &str, file: &Settings) -> Option<String> {
    let remote = REMOTE_STORAGE
        .iter()
        .find(|(prefix, own)| key.starts_with(prefix) || key.starts_with(own));
    let Some((prefix, _)) = remote else {
        return Some(String::new());
    };
    let is_enabled = file
        .get(REMOTE_LOG_STORAGE_SYSTEM_ENABLE)?
        .eq_ignore_ascii_case("true");
    is_enabled.then(|| {
        file.get(&format!("{prefix}class.path"))
            .cloned()
            .unwrap_or_default()
    })
}
