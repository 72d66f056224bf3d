//! Dual-write performance: the lag from response to ZooKeeper write, and the time to write a burst.

use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use kraft_bridge_harness::rpc::connection::Connection;
use kraft_bridge_harness::rpc::leader::send_to_leader;
use kraft_bridge_harness::rpc::topics::{check_created, create};
use kraft_bridge_harness::{now, pause};
use kraft_bridge_protocol::rpc::{
    AlterableConfig, AlterableResource, AnyRequest, AnyResponse, ErrorCode, IncrementalAlterConfigsRequest,
};

use crate::clients::run_concurrently;
use crate::ensemble::Ensemble;

/// Number of topics to alter, and the interval between requests.
const CHANGED_TOPICS: usize = 1_000;
pub(crate) const CHANGE_INTERVAL: Duration = Duration::from_millis(1);
/// Topics per CreateTopics request. Limited because the response lists every config of each topic.
const TOPICS_PER_REQUEST: usize = 100;
/// Number of warm-up rounds and of measured rounds. Each round alters every topic once.
const WARMUP_ROUNDS: u32 = 7;
const ROUNDS: u32 = 6;
/// Enough clients to sustain the rate against slow controllers.
const CLIENTS: usize = 64;
/// Kafka's config resource type for topics.
const TOPIC: i8 = 2;

/// Topics per burst, and partitions per topic. Each partition has two znodes.
const LARGE_TOPICS: usize = 10;
const LARGE_PARTITIONS: i32 = 5_000;

/// Dual-write measurements.
pub(crate) struct DualWrite {
    /// Median lag after the response.
    pub(crate) p50: Duration,
    /// 99th percentile of the lag.
    pub(crate) p99: Duration,
    /// For two consecutive bursts, the time from the first request until ZooKeeper has the last topic.
    pub(crate) bursts: [Duration; 2],
}

impl DualWrite {
    /// Computes the percentiles of the lags.
    pub(crate) fn new(mut samples: Vec<Duration>, bursts: [Duration; 2]) -> DualWrite {
        samples.sort_unstable();
        DualWrite {
            p50: samples[samples.len() / 2],
            p99: samples[samples.len() * 99 / 100],
            bursts,
        }
    }
}

impl fmt::Display for DualWrite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "dual-write lag p50 {:.1?}, p99 {:.1?}, 100,000 new znodes in {:.2?}",
            self.p50, self.p99, self.bursts
        )
    }
}

/// Measures the controllers at `ports`, which must be in dual-write mode.
pub(crate) fn measure(ensemble: &Ensemble, ports: &[u16]) -> anyhow::Result<DualWrite> {
    let names: Vec<String> = (0..CHANGED_TOPICS)
        .map(|index| format!("changed-{index}"))
        .collect();
    let mut port = 0;
    for names in names.chunks(TOPICS_PER_REQUEST) {
        let (_, created, leader) = send_to_leader(ports, &create(names.iter().cloned(), 1))?;
        check_created(&created)?;
        port = ports[leader];
    }
    ensemble.wait_for_topics(&names, 1)?;
    let mut samples = Vec::new();
    for round in 0..WARMUP_ROUNDS + ROUNDS {
        let changes = lags(ensemble, port, &names, 100_000 + round)?;
        if round >= WARMUP_ROUNDS {
            samples.extend(changes);
        }
    }
    ensemble.collect_garbage()?;
    let bursts = [burst(ensemble, port, "first")?, burst(ensemble, port, "next")?];
    Ok(DualWrite::new(samples, bursts))
}

/// Sets `retention.ms` on the topics. Returns each change's lag from response to ZooKeeper write.
fn lags(ensemble: &Ensemble, port: u16, names: &[String], retention: u32) -> anyhow::Result<Vec<Duration>> {
    let change = || change(port, names, retention);
    let (responded, written) = ensemble.record_changes("/config/topics/", names.len(), change)?;
    let samples = responded.into_iter().map(|(name, responded)| {
        let written = written
            .get(&name)
            .with_context(|| format!("{name} was not changed"))?;
        Ok(written.saturating_duration_since(responded))
    });
    samples.collect()
}

/// Alters the topics at a fixed rate. Returns the time of each response.
fn change(port: u16, names: &[String], retention: u32) -> anyhow::Result<Vec<(String, Instant)>> {
    let (next, start) = (AtomicUsize::new(0), now());
    run_concurrently(CLIENTS.min(names.len()), || {
        let mut connection = Connection::open(port)?;
        let mut responded = Vec::new();
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(name) = names.get(index) else {
                return Ok(responded);
            };
            let due = start + CHANGE_INTERVAL * u32::try_from(index)?;
            pause(due.saturating_duration_since(now()));
            let AnyResponse::IncrementalAlterConfigs(response) =
                connection.call(&set_retention(name, retention))?
            else {
                bail!("expected an IncrementalAlterConfigs response");
            };
            responded.push((name.clone(), now()));
            let failed = response
                .responses
                .iter()
                .find(|result| result.error_code != ErrorCode::None);
            ensure!(failed.is_none(), "{failed:?}");
        }
    })
}

fn set_retention(topic: &str, retention: u32) -> AnyRequest {
    AnyRequest::IncrementalAlterConfigs(IncrementalAlterConfigsRequest {
        resources: vec![AlterableResource {
            resource_type: TOPIC,
            resource_name: topic.to_owned(),
            configs: vec![AlterableConfig {
                name: "retention.ms".to_owned(),
                value: Some(retention.to_string()),
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn burst(ensemble: &Ensemble, port: u16, name: &str) -> anyhow::Result<Duration> {
    let start = now();
    let names = create_large(port, name)?;
    ensemble.wait_for_topics(&names, LARGE_PARTITIONS)?;
    Ok(start.elapsed())
}

/// Measures the time to write a burst that was committed while ZooKeeper was paused. This isolates dual write
/// from the commit work of three controllers on the same cores.
pub(crate) fn backlog(ensemble: &mut Ensemble, ports: &[u16]) -> anyhow::Result<Duration> {
    ensemble.collect_garbage()?;
    let names = ensemble.while_paused(|| {
        // The writer blocks on this change, so it cannot prepare the burst in advance.
        let (_, created, leader) = send_to_leader(ports, &create(std::iter::once("blocking".to_owned()), 1))?;
        check_created(&created)?;
        create_large(ports[leader], "backlog")
    })?;
    let start = now();
    ensemble.wait_for_topics(&names, LARGE_PARTITIONS)?;
    Ok(start.elapsed())
}

/// Creates topics with 100,000 znodes in total. Returns their names.
fn create_large(port: u16, name: &str) -> anyhow::Result<Vec<String>> {
    let names: Vec<String> = (0..LARGE_TOPICS).map(|index| format!("{name}-{index}")).collect();
    let mut connection = Connection::open(port)?;
    for name in &names {
        check_created(&connection.call(&create(std::iter::once(name.clone()), LARGE_PARTITIONS))?)?;
    }
    Ok(names)
}
