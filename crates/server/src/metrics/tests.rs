//! Generates `docs/reference/metrics.md` from the registry, and checks the dashboard and the alert rules against it.

use kraft_bridge_harness::assert_snapshot;
use kraft_bridge_health::Phase;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::rpc::{ErrorCode, MigrationPhase, OnlineMigrationResponse};
use kraft_bridge_protocol::{Epoch, NodeId, Offset};

use super::{Metrics, PartitionCounts, QueueTimes, QuorumMetrics};

const INTRODUCTION: &str = "\
# Metrics

<!-- Generated from crates/server/src/metrics. Run `UPDATE_DOCS=1 cargo test` to update this page. -->

A controller serves these metrics at [`/metrics`](../guides/serve.md#monitor-a-controller), in the OpenMetrics text format
that Prometheus reads. All are gauges. The `kafka_*` names are those that the Prometheus JMX exporter gives Apache
Kafka's metrics with `lowercaseOutputName: true`, so existing dashboards keep working.

Except for the phase and the requests with timeout 0, only the active controller exports the `kraft_bridge_*` metrics.
It omits a value that is unknown or out of date.

| Metric | Labels | Description |
|---|---|---|
";

/// Returns the metrics of an empty cluster with this status.
fn text(status: &OnlineMigrationResponse, health: Option<PartitionCounts>) -> String {
    let quorum = QuorumMetrics {
        is_active: false,
        leader: None,
        epoch: Epoch(0),
        high_watermark: Offset(0),
        applied_end: None,
        zk_end: None,
    };
    let mut metrics = Metrics::collect(&quorum, &MetadataImage::default(), &QueueTimes::default());
    metrics.add_status(Phase::from_migration(status.phase), status, health);
    metrics.text().unwrap()
}

/// Returns the status of an active controller with one broker in KRaft mode.
fn status(phase: MigrationPhase) -> OnlineMigrationResponse {
    OnlineMigrationResponse {
        phase,
        migration_enabled: true,
        kraft_brokers: vec![NodeId(1)],
        zookeeper_offset: Offset(0),
        parity_age_ms: 40_000,
        ..Default::default()
    }
}

/// Returns a text that contains every metric at least once.
fn all_metrics() -> String {
    let health = Some(PartitionCounts::default());
    let phases = [MigrationPhase::Migration, MigrationPhase::PreMigration];
    let mut counts = Metrics::default();
    counts.add_zero_timeouts(0);
    counts.add_unclean_elections(0);
    phases.map(|phase| text(&status(phase), health)).concat() + &counts.text().unwrap()
}

#[test]
fn metrics_page_is_current() {
    let text = all_metrics();
    assert!(
        text.lines()
            .all(|line| !line.starts_with("# TYPE") || line.ends_with(" gauge"))
    );

    let described = text
        .lines()
        .filter_map(|line| line.strip_prefix("# HELP ")?.split_once(' '));
    let mut rows: Vec<String> = described
        .map(|(name, help)| {
            let labels = text
                .split_once(&format!("{name}{{"))
                .and_then(|(_, rest)| rest.split_once('='));
            let label = labels.map_or(String::new(), |(label, _)| format!("`{label}`"));
            format!("| `{name}` | {label} | {help} |\n")
        })
        .collect();
    rows.sort();
    rows.dedup();

    assert_snapshot(
        "docs/reference/metrics.md",
        &(INTRODUCTION.to_owned() + &rows.concat()),
    );
}

#[test]
fn dashboard_and_alert_rules_use_only_exported_metrics() {
    let metrics = all_metrics();
    // The other rule group, kafka.yml, is for Apache Kafka.
    for file in [
        include_str!("../../../../packaging/grafana-dashboard.json"),
        include_str!("../../../plan/src/alerts/controllers.yml"),
        include_str!("../../../plan/src/alerts/migration.yml"),
        include_str!("../../../plan/src/alerts/replicas.yml"),
    ] {
        let words = file.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let is_metric = |word: &&str| word.starts_with("kafka_") || word.starts_with("kraft_bridge_");
        let used: Vec<&str> = words.filter(is_metric).collect();
        assert!(!used.is_empty());
        for name in used {
            assert!(
                metrics.contains(&format!("# TYPE {name} ")),
                "{name} is not exported"
            );
        }
    }
}

#[test]
fn readiness_is_exported_only_where_it_is_known() {
    let exported = |status| {
        let text = text(&status, None);
        let samples = text.lines().filter_map(|line| line.strip_prefix("kraft_bridge_"));
        let samples = samples.filter(|line| !line.starts_with("migration_phase") || line.ends_with(" 1"));
        samples.collect::<Vec<_>>().join(", ")
    };
    let dual_write = || status(MigrationPhase::Migration);
    assert_eq!(
        exported(dual_write()),
        "migration_phase{phase=\"dual-write\"} 1, rollback_ready 0, \
         rollback_blockers{code=\"kraft-mode-brokers\"} 1, finalize_ready 1, direct_writes 0, \
         direct_writes_unresolved 0, parity_established 1, parity_age_seconds 40"
    );
    let unchecked = OnlineMigrationResponse {
        parity_age_ms: -1,
        ..dual_write()
    };
    assert!(exported(unchecked).ends_with("parity_established 0"));
    let follower = OnlineMigrationResponse {
        error_code: ErrorCode::NotController,
        ..dual_write()
    };
    assert_eq!(exported(follower), "migration_phase{phase=\"dual-write\"} 1");
    assert_eq!(
        exported(status(MigrationPhase::PostMigration)),
        "migration_phase{phase=\"finalized\"} 1, rollback_ready 0"
    );
}
