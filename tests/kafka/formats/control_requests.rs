//! Feeds the generated UpdateMetadata requests to Apache Kafka's metadata cache.

use std::fmt::Write;

use itertools::Itertools;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{Call, Tool, Tools};
use kraft_bridge_migration::testing::control_requests::{Cluster, History, any_steps};
use kraft_bridge_protocol::NodeId;
use proptest::collection::vec;
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;

const HISTORIES: usize = 200;
/// The last release with ZooKeeper mode.
const KAFKA: &str = KAFKA_3_9;
const UPDATE_METADATA_VERSION: i16 = 8;

/// Formats the cluster like `CachedMetadata.java`.
fn format_cluster(cluster: &Cluster) -> String {
    let list = |ids: &mut dyn Iterator<Item = NodeId>| format!("[{}]", ids.join(", "));
    let all = &cluster.image;
    let mut live = all.brokers.keys().copied().filter(|id| cluster.is_live(*id));
    let names = all.topics.iter().map(|(name, _)| name).join(", ");
    let mut text = format!("live {}\nids [{names}]\n", list(&mut live));
    for (name, topic) in all.topics.iter() {
        writeln!(text, "{name} {}", topic.id).unwrap();
        for (id, partition) in &topic.partitions {
            let leader = partition.leader.unwrap_or(NodeId(-1));
            let replicas = || partition.replicas.iter().copied();
            writeln!(
                text,
                "{id} led by {leader} in {}, in sync {} of {} without {}",
                partition.leader_epoch,
                list(&mut partition.isr.iter().copied()),
                list(&mut replicas()),
                list(&mut replicas().filter(|id| !cluster.is_live(*id))),
            )
            .unwrap();
        }
    }
    text
}

#[test]
fn kafka_metadata_cache_matches_cluster() {
    let steps = vec(any_steps(), HISTORIES).new_tree(&mut TestRunner::deterministic());
    let (mut script, mut expected) = (String::new(), String::new());
    for steps in steps.unwrap().current() {
        let history = History::run(&steps);
        for broker in history.brokers.values() {
            writeln!(script, "start").unwrap();
            for request in &broker.received {
                let frame = request.frame(UPDATE_METADATA_VERSION, 1, None).unwrap();
                let digits = frame[4..].iter().map(|byte| format!("{byte:02x}")).join("");
                writeln!(script, "request {digits}").unwrap();
            }
            writeln!(script, "show").unwrap();
            expected += &format_cluster(&history.cluster);
        }
    }
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("requests");
    std::fs::write(&file, script).unwrap();
    let call = Call::new(Tool::CachedMetadata, "").and(file.display().to_string());
    let printed = Tools::new(KAFKA).unwrap().run(&[call]).unwrap().concat();
    for (at, (actual, wanted)) in printed.lines().zip(expected.lines()).enumerate() {
        assert_eq!(actual, wanted, "line {at}");
    }
    assert_eq!(printed.lines().count(), expected.lines().count());
}
