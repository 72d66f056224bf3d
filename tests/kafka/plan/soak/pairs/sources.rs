//! The tested source releases, and the restarts that each one takes.

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_metadata::version::release_line;
use kraft_bridge_plan::generate::TESTED_PAIRS;

/// A cluster before its migration. A start is a program and a file, as in the hook's history.
pub(super) struct Source {
    pub(super) version: &'static str,
    /// Additional settings of every broker.
    pub(super) settings: &'static [(&'static str, &'static str)],
    /// The options of `plan`. Brokers do not report their patch release.
    pub(super) plan_options: &'static str,
    /// The start before migration mode, if the first attempt needs one.
    pub(super) preparation: Option<&'static str>,
    /// The start in migration mode.
    pub(super) migration: &'static str,
    /// The last start of a rollback.
    pub(super) rollback: &'static str,
}

const RECENT: Source = Source {
    version: KAFKA_3_9,
    settings: &[],
    plan_options: "",
    preparation: None,
    migration: "kafka-old migration.properties",
    rollback: "kafka-old original.properties",
};

const BRIDGED: &str = "kafka-bridge migration.properties";

/// The sources, oldest first. Each has a test with the newest release as its target.
pub(super) const SOURCES: [Source; 7] = [
    Source {
        version: "2.8.2",
        preparation: Some("kafka-bridge upgrade.properties"),
        migration: BRIDGED,
        rollback: "kafka-bridge rollback.properties",
        ..RECENT
    },
    Source {
        version: "3.4.1",
        plan_options: "--source-release 3.4.1",
        migration: BRIDGED,
        ..RECENT
    },
    Source {
        version: "3.5.2",
        migration: BRIDGED,
        ..RECENT
    },
    Source {
        version: "3.6.2",
        plan_options: "--source-release 3.6.2 --dynamic-quorum",
        ..RECENT
    },
    Source {
        version: "3.7.2",
        settings: &[("log.dirs", "@LOG_DIR@/a,@LOG_DIR@/b")],
        ..RECENT
    },
    Source {
        version: "3.8.1",
        settings: &[("inter.broker.protocol.version", "2.8")],
        rollback: "kafka-old rollback.properties",
        ..RECENT
    },
    RECENT,
];

#[test]
fn every_pair_that_plan_trusts_has_a_source() {
    for (source, target) in TESTED_PAIRS {
        assert_eq!(release_line(KAFKA_NEWEST), Some(target.line()));
        assert!(
            SOURCES.iter().any(|it| release_line(it.version) == Some(source)),
            "{source:?}"
        );
    }
}
