//! The migration of a cluster whose certificates were signed as in the usual tutorial.

use std::fs;
use std::path::Path;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Properties, free_port, keystore};

use crate::plan::migration::Migration;

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/jks");
const PASSWORD: &str = "store-password";
const CONTROLLERS: [i32; 3] = [3000, 3001, 3002];

/// ZooKeeper, the broker and the controllers have an X.509 version 1 certificate, with the host in its CN. The
/// trust stores contain only CAs. ZooKeeper and the broker require a client certificate.
#[test]
#[ignore = "soak test"]
fn online_migration_keeps_version_1_certificates() {
    let dir = tempfile::tempdir().unwrap();
    let store = dir.path().join("version-1.jks");
    fs::copy(format!("{FIXTURES}/version-1.jks"), &store).unwrap();
    keystore::use_store_password(&store, PASSWORD, "localhost", "key-password").unwrap();
    let zookeeper_port = free_port().unwrap();
    let options = HookedOptions {
        is_populated: false,
        zookeeper_config: zookeeper_config(&store, zookeeper_port),
        additional: broker_settings(&store, zookeeper_port),
        ..HookedOptions::new(KAFKA_3_9, 1)
    };
    let migration = Migration::start("plan-version-1", options, &CONTROLLERS);

    let plan = migration.cluster.plan_arguments("online", &CONTROLLERS).unwrap();
    let plan = plan.replace("@127.0.0.1:", "@localhost:");
    let [high, low] = free_port().unwrap().to_be_bytes();
    migration.run(&format!("{plan} --metrics 127.1.{high}.{low}:9404"), 0);
    migration.reach_confirmation("");
    migration.assert_running(&CONTROLLERS, Some("kraft-bridge"));
    migration.run("status plan --wait dual-write --timeout 1m", 0);
    migration.run("verify plan", 0);

    migration.apply();
    migration.assert_running(&[1], Some("kafka-new"));
    migration.assert_running(&CONTROLLERS, Some("kafka-new"));
}

fn zookeeper_config(store: &Path, port: u16) -> Vec<String> {
    vec![
        "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory".to_owned(),
        format!("secureClientPort={port}"),
        "secureClientPortAddress=127.0.0.1".to_owned(),
        "ssl.clientAuth=need".to_owned(),
        format!("ssl.keyStore.location={}", store.display()),
        format!("ssl.keyStore.password={PASSWORD}"),
        format!("ssl.trustStore.location={FIXTURES}/trusts-ca.jks"),
        format!("ssl.trustStore.password={PASSWORD}"),
    ]
}

/// Returns the settings that make `EXTERNAL` the inter-broker listener, with mutual TLS.
fn broker_settings(store: &Path, zookeeper_port: u16) -> Properties {
    let listeners = "INTERNAL://@HOST@:@INTERNAL_PORT@,EXTERNAL://localhost:@EXTERNAL_PORT@";
    let stores = |prefix: &str| {
        Properties::new()
            .with(format!("{prefix}.keystore.location"), store.display())
            .with(format!("{prefix}.keystore.password"), PASSWORD)
            .with(
                format!("{prefix}.truststore.location"),
                format!("{FIXTURES}/trusts-ca.jks"),
            )
            .with(format!("{prefix}.truststore.password"), PASSWORD)
    };
    stores("ssl")
        .and(stores("zookeeper.ssl"))
        .with("ssl.key.password", PASSWORD)
        .with("ssl.client.auth", "required")
        .with("listeners", listeners)
        .with("advertised.listeners", listeners)
        .with(
            "listener.security.protocol.map",
            "INTERNAL:SASL_PLAINTEXT,EXTERNAL:SSL",
        )
        .with("inter.broker.listener.name", "EXTERNAL")
        .with("super.users", "User:admin;User:CN=localhost")
        .with("zookeeper.connect", format!("localhost:{zookeeper_port}/kafka"))
        .with("zookeeper.ssl.client.enable", true)
        .with(
            "zookeeper.clientCnxnSocket",
            "org.apache.zookeeper.ClientCnxnSocketNetty",
        )
}
