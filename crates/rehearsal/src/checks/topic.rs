//! Checks that a topic that is created without settings gets the old defaults.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_controller::{ConfigDefinition, config_definitions};
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_protocol::rpc::{
    ConfigSource, CreatableTopic, CreatableTopicResult, CreateTopicsRequest, DescribeConfigsRequest,
    DescribeConfigsResource, DescribedConfig, ErrorCode,
};
use kraft_bridge_protocol::text::counted;
use tokio::time::{Instant, sleep};

use super::Cluster;
use crate::client::Connection;
use crate::nodes::{Settings, settings};
use crate::process::POLL_INTERVAL;
use crate::report::{Check, Status};
use crate::sandbox::{ADMIN_USER, CONTROLLER_ADMIN, SandboxNode};

pub(super) const NAME: &str = "new-topic";

const TOPIC: &str = "kraft-bridge-rehearsal";
/// Timeout for an election, and for a broker to learn of the topic.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(30);
/// Topic configs whose built-in default depends on the old release, so that a plan may set them to preserve it.
const CHANGED_DEFAULTS: [&str; 3] = [
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "message.timestamp.before.max.ms",
];

impl Cluster<'_> {
    pub(super) async fn check_new_topic(&self) -> anyhow::Result<Check> {
        let (controller, topic) = match self.create_on_leader().await {
            Ok(created) => created,
            Err(error) => return self.request_failure(NAME, self.leader()?, error.to_string()),
        };
        let problem = topic.error_message.as_deref().unwrap_or("see the log");
        match topic.error_code {
            ErrorCode::None => {}
            ErrorCode::PolicyViolation => {
                let message = format!("create.topic.policy.class.name rejects the topic {TOPIC}: {problem}");
                return Ok(Check::new(NAME, Status::NotChecked, message));
            }
            error => {
                return self.request_failure(
                    NAME,
                    controller,
                    format!("CreateTopics failed with {error}: {problem}"),
                );
            }
        }

        let mut old = BTreeMap::new();
        for broker in self.brokers() {
            let original = settings(&self.original(broker)?.properties);
            old.insert(broker.planned.id(), original);
        }
        let (partitions, replicas) = (topic.num_partitions, topic.replication_factor);
        for (key, value) in [
            ("num.partitions", partitions),
            ("default.replication.factor", replicas.into()),
        ] {
            // If the old brokers disagree, the result depended on which of them was the controller.
            let before = old
                .values()
                .map(|file| file.get(key).map_or("1", String::as_str))
                .unique()
                .collect_vec();
            if !before.iter().any(|before| is_same(before, &value.to_string())) {
                let message = format!(
                    "a new topic gets {key}={value} instead of {}",
                    before.join(" or ")
                );
                return Ok(Check::failed(NAME, message, controller.planned.file()));
            }
        }
        for broker in self.brokers() {
            let id = broker.planned.id();
            let configs = match self.topic_configs(broker).await {
                Ok(configs) => configs,
                Err(error) => return self.request_failure(NAME, broker, format!("broker {id}: {error}")),
            };
            let changed = changed_configs(&configs, &[&broker.planned.dynamic, &old[&id]]);
            if !changed.is_empty() {
                let message = format!("on broker {id}, a new topic gets {}", changed.join(", "));
                return Ok(Check::failed(NAME, message, broker.planned.file()));
            }
        }
        let message = format!(
            "a new topic gets {}, {} and the topic defaults that the old brokers set",
            counted(partitions, "partition", "partitions"),
            counted(replicas, "replica", "replicas")
        );
        Ok(Check::new(NAME, Status::Passed, message))
    }

    /// Creates the topic on the active controller, which may have changed since the start. The request is not
    /// forwarded, because the controllers' principal builder may not match that of a broker's added listener.
    async fn create_on_leader(&self) -> anyhow::Result<(&SandboxNode<'_>, CreatableTopicResult)> {
        let deadline = Instant::now() + PROPAGATION_TIMEOUT;
        loop {
            for controller in self.controllers() {
                let connection = self.connect(controller, CONTROLLER_ADMIN, ADMIN_USER).await?;
                let topic = create_topic(connection, &creation_request()).await?;
                if topic.error_code != ErrorCode::NotController {
                    return Ok((controller, topic));
                }
            }
            ensure!(Instant::now() < deadline, "no controller is active");
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the topic's effective configs on a broker.
    async fn topic_configs(&self, broker: &SandboxNode<'_>) -> anyhow::Result<Vec<DescribedConfig>> {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: ConfigResource::Topic.code(),
                resource_name: TOPIC.to_owned(),
                ..Default::default()
            }],
            ..Default::default()
        };
        let (mut connection, deadline) = (self.admin(broker).await?, Instant::now() + PROPAGATION_TIMEOUT);
        loop {
            let result = connection.send(&request).await?.results.pop();
            let result = result.context("the DescribeConfigs response is empty")?;
            if result.error_code == ErrorCode::None {
                return Ok(result.configs);
            }
            ensure!(
                Instant::now() < deadline,
                "DescribeConfigs failed with {}",
                result.error_code
            );
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Returns the request for a topic without settings.
pub(super) fn creation_request() -> CreateTopicsRequest {
    CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: TOPIC.to_owned(),
            num_partitions: -1,
            replication_factor: -1,
            ..Default::default()
        }],
        ..Default::default()
    }
}

