//! DescribeConfigs.

use std::collections::BTreeMap;

use kraft_bridge_controller::ConfigDescriber;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{
    ConfigRecord, ConfigResource, FeatureLevelRecord, MetadataRecord, TopicRecord,
};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    ConfigSource, ConfigType, DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResult,
    DescribedConfig, ErrorCode,
};

use crate::fixture::{LEVEL, NEWEST, Permissions};

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const NODE_ID: &str = "3000";

fn config(resource_type: ConfigResource, resource_name: &str, name: &str, value: &str) -> MetadataRecord {
    ConfigRecord {
        resource_type,
        resource_name: resource_name.to_owned(),
        name: name.to_owned(),
        value: Some(value.to_owned()),
        ..Default::default()
    }
    .into()
}

/// Describes one resource in a cluster that has the topic `orders`.
fn describe(
    configs: Vec<MetadataRecord>,
    file: &[(&str, &str)],
    kind: i8,
    name: &str,
) -> DescribeConfigsResult {
    describe_all(configs, file, vec![resource(kind, name)]).remove(0)
}

fn resource(resource_type: i8, name: &str) -> DescribeConfigsResource {
    DescribeConfigsResource {
        resource_type,
        resource_name: name.to_owned(),
        ..Default::default()
    }
}

/// Describes several resources.
fn describe_all(
    configs: Vec<MetadataRecord>,
    file: &[(&str, &str)],
    resources: Vec<DescribeConfigsResource>,
) -> Vec<DescribeConfigsResult> {
    let level = FeatureLevelRecord {
        name: "metadata.version".to_owned(),
        feature_level: LEVEL,
        ..Default::default()
    };
    let topic = TopicRecord {
        name: "orders".to_owned(),
        ..Default::default()
    };
    let mut image = MetadataImage::default();
    for record in [level.into(), topic.into()].into_iter().chain(configs) {
        image.replay(record).unwrap();
    }
    let to_owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
    let describer = ConfigDescriber {
        node_id: NodeId(3000),
        image: &image,
        file: &file.iter().map(to_owned).collect::<BTreeMap<_, _>>(),
    };
    let request = DescribeConfigsRequest {
        resources,
        include_synonyms: true,
        ..Default::default()
    };
    describer.describe(&Permissions::All, &request).results
}

/// Formats a config's value and its synonyms, in order of precedence.
fn summary(resource: &DescribeConfigsResult, name: &str) -> String {
    let config = resource
        .configs
        .iter()
        .find(|config| config.name == name)
        .unwrap();
    let synonym = config.synonyms.iter();
    let synonym = synonym.map(|synonym| {
        format!(
            "{}={} {:?}",
            synonym.name,
            synonym.value.as_ref().unwrap(),
            synonym.source
        )
    });
    let source = config
        .synonyms
        .first()
        .map_or(ConfigSource::Default, |synonym| synonym.source);
    assert_eq!(config.config_source, source);
    let value = config.value.as_deref().unwrap_or("nothing");
    format!("{value}: {}", synonym.collect::<Vec<_>>().join(", "))
}

#[test]
fn broker_synonyms_are_listed_in_order_of_precedence() {
    let configs = vec![
        config(ConfigResource::Broker, NODE_ID, "log.retention.ms", " 07"),
        config(ConfigResource::Broker, "", "log.retention.ms", "8"),
        config(ConfigResource::Broker, "", "message.max.bytes", "9"),
        // Not a dynamic config, so it is ignored.
        config(ConfigResource::Broker, "", "log.retention.hours", "5"),
    ];
    let file = [
        ("log.retention.hours", "6"),
        ("log.roll.hours", "2"),
        ("node.id", NODE_ID),
    ];
    let node = describe(configs, &file, BROKER, NODE_ID);
    for (name, expected) in [
        (
            "log.retention.ms",
            "7: log.retention.ms= 07 Broker, log.retention.ms=8 DefaultBroker, log.retention.hours=6 \
             StaticBroker, log.retention.hours=168 Default",
        ),
        (
            "log.retention.hours",
            "6: log.retention.hours=6 StaticBroker, log.retention.hours=168 Default",
        ),
        (
            "message.max.bytes",
            "9: message.max.bytes=9 DefaultBroker, message.max.bytes=1048588 Default",
        ),
        ("log.roll.ms", "nothing: "),
        ("node.id", "3000: node.id=3000 StaticBroker, node.id=-1 Default"),
        ("num.io.threads", "8: num.io.threads=8 Default"),
    ] {
        assert_eq!(summary(&node, name), expected);
    }
}

