//! Offline migration scenarios, each for any pair of releases.

use kraft_bridge_harness::fill::REASSIGNED_TOPIC;
use kraft_bridge_harness::{
    KraftCluster, Observation, Shutdown, StoppedCluster, replica_directories, witness,
};

use super::migration::{Case, kraft_bridge, migrate, stopped_cluster};
use super::{administration, checks, data};

/// The broker that starts after the others in the late-broker scenario.
const LATE_BROKER: i32 = 3;

/// Migrates, starts all brokers, and checks that nothing has changed.
pub(crate) fn migrate_and_check(case: &Case) {
    run(case, |_, cluster| {
        cluster.start_brokers(&[1, 2, LATE_BROKER]).unwrap()
    });
}

/// Like `migrate_and_check`, but one broker starts only after the others have become leaders.
pub(crate) fn migrate_with_late_broker(case: &Case) {
    run(case, |stopped, cluster| {
        start_without_late_broker(stopped, cluster);
        cluster.start_brokers(&[LATE_BROKER]).unwrap();
    });
}

fn run(case: &Case, start_brokers: impl Fn(&StoppedCluster, &mut KraftCluster)) {
    let stopped = stopped_cluster(case.from, case.shutdown);
    let directories = replica_directories(&stopped.brokers).unwrap();
    let mut cluster = migrate(case, &stopped);
    checks::assert_directories_verify(&stopped, &cluster);
    data::record_offsets(&stopped, &cluster);

    case.start_controllers(&mut cluster);
    start_brokers(&stopped, &mut cluster);
    checks::assert_quorum_verifies(&stopped, &cluster);
    checks::assert_watch_verifies(&stopped, &cluster);

    let moving = if stopped.brokers.at_least(2, 8) {
        format!("{REASSIGNED_TOPIC}-0 {REASSIGNED_TOPIC}-1")
    } else {
        String::new()
    };
    witness(&stopped.brokers, "admin", &format!("await 3 60 isr {moving}")).unwrap();
    data::assert_data_is_complete(&stopped, &cluster);
    let after = Observation::collect(&stopped.brokers, None).unwrap();
    checks::assert_descriptions_match(case, &stopped.before, &after);
    checks::assert_ids_and_epochs_preserved(&stopped, &after);
    checks::assert_records_preserved(&stopped, &after);
    checks::assert_authentication_works(&stopped);
    let directories_after = replica_directories(&stopped.brokers).unwrap();
    checks::assert_replicas_preserved(&cluster, &directories, &directories_after);
    if stopped.brokers.at_least(2, 8) {
        checks::assert_reassignment_completes(case, &stopped);
    }
    // The `native_quorum` soak tests cover this for both releases.
    if case.use_bridge && case.is_to_kafka_4() {
        administration::run_admin_operations(case, &stopped, &cluster);
    }
    cluster.stop().unwrap();
}

/// Starts brokers 1 and 2. Each partition with one of them in its ISR must get a leader within seconds.
fn start_without_late_broker(stopped: &StoppedCluster, cluster: &mut KraftCluster) {
    let (offline, available): (Vec<_>, Vec<_>) = stopped
        .states
        .iter()
        .partition(|(_, state)| state.isr.iter().all(|&broker| broker == LATE_BROKER));
    let shared = available
        .iter()
        .filter(|(_, state)| state.isr.contains(&LATE_BROKER))
        .count();
    assert!(
        shared >= 100,
        "only {shared} partitions were in sync on broker {LATE_BROKER} and on another one"
    );

    cluster.start_brokers(&[1, 2]).unwrap();
    // Partitions that are in sync only on the late broker have no leader, but are not lost.
    checks::assert_quorum_verifies(stopped, cluster);

    let offline: Vec<&str> = offline.iter().map(|(name, _)| name.as_str()).collect();
    let command = format!("await 2 10 leaders {}", offline.join(" "));
    let milliseconds = witness(&stopped.brokers, "admin", &command).unwrap();
    let milliseconds = milliseconds.trim();
    println!(
        "{} partitions, {shared} of them shared with the late broker, had a leader after {milliseconds} ms",
        available.len()
    );
}

/// Asserts that a live ensemble, `server.properties`, a data directory and a capture give the same records.
pub(crate) fn compare_sources(from: &str) {
    let stopped = stopped_cluster(from, Shutdown::Abrupt);
    let zookeeper = stopped.start_zookeeper().unwrap();
    let live = format!("zk://{}/kafka", zookeeper.address);
    let old_config = stopped
        .old_config(&stopped.brokers.members[0])
        .display()
        .to_string();
    let capture = stopped.brokers.dir.join("cluster.capture").display().to_string();
    kraft_bridge(["capture", "--from", &live, "--output", &capture]);
    let output = stopped.brokers.dir.join("output").display().to_string();
    let plan = |source: &[&str]| {
        let arguments = ["migrate", "--json", "--dry-run", "--output", &output, "--from"];
        digest(&kraft_bridge(arguments.iter().chain(source)))
    };
    // The other three sources need `--old-config`, mainly for the password encoder secret.
    let with_old_config = |source: &str| plan(&[source, "--old-config", &old_config]);

    let expected = with_old_config(&live);

    assert_eq!(with_old_config(&capture), expected);
    assert_eq!(plan(&[&old_config]), expected);
    zookeeper.stop().unwrap();
    let data_directory = stopped.zookeeper_data_dir().display().to_string();
    assert_eq!(with_old_config(&data_directory), expected);
}

/// Returns the digest of the records from the output of `migrate --json`.
fn digest(json: &str) -> String {
    let json: serde_json::Value = serde_json::from_str(json).unwrap();
    let digest = json["digest"].as_str().expect("the output has a digest");
    assert_eq!(digest.len(), 64);
    digest.to_owned()
}
