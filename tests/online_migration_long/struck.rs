//! Whatever dies or is cut off, in turn and at random, while clients go on: both stores come to hold the same again by
//! themselves, and nothing acknowledged is lost.

use std::time::Duration;

use fastrand::Rng;
use jiff::Timestamp;
use kraft_bridge_harness::{
    DualWrite, LegacyCluster, Proxy, Shutdown, Zookeeper, fill, now, pause, wait_for,
};

use crate::ours::{OURS, ask, serve};
use crate::support::{ensemble, fresh_dir, quorum, verify};
use crate::traffic::Traffic;
use crate::under_load::wait_for_replicas;
use crate::watching::Watching;

/// How long faults go on at random.
const STRUCK: Duration = Duration::from_mins(15);
/// Longest time until ZooKeeper holds all that is committed once nothing is broken any more.
const CAUGHT_UP: Duration = Duration::from_secs(1);
/// Longest time until both stores are found equal once nothing is broken any more.
const HEALED: Duration = Duration::from_secs(30);
/// Longer than ZooKeeper keeps the session of a controller that is cut off.
const EXPIRED: Duration = Duration::from_secs(25);
/// How many controllers there are, how many brokers, and how many ZooKeeper servers.
const NODES: usize = 3;
/// Which of the brokers runs in KRaft mode.
const MOVED: usize = 2;

/// What happens to the cluster; nodes are counted from 0.
#[derive(Clone, Copy, Debug)]
enum Fault {
    KilledController(usize),
    KilledBroker(usize),
    KilledZookeeper(usize),
    /// All servers but this one: after that Kafka's own migration was seen to be stuck for good.
    LostMajority(usize),
    LostConnections,
    LostAnswers,
    ExpiredSessions,
}

impl Fault {
    /// The death of each process.
    fn in_turn() -> impl Iterator<Item = Fault> {
        let controllers = (0..NODES).map(Fault::KilledController);
        let brokers = (0..NODES).map(Fault::KilledBroker);
        controllers
            .chain(brokers)
            .chain((0..NODES).map(Fault::KilledZookeeper))
    }

    fn any(random: &mut Rng) -> Fault {
        let at = random.usize(0..NODES);
        let faults = [
            Fault::KilledController(at),
            Fault::KilledBroker(at),
            Fault::KilledZookeeper(at),
            Fault::LostMajority(at),
            Fault::LostConnections,
            Fault::LostAnswers,
            Fault::ExpiredSessions,
        ];
        random.choice(faults).unwrap()
    }
}

/// With brokers in either mode.
pub(crate) fn both_stores_come_to_hold_the_same_whatever_strikes(seed: u64) {
    let legacy =
        LegacyCluster::start_with_ensemble("3.9.2", &fresh_dir("struck"), Shutdown::Controlled).unwrap();
    fill(&legacy).unwrap();
    let mut cluster = DualWrite::provision(legacy, OURS).unwrap();
    let proxies = lead_through_proxies(&mut cluster);
    let moved = cluster.legacy.brokers.members[MOVED].clone();
    cluster.move_broker(&moved).unwrap();
    let traffic = Traffic::start(&cluster.legacy.brokers);

    let mut random = Rng::with_seed(seed);
    let mut struck = Vec::new();
    for fault in Fault::in_turn() {
        struck.push((heals(&mut cluster, &proxies, fault, &mut random), fault));
    }
    let begun = now();
    while begun.elapsed() < STRUCK {
        let fault = Fault::any(&mut random);
        struck.push((heals(&mut cluster, &proxies, fault, &mut random), fault));
    }
    struck.sort_by_key(|(caught_up, _)| *caught_up);
    println!("within which time ZooKeeper held all that was committed: {struck:.1?}");
    traffic.end_without_loss();
    // Last, so that being late hides no loss.
    struck.retain(|(caught_up, _)| *caught_up > CAUGHT_UP);
    assert!(struck.is_empty(), "later than {CAUGHT_UP:?}: {struck:.2?}");
}

/// Strikes, and waits until all is well again. Returns how long ZooKeeper took to catch up.
fn heals(cluster: &mut DualWrite, proxies: &[Proxy], fault: Fault, random: &mut Rng) -> Duration {
    let at = Timestamp::now();
    strike(
        cluster,
        proxies,
        fault,
        Duration::from_millis(random.u64(0..4000)),
    );
    let caught_up = zookeeper_catches_up(cluster);
    println!("{at:.1}: {fault:?}, ZooKeeper held all {caught_up:.1?} after it was mended");
    both_sides_become_equal(cluster);
    wait_for_replicas(&cluster.legacy.brokers);
    caught_up
}

