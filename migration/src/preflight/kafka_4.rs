//! Settings and clients that work with Kafka 3.9 and fail with Kafka 4.

use std::collections::BTreeSet;

use kraft_bridge_controller::{inheriting_topic_config, is_accepted_by_brokers};
use kraft_bridge_diagnostics::Code;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::text::{counted, short_list};

use super::Preflight;
use super::config_sets::{ConfigSet, Origin, config_sets};
use super::findings::Findings;
use crate::secrets::shown;

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    let release = preflight.target.release;
    for set in config_sets(preflight) {
        rejected_values(&set, release, findings);
    }
    if release.is_at_least_4() {
        scram_clients(preflight, findings);
    }
}

/// Reports values that only Kafka 4 rejects. With a 4.x target, `configs` reports those of topics and dynamic
/// broker configs.
fn rejected_values(set: &ConfigSet<'_>, release: Release, findings: &mut Findings) {
    let is_rejected = |key: &str, value: &str| {
        let key = match set.origin {
            Origin::Topic(_) => Some(key),
            Origin::Brokers(_) | Origin::File(_) => inheriting_topic_config(key),
        };
        let accepts = |release: Release| {
            key.is_none_or(|key| is_accepted_by_brokers(key, value, release.metadata_version()))
        };
        accepts(Release::V3_9) && !accepts(Release::NEWEST)
    };
    let rejected = set.configs.iter().filter(|(key, value)| is_rejected(key, value));
    let rejected: Vec<String> = rejected
        .map(|(key, value)| format!("{key}={}", shown(key, value)))
        .collect();
    if rejected.is_empty() {
        return;
    }
    let problem = format!(
        "Kafka {} rejects {} for {}",
        Release::NEWEST,
        short_list(&rejected),
        set.origin
    );
    if !release.is_at_least_4() {
        let problem = format!("{problem}, although Kafka {release} accepts it");
        findings.add(Code::ConfigBlocksUpgrade, set.path(), problem);
    } else if matches!(set.origin, Origin::File(_)) {
        findings.add(Code::FileConfigRejected, set.path(), problem);
    }
}

/// Reports SCRAM users, whose clients may stop working. Source: pull request 4895 of librdkafka.
fn scram_clients(preflight: &Preflight<'_>, findings: &mut Findings) {
    let credentials = preflight.cluster.scram.keys();
    let users: BTreeSet<&str> = credentials.map(|(user, _)| user.as_str()).collect();
    if !users.is_empty() {
        let problem = format!(
            "the clients of {} may fail to authenticate with Kafka 4: {}",
            counted(users.len(), "SCRAM user", "SCRAM users"),
            short_list(&users)
        );
        findings.add(Code::ScramWithOldLibrdkafka, "/config/users", problem);
    }
}
