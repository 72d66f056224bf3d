//! Tests of [`convert_segment`].

use kraft_bridge_config::Properties;
use kraft_bridge_protocol::batch::{Header, codec};
use kraft_bridge_protocol::messages::UnknownTag;
use kraft_bridge_protocol::wire::Blob;
use proptest::prelude::*;

use super::*;
use crate::groups::GroupReplay;
use crate::records::{for_each, for_each_v2, read_batch};
use crate::testing::batch_with;

const OLD_RELEASES: [&str; 6] = ["1.1", "2.0", "2.1", "2.2", "2.3", "3.4.0"];
const FIXTURES: [(CoordinatorTopic, &[u8]); 2] =
    [(Offsets, KAFKA_OFFSETS), (Transactions, KAFKA_TRANSACTIONS)];

fn split(mut segment: &[u8]) -> Vec<Vec<u8>> {
    let (mut batches, mut batch) = (Vec::new(), Vec::new());
    while read_batch(&mut segment, &mut batch).unwrap() {
        batches.push(batch.clone());
    }
    batches
}

/// Returns the record type and the value of each record that is not a transaction marker.
fn records(segment: &[u8]) -> Vec<(u8, Option<Vec<u8>>)> {
    let mut records = Vec::new();
    for batch in split(segment) {
        for_each(&batch, &mut |record| {
            records.extend(
                (!record.is_control).then(|| (record.key.unwrap()[1], record.value.map(<[u8]>::to_vec))),
            );
            Ok(())
        })
        .unwrap();
    }
    records
}

/// Returns the distinct pairs of record type and value version.
fn versions(segment: &[u8]) -> Vec<(u8, u8)> {
    let versions = records(segment)
        .into_iter()
        .filter_map(|(kind, value)| Some((kind, value?[1])));
    versions
        .collect::<std::collections::BTreeSet<_>>()
        .into_iter()
        .collect()
}

fn first_value(segment: &[u8]) -> Vec<u8> {
    records(segment).remove(0).1.unwrap()
}

#[test]
fn each_release_gets_the_newest_versions_that_it_reads() {
    for (release, (commit, group)) in
        OLD_RELEASES
            .into_iter()
            .zip([(1, 1), (1, 1), (3, 2), (3, 2), (3, 3), (3, 3)])
    {
        let offsets = replica(KAFKA_OFFSETS).convert(Offsets, release).unwrap();
        let transactions = replica(KAFKA_TRANSACTIONS)
            .convert(Transactions, release)
            .unwrap();

        assert_eq!(versions(&offsets), [(1, commit), (2, group)], "{release}");
        assert!(records(&offsets).iter().all(|(kind, _)| *kind <= 2), "{release}");
        assert_eq!(versions(&transactions), [(0, 0)], "{release}");
    }
}

#[test]
fn newer_release_loses_only_the_records_of_new_group_types() {
    let (kept, removed): (Vec<_>, Vec<_>) = records(KAFKA_OFFSETS)
        .into_iter()
        .partition(|(kind, _)| *kind <= 2);
    assert!(!removed.is_empty());
    for release in ["3.4.1", "3.9"] {
        let convert = |topic, segment| replica(segment).convert(topic, release).unwrap();

        assert_eq!(records(&convert(Offsets, KAFKA_OFFSETS)), kept);
        assert_eq!(convert(Transactions, KAFKA_TRANSACTIONS), KAFKA_TRANSACTIONS);
    }
}

#[test]
fn share_state_loses_its_records_and_keeps_its_batches() {
    let segment = [0, 1].map(|kind| batch(key(kind, &["g"]), vec![0, 0])).concat();

    let converted = replica(&segment).convert(ShareState, "3.9").unwrap();

    assert_eq!((split(&converted).len(), records(&converted).len()), (2, 0));
}

#[test]
fn inspection_predicts_the_changed_segments_and_their_sizes() {
    let unchanged = batch(commit_key("g", 0), commit_value(1, NOW));
    let replica = Replica::new(
        "t-0",
        &[&[&unchanged, KAFKA_OFFSETS, &unchanged].concat(), &unchanged],
    );
    for release in ["1.1", "3.9"] {
        let inspection = inspect_replica(Offsets, &replica.path, &to(release), false).unwrap();

        let size = replica.convert(Offsets, release).unwrap().len() as u64;
        assert_eq!(inspection.converted, [(replica.segment(0), size)].into());
    }
}

