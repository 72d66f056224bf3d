//! Compares DescribeConfigs responses after the generated requests have changed the configs.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_harness::pause;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ConfigSynonym, DescribeConfigsRequest, DescribeConfigsResource, DescribedConfig,
};

use super::side::{CONTROLLER, POLL_INTERVAL, Release, Side, versions};

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
/// Maximum retries against Kafka, which applies config changes shortly after responding.
const RETRIES_MAX: u32 = 100;
/// Configs that differ between the two sides: ports and directories.
const PER_SIDE_CONFIGS: [&str; 3] = ["controller.quorum.voters", "listeners", "log.dirs"];
/// Configs for which Kafka reports the default, not the static value, while `log.retention.ms` is dynamic.
const MASKED_CONFIGS: [&str; 2] = ["log.retention.hours", "log.retention.minutes"];

/// Compares the configs of all topics, the broker defaults, the controller itself, and unknown resources.
pub(crate) fn compare(release: &Release, sides: &mut [Side; 2]) {
    let topics = sides[0].image().topics.iter();
    let mut resources: Vec<(i8, String)> = topics.map(|(name, _)| (TOPIC, name.to_owned())).collect();
    let controller_id = CONTROLLER.to_string();
    resources.extend(["none", "", "a b"].map(|name| (TOPIC, name.to_owned())));
    resources.extend(["", "1", "x", &controller_id].map(|name| (BROKER, name.to_owned())));
    let mut mismatches = Vec::new();
    for (resource_type, resource_name) in resources {
        let resource = DescribeConfigsResource {
            resource_type,
            resource_name,
            ..Default::default()
        };
        let [bridge, kafka] = &mut *sides;
        let bridge_configs = describe(release, bridge, &resource);
        let mut kafka_configs = describe(release, kafka, &resource);
        for _ in 0..RETRIES_MAX {
            if kafka_configs == bridge_configs {
                break;
            }
            pause(POLL_INTERVAL);
            kafka_configs = describe(release, kafka, &resource);
        }
        let names = bridge_configs.keys().chain(kafka_configs.keys());
        let differences = names.collect::<BTreeSet<_>>().into_iter().filter_map(|name| {
            let [bridge, kafka] = [bridge_configs.get(name), kafka_configs.get(name)];
            (bridge != kafka)
                .then(|| format!("  {name}\n    kraft-bridge: {bridge:?}\n    Kafka:        {kafka:?}"))
        });
        let differences: Vec<String> = differences.collect();
        if !differences.is_empty() {
            let DescribeConfigsResource {
                resource_type,
                resource_name,
                ..
            } = resource;
            mismatches.push(format!(
                "resource {resource_type} {resource_name:?}\n{}",
                differences.join("\n")
            ));
        }
    }
    assert!(
        mismatches.is_empty(),
        "Kafka {}:\n{}",
        release.version,
        mismatches.join("\n")
    );
}

/// Returns a summary of each config by name, and the error code under the empty name.
fn describe(
    release: &Release,
    side: &mut Side,
    resource: &DescribeConfigsResource,
) -> BTreeMap<String, String> {
    let request = AnyRequest::DescribeConfigs(DescribeConfigsRequest {
        resources: vec![resource.clone()],
        include_synonyms: true,
        ..Default::default()
    });
    let AnyResponse::DescribeConfigs(mut response) =
        side.call(*versions(release, request.api()).end(), &request)
    else {
        unreachable!("a response has the API of its request");
    };
    let result = response.results.remove(0);
    let configs = result.configs.into_iter();
    let configs = configs.filter(|config| !PER_SIDE_CONFIGS.contains(&&*config.name));
    let error = (String::new(), result.error_code.to_string());
    configs.map(summarize).chain([error]).collect()
}

fn summarize(config: DescribedConfig) -> (String, String) {
    let DescribedConfig {
        name,
        value,
        read_only,
        config_source,
        is_sensitive,
        synonyms,
        config_type,
        ..
    } = config;
    let value = value.filter(|_| !MASKED_CONFIGS.contains(&&*name));
    let synonyms = synonyms.into_iter().map(|synonym| {
        let ConfigSynonym {
            name, value, source, ..
        } = synonym;
        format!("{name}={value:?} {source:?}")
    });
    let synonyms: Vec<String> = synonyms.collect();
    let summary = format!(
        "{value:?} {config_source:?} {config_type:?}, read only {read_only}, secret {is_sensitive}, \
         {synonyms:?}"
    );
    (name, summary)
}
