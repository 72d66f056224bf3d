//! Leader epoch checkpoints of replicas in old message formats.

use super::*;

#[test]
fn checkpoint_is_set_aside_only_after_an_old_last_batch() {
    for (formats, is_kept) in [([0, 0], false), ([1, 1], false), ([2, 1], false), ([1, 2], true)] {
        let broker = Broker::empty();
        broker.write_log("a/audit-0", 2, 4);
        let log = [batch(formats[0], 0), batch(formats[1], 1)].concat();
        broker.write("a/audit-0/00000000000000000000.log", log);
        broker.write("a/audit-0/00000000000000000002.log", "");

        broker.apply(&mut Disk).unwrap();

        assert_eq!(
            broker.has("a/audit-0/leader-epoch-checkpoint"),
            is_kept,
            "{formats:?}"
        );
    }
}

#[test]
fn outdated_source_is_detected_after_the_checkpoint_is_set_aside() {
    let broker = Broker::empty();
    broker.write("a/meta.properties", "broker.id=1\n");
    broker.write_log("a/audit-0", 1, 5);

    broker.apply(&mut Disk).unwrap();

    assert!(!broker.has("a/audit-0/leader-epoch-checkpoint"));
    assert_eq!(codes(&broker.plan(), Severity::Blocker), ["source-out-of-date"]);
}

#[test]
fn checkpoint_round_trips_with_longest_topic_name() {
    let mut broker = Broker::empty();
    let name = "t".repeat(249);
    let topic = broker.expected.topics["audit"].clone();
    broker.expected.topics.insert(name.clone(), topic);
    for partition in 0..2 {
        broker.write_log(&format!("a/{name}-{partition}"), 1, partition);
    }
    let original = broker.tree();

    broker.apply(&mut Disk).unwrap();
    assert!(!broker.has(&format!("a/{name}-1/leader-epoch-checkpoint")));

    broker.undo(&mut Disk).unwrap();
    assert_eq!(broker.tree(), original);
}
