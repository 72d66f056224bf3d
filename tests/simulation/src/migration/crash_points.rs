//! Exhaustive fault injection: one fault at each point of a migration in turn.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_raft::log::{DiskFault, LogConfig};
use kraft_bridge_raft::quorum::Timeouts;

use super::cluster::ClusterSize;
use super::fault_schedule::{FaultPoint, FaultSchedule, PointFault};
use super::world::World;
use crate::host::Host;
use crate::invariants::Violation;
use crate::random::Random;
use crate::release::Release;
use crate::scenario::{NetworkQuality, Scenario};

/// A cluster with 1,000 partitions.
const SIZE: ClusterSize = ClusterSize {
    brokers: 3,
    topics: 50,
    partitions: 20,
    replicas: 3,
};
/// Number of admin requests sent during dual write.
const CHANGES: usize = 20;
/// Delay of a write that was in flight when its connection broke, chosen so that it arrives during recovery.
const LATE_WRITE_DELAY: Duration = Duration::from_millis(20);
/// Number of consecutive leader crashes.
const LEADERS: usize = 40;
const MAKES_PROGRESS: &str = "a migration makes progress despite a fault at any point";

/// A crash or broken connection, before or after the request is executed. An unexecuted write may arrive
/// late.
const FAULTS: [PointFault; 5] = [
    point_fault(true, true, None),
    point_fault(false, true, None),
    point_fault(false, true, Some(LATE_WRITE_DELAY)),
    point_fault(true, false, None),
    point_fault(false, false, Some(LATE_WRITE_DELAY)),
];

const fn point_fault(is_executed: bool, crashes: bool, late_delay: Option<Duration>) -> PointFault {
    PointFault {
        is_executed,
        crashes,
        late_delay,
    }
}

/// Returns the faults that have distinct effects at a point.
fn faults_at(point: FaultPoint) -> &'static [PointFault] {
    match point {
        FaultPoint::Read => &FAULTS[2..4],
        FaultPoint::Commit => &FAULTS[..1],
        FaultPoint::Write => &FAULTS,
    }
}

/// A fault injected into a migration.
#[derive(Clone, Copy, Debug)]
enum Injection {
    /// A fault at the point with this index.
    At(usize, PointFault),
    /// A host loses power during this disk operation, counted from its startup.
    PowerCut { index: usize, step: u64 },
}

impl Injection {
    fn crashes(&self) -> bool {
        !matches!(self, Injection::At(_, PointFault { crashes: false, .. }))
    }
}

/// The fault points of a completed migration.
struct RunProfile {
    points: Vec<FaultPoint>,
    /// The final leader and the number of its disk operations: writes, syncs and directory changes.
    leader: usize,
    steps: u64,
}

impl RunProfile {
    fn injections(&self) -> Vec<Injection> {
        let faults = self.points.iter().enumerate().flat_map(|(index, point)| {
            let faults = faults_at(*point).iter();
            faults.map(move |fault| Injection::At(index, *fault))
        });
        let index = self.leader;
        faults
            .chain((0..self.steps).map(|step| Injection::PowerCut { index, step }))
            .collect()
    }
}

/// Migrates a 1,000-partition cluster once without faults, then once per fault at each ZooKeeper request,
/// commit and disk operation of the leader. Returns the number of faults tested.
///
/// # Errors
///
/// Returns each [`Violation`] with the fault that caused it.
pub fn run_all(jobs: usize) -> Result<usize, Vec<String>> {
    let profile = migrate(&[]).map_err(|violation| vec![format!("without faults: {violation:?}")])?;
    let injections = profile.injections();
    let next = AtomicUsize::new(0);
    let worker = || {
        let mut violations = Vec::new();
        while let Some(injection) = injections.get(next.fetch_add(1, Ordering::Relaxed)) {
            if let Err(violation) = migrate(&[*injection]) {
                violations.push(format!("{injection:?}: {violation:?}"));
            }
        }
        violations
    };
    let violations: Vec<String> = thread::scope(|scope| {
        let threads: Vec<_> = (0..jobs).map(|_| scope.spawn(worker)).collect();
        let violations = threads
            .into_iter()
            .map(|thread| thread.join().expect("the worker does not panic"));
        violations.flatten().collect()
    });
    if violations.is_empty() {
        Ok(injections.len())
    } else {
        Err(violations)
    }
}

/// Migrates the cluster with repeated crashes, where each leader gets one request or commit further than the
/// previous one. Returns the number of leaders that crashed.
///
/// # Errors
///
/// Returns the first [`Violation`].
pub fn run_repeated_crashes() -> Result<usize, Violation> {
    let crash = FAULTS[0];
    let points = (0..LEADERS).map(|leader| leader * (leader + 3) / 2);
    let injections: Vec<Injection> = points.clone().map(|index| Injection::At(index, crash)).collect();
    let reached = migrate(&injections)?.points.len();
    Ok(points.filter(|index| *index < reached).count())
}

/// Returns three controllers with default settings.
fn scenario() -> Scenario {
    Scenario {
        voters: 3,
        releases: vec![Release::Kafka4_3; 3],
        timeouts: Timeouts::default(),
        log: LogConfig::default(),
        fetch_bytes_max: 1 << 20,
        snapshot_bytes_max: 1 << 20,
        network: NetworkQuality::GOOD,
        flush_millis_max: 1,
        snapshot_millis: 3000,
        ..Scenario::generate_for_migration(&mut Random::new(0))
    }
}

/// Migrates the cluster and sends admin requests.
fn migrate(injections: &[Injection]) -> Result<RunProfile, Violation> {
    let faults = injections.iter().filter_map(|injection| match injection {
        Injection::At(index, fault) => Some((*index, *fault)),
        Injection::PowerCut { .. } => None,
    });
    let schedule = FaultSchedule::scripted(faults.collect());
    let mut world = World::new(SIZE, scenario(), Random::new(1), schedule, false);
    world.quorum.is_healed = true;
    world.quorum.begin()?;
    let steps_at_start: Vec<u64> = world.quorum.hosts.iter().map(|host| host.disk.steps()).collect();
    for injection in injections {
        if let Injection::PowerCut { index, step } = injection {
            world.quorum.hosts[*index].arm(*step, DiskFault::Crash);
        }
    }
    let in_sync = |world: &World| world.state() == Some(ZkMigrationState::Migration) && world.is_in_sync();
    for _ in 0..CHANGES {
        world.wait_for(MAKES_PROGRESS, in_sync)?;
        world.send_admin_request()?;
    }
    world.wait_for(MAKES_PROGRESS, in_sync)?;
    world.check_parity()?;
    world.await_brokers()?;
    let has_crashed = world.quorum.statistics.crashes > 0 || world.quorum.hosts.iter().any(Host::has_failed);
    assert_eq!(
        has_crashed,
        injections.iter().any(Injection::crashes),
        "{injections:?}"
    );
    let leader = world.active().expect("an active controller is in sync");
    let steps = world.quorum.hosts[leader].disk.steps();
    Ok(RunProfile {
        points: world.faults.points().to_vec(),
        leader,
        steps: steps.saturating_sub(steps_at_start[leader]),
    })
}
