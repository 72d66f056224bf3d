//! Events during dual write that change the controllers' files as well as the brokers'.

use kraft_bridge_harness::hooked::config::STORE_PASSWORD;
use kraft_bridge_harness::keystore;

use super::operator::{assert_blocked, deploy, deployed, lose_host, recover};
use crate::plan::migration::Migration;

/// Changes the key store's password on every host, with a rolling restart.
pub(super) fn change_store_password(migration: &Migration) {
    let cluster = &migration.cluster;
    // It contains the old password, which every command's output is searched for.
    let password = format!("new-{STORE_PASSWORD}");
    keystore::change_password(&cluster.dir.join("keystore.jks"), STORE_PASSWORD, &password).unwrap();
    let [old, new] = [STORE_PASSWORD, &password].map(|value| format!("ssl.keystore.password={value}"));
    for (&controller, broker) in migration.controllers.iter().zip(cluster.broker_ids()) {
        for (id, program) in [(controller, "kraft-bridge"), (broker, "kafka-new")] {
            let properties = deployed(migration, id);
            assert!(properties.contains(&old), "node {id} has no key store");
            deploy(migration, id, program, &properties.replace(&old, &new));
        }
        migration.run("status plan --wait in-sync --timeout 2m", 0);
    }
    let history = migration.history();

    assert_blocked(migration, "rollback");
    recover(migration, None);

    migration.run("rollback plan", 0);
    assert_eq!(migration.history(), history, "no node needs a restart");
}

/// Loses a controller's host. Its replacement has an empty directory and another port.
pub(super) fn replace_host(migration: &Migration, id: i32) {
    let voters = |node: i32| {
        let properties = deployed(migration, node);
        let line = properties
            .lines()
            .find(|line| line.starts_with("controller.quorum.voters"));
        line.unwrap().to_owned()
    };
    let before = voters(id);
    lose_host(
        migration,
        id,
        &migration.cluster.dir.join(format!("data/controller/{id}")),
    );

    recover(migration, Some(id));

    migration.assert_running(&migration.controllers, Some("kraft-bridge"));
    assert_ne!(voters(id), before);
    for &node in migration
        .cluster
        .broker_ids()
        .iter()
        .chain(&migration.controllers)
    {
        assert_eq!(voters(node), voters(id), "node {node}");
    }
}
