use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::ReleaseLine;
use kraft_bridge_migration::legacy::{LegacyCluster, Partition, Topic};
use kraft_bridge_protocol::{NodeId, PartitionId};

use super::*;
use crate::check::context::Scope;
use crate::check::testing::{new, old};

/// Returns the problems with `key` of a combined node whose old and new files have `lines`. Each topic has a name
/// and a number of replicas.
fn problems(key: &str, source: ReleaseLine, lines: &str, topics: &[(&str, i32)]) -> Vec<String> {
    let mut cluster = LegacyCluster::default();
    for (name, replicas) in topics {
        let partition = Partition {
            replicas: (1..=*replicas).map(NodeId).collect(),
            ..Partition::default()
        };
        let topic = Topic {
            id: None,
            czxid: Default::default(),
            partitions: [(PartitionId(0), partition)].into_iter().collect(),
        };
        cluster.topics.insert((*name).to_owned(), topic);
    }
    let old = old(lines);
    let file = File {
        original: Some(&old),
        is_controller: true,
        ..File::new(&new(lines), Release::V4_4)
    };
    let mut context = Context::new(Scope::Plan, &cluster, vec![&old]);
    context.source = source;
    let mut found = findings(&[file], &context);
    found.retain(|finding| finding.code == Code::BehaviourChanged && finding.path.ends_with(key));
    found.into_iter().map(|finding| finding.problem).collect()
}

#[test]
fn shorter_session_is_reported() {
    for (source, lines, count) in [
        ((2, 8), "", 0),
        (
            (2, 8),
            "zookeeper.session.timeout.ms=18000\nbroker.session.timeout.ms=18000",
            0,
        ),
        ((2, 4), "zookeeper.session.timeout.ms=10000", 1),
    ] {
        assert_eq!(
            problems(BROKER_SESSION_TIMEOUT_MS, source, lines, &[]).len(),
            count,
            "{source:?} {lines}"
        );
    }
}

#[test]
fn session_that_outlasts_the_registration_is_reported() {
    let key = INITIAL_BROKER_REGISTRATION_TIMEOUT_MS;
    for (session, more, count) in [
        (40_000, String::new(), 0),
        (60_000, String::new(), 1),
        (60_000, format!("{key}=120000"), 0),
        (18_000, format!("{key}=10000"), 1),
    ] {
        let lines = format!("{BROKER_SESSION_TIMEOUT_MS}={session}\n{more}");
        assert_eq!(problems(key, (3, 9), &lines, &[]).len(), count, "{lines}");
    }
}

#[test]
fn earlier_producer_expiration_is_reported() {
    for (source, lines, count) in [
        ((0, 10), "", 0),
        ((3, 3), "", 1),
        ((3, 3), "producer.id.expiration.ms=604800000", 0),
        ((3, 4), "", 0),
    ] {
        assert_eq!(
            problems("expiration.ms", source, lines, &[]).len(),
            count,
            "{source:?} {lines}"
        );
    }
}

#[test]
fn offsets_topic_that_cannot_be_created_is_reported() {
    let key = "offsets.topic.replication.factor";

    assert_eq!(problems(key, (0, 9), "", &[]).len(), 1);
    assert_eq!(problems(key, (0, 9), "", &[("__consumer_offsets", 1)]).len(), 0);
    assert_eq!(problems(key, (0, 9), &format!("{key}=1"), &[]).len(), 0);
}

#[test]
fn topics_affected_by_min_insync_replicas_are_named() {
    let (line, topics) = ("min.insync.replicas=2", [("audit", 1), ("orders", 3)]);

    assert_eq!(
        problems(MIN_INSYNC_REPLICAS, (3, 6), line, &topics),
        [
            "in Kafka 4.4, min.insync.replicas also applies to acks=0 and acks=1 for orders",
            "in Kafka 4.4, min.insync.replicas is lowered to the number of replicas for audit",
        ]
    );
    assert_eq!(problems(MIN_INSYNC_REPLICAS, (3, 6), "", &topics).len(), 0);
    assert_eq!(problems(MIN_INSYNC_REPLICAS, (3, 7), line, &topics).len(), 0);
}
