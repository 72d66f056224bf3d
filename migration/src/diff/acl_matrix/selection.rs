//! Selects the requests to evaluate when the matrix exceeds the limit.
//!
//! A decision can differ only because of an ACL that exists on one side, or where the two authorizers match
//! wildcard ACLs or CIDR ranges differently. Each such case is a block of the matrix. Small blocks are
//! evaluated completely, and the remaining budget is shared among the others. The selection is deterministic.

use std::ops::Range;

use kraft_bridge_metadata::acls::{ANY_PRINCIPAL, WILDCARD};
use kraft_bridge_metadata::authorizer::HostMatching;

use super::axes::{Axes, Matrix};
use super::{Coverage, DecisionOptions};
use crate::diff::sink::outer_join;
use crate::legacy::acls::Acls;
use crate::legacy::{Acl, PatternType, ResourcePattern};

/// Maximum number of requests evaluated when both sides have identical ACLs and no CIDR range matches.
const REQUESTS_IF_EQUAL: u64 = 100_000;

/// Returns the indices of the requests to evaluate, in ascending order, and their coverage.
pub(super) fn select(
    matrix: &Matrix,
    zookeeper: &Acls,
    (kraft, hosts): (&Acls, HostMatching),
    options: &DecisionOptions,
) -> (Vec<u128>, Coverage) {
    let mut blocks = match hosts {
        HostMatching::Text => Vec::new(),
        HostMatching::Ranges | HostMatching::Mixed => range_blocks(matrix, kraft),
    };
    let equal = zookeeper == kraft && blocks.is_empty();
    let limit = if equal {
        options.requests_max.min(REQUESTS_IF_EQUAL)
    } else {
        options.requests_max
    };
    let limit = u128::from(limit);
    if matrix.requests() <= limit {
        return ((0..matrix.requests()).collect(), Coverage::Whole);
    }
    blocks.extend(other_blocks(matrix, zookeeper, kraft));
    let blocks_fit = blocks.iter().map(Block::requests).sum::<u128>() <= limit;
    blocks.sort_by_key(Block::requests);
    let (mut budget, mut indices) = (limit, Vec::new());
    for (done, block) in blocks.iter().enumerate() {
        let share = budget / (blocks.len() - done) as u128;
        let requests = share.min(block.requests());
        let chosen = spread(requests, block.requests());
        indices.extend(chosen.map(|position| block.index(position)));
        budget -= requests;
    }
    if equal {
        indices.extend(spread(budget, matrix.requests()));
    }
    indices.sort_unstable();
    indices.dedup();
    let coverage = if blocks_fit && !equal {
        Coverage::Differing
    } else {
        Coverage::Sample
    };
    (indices, coverage)
}

/// The part of the matrix that one ACL can affect: all operations for some names, principals and hosts.
struct Block<'a> {
    axes: &'a Axes,
    names: Range<usize>,
    principals: [Range<usize>; 2],
    hosts: Vec<Range<usize>>,
}

impl Block<'_> {
    fn requests(&self) -> u128 {
        let length = |ranges: &[Range<usize>]| ranges.iter().map(|range| range.len() as u128).sum::<u128>();
        self.names.len() as u128 * length(&self.principals) * length(&self.hosts) * self.axes.operations()
    }

    /// Returns the matrix index of the request at `position` in the block.
    fn index(&self, position: u128) -> u128 {
        let (operation, position) = (
            position % self.axes.operations(),
            position / self.axes.operations(),
        );
        let (host, position) = split_position(&self.hosts, position);
        let (principal, position) = split_position(&self.principals, position);
        let (name, _) = split_position(std::slice::from_ref(&self.names), position);
        self.axes.index(name, principal, host) + operation
    }
}

/// Splits `position` into a value on the axis formed by `ranges` and a position on the next axis.
fn split_position(ranges: &[Range<usize>], position: u128) -> (usize, u128) {
    let length = ranges.iter().map(Range::len).sum::<usize>().max(1) as u128;
    let mut within = usize::try_from(position % length).unwrap_or_default();
    for range in ranges {
        if within < range.len() {
            return (range.start + within, position / length);
        }
        within -= range.len();
    }
    (0, position / length)
}

/// Returns a block for each ACL whose host is a CIDR range.
fn range_blocks<'a>(matrix: &'a Matrix, acls: &Acls) -> Vec<Block<'a>> {
    let entries = acls
        .iter()
        .flat_map(|(pattern, acls)| acls.iter().map(move |acl| (pattern, acl)));
    let blocks = entries.filter_map(|(pattern, acl)| {
        let range = acl.range()?;
        let axes = matrix
            .axes
            .iter()
            .find(|axes| axes.resource_type == pattern.resource_type)?;
        Some(Block {
            axes,
            names: axes.matched_by(pattern),
            principals: axes.principals.affected_by(&acl.principal, ANY_PRINCIPAL),
            hosts: axes.hosts_in(range),
        })
    });
    blocks.collect()
}

/// Returns a block for each one-sided ACL, and one for each wildcard ACL that the authorizers may match
/// differently.
fn other_blocks<'a>(matrix: &'a Matrix, zookeeper: &Acls, kraft: &Acls) -> Vec<Block<'a>> {
    let differing: Vec<_> = only_in(zookeeper, kraft)
        .chain(only_in(kraft, zookeeper))
        .collect();
    let mut blocks = Vec::new();
    for axes in &matrix.axes {
        let has_type = |(pattern, _): &(&ResourcePattern, &Acl)| pattern.resource_type == axes.resource_type;
        blocks.extend(
            differing
                .iter()
                .copied()
                .filter(has_type)
                .map(|(pattern, acl)| Block {
                    axes,
                    names: axes.matched_by(pattern),
                    principals: axes.principals.affected_by(&acl.principal, ANY_PRINCIPAL),
                    hosts: axes.hosts.affected_by(&acl.host, WILDCARD).into(),
                }),
        );
        let wildcard = ResourcePattern {
            resource_type: axes.resource_type,
            pattern_type: PatternType::Literal,
            name: WILDCARD.to_owned(),
        };
        if zookeeper.contains_key(&wildcard) || kraft.contains_key(&wildcard) {
            blocks.push(Block {
                axes,
                names: axes.with_prefix(WILDCARD),
                principals: axes.principals.affected_by(ANY_PRINCIPAL, ANY_PRINCIPAL),
                hosts: axes.hosts.affected_by(WILDCARD, WILDCARD).into(),
            });
        }
    }
    blocks
}

/// Iterates over the ACLs that are in `one` but not in `other`.
fn only_in<'a>(one: &'a Acls, other: &'a Acls) -> impl Iterator<Item = (&'a ResourcePattern, &'a Acl)> {
    outer_join(one.iter(), other.iter()).flat_map(|(pattern, acls, other_acls)| {
        let only = move |acl: &&Acl| !other_acls.is_some_and(|other_acls| other_acls.contains(acl));
        acls.into_iter()
            .flatten()
            .filter(only)
            .map(move |acl| (pattern, acl))
    })
}

/// Returns `count` distinct ascending numbers below `end`, one from each of `count` equal parts.
fn spread(count: u128, end: u128) -> impl Iterator<Item = u128> {
    (0..count).map(move |part| {
        let (from, to) = (part * end / count, (part + 1) * end / count);
        let number = u64::try_from(part).unwrap_or(u64::MAX);
        from + u128::from(splitmix64(number)) % (to - from)
    })
}

/// Hashes a number to a pseudorandom one (SplitMix64; Steele, Lea and Flood 2014).
fn splitmix64(number: u64) -> u64 {
    let mut mixed = number.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}
