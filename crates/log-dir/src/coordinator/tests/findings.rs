//! Tests of [`inspect_replica`] and [`unsupported_compression`].

use kraft_bridge_diagnostics::Severity;
use kraft_bridge_protocol::ProducerId;
use kraft_bridge_protocol::messages::UnknownTag;
use kraft_bridge_protocol::wire::Blob;

use super::*;

fn codes(topic: CoordinatorTopic, batches: &[Vec<u8>], release: &str) -> Vec<&'static str> {
    let findings = replica(&batches.concat()).inspect(topic, release).unwrap();
    findings.iter().map(|finding| finding.code.name()).collect()
}

/// Returns the value of a member of a consumer or streams group, up to its host.
fn member() -> Vec<u8> {
    b"\0\0\0\0\x04app\x06/host".to_vec()
}

#[test]
fn running_groups_block_the_revert() {
    let findings = replica(KAFKA_OFFSETS).inspect(Offsets, "2.2").unwrap();
    let severities = Vec::from_iter(findings.iter().map(|finding| finding.severity));
    assert_eq!(severities, [Severity::Blocker; 3]);
}

#[test]
fn group_is_running_only_with_a_member_that_the_revert_stops() {
    let member = |unknown_tags| {
        let value = ConsumerMemberValue {
            unknown_tags,
            ..ConsumerMemberValue::default()
        };
        batch(key(5, &["g", "m"]), encode(&value, 0).unwrap())
    };
    let classic_tag = UnknownTag {
        tag: 0,
        bytes: Blob(vec![1]),
    };
    let epoch = |epoch: i32| batch(key(8, &["g", "m"]), [&[0, 0][..], &epoch.to_be_bytes()].concat());
    let classic_group = batch(key(2, &["g"]), encode(&GroupMetadataValue::default(), 3).unwrap());
    let (running, idle) = (vec!["revert-group-running"], vec!["revert-group-protocol"]);
    for (case, batches, expected) in [
        ("running", vec![member(vec![]), epoch(1)], &running),
        ("closed static member", vec![member(vec![]), epoch(-2)], &idle),
        ("restarted", vec![member(vec![]), epoch(-2), epoch(1)], &running),
        ("classic member", vec![member(vec![classic_tag]), epoch(1)], &idle),
        (
            "classic group since",
            vec![member(vec![]), classic_group],
            &vec![],
        ),
    ] {
        assert_eq!(&codes(Offsets, &batches, "3.9"), expected, "{case}");
    }
}

#[test]
fn groups_of_kafka_are_reported_with_their_clients() {
    let lines = |release| -> Vec<String> {
        let findings = replica(KAFKA_OFFSETS).inspect(Offsets, release).unwrap();
        findings
            .iter()
            .map(|it| format!("{} {} {}", it.code, it.path, it.problem))
            .collect()
    };
    let expected = [
        "revert-static-members group/classic static members: classic-client at 127.0.0.1",
        "revert-group-running group/modern the group uses group.protocol=consumer; clients: modern-client at 127.0.0.1",
        "revert-share-group group/queue the group uses the share protocol; clients: queue-client at 127.0.0.1",
    ];

    assert_eq!(lines("2.2"), expected);
    assert_eq!(lines("2.3"), expected[1..]);
    assert_eq!(lines("3.9"), expected[1..]);
}

#[test]
fn transactional_producers_are_named() {
    let findings = replica(KAFKA_TRANSACTIONS).inspect(Transactions, "1.1").unwrap();
    let named = Vec::from_iter(findings.into_iter().map(|it| (it.code.name(), it.path)));
    let expected = |id| ("revert-transactional-producer", format!("transactional-id/{id}"));
    assert_eq!(named, ["aborted", "committed", "open"].map(expected));
}

#[test]
fn streams_group_is_reported_with_its_clients() {
    let segment = [
        batch(key(19, &["g", "m"]), member()),
        batch(key(17, &["g"]), vec![0, 0]),
    ]
    .concat();

    let findings = replica(&segment).inspect(Offsets, "3.9").unwrap();

    let problems = Vec::from_iter(findings.into_iter().map(|finding| finding.problem));
    assert_eq!(
        problems,
        ["the group uses group.protocol=streams; clients: app at host"]
    );
}

