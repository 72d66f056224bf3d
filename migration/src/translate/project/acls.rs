//! Groups the ACLs of an image by resource.

use kraft_bridge_metadata::image::MetadataImage;

use crate::legacy::{Acl, AclOperation, AclPermission, Acls, PatternType, ResourcePattern, ResourceType};

/// The fields of a [`ResourcePattern`] and of an [`Acl`], borrowed and in their sort order.
type Entry<'a> = (
    (ResourceType, PatternType, &'a str),
    (&'a str, &'a str, AclOperation, AclPermission),
);

/// Returns the distinct ACLs of an image, in the order of [`Acls`].
pub(super) fn sorted(image: &MetadataImage) -> Vec<Entry<'_>> {
    let entries = image.acls.values().map(|acl| {
        let pattern = (acl.resource_type, acl.pattern_type, &*acl.resource_name);
        (
            pattern,
            (&*acl.principal, &*acl.host, acl.operation, acl.permission_type),
        )
    });
    let mut entries: Vec<Entry<'_>> = entries.collect();
    entries.sort_unstable();
    entries.dedup();
    entries
}

/// Returns true if [`group`] would return `acls`.
pub(super) fn equal(entries: &[Entry<'_>], acls: &Acls) -> bool {
    let flattened = acls.iter().flat_map(|(pattern, acls)| {
        let pattern = (pattern.resource_type, pattern.pattern_type, &*pattern.name);
        acls.iter().map(move |acl| {
            (
                pattern,
                (&*acl.principal, &*acl.host, acl.operation, acl.permission),
            )
        })
    });
    acls.values().all(|acls| !acls.is_empty()) && flattened.eq(entries.iter().copied())
}

/// Groups sorted entries by resource.
pub(super) fn group(entries: &[Entry<'_>]) -> Acls {
    let acl = |&(_, (principal, host, operation, permission)): &Entry<'_>| Acl {
        principal: principal.to_owned(),
        host: host.to_owned(),
        operation,
        permission,
    };
    let resource = |entries: &[Entry<'_>]| {
        let (resource_type, pattern_type, name) = entries[0].0;
        let pattern = ResourcePattern {
            resource_type,
            pattern_type,
            name: name.to_owned(),
        };
        (pattern, entries.iter().map(acl).collect())
    };
    entries.chunk_by(|a, b| a.0 == b.0).map(resource).collect()
}
