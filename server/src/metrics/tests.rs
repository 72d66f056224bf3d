//! Generates `docs/metrics.md` from the registry.

use kraft_bridge_harness::assert_snapshot;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::{Epoch, Offset};

use super::{Metrics, QueueTimes, QuorumMetrics};

const INTRODUCTION: &str = "\
# Metrics

<!-- Generated from server/src/metrics/registry.rs. Run `UPDATE_DOCS=1 cargo test` to update this page. -->

`kraft-bridge serve --metrics ADDRESS:PORT` serves these metrics at `/metrics`, in the OpenMetrics text format
that Prometheus reads. All are gauges. The names are those that the Prometheus JMX exporter gives Apache
Kafka's metrics with `lowercaseOutputName: true`, so existing dashboards keep working.

| Metric | Labels | Description |
|---|---|---|
";

#[test]
fn metrics_page_is_current() {
    let quorum = QuorumMetrics {
        is_active: false,
        leader: None,
        epoch: Epoch(0),
        high_watermark: Offset(0),
        applied_end: None,
        zk_end: None,
    };
    let metrics = Metrics::collect(&quorum, &MetadataImage::default(), &QueueTimes::default());
    let text = metrics.text().unwrap();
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

    assert_snapshot("docs/metrics.md", &(INTRODUCTION.to_owned() + &rows.concat()));
}
