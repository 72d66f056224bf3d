//! Diffs SCRAM credentials. Everything except the iteration count is secret.

use kraft_bridge_metadata::image;

use super::kind::Kind;
use super::sink::{count, outer_join};
use super::{Diff, DiffItem, DiffSink, DiffValue, Entity, Rule};
use crate::legacy::ScramCredential;
use crate::znode::is_valid_path;

impl Diff<'_> {
    pub(super) fn scram(&self, sink: &mut dyn DiffSink) {
        let (observed, wanted) = (&self.observed.scram, &self.wanted.image.scram);
        sink.count(Kind::Scram, count(observed.len()), count(wanted.len()));
        for (key, zookeeper, kraft) in outer_join(observed.iter(), wanted.iter()) {
            let entity = || Entity::Scram(key.0.clone(), key.1);
            match (zookeeper, kraft) {
                (Some(zookeeper), Some(kraft)) => self.credential(&entity, zookeeper, kraft, sink),
                (Some(zookeeper), None) => {
                    sink.item(DiffItem::missing(entity(), iterations(zookeeper.iterations)))
                }
                (None, Some(kraft)) => {
                    let item = DiffItem::only_in_kraft(entity(), iterations(kraft.iterations));
                    let has_no_znode = !is_valid_path(&entity().path());
                    sink.item(item.with_rule(has_no_znode.then_some(Rule::NotRepresentable)));
                }
                (None, None) => {}
            }
        }
    }

    fn credential(
        &self,
        entity: &dyn Fn() -> Entity,
        zookeeper: &ScramCredential,
        kraft: &image::ScramCredential,
        sink: &mut dyn DiffSink,
    ) {
        for (field, old, new) in [
            ("salt", &zookeeper.salt, &kraft.salt.0),
            ("stored key", &zookeeper.stored_key.0, &kraft.stored_key.0),
            ("server key", &zookeeper.server_key.0, &kraft.server_key.0),
        ] {
            let (old, new) = (self.secret(&[old]), self.secret(&[new]));
            if old != new {
                sink.item(DiffItem::different(entity(), field, old, new));
            }
        }
        let (old, new) = (zookeeper.iterations, kraft.iterations);
        if old != new {
            sink.item(DiffItem::plain(entity(), "iterations", old, new));
        }
    }
}

fn iterations(iterations: i32) -> DiffValue {
    DiffValue::plain(format_args!("a credential with {iterations} iterations"))
}
