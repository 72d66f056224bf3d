//! Tests for a shadow copy, which is kept in sync while ZooKeeper is the source of truth.

use kraft_bridge_metadata::image::Features;
use proptest::prelude::*;

use crate::diff::Relation;
use crate::parity::Verdict;
use crate::testing::{ClusterPair, KraftOrigin, Znodes, any_legacy_cluster};

const CLUSTER: &str = r#"
/brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[2,3]}}
/brokers/topics/orders/partitions/0/state @57 {"leader":2,"leader_epoch":9,"isr":[2,3]}
/latest_producer_id_block {"version":1,"broker":1,"block_start":"1000","block_end":"1999"}
"#;

#[test]
fn synced_copy_is_equal_and_reported_as_not_authoritative() {
    let report = ClusterPair::equal(&Znodes::parse(CLUSTER), KraftOrigin::Shadow).compare();
    assert_eq!(
        (report.relation, report.verdict),
        (Relation::Shadow, Verdict::Equal)
    );
    assert!(
        report
            .notices
            .iter()
            .any(|notice| notice.code == "kraft-not-authoritative")
    );
}

#[test]
fn copy_without_topics_equals_only_its_own_cluster() {
    let cluster = |id: &str| Znodes::parse(&format!(r#"/cluster/id {{"version":"1","id":"{id}"}}"#));
    for (zookeeper, verdict) in [
        (cluster("own"), Verdict::Equal),
        (cluster("other"), Verdict::Different),
        (Znodes::default(), Verdict::Inconclusive),
    ] {
        let pair = ClusterPair::new(&zookeeper, &cluster("own"), KraftOrigin::Shadow);
        assert_eq!(pair.compare().verdict, verdict);
    }
}

/// Kafka 4 would start from such a stale copy.
#[test]
fn copy_that_is_not_kept_in_sync_is_inconclusive() {
    let mut stopped = ClusterPair::equal(&Znodes::parse(CLUSTER), KraftOrigin::Shadow);
    let mut rolled_back = stopped.clone();
    stopped.is_live = false;
    rolled_back.records.push(Features::rollback_record().into());
    for pair in [stopped, rolled_back] {
        assert_eq!(pair.compare().verdict, Verdict::Inconclusive);
    }
}

#[test]
fn post_migration_rules_do_not_apply_to_shadow_copy() {
    for (zookeeper, kraft) in [
        ("@57", "@58"),
        (r#""leader":2"#, r#""leader":-1"#),
        (r#""1999""#, r#""2999""#),
        (r#""1000","block_end":"1999""#, r#""0","block_end":"999""#),
    ] {
        let copy = Znodes::parse(&CLUSTER.replace(zookeeper, kraft));
        let report = ClusterPair::new(&Znodes::parse(CLUSTER), &copy, KraftOrigin::Shadow).compare();
        assert_eq!(report.verdict, Verdict::Different, "{kraft}");
    }
}

proptest! {
    #[test]
    fn any_cluster_equals_its_copy(znodes in any_legacy_cluster()) {
        let report = ClusterPair::equal(&znodes, KraftOrigin::Shadow).compare_with(&ClusterPair::options());
        prop_assert_eq!(&report.differences, &[]);
    }
}
