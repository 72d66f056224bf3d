//! One thing that goes wrong, at each point of a migration in turn.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_raft::log::{Fault, LogConfig};
use kraft_bridge_raft::quorum::Timeouts;

use super::cluster::Size;
use super::weather::{Point, Trouble, Weather};
use super::world::World;
use crate::host::Host;
use crate::invariants::Violation;
use crate::random::Random;
use crate::release::Release;
use crate::scenario::{NetworkQuality, Scenario};

/// A cluster of a thousand partitions.
const SIZE: Size = Size {
    brokers: 3,
    topics: 50,
    partitions: 20,
    replicas: 3,
};
/// Changes that people make once both sides are written.
const CHANGES: usize = 20;
/// When a write comes in that was on its way as its connection broke: while whoever goes on is at work.
const LATE: Duration = Duration::from_millis(20);
/// Leaders that crash one after the other.
const LEADERS: usize = 40;
const GOES_ON: &str = "a migration goes on by itself, whatever breaks where";

/// A crash before or after what was asked is carried out, or a connection that breaks; and what was not carried out may come
/// in later.
const TROUBLES: [Trouble; 5] = [
    trouble(true, true, None),
    trouble(false, true, None),
    trouble(false, true, Some(LATE)),
    trouble(true, false, None),
    trouble(false, false, Some(LATE)),
];

const fn trouble(is_in: bool, crashes: bool, lateness: Option<Duration>) -> Trouble {
    Trouble {
        is_in,
        crashes,
        lateness,
    }
}

/// What is different from each other at a point.
fn troubles_at(point: Point) -> &'static [Trouble] {
    match point {
        Point::Read => &TROUBLES[2..4],
        Point::Commit => &TROUBLES[..1],
        Point::Write => &TROUBLES,
    }
}

/// What goes wrong in a migration.
#[derive(Clone, Copy, Debug)]
enum Mishap {
    /// At the point of this number.
    At(usize, Trouble),
    /// A host loses its power in the midst of this step of its disk, counted from when it has started.
    PowerCut { at: usize, step: u64 },
}

impl Mishap {
    fn crashes(&self) -> bool {
        !matches!(self, Mishap::At(_, Trouble { crashes: false, .. }))
    }
}

/// Where something could have gone wrong in a migration.
struct Course {
    points: Vec<Point>,
    /// The host that led in the end, and the steps of its disk: each write, sync, and change of a directory.
    leader: usize,
    steps: u64,
}

impl Course {
    fn mishaps(&self) -> Vec<Mishap> {
        let troubles = self.points.iter().enumerate().flat_map(|(at, point)| {
            let troubles = troubles_at(*point).iter();
            troubles.map(move |trouble| Mishap::At(at, *trouble))
        });
        let at = self.leader;
        troubles
            .chain((0..self.steps).map(|step| Mishap::PowerCut { at, step }))
            .collect()
    }
}

/// Migrates a cluster of a thousand partitions again and again: first undisturbed, then with one trouble at one request to
/// ZooKeeper, one commit, or one step of the leader's disk, until each has had its turn. Returns how many those were.
///
/// # Errors
///
/// Each [`Violation`], with what went wrong where.
pub fn play_all(jobs: usize) -> Result<usize, Vec<String>> {
    let course = migrate(&[]).map_err(|violation| vec![format!("undisturbed: {violation:?}")])?;
    let mishaps = course.mishaps();
    let next = AtomicUsize::new(0);
    let play = || {
        let mut violated = Vec::new();
        while let Some(mishap) = mishaps.get(next.fetch_add(1, Ordering::Relaxed)) {
            if let Err(violation) = migrate(&[*mishap]) {
                violated.push(format!("{mishap:?}: {violation:?}"));
            }
        }
        violated
    };
    let violated: Vec<String> = thread::scope(|scope| {
        let threads: Vec<_> = (0..jobs).map(|_| scope.spawn(play)).collect();
        let violated = threads.into_iter().map(|thread| thread.join().expect("it ends"));
        violated.flatten().collect()
    });
    if violated.is_empty() {
        Ok(mishaps.len())
    } else {
        Err(violated)
    }
}

/// Migrates the same cluster with a crash after each request and commit, so to say: the first leader gets to one of them, each
/// next one to one more. Returns how many leaders crashed.
///
/// # Errors
///
/// [`Violation`].
pub fn play_relay() -> Result<usize, Violation> {
    let crash = TROUBLES[0];
    let points = (0..LEADERS).map(|leader| leader * (leader + 3) / 2);
    let mishaps: Vec<Mishap> = points.clone().map(|at| Mishap::At(at, crash)).collect();
    let met = migrate(&mishaps)?.points.len();
    Ok(points.filter(|at| *at < met).count())
}

/// Three controllers as people run them.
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
        checkpoint_millis: 3000,
        ..Scenario::draw_for_migration(&mut Random::new(0))
    }
}

/// Migrates the cluster and changes it.
fn migrate(mishaps: &[Mishap]) -> Result<Course, Violation> {
    let troubles = mishaps.iter().filter_map(|mishap| match mishap {
        Mishap::At(at, trouble) => Some((*at, *trouble)),
        Mishap::PowerCut { .. } => None,
    });
    let weather = Weather::fair(troubles.collect());
    let mut world = World::new(SIZE, scenario(), Random::new(1), weather, false);
    world.quorum.is_healed = true;
    world.quorum.begin()?;
    let steps_at_start: Vec<u64> = world.quorum.hosts.iter().map(|host| host.disk.steps()).collect();
    for mishap in mishaps {
        if let Mishap::PowerCut { at, step } = mishap {
            world.quorum.hosts[*at].arm(*step, Fault::Stop);
        }
    }
    let in_step = |world: &World| world.state() == Some(MigrationState::Migration) && world.is_in_step();
    for _ in 0..CHANGES {
        world.wait_for(GOES_ON, in_step)?;
        world.wish()?;
    }
    world.wait_for(GOES_ON, in_step)?;
    world.hold_the_same()?;
    world.let_brokers_serve()?;
    let has_crashed = world.quorum.statistics.crashes > 0 || world.quorum.hosts.iter().any(Host::has_failed);
    assert_eq!(has_crashed, mishaps.iter().any(Mishap::crashes), "{mishaps:?}");
    let leader = world.active().expect("somebody is in step");
    let steps = world.quorum.hosts[leader].disk.steps();
    Ok(Course {
        points: world.weather.points().to_vec(),
        leader,
        steps: steps.saturating_sub(steps_at_start[leader]),
    })
}