#[test]
fn offsets_are_a_blocker_if_only_the_old_coordinator_expires_them() {
    let modern = batch_at(0, &[(key(5, &["g", "m"]), member())]);
    let empty_modern = |changed_at| batch_at(changed_at, &[(key(3, &["g"]), vec![0, 0])]);
    let classic = |members, changed_at| {
        let group = GroupMetadataValue {
            protocol_type: "consumer".to_owned(),
            current_state_timestamp: Timestamp(changed_at),
            members: vec![MemberMetadata::default(); members],
            ..GroupMetadataValue::default()
        };
        batch(key(2, &["g"]), encode(&group, 3).unwrap())
    };
    let almost_expired = NOW - 7 * DAY + 1000;
    for (case, group, version, committed_at, release, is_blocker) in [
        ("recent commit", modern.clone(), 4, NOW - 6 * DAY, "3.9", false),
        (
            "active consumer group",
            modern.clone(),
            4,
            almost_expired,
            "3.9",
            true,
        ),
        (
            "the same after conversion",
            modern.clone(),
            4,
            almost_expired,
            "2.1",
            true,
        ),
        ("expiry set by conversion", modern, 4, 0, "2.0", false),
        (
            "consumers just stopped",
            empty_modern(NOW - 1000),
            4,
            almost_expired,
            "3.9",
            true,
        ),
        (
            "idle consumer group",
            empty_modern(almost_expired),
            4,
            almost_expired,
            "3.9",
            false,
        ),
        ("no group", vec![], 4, almost_expired, "3.9", false),
        (
            "longer retention in KRaft mode",
            vec![],
            4,
            NOW - 8 * DAY,
            "3.9",
            true,
        ),
        ("active classic group", classic(1, 0), 4, 0, "3.9", false),
        (
            "classic group just emptied",
            classic(0, NOW - DAY),
            4,
            0,
            "3.9",
            false,
        ),
        (
            "classic group long empty",
            classic(0, NOW - 8 * DAY),
            4,
            0,
            "3.9",
            true,
        ),
        (
            "fixed expiry has passed",
            classic(1, 0),
            1,
            NOW - DAY,
            "1.1",
            true,
        ),
        ("fixed expiry is ahead", classic(1, 0), 1, NOW, "1.1", false),
        ("version 0 is not converted", classic(1, 0), 0, 0, "1.1", true),
    ] {
        let commit = batch(commit_key("g", 0), commit_value(version, committed_at));

        assert_eq!(
            codes(Offsets, &[group, commit], release).contains(&"revert-offsets-expire"),
            is_blocker,
            "{case}"
        );
    }
}

#[test]
fn transaction_is_a_blocker_until_it_completes() {
    type Change = fn(&mut TransactionLogValue);
    let record = |status, change: Change| {
        let mut value = TransactionLogValue {
            producer_id: ProducerId(7),
            status,
            ..TransactionLogValue::default()
        };
        change(&mut value);
        batch(key(0, &["id"]), encode(&value, 1).unwrap())
    };
    let cases: [(i8, Change); 4] = [
        (1, |it| it.timeout_ms = i32::MAX),
        (1, |it| it.producer_epoch = i16::MAX),
        (2, |it| it.next_producer_id = ProducerId(8)),
        (3, |it| it.previous_producer_id = ProducerId(6)),
    ];
    let named = "revert-transactional-producer";
    for (status, change) in cases {
        assert_eq!(
            codes(Transactions, &[record(status, change)], "3.9"),
            ["revert-transaction", named]
        );
        assert_eq!(
            codes(Transactions, &[record(status, change), record(4, change)], "3.9"),
            [named]
        );
    }
    let same_id = record(1, |it| it.previous_producer_id = ProducerId(7));
    assert_eq!(codes(Transactions, &[same_id], "3.9"), [named]);
}

#[test]
fn records_of_a_future_release_are_blockers() {
    let unknown_state = TransactionLogValue {
        status: 8,
        ..TransactionLogValue::default()
    };
    for release in ["1.1", "3.9"] {
        for (topic, record) in [
            (Offsets, batch(commit_key("g", 0), vec![0, 5])),
            (Offsets, batch(key(2, &["g"]), vec![0, 5])),
            (Transactions, batch(key(0, &["id"]), vec![0, 2])),
            (
                Transactions,
                batch(key(0, &["id"]), encode(&unknown_state, 1).unwrap()),
            ),
            (Transactions, batch(key(1, &["id"]), vec![0, 0])),
        ] {
            assert!(replica(&record).convert(topic, release).is_err());
            assert_eq!(codes(topic, &[record], release), ["revert-unconvertible"]);
        }
        assert_eq!(
            codes(Offsets, &[batch(key(24, &["g"]), vec![0, 0])], release),
            ["revert-unknown-records"]
        );
    }
}

#[test]
fn zstd_is_a_blocker_before_2_1_unless_the_topic_is_converted() {
    let code = |name, segment, release: &str| {
        let replica = Replica::new(name, &[segment, KAFKA_TRANSACTIONS]);
        let finding = unsupported_compression(&replica.path, release.parse().unwrap()).unwrap();
        finding.map(|finding| finding.code.name())
    };

    assert_eq!(code("orders-0", KAFKA_OFFSETS, "2.0"), Some("revert-compression"));
    assert_eq!(code("orders-0", KAFKA_OFFSETS, "2.1"), None);
    assert_eq!(code("orders-0", KAFKA_TRANSACTIONS, "2.0"), None);
    assert_eq!(code("__consumer_offsets-0", KAFKA_OFFSETS, "2.0"), None);
}

#[test]
fn zstd_batch_of_readable_records_is_compressed_again() {
    let plain = batch(commit_key("g", 0), commit_value(1, NOW));
    let mut compressed = [&plain[..61], &zstd::encode_all(&plain[61..], 0).unwrap()].concat();
    let length = i32::try_from(compressed.len() - 12).unwrap();
    compressed[8..12].copy_from_slice(&length.to_be_bytes());
    compressed[22] = 4;
    seal(&mut compressed);

    assert_eq!(replica(&compressed).convert(Offsets, "2.0").unwrap()[22], 1);
    assert_eq!(replica(&compressed).convert(Offsets, "2.1").unwrap(), compressed);
}
