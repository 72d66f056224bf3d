//! What dual write takes: how long after its answer a change is in ZooKeeper, too, and how fast a burst of znodes gets there.

use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use kraft_bridge_harness::{now, pause};
use kraft_bridge_protocol::rpc::{
    AlterableConfig, AlterableResource, AnyRequest, AnyResponse, ErrorCode, IncrementalAlterConfigsRequest,
};

use crate::clients::at_once;
use crate::ensemble::Ensemble;
use crate::shared::connection::Connection;
use crate::shared::leader::ask_leader;
use crate::shared::topics::{check_created, create};

/// Topics that are changed, one after the other, and how long after each other that is asked for.
const CHANGED: usize = 1_000;
pub(crate) const BETWEEN: Duration = Duration::from_millis(1);
/// So many are created at once: the answer tells all configs of each.
const AT_ONCE: usize = 100;
/// How often each topic is changed while everybody warms up, and how often then.
const WARMING: u32 = 7;
const ROUNDS: u32 = 6;
/// As many as controllers that answer late need for that.
const CLIENTS: usize = 64;
/// Kafka's number of topics among what has configs.
const TOPIC: i8 = 2;

/// Topics that are created one after the other, and partitions of each, which have two znodes.
const LARGE_TOPICS: usize = 10;
const LARGE: i32 = 5_000;

/// What was measured.
pub(crate) struct DualWrite {
    /// After the answer, for half of the changes.
    pub(crate) half: Duration,
    /// The same for 99 of 100.
    pub(crate) most: Duration,
    /// From the request for the first large topic until ZooKeeper has the last; the same of another burst right after it.
    pub(crate) bursts: [Duration; 2],
}

impl DualWrite {
    /// Of how long each change took, and the bursts.
    pub(crate) fn of(mut behind: Vec<Duration>, bursts: [Duration; 2]) -> DualWrite {
        behind.sort_unstable();
        DualWrite {
            half: behind[behind.len() / 2],
            most: behind[behind.len() * 99 / 100],
            bursts,
        }
    }
}

impl fmt::Display for DualWrite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "half of the changes are in ZooKeeper {:.1?} after the answer, 99 of 100 {:.1?}, 100,000 new znodes after {:.2?}",
            self.half, self.most, self.bursts
        )
    }
}

/// Measures controllers at these ports that write to both sides.
pub(crate) fn measure(ensemble: &Ensemble, ports: &[u16]) -> anyhow::Result<DualWrite> {
    let names: Vec<String> = (0..CHANGED).map(|at| format!("changed-{at}")).collect();
    let mut port = 0;
    for names in names.chunks(AT_ONCE) {
        let (_, created, leader) = ask_leader(ports, &create(names.iter().cloned(), 1))?;
        check_created(&created)?;
        port = ports[leader];
    }
    ensemble.wait_for_topics(&names, 1)?;
    let mut behind = Vec::new();
    for round in 0..WARMING + ROUNDS {
        let changes = lags(ensemble, port, &names, 100_000 + round)?;
        if round >= WARMING {
            behind.extend(changes);
        }
    }
    ensemble.collect_garbage()?;
    let bursts = [burst(ensemble, port, "first")?, burst(ensemble, port, "next")?];
    Ok(DualWrite::of(behind, bursts))
}

/// Has these topics retain their records for so many milliseconds; how long after the answer each change was in ZooKeeper.
fn lags(ensemble: &Ensemble, port: u16, names: &[String], retention: u32) -> anyhow::Result<Vec<Duration>> {
    let change = || change(port, names, retention);
    let (answered, written) = ensemble.noting_changes("/config/topics/", names.len(), change)?;
    let behind = answered.into_iter().map(|(name, answered)| {
        let written = written
            .get(&name)
            .with_context(|| format!("{name} was not changed"))?;
        Ok(written.saturating_duration_since(answered))
    });
    behind.collect()
}

/// Changes each of these topics when it is due; when that was answered.
fn change(port: u16, names: &[String], retention: u32) -> anyhow::Result<Vec<(String, Instant)>> {
    let (next, begun) = (AtomicUsize::new(0), now());
    at_once(CLIENTS.min(names.len()), || {
        let mut connection = Connection::open(port)?;
        let mut answered = Vec::new();
        loop {
            let at = next.fetch_add(1, Ordering::Relaxed);
            let Some(name) = names.get(at) else {
                return Ok(answered);
            };
            let due = begun + BETWEEN * u32::try_from(at)?;
            pause(due.saturating_duration_since(now()));
            let AnyResponse::IncrementalAlterConfigs(answer) = connection.ask(&retain(name, retention))?
            else {
                bail!("no answer to a change of configs");
            };
            answered.push((name.clone(), now()));
            let problem = answer
                .responses
                .iter()
                .find(|one| one.error_code != ErrorCode::None);
            ensure!(problem.is_none(), "{problem:?}");
        }
    })
}

fn retain(topic: &str, retention: u32) -> AnyRequest {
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
    let begun = now();
    let names = create_large(port, name)?;
    ensemble.wait_for_topics(&names, LARGE)?;
    Ok(begun.elapsed())
}

/// How long ZooKeeper takes to get a burst that was committed while it stood still: dual write alone, without the work of three
/// controllers that commit on the same cores.
pub(crate) fn backlog(ensemble: &mut Ensemble, ports: &[u16]) -> anyhow::Result<Duration> {
    ensemble.collect_garbage()?;
    let names = ensemble.standing_still(|| {
        // Whoever writes this waits for ZooKeeper, and prepares nothing of the rest meanwhile.
        let (_, created, leader) = ask_leader(ports, &create(std::iter::once("in-the-way".to_owned()), 1))?;
        check_created(&created)?;
        create_large(ports[leader], "backlog")
    })?;
    let begun = now();
    ensemble.wait_for_topics(&names, LARGE)?;
    Ok(begun.elapsed())
}

/// Creates topics that have 100,000 znodes; returns their names.
fn create_large(port: u16, name: &str) -> anyhow::Result<Vec<String>> {
    let names: Vec<String> = (0..LARGE_TOPICS).map(|at| format!("{name}-{at}")).collect();
    let mut connection = Connection::open(port)?;
    for name in &names {
        check_created(&connection.ask(&create(std::iter::once(name.clone()), LARGE))?)?;
    }
    Ok(names)
}
