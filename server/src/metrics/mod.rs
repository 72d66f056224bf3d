//! Metrics of a controller node, for Prometheus.
//!
//! ```text
//!  GET /metrics ─▶ Sources: status of the quorum, image of what is committed ─▶ Figures ─▶ text (OpenMetrics)
//! ```
//!
//! Where Kafka's controllers have a metric, it has the name that Prometheus' JMX exporter gives to theirs with lower-case
//! names, so that dashboards go on. They are derived from what is committed, whenever they are asked for; only how long requests
//! take is measured on the way.
//!
//! Source: KIP-631 and KIP-595 (the metrics of controllers and of their quorum).

mod registry;
mod times;

pub(crate) use registry::{Figures, Standing};
pub(crate) use times::QueueTimes;
