//! Changes to the plan, to ZooKeeper and to a disk while an offline `apply` is paused.

use std::fs;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Znodes};

use crate::PROGRAM;
use crate::plan::migration::{APPLY, Migration};

#[test]
#[ignore = "soak test"]
fn changes_during_a_pause_are_detected_before_a_broker_starts() {
    let migration = Migration::start("plan-interference", HookedOptions::new(KAFKA_3_9, 1), &[3000]);
    let cluster = &migration.cluster;
    let script = |name: &str, text: &str| migration.write_script(name, &format!("#!/bin/sh\n{text}\n"));
    let assert_fails = |arguments: &str, status, expected: &str| {
        assert!(
            migration.run(arguments, status).contains(expected),
            "expected {expected:?}"
        );
        migration.assert_running(&[1], None);
    };
    let confirmed = format!("{APPLY} --yes");
    script("cannot-start", "[ $1 = stop ] && exec ./hook \"$@\"");
    migration.plan("offline", "");
    let (replica, away) = (
        cluster.brokers[0].log_dir.join("orders-0"),
        cluster.dir.join("away"),
    );
    fs::rename(&replica, &away).unwrap();
    assert!(migration.run(APPLY, 1).contains("only-replica-missing"));
    // A replica that is missing only once, like that of a topic being created, does not block.
    let restore = format!("[ $1 != 1 ] || [ ! -e away ] || mv away {}", replica.display());
    script("node-hook", &format!("{PROGRAM} $3\n{restore}"));
    assert_fails(&format!("{APPLY} --node-hook ./node-hook"), 1, "paused");

    let file = cluster.dir.join("plan/nodes/3000/server.properties");
    let original = fs::read_to_string(&file).unwrap();
    fs::write(&file, original.replace("data/controller", "data/elsewhere")).unwrap();
    assert_fails(&confirmed, 2, "node 3000 is running with an earlier version");
    fs::write(&file, original).unwrap();

    let (znodes, quota) = (
        Znodes::new(&cluster.zookeeper.address),
        "/kafka/config/clients/late",
    );
    znodes
        .create(quota, r#"{"version":1,"config":{"producer_byte_rate":"1"}}"#)
        .unwrap();
    for (arguments, status) in [("verify plan", 2), ("finalize plan", 1), (&confirmed, 1)] {
        assert_fails(arguments, status, "ZooKeeper has changed since the capture");
    }
    znodes.delete(quota).unwrap();

    assert_fails(
        "apply plan --hook ./cannot-start --timeout 20s --yes",
        1,
        "cannot-start start 1",
    );
    fs::rename(&replica, &away).unwrap();
    assert_fails(
        "apply plan --hook ./hook --timeout 20s",
        1,
        "only-replica-missing",
    );
    fs::rename(&away, &replica).unwrap();

    migration.apply();
    migration.assert_complete();
}
