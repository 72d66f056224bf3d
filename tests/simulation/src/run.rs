//! A single run: inject faults for a while, heal them, and require convergence.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use kraft_bridge_protocol::Epoch;

use crate::invariants::Violation;
use crate::ledger::AppendStatus;
use crate::scenario::SimulationKind;
use crate::world::{Statistics, World};
use crate::{batches, migration};

/// Maximum time for a quorum to converge after healing.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(40);
/// Interval between convergence checks.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The result of a run.
#[derive(Debug)]
pub struct Outcome {
    /// The seed.
    pub seed: u64,
    /// Digest of the history.
    pub digest: u64,
    /// Number of events recorded.
    pub events: u64,
    /// Event counters.
    pub statistics: Statistics,
    /// The first violation, if any.
    pub violation: Option<Violation>,
    /// The trace, if it was requested.
    pub lines: Vec<String>,
}

/// Runs one seed.
pub fn run(kind: SimulationKind, seed: u64, trace: bool) -> Outcome {
    if kind == SimulationKind::Migration {
        return migration::run(seed, trace);
    }
    let mut world = World::from_seed(kind == SimulationKind::Cluster, seed, trace);
    let violation = catch_violation(|| simulate(&mut world));
    world.statistics.acknowledged = world.ledger.acknowledged();
    world.statistics.voter_changes = world.ledger.voter_sets();
    if let Some(cluster) = &world.cluster {
        world.statistics.metadata_records = cluster.records();
        world.statistics.produced = cluster.acknowledged();
    }
    Outcome {
        seed,
        digest: world.history.digest(),
        events: world.history.events,
        statistics: world.statistics,
        violation,
        lines: world.history.into_lines(),
    }
}

/// Runs a simulation and returns its violation. A panic counts as a violation.
pub(crate) fn catch_violation(body: impl FnOnce() -> Result<(), Violation>) -> Option<Violation> {
    match catch_unwind(AssertUnwindSafe(body)) {
        Ok(result) => result.err(),
        Err(panic) => {
            let message = panic.downcast_ref::<String>().cloned();
            let message = message.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
            Some(Violation::new(
                "nodes do not fail",
                format!("panic: {}", message.unwrap_or_default()),
            ))
        }
    }
}

fn simulate(world: &mut World) -> Result<(), Violation> {
    world.begin()?;
    world.run_until(world.scenario.duration)?;
    world.heal()?;
    await_convergence(world)
}

/// Checks liveness: a leader is elected, an append commits, and every node catches up.
fn await_convergence(world: &mut World) -> Result<(), Violation> {
    let deadline = world.time + CONVERGENCE_TIMEOUT;
    let mut probe = None;
    let mut unmet = String::new();
    while world.time < deadline {
        world.run_until(world.time + POLL_INTERVAL)?;
        match unmet_condition(world, &mut probe)? {
            None => {
                world.check_cluster()?;
                return compare_logs(world);
            }
            Some(reason) => unmet = reason,
        }
    }
    Err(Violation::new("a healed quorum converges", unmet))
}

/// An append sent after healing, with the leader and epoch that received it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Probe {
    append: u64,
    leader: usize,
    epoch: Option<Epoch>,
}

fn unmet_condition(world: &mut World, probe: &mut Option<Probe>) -> Result<Option<String>, Violation> {
    let epoch = |index: usize| world.hosts[index].node().map(|node| node.raft().epoch());
    let Some(leader) = world.leaders().max_by_key(|index| epoch(*index)) else {
        return Ok(Some("there is no leader".to_owned()));
    };
    let epoch = epoch(leader);
    let current = probe.filter(|probe| probe.leader == leader && probe.epoch == epoch);
    let status = current.map(|probe| world.ledger.status(probe.append));
    if !matches!(
        status,
        Some(AppendStatus::Accepted(..) | AppendStatus::Acknowledged(..))
    ) {
        let append = world.append_at(leader)?;
        *probe = Some(Probe {
            append,
            leader,
            epoch,
        });
    }
    let committed = world.ledger.end().offset;
    for host in &world.hosts {
        let Some(raft) = host.node().map(|node| node.raft()) else {
            return Ok(Some(format!("host{} is not running", host.index)));
        };
        if raft.high_watermark() < committed || raft.log().end != committed {
            let (end, high_watermark) = (raft.log().end, raft.high_watermark());
            let lag = format!(
                "host{} has log end offset {end} and high watermark {high_watermark}, but {committed} is \
                 committed",
                host.index
            );
            return Ok(Some(lag));
        }
    }
    if let Some(unmet) = world.unmet_cluster_condition() {
        return Ok(Some(unmet));
    }
    let is_acknowledged = matches!(status, Some(AppendStatus::Acknowledged(..)));
    Ok((!is_acknowledged)
        .then(|| format!("host{leader} is the leader, but no append is acknowledged: {status:?}")))
}

/// Compares all logs byte for byte, from the highest log start offset.
fn compare_logs(world: &World) -> Result<(), Violation> {
    let logs: Vec<_> = world
        .hosts
        .iter()
        .filter_map(|host| Some(host.node()?.log()))
        .collect();
    let start = logs.iter().map(|log| log.start_offset()).max();
    let end = world.ledger.end().offset;
    let digests = logs.iter().map(|log| {
        let batches = batches::read(log, start.unwrap_or(end), end)?;
        Ok(batches.iter().map(|batch| batch.digest).collect::<Vec<_>>())
    });
    let digests: Result<Vec<_>, String> = digests.collect();
    let digests = digests.map_err(|problem| Violation::new("a healed quorum converges", problem))?;
    if digests.windows(2).all(|pair| pair[0] == pair[1]) {
        Ok(())
    } else {
        let problem = "the logs are not identical".to_owned();
        Err(Violation::new("a healed quorum converges", problem))
    }
}
