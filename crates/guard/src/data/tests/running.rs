//! The comparison in an online migration, of segments, and of tiered storage.

use serde_json::json;

use super::replicas::starting_at;
use super::*;
use crate::data::online::OnlineRecording;
use crate::data::purged::{purged_before, purged_since};
use crate::data::replicas::is_repartition_topic;
use crate::data::{Listing, Listings};

/// Returns the baseline of the unchanged cluster, in which each of `groups` is at offset 50.
fn online(groups: &[&str]) -> Baseline {
    let mut fixture = Fixture::new();
    fixture.live.topic_ids.insert("orders".to_owned(), Uuid([1; 16]));
    let epochs = Baseline::new(&fixture.source, &BTreeMap::new());
    let mut file = json!(OnlineRecording::new(
        &epochs,
        &fixture.live,
        &BTreeMap::new(),
        NOW
    ));
    for group in groups {
        file["groups"][group] = json!(group_at(50));
    }
    serde_json::from_str::<OnlineRecording>(&file.to_string())
        .unwrap()
        .into_baseline()
}

/// Like [`online`], for an offline migration with a plan.
fn offline(groups: &[&str]) -> Baseline {
    Baseline {
        online: None,
        allows_changes: true,
        ..online(groups)
    }
}

fn codes(baseline: &Baseline, fixture: &Fixture) -> String {
    let findings = compare(baseline, &fixture.live, &IgnoreList::default(), NOW).findings;
    Vec::from_iter(findings.iter().map(|it| it.code.name())).join(",")
}

/// Returns a listing of `orders-0` on the follower.
fn listing(bases: &[i64]) -> Listing {
    let segments = Vec::from_iter(
        bases
            .iter()
            .map(|base| json!({"base": base, "bytes": [9, 0], "created": 1})),
    );
    let replicas = json!({"orders-0": {"highWatermark": 100, "segments": segments}});
    Listing {
        time: "now".to_owned(),
        brokers: [(BROKERS[1], serde_json::from_value(replicas).unwrap())].into(),
    }
}

#[test]
fn online_traffic_passes_and_hides_no_loss() {
    let baseline = online(&["g"]);
    assert_eq!(codes(&baseline, &Fixture::new().with_log(10, 400, 900)), "");
    assert_eq!(
        codes(&baseline, &Fixture::new().with_log(10, 60, 900)),
        "records-lost"
    );
}

#[test]
fn deleted_or_recreated_topic_is_no_loss_online() {
    let mut fixture = Fixture::new().with_log(0, 0, 0);
    fixture.live.groups.insert("g".to_owned(), Ok(group_at(-1)));
    fixture.live.topic_ids.insert("orders".to_owned(), Uuid([2; 16]));
    assert_eq!(codes(&online(&["g"]), &fixture), "data-changed");

    fixture.live.topic_ids.clear();
    let unknown = FetchError::Code(ErrorCode::UnknownTopicOrPartition);
    fixture.live.partitions.insert(key("orders"), Err(unknown));
    assert_eq!(codes(&online(&["g"]), &fixture), "data-changed");
}

#[test]
fn missing_group_is_a_loss_unless_it_can_have_expired() {
    let mut fixture = Fixture::new();
    fixture.live.groups = ["g", "h"].map(|name| (name.to_owned(), Ok(group_at(-1)))).into();
    assert_eq!(codes(&online(&["g"]), &fixture), "group-offsets-missing");

    fixture
        .live
        .high_watermarks
        .insert(key(OFFSETS_TOPIC), Ok(Offset(101)));
    assert_eq!(codes(&online(&["g"]), &fixture), "data-changed");
    assert!(codes(&online(&["g", "h"]), &fixture).starts_with("group-offsets-missing"));
}

#[test]
fn clients_can_delete_some_topics_after_an_outage_but_not_most() {
    let mut fixture = Fixture::new();
    let mut baseline = offline(&[]);
    let unknown = Err(FetchError::Code(ErrorCode::UnknownTopicOrPartition));
    for (topic, expected) in [
        ("a", "data-changed"),
        ("b", "partition-missing,partition-missing"),
    ] {
        baseline.partitions.entry(key(topic)).or_default();
        fixture.live.partitions.insert(key(topic), unknown.clone());
        assert_eq!(codes(&baseline, &fixture), expected);
    }
}

#[test]
fn only_a_deleted_group_is_no_loss_offline_and_none_in_a_revert() {
    let mut fixture = Fixture::new();
    fixture
        .live
        .high_watermarks
        .insert(key(OFFSETS_TOPIC), Ok(Offset(101)));
    for (offset, is_revert, expected) in [
        (-1, false, "data-changed"),
        (7, false, "group-offsets-lower"),
        (-1, true, "group-offsets-missing"),
    ] {
        fixture.live.groups.insert("g".to_owned(), Ok(group_at(offset)));
        assert_eq!(
            codes(
                &Baseline {
                    is_revert,
                    ..offline(&["g"])
                },
                &fixture
            ),
            expected
        );
    }
}

