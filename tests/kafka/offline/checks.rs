//! Checks of what a migration must preserve, allowing for the differences in docs/reference/migrated-metadata.md.

use std::collections::BTreeMap;
use std::path::PathBuf;

use kraft_bridge_harness::fill::{DELETED_TOPIC, GROUP, REASSIGNED_TOPIC};
use kraft_bridge_harness::{KraftCluster, Observation, StoppedCluster, Tool, Tools, witness};

use super::migration::{Case, kraft_bridge, source};

/// Asserts that Kafka's tools print the same before and after, apart from the documented differences.
pub(crate) fn assert_descriptions_match(case: &Case, before: &Observation, after: &Observation) {
    let unexplained: Vec<String> = before
        .description
        .differences(&after.description)
        .into_iter()
        .filter(|difference| !is_documented(case, difference))
        .collect();
    assert_eq!(unexplained, [""; 0], "{case:?}");
    for (entity, at_least) in [
        ("partition", 200),
        ("acl", 6),
        ("user", 7),
        ("quota", 10),
        ("group", 12),
    ] {
        assert!(
            after.description.count(entity) >= at_least,
            "{entity} in {}",
            after.description
        );
    }
}

fn is_documented(case: &Case, difference: &str) -> bool {
    let pending_deletion = difference.starts_with(&format!("- topic {DELETED_TOPIC}:"))
        || difference.starts_with(&format!("- partition {DELETED_TOPIC}-"));
    let kafka_4_changes = [
        // ELR needs this at cluster level; the value comes from the brokers' configuration files.
        "+ config brokers in the cluster: min.insync.replicas=1 sensitive=false",
        // Replaced in 4.x.
        "+ config topic single: message.timestamp.after.max.ms=9000000000 sensitive=false",
        "+ config topic single: message.timestamp.before.max.ms=9000000000 sensitive=false",
        "- config topic single: message.timestamp.difference.max.ms=9000000000 sensitive=false",
    ];
    // Kafka 2.8 and 3.4 report SCRAM user names in their ZooKeeper encoding.
    let stored_name = (case.from.starts_with("2.8") || case.from.starts_with("3.4"))
        && [
            "- user user-principal 'ops%40example.com': SCRAM-SHA-512 4096 iterations",
            "+ user user-principal 'ops@example.com': SCRAM-SHA-512 4096 iterations",
        ]
        .contains(&difference);
    pending_deletion || stored_name || (case.is_to_kafka_4() && kafka_4_changes.contains(&difference))
}

/// Asserts that `verify` finds ZooKeeper's files equal to each controller's directory.
pub(crate) fn assert_directories_verify(stopped: &StoppedCluster, cluster: &KraftCluster) {
    for controller in &cluster.controllers {
        assert_verifies(stopped, &controller.config_file.display().to_string());
    }
}

/// Asserts that `verify` finds ZooKeeper's files equal to the live quorum.
pub(crate) fn assert_quorum_verifies(stopped: &StoppedCluster, cluster: &KraftCluster) {
    assert_verifies(stopped, &format!("kafka://{}", cluster.controller_addresses()));
}

/// Restarts ZooKeeper and asserts that every pass of `verify --watch` is equal. ZooKeeper 3.4 cannot be
/// watched and is reread on each pass.
pub(crate) fn assert_watch_verifies(stopped: &StoppedCluster, cluster: &KraftCluster) {
    let zookeeper = stopped.start_zookeeper().unwrap();
    let [_, _, old_config, path] = source(stopped);
    let output = kraft_bridge([
        "verify",
        "--json",
        "--watch",
        "--interval=1s",
        "--passes=3",
        "--settle=2s",
        &format!("--from=zk://{}/kafka", zookeeper.address),
        &format!("--target=kafka://{}", cluster.controller_addresses()),
        &old_config,
        &path,
    ]);
    let objects = serde_json::Deserializer::from_str(&output).into_iter();
    let passes: Vec<serde_json::Value> = objects
        .map(Result::unwrap)
        .filter(|output: &serde_json::Value| output["kind"] == "pass")
        .collect();
    assert_eq!(passes.len(), 3, "{output}");
    for pass in passes {
        assert_eq!(pass["verdict"], "equal", "{output}");
    }
    zookeeper.stop().unwrap();
}

fn assert_verifies(stopped: &StoppedCluster, target: &str) {
    let arguments = ["verify", "--json", "--settle", "2s", "--target", target].map(str::to_owned);
    let output = kraft_bridge(arguments.into_iter().chain(source(stopped)));
    let report: serde_json::Value = serde_json::from_str(&output).unwrap();
    assert_eq!(report["verdict"], "equal", "{output}");
    assert_eq!(report["relation"], "copied");
    for (kind, at_least) in [
        ("topics", 45),
        ("partitions", 200),
        ("acls", 6),
        ("acl-decisions", 100),
        ("scram", 7),
        ("quotas", 10),
        ("topic-configs", 5),
    ] {
        for side in ["zookeeper", "kraft"] {
            let count = report["totals"][kind][side].as_u64();
            assert!(count >= Some(at_least), "{kind} in {side}: {count:?}");
        }
    }
}

