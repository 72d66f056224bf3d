//! Access control entries.

use std::sync::OnceLock;

use kraft_bridge_protocol::Uuid;
use rpds::RedBlackTreeMapSync;

use super::ReplayError;
use crate::acls::{Acl, ResourcePattern};
use crate::authorizer::AclIndex;
use crate::records::AccessControlEntryRecord;

/// ACLs by id, with an index by content that is updated incrementally.
#[derive(Clone, Debug)]
pub struct Acls {
    by_id: RedBlackTreeMapSync<Uuid, AccessControlEntryRecord>,
    index: OnceLock<AclIndex>,
}

/// The index exists from the start, so that clones share it.
impl Default for Acls {
    fn default() -> Acls {
        Acls {
            index: AclIndex::default().into(),
            ..Acls::without_index()
        }
    }
}

/// The index is derived from `by_id`, so it is not compared.
impl PartialEq for Acls {
    fn eq(&self, other: &Acls) -> bool {
        self.by_id == other.by_id
    }
}

impl Acls {
    /// Creates an empty set whose index is built on its first use.
    pub(super) fn without_index() -> Acls {
        Acls {
            by_id: RedBlackTreeMapSync::new_sync(),
            index: OnceLock::new(),
        }
    }

    /// Returns the entry with this id.
    pub fn get(&self, id: Uuid) -> Option<&AccessControlEntryRecord> {
        self.by_id.get(&id)
    }

    /// Returns all entries, ordered by id.
    pub fn values(&self) -> impl Iterator<Item = &AccessControlEntryRecord> {
        self.by_id.values()
    }

    /// Returns the entries whose pattern matches this name, for all resource types.
    pub fn matching(&self, name: &str) -> impl Iterator<Item = &AccessControlEntryRecord> {
        let ids = self.index().matching(name);
        ids.map(|id| &self.by_id[&id])
    }

    /// Returns true if an identical entry exists, ignoring ids.
    pub fn contains_binding(&self, entry: &AccessControlEntryRecord) -> bool {
        let (pattern, acl) = entry.parts();
        self.index().contains(&pattern, &acl)
    }

    /// Returns the index that an authorizer uses.
    pub fn index(&self) -> &AclIndex {
        self.index.get_or_init(|| {
            let mut index = AclIndex::default();
            self.values().for_each(|entry| add(&mut index, entry));
            index
        })
    }

    pub(super) fn set(&mut self, entry: AccessControlEntryRecord) {
        // Ids are never reused. If one were, the last record would win.
        drop(self.remove(entry.id));
        if let Some(index) = self.index.get_mut() {
            add(index, &entry);
        }
        self.by_id.insert_mut(entry.id, entry);
    }

    pub(super) fn remove(&mut self, id: Uuid) -> Result<(), ReplayError> {
        let entry = self.by_id.get(&id).ok_or(ReplayError::UnknownAcl { id })?;
        if let Some(index) = self.index.get_mut() {
            let (pattern, acl) = entry.parts();
            index.remove(&pattern, acl, id);
        }
        self.by_id.remove_mut(&id);
        Ok(())
    }
}

fn add(index: &mut AclIndex, entry: &AccessControlEntryRecord) {
    let (pattern, acl) = entry.parts();
    index.add(pattern, acl, entry.id);
}

impl AccessControlEntryRecord {
    /// Returns the entry as a resource pattern and an ACL.
    pub fn parts(&self) -> (ResourcePattern, Acl) {
        let pattern = ResourcePattern {
            resource_type: self.resource_type,
            pattern_type: self.pattern_type,
            name: self.resource_name.clone(),
        };
        let acl = Acl {
            principal: self.principal.clone(),
            host: self.host.clone(),
            operation: self.operation,
            permission: self.permission_type,
        };
        (pattern, acl)
    }
}
