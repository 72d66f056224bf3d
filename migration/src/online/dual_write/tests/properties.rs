//! Properties of plans that hold for any ZooKeeper and KRaft state.

use std::collections::BTreeMap;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::release::Release;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::subsequence;

use super::{SeenZnodes, image, observed, options, plan_all, read_back};
use crate::legacy::ResourceType;
use crate::online::dual_write::{PlanOptions, TXN_OPERATIONS_MAX};
use crate::testing::{KraftOrigin, Znodes, ZooKeeper, any_legacy_cluster, differences};
use crate::znode::layout::TOP_LEVEL;

/// Znodes without content, which the model omits.
const EMPTY_ZNODES: [&str; 12] = [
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

/// Generates ZooKeeper znodes and a KRaft image that shares some of them.
fn any_pair() -> impl Strategy<Value = (Znodes, MetadataImage)> {
    let side = prop_oneof![
        3 => Just(KraftOrigin::DualWrite),
        1 => Just(KraftOrigin::Copied(Release::V4_3)),
    ];
    let common = vec(prop::bool::weighted(0.7), 1..60);
    let sides = (any_legacy_cluster(), any_legacy_cluster(), common, side);
    sides.prop_map(|(mut zookeeper, mut kraft, common, side)| {
        // Decrypting passwords is slow; the example tests cover them.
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

/// Like `any_pair`, plus znodes that the planner does not expect.
fn any_sides() -> impl Strategy<Value = (ZooKeeper, MetadataImage)> {
    let empty = subsequence(EMPTY_ZNODES.to_vec(), 0..=EMPTY_ZNODES.len());
    (any_pair(), empty).prop_map(|((znodes, wanted), empty)| {
        let mut zookeeper = ZooKeeper::from(&znodes);
        let request = br#"{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[1]}]}"#;
        zookeeper.put("/admin/reassign_partitions", request, 0);
        put_missing(&mut zookeeper, empty);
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

/// Plans and writes until in sync or `txns_max` transactions are applied. Returns the unused budget.
fn write(zookeeper: &mut ZooKeeper, wanted: &MetadataImage, txns_max: usize) -> usize {
    let mut remaining = txns_max;
    let mut seen = SeenZnodes::default();
    let mut was_rejected = true;
    // Each transaction may be rejected once.
    for _ in 0..200 {
        let plan = plan_all(zookeeper, wanted, &PlanOptions { seen, ..options() });
        if plan.is_empty() {
            return remaining;
        }
        assert!(was_rejected, "planning again yields {plan:?}");
        seen = SeenZnodes::default();
        was_rejected = false;
        for txn in &plan {
            assert!(txn.len() <= TXN_OPERATIONS_MAX);
            if remaining == 0 {
                return 0;
            }
            if zookeeper.multi(&[], txn).is_err() {
                seen = read_back(zookeeper, txn);
                was_rejected = true;
                break;
            }
            remaining -= 1;
        }
    }
    panic!("did not converge");
}

fn payloads(zookeeper: &ZooKeeper) -> BTreeMap<&str, String> {
    let text = |data| String::from_utf8_lossy(data).into_owned();
    zookeeper.iter().map(|(path, data)| (path, text(data))).collect()
}

proptest! {
    #[test]
    fn applied_plan_leaves_no_differences((mut zookeeper, wanted) in any_sides()) {
        write(&mut zookeeper, &wanted, usize::MAX);
        prop_assert_eq!(differences(&observed(&zookeeper), &wanted), []);

        let observed = observed(&zookeeper);
        prop_assert!(observed.pending_deletions.is_empty() && observed.pending_reassignments.is_empty());
        let next = |block: Option<i64>| block.unwrap_or_default();
        let allocated = next(wanted.producer_ids.map(|record| record.next_producer_id.0));
        prop_assert!(next(observed.producer_ids.map(|block| block.last.0 + 1)) >= allocated);
        for (name, topic) in &observed.topics {
            prop_assert!(observed.topic_configs.contains_key(name), "{name}");
            prop_assert!(topic.partitions.values().all(|partition| partition.state.is_some()), "{name}");
        }
    }

    #[test]
    fn plan_is_never_rejected_on_a_regular_tree((mut znodes, wanted) in any_pair()) {
        znodes.0.retain(|path, (data, _)| {
            let is_empty = data.is_empty() || data.contains(r#""config":{}"#) || data.contains(r#""acls":[]"#);
            !is_empty || path.starts_with("/admin")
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
        for txn in plan_all(&zookeeper, &wanted, &options()) {
            prop_assert_eq!(zookeeper.multi(&[], &txn), Ok(()), "{:?}", txn);
        }
    }

    #[test]
    fn crash_after_any_transaction_yields_same_tree((zookeeper, wanted) in any_sides(), crash in 0..30usize) {
        let (mut uninterrupted, mut crashed) = (zookeeper.clone(), zookeeper);
        write(&mut uninterrupted, &wanted, usize::MAX);
        write(&mut crashed, &wanted, crash);
        write(&mut crashed, &wanted, usize::MAX);
        prop_assert_eq!(payloads(&crashed), payloads(&uninterrupted));
    }
}
