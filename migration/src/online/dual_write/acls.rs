//! ACLs, resource by resource.

use super::Planner;
use crate::legacy::paths::acl_path;
use crate::legacy::{PatternType, ResourcePattern, acls};
use crate::znode::Unit;

impl Planner<'_> {
    /// All entries of a resource, or none: a write replaces them.
    pub(super) fn acls(&mut self, pattern: &ResourcePattern) -> Unit {
        let wanted = self.wanted;
        let path = acl_path(pattern);
        let known = self.observed.acls.contains_key(pattern);
        let mut unit = match wanted.acls().get(pattern) {
            Some(entries) => self.write(path, acls::encode(entries), known),
            None => self.remove(&path, known.then(|| path.clone())),
        };
        let prefix = match pattern.pattern_type {
            PatternType::Literal => "/kafka-acl-changes/acl_changes_",
            PatternType::Prefixed => "/kafka-acl-extended-changes/acl_changes_",
        };
        unit.extend(self.notify(prefix, acls::encode_change(pattern)));
        unit
    }
}
