//! The codes of all blockers of `preflight`, `migrate` and `prepare-broker`, and how each can be accepted.

/// How `--accept` can override a blocker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Policy {
    /// By its code.
    Anywhere,
    /// For one znode at a time, because the znode's content is then not migrated.
    PerZnode,
    /// Never, for the given reason.
    Never(&'static str),
}

use Policy::{Anywhere, Never, PerZnode};

const INVALID_LOG: Policy = Never("Kafka could not start from the resulting metadata log");
const INVALID_DIRECTORY: Policy = Never("the log directory must be fixed first");

/// Every blocker code, sorted.
pub(super) const BLOCKERS: &[(&str, Policy)] = &[
    ("acl-on-name-with-slash", Anywhere),
    ("acls-elsewhere", Anywhere),
    ("allow-everyone-enabled", Anywhere),
    ("anonymous-super-user-added", Anywhere),
    ("authentication-setting-dropped", Anywhere),
    ("broker-running", Never("the broker must be stopped first")),
    ("broker-without-authorizer", Anywhere),
    ("brokers-running", Anywhere),
    ("capture-not-consistent", Anywhere),
    ("config-value-too-long", INVALID_LOG),
    ("conflicting-znodes", Anywhere),
    ("controller-with-id-of-broker", Anywhere),
    ("controller-without-authorizer", Anywhere),
    ("controllers-log-in-by-scram", Anywhere),
    ("deletion-marker-ignored", Anywhere),
    ("directory-id-reserved", INVALID_DIRECTORY),
    ("directory-id-twice", INVALID_DIRECTORY),
    (
        "dual-write-not-started",
        Never("a broker in KRaft mode would get no metadata"),
    ),
    ("duplicate-replica", INVALID_LOG),
    ("duplicate-topic-id", INVALID_LOG),
    ("dynamic-listener-configs", Anywhere),
    ("dynamic-listeners", Anywhere),
    ("dynamic-threads", Anywhere),
    ("foreign-directory", INVALID_DIRECTORY),
    ("identity-malformed", INVALID_DIRECTORY),
    ("identity-missing", INVALID_DIRECTORY),
    ("kafka-migration-under-way", Anywhere),
    ("listener-security-weakened", Anywhere),
    ("log-dirs-missing", Never("log.dirs must be set")),
    ("metadata-log-odd", INVALID_DIRECTORY),
    ("more-findings", PerZnode),
    ("negative-broker-id", INVALID_LOG),
    ("no-broker-id", Anywhere),
    ("no-cluster-id", INVALID_LOG),
    ("only-replica-missing", Anywhere),
    ("other-cluster", INVALID_DIRECTORY),
    ("other-node", INVALID_DIRECTORY),
    ("partition-metadata-malformed", INVALID_DIRECTORY),
    ("partition-without-replicas", INVALID_LOG),
    ("password-encoder-secret-missing", Anywhere),
    ("password-encoder-secret-wrong", Anywhere),
    ("password-not-decodable", Anywhere),
    ("persistent-registration", Anywhere),
    ("quota-not-a-number", Anywhere),
    ("quota-of-no-address", Anywhere),
    ("reassignment-half-done", Anywhere),
    ("remote-storage-disabled", Anywhere),
    ("replica-in-sync-missing", Anywhere),
    ("replica-incomplete", INVALID_DIRECTORY),
    (
        "replica-not-checked",
        Never("--check-offsets needs the recorded offsets"),
    ),
    ("replica-truncated", Anywhere),
    ("replica-twice", INVALID_DIRECTORY),
    (
        "reserved-topic-name",
        Never("brokers could not start with this topic"),
    ),
    ("retention-reduced", Anywhere),
    ("secret-left-out", Anywhere),
    ("several-log-dirs", Anywhere),
    ("source-out-of-date", Anywhere),
    ("state-without-assignment", Anywhere),
    ("topic-config-refused", INVALID_LOG),
    ("topic-id-differs", INVALID_DIRECTORY),
    ("topic-id-without-source", INVALID_DIRECTORY),
    ("topic-not-in-source", Anywhere),
    ("topic-without-partitions", Anywhere),
    ("transaction-log-may-be-missing", Anywhere),
    ("undecodable", PerZnode),
    ("unknown-acl-pattern-type", Anywhere),
    ("unknown-acl-resource-type", Anywhere),
    ("unreadable", PerZnode),
    ("vendor-tiered-storage", Anywhere),
    ("voter-directory-id-differs", INVALID_DIRECTORY),
    ("voters-missing", Anywhere),
    (
        "zookeeper-authorizer",
        Never("Kafka does not start with this authorizer in KRaft mode"),
    ),
];

