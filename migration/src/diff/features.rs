//! Diffs finalized features.

use super::kind::Kind;
use super::sink::{count, outer_join};
use super::{Diff, DiffItem, DiffSink, DiffValue, Entity, Rule};

impl Diff<'_> {
    pub(super) fn features(&self, sink: &mut dyn DiffSink) {
        let (observed, wanted) = (&self.observed.features, &self.wanted.image.features.levels);
        sink.count(Kind::Features, count(observed.len()), count(wanted.len()));
        for (name, zookeeper, kraft) in outer_join(observed.iter(), wanted.iter()) {
            let rule = zookeeper.is_none().then_some(Rule::KraftOnly);
            let entity = || Entity::Feature(name.clone());
            if let Some(item) = DiffItem::from_values(entity, "level", (zookeeper, kraft), DiffValue::plain) {
                sink.item(item.with_rule(rule));
            }
        }
    }
}
