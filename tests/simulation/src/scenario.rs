//! The parameters that a seed selects up front: hosts, timeouts, network and disks.

use std::time::Duration;

use kraft_bridge_raft::log::LogConfig;
use kraft_bridge_raft::quorum::Timeouts;

use crate::random::Random;
use crate::release::Release;

/// The kind of simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SimulationKind {
    /// A quorum that replicates a key-value store.
    Quorum,
    /// A quorum whose controller serves brokers and clients.
    Cluster,
    /// Controllers that run an online migration from ZooKeeper.
    Migration,
}

/// The parameters of one simulation.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// Number of initial voters. The remaining hosts are observers.
    pub voters: usize,
    /// The Kafka release that each host emulates.
    pub releases: Vec<Release>,
    /// Whether the voter set is stored in the log (`kraft.version` 1).
    pub is_dynamic: bool,
    /// Whether observers automatically join the voter set.
    pub auto_join: bool,
    /// Whether operators upgrade a static quorum to a dynamic one.
    pub upgrades: bool,
    /// Mean time between voter changes, in milliseconds.
    pub operate_millis: u64,
    /// The Raft timeouts of all nodes.
    pub timeouts: Timeouts,
    /// Segment and retention settings.
    pub log: LogConfig,
    /// Maximum size of a Fetch response, in bytes.
    pub fetch_bytes_max: i32,
    /// Maximum size of a FetchSnapshot response, in bytes.
    pub snapshot_bytes_max: i32,
    /// See `RaftConfig`.
    pub uncommitted_bytes_max: usize,
    /// Baseline network behavior.
    pub network: NetworkQuality,
    /// Maximum flush duration in milliseconds. Most flushes are much faster.
    pub flush_millis_max: u64,
    /// Mean time between faults, in milliseconds.
    pub fault_millis: u64,
    /// Mean time between appends, in milliseconds.
    pub append_millis: u64,
    /// Mean time between snapshots on one host, in milliseconds.
    pub snapshot_millis: u64,
    /// Duration of the fault injection phase.
    pub duration: Duration,
}

/// Network delay, loss and duplication.
#[derive(Clone, Copy, Debug)]
pub struct NetworkQuality {
    /// Maximum delay in milliseconds. Most delays are much shorter.
    pub delay_millis_max: u64,
    /// Message loss rate, in permille.
    pub loss_rate: u64,
    /// Request duplication rate, in permille.
    pub duplicate_rate: u64,
}

impl NetworkQuality {
    /// A fast network without loss or duplication.
    pub const GOOD: NetworkQuality = NetworkQuality {
        delay_millis_max: 5,
        loss_rate: 0,
        duplicate_rate: 0,
    };
}

impl Scenario {
    /// Generates a random scenario.
    pub fn generate(random: &mut Random) -> Scenario {
        let voters = random.pick(&[3, 3, 3, 4, 5, 5]);
        let hosts = voters + random.pick(&[0, 0, 1, 2]);
        let is_dynamic = random.chance(500);
        let upgrades = !is_dynamic && random.chance(300);
        let releases: &[Release] = match (is_dynamic || upgrades, random.between(0, 2)) {
            (_, 0) => &[Release::Kafka4_3],
            (true, _) => &[Release::Kafka3_9, Release::Kafka4_3],
            (false, _) => &[Release::Kafka3_7, Release::Kafka3_9, Release::Kafka4_3],
        };
        Scenario {
            voters,
            releases: (0..hosts).map(|_| random.pick(releases)).collect(),
            is_dynamic,
            auto_join: is_dynamic && random.chance(400),
            upgrades,
            operate_millis: random.pick(&[400, 1500, 6000]),
            timeouts: generate_timeouts(random),
            log: LogConfig {
                segment_bytes: random.pick(&[300, 1000, 4000, 1 << 30]),
                segment_ms: random.pick(&[500, 7 * 24 * 60 * 60 * 1000]),
                retention_bytes: random.pick(&[0, 1000, 4000, 1 << 30]),
                retention_ms: random.pick(&[1000, 7 * 24 * 60 * 60 * 1000]),
            },
            fetch_bytes_max: random.pick(&[1, 300, 1 << 20]),
            snapshot_bytes_max: random.pick(&[40, 100, 300, 1 << 20]),
            uncommitted_bytes_max: random.pick(&[200, 1000, 1 << 20]),
            network: NetworkQuality {
                delay_millis_max: random.pick(&[2, 20, 200, 1500]),
                loss_rate: random.pick(&[0, 5, 30, 150]),
                duplicate_rate: random.pick(&[0, 20, 150]),
            },
            flush_millis_max: random.pick(&[1, 10, 100, 1500]),
            fault_millis: random.pick(&[150, 400, 1000, 3000]),
            append_millis: random.pick(&[20, 60, 200]),
            snapshot_millis: random.pick(&[200, 1000, 5000]),
            duration: Duration::from_secs(random.pick(&[5, 10, 20])),
        }
    }
}

impl Scenario {
    /// Generates a milder scenario in which the quorum usually has a leader, so brokers make progress.
    pub fn generate_for_brokers(random: &mut Random) -> Scenario {
        let mut scenario = Scenario::generate(random);
        scenario.uncommitted_bytes_max = 1 << 20;
        scenario.fetch_bytes_max = scenario.fetch_bytes_max.max(300);
        scenario.snapshot_bytes_max = scenario.snapshot_bytes_max.max(300);
        scenario.network.delay_millis_max = scenario.network.delay_millis_max.min(100);
        scenario.network.loss_rate = scenario.network.loss_rate.min(30);
        scenario.flush_millis_max = scenario.flush_millis_max.min(100);
        scenario.fault_millis = random.pick(&[1000, 3000, 6000]);
        scenario.operate_millis = 6000;
        scenario.duration = Duration::from_secs(random.pick(&[15, 30]));
        scenario
    }

    /// Generates a migration scenario. The voters are static, as ZooKeeper-mode brokers require.
    pub fn generate_for_migration(random: &mut Random) -> Scenario {
        let voters = random.pick(&[1, 2, 3, 3, 3]);
        Scenario {
            voters,
            releases: vec![Release::Kafka4_3; voters],
            is_dynamic: false,
            auto_join: false,
            upgrades: false,
            fault_millis: random.pick(&[500, 1500, 4000]),
            snapshot_millis: random.pick(&[2000, 8000]),
            duration: Duration::from_secs(random.pick(&[10, 30])),
            ..Scenario::generate_for_brokers(random)
        }
    }
}

fn generate_timeouts(random: &mut Random) -> Timeouts {
    let mut timeouts = Timeouts::default();
    if random.chance(300) {
        timeouts.election = Duration::from_millis(random.between(100, 400));
        timeouts.fetch = Duration::from_millis(random.between(200, 600));
        timeouts.backoff_max = Duration::from_millis(random.between(50, 300));
        timeouts.request = Duration::from_millis(random.between(200, 800));
        timeouts.fetch_wait = Duration::from_millis(random.between(0, 200));
    }
    timeouts
}