/// Returns how a blocker can be accepted; `None` if no blocker has this code.
pub(super) fn policy(code: &str) -> Option<Policy> {
    let row = BLOCKERS.iter().find(|(known, _)| *known == code);
    row.map(|(_, policy)| *policy)
}

/// Returns the codes that `--accept` takes.
pub(super) fn acceptable() -> Vec<&'static str> {
    let rows = BLOCKERS.iter().filter(|(_, policy)| !matches!(policy, Never(_)));
    rows.map(|(code, _)| *code).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::Path;

    use regex::Regex;

    use super::*;

    /// The code that creates findings for the commands that take `--accept`.
    const SOURCES: [&str; 11] = [
        "migration/src/capture/staleness.rs",
        "migration/src/legacy",
        "migration/src/password_encoder",
        "migration/src/preflight",
        "src/broker_dir",
        "src/cli/migrate.rs",
        "src/cli/preflight.rs",
        "src/cli/prepare_broker",
        "src/cli/prepare_broker.rs",
        "src/cli/source.rs",
        "src/migrate",
    ];
    /// Literals in that code that look like blocker codes and are not.
    const NOT_BLOCKERS: &[&str] = &[
        "foreign-znodes",
        "ignored-quota",
        "kafka-acl",
        "kafka-acl-changes",
        "kafka-acl-extended",
        "kafka-acl-extended-changes",
        "kafka-cluster",
        "kebab-case",
        "not-a-replica",
        "old-format-compacted",
        "old-format-retention",
        "old-format-time-search",
        "password-not-encoded",
        "remote-log-index-cache",
        "tokens-need-their-key",
        "topic-unknown",
        "unknown-config",
    ];

    /// Returns the source code at or below a path, without tests.
    fn product_code(path: &Path) -> String {
        if path.file_name().unwrap().to_string_lossy().contains("test") {
            return String::new();
        }
        if path.is_dir() {
            let entries = fs::read_dir(path).unwrap();
            return entries
                .map(|entry| product_code(&entry.unwrap().path()))
                .collect();
        }
        let text = fs::read_to_string(path).unwrap();
        text.split("#[cfg(test)]\nmod tests {").next().unwrap().to_owned()
    }

    fn literals(code: &str, pattern: &str) -> BTreeSet<String> {
        let pattern = Regex::new(pattern).unwrap();
        pattern
            .captures_iter(code)
            .map(|found| found[1].to_owned())
            .collect()
    }

    /// Treats every kebab-case literal as a blocker code, unless the code uses it for a warning or an info.
    #[test]
    fn table_lists_exactly_the_blocker_codes_in_the_source() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let code: String = SOURCES
            .iter()
            .map(|path| product_code(&root.join(path)))
            .collect();
        let kebab_case = literals(&code, r#""([a-z]+(?:-[a-z0-9.]+)+)""#);
        let blockers = literals(&code, r#"(?:blocker\(|Severity::Blocker,)[^";]*"([a-z-]+)""#);
        let harmless = literals(
            &code,
            r#"(?:warning\(|info\(|Severity::(?:Warning|Info),)[^";]*"([a-z0-9.-]+)""#,
        );
        let is_file_name = |literal: &&String| literal.ends_with("-checkpoint");
        let unclassified = kebab_case
            .difference(&harmless)
            .filter(|literal| !is_file_name(literal));

        let candidates = unclassified.filter(|code| !NOT_BLOCKERS.contains(&code.as_str()));
        let candidates = candidates.chain(&blockers);
        let missing: BTreeSet<&String> = candidates.filter(|code| policy(code).is_none()).collect();
        assert!(missing.is_empty(), "add to BLOCKERS or NOT_BLOCKERS: {missing:?}");
        for (listed, _) in BLOCKERS {
            assert!(
                kebab_case.contains(*listed) || blockers.contains(*listed),
                "{listed} is not used"
            );
        }
        assert!(BLOCKERS.is_sorted_by(|a, b| a.0 < b.0));
    }
}
