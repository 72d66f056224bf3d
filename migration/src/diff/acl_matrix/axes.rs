//! The matrix of requests that the ACLs in ZooKeeper and KRaft can distinguish.
//!
//! Each resource type has its own axes. Requests that all ACLs treat alike need only one representative, so
//! each axis contains the values that ACLs mention, plus one that none mentions:
//!
//! ```text
//! names       every literal; every prefix, also shortened by one character and extended so that no longer
//!             prefix matches; `*`; a name that no ACL matches
//! principals  every principal in an ACL, and one that is in none
//! hosts       every host in an ACL, and one that is in none; for CIDR ranges, addresses inside and outside
//! operations  the operations that apply to this resource type
//! ```
//!
//! Requests are addressed by index, so the matrix is never materialized. They are ordered by resource type
//! code, name, principal, host and operation, with the operation varying fastest.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::ops::Range;

use itertools::Itertools;
use kraft_bridge_metadata::acls::{ANY_PRINCIPAL, CLUSTER_NAME, WILDCARD, operations};
use kraft_bridge_metadata::authorizer::AccessRequest;
use kraft_bridge_metadata::cidr::{CidrRange, host_text, representatives};

use crate::legacy::acls::Acls;
use crate::legacy::{Acl, AclOperation, PatternType, ResourcePattern, ResourceType};

/// The set of all distinguishable requests.
pub(super) struct Matrix {
    /// Axes for each resource type, in order of type code.
    pub(super) axes: Vec<Axes>,
}

impl Matrix {
    /// Builds the matrix for the ACLs in ZooKeeper and KRaft.
    pub(super) fn new(zookeeper: &Acls, kraft: &Acls) -> Matrix {
        let mut start = 0;
        let mut axes = Vec::new();
        for resource_type in ResourceType::ALL {
            let type_axes = Axes::new(*resource_type, start, zookeeper, kraft);
            start += type_axes.requests();
            axes.push(type_axes);
        }
        Matrix { axes }
    }

    /// Returns the number of requests.
    pub(super) fn requests(&self) -> u128 {
        self.axes.iter().map(Axes::requests).sum()
    }

    /// Returns the request at `index`, which must be less than [`Matrix::requests`].
    pub(super) fn request(&self, index: u128) -> AccessRequest<'_> {
        let after = self.axes.partition_point(|axes| axes.start <= index);
        let axes = &self.axes[after - 1];
        axes.request(index - axes.start)
    }
}

/// The axes for one resource type. Each is sorted and non-empty.
pub(super) struct Axes {
    pub(super) resource_type: ResourceType,
    /// Index of the first request.
    pub(super) start: u128,
    pub(super) names: Vec<String>,
    pub(super) principals: Axis,
    pub(super) hosts: Axis,
    /// The address of each value of `hosts`, if it is one.
    addresses: Vec<Option<IpAddr>>,
    operations: &'static [AclOperation],
}

/// The values that ACLs mention, plus one that none mentions.
pub(super) struct Axis {
    pub(super) values: Vec<String>,
    /// Position of the value that no ACL mentions.
    unnamed: usize,
}

impl Axis {
    fn new(mut named: BTreeSet<String>, mut candidates: impl Iterator<Item = String>) -> Axis {
        let unnamed = candidates.find(|candidate| !named.contains(candidate));
        let unnamed = unnamed.expect("there are more candidates than names");
        named.insert(unnamed.clone());
        let values: Vec<_> = named.into_iter().collect();
        let position = values.partition_point(|value| *value < unnamed);
        Axis {
            values,
            unnamed: position,
        }
    }

    /// Returns the positions that an ACL for `named` affects: it and the unmentioned value, or all for the
    /// wildcard and for a CIDR range.
    pub(super) fn affected_by(&self, named: &str, wildcard: &str) -> [Range<usize>; 2] {
        match self.values.binary_search_by(|value| value.as_str().cmp(named)) {
            Ok(position) if named != wildcard => [position..position + 1, self.unnamed..self.unnamed + 1],
            _ => [0..self.values.len(), 0..0],
        }
    }
}

impl Axes {
    fn new(resource_type: ResourceType, start: u128, zookeeper: &Acls, kraft: &Acls) -> Axes {
        let patterns = || {
            let both = zookeeper.iter().chain(kraft);
            both.filter(move |(pattern, _)| pattern.resource_type == resource_type)
        };
        let named = |field: fn(&Acl) -> &String, wildcard: &str| {
            let values = patterns().flat_map(|(_, acls)| acls).map(field);
            let distinct: BTreeSet<&String> = values.filter(|value| *value != wildcard).collect();
            distinct.into_iter().cloned().collect()
        };
        let principals = (0_u32..).map(|number| format!("User:unnamed-{number}"));
        // Start at the first address reserved for documentation.
        let hosts = (u32::from(Ipv4Addr::new(192, 0, 2, 1))..).map(|bits| Ipv4Addr::from(bits).to_string());
        let hosts = Axis::new(expand_ranges(named(|acl| &acl.host, WILDCARD)), hosts);
        Axes {
            resource_type,
            start,
            names: match resource_type {
                ResourceType::Cluster => vec![CLUSTER_NAME.to_owned()],
                _ => names(patterns().map(|(pattern, _)| pattern)),
            },
            principals: Axis::new(named(|acl| &acl.principal, ANY_PRINCIPAL), principals),
            addresses: hosts.values.iter().map(|host| host.parse().ok()).collect(),
            hosts,
            operations: operations(resource_type),
        }
    }

