//! Tests of [`Leftovers`].

use super::*;
use crate::testing::scanned;
use crate::{Disk, SegmentSamples};

const OFFSETS: &str = "__consumer_offsets-0";

fn find(replica: &Replica, samples: &mut SegmentSamples) -> Leftovers {
    Leftovers::find(&[scanned(replica.log_dir.path())], samples)
}

fn lines(replica: &Replica, will_remove: bool) -> Vec<String> {
    let findings = find(replica, &mut SegmentSamples::default()).findings(will_remove);
    findings
        .iter()
        .map(|finding| format!("{} {}", finding.code, finding.path))
        .collect()
}

/// Returns a batch whose only record has no value.
fn tombstone(key: Vec<u8>) -> Vec<u8> {
    let mut batch = batch(key, Vec::new());
    // The length of the value precedes the number of headers.
    let length = batch.len() - 2;
    batch[length] = 1;
    seal(&mut batch);
    batch
}

#[test]
fn groups_of_kafka_4_block_unless_they_are_removed() {
    let replica = Replica::new(OFFSETS, &[KAFKA_OFFSETS]);

    assert_eq!(
        lines(&replica, false),
        ["group-leftovers group/modern", "group-leftovers group/queue"]
    );
    assert_eq!(lines(&replica, true)[0], "group-leftovers-removed group/modern");
}

#[test]
fn record_with_a_tombstone_is_no_leftover() {
    for (name, kind) in [(OFFSETS, 3), ("__share_group_state-0", 0)] {
        let (record, update) = (
            batch(key(kind, &["g"]), vec![0, 0]),
            batch(commit_key("g", 0), commit_value(3, NOW)),
        );
        let deleted = Replica::new(name, &[&record, &update, &tombstone(key(kind, &["g"]))]);

        assert_eq!(
            lines(&Replica::new(name, &[&record]), false),
            ["group-leftovers group/g"]
        );
        assert_eq!(lines(&deleted, false), [""; 0]);
    }
}

#[test]
fn tombstone_of_a_group_with_offsets_becomes_an_empty_group() {
    let commit = |group| batch(commit_key(group, 0), commit_value(3, NOW));
    let at = |offset: i64, mut batch: Vec<u8>| {
        batch[..8].copy_from_slice(&offset.to_be_bytes());
        batch
    };
    let deleted = [
        at(1, commit("deleted")),
        at(2, tombstone(commit_key("deleted", 0))),
        at(3, tombstone(key(2, &["deleted"]))),
        at(4, commit("deleted")),
    ];
    let kept = [commit("upgraded"), deleted.concat()].concat();
    let replica = Replica::new(OFFSETS, &[&kept, &at(5, tombstone(key(2, &["upgraded"])))]);
    assert_eq!(lines(&replica, false), ["group-leftovers group/upgraded"]);

    find(&replica, &mut SegmentSamples::default())
        .remove(&mut Disk)
        .unwrap();

    assert_eq!(lines(&replica, false), [""; 0]);
    assert_eq!(fs::read(replica.segment(0)).unwrap(), kept);
}

#[test]
fn removal_changes_only_the_segments_with_leftovers() {
    let commit = batch(commit_key("g", 0), commit_value(4, NOW));
    let replica = Replica::new(OFFSETS, &[KAFKA_OFFSETS, &commit]);
    let indexes = [0, 1].map(|index| replica.segment(index).with_extension("index"));
    indexes.iter().for_each(|path| fs::write(path, "").unwrap());
    let expected = replica.convert(Offsets, "3.9").unwrap();

    find(&replica, &mut SegmentSamples::default())
        .remove(&mut Disk)
        .unwrap();

    assert_eq!(
        [0, 1].map(|index| fs::read(replica.segment(index)).unwrap()),
        [expected, commit]
    );
    assert_eq!(indexes.map(|path| path.exists()), [false, true]);
    assert_eq!(lines(&replica, false), [""; 0]);
}

#[test]
fn corrupt_replica_is_not_checked_unless_it_was_read_before() {
    let commit = batch(commit_key("g", 0), commit_value(4, NOW));
    let (replica, mut samples) = (
        Replica::new(OFFSETS, &[&commit, &commit]),
        SegmentSamples::default(),
    );
    find(&replica, &mut samples);

    fs::write(replica.segment(0), &commit[..70]).unwrap();

    assert!(lines(&replica, true)[0].starts_with("group-leftovers-not-checked"));
    assert_eq!(find(&replica, &mut samples).findings(true), []);
}
