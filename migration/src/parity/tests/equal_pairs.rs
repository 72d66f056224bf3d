//! Property tests: equal sides produce no differences, for any cluster and release.

use kraft_bridge_diagnostics::Severity;
use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::Offset;
use proptest::prelude::*;
use proptest::sample::select;

use crate::parity::Verdict;
use crate::testing::{ClusterPair, KraftOrigin, any_legacy_cluster};

/// Generates a way of creating the KRaft side.
pub(super) fn any_side() -> impl Strategy<Value = KraftOrigin> {
    prop_oneof![
        4 => select(&Release::ALL[..]).prop_map(KraftOrigin::Copied),
        1 => Just(KraftOrigin::DualWrite),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_100, ..ProptestConfig::default() })]

    #[test]
    fn equal_pair_has_no_differences(znodes in any_legacy_cluster(), side in any_side()) {
        let pair = ClusterPair::equal(&znodes, side);
        prop_assert!(pair.findings.iter().all(|finding| finding.severity < Severity::Blocker), "{:?}", pair.findings);
        let report = pair.compare_with(&ClusterPair::options());
        prop_assert_eq!(&report.differences, &[]);
        prop_assert_eq!(report.verdict, Verdict::Equal);
        if report.explained.is_empty() {
            prop_assert_eq!(report.zookeeper.digest, report.kraft.digest);
        }
    }
}

proptest! {
    #[test]
    fn encoded_records_replay_to_same_image(znodes in any_legacy_cluster(), side in any_side()) {
        let pair = ClusterPair::equal(&znodes, side);
        let mut replay = Replay::default();
        for record in &pair.records {
            // The offset is irrelevant here.
            replay.push(Offset(7), record.clone()).unwrap();
        }
        let decoded = pair.replay();
        prop_assert_eq!(replay.image(), decoded.image());
    }
}
