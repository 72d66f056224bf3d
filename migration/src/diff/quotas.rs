//! Client quotas.

use super::kind::Kind;
use super::sink::{count, together};
use super::{Diff, Entity, Item, Rule, Sink, Value};
use crate::znode::is_path;

impl Diff<'_> {
    pub(super) fn quotas(&self, sink: &mut dyn Sink) {
        let wanted = self.wanted.quotas();
        for (entity, zookeeper, kraft) in together(self.observed.quotas.iter(), wanted.iter()) {
            let (zookeeper, kraft) = (
                zookeeper.into_iter().flatten(),
                kraft.into_iter().flat_map(|quotas| quotas.iter()),
            );
            for (key, zookeeper, kraft) in together(zookeeper, kraft) {
                sink.count(
                    Kind::Quotas,
                    count(zookeeper.iter().len()),
                    count(kraft.iter().len()),
                );
                let of = || Entity::Quota(entity.clone(), key.clone());
                if let Some(item) = Item::of_value(of, "value", (zookeeper, kraft), Value::shown) {
                    let has_no_znode = !is_path(&item.entity.path());
                    sink.item(item.because(has_no_znode.then_some(Rule::NotRepresentable)));
                }
            }
        }
    }
}
