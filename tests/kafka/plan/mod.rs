//! Migrates whole clusters with `plan`, `rehearse` and `apply`, without editing a generated file. Kafka's own
//! clients check the result.
//!
//! `./test soak plan` covers the online method, rollback, other releases and the other executors.

mod closed_terminal;
pub(crate) mod migration;
mod own_output;
mod soak;
mod validation;

use kraft_bridge_harness::HookedOptions;
use kraft_bridge_harness::versions::KAFKA_3_9;
use migration::Migration;

use crate::zookeeper::common::Writer;

#[test]
fn three_commands_migrate_a_secured_cluster_offline() {
    let migration = Migration::start("plan-offline", HookedOptions::new(KAFKA_3_9, 2), &[3000]);
    migration.plan("offline", "");
    migration.rehearse();
    let watcher = Writer::open(&migration.cluster.zookeeper.address);
    let listed = format!(
        "1 other session uses ZooKeeper: {:#x}\n",
        watcher.client.session_id().0
    );
    assert!(migration.run("preflight plan", 0).contains(&listed));
    assert!(
        migration
            .apply()
            .contains("other applications still use ZooKeeper")
    );
    migration.assert_complete();
}
