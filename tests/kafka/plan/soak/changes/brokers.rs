//! Brokers that are added, lost or reconfigured during dual write. Broker 4 replaces broker 3.

use std::fs;
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_harness::hooked::BrokerConfig;
use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_harness::{Call, Tool, Tools, free_port, pause};
use kraft_bridge_plan::Plan;
use serde_json::json;

use super::operator::{assert_blocked, deploy, deployed, lose_host, recover, run_tools};
use crate::plan::migration::Migration;

const LOST: i32 = 3;
const ADDED: i32 = 4;
/// Longer than the plan's `broker.session.timeout.ms`.
const FENCING_DELAY: Duration = Duration::from_secs(21);

/// Adds a newly formatted broker, with a copy of another broker's current file.
pub(super) fn add_in_kraft_mode(migration: &mut Migration) {
    let added = new_broker(migration);
    let own_values = |broker: &BrokerConfig| {
        [
            format!(".id={}\n", broker.id),
            format!("rack-{}", broker.rack),
            format!(":{}", broker.internal_port),
            format!(":{}", broker.external_port),
            broker.log_dir.display().to_string(),
        ]
    };
    let model = &migration.cluster.brokers[0];
    let replacements = own_values(model).into_iter().zip(own_values(&added));
    let properties = replacements.fold(deployed(migration, model.id), |text, (old, new)| {
        text.replace(&old, &new)
    });
    let (file, id) = (
        migration.cluster.hook.host_file(ADDED),
        plan(migration).manifest.cluster_id,
    );
    fs::write(&file, &properties).unwrap();
    let format = format!("format --cluster-id={id} --config {}", file.display());
    Tools::new(KAFKA_NEWEST)
        .unwrap()
        .call(Tool::Storage, &format)
        .unwrap();
    deploy(migration, ADDED, "kafka-new", &properties);

    assert_both_directions_recover(migration, None);
    assert_eq!(migration.starts_of(ADDED).len(), 1, "it needs no restart");
}

/// Adds a broker with a file from before the migration.
pub(super) fn add_in_zookeeper_mode(migration: &mut Migration) {
    let added = new_broker(migration);
    deploy(migration, ADDED, "kafka-old", &added.properties());

    assert_both_directions_recover(migration, None);
    assert_in_kraft_mode(migration, ADDED);
}

/// Loses a broker, then moves its replicas and unregisters it with Kafka's tools.
pub(super) fn lose_and_unregister(migration: &mut Migration) {
    lose_broker(migration);
    let (cluster, clients) = (&migration.cluster, &migration.cluster.clients);
    let listed = run_tools(&[clients.witness("admin", "partitions")]);
    let partitions = listed.lines().filter_map(|line| {
        let (topic, index) = line.split('\t').next_tuple()?;
        Some(json!({"topic": topic, "partition": index.parse::<i32>().ok()?, "replicas": [ADDED, 1, 2]}))
    });
    let file = cluster.dir.join("reassignment.json");
    fs::write(
        &file,
        json!({"version": 1, "partitions": partitions.collect_vec()}).to_string(),
    )
    .unwrap();
    let reassign = format!("--execute --reassignment-json-file {}", file.display());
    let unregister = format!(
        "unregister --id {LOST} --bootstrap-server 127.0.0.1:{} --config {}",
        cluster.brokers[0].internal_port,
        clients.file("admin").display()
    );
    run_tools(&[
        clients.admin(Tool::Reassign, &reassign),
        clients.await_isr(),
        Call::new(Tool::Cluster, &unregister),
    ]);

    assert_both_directions_recover(migration, Some(LOST));
}

/// Loses a broker, and leaves its replicas and its registration to the printed commands.
pub(super) fn lose_with_replicas(migration: &mut Migration) {
    lose_broker(migration);
    assert_both_directions_recover(migration, Some(LOST));
    assert!(
        migration
            .cluster
            .dir
            .join(format!("data/broker-{ADDED}/events-0"))
            .is_dir()
    );
}

/// Replaces a broker with one that has the same id, another port and an empty disk.
pub(super) fn replace_host(migration: &mut Migration) {
    let (old, port) = (migration.cluster.brokers[1].clone(), free_port().unwrap());
    let properties =
        deployed(migration, old.id).replace(&format!(":{}", old.internal_port), &format!(":{port}"));
    lose_host(migration, old.id, &old.log_dir);
    migration.cluster.hook.set_failing(old.id, &[]).unwrap();
    migration.cluster.brokers[1].internal_port = port;
    fs::write(migration.cluster.dir.join("new.properties"), properties).unwrap();
    pause(FENCING_DELAY);

    migration.run("plan --refresh plan --broker-config new.properties", 0);
    recover(migration, None);

    assert!(old.log_dir.join("events-0").is_dir());
}

/// Restarts a broker with its file from before the migration.
pub(super) fn restore_old_file(migration: &Migration) {
    let broker = &migration.cluster.brokers[0];
    deploy(migration, broker.id, "kafka-old", &broker.properties());
    let others = || [2, ADDED].map(|id| migration.starts_of(id));
    let before = others();

    recover(migration, None);

    assert_in_kraft_mode(migration, broker.id);
    assert_eq!(others(), before);
}

fn new_broker(migration: &mut Migration) -> BrokerConfig {
    let cluster = &mut migration.cluster;
    let added = BrokerConfig {
        id: ADDED,
        rack: ADDED,
        internal_port: free_port().unwrap(),
        external_port: free_port().unwrap(),
        log_dir: cluster.dir.join(format!("data/broker-{ADDED}")),
        ..cluster.brokers[0].clone()
    };
    cluster.brokers.push(added.clone());
    added
}

fn lose_broker(migration: &mut Migration) {
    let brokers = &mut migration.cluster.brokers;
    let lost = brokers.remove(brokers.iter().position(|broker| broker.id == LOST).unwrap());
    lose_host(migration, LOST, &lost.log_dir);
    pause(FENCING_DELAY);
}

/// Asserts that both dry runs fail, and pass once the printed commands have updated the plan's brokers.
fn assert_both_directions_recover(migration: &Migration, lost: Option<i32>) {
    assert_blocked(migration, "rollback");
    recover(migration, lost);
    migration.run("rollback plan", 0);
    let planned = plan(migration)
        .manifest
        .brokers()
        .map(|node| node.id.0)
        .sorted()
        .collect_vec();
    assert_eq!(planned, migration.cluster.broker_ids());
}

fn assert_in_kraft_mode(migration: &Migration, id: i32) {
    assert_eq!(
        migration.starts_of(id).last().unwrap(),
        "kafka-new server.properties"
    );
}

fn plan(migration: &Migration) -> Plan {
    Plan::load(&migration.cluster.dir.join("plan")).unwrap()
}