/// Sends a request for one topic, and returns the topic's result.
pub(super) async fn create_topic(
    mut connection: Connection,
    request: &CreateTopicsRequest,
) -> anyhow::Result<CreatableTopicResult> {
    let topic = connection.send(request).await?.topics.pop();
    topic.context("the CreateTopics response is empty")
}

/// Describes each config that differs from what the old broker's settings, in order of precedence, gave a topic.
fn changed_configs(configs: &[DescribedConfig], old: &[&Settings]) -> Vec<String> {
    let definitions = config_definitions(ConfigResource::Topic);
    let changed = configs.iter().filter_map(|config| {
        let definition = definitions
            .iter()
            .find(|definition| definition.name == config.name)?;
        let before = match inherited(definition, old) {
            Some(value) => value,
            None if config.config_source == ConfigSource::Default => return None,
            None if CHANGED_DEFAULTS.contains(&definition.name) => return None,
            None => definition.default?.to_owned(),
        };
        let value = config.value.as_deref().unwrap_or_default();
        (!is_same(&before, value)).then(|| format!("{}={value} instead of {before}", config.name))
    });
    changed.collect()
}

/// Returns the value that a topic config inherits from broker settings, in the topic config's unit.
fn inherited(definition: &ConfigDefinition, layers: &[&Settings]) -> Option<String> {
    let mut keys = definition.synonyms.iter().flatten();
    let (key, value) = keys.find_map(|key| Some((key, layers.iter().find_map(|layer| layer.get(*key))?)))?;
    let millis: i64 = match key.rsplit('.').next() {
        Some("hours") => 3_600_000,
        Some("minutes") => 60_000,
        _ => return Some(value.clone()),
    };
    // Any negative value means unlimited.
    Some(
        value
            .parse::<i64>()
            .ok()?
            .saturating_mul(millis)
            .max(-1)
            .to_string(),
    )
}

/// Compares values as Kafka parses them: numbers by value, and lists without whitespace.
fn is_same(left: &str, right: &str) -> bool {
    let text = |value: &str| value.replace(' ', "").to_lowercase();
    match (
        left.parse::<i64>(),
        right.parse::<i64>(),
        left.parse::<f64>(),
        right.parse::<f64>(),
    ) {
        (Ok(left), Ok(right), ..) => left == right,
        (.., Ok(left), Ok(right)) => left == right,
        _ => text(left) == text(right),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn configs_are_compared_with_the_inherited_values() {
        let layer = |entries: &[(&str, &str)]| -> Settings {
            entries
                .iter()
                .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
                .collect()
        };
        let dynamic = layer(&[("log.cleanup.policy", "compact, delete")]);
        let file = layer(&[
            ("log.cleanup.policy", "delete"),
            ("log.retention.hours", "2"),
            ("log.roll.hours", "1"),
            ("log.cleaner.min.cleanable.ratio", "0.10"),
        ]);
        let configs = [
            ("cleanup.policy", "compact,delete", ConfigSource::DefaultBroker),
            ("min.cleanable.dirty.ratio", "0.1", ConfigSource::StaticBroker),
            ("segment.ms", "3600000", ConfigSource::Default),
            ("min.insync.replicas", "1", ConfigSource::DefaultBroker),
            ("retention.ms", "604800000", ConfigSource::Default),
            ("retention.bytes", "5", ConfigSource::StaticBroker),
        ];
        let configs = configs.map(|(name, value, config_source)| DescribedConfig {
            name: name.to_owned(),
            value: Some(value.to_owned()),
            config_source,
            ..Default::default()
        });
        assert_eq!(
            changed_configs(&configs, &[&dynamic, &file]),
            [
                "retention.ms=604800000 instead of 7200000",
                "retention.bytes=5 instead of -1"
            ]
        );
    }
}
