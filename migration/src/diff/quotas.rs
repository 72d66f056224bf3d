//! Diffs client quotas.

use super::kind::Kind;
use super::sink::outer_join;
use super::{Diff, DiffItem, DiffSink, DiffValue, Entity, Rule};
use crate::znode::is_valid_path;

impl Diff<'_> {
    pub(super) fn quotas(&self, sink: &mut dyn DiffSink) {
        let wanted = self.wanted.quotas();
        for (entity, zookeeper, kraft) in outer_join(self.observed.quotas.iter(), wanted.iter()) {
            let (zookeeper, kraft) = (
                zookeeper.into_iter().flatten(),
                kraft.into_iter().flat_map(|quotas| quotas.iter()),
            );
            for (key, zookeeper, kraft) in outer_join(zookeeper, kraft) {
                sink.count_present(Kind::Quotas, zookeeper.is_some(), kraft.is_some());
                let quota = || Entity::Quota(entity.clone(), key.clone());
                if let Some(item) =
                    DiffItem::from_values(quota, "value", (zookeeper, kraft), DiffValue::plain)
                {
                    let has_no_znode = !is_valid_path(&item.entity.path());
                    sink.item(item.with_rule(has_no_znode.then_some(Rule::NotRepresentable)));
                }
            }
        }
    }
}
