//! Damage that Kafka starts with, and that no offset shows.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_bridge_harness::brokers::scram_jaas_entry;
use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{HookedOptions, Product, Properties, Tools, libs, wait_for};
use serde_json::Value;

use crate::fresh_dir;
use crate::plan::migration::{APPLY, Migration};

const DAMAGED: [&str; 4] = ["aborted", "emptied", "follower", "removed"];

#[test]
#[ignore = "soak test"]
fn lost_segments_are_found_before_and_after_the_start() {
    let remote = fresh_dir("plan-damaged-logs-remote");
    let plugin = remote.join("plugin");
    fs::create_dir_all(&remote).unwrap();
    symlink(libs(Product::TieredStorage, KAFKA_3_9).unwrap(), &plugin).unwrap();
    let migration = start(&remote);
    let replica = |broker: usize, topic: &str| {
        migration.cluster.brokers[broker - 1]
            .log_dir
            .join(format!("{topic}-0"))
    };
    let is_tiered = || (files(&replica(1, "tiered"), "log").len() == 1).then_some(());
    wait_for(Duration::from_secs(180), || {
        is_tiered().ok_or("the segments are local".to_owned())
    })
    .unwrap();
    migration.plan("offline", "");
    migration.reach_confirmation("");
    fs::remove_file(&plugin).unwrap();
    symlink(libs(Product::TieredStorage, KAFKA_NEWEST).unwrap(), &plugin).unwrap();

    fs::remove_file(&files(&replica(1, "aborted"), "txnindex")[0]).unwrap();
    fs::write(&files(&replica(1, "emptied"), "log")[1], "").unwrap();
    fs::remove_file(&files(&replica(2, "follower"), "log")[1]).unwrap();
    fs::remove_file(&files(&replica(1, "removed"), "log")[1]).unwrap();
    assert!(
        migration
            .run(&format!("{APPLY} --yes"), 1)
            .contains("error[segment-lost]")
    );
    migration.assert_running(&[1, 2], None);

    migration.run(&format!("{APPLY} --yes --accept segment-lost"), 0);
    let data = verify(&migration, 0);
    let mut ignored = Vec::from_iter(
        data["ignored"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| it["path"].as_str().unwrap().split_once('/').unwrap().0),
    );
    ignored.sort_unstable();
    assert_eq!(ignored, DAMAGED.map(|topic| format!("replica: {topic}-0")));
    assert_eq!(data["remoteReads"], 1);

    for segment in files(&remote.join("segments"), "log") {
        fs::remove_file(segment).unwrap();
    }
    assert_eq!(
        verify(&migration, 1)["problems"][0]["code"],
        "remote-records-unreadable"
    );
}

/// Starts two brokers with tiered storage in `remote`, and writes three segments to each topic.
fn start(remote: &Path) -> Migration {
    let metadata = |key: &str| format!("rlmm.config.remote.log.metadata.{key}");
    let additional = Properties::new()
        .with("log.segment.bytes", 1 << 20)
        .with("log.retention.check.interval.ms", 1000)
        .with("remote.log.storage.system.enable", true)
        .with("remote.log.manager.task.interval.ms", 1000)
        .with(
            "remote.log.storage.manager.class.name",
            "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
        )
        .with(
            "remote.log.storage.manager.class.path",
            remote.join("plugin/*").display(),
        )
        .with("rsm.config.dir", remote.join("segments").display())
        .with("remote.log.metadata.manager.listener.name", "INTERNAL")
        .with(metadata("topic.num.partitions"), 1)
        .with(metadata("topic.replication.factor"), 2)
        .with(metadata("common.client.security.protocol"), "SASL_PLAINTEXT")
        .with(metadata("common.client.sasl.mechanism"), "SCRAM-SHA-512")
        .with(
            metadata("common.client.sasl.jaas.config"),
            scram_jaas_entry("broker", "broker-password", ""),
        );
    let options = HookedOptions {
        min_isr: 1,
        is_populated: false,
        additional,
        ..HookedOptions::new(KAFKA_3_9, 2)
    };
    let migration = Migration::start("plan-damaged-logs", options, &[3000]);
    let clients = &migration.cluster.clients;
    let mut calls = vec![clients.await_isr()];
    for (topic, settings) in [
        ("tiered", "1 remote.storage.enable=true local.retention.bytes=1"),
        ("compacted", "1,2 cleanup.policy=compact"),
        ("aborted", "1"),
        ("emptied", "1"),
        ("follower", "1,2"),
        ("removed", "1"),
    ] {
        let commands = [
            format!("assign {topic} {settings}"),
            format!("produce {topic} 250 10000 10"),
        ];
        calls.extend(commands.map(|command| clients.witness("admin", &command)));
    }
    calls.push(clients.witness("admin", "transactions aborted 10"));
    Tools::new(WITNESS).unwrap().run(&calls).unwrap();
    migration
}

/// Runs `verify`, and returns the data check of its report.
fn verify(migration: &Migration, status: i32) -> Value {
    let output = migration.run("verify plan --json", status);
    let mut values = serde_json::Deserializer::from_str(&output).into_iter::<Value>();
    values.next().unwrap().unwrap()["data"].take()
}

/// Returns the sorted files with an extension, at any depth below `path`.
fn files(path: &Path, extension: &str) -> Vec<PathBuf> {
    let mut found = crate::files_below(path);
    found.retain(|file| file.extension().is_some_and(|it| it == extension));
    found.sort();
    found
}
