//! Retention settings in the new broker configuration that would delete data which the old broker kept.
//!
//! ZooKeeper does not store a broker's static defaults, so they are lost unless the new file repeats them.

use kraft_bridge_config::{KafkaConfig, Properties};
use kraft_bridge_migration::finding::{Code, Finding};
use kraft_bridge_migration::legacy::LegacyCluster;

use crate::broker_dir::old_formats::LOG_CLEANUP_POLICY;
use crate::offline::config_finding;

const MINUTE: i64 = 60_000;
const WEEK: i64 = 7 * 24 * 60 * MINUTE;

/// A limit above which a broker deletes data.
struct Limit {
    /// Keys in order of precedence, each with its size in the unit of the first. Only the first can be
    /// dynamic.
    keys: &'static [(&'static str, i64)],
    /// Kafka's default; `i64::MAX` for no limit.
    default: i64,
}

const LIMITS: [Limit; 3] = [
    Limit {
        keys: &[
            ("log.retention.ms", 1),
            ("log.retention.minutes", MINUTE),
            ("log.retention.hours", 60 * MINUTE),
        ],
        default: WEEK,
    },
    Limit {
        keys: &[("log.retention.bytes", 1)],
        default: i64::MAX,
    },
    Limit {
        keys: &[("offsets.retention.minutes", MINUTE)],
        default: WEEK,
    },
];

/// Returns a blocker if the broker would delete more with `config` than with the `old` file.
pub(super) fn finding(config: &KafkaConfig, old: &Properties, cluster: &LegacyCluster) -> Option<Finding> {
    let is_dynamic = |key: &str| cluster.broker_config(config.node_id, key).is_some();
    let changes = stricter(old, &config.properties, is_dynamic);
    let (old, changes) = (old.path().display(), changes.join("; "));
    let problem = format!("the broker would delete data that it kept with {old}: {changes}");
    (!changes.is_empty()).then(|| config_finding(config, Code::RetentionReduced, problem))
}

/// Describes each setting that deletes more in `new` than in `old`, unless a dynamic config overrides both.
fn stricter(old: &Properties, new: &Properties, is_dynamic: impl Fn(&str) -> bool) -> Vec<String> {
    let mut changes = Vec::new();
    for limit in LIMITS.iter().filter(|limit| !is_dynamic(limit.keys[0].0)) {
        let ((was, old_line), (is, new_line)) = (limit.value(old), limit.value(new));
        if is < was {
            changes.push(format!("{old_line} becomes {new_line}"));
        }
    }
    let [was, is] = [old, new].map(|file| file.get(LOG_CLEANUP_POLICY).unwrap_or("delete"));
    let is_added = |policy: &str| is.contains(policy) && !was.contains(policy);
    if (is_added("delete") || is_added("compact")) && !is_dynamic(LOG_CLEANUP_POLICY) {
        changes.push(format!("{LOG_CLEANUP_POLICY}={was} becomes {is}"));
    }
    changes
}

impl Limit {
    /// Returns the limit in a file, and the line that sets it. A negative value means no limit.
    fn value(&self, file: &Properties) -> (i64, String) {
        let set = self.keys.iter().find_map(|&(key, unit)| {
            let value: i64 = file.get(key)?.parse().ok()?;
            let limit = if value < 0 {
                i64::MAX
            } else {
                value.saturating_mul(unit)
            };
            Some((limit, format!("{key}={value}")))
        });
        set.unwrap_or_else(|| (self.default, "Kafka's default".to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn changes(old: &str, new: &str, dynamic: &str) -> String {
        let [old, new] =
            [old, new].map(|text| Properties::decode(Path::new("file"), text.as_bytes()).unwrap());
        stricter(&old, &new, |key| key == dynamic).join("; ")
    }

    #[test]
    fn setting_that_deletes_more_is_reported() {
        for (old, new, expected) in [
            (
                "log.retention.hours=-1",
                "",
                "log.retention.hours=-1 becomes Kafka's default",
            ),
            (
                "log.retention.ms=-1\nlog.retention.hours=1",
                "log.retention.hours=1",
                "log.retention.ms=-1 becomes log.retention.hours=1",
            ),
            (
                "",
                "log.retention.bytes=9",
                "Kafka's default becomes log.retention.bytes=9",
            ),
            (
                "offsets.retention.minutes=10081",
                "",
                "offsets.retention.minutes=10081 becomes Kafka's default",
            ),
            (
                "log.cleanup.policy=compact",
                "",
                "log.cleanup.policy=compact becomes delete",
            ),
        ] {
            assert_eq!(changes(old, new, ""), expected);
        }
    }

    #[test]
    fn equal_longer_or_overridden_retention_passes() {
        assert_eq!(changes("log.retention.hours=168", "", ""), "");
        assert_eq!(
            changes("log.retention.hours=2", "log.retention.minutes=121", ""),
            ""
        );
        assert_eq!(changes("log.cleanup.policy=compact,delete", "", ""), "");
        assert_eq!(changes("log.retention.hours=-1", "", "log.retention.ms"), "");
    }
}