#[test]
fn committed_offsets_are_kept_in_every_codec() {
    for release in OLD_RELEASES {
        let mut replay = GroupReplay::default();
        for batch in split(&replica(KAFKA_OFFSETS).convert(Offsets, release).unwrap()) {
            assert!(Header::decode(&batch).unwrap().codec <= codec::GZIP);
            for_each(&batch, &mut |record| replay.apply(record)).unwrap();
        }

        let groups = replay.finish();
        let offsets = groups
            .iter()
            .map(|(id, topics)| format!("{id}={}", topics["orders"].values().next().unwrap()));
        assert_eq!(
            offsets.collect::<Vec<_>>().join(" "),
            "classic=11 committed=21 gzip=30 lz4=30 modern=12 snappy=30 zstd=30"
        );
    }
}

#[test]
fn only_values_change_and_a_second_conversion_changes_nothing() {
    // Everything except the length, the checksum, the codec, the record count and the values.
    let identity = |batch: &Vec<u8>| {
        let mut bytes = [
            &batch[..8],
            &batch[12..17],
            &[batch[21], batch[22] >> 3],
            &batch[23..57],
        ]
        .concat();
        for_each_v2(batch, Header::decode(batch).unwrap(), &mut |record, context| {
            if record.key.unwrap()[1] <= 2 {
                bytes.extend([context.before, context.after, &[record.value.is_some().into()]].concat());
            }
            Ok(())
        })
        .unwrap();
        bytes
    };
    let identities = |segment: &[u8]| split(segment).iter().map(identity).collect::<Vec<_>>();
    for (topic, segment) in FIXTURES {
        for release in OLD_RELEASES {
            let converted = replica(segment).convert(topic, release).unwrap();

            assert_eq!(identities(&converted), identities(segment));
            assert_eq!(replica(&converted).convert(topic, release).unwrap(), converted);
        }
    }
}

#[test]
fn transactions_lose_only_their_tagged_fields() {
    let fields = |segment: &[u8]| -> Vec<_> {
        let values = records(segment).into_iter().map(|(_, value)| value.unwrap());
        let untagged = |value: Vec<u8>| TransactionLogValue {
            previous_producer_id: NO_PRODUCER_ID,
            client_transaction_version: 0,
            unknown_tags: Vec::new(),
            ..decode(&value).unwrap().1
        };
        values.map(untagged).collect()
    };
    let converted = replica(KAFKA_TRANSACTIONS).convert(Transactions, "2.8").unwrap();

    assert_eq!(fields(&converted), fields(KAFKA_TRANSACTIONS));
}

#[test]
fn offset_of_version_1_is_retained_from_the_revert_or_a_later_commit() {
    for (committed_at, expiry) in [(NOW - 30 * DAY, NOW + 7 * DAY), (NOW + DAY, NOW + 8 * DAY)] {
        let segment = batch(commit_key("g", 0), commit_value(4, committed_at));

        let converted = replica(&segment).convert(Offsets, "2.0").unwrap();

        let (_, commit) = decode::<OffsetCommitValue>(&first_value(&converted)).unwrap();
        assert_eq!(
            (commit.commit_timestamp.0, commit.expire_timestamp.0),
            (committed_at, expiry)
        );
    }
}

#[test]
fn retention_is_the_old_brokers() {
    let retention = |release: &str, line: &str| {
        let text = format!("zookeeper.connect=zk:2181\n{line}");
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        let config = ZkBrokerConfig::decode(&properties).unwrap();
        Conversion::new(release.parse().unwrap(), Timestamp(NOW), &config).map(|it| it.retention_ms())
    };

    assert_eq!(retention("1.1", "").unwrap(), DAY);
    assert_eq!(retention("2.0", "").unwrap(), 7 * DAY);
    assert_eq!(retention("1.1", "offsets.retention.minutes=2").unwrap(), 120_000);
    assert!(retention("1.1", "offsets.retention.minutes=0").is_err());
}

#[test]
fn large_group_keeps_its_members() {
    let tags = vec![UnknownTag {
        tag: 9,
        bytes: Blob(vec![1]),
    }];
    let group = |group_instance_id: Option<String>, unknown_tags: Vec<UnknownTag>| {
        let member = MemberMetadata {
            member_id: "m".repeat(50),
            group_instance_id,
            rebalance_timeout: 300,
            assignment: Blob(vec![1, 2]),
            unknown_tags: unknown_tags.clone(),
            ..MemberMetadata::default()
        };
        GroupMetadataValue {
            members: vec![member; 5000],
            unknown_tags,
            ..GroupMetadataValue::default()
        }
    };
    let segment = batch(
        key(2, &["g"]),
        encode(&group(Some("i".to_owned()), tags), 4).unwrap(),
    );

    for (release, version, instance) in [
        ("1.1", 1, None),
        ("2.2", 2, None),
        ("2.3", 3, Some("i".to_owned())),
    ] {
        let converted = replica(&segment).convert(Offsets, release).unwrap();

        assert!(
            decode(&first_value(&converted)).unwrap() == (version, group(instance, vec![])),
            "{release}"
        );
    }
}

