//! Checks that ZooKeeper and KRaft are equal, apart from expected differences.

use kraft_bridge_metadata::image::MetadataImage;

use super::NOW;
use crate::diff::acl_matrix::DecisionOptions;
use crate::diff::{Diff, DiffItem, DiffSink, Kind, Relation};
use crate::legacy::LegacyCluster;
use crate::translate::project::Projection;

/// The kinds that both ZooKeeper and KRaft can store.
const KINDS: [Kind; 6] = [
    Kind::Topics,
    Kind::BrokerConfigs,
    Kind::Quotas,
    Kind::Scram,
    Kind::Acls,
    Kind::Tokens,
];

/// A sink that collects the differences that no rule explains.
#[derive(Default)]
struct UnexplainedSink(Vec<DiffItem>);

impl DiffSink for UnexplainedSink {
    fn item(&mut self, item: DiffItem) {
        if item.rule.is_none() {
            self.0.push(item);
        }
    }

    fn count(&mut self, _: Kind, _: u64, _: u64) {}
}

/// Returns the differences that no rule explains in dual write.
pub fn differences(observed: &LegacyCluster, wanted: &MetadataImage) -> Vec<DiffItem> {
    let diff = Diff {
        observed,
        wanted: &Projection::new(wanted),
        kraft_cluster_id: None,
        relation: Relation::DualWrite,
        now: NOW,
        decisions: &DecisionOptions::default(),
        min_insync_replicas: None,
        salt: [7; 32],
    };
    let mut found = UnexplainedSink::default();
    KINDS.into_iter().for_each(|kind| diff.for_kind(kind, &mut found));
    found.0
}
