//! Listings of a replica whose records have 10 bytes each.

use super::*;

const DELETE: Changes = Changes::Running {
    may_compact: false,
    retained_from: None,
};
/// The active segment is preallocated.
const RECORDED: &str = "0:100:0 10:100:34 20:100:0 30:999:68";

/// Parses `BASE:LOG_BYTES:INDEX_BYTES` for each segment. A `*` marks a new file.
fn listing(high_watermark: i64, segments: &str) -> ReplicaListing {
    let segment = |text: &str| {
        let fields = Vec::from_iter(text.trim_end_matches('*').split(':'));
        Segment {
            base: fields[0].parse().unwrap(),
            bytes: [1, 2].map(|index| fields[index].parse().unwrap()),
            created: Some(text.ends_with('*').into()),
        }
    };
    ReplicaListing {
        recovery_point: None,
        is_cleaned: false,
        topic_id: Some("a".to_owned()),
        high_watermark: Offset(high_watermark),
        segments: segments.split(' ').map(segment).collect(),
    }
}

fn damage(high_watermark: i64, later: &str, changes: Changes) -> Option<String> {
    listing(35, RECORDED).damage(&listing(high_watermark, later), changes)
}

#[test]
fn lost_files_are_found_with_either_cleanup_policy() {
    for (later, expected) in [
        ("0:100:0 20:100:0 30:90:68", "010.log is missing"),
        ("0:100:0 10:0:34 20:100:0 30:90:68", "010.log is missing or empty"),
        (
            "0:100:0 10:100:34 20:60:0 30:90:68",
            "020.log has shrunk from 100 to 60",
        ),
        ("0:100:0 10:100:0 20:100:0 30:90:68", "010.txnindex"),
        ("0:100:0 10:100:34 20:100:0 30:90:0", "030.txnindex"),
        ("0:100:0 10:100:34 20:100:0 40:10:0*", "030.log is missing"),
    ] {
        for changes in [DELETE, Changes::ANY] {
            assert!(damage(39, later, changes).unwrap().contains(expected), "{later}");
        }
    }
}

#[test]
fn changes_by_kafka_are_not_damage() {
    for (cause, high_watermark, later) in [
        ("retention", 35, "20:100:0 30:999:68"),
        ("complete expiry", 90, "90:0:0*"),
        ("truncation", 35, "0:100:0 10:100:34 20:100:0 30:50:34"),
        ("copy", 35, "0:150:0* 15:170:34* 32:30:68*"),
        ("copy after retention", 35, "10:150:0* 25:100:68*"),
        ("unfinished copy", 12, "0:120:0*"),
    ] {
        assert_eq!(damage(high_watermark, later, DELETE), None, "{cause}");
    }
}

#[test]
fn smaller_replacement_requires_compaction_or_another_topic() {
    let mut later = listing(35, "0:30:0* 20:100:0 30:50:68");
    let recorded = listing(35, RECORDED);
    assert!(recorded.damage(&later, Changes::ANY).is_none());
    assert!(recorded.damage(&later, DELETE).is_some());

    later.topic_id = Some("b".to_owned());
    assert!(recorded.damage(&later, DELETE).is_none());
}

#[test]
fn first_segment_must_remain_while_the_leader_retains_it() {
    for (first, is_damaged) in [(9, true), (10, false)] {
        let changes = Changes::Running {
            may_compact: true,
            retained_from: Some(Offset(first)),
        };
        assert_eq!(
            damage(35, "10:100:34 20:100:0 30:50:68", changes).is_some(),
            is_damaged
        );
    }
}

#[test]
fn stopped_broker_keeps_every_file() {
    let directory = tempfile::tempdir().unwrap();
    let replica = directory.path().join("orders-0");
    fs::create_dir(&replica).unwrap();
    let [log, index] = file_names_of(Offset(0)).map(|name| replica.join(name));
    fs::write(&log, "records").unwrap();
    fs::write(&index, "aborted").unwrap();
    let list = || {
        list_segments(&[directory.path().to_owned()])
            .unwrap()
            .remove("orders-0")
    };
    let recorded = list().unwrap();
    assert_eq!(recorded.damage(&list().unwrap(), Changes::Nothing), None);

    fs::remove_file(index).unwrap();
    assert!(recorded.damage(&list().unwrap(), Changes::Nothing).is_some());

    fs::rename(&log, log.with_extension("log.swap")).unwrap();
    assert!(list().is_none());
}
