//! The load, the faults and the final checks of the soak test.

use std::time::Duration;

use kraft_bridge_harness::churn::{acknowledged, contradictions};
use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::{
    Churn, KraftCluster, Load, StoppedCluster, Tool, Tools, kcat, now, pause, witness,
};

use crate::fencing::assert_no_spurious_fencing;
use crate::offline::administration;
use crate::offline::migration::{Case, migrate, stopped_cluster};
use crate::serve;

const TOPIC: &str = "under-load";
/// Topic that kcat produces to.
const KCAT_TOPIC: &str = "by-others";
/// Downtime of a killed controller.
const DOWNTIME: Duration = Duration::from_secs(3);
/// Interval between faults.
const FAULT_INTERVAL: Duration = Duration::from_secs(5);

/// Migrates a cluster, applies load and faults, and checks that no acknowledged data is lost.
pub(crate) fn run_soak(case: &Case, duration: Duration) {
    let stopped = stopped_cluster(case.from, case.shutdown);
    let mut cluster = migrate(case, &stopped);
    case.start_controllers(&mut cluster);
    cluster.start_brokers(&[1, 2, 3]).unwrap();
    for topic in [TOPIC, KCAT_TOPIC] {
        let create = format!("create {topic} 3 3 min.insync.replicas=2");
        witness(&stopped.brokers, "admin", &create).unwrap();
    }

    let brokers = stopped.brokers.clone();
    let load = Load::start(
        &brokers.bootstrap_servers(),
        &brokers.client_file("admin"),
        TOPIC,
        &brokers.dir,
    );
    let load = load.unwrap();
    let churn = Churn {
        duration,
        changes_min: 200,
        seed: 41,
        faults: true,
    };
    let kcat_brokers = brokers.clone();
    let kcat_thread = std::thread::spawn(move || kcat::produce(&kcat_brokers, KCAT_TOPIC, duration));
    let churn_thread = std::thread::spawn(move || churn.run(&brokers));
    let (kills, restarts) = inject_faults(&mut cluster, &stopped, duration);
    let changes = churn_thread.join().unwrap().unwrap();
    let kcat_records = kcat_thread.join().unwrap().unwrap();

    let produced = load.finish().unwrap();
    assert!(
        produced.lost.is_empty() && produced.missed.is_empty(),
        "acknowledged records were lost: {:?}; missed by the concurrent consumer: {:?}",
        produced.lost,
        produced.missed
    );
    let read = kcat::consume(&stopped.brokers, KCAT_TOPIC).unwrap();
    assert_eq!(read, (0..kcat_records).collect());
    assert_topics_match(&stopped, &changes);
    administration::run_admin_operations(case, &stopped, &cluster);
    assert_no_spurious_fencing(cluster, restarts);
    let known = acknowledged(&changes);
    println!(
        "Kafka {}: {} records acknowledged and consumed, {kcat_records} more by kcat, {known} changes \
         acknowledged, {} of unknown outcome; {kills} controllers killed, every broker restarted {restarts} \
         times",
        case.to,
        produced.acknowledged.len(),
        changes.len() - known
    );
    assert!(produced.acknowledged.len() > 1000 && known > 100);
}

/// Kills each controller and restarts each broker in turn, at least once. Returns (kills, rounds).
fn inject_faults(cluster: &mut KraftCluster, stopped: &StoppedCluster, duration: Duration) -> (usize, usize) {
    let start = now();
    let mut rounds = 0;
    let mut kills = 0;
    while rounds == 0 || now() - start < duration {
        for index in 0..3 {
            cluster
                .kill_and_restart_controller(index, DOWNTIME, serve)
                .unwrap();
            kills += 1;
            pause(FAULT_INTERVAL);
            cluster.restart_broker(index).unwrap();
            witness(&stopped.brokers, "admin", "await 3 120 leaders").unwrap();
            pause(FAULT_INTERVAL);
        }
        rounds += 1;
    }
    (kills, rounds)
}

/// Asserts that the topic list matches the acknowledged creations and deletions, ignoring uncertain ones.
fn assert_topics_match(stopped: &StoppedCluster, changes: &[String]) {
    let arguments = format!("{} --list", stopped.brokers.connection());
    let listed = Tools::new(WITNESS)
        .unwrap()
        .call(Tool::Topics, &arguments)
        .unwrap();
    assert_eq!(contradictions(changes, &listed), Vec::<String>::new());
}
