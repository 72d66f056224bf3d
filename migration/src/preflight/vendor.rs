//! Configs that the target release of Apache Kafka does not define: features of other distributions, and keys
//! of plug-ins.
//!
//! Findings never contain the value of such a key, which may be a secret.

use kraft_bridge_config::environment::{is_image_key, is_script_key};
use kraft_bridge_config::keys::CONFIG_PROVIDERS;
use kraft_bridge_config::legacy::OLD_ADDRESSES;
use kraft_bridge_controller::{is_broker_config, is_topic_config};
use kraft_bridge_diagnostics::{Code, Severity};

use super::Preflight;
use super::config_sets::{ConfigSet, Origin, config_sets};
use super::configs::is_ignored_by_brokers;
use super::findings::Findings;
use crate::legacy::paths::topic_path;
use crate::translate::target::Target;

/// Confluent Server features that are visible to clients, by the suffix of a `confluent.` key that enables
/// them.
const FEATURES: [(&str, Code); 5] = [
    (".tier.enable", Code::VendorTieredStorage),
    (".tier.feature", Code::VendorTieredStorage),
    (".placement.constraints", Code::VendorReplicaPlacement),
    (".schema.validation", Code::VendorSchemaValidation),
    (".cluster.link.enable", Code::VendorClusterLinking),
];

/// The topic in which Confluent Server records the segments that it has tiered.
const TIER_STATE_TOPIC: &str = "_confluent-tier-state";

/// Prefixes of `server.properties` keys that Kafka's own plug-ins read or that only ZooKeeper mode uses.
const EXPECTED_IN_FILE: [&str; 16] = [
    "allow.everyone.if.no.acl.found",
    "authorizer.zookeeper.",
    "broker.id.generation.enable",
    "control.plane.listener.name",
    "controlled.shutdown.",
    "delegation.token.master.key",
    "inter.broker.protocol.version",
    "kafka.csv.metrics.",
    "log.message.format.version",
    "password.encoder.",
    "remote.log.metadata.",
    "reserved.broker.max.id",
    "rlmm.config.",
    "rsm.config.",
    "super.users",
    "zookeeper.",
];

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    for set in config_sets(preflight) {
        let (mut disabled, mut others) = (Vec::new(), Vec::new());
        for (key, value) in unknown_configs(&set, preflight.target) {
            match feature(key) {
                Some(code) if is_enabled(value) => {
                    let problem = format!("{key} for {}: {}", set.origin, code.info().summary);
                    findings.add(code, set.path(), problem);
                }
                Some(_) => disabled.push(key),
                None => others.push(key),
            }
        }
        for (severity, keys) in [(Severity::Info, disabled), (Severity::Warning, others)] {
            if !keys.is_empty() {
                let problem = format!(
                    "Apache Kafka {} does not define {} for {}",
                    preflight.target.release,
                    keys.join(", "),
                    set.origin
                );
                let finding = Code::UnknownConfig.at(set.path(), problem);
                findings.push(finding.with_severity(severity));
            }
        }
    }
    if preflight.cluster.live_topic(TIER_STATE_TOPIC).is_some() {
        let problem = "this topic shows that Confluent tiered storage is or was enabled";
        findings.add(Code::VendorTierStateTopic, topic_path(TIER_STATE_TOPIC), problem);
    }
}

/// Returns the configs that the target release does not define, except those that `configs` reports as
/// removed.
pub(super) fn unknown_configs<'a>(
    set: &'a ConfigSet<'_>,
    target: &'a Target,
) -> impl Iterator<Item = (&'a str, &'a str)> {
    let configs = set
        .configs
        .iter()
        .map(|(key, value)| (key.as_str(), value.as_str()));
    configs.filter(|(key, value)| match set.origin {
        Origin::Topic(_) => !is_topic_config(key, target.release) && target.supports_topic_config(key),
        _ if key.starts_with(CONFIG_PROVIDERS) => false,
        Origin::Brokers(_) => {
            !is_broker_config(key, target.release) && !is_ignored_by_brokers(key, value, target)
        }
        Origin::File(_) => {
            !is_broker_config(key, target.release)
                && !is_script_key(key)
                && !is_image_key(key)
                // The checks of the new file require the listeners that replace them.
                && !OLD_ADDRESSES.contains(key)
                && !EXPECTED_IN_FILE.iter().any(|prefix| key.starts_with(prefix))
        }
    })
}

fn feature(key: &str) -> Option<Code> {
    let (_, code) = FEATURES.iter().find(|(suffix, _)| key.ends_with(suffix))?;
    key.starts_with("confluent.").then_some(*code)
}

fn is_enabled(value: &str) -> bool {
    let value = value.trim();
    !value.is_empty() && !value.eq_ignore_ascii_case("false")
}
