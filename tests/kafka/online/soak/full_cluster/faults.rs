//! Injects crashes and network faults under client load, first in turn and then at random. ZooKeeper and
//! KRaft must converge automatically, and nothing acknowledged may be lost.

use std::time::Duration;

use fastrand::Rng;
use jiff::Timestamp;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{
    DualWrite, LegacyCluster, Proxy, Shutdown, Zookeeper, fill, now, pause, wait_for,
};

use super::traffic::Traffic;
use crate::online::bridge::{BRIDGE, run_json};
use crate::online::soak::rolling::wait_for_replicas;
use crate::verify::support::{ensemble, quorum, verify};
use crate::verify::watching::VerifyWatch;
use crate::{fresh_dir, serve};

/// Duration of the random faults.
const FAULT_DURATION: Duration = Duration::from_mins(15);
/// Timeout for ZooKeeper and KRaft to be equal after a fault ends.
const RECOVERY_TIMEOUT: Duration = Duration::from_mins(3);
/// Longer than a controller's ZooKeeper session timeout.
const SESSION_EXPIRY: Duration = Duration::from_secs(25);
/// Number of controllers, of brokers, and of ZooKeeper servers.
const NODES: usize = 3;
/// Index of the broker in KRaft mode.
const KRAFT_BROKER: usize = 2;

/// A fault to inject. Node indexes start at 0.
#[derive(Clone, Copy, Debug)]
enum Fault {
    KilledController(usize),
    KilledBroker(usize),
    KilledZookeeper(usize),
    /// Kills all servers except this one. Kafka's own migration was seen to get permanently stuck after this.
    LostMajority(usize),
    LostConnections,
    LostResponses,
    ExpiredSessions,
}

impl Fault {
    /// Returns one kill for each process.
    fn all_kills() -> impl Iterator<Item = Fault> {
        let controllers = (0..NODES).map(Fault::KilledController);
        let brokers = (0..NODES).map(Fault::KilledBroker);
        controllers
            .chain(brokers)
            .chain((0..NODES).map(Fault::KilledZookeeper))
    }

    fn random(rng: &mut Rng) -> Fault {
        let index = rng.usize(0..NODES);
        let faults = [
            Fault::KilledController(index),
            Fault::KilledBroker(index),
            Fault::KilledZookeeper(index),
            Fault::LostMajority(index),
            Fault::LostConnections,
            Fault::LostResponses,
            Fault::ExpiredSessions,
        ];
        rng.choice(faults).unwrap()
    }
}

/// Runs the fault schedule against a cluster with brokers in both modes.
pub(crate) fn run_faults(seed: u64) {
    let legacy =
        LegacyCluster::start_with_ensemble(KAFKA_3_9, &fresh_dir("faults"), Shutdown::Controlled).unwrap();
    fill(&legacy).unwrap();
    let mut cluster = DualWrite::provision(legacy, BRIDGE).unwrap();
    let proxies = route_through_proxies(&mut cluster);
    let moved = cluster.legacy.brokers.members[KRAFT_BROKER].clone();
    cluster.move_broker(&moved).unwrap();
    let traffic = Traffic::start(&cluster.legacy.brokers);

    let mut rng = Rng::with_seed(seed);
    let mut results = Vec::new();
    for fault in Fault::all_kills() {
        results.push((inject_and_recover(&mut cluster, &proxies, fault, &mut rng), fault));
    }
    let start = now();
    while start.elapsed() < FAULT_DURATION {
        let fault = Fault::random(&mut rng);
        results.push((inject_and_recover(&mut cluster, &proxies, fault, &mut rng), fault));
    }
    results.sort_by_key(|(caught_up, _)| *caught_up);
    println!("time for ZooKeeper to catch up after each fault: {results:.1?}");
    traffic.stop_and_verify();
}

/// Injects a fault and waits for recovery. Returns the time ZooKeeper took to catch up.
fn inject_and_recover(cluster: &mut DualWrite, proxies: &[Proxy], fault: Fault, rng: &mut Rng) -> Duration {
    let started_at = Timestamp::now();
    inject(cluster, proxies, fault, Duration::from_millis(rng.u64(0..4000)));
    let caught_up = measure_catch_up(cluster);
    println!("{started_at:.1}: {fault:?}, ZooKeeper caught up {caught_up:.1?} after the fault ended");
    wait_until_equal(cluster);
    wait_for_replicas(&cluster.legacy.brokers);
    caught_up
}

