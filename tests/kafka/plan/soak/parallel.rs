//! Restarts of several brokers together, under load.

use std::collections::BTreeSet;

use kraft_bridge_harness::hooked::Traffic;
use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Tools};

use crate::plan::migration::Migration;

#[test]
#[ignore = "soak test"]
fn batches_follow_the_replicas_rather_than_the_racks() {
    let options = HookedOptions {
        racks: 2,
        min_isr: 1,
        ..HookedOptions::new(KAFKA_3_9, 4)
    };
    let migration = Migration::start("plan-parallel", options, &[3000]);
    let (cluster, brokers) = (&migration.cluster, migration.cluster.broker_ids());
    let calls = [
        // Both replicas of a partition with traffic are in the first rack.
        cluster.clients.workload("admin", "move events 1 3"),
        // Kafka's random assignment might leave two brokers of different racks without a common partition.
        cluster.clients.witness("admin", "assign spread 1,2;2,3;3,4;4,1"),
    ];
    Tools::new(WITNESS).unwrap().run(&calls).unwrap();
    migration.plan("online", "");
    let mut traffic = Traffic::start(cluster, "traffic").unwrap();

    migration.reach_confirmation("--parallel rack");
    migration.assert_running(&brokers, Some("kafka-new"));
    assert_batches(&migration, 2, false);
    traffic.wait_for_progress().unwrap();

    let output = migration.run("rollback plan --apply --timeout 4m --parallel 4", 0);
    migration.assert_running(&brokers, Some("kafka-old"));
    assert_batches(&migration, 4, output.contains("no longer adds followers"));
    println!("{}", traffic.finish().unwrap());
    cluster.clients.check_unchanged().unwrap();
}

/// Asserts that in each of this many rolling restarts, exactly the brokers of the second rack stopped together.
/// A leader that `has_stalled` in the last one is restarted alone (`findings/selectors-share-sensors.sh`).
fn assert_batches(migration: &Migration, mut restarts: usize, has_stalled: bool) {
    let cluster = &migration.cluster;
    let mut rounds = cluster.hook.rounds(&cluster.broker_ids()).unwrap();
    let expected = BTreeSet::from([BTreeSet::from([1]), BTreeSet::from([3]), BTreeSet::from([2, 4])]);
    if has_stalled {
        restarts -= 1;
        let last = rounds.split_off(restarts * expected.len());
        assert!(
            last.iter().all(|it| it.len() == 1 || expected.contains(it)),
            "{last:?}"
        );
    }
    assert_eq!(rounds.len(), restarts * expected.len(), "{rounds:?}");
    for batches in rounds.chunks(expected.len()) {
        assert_eq!(
            batches.iter().cloned().collect::<BTreeSet<_>>(),
            expected,
            "{rounds:?}"
        );
    }
}
