//! An index of ACLs by resource type, resource name and principal.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use kraft_bridge_protocol::Uuid;
use rpds::RedBlackTreeMapSync;

use super::AuthorizerMode;
use super::lookup::{AclLookup, matching};
use crate::acls::{Acl, ResourcePattern};
use crate::records::{PatternType, ResourceType};

/// ACLs of all resource types. Clones share structure, so they stay cheap after changes.
#[derive(Clone, Debug, Default)]
pub struct AclIndex(BTreeMap<(ResourceType, PatternType), Patterns>);

/// Collects ACLs that have no ids.
impl FromIterator<(ResourcePattern, Acl)> for AclIndex {
    fn from_iter<I: IntoIterator<Item = (ResourcePattern, Acl)>>(acls: I) -> AclIndex {
        let mut index = AclIndex::default();
        for (pattern, acl) in acls {
            index.add(pattern, acl, Uuid::ZERO);
        }
        index
    }
}

impl AclIndex {
    /// Adds an ACL. Identical ACLs with different ids are kept separately.
    pub(crate) fn add(&mut self, pattern: ResourcePattern, acl: Acl, id: Uuid) {
        let patterns = self
            .0
            .entry((pattern.resource_type, pattern.pattern_type))
            .or_default();
        match patterns.get_mut(&pattern.name) {
            Some(entries) => entries.add(acl, id),
            None => {
                let name = pattern.name.clone();
                let mut entries = Entries::new(pattern);
                entries.add(acl, id);
                patterns.insert_mut(name, entries);
            }
        }
    }

    /// Removes an ACL if it exists. Other ACLs of the resource are kept.
    pub(crate) fn remove(&mut self, pattern: &ResourcePattern, acl: Acl, id: Uuid) {
        if let Some(patterns) = self.0.get_mut(&(pattern.resource_type, pattern.pattern_type))
            && let Some(entries) = patterns.get_mut(&pattern.name)
        {
            entries.remove(acl, id);
            if entries.by_principal.is_empty() {
                patterns.remove_mut(&pattern.name);
            }
        }
    }

    /// Returns true if this ACL exists under any id.
    pub(crate) fn contains(&self, pattern: &ResourcePattern, acl: &Acl) -> bool {
        let patterns = self.0.get(&(pattern.resource_type, pattern.pattern_type));
        let entries = patterns.and_then(|patterns| patterns.get(&pattern.name));
        entries.is_some_and(|entries| Self::with_principal(entries, &acl.principal).any(|other| other == acl))
    }

    /// Returns the ids of the ACLs whose pattern matches this name, for all resource types.
    pub(crate) fn matching(&self, name: &str) -> impl Iterator<Item = Uuid> {
        let types = ResourceType::ALL.iter();
        let entries = types.flat_map(move |kind| matching(self, *kind, name, AuthorizerMode::Zookeeper));
        entries.flat_map(|(_, entries)| entries.ids())
    }
}

impl AclLookup for AclIndex {
    type Entries = Entries;

    fn last(
        &self,
        resource_type: ResourceType,
        pattern_type: PatternType,
        names: Bound<&str>,
    ) -> Option<(&ResourcePattern, &Entries)> {
        let patterns = self.0.get(&(resource_type, pattern_type))?;
        let (_, entries) = patterns.range::<str, _>((Bound::Unbounded, names)).next_back()?;
        Some((&entries.pattern, entries))
    }

    /// Overridden because a range query allocates.
    fn literal(&self, resource_type: ResourceType, name: &str) -> Option<(&ResourcePattern, &Entries)> {
        let entries = self.0.get(&(resource_type, PatternType::Literal))?.get(name)?;
        Some((&entries.pattern, entries))
    }

    fn with_principal<'a>(entries: &'a Entries, principal: &str) -> impl Iterator<Item = &'a Acl> {
        let named = entries.by_principal.get(principal);
        named.into_iter().flatten().map(|(acl, _)| acl)
    }
}

/// ACLs by pattern name.
/// Patterns without ACLs are removed, or they would count as matches.
type Patterns = RedBlackTreeMapSync<String, Entries>;

/// The ACLs of one pattern. Never empty.
#[derive(Clone, Debug)]
pub struct Entries {
    /// The resources that the ACLs apply to.
    pattern: ResourcePattern,
    by_principal: RedBlackTreeMapSync<String, BTreeSet<(Acl, Uuid)>>,
}

impl Entries {
    fn new(pattern: ResourcePattern) -> Entries {
        Entries {
            pattern,
            by_principal: RedBlackTreeMapSync::new_sync(),
        }
    }

    fn add(&mut self, acl: Acl, id: Uuid) {
        match self.by_principal.get_mut(&acl.principal) {
            Some(acls) => drop(acls.insert((acl, id))),
            None => {
                let principal = acl.principal.clone();
                self.by_principal
                    .insert_mut(principal, BTreeSet::from([(acl, id)]));
            }
        }
    }

    fn remove(&mut self, acl: Acl, id: Uuid) {
        let principal = acl.principal.clone();
        let Some(acls) = self.by_principal.get_mut(&principal) else {
            return;
        };
        acls.remove(&(acl, id));
        if acls.is_empty() {
            self.by_principal.remove_mut(&principal);
        }
    }

    fn ids(&self) -> impl Iterator<Item = Uuid> {
        self.by_principal.values().flatten().map(|(_, id)| *id)
    }
}
