//! A copy that is kept in step with ZooKeeper, and does not count yet.

use kraft_bridge_metadata::image::Features;
use proptest::prelude::*;

use crate::diff::Relation;
use crate::parity::Verdict;
use crate::testing::{Pair, Side, Znodes, any_legacy_cluster};

const CLUSTER: &str = r#"
/brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[2,3]}}
/brokers/topics/orders/partitions/0/state @57 {"leader":2,"leader_epoch":9,"isr":[2,3]}
/latest_producer_id_block {"version":1,"broker":1,"block_start":"1000","block_end":"1999"}
"#;

#[test]
fn one_that_is_in_step_is_equal_and_said_not_to_count() {
    let report = Pair::equal(&Znodes::parse(CLUSTER), Side::Shadow).compare();
    assert_eq!(
        (report.relation, report.verdict),
        (Relation::Shadow, Verdict::Equal)
    );
    assert!(
        report
            .notices
            .iter()
            .any(|notice| notice.code == "copy-not-in-force")
    );
}

/// Kafka 4 would start from it.
#[test]
fn nothing_is_established_of_one_that_nobody_keeps_in_step() {
    let mut stopped = Pair::equal(&Znodes::parse(CLUSTER), Side::Shadow);
    let mut given_up = stopped.clone();
    stopped.is_live = false;
    given_up.records.push(Features::going_back().into());
    for pair in [stopped, given_up] {
        assert_eq!(pair.compare().verdict, Verdict::NotEstablished);
    }
}

#[test]
fn nothing_is_explained_by_what_only_controllers_do_that_lead_the_cluster() {
    for (zookeeper, kraft) in [
        ("@57", "@58"),
        (r#""leader":2"#, r#""leader":-1"#),
        (r#""1999""#, r#""2999""#),
        (r#""1000","block_end":"1999""#, r#""0","block_end":"999""#),
    ] {
        let copy = Znodes::parse(&CLUSTER.replace(zookeeper, kraft));
        let report = Pair::new(&Znodes::parse(CLUSTER), &copy, Side::Shadow).compare();
        assert_eq!(report.verdict, Verdict::Different, "{kraft}");
    }
}

proptest! {
    #[test]
    fn no_cluster_differs_from_its_copy(znodes in any_legacy_cluster()) {
        let report = Pair::equal(&znodes, Side::Shadow).compare_with(&Pair::terms());
        prop_assert_eq!(&report.differences, &[]);
    }
}