/// Routes the controllers, but no other client, to each ZooKeeper server through a proxy.
fn route_through_proxies(cluster: &mut DualWrite) -> Vec<Proxy> {
    let proxies = cluster
        .legacy
        .servers()
        .map(|server| Proxy::start(&server.address).unwrap());
    let proxies: Vec<Proxy> = proxies.collect();
    let addresses: Vec<&str> = proxies.iter().map(|proxy| &*proxy.address).collect();
    let (direct, indirect) = (cluster.legacy.connect(), format!("{}/kafka", addresses.join(",")));
    for index in 0..cluster.kraft.controllers.len() {
        let config = &cluster.kraft.controllers[index].config_file;
        let settings = std::fs::read_to_string(config).unwrap();
        assert!(settings.contains(&direct), "{settings}");
        std::fs::write(config, settings.replace(&direct, &indirect)).unwrap();
        restart_controller(cluster, index, Duration::ZERO);
    }
    proxies
}

/// Kills and restarts the ZooKeeper servers whose index is selected.
fn restart_servers(cluster: &mut DualWrite, is_selected: impl Fn(usize) -> bool, downtime: Duration) {
    let servers = cluster.legacy.servers().enumerate();
    let mut selected: Vec<_> = servers
        .filter_map(|(index, server)| is_selected(index).then_some(server))
        .collect();
    Zookeeper::kill_and_restart(&mut selected, downtime).unwrap();
}

fn restart_controller(cluster: &mut DualWrite, index: usize, downtime: Duration) {
    let result = cluster.kraft.kill_and_restart_controller(index, downtime, serve);
    result.unwrap();
}

/// Injects a fault and ends it after a while.
fn inject(cluster: &mut DualWrite, proxies: &[Proxy], fault: Fault, duration: Duration) {
    match fault {
        Fault::KilledController(index) => restart_controller(cluster, index, duration),
        Fault::KilledBroker(KRAFT_BROKER) => {
            cluster.kraft.kill_broker(KRAFT_BROKER).unwrap();
            pause(duration);
            let id = cluster.legacy.brokers.members[KRAFT_BROKER].id;
            cluster.kraft.start_brokers(&[id]).unwrap();
        }
        Fault::KilledBroker(index) => {
            let broker = cluster.legacy.brokers.members[index].clone();
            cluster.kill_and_restart_broker(&broker).unwrap();
        }
        Fault::KilledZookeeper(killed) => restart_servers(cluster, |index| index == killed, duration),
        Fault::LostMajority(survivor) => restart_servers(cluster, |index| index != survivor, duration),
        Fault::LostConnections => proxies.iter().for_each(Proxy::cut),
        Fault::LostResponses => {
            proxies.iter().for_each(Proxy::mute);
            pause(duration);
            proxies.iter().for_each(Proxy::cut);
        }
        Fault::ExpiredSessions => {
            proxies.iter().for_each(Proxy::close);
            pause(SESSION_EXPIRY);
            proxies.iter().for_each(Proxy::open);
        }
    }
}

/// Measures how long ZooKeeper takes to reach the first committed offset observed, while clients keep
/// changing the cluster.
///
/// `DualWrite::wait_until_synced` waits for the same, but starting Kafka's tool takes longer than this
/// should.
fn measure_catch_up(cluster: &DualWrite) -> Duration {
    let (start, mut committed) = (now(), None);
    let caught_up = wait_for(RECOVERY_TIMEOUT, || {
        let (_, output) = run_json(cluster, "rollback", &[]);
        // There are no offsets while no controller is active.
        let end = |key: &str| output[key].as_i64().filter(|end| *end > 0);
        committed = committed.or(end("committedOffset"));
        let is_written = committed.is_some() && end("zookeeperOffset") >= committed;
        is_written.then_some(()).ok_or_else(|| format!("{output:#}"))
    });
    caught_up.unwrap();
    start.elapsed()
}

/// Waits until `verify` finds ZooKeeper and KRaft equal, while clients keep changing the cluster.
fn wait_until_equal(cluster: &DualWrite) {
    let start = now();
    let mut watch = VerifyWatch::start(&mut verify(cluster, &ensemble(cluster), &quorum(cluster)));
    while watch.next_full_pass()["verdict"] != "equal" {
        assert!(start.elapsed() < RECOVERY_TIMEOUT, "{:#}", watch.report);
    }
}
