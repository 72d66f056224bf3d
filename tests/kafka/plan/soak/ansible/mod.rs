//! `apply --ansible` on three brokers and three controllers, each on its own host, through real ansible-core, sshd
//! and systemd. The suite must run as root.

mod cluster;
mod hosts;
mod role;
mod variables;

use std::path::{Path, PathBuf};

use kraft_bridge_harness::versions::KAFKA_3_9;

use self::cluster::Cluster;

/// Returns the path of a file in the repository.
fn repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

#[test]
#[ignore = "soak test"]
fn offline_migration_from_2_8_loses_nothing() {
    let cluster = Cluster::start("ansible-offline", "2.8.2");
    let load = cluster.clients.start_load().unwrap();
    cluster.plan_and_rehearse("offline");
    cluster.kraft_bridge("apply plan --ansible hosts/inventory --yes", 0);
    cluster.assert_migrated(load);
}

#[test]
#[ignore = "soak test"]
fn online_migration_from_3_9_loses_nothing_after_a_rollback() {
    let cluster = Cluster::start("ansible-online", KAFKA_3_9);
    let mut load = cluster.clients.start_load().unwrap();
    cluster.plan_and_rehearse("online");

    // Without `--yes`, it stops at the confirmation.
    cluster.kraft_bridge("apply plan --ansible hosts/inventory", 1);
    cluster.assert_units("kafka-new", Some("kraft-bridge"));
    cluster.assert_brokers_use("server.properties", "kafka-new.properties");
    load.wait_for_acknowledgement().unwrap();

    cluster.roll_back();
    cluster.assert_units("kafka", None);
    cluster.assert_brokers_use("original.properties", "server.properties");
    cluster.clients.check_unchanged().unwrap();
    load.wait_for_acknowledgement().unwrap();

    cluster.kraft_bridge("apply plan --ansible hosts/inventory --yes", 0);
    cluster.assert_migrated(load);
}