#[test]
fn record_of_another_group_does_not_explain_missing_offsets() {
    let mut fixture = Fixture::new();
    fixture
        .live
        .high_watermarks
        .insert(key(OFFSETS_TOPIC), Ok(Offset(101)));
    fixture.live.groups.insert("g".to_owned(), Ok(group_at(-1)));
    for (written, expected) in [("g", "data-changed"), ("other", "group-offsets-missing")] {
        fixture
            .live
            .group_writes
            .insert(key(OFFSETS_TOPIC), [written.to_owned()].into());

        for baseline in [online(&["g"]), offline(&["g"])] {
            assert_eq!(codes(&baseline, &fixture), expected);
        }
    }
}

#[test]
fn lost_segment_of_a_follower_blocks_until_accepted_or_reassigned() {
    let (mut baseline, mut fixture) = (online(&[]), Fixture::new());
    baseline.listings = Listings {
        running: listing(&[10, 40, 70]),
        latest: listing(&[10, 70]),
        ..Listings::default()
    };
    assert_eq!(codes(&baseline, &fixture), "segment-lost");
    assert_eq!(baseline.listings.check_stopped().len(), 1);

    baseline.accepted = vec!["segment-lost@orders-0/1".parse().unwrap()];
    assert_eq!(
        compare(&baseline, &fixture.live, &IgnoreList::default(), NOW)
            .check
            .problems
            .len(),
        1
    );
    baseline.accepted = vec!["segment-lost@orders-0/2".parse().unwrap()];
    let check = compare(&baseline, &fixture.live, &IgnoreList::default(), NOW).check;
    assert_eq!(
        (check.problems.len(), check.ignored.len(), check.replicas),
        (0, 1, 1)
    );

    fixture.live_orders().replicas.pop();
    assert_eq!(codes(&baseline, &fixture), "");
}

#[test]
fn follower_may_lose_its_first_segment_only_to_retention() {
    let (mut baseline, mut fixture) = (online(&[]), Fixture::new());
    (baseline.listings.running, baseline.listings.latest) = (listing(&[10, 40]), listing(&[40]));
    for (is_tiered, expected) in [(false, "segment-lost"), (true, "")] {
        let retention = Retention {
            is_tiered,
            ..Retention::default()
        };
        fixture.live.retention.insert("orders".to_owned(), Ok(retention));
        assert_eq!(codes(&baseline, &fixture), expected);
    }
}

#[test]
fn failed_remote_read_is_a_problem_unless_it_was_not_attempted() {
    for (code, expected, awaits_remote) in [
        (ErrorCode::UnknownServerError, "remote-records-unreadable||", true),
        (ErrorCode::ReplicaNotAvailable, "||data-not-checked", true),
        (ErrorCode::TopicAuthorizationFailed, "||data-not-checked", false),
    ] {
        let mut fixture = Fixture::new();
        fixture
            .live
            .remote_reads
            .insert(key("orders"), Err(FetchError::Code(code)));
        assert_eq!(fixture.codes(), expected);
        assert_eq!(fixture.compare().awaits_remote, awaits_remote);
    }
}

#[test]
fn deletion_is_a_problem_unless_the_topic_was_already_purged() {
    let mut after = Fixture::new().with_log(70, 100, 100);
    after
        .live
        .retention
        .insert("orders".to_owned(), Ok(Retention::default()));
    for (start, base, expected) in [
        (10, 50, "records-deleted"),
        (30, 50, "log-start-advanced"),
        (50, 50, "records-deleted"),
        (30, 70, "records-deleted"),
    ] {
        let (mut baseline, before) = (online(&[]), Fixture::new().with_log(start, 100, 100));
        baseline.listings.running = listing(&[10, base]);
        baseline.purged = purged_since(&baseline, &before.live);
        assert_eq!(codes(&baseline, &after), expected, "{start} {base}");
    }
}

#[test]
fn follower_may_be_ahead_of_its_leader_after_a_purge() {
    for (purged, start, expected) in [
        ("orders", 30, ""),
        ("orders", 50, "segment-lost"),
        ("other", 30, "segment-lost"),
    ] {
        let mut baseline = online(&[]);
        baseline.listings.running = listing(&[5, 50]);
        baseline.purged.insert(purged.to_owned());
        assert_eq!(
            codes(&baseline, &starting_at([10, start])),
            expected,
            "{purged} {start}"
        );
    }
}

#[test]
fn purge_before_the_recording_shows_in_the_segments() {
    for (bases, expected) in [([0, 50], 1), ([0, 10], 0), ([20, 50], 0)] {
        let mut baseline = online(&[]);
        baseline.listings.stopped = listing(&bases);
        assert_eq!(
            purged_before(&baseline, &Fixture::new().live).len(),
            expected,
            "{bases:?}"
        );
    }
}

#[test]
fn topics_of_a_foreign_key_join_are_repartition_topics() {
    for (topic, expected) in [
        (
            "app-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000015-topic",
            true,
        ),
        ("app-orders-subscription-response-topic", true),
        ("app-subscription-response", false),
        (
            "app-KTABLE-FK-JOIN-SUBSCRIPTION-STATE-STORE-0000000017-changelog",
            false,
        ),
    ] {
        assert_eq!(is_repartition_topic(topic), expected, "{topic}");
    }
}
