//! An index of ACLs by resource type, resource name and principal.
//!
//! A name can match its literal pattern, `*`, and one prefix per character. Prefixes are kept in an ordered
//! map and found by walking backwards from the name. After each entry, the walk skips to the part that the
//! entry has in common with the name, since no key in between can be a prefix.
//!
//! ```text
//! orders.eu ─▶ orders.de  common: orders.   ─▶ orders.  a prefix ─▶ orderly  common: order ─▶ ord  a prefix ─▶ end
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use kraft_bridge_protocol::Uuid;
use rpds::RedBlackTreeMapSync;

use super::AuthorizerMode;
use crate::acls::{ANY_PRINCIPAL, Acl, ResourcePattern, WILDCARD};
use crate::records::{PatternType, ResourceType};

/// ACLs of all resource types. Clones share structure, so they stay cheap after changes.
#[derive(Clone, Debug, Default)]
pub struct AclIndex(BTreeMap<ResourceType, ResourceAcls>);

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
        let resources = self.0.entry(pattern.resource_type).or_default();
        resources.add(pattern, acl, id);
    }

    /// Removes an ACL if it exists. Other ACLs of the resource are kept.
    pub(crate) fn remove(&mut self, pattern: &ResourcePattern, acl: Acl, id: Uuid) {
        if let Some(resources) = self.0.get_mut(&pattern.resource_type) {
            resources.remove(pattern, acl, id);
        }
    }

    /// Returns true if this ACL exists under any id.
    pub(crate) fn contains(&self, pattern: &ResourcePattern, acl: &Acl) -> bool {
        let resources = self.for_type(pattern.resource_type);
        let entries = resources.and_then(|resources| resources.pattern(pattern));
        entries.is_some_and(|entries| {
            entries
                .with_principal(&acl.principal)
                .any(|existing| existing == acl)
        })
    }

    /// Returns the ids of the ACLs whose pattern matches this name, for all resource types.
    pub(crate) fn matching(&self, name: &str) -> impl Iterator<Item = Uuid> {
        let resources = self.0.values();
        let entries =
            resources.flat_map(move |resources| resources.matching(name, AuthorizerMode::Zookeeper));
        entries.flat_map(Entries::ids)
    }

    /// Returns the ACLs of one resource type.
    pub(super) fn for_type(&self, resource_type: ResourceType) -> Option<&ResourceAcls> {
        self.0.get(&resource_type)
    }
}

/// ACLs by pattern name.
type Patterns = RedBlackTreeMapSync<String, Entries>;

/// The ACLs of one resource type. Patterns without ACLs are removed, or they would count as matches.
#[derive(Clone, Debug, Default)]
pub(super) struct ResourceAcls {
    literal: Patterns,
    prefixed: Patterns,
}

impl ResourceAcls {
    fn add(&mut self, pattern: ResourcePattern, acl: Acl, id: Uuid) {
        let patterns = self.patterns_mut(pattern.pattern_type);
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

    fn remove(&mut self, pattern: &ResourcePattern, acl: Acl, id: Uuid) {
        let patterns = self.patterns_mut(pattern.pattern_type);
        let Some(entries) = patterns.get_mut(&pattern.name) else {
            return;
        };
        entries.remove(acl, id);
        if entries.by_principal.is_empty() {
            patterns.remove_mut(&pattern.name);
        }
    }

    fn pattern(&self, pattern: &ResourcePattern) -> Option<&Entries> {
        let patterns = match pattern.pattern_type {
            PatternType::Literal => &self.literal,
            PatternType::Prefixed => &self.prefixed,
        };
        patterns.get(&pattern.name)
    }

    /// Returns the ACLs of every matching pattern: literal, prefixes from longest to shortest, then `*`.
    pub(super) fn matching<'a>(
        &'a self,
        name: &str,
        mode: AuthorizerMode,
    ) -> impl Iterator<Item = &'a Entries> {
        // The literal lookup already finds the pattern `*` for the name `*`.
        let skip_wildcard = match mode {
            AuthorizerMode::Zookeeper => name == WILDCARD,
            AuthorizerMode::Kraft => name.starts_with(WILDCARD),
        };
        let wildcard = if skip_wildcard {
            None
        } else {
            self.literal.get(WILDCARD)
        };
        let prefixes = Prefixes {
            patterns: &self.prefixed,
            name,
            longest: Bound::Included(name),
        };
        let literal = self.literal.get(name);
        literal.into_iter().chain(prefixes).chain(wildcard)
    }

    fn patterns_mut(&mut self, pattern_type: PatternType) -> &mut Patterns {
        match pattern_type {
            PatternType::Literal => &mut self.literal,
            PatternType::Prefixed => &mut self.prefixed,
        }
    }
}

/// The ACLs of one pattern. Never empty.
#[derive(Clone, Debug)]
pub(super) struct Entries {
    /// The resources that the ACLs apply to.
    pub(super) pattern: ResourcePattern,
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

    /// Returns the ACLs that apply to a principal: its own, then those of `User:*`.
    pub(super) fn for_principal<'a>(&'a self, principal: &str) -> impl Iterator<Item = &'a Acl> + use<'a> {
        let any = (principal != ANY_PRINCIPAL).then(|| self.with_principal(ANY_PRINCIPAL));
        self.with_principal(principal).chain(any.into_iter().flatten())
    }

    /// Returns the ACLs with exactly this principal.
    fn with_principal<'a>(&'a self, principal: &str) -> impl Iterator<Item = &'a Acl> + use<'a> {
        let named = self.by_principal.get(principal);
        named.into_iter().flatten().map(|(acl, _)| acl)
    }
}

/// Iterator over the prefixed patterns that match a name, from longest to shortest.
struct Prefixes<'a, 'n> {
    patterns: &'a Patterns,
    name: &'n str,
    /// Upper bound on the remaining prefixes.
    longest: Bound<&'n str>,
}

impl<'a> Iterator for Prefixes<'a, '_> {
    type Item = &'a Entries;

    fn next(&mut self) -> Option<&'a Entries> {
        loop {
            let below = (Bound::Unbounded, self.longest);
            let (prefix, entries) = self.patterns.range::<str, _>(below).next_back()?;
            let common = common_length(prefix, self.name);
            let in_common = &self.name[..common];
            if common == prefix.len() {
                self.longest = Bound::Excluded(in_common);
                return Some(entries);
            }
            self.longest = Bound::Included(in_common);
        }
    }
}

/// Returns the length in bytes of the longest common prefix that ends on a character boundary.
fn common_length(a: &str, b: &str) -> usize {
    let same = a.chars().zip(b.chars()).take_while(|(a, b)| a == b);
    same.map(|(character, _)| character.len_utf8()).sum()
}
