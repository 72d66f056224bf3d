//! Plans ACL writes, one znode per resource.

use super::Planner;
use crate::legacy::paths::acl_path;
use crate::legacy::{PatternType, ResourcePattern, acls};
use crate::znode::ZkTransaction;

impl Planner<'_> {
    /// Replaces all entries of a resource, or deletes its znode if it has none.
    pub(super) fn acls(&mut self, pattern: &ResourcePattern) -> ZkTransaction {
        let wanted = self.wanted;
        let path = acl_path(pattern);
        let known = self.observed.acls.contains_key(pattern);
        let mut txn = match wanted.acls().get(pattern) {
            Some(entries) => self.write(path, acls::encode(entries), known),
            None => self.remove(&path, known.then(|| path.clone())),
        };
        let prefix = match pattern.pattern_type {
            PatternType::Literal => "/kafka-acl-changes/acl_changes_",
            PatternType::Prefixed => "/kafka-acl-extended-changes/acl_changes_",
        };
        txn.extend(self.notify(prefix, acls::encode_change(pattern)));
        txn
    }
}
