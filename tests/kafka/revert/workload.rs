//! The changes that a cluster undergoes in KRaft mode, made with the newest release's clients.

use std::fs;

use kraft_bridge_harness::brokers::{DYNAMIC_PASSWORD, scram_jaas_entry};
use kraft_bridge_harness::hooked::config::STORE_PASSWORD;
use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_harness::{Call, HookedCluster, Tool, Tools, keystore};

/// The broker that is killed, and that stays down until the revert.
const KILLED: i32 = 2;

/// Changes topics, records, groups and security metadata.
pub(super) fn run(cluster: &HookedCluster) {
    let clients = &cluster.clients;
    let modern = clients.settings("admin").with("group.protocol", "consumer");
    modern.write(&clients.file("modern")).unwrap();

    let mut calls = [data(cluster), security(cluster), replace_keystore(cluster)].concat();
    calls.push(clients.workload("alice-internal", "token"));
    let token = Tools::new(KAFKA_NEWEST)
        .unwrap()
        .run(&calls)
        .unwrap()
        .pop()
        .unwrap();
    write_token_client(cluster, &token);
    trust_only_new_keystore(cluster);
}

fn data(cluster: &HookedCluster) -> Vec<Call> {
    let clients = &cluster.clients;
    let witness = |command| clients.witness("admin", command);
    let workload = |command| clients.workload("admin", command);
    vec![
        witness("assign fresh 1,2;2,1 retention.ms=86400000"),
        witness("assign payments 2,1"),
        witness("assign deleted 2,1"),
        witness("assign recreated 2,1"),
        witness("assign moving 1 min.insync.replicas=1"),
        clients.await_isr(),
        witness("produce fresh 20 100 20"),
        witness("produce deleted 20 100 20"),
        witness("produce recreated 20 100 20"),
        witness("produce moving 20 100 20"),
        // Deletes and creates a topic from the time of ZooKeeper.
        workload("delete events"),
        witness("assign events 1,2"),
        workload("reassign fresh 2 1"),
        workload("elect fresh"),
        witness("produce fresh 20 100 20"),
        witness("produce events 5 100 5"),
        witness("produce orders 10 100 10"),
        witness("transactions payments 10"),
        witness("resume billing orders"),
        witness("consume classic fresh 80"),
        clients.witness("modern", "consume modern fresh 80"),
    ]
}

fn security(cluster: &HookedCluster) -> Vec<Call> {
    let clients = &cluster.clients;
    let acls = |arguments| clients.admin(Tool::Acls, arguments);
    let user = |arguments| clients.admin(Tool::Configs, &format!("--alter --user {arguments}"));
    clients.settings("carol").write(&clients.file("carol")).unwrap();
    write_internal_client(cluster, "alice-internal", "alice", "alice-password", "");
    vec![
        user("carol --add-config SCRAM-SHA-512=[password=carol-password]"),
        user("carol --add-config consumer_byte_rate=2097152"),
        user("mallory --delete-config SCRAM-SHA-512"),
        acls("--add --allow-principal User:carol --operation Write --topic events"),
        acls("--add --deny-principal User:carol --operation Write --topic audit"),
        acls("--remove --force --allow-principal User:alice --operation Write --topic events"),
    ]
}

/// Returns the calls that give the TLS listeners another key store, whose passwords are dynamic configs.
fn replace_keystore(cluster: &HookedCluster) -> Vec<Call> {
    let store = cluster.dir.join("dynamic.jks");
    keystore::create_for_localhost(&store, STORE_PASSWORD, DYNAMIC_PASSWORD).unwrap();
    let configs = [
        format!("keystore.location={}", store.display()),
        format!("keystore.password={STORE_PASSWORD}"),
        format!("key.password={DYNAMIC_PASSWORD}"),
    ];
    let configs = configs
        .map(|config| format!("listener.name.external.ssl.{config}"))
        .join(",");
    let alter = |id| {
        let arguments = format!("--alter --broker {id} --add-config {configs}");
        cluster.clients.admin(Tool::Configs, &arguments)
    };
    cluster.broker_ids().into_iter().map(alter).collect()
}

/// From here on, a TLS client can connect only to a broker that has decrypted the dynamic passwords.
fn trust_only_new_keystore(cluster: &HookedCluster) {
    let truststore = cluster.dir.join("truststore.jks");
    fs::remove_file(&truststore).unwrap();
    keystore::create_truststore(&truststore, &cluster.dir.join("dynamic.jks"), STORE_PASSWORD).unwrap();
}

fn write_token_client(cluster: &HookedCluster, token: &str) {
    let (id, hmac) = token.trim().split_once(' ').unwrap();
    write_internal_client(cluster, "token", id, hmac, " tokenauth=\"true\"");
}

/// Writes the settings of a client of the listener without TLS.
fn write_internal_client(cluster: &HookedCluster, name: &str, user: &str, password: &str, options: &str) {
    let settings = cluster.clients.settings("admin");
    let settings = settings.with("sasl.jaas.config", scram_jaas_entry(user, password, options));
    settings.write(&cluster.clients.file(name)).unwrap();
}

/// Kills a broker, and makes changes that it misses. Leaves a transaction open.
pub(super) fn run_without_broker(cluster: &HookedCluster) {
    cluster.hook.kill(KILLED).unwrap();
    let witness = |command| cluster.clients.witness("admin", command);
    let workload = |command: &str| cluster.clients.workload("admin", command);
    let calls = [
        workload(&format!("await-brokers {}", cluster.brokers.len() - 1)),
        workload("delete deleted recreated"),
        witness("assign recreated 2,1"),
        witness("produce recreated 5 100 5"),
        witness("produce fresh 5 100 5"),
        witness("resume classic fresh"),
        // This reassignment stays in progress.
        workload("reassign moving 2"),
        workload("abandon payments transactional"),
        // The open transaction hides these records from `read_committed` consumers.
        witness("produce payments 3 100 3"),
    ];
    Tools::new(KAFKA_NEWEST).unwrap().run(&calls).unwrap();
}
