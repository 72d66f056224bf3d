//! Checks for values that are too long for a record. Kafka cannot read strings over 32,767 bytes.

use kraft_bridge_diagnostics::Code;
use kraft_bridge_protocol::wire::STRING_BYTES_MAX;

use super::findings::Findings;
use crate::legacy::paths::{broker_config_path, topic_config_path};
use crate::legacy::{ConfigMap, LegacyCluster};

pub(super) fn check(cluster: &LegacyCluster, findings: &mut Findings) {
    for (topic, configs) in &cluster.topic_configs {
        if cluster.topics.contains_key(topic) && !cluster.is_pending_deletion(topic) {
            check_configs(&topic_config_path(topic), configs, findings);
        }
    }
    for (broker, configs) in &cluster.broker_configs {
        check_configs(&broker_config_path(*broker), configs, findings);
    }
}

fn check_configs(path: &str, configs: &ConfigMap, findings: &mut Findings) {
    for (key, value) in configs {
        if value.len() > STRING_BYTES_MAX {
            let problem = format!(
                "the value of {key} is {} bytes long, but the limit in a metadata record is \
                 {STRING_BYTES_MAX}",
                value.len()
            );
            findings.add(Code::ConfigValueTooLong, path, problem);
        }
    }
}
