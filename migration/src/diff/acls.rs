//! Diffs access control entries. ACL ids exist only in KRaft and are ignored.

use itertools::Itertools;
use kraft_bridge_metadata::acls::{Acl, AclSet, ResourcePattern};
use kraft_bridge_metadata::zookeeper::is_znode_name;

use super::kind::Kind;
use super::sink::{count, outer_join};
use super::{Diff, DiffItem, DiffSink, DiffValue, Entity, Rule};

impl Diff<'_> {
    pub(super) fn acls(&self, sink: &mut dyn DiffSink) {
        for (pattern, zookeeper, kraft) in outer_join(self.observed.acls.iter(), self.wanted.acls().iter()) {
            diff_resource(pattern, zookeeper, kraft, sink);
        }
    }
}

fn diff_resource(
    pattern: &ResourcePattern,
    zookeeper: Option<&AclSet>,
    kraft: Option<&AclSet>,
    sink: &mut dyn DiffSink,
) {
    let len = |acls: Option<&AclSet>| count(acls.map_or(0, |acls| acls.len()));
    sink.count(Kind::Acls, len(zookeeper), len(kraft));
    if zookeeper == kraft {
        return;
    }
    let empty = AclSet::default();
    let (zookeeper, kraft) = (zookeeper.unwrap_or(&empty), kraft.unwrap_or(&empty));
    let mut only_in_kraft: Vec<&Acl> = kraft.difference(zookeeper).collect();
    for acl in zookeeper.difference(kraft) {
        let entity = Entity::Acl(pattern.clone(), acl.clone());
        let changed = only_in_kraft
            .extract_if(.., |other| changed_field(acl, other).is_some())
            .next();
        let item = match changed.and_then(|other| changed_field(acl, other)) {
            Some((field, old, new)) => DiffItem::plain(entity, field, old, new),
            None => DiffItem::missing(entity, DiffValue::plain(acl)),
        };
        sink.item(item);
    }
    let has_no_znode = !is_znode_name(&pattern.name);
    for acl in only_in_kraft {
        let item = DiffItem::only_in_kraft(Entity::Acl(pattern.clone(), acl.clone()), DiffValue::plain(acl));
        sink.item(item.with_rule(has_no_znode.then_some(Rule::NotRepresentable)));
    }
}

/// Returns the only field in which two entries differ, with both values; `None` if several differ.
fn changed_field<'a>(a: &'a Acl, b: &'a Acl) -> Option<(&'static str, &'a str, &'a str)> {
    let fields = [
        ("principal", a.principal.as_str(), b.principal.as_str()),
        ("host", a.host.as_str(), b.host.as_str()),
        ("operation", a.operation.name(), b.operation.name()),
        ("permission", a.permission.name(), b.permission.name()),
    ];
    fields.into_iter().filter(|(_, a, b)| a != b).exactly_one().ok()
}
