//! The comparison of each replica, in the data check and after a restart.

use std::collections::BTreeSet;

use kraft_bridge_log_dir::listing::BrokerListing;
use serde_json::json;

use super::*;
use crate::data::compare::Rule;
use crate::data::replicas::Retained;
use crate::data::restart::record::Replica;
use crate::data::{Listing, Restart};

/// Returns a cluster whose leader and follower of `orders-0` start at these offsets.
pub(super) fn starting_at(starts: [i64; 2]) -> Fixture {
    let mut fixture = Fixture::new().with_log(starts[0], 100, 100);
    let live = &mut fixture.live;
    for (replicas, start) in live.replicas.values_mut().zip(starts) {
        replicas.insert(key("orders"), Ok(replica(start)));
    }
    live.retention
        .insert("orders".to_owned(), Ok(Retention::default()));
    let retained = Retained {
        offset: Offset(starts[0]),
        timestamp: Timestamp(1_000),
    };
    live.retained.insert(key("orders"), Ok(retained));
    fixture
}

fn listing(bases: &[i64], created: u64) -> BrokerListing {
    let segments = Vec::from_iter(
        bases
            .iter()
            .map(|base| json!({"base": base, "bytes": [9, 0], "created": created})),
    );
    serde_json::from_value(json!({"orders-0": {"highWatermark": 100, "segments": segments}})).unwrap()
}

fn leader<'a>(key: &'a TopicPartition, fixture: &'a Fixture, listing: &'a BrokerListing) -> Replica<'a> {
    Replica {
        broker: BROKERS[0],
        key,
        live: &fixture.live,
        listing: Some(listing),
        now: NOW,
    }
}

#[test]
fn follower_may_lack_only_what_retention_explains() {
    for (milliseconds, bytes, is_tiered, expected) in [
        (None, None, false, "segment-lost||"),
        (Some(9_000), Some(501), false, "segment-lost||"),
        (Some(4_000), None, false, "||"),
        (None, Some(500), false, "||"),
        (None, None, true, "||"),
    ] {
        let mut fixture = starting_at([10, 100]);
        let retention = Retention {
            milliseconds,
            bytes,
            is_tiered,
            is_compacted: false,
        };
        fixture.live.retention.insert("orders".to_owned(), Ok(retention));
        assert_eq!(fixture.codes(), expected, "{retention:?}");
    }
}

#[test]
fn restart_distinguishes_losses_from_deletions() {
    let key = key("orders");
    let before = leader(&key, &starting_at([10; 2]), &listing(&[5, 40, 80], 1))
        .record(None, &BTreeSet::new())
        .unwrap();
    for (cause, start, epoch_end, bases, loss, repair) in [
        ("nothing", 10, 100, &[5, 40, 80][..], None, None),
        ("DeleteRecords", 50, 100, &[40, 80], None, None),
        ("lost checkpoint", 5, 100, &[5, 40, 80], None, Some(Offset(10))),
        ("restored backup", 0, 100, &[0, 5, 40, 80], None, None),
        ("oldest", 40, 100, &[40, 80], Some(Rule::RecordsDeleted), None),
        ("middle", 10, 100, &[5, 80], Some(Rule::SegmentLost), None),
        ("newest", 10, 80, &[5, 40], Some(Rule::RecordsLost), None),
    ] {
        let (fixture, listing) = (
            starting_at([start; 2]).with_log(start, epoch_end, 100),
            listing(bases, 1),
        );
        let after = leader(&key, &fixture, &listing);
        assert_eq!(after.loss(&before).unwrap().map(|it| it.rule), loss, "{cause}");
        assert_eq!(after.forgotten_start(&before), repair, "{cause}");
    }

    let (fixture, other_files) = (starting_at([5; 2]), listing(&[5, 40, 80], 2));
    let after = leader(&key, &fixture, &other_files);
    assert!(after.is_copied(&before) && after.forgotten_start(&before).is_none());
}

#[test]
fn loss_of_a_follower_outlasts_its_restart_and_blocks_its_leader() {
    let stop = |broker, starts, records: &BTreeMap<_, _>| {
        let restart = Restart {
            brokers: &[broker],
            listing: &Listing::default(),
            records,
        };
        restart.record(&starting_at(starts).live, &BTreeSet::new(), NOW)
    };
    let intact = stop(BROKERS[1], [10, 10], &BTreeMap::new()).records;
    let damaged = stop(BROKERS[1], [10, 100], &intact).records;
    let found = stop(BROKERS[0], [10, 100], &damaged).found;
    assert!(found.iter().any(|(_, it)| it.rule == Rule::ReplicaIncomplete));
}

#[test]
fn loss_spreads_from_a_current_or_preferred_leader() {
    let (key, [own, other]) = (key("orders"), BROKERS);
    let before = leader(&key, &starting_at([10; 2]), &listing(&[5, 40], 1))
        .record(None, &BTreeSet::new())
        .unwrap();
    for (current, preferred, starts, spreads) in [
        (other, own, [40, 10], true),
        (own, other, [40, 10], true),
        (other, other, [40, 10], false),
        // No copy is left.
        (own, own, [40, 40], false),
        // DeleteRecords has not reached the follower yet.
        (own, own, [50, 10], false),
    ] {
        let (mut fixture, listing) = (starting_at(starts), listing(&[40], 1));
        let partition = fixture.live_orders();
        partition.leader = Some(current);
        partition.replicas.sort_by_key(|id| *id != preferred);
        let loss = leader(&key, &fixture, &listing).spreading_loss(&before);
        assert_eq!(loss.is_some(), spreads, "{current} {preferred} {starts:?}");
    }
}

#[test]
fn restarted_replica_may_be_ahead_of_its_leader_after_a_purge() {
    let key = key("orders");
    for (purged, start, is_lost) in [("orders", 30, false), ("orders", 40, true), ("other", 30, true)] {
        let before = leader(&key, &starting_at([10; 2]), &listing(&[5, 40], 1))
            .record(None, &[purged.to_owned()].into())
            .unwrap();
        let mut fixture = starting_at([10, start]);
        fixture.live_orders().replicas.reverse();
        let preferred = Replica {
            broker: BROKERS[1],
            key: &key,
            live: &fixture.live,
            listing: None,
            now: NOW,
        };
        let losses = [
            preferred.loss(&before).unwrap(),
            preferred.spreading_loss(&before),
        ];
        assert_eq!(losses.map(|it| it.is_some()), [is_lost; 2], "{purged} {start}");
    }
}
