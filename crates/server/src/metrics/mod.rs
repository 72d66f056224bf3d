//! Prometheus metrics of a controller.
//!
//! ```text
//!  GET /metrics ─▶ quorum status, committed image ─▶ Metrics ─▶ text (OpenMetrics)
//! ```
//!
//! Metrics that Apache Kafka also has use the lower-case names from the Prometheus JMX exporter, so existing
//! dashboards keep working. Values are computed from the committed state on each scrape. Only request
//! latencies are recorded continuously.
//!
//! Source: KIP-631 (controller metrics) and KIP-595 (quorum metrics).

mod migration;
mod registry;
#[cfg(test)]
mod tests;
mod times;

pub(crate) use migration::PartitionCounts;
pub(crate) use registry::{Metrics, QuorumMetrics};
pub(crate) use times::QueueTimes;
