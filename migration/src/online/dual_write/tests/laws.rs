//! Laws that hold whatever the two sides are.

use std::collections::BTreeMap;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::release::Release;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::subsequence;

use super::{Seen, image, look, observed, options, plan_all};
use crate::legacy::ResourceType;
use crate::online::dual_write::{PlanOptions, UNIT_OPERATIONS_MAX};
use crate::testing::{Side, Znodes, ZooKeeper, any_legacy_cluster, differences};
use crate::znode::layout::TOP_LEVEL;

/// Znodes that say nothing, so that the model does not know of them.
const SAYING_NOTHING: [&str; 12] = [
    "/brokers/topics/a/partitions",
    "/brokers/topics/b/partitions/0",
    "/brokers/topics/b/partitions/1",
    "/config/changes",
    "/config/clients/alice",
    "/config/topics/a",
    "/config/users/alice",
    "/config/users/alice/clients",
    "/delegation_token/tokens",
    "/kafka-acl-changes",
    "/kafka-acl/Topic/orders",
    "/kafka-acl-extended/prefixed/Group",
];

/// The znodes of a ZooKeeper, and a KRaft side that has some of them in common and some not.
fn any_pair() -> impl Strategy<Value = (Znodes, MetadataImage)> {
    let side = prop_oneof![
        3 => Just(Side::DualWrite),
        1 => Just(Side::Copied(Release::V4_3)),
    ];
    let common = vec(prop::bool::weighted(0.7), 1..60);
    let sides = (any_legacy_cluster(), any_legacy_cluster(), common, side);
    sides.prop_map(|(mut zookeeper, mut kraft, common, side)| {
        // Opening passwords takes its time: examples have them.
        for (data, _) in zookeeper.0.values_mut().chain(kraft.0.values_mut()) {
            *data = data.replace("keystore.password", "keystore.type");
        }
        for ((path, znode), is_common) in zookeeper.0.iter().zip(common.iter().cycle()) {
            if *is_common {
                kraft.0.insert(path.clone(), znode.clone());
            }
        }
        (zookeeper, image(&kraft, side))
    })
}

/// The same, with znodes that surprise whoever plans.
fn any_sides() -> impl Strategy<Value = (ZooKeeper, MetadataImage)> {
    let nothing = subsequence(SAYING_NOTHING.to_vec(), 0..=SAYING_NOTHING.len());
    (any_pair(), nothing).prop_map(|((znodes, wanted), nothing)| {
        let mut zookeeper = ZooKeeper::from(&znodes);
        let request = br#"{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[1]}]}"#;
        zookeeper.put("/admin/reassign_partitions", request, 0);
        put_missing(&mut zookeeper, nothing);
        (zookeeper, wanted)
    })
}

fn put_missing<'a>(zookeeper: &mut ZooKeeper, paths: impl IntoIterator<Item = &'a str>) {
    for path in paths {
        if zookeeper.get(path).is_none() {
            zookeeper.put(path, b"", 0);
        }
    }
}

/// Plans and writes until nothing is left to do, or until so many units are applied. Says what is left.
fn write(zookeeper: &mut ZooKeeper, wanted: &MetadataImage, units_max: usize) -> usize {
    let mut left = units_max;
    let mut seen = Seen::default();
    let mut was_refused = true;
    // Each unit may be refused once.
    for _ in 0..200 {
        let plan = plan_all(zookeeper, wanted, &PlanOptions { seen, ..options() });
        if plan.is_empty() {
            return left;
        }
        assert!(was_refused, "planning again gives {plan:?}");
        seen = Seen::default();
        was_refused = false;
        for unit in &plan {
            assert!(unit.len() <= UNIT_OPERATIONS_MAX);
            if left == 0 {
                return 0;
            }
            if zookeeper.multi(&[], unit).is_err() {
                seen = look(zookeeper, unit);
                was_refused = true;
                break;
            }
            left -= 1;
        }
    }
    panic!("never in step");
}

fn payloads(zookeeper: &ZooKeeper) -> BTreeMap<&str, String> {
    let text = |data| String::from_utf8_lossy(data).into_owned();
    zookeeper.iter().map(|(path, data)| (path, text(data))).collect()
}

proptest! {
    #[test]
    fn what_is_planned_makes_both_sides_equal_and_leaves_nothing_to_plan((mut zookeeper, wanted) in any_sides()) {
        write(&mut zookeeper, &wanted, usize::MAX);
        prop_assert_eq!(differences(&observed(&zookeeper), &wanted), []);

        let observed = observed(&zookeeper);
        prop_assert!(observed.pending_deletions.is_empty() && observed.pending_reassignments.is_empty());
        let next = |block: Option<i64>| block.unwrap_or_default();
        let given_out = next(wanted.producer_ids.map(|record| record.next_producer_id.0));
        prop_assert!(next(observed.producer_ids.map(|block| block.last.0 + 1)) >= given_out);
        for (name, topic) in &observed.topics {
            prop_assert!(observed.topic_configs.contains_key(name), "{name}");
            prop_assert!(topic.partitions.values().all(|partition| partition.state.is_some()), "{name}");
        }
    }

    #[test]
    fn nothing_is_refused_where_others_made_what_they_make_and_each_znode_says_something((mut znodes, wanted) in any_pair()) {
        znodes.0.retain(|path, (data, _)| {
            let says_nothing = data.is_empty() || data.contains(r#""config":{}"#) || data.contains(r#""acls":[]"#);
            !says_nothing || path.starts_with("/admin")
        });
        let mut zookeeper = ZooKeeper::from(&znodes);
        put_missing(&mut zookeeper, TOP_LEVEL);
        put_missing(&mut zookeeper, ["/latest_producer_id_block"]);
        let before = observed(&zookeeper);
        if !before.acls.is_empty() {
            let types = ResourceType::ALL.iter().map(|resource_type| resource_type.name());
            for path in types.flat_map(|name| [format!("/kafka-acl/{name}"), format!("/kafka-acl-extended/prefixed/{name}")]) {
                put_missing(&mut zookeeper, [&*path]);
            }
            put_missing(&mut zookeeper, ["/kafka-acl-changes", "/kafka-acl-extended-changes"]);
        }
        if !before.tokens.is_empty() {
            put_missing(&mut zookeeper, ["/delegation_token/token_changes"]);
        }
        for unit in plan_all(&zookeeper, &wanted, &options()) {
            prop_assert_eq!(zookeeper.multi(&[], &unit), Ok(()), "{:?}", unit);
        }
    }

    #[test]
    fn a_crash_after_any_unit_leads_to_the_same_tree((zookeeper, wanted) in any_sides(), crash in 0..30usize) {
        let (mut whole, mut crashed) = (zookeeper.clone(), zookeeper);
        write(&mut whole, &wanted, usize::MAX);
        write(&mut crashed, &wanted, crash);
        write(&mut crashed, &wanted, usize::MAX);
        prop_assert_eq!(payloads(&crashed), payloads(&whole));
    }
}