/// From now on the controllers reach each ZooKeeper server through one, and nobody else does.
fn lead_through_proxies(cluster: &mut DualWrite) -> Vec<Proxy> {
    let proxies = cluster
        .legacy
        .servers()
        .map(|server| Proxy::to(&server.address).unwrap());
    let proxies: Vec<Proxy> = proxies.collect();
    let addresses: Vec<&str> = proxies.iter().map(|proxy| &*proxy.address).collect();
    let (direct, indirect) = (cluster.legacy.connect(), format!("{}/kafka", addresses.join(",")));
    for at in 0..cluster.kraft.controllers.len() {
        let config = &cluster.kraft.controllers[at].config_file;
        let settings = std::fs::read_to_string(config).unwrap();
        assert!(settings.contains(&direct), "{settings}");
        std::fs::write(config, settings.replace(&direct, &indirect)).unwrap();
        revive_controller(cluster, at, Duration::ZERO);
    }
    proxies
}

/// Those of the ZooKeeper servers that are meant, by their numbers.
fn revive_servers(cluster: &mut DualWrite, is_meant: impl Fn(usize) -> bool, dead_for: Duration) {
    let servers = cluster.legacy.servers().enumerate();
    let mut meant: Vec<_> = servers
        .filter_map(|(at, server)| is_meant(at).then_some(server))
        .collect();
    Zookeeper::revive(&mut meant, dead_for).unwrap();
}

fn revive_controller(cluster: &mut DualWrite, at: usize, dead_for: Duration) {
    let revived = cluster.kraft.revive_controller(at, dead_for, serve, "serving");
    revived.unwrap();
}

/// Breaks something, and mends it after a while.
fn strike(cluster: &mut DualWrite, proxies: &[Proxy], fault: Fault, a_while: Duration) {
    match fault {
        Fault::KilledController(at) => revive_controller(cluster, at, a_while),
        Fault::KilledBroker(MOVED) => {
            cluster.kraft.kill_broker(MOVED).unwrap();
            pause(a_while);
            let id = cluster.legacy.brokers.members[MOVED].id;
            cluster.kraft.start_brokers(&[id]).unwrap();
        }
        Fault::KilledBroker(at) => {
            let broker = cluster.legacy.brokers.members[at].clone();
            cluster.revive_broker(&broker).unwrap();
        }
        Fault::KilledZookeeper(killed) => revive_servers(cluster, |at| at == killed, a_while),
        Fault::LostMajority(left) => revive_servers(cluster, |at| at != left, a_while),
        Fault::LostConnections => proxies.iter().for_each(Proxy::cut),
        Fault::LostAnswers => {
            proxies.iter().for_each(Proxy::mute);
            pause(a_while);
            proxies.iter().for_each(Proxy::cut);
        }
        Fault::ExpiredSessions => {
            proxies.iter().for_each(Proxy::close);
            pause(EXPIRED);
            proxies.iter().for_each(Proxy::open);
        }
    }
}

/// How long it takes from now until ZooKeeper holds all that the log does at first sight. Clients go on changing the cluster.
///
/// `DualWrite::settle` waits for the same, but asks by a tool of Kafka's that takes longer to start than this should.
fn zookeeper_catches_up(cluster: &DualWrite) -> Duration {
    let (mended, mut committed) = (now(), None);
    let caught_up = wait_for(HEALED, || {
        let (_, standing) = ask(cluster, "rollback", &[]);
        // Nobody has any while no controller leads.
        let end = |of: &str| standing[of].as_i64().filter(|end| *end > 0);
        committed = committed.or(end("logEnd"));
        let is_written = committed.is_some() && end("zookeeperEnd") >= committed;
        is_written.then_some(()).ok_or_else(|| format!("{standing:#}"))
    });
    caught_up.unwrap();
    mended.elapsed()
}

/// While clients go on changing the cluster.
fn both_sides_become_equal(cluster: &DualWrite) {
    let healed = now();
    let mut watching = Watching::start(&mut verify(cluster, &ensemble(cluster), &quorum(cluster)));
    while watching.whole_pass()["verdict"] != "equal" {
        assert!(healed.elapsed() < HEALED, "{:#}", watching.report);
    }
}