#[test]
fn full_batch_does_not_outgrow_the_maximum_message_size() {
    let commits: Vec<_> = (0..20_000)
        .map(|partition| (commit_key("g", partition), commit_value(3, NOW)))
        .collect();
    let segment = batch_at(NOW, &commits);
    assert!((950_000..1_048_588).contains(&segment.len()), "{}", segment.len());

    let converted = replica(&segment).convert(Offsets, "1.1").unwrap();

    assert!(converted.len() < 500_000);
    assert_eq!(records(&converted).len(), commits.len());
}

#[test]
fn emptied_batch_keeps_its_header_and_delete_horizon() {
    let mut segment = batch(key(3, &["g"]), vec![0, 0]);
    segment[22] |= 0x40;
    seal(&mut segment);

    let converted = replica(&segment).convert(Offsets, "2.8").unwrap();

    assert_eq!(converted[21..], [&segment[21..57], &[0; 4]].concat());
}

#[test]
fn old_message_formats_are_copied_or_rejected() {
    let segment = |version| {
        [0, 1]
            .map(|magic| batch_with(magic, 0, &commit_key("g", 0), &commit_value(version, 0)))
            .concat()
    };

    assert_eq!(replica(&segment(1)).convert(Offsets, "1.1").unwrap(), segment(1));
    assert_eq!(replica(&segment(3)).convert(Offsets, "2.1").unwrap(), segment(3));
    assert!(replica(&segment(3)).convert(Offsets, "1.1").is_err());
}

#[test]
fn invalid_tail_is_copied_only_from_the_active_segment_of_a_killed_broker() {
    let good = batch(commit_key("g", 0), commit_value(4, NOW));
    let converted = replica(&good).convert(Offsets, "2.8").unwrap();
    let half_written = [&good[..70], &[0; 500]].concat();
    for tail in [&good[..15], &good[..70], &half_written] {
        let segment = [&good, tail].concat();
        let stopped = replica(&segment);
        fs::write(stopped.log_dir.path().join(".kafka_cleanshutdown"), "").unwrap();

        assert_eq!(
            replica(&segment).convert(Offsets, "2.8").unwrap(),
            [&converted, tail].concat()
        );
        assert_eq!(replica(&segment).inspect(Offsets, "2.8").unwrap(), []);
        for corrupt in [
            stopped,
            Replica::new("t-0", &[&segment, &good]),
            replica(&[&half_written[..], &good].concat()),
        ] {
            let file = corrupt.segment(0).display().to_string();
            assert!(
                corrupt
                    .convert(Offsets, "2.8")
                    .unwrap_err()
                    .to_string()
                    .starts_with(&file)
            );
            assert!(
                corrupt
                    .inspect(Offsets, "2.8")
                    .unwrap_err()
                    .to_string()
                    .starts_with(&file)
            );
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn arbitrary_segment_does_not_panic(tail in any::<Vec<u8>>()) {
        let replica = replica(&[batch(commit_key("g", 0), commit_value(4, NOW)), tail].concat());
        let _results = (replica.convert(Offsets, "1.1"), replica.inspect(Offsets, "1.1"));
    }

    #[test]
    fn damaged_batch_is_a_blocker_or_converts_idempotently(
        (topic, segment) in prop::sample::select(&FIXTURES[..]),
        release in prop::sample::select(&OLD_RELEASES[..]),
        (batch, at, byte) in any::<(prop::sample::Index, prop::sample::Index, u8)>(),
    ) {
        let mut batch = batch.get(&split(segment)).clone();
        *at.get_mut(&mut batch[21..]) = byte;
        seal(&mut batch);
        let damaged = replica(&batch);

        let findings = damaged.inspect(topic, release).unwrap();
        match damaged.convert(topic, release) {
            Ok(converted) => prop_assert_eq!(replica(&converted).convert(topic, release).unwrap(), converted),
            Err(_) => prop_assert!(findings.iter().any(|finding| finding.code.name() == "revert-unconvertible")),
        }
    }
}
