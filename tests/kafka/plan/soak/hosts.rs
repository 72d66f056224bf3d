//! The node tasks of an offline migration: the secrets that they receive, and the processes that they find.

use std::fs;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kraft_bridge_harness::HookedOptions;
use kraft_bridge_harness::versions::KAFKA_3_9;
use serde_json::Value;

use crate::PROGRAM;
use crate::plan::migration::Migration;

/// Suspends node 1 before it opens its port, and fails as a service manager does after its timeout.
const SUSPENDING_HOOK: &str = r#"./hook "$@" || exit
[ "$*" = "start 1" ] || exit 0
pid=$(cat run/1.pid)
while grep -q kafka.Kafka /proc/$pid/cmdline; [ $? = 1 ]; do sleep 0.01; done
kill -STOP $pid
exit 1"#;

/// Plans the migration of one broker to a combined node and a dedicated controller.
fn planned(name: &str, mut options: HookedOptions, script: &str) -> Migration {
    options.is_populated = false;
    let migration = Migration::start(name, options, &[1, 3000]);
    migration.plan("offline", "--dynamic-quorum");
    migration.write_script("script", &format!("#!/bin/sh\ncd \"${{0%/*}}\"\n{script}\n"));
    migration
}

#[test]
#[ignore = "soak test"]
fn resumed_run_waits_for_a_node_that_is_starting() {
    let migration = planned(
        "plan-slow-start",
        HookedOptions::new(KAFKA_3_9, 1),
        SUSPENDING_HOOK,
    );
    migration.run("apply plan --hook ./script --yes", 1);
    let before = migration.history();

    let output = migration.run("apply plan --hook ./hook --yes --timeout 15s", 1);

    assert!(output.contains("node 1 may still be starting, and"), "{output}");
    assert_eq!(migration.history(), before);
    migration.cluster.hook.kill(1).unwrap();
    migration.apply();
}

#[test]
#[ignore = "soak test"]
fn controller_receives_no_password_of_a_broker() {
    let mut options = HookedOptions::new(KAFKA_3_9, 1);
    let key = "zookeeper.ssl.keystore.password";
    options.additional = options.additional.with(key, "only-for-brokers");
    let script = format!("tee -a requests-$1 | '{PROGRAM}' run-task");
    let migration = planned("plan-secrets", options, &script);

    migration.run("apply plan --hook ./hook --node-hook ./script --yes", 0);

    let has_password = |node: i32| {
        let text = fs::read(migration.cluster.dir.join(format!("requests-{node}"))).unwrap();
        let requests = serde_json::Deserializer::from_slice(&text).into_iter::<Value>();
        requests
            .flat_map(|request| request.unwrap()["files"].as_object().unwrap().clone())
            .map(|(_, file)| STANDARD.decode(file.as_str().unwrap()).unwrap())
            .any(|file| String::from_utf8_lossy(&file).contains("only-for-brokers"))
    };
    assert_eq!([1, 3000].map(has_password), [true, false]);
}
