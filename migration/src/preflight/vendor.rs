//! Configs that the target release of Apache Kafka does not define: features of other distributions, and keys
//! of plug-ins.
//!
//! Findings never contain the value of such a key, which may be a secret.

use kraft_bridge_controller::{is_broker_config, is_topic_config};
use kraft_bridge_metadata::release::Release;

use super::Preflight;
use super::config_sets::{ConfigSet, Origin, config_sets};
use super::configs::is_ignored_by_brokers;
use super::findings::Findings;
use crate::finding::Severity;
use crate::legacy::paths::topic_path;
use crate::translate::target::Target;

/// A Confluent Server feature that is visible to clients.
struct Feature {
    severity: Severity,
    code: &'static str,
    /// Suffixes of the `confluent.` keys that enable it.
    keys: &'static [&'static str],
    effect: &'static str,
    action: &'static str,
}

const FEATURES: [Feature; 4] = [
    Feature {
        severity: Severity::Blocker,
        code: "vendor-tiered-storage",
        keys: &[".tier.enable", ".tier.feature"],
        effect: "Confluent tiered storage is enabled. Apache Kafka cannot read messages that exist only in the \
             object store",
        action: "while the old cluster is running, copy the tiered messages that you need to a cluster or topic \
             without tiering. Then pass --accept vendor-tiered-storage; only the messages on the brokers' \
             disks remain readable",
    },
    Feature {
        severity: Severity::Warning,
        code: "vendor-replica-placement",
        keys: &[".placement.constraints"],
        effect: "Apache Kafka ignores replica placement constraints and has no observers. Observers will join \
             the ISR and may become leaders, and acks=all will wait for them",
        action: "not migrated; reassign partitions to remove observers that must not be in the ISR",
    },
    Feature {
        severity: Severity::Warning,
        code: "vendor-schema-validation",
        keys: &[".schema.validation"],
        effect: "Apache Kafka has no schema validation and will accept records without a registered schema",
        action: "not migrated; validate schemas in the producers",
    },
    Feature {
        severity: Severity::Warning,
        code: "vendor-cluster-linking",
        keys: &[".cluster.link.enable"],
        effect: "Apache Kafka has no cluster links. Mirror topics will stop receiving records and become \
             writable",
        action: "not migrated; promote the mirror topics first, and replace the links, for example with \
             MirrorMaker 2",
    },
];

/// The topic in which Confluent Server records the segments that it has tiered.
const TIER_STATE_TOPIC: &str = "_confluent-tier-state";

/// Prefixes of `server.properties` keys that Kafka's own plug-ins read or that only ZooKeeper mode uses.
const EXPECTED_IN_FILE: [&str; 17] = [
    "allow.everyone.if.no.acl.found",
    "authorizer.zookeeper.",
    "broker.id.generation.enable",
    "config.providers.",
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
                Some(feature) if is_enabled(value) => {
                    let problem = format!("{key} for {}: {}", set.origin, feature.effect);
                    findings.add(
                        feature.severity,
                        feature.code,
                        set.path(),
                        problem,
                        feature.action,
                    );
                }
                Some(_) => disabled.push(key),
                None => others.push(key),
            }
        }
        report_unknown(
            &set,
            Severity::Info,
            &disabled,
            preflight.target.release,
            findings,
        );
        report_unknown(
            &set,
            Severity::Warning,
            &others,
            preflight.target.release,
            findings,
        );
    }
    if preflight.cluster.live_topic(TIER_STATE_TOPIC).is_some() {
        findings.warning(
            "vendor-tier-state-topic",
            topic_path(TIER_STATE_TOPIC),
            "this topic shows that Confluent tiered storage is or was enabled. Apache Kafka cannot read \
             tiered messages"
                .to_owned(),
            "check which topics were tiered. A default for all topics is set only in the broker \
             configuration file; pass it with --old-config",
        );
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
        Origin::Brokers(_) => {
            !is_broker_config(key, target.release) && !is_ignored_by_brokers(key, value, target)
        }
        Origin::File(_) => {
            !is_broker_config(key, target.release)
                && !EXPECTED_IN_FILE.iter().any(|prefix| key.starts_with(prefix))
        }
    })
}

fn feature(key: &str) -> Option<&'static Feature> {
    let matches = |feature: &&Feature| feature.keys.iter().any(|suffix| key.ends_with(suffix));
    FEATURES
        .iter()
        .find(matches)
        .filter(|_| key.starts_with("confluent."))
}

fn is_enabled(value: &str) -> bool {
    let value = value.trim();
    !value.is_empty() && !value.eq_ignore_ascii_case("false")
}

fn report_unknown(
    set: &ConfigSet<'_>,
    severity: Severity,
    keys: &[&str],
    release: Release,
    findings: &mut Findings,
) {
    if keys.is_empty() {
        return;
    }
    let action = match set.origin {
        Origin::Topic(_) => {
            "counted as not migrated: written to the metadata log, but Kafka ignores such keys, and 4.3 \
             drops them"
        }
        Origin::Brokers(_) => {
            "counted as not migrated: written to the metadata log, but only a plug-in can use such keys"
        }
        Origin::File(_) => {
            "counted as not migrated: only a plug-in can use such keys in the new configuration file"
        }
    };
    let problem = format!(
        "Apache Kafka {release} does not define these configs for {}: {}",
        set.origin,
        keys.join(", ")
    );
    findings.add(severity, "unknown-config", set.path(), problem, action);
}