/// Asserts that all records of the migrated topics exist, and that the group resumes at its offsets.
pub(crate) fn assert_records_preserved(stopped: &StoppedCluster, after: &Observation) {
    let before = &stopped.before;
    assert_eq!(after.contents, before.contents);
    assert_eq!(after.remaining, before.remaining);
    assert!(
        before
            .remaining
            .contains("orders-11: 200 records, offsets 200 to 399"),
        "{}",
        before.remaining
    );
    let read = witness(&stopped.brokers, "admin", &format!("resume {GROUP} orders")).unwrap();
    assert_eq!(read, before.remaining);
}

/// Asserts that topic ids and end offsets are preserved, and that leader epochs exceed those in ZooKeeper.
pub(crate) fn assert_ids_and_epochs_preserved(stopped: &StoppedCluster, after: &Observation) {
    let kept = stopped
        .before
        .partitions
        .iter()
        .filter(|(name, _)| !name.starts_with(DELETED_TOPIC));
    for (name, before) in kept {
        let after = &after.partitions[name];
        // Before 2.8 topics have no ids.
        if before.topic_id != "AAAAAAAAAAAAAAAAAAAAAA" {
            assert_eq!(after.topic_id, before.topic_id, "{name}");
        }
        assert!(
            after.leader_epoch > Some(stopped.states[name].leader_epoch),
            "{name}: {after:?}"
        );
        assert!(after.leader_epoch > before.leader_epoch, "{name}: {after:?}");
        assert!(after.end_offset >= before.end_offset, "{name}: {after:?}");
    }
}

/// Asserts that no replica directory of a migrated topic was marked as stray, deleted or recreated.
pub(crate) fn assert_replicas_preserved(
    cluster: &KraftCluster,
    before: &BTreeMap<PathBuf, u64>,
    after: &BTreeMap<PathBuf, u64>,
) {
    let is_deleted = |path: &PathBuf| {
        path.file_name()
            .is_some_and(|name| name.to_string_lossy().starts_with(DELETED_TOPIC))
    };
    // A starting broker removes the leftovers of earlier deletions.
    let is_leftover = |path: &PathBuf| path.to_string_lossy().ends_with("-delete");
    let kept = |directories: &BTreeMap<PathBuf, u64>| -> BTreeMap<PathBuf, u64> {
        let kept = directories
            .iter()
            .filter(|(path, _)| !is_deleted(path) && !is_leftover(path));
        kept.map(|(path, inode)| (path.clone(), *inode)).collect()
    };
    assert_eq!(kept(after), kept(before));
    let strays: Vec<String> = cluster
        .logs()
        .unwrap()
        .lines()
        .filter(|line| line.to_lowercase().contains("stray") && !line.contains(DELETED_TOPIC))
        .map(str::to_owned)
        .collect();
    assert_eq!(strays, [""; 0]);
}

/// Asserts that SCRAM users and the delegation token authenticate, and that the TLS listener uses the
/// keystore and password from the dynamic config.
pub(crate) fn assert_authentication_works(stopped: &StoppedCluster) {
    let users: &[&str] = if stopped.brokers.at_least(1, 1) {
        &["admin", "alice", "token", "tls"]
    } else {
        &["admin", "alice"]
    };
    for user in users {
        let brokers = witness(&stopped.brokers, user, "ping").unwrap();
        assert_eq!(brokers.trim(), "3", "brokers that {user} sees");
    }
}

/// Asserts that the reassignment is still in progress and completes once its throttle is raised.
pub(crate) fn assert_reassignment_completes(case: &Case, stopped: &StoppedCluster) {
    let connection = format!(
        "--bootstrap-server {} --command-config {}",
        stopped.brokers.bootstrap_servers(),
        stopped.brokers.client_file("admin").display()
    );
    let tools = Tools::new(case.to).unwrap();
    let reassignment = stopped.brokers.dir.join("reassignment.json");
    let faster = format!(
        "{connection} --execute --additional --throttle 100000000 --reassignment-json-file {}",
        reassignment.display()
    );
    tools.call(Tool::Reassign, &faster).unwrap();
    witness(&stopped.brokers, "admin", "await 3 120 isr").unwrap();
    let arguments = format!("{connection} --describe --topic {REASSIGNED_TOPIC}");
    let topics = tools.call(Tool::Topics, &arguments).unwrap();
    assert_eq!(topics.matches("Replicas: 2,3\t").count(), 2, "{topics}");
}