    fn requests(&self) -> u128 {
        self.name_stride() * self.names.len() as u128
    }

    fn name_stride(&self) -> u128 {
        self.principal_stride() * self.principals.values.len() as u128
    }

    fn principal_stride(&self) -> u128 {
        (self.hosts.values.len() * self.operations.len()) as u128
    }

    /// Returns the number of operations, which is the number of requests per name, principal and host.
    pub(super) fn operations(&self) -> u128 {
        self.operations.len() as u128
    }

    /// Returns the matrix index of the first request with this name, principal and host.
    pub(super) fn index(&self, name: usize, principal: usize, host: usize) -> u128 {
        self.start
            + name as u128 * self.name_stride()
            + principal as u128 * self.principal_stride()
            + host as u128 * self.operations()
    }

    fn request(&self, index: u128) -> AccessRequest<'_> {
        let position = |index: u128| usize::try_from(index).expect("an axis position fits in usize");
        let (name, rest) = (index / self.name_stride(), index % self.name_stride());
        let (principal, rest) = (rest / self.principal_stride(), rest % self.principal_stride());
        let (host, operation) = (rest / self.operations(), rest % self.operations());
        AccessRequest {
            principal: self.principals.values[position(principal)].as_str().into(),
            host: self.hosts.values[position(host)].as_str().into(),
            operation: self.operations[position(operation)],
            resource_type: self.resource_type,
            resource_name: self.names[position(name)].as_str().into(),
        }
    }

    /// Returns the positions of the hosts that a CIDR range contains.
    pub(super) fn hosts_in(&self, range: CidrRange) -> Vec<Range<usize>> {
        let addresses = self.addresses.iter();
        let positions = addresses.positions(|address| address.is_some_and(|address| range.contains(address)));
        positions.map(|position| position..position + 1).collect()
    }

    /// Returns the range of names that a pattern matches.
    pub(super) fn matched_by(&self, pattern: &ResourcePattern) -> Range<usize> {
        let begin = self.names.partition_point(|name| *name < pattern.name);
        match pattern.pattern_type {
            PatternType::Literal if pattern.name == WILDCARD => 0..self.names.len(),
            PatternType::Literal => begin..begin + usize::from(self.names.get(begin) == Some(&pattern.name)),
            PatternType::Prefixed => self.with_prefix(&pattern.name),
        }
    }

    /// Returns the range of names that start with `prefix`.
    pub(super) fn with_prefix(&self, prefix: &str) -> Range<usize> {
        let begin = self.names.partition_point(|name| name.as_str() < prefix);
        begin..begin + self.names[begin..].partition_point(|name| name.starts_with(prefix))
    }
}

/// Replaces the hosts with a slash, which no client has, by addresses that the valid ranges distinguish.
fn expand_ranges(mut hosts: BTreeSet<String>) -> BTreeSet<String> {
    let ranges = hosts
        .iter()
        .filter_map(|host| CidrRange::from_host(host)?.ok())
        .collect_vec();
    hosts.retain(|host| CidrRange::from_host(host).is_none());
    if !ranges.is_empty() {
        let addresses = representatives(&ranges, hosts.iter().filter_map(|host| host.parse().ok()));
        hosts.extend(addresses.into_iter().map(host_text));
    }
    hosts
}

/// Returns resource names, at least one for each set of patterns that can match a name together.
fn names<'a>(patterns: impl Iterator<Item = &'a ResourcePattern>) -> Vec<String> {
    let (mut literals, mut prefixes): (Vec<&str>, Vec<&str>) = (vec![WILDCARD], vec![""]);
    for pattern in patterns {
        match pattern.pattern_type {
            PatternType::Literal => literals.push(&pattern.name),
            PatternType::Prefixed => prefixes.push(&pattern.name),
        }
    }
    for names in [&mut literals, &mut prefixes] {
        // The stable sort merges the sorted runs of the two sides in linear time.
        names.sort();
        names.dedup();
    }
    let mut names: Vec<String> = literals.iter().copied().map(str::to_owned).collect();
    for prefix in &prefixes {
        let mut shorter = prefix.chars();
        shorter.next_back();
        names.extend([(*prefix).to_owned(), shorter.as_str().to_owned()]);
        names.extend(extend_prefix(prefix, &literals, &prefixes));
    }
    names.retain(|name| !name.is_empty());
    names.sort();
    names.dedup();
    names
}

/// Returns a name that matches this prefix but no longer prefix or literal; `None` if none is found. Both lists
/// are sorted.
fn extend_prefix(prefix: &str, literals: &[&str], prefixes: &[&str]) -> Option<String> {
    let first = ('a'..='z')
        .chain('A'..='Z')
        .chain('0'..='9')
        .chain(['-', '.', '_']);
    let candidates = first.map(|first| format!("{prefix}{first}-example"));
    let plain = std::iter::once(format!("{prefix}example"));
    plain.chain(candidates).find(|name| {
        let mut longer = prefix.len() + 1..=name.len();
        literals.binary_search(&name.as_str()).is_err()
            && longer.all(|end| prefixes.binary_search(&&name[..end]).is_err())
    })
}
