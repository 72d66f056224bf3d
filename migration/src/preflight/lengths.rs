//! Checks for values that are too long for a record. Kafka cannot read strings over 32,767 bytes.

use super::findings::Findings;
use crate::finding::Code;
use crate::legacy::LegacyCluster;

/// Maximum length of a string in a record, in UTF-8 bytes.
const STRING_BYTES_MAX: usize = 32_767;

pub(super) fn check(cluster: &LegacyCluster, findings: &mut Findings) {
    for (topic, configs) in &cluster.topic_configs {
        if cluster.topics.contains_key(topic) && !cluster.pending_deletions.contains(topic) {
            check_configs(&format!("/config/topics/{topic}"), configs, findings);
        }
    }
    for (broker, configs) in &cluster.broker_configs {
        let broker = broker.map_or_else(|| "<default>".to_owned(), |id| id.to_string());
        check_configs(&format!("/config/brokers/{broker}"), configs, findings);
    }
}

fn check_configs<'a>(
    path: &str,
    configs: impl IntoIterator<Item = (&'a String, &'a String)>,
    findings: &mut Findings,
) {
    for (key, value) in configs {
        if value.len() > STRING_BYTES_MAX {
            findings.add(
                Code::ConfigValueTooLong,
                path,
                format!(
                    "the value of {key} is {} bytes long, but the limit in a metadata record is \
                     {STRING_BYTES_MAX}",
                    value.len()
                ),
            );
        }
    }
}
