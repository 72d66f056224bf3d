//! Whether two sides hold the same, but for what is to be expected.

use kraft_bridge_metadata::image::MetadataImage;

use super::NOW;
use crate::diff::acl_matrix::DecisionOptions;
use crate::diff::{Diff, Item, Kind, Relation, Sink};
use crate::legacy::LegacyCluster;
use crate::translate::project::Projection;

/// All that both sides have a place for.
const KINDS: [Kind; 6] = [
    Kind::Topics,
    Kind::BrokerConfigs,
    Kind::Quotas,
    Kind::Scram,
    Kind::Acls,
    Kind::Tokens,
];

/// Differences that no rule explains.
#[derive(Default)]
struct Unexplained(Vec<Item>);

impl Sink for Unexplained {
    fn item(&mut self, item: Item) {
        if item.rule.is_none() {
            self.0.push(item);
        }
    }

    fn count(&mut self, _: Kind, _: u64, _: u64) {}
}

/// Every difference in dual write that no rule explains.
pub fn differences(observed: &LegacyCluster, wanted: &MetadataImage) -> Vec<Item> {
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
    let mut found = Unexplained::default();
    KINDS.into_iter().for_each(|kind| diff.of(kind, &mut found));
    found.0
}