#[test]
fn internal_config_is_listed_only_when_set() {
    let name = "group.share.assignor.offload.enable";
    let level = FeatureLevelRecord::new("metadata.version", NEWEST).into();
    let records = vec![level, config(ConfigResource::Broker, "", name, "false")];
    let node = describe(records, &[], BROKER, NODE_ID);
    let listed = node
        .configs
        .iter()
        .filter(|it| it.name.ends_with(".offload.enable"));
    let listed: Vec<_> = listed
        .map(|it| (&*it.name, it.config_type, it.read_only))
        .collect();
    assert_eq!(listed, [(name, ConfigType::Boolean, false)]);
    assert_eq!(
        summary(&node, name),
        format!("false: {name}=false DefaultBroker, {name}=true Default")
    );
}

/// Brokers ignore cluster-wide values of these configs.
#[test]
fn per_broker_configs_are_omitted_from_cluster_defaults() {
    for (name, is_listed) in [
        ("ssl.keystore.location", false),
        ("listeners", false),
        ("listener.name.tls.ssl.keystore.location", false),
        ("listener.name.tls.max.connections", true),
    ] {
        let config = config(ConfigResource::Broker, "", name, "5");
        let configs = describe(vec![config], &[], BROKER, "").configs;
        assert_eq!(configs.len(), usize::from(is_listed), "{name}");
    }
}

#[test]
fn topic_is_described_with_inherited_values() {
    let configs = vec![
        config(
            ConfigResource::Topic,
            "orders",
            "cleanup.policy",
            "compact, delete",
        ),
        config(ConfigResource::Broker, "", "min.insync.replicas", "2"),
    ];
    let file = [("log.roll.jitter.hours", "2"), ("message.max.bytes", "9")];
    let topic = describe(configs, &file, TOPIC, "orders");
    for (name, expected) in [
        (
            "cleanup.policy",
            "compact,delete: cleanup.policy=compact,delete Topic, log.cleanup.policy=delete Default",
        ),
        (
            "min.insync.replicas",
            "2: min.insync.replicas=2 DefaultBroker, min.insync.replicas=1 Default",
        ),
        (
            "max.message.bytes",
            "9: message.max.bytes=9 StaticBroker, message.max.bytes=1048588 Default",
        ),
        ("segment.jitter.ms", "7200000: "),
        ("remote.storage.enable", "false: "),
    ] {
        assert_eq!(summary(&topic, name), expected);
    }
}

#[test]
fn passwords_and_unknown_configs_are_hidden() {
    let file = [
        ("listener.name.c.ssl.key.password", "hush"),
        ("listener.name.c.plain.sasl.jaas.config", "hush"),
        ("delegation.token.secret.key", "hush"),
        ("my.own", "hush"),
    ];
    let configs = vec![config(ConfigResource::Broker, "", "their.own", "hush")];
    let node = describe(configs, &file, BROKER, NODE_ID);
    assert!(!format!("{node:?}").contains("hush"), "{node:?}");
    let is_secret = |config: &&DescribedConfig| config.is_sensitive && !config.synonyms.is_empty();
    let secrets = node.configs.iter().filter(is_secret);
    assert_eq!(secrets.count(), 5);
    let types = node
        .configs
        .iter()
        .filter(|config| config.config_type == ConfigType::Unknown);
    assert_eq!(types.count(), 2);
}

#[test]
fn unknown_resources_are_rejected() {
    let error = |kind, name| describe(Vec::new(), &[], kind, name).error_code;
    assert_eq!(error(BROKER, "1"), ErrorCode::InvalidRequest);
    assert_eq!(error(TOPIC, "none"), ErrorCode::UnknownTopicOrPartition);
    assert_eq!(error(TOPIC, ""), ErrorCode::InvalidTopicException);
    assert_eq!(error(99, ""), ErrorCode::InvalidRequest);
}

#[test]
fn duplicate_resources_return_one_error() {
    let resources = vec![resource(TOPIC, "orders"); 10_000];
    let results = describe_all(Vec::new(), &[], resources);
    let results: Vec<_> = results
        .iter()
        .map(|result| (&*result.resource_name, result.error_code))
        .collect();
    assert_eq!(results, [("orders", ErrorCode::InvalidRequest)]);
    let zero_padded = describe(Vec::new(), &[], BROKER, "03000");
    assert_eq!(zero_padded.error_code, ErrorCode::InvalidRequest);
}

#[test]
fn replication_throttles_are_writable_from_4_0() {
    for (feature_level, read_only) in [(LEVEL, true), (NEWEST, false)] {
        let level = FeatureLevelRecord {
            name: "metadata.version".to_owned(),
            feature_level,
            ..Default::default()
        };
        let rate = config(
            ConfigResource::Broker,
            "",
            "leader.replication.throttled.rate",
            "1000",
        );
        let described = describe(vec![level.into(), rate], &[], BROKER, "");
        assert_eq!(described.configs[0].read_only, read_only);
    }
}
