//! Finds the ACLs that match a resource name, in any collection that is ordered by pattern.
//!
//! A name can match its literal pattern, `*`, and one prefix per character. Prefixes are found by walking
//! backwards from the name. After each entry, the walk skips to the part that the entry has in common with the
//! name, since no key in between can be a prefix.
//!
//! ```text
//! orders.eu ─▶ orders.de  common: orders.   ─▶ orders.  a prefix ─▶ orderly  common: order ─▶ ord  a prefix ─▶ end
//! ```

use std::ops::{Bound, RangeBounds};

use super::AuthorizerMode;
use crate::acls::{Acl, AclSet, ResourcePattern, WILDCARD};
use crate::records::{PatternType, ResourceType};

/// A collection of ACLs that an [`Authorizer`](super::Authorizer) can search. No pattern may be without ACLs,
/// because it would count as a match.
pub trait AclLookup {
    /// The ACLs of one pattern.
    type Entries;

    /// Returns the last pattern of these types whose name is within the upper bound `names`.
    fn last(
        &self,
        resource_type: ResourceType,
        pattern_type: PatternType,
        names: Bound<&str>,
    ) -> Option<(&ResourcePattern, &Self::Entries)>;

    /// Returns the literal pattern with this name.
    fn literal(&self, resource_type: ResourceType, name: &str) -> Option<(&ResourcePattern, &Self::Entries)> {
        let last = self.last(resource_type, PatternType::Literal, Bound::Included(name));
        last.filter(|(pattern, _)| pattern.name == name)
    }

    /// Returns the ACLs with exactly this principal, in order.
    fn with_principal<'a>(entries: &'a Self::Entries, principal: &str) -> impl Iterator<Item = &'a Acl>;
}

/// References to ACLs that are stored elsewhere, sorted by pattern.
impl AclLookup for Vec<(&ResourcePattern, &AclSet)> {
    type Entries = AclSet;

    fn last(
        &self,
        resource_type: ResourceType,
        pattern_type: PatternType,
        names: Bound<&str>,
    ) -> Option<(&ResourcePattern, &AclSet)> {
        let types = |pattern: &ResourcePattern| (pattern.resource_type, pattern.pattern_type);
        let (wanted, names) = ((resource_type, pattern_type), (Bound::Unbounded, names));
        let end = self.partition_point(|(pattern, _)| {
            types(pattern) < wanted
                || types(pattern) == wanted && RangeBounds::<str>::contains(&names, pattern.name.as_str())
        });
        let last = self[..end].last().copied();
        last.filter(|(pattern, _)| types(pattern) == wanted)
    }

    fn with_principal<'a>(acls: &'a AclSet, principal: &str) -> impl Iterator<Item = &'a Acl> {
        let start = acls.partition_point(|acl| acl.principal.as_str() < principal);
        acls[start..]
            .iter()
            .take_while(move |acl| acl.principal == principal)
    }
}

/// Returns the ACLs of every matching pattern: literal, prefixes from longest to shortest, then `*`.
pub(super) fn matching<'a, A: AclLookup>(
    acls: &'a A,
    resource_type: ResourceType,
    name: &str,
    mode: AuthorizerMode,
) -> impl Iterator<Item = (&'a ResourcePattern, &'a A::Entries)> {
    // The literal lookup already finds the pattern `*` for the name `*`.
    let skip_wildcard = match mode {
        AuthorizerMode::Zookeeper => name == WILDCARD,
        AuthorizerMode::Kraft => name.starts_with(WILDCARD),
    };
    let wildcard = acls.literal(resource_type, WILDCARD).filter(|_| !skip_wildcard);
    let literal = acls.literal(resource_type, name);
    let prefixes = prefixes(acls, resource_type, name);
    literal.into_iter().chain(prefixes).chain(wildcard)
}

/// Returns the prefixed patterns that match a name, from longest to shortest.
fn prefixes<'a, A: AclLookup>(
    acls: &'a A,
    resource_type: ResourceType,
    name: &str,
) -> impl Iterator<Item = (&'a ResourcePattern, &'a A::Entries)> {
    let mut longest = Bound::Included(name);
    std::iter::from_fn(move || {
        loop {
            let (prefix, entries) = acls.last(resource_type, PatternType::Prefixed, longest)?;
            let in_common = &name[..common_length(&prefix.name, name)];
            if in_common == prefix.name {
                longest = Bound::Excluded(in_common);
                return Some((prefix, entries));
            }
            longest = Bound::Included(in_common);
        }
    })
}

/// Returns the length in bytes of the longest common prefix that ends on a character boundary.
fn common_length(a: &str, b: &str) -> usize {
    let same = a.chars().zip(b.chars()).take_while(|(a, b)| a == b);
    same.map(|(character, _)| character.len_utf8()).sum()
}
