//! Access control entries.

use kraft_bridge_protocol::Uuid;
use rpds::RedBlackTreeMapSync;

use super::ReplayError;
use crate::acls::{Acl, ResourcePattern};
use crate::authorizer::AclIndex;
use crate::records::AccessControlEntryRecord;

/// Entries by id, which are found by what they say as well: there may be many, and they change one by one.
#[derive(Clone, Debug, Default)]
pub struct Acls {
    by_id: RedBlackTreeMapSync<Uuid, AccessControlEntryRecord>,
    index: AclIndex,
}

/// What is found follows from what there is.
impl PartialEq for Acls {
    fn eq(&self, other: &Acls) -> bool {
        self.by_id == other.by_id
    }
}

impl Acls {
    /// The entry of this id.
    pub fn get(&self, id: Uuid) -> Option<&AccessControlEntryRecord> {
        self.by_id.get(&id)
    }

    /// All entries, by id.
    pub fn values(&self) -> impl Iterator<Item = &AccessControlEntryRecord> {
        self.by_id.values()
    }

    /// The entries whose pattern matches this name, of every type of resource.
    pub fn matching(&self, name: &str) -> impl Iterator<Item = &AccessControlEntryRecord> {
        let ids = self.index.matching(name);
        ids.map(|id| &self.by_id[&id])
    }

    /// Whether an entry says the same as this one, whatever their ids.
    pub fn say(&self, entry: &AccessControlEntryRecord) -> bool {
        let (pattern, acl) = parts(entry);
        self.index.contains(&pattern, &acl)
    }

    /// What an authorizer decides by.
    pub fn index(&self) -> &AclIndex {
        &self.index
    }

    /// What each entry says, with the resources that it is about.
    pub fn by_pattern(&self) -> impl Iterator<Item = (ResourcePattern, Acl)> {
        self.values().map(parts)
    }

    pub(super) fn set(&mut self, entry: AccessControlEntryRecord) {
        // Nobody gives an id twice. If it were so, the last one would count.
        drop(self.remove(entry.id));
        let (pattern, acl) = parts(&entry);
        self.index.add(pattern, acl, entry.id);
        self.by_id.insert_mut(entry.id, entry);
    }

    pub(super) fn remove(&mut self, id: Uuid) -> Result<(), ReplayError> {
        let entry = self.by_id.get(&id).ok_or(ReplayError::UnknownAcl { id })?;
        let (pattern, acl) = parts(entry);
        self.index.remove(&pattern, acl, id);
        self.by_id.remove_mut(&id);
        Ok(())
    }
}

fn parts(entry: &AccessControlEntryRecord) -> (ResourcePattern, Acl) {
    let pattern = ResourcePattern {
        resource_type: entry.resource_type,
        pattern_type: entry.pattern_type,
        name: entry.resource_name.clone(),
    };
    let acl = Acl {
        principal: entry.principal.clone(),
        host: entry.host.clone(),
        operation: entry.operation,
        permission: entry.permission_type,
    };
    (pattern, acl)
}
