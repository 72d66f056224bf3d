//! Diffs the producer id allocation and the cluster id.

use super::kind::Kind;
use super::{Diff, DiffItem, DiffSink, DiffValue, Entity, Rule};
use crate::translate::ids;

impl Diff<'_> {
    /// Compares the end of ZooKeeper's last allocated block with the start of KRaft's next one. Reusing an id
    /// would attribute one producer's records to another.
    pub(super) fn producer_ids(&self, sink: &mut dyn DiffSink) {
        let zookeeper = self.observed.producer_ids.map(|block| block.last.0 + 1);
        let record = self.wanted.image.producer_ids.as_ref();
        let kraft = record.map(|record| record.next_producer_id.0);
        sink.count_present(Kind::ProducerIds, zookeeper.is_some(), kraft.is_some());
        let values = (zookeeper, kraft);
        if let Some(item) = DiffItem::from_values(|| Entity::ProducerIds, "next id", values, DiffValue::plain)
        {
            sink.item(item.with_rule(self.producer_ids_rule(zookeeper, kraft)));
        }
    }

    fn producer_ids_rule(&self, zookeeper: Option<i64>, kraft: Option<i64>) -> Option<Rule> {
        if self.is_copied() {
            return (kraft > zookeeper).then_some(Rule::ProducerIdsAdvanced);
        }
        // No other rule may explain a lower id in KRaft, because ids would be reused.
        let block_start = self.observed.producer_ids.map(|block| block.first.0);
        (!self.is_translated() && kraft.is_some() && block_start == kraft).then_some(Rule::ProducerIdsAhead)
    }

    /// Compares the cluster ids, which detects a log directory or quorum of a different cluster.
    pub(super) fn cluster_id(&self, sink: &mut dyn DiffSink) {
        let (zookeeper, kraft) = (ids::cluster_id(self.observed), self.kraft_cluster_id);
        sink.count_present(Kind::ClusterId, zookeeper.is_some(), kraft.is_some());
        if let Some((old, new)) = zookeeper.zip(kraft).filter(|(old, new)| old != new) {
            sink.item(DiffItem::plain(Entity::ClusterId, "id", old.as_str(), new));
        }
    }
}
